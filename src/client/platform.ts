import type { HashFunctions } from "../core/auth/hashFunctions.ts";

/** A server address from the connect string. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
  /** The WebSocket URL. If absent, the client connects over TCP. */
  readonly url?: string;
}

/** Callbacks for the events of a `Link` (a connection to one server). */
export interface LinkListener {
  /** Receives the next chunk from the server. The link never reuses the buffer. */
  onBytes(bytes: Uint8Array): void;
  /** Receives a complete frame, without its length prefix, from a message-based link. */
  onFrame(frame: Uint8Array): void;
  /** Called once when the link closes for any reason. No more bytes follow. */
  onClose(reason: Error): void;
}

/** A bidirectional byte stream to one server. */
export interface Link {
  /** Sends bytes in call order. Bytes sent before the link is open are buffered until it opens. */
  send(bytes: Uint8Array): void;
  /** Closes the link immediately, without calling `onClose`. */
  destroy(): void;
}

/** The platform services that the client needs, implemented for Node and for browsers. */
export interface ClientPlatform {
  /** Opens a link. Never calls `listener` synchronously. */
  open(address: ServerAddress, listener: LinkListener): Link;
  /** Calls `callback` after `ms` milliseconds. Returns a function that cancels the timer. */
  setTimer(ms: number, callback: () => void): () => void;
  /** True if time is simulated, in which case all work must be scheduled with `setTimer`. */
  readonly isSimulated?: boolean;
  /** Returns the time of a monotonic clock, in milliseconds. */
  nowMs(): number;
  /** Returns `count` cryptographically secure random bytes. */
  randomBytes(count: number): Uint8Array;
  readonly digests: HashFunctions;
  /** Allocates an array that a reply's data then fills. Defaults to a plain `Uint8Array`. */
  readonly allocateBytes?: (length: number) => Uint8Array;
  /** Resolves a name's DNS SRV records to a nonempty list of servers. Not available in browsers. */
  readonly resolveSrv?: (name: string, timeoutMs: number) => Promise<ServerAddress[]>;
  /**
   * Authenticates with Kerberos. Not available in browsers. Rejects with an `AuthFailedError`, or with
   * another error if a retry may succeed.
   */
  readonly kerberosLogin?: (options: KerberosOptions, exchange: SaslExchange) => Promise<void>;
}

/**
 * The client and server identities for Kerberos authentication. Without a keytab, the client uses the tickets
 * obtained by `kinit`.
 */
export interface KerberosOptions {
  /** The client principal, such as `app@EXAMPLE.COM`. Required with a keytab. */
  readonly principal?: string;
  /** Path of the principal's keytab, which is used to obtain new tickets whenever the old ones expire. */
  readonly keyTab?: string;
  /** Path of the ticket cache. Overrides `KRB5CCNAME`. */
  readonly ticketCache?: string;
  /**
   * Service name in the servers' principals. Defaults to `zookeeper`. krb5.conf determines the host and
   * realm.
   */
  readonly service?: string;
  /**
   * The servers' full principal, as an alternative to `service`. `_HOST` is replaced with the host from the
   * connect string.
   */
  readonly serverPrincipal?: string;
}

/** Details of the connection that is being authenticated. */
export interface AuthContext {
  /** The server's host as given in the connect string. */
  readonly host: string;
  /** Called when authentication fails because no KDC responds. */
  readonly onKdcDown?: (reason: string) => void;
  /** Timeout for a KDC response, in ms. */
  readonly timeoutMs: number;
}

/** Transport for exchanging SASL tokens with the server. */
export interface SaslExchange extends AuthContext {
  /** Sends a token and resolves with the server's response token, if any. */
  send(token: Uint8Array): Promise<Uint8Array | null>;
}

/** If a timer fires more than this many ms late, the process is assumed to have been busy or suspended. */
const maxTimerLagMs = 20;

/**
 * Calls `callback` after `ms` and returns a function that cancels the timer. If the timer fires late because
 * the process was busy, the callback is delayed briefly. This lets pending responses be read first, so that
 * they can still cancel the timer.
 */
export function setIoTimeout(
  platform: Pick<ClientPlatform, "setTimer" | "nowMs">,
  ms: number,
  callback: () => void,
): () => void {
  const dueMs = platform.nowMs() + ms;
  let cancel = platform.setTimer(ms, () => {
    if (platform.nowMs() - dueMs <= maxTimerLagMs) callback();
    else cancel = platform.setTimer(maxTimerLagMs, callback);
  });
  return () => cancel();
}
