import type { HashFunctions } from "../core/auth/hashFunctions.ts";

/** A server of the connect string. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
  /** Of a WebSocket. Without it, the server speaks TCP. */
  readonly url?: string;
}

/** What a link tells its owner. */
export interface LinkEvents {
  /** Takes the next bytes from the server. They are never overwritten. */
  onBytes(bytes: Uint8Array): void;
  /** Takes a whole frame without its length, from a link that carries messages. */
  onFrame(frame: Uint8Array): void;
  /** Called once, when no more bytes will come, for whatever reason. */
  onClosed(reason: Error): void;
}

/** A stream of bytes to one server and back. */
export interface Link {
  /** Sends bytes in the order of the calls. Those sent before the link is open follow when it is. */
  send(bytes: Uint8Array): void;
  /** Gives the link up at once. `onClosed` is not called any more. */
  drop(): void;
}

/** What the client needs of the world around it: Node, or a browser. */
export interface ClientWorld {
  /** Opens a link. It never calls `events` before it returns. */
  open(address: ServerAddress, events: LinkEvents): Link;
  /** Calls `run` after `ms` milliseconds. Returns a function that prevents it. */
  after(ms: number, run: () => void): () => void;
  /** True if time is virtual, so that all work must be scheduled with `after`. */
  readonly isSimulated?: boolean;
  /** Milliseconds of a clock that never jumps. */
  nowMs(): number;
  /** Returns `count` bytes that nobody can guess. */
  randomBytes(count: number): Uint8Array;
  readonly digests: HashFunctions;
  /** Returns the servers in the DNS SRV records of a name, at least one. A web page cannot look them up. */
  readonly resolveSrv?: (name: string, timeoutMs: number) => Promise<ServerAddress[]>;
  /**
   * Logs in by Kerberos, which a web page cannot. Rejects with an `AuthFailedError`, or with another error if
   * a later try may succeed.
   */
  readonly logInByKerberos?: (form: KerberosForm, exchange: SaslExchange) => Promise<void>;
}

/** Who logs in by Kerberos, and at whom. Without a key tab, the tickets of `kinit` are used. */
export interface KerberosForm {
  /** Such as `app@EXAMPLE.COM`. A key tab needs it. */
  readonly principal?: string;
  /** Path of the principal's keys. They get new tickets whenever the old ones end. */
  readonly keyTab?: string;
  /** Path of the tickets, in place of `KRB5CCNAME`. */
  readonly ticketCache?: string;
  /** First part of the servers' principals, `zookeeper` by default. krb5.conf decides on host and realm. */
  readonly service?: string;
  /** The servers' principal, in place of `service`. `_HOST` stands for the host in the connect string. */
  readonly serverPrincipal?: string;
}

/** The connection on which a login takes place. */
export interface LoginPlace {
  /** The server's host, as the connect string has it. */
  readonly host: string;
  /** Hears that the login fails because no KDC answers. */
  readonly onKdcAway?: (reason: string) => void;
  /** How long a KDC may take, in ms. */
  readonly patienceMs: number;
}

/** The server's side of a login by SASL. */
export interface SaslExchange extends LoginPlace {
  /** Sends a token, and resolves with the server's, if it has one. */
  send(token: Uint8Array): Promise<Uint8Array | null>;
}
