import type { Socket } from "node:net";
import { ElectionProtocol, InitialMessage } from "../../../protocol/records/election.ts";
import { keepsDialled } from "../../core/election/connectionRules.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { DialTarget, PeerTransport } from "./peerTransport.ts";
import { saysOther } from "./toldAddress.ts";
import { discard, type FailureLevel } from "./transportEnd.ts";

export interface ElectionDialsOptions {
  readonly sid: bigint;
  /** The election addresses that this server advertises. The port of the first address is bound. */
  readonly addresses: readonly DialTarget[];
  readonly transport: PeerTransport;
  /** If true, advertises all addresses (multiAddress.enabled) instead of only the first. */
  readonly hasManyAddresses?: boolean;
  /**
   * Returns another server's addresses, or null if it is not in any configuration. Called before each
   * connection attempt.
   */
  addressesOf(sid: bigint): readonly DialTarget[] | null;
  /**
   * Returns a server's addresses in the proposed configuration, which that server may already be using.
   * Called if the current addresses fail.
   */
  proposedAddressesOf?(sid: bigint): readonly DialTarget[];
  /**
   * If true, this server also dials back servers that are not in any configuration (reconfigEnabled), which
   * is how a joining server learns the configuration. The connection goes to the advertised port, but only on
   * the host that the server connected from.
   */
  readonly reconfigEnabled?: boolean;
  /** Time limit for a connection attempt in milliseconds (zookeeper.cnxTimeout). */
  readonly cnxTimeoutMs: number;
  /** Time limit for the initial message, in ms (quorumCnxnTimeoutMs, or tickTime times syncLimit). */
  readonly openingMsMax: number;
}

export interface ElectionDialsHost {
  /** Called when a connection to a server is ready for votes. The host takes ownership of the socket. */
  connected(sid: bigint, socket: Socket): void;
  report(level: FailureLevel, message: string): void;
}

const strangersMax = 64;

/** Connects to the election ports of other servers and keeps track of their addresses. */
export class ElectionDials {
  readonly #options: ElectionDialsOptions;
  readonly #host: ElectionDialsHost;
  /** The addresses that this server advertises. */
  addresses: readonly DialTarget[];
  readonly #dialling = new Set<bigint>();
  /** Functions that cancel the pending connection attempts. */
  readonly #attempts = new Set<() => void>();
  /** Sockets that have not become election connections, and may never do so. */
  readonly #loose = new Set<Socket>();
  /** The last failure reason for each unreachable server and address, so that it is logged only once. */
  readonly #unreached = new Map<string, string>();
  /** Addresses of servers that connected but are not members, or that advertise a new address. */
  readonly #strangers = new Map<bigint, DialTarget>();
  /** For each server that has not dialed back: the time it was first dialed, in milliseconds. */
  readonly #uncalledSinceMs = new Map<bigint, number>();
  /** Problems with configured servers that have already been reported. */
  readonly #complaints = new Set<string>();
  #isClosed = false;

  constructor(options: ElectionDialsOptions, host: ElectionDialsHost) {
    this.#options = options;
    this.#host = host;
    this.addresses = options.addresses;
  }

  /**
   * Connects to a server, unless an attempt is already in progress. A server with a higher ID then dials
   * back.
   */
  dial(sid: bigint): void {
    if (this.#dialling.has(sid) || this.#isClosed) return;
    const addresses = this.#options.addressesOf(sid) ?? this.#strangerAt(sid);
    if (addresses === null) return this.#host.report("debug", `server ${sid} has no address`);
    this.#dialling.add(sid);
    this.#dialAll(sid, addresses, () => {
      const others = this.#otherAddressesOf(sid, addresses);
      if (others.length === 0 || this.#isClosed) this.#dialling.delete(sid);
      else this.#dialAll(sid, others, () => this.#dialling.delete(sid));
    });
  }

  /** Cancels all connection attempts. */
  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#attempts) cancel();
    for (const socket of this.#loose) socket.destroy();
    this.#loose.clear();
  }

  // ---- peer addresses ----------------------------------------------------------------------------------

  /** Dials back a server that has connected. Returns false if its address is unknown. */
  callBack(socket: Socket, message: InitialMessage): boolean {
    const { sid } = message;
    const known = this.#options.addressesOf(sid);
    if (known !== null) this.#checkAddress(socket, message, known);
    if (!this.#remember(socket, message) && known === null) return false;
    this.dial(sid);
    return true;
  }

  #checkAddress(
    { remoteAddress }: Socket,
    { sid, addresses }: InitialMessage,
    known: readonly DialTarget[],
  ): void {
    if (addresses === null || !saysOther(addresses, known)) return;
    this.#complain(
      `address of ${sid}`,
      `server ${sid} calls from ${remoteAddress ?? "nowhere"} and says that it listens at ${addresses.join(", ")}, but ` +
        `server.${sid} is ${textOf(known)} here, where it is called back. Give all servers the same lines server.N; if two ` +
        `servers have the id ${sid}, give one of them another myid`,
    );
  }

  /**
   * Records the port that a peer advertises. The host is always the source address of the connection, so a
   * peer cannot redirect connections to another machine.
   */
  #remember({ remoteAddress }: Socket, { sid, addresses }: InitialMessage): boolean {
    if (this.#options.reconfigEnabled !== true) return false;
    const port = Number(/:(\d{1,5})$/.exec(addresses?.at(0) ?? "")?.[1] ?? 0);
    if (sid < 0n || port < 1 || port > 65535 || remoteAddress === undefined) return false;
    if (this.#strangers.size >= strangersMax) this.#strangers.clear();
    this.#strangers.set(sid, { host: remoteAddress, port });
    return true;
  }

  #strangerAt(sid: bigint): DialTarget[] | null {
    const address = this.#strangers.get(sid);
    return address === undefined ? null : [address];
  }

  /**
   * Returns additional addresses for a server, from the proposed configuration and from its incoming
   * connections. That server may already be using a newer configuration.
   */
  #otherAddressesOf(sid: bigint, known: readonly DialTarget[]): DialTarget[] {
    const proposed = this.#options.proposedAddressesOf?.(sid) ?? [];
    const isKnown = ({ host, port }: DialTarget): boolean =>
      known.some((each) => each.host === host && each.port === port);
    return [...proposed, ...(this.#strangerAt(sid) ?? [])].filter((address) => !isKnown(address));
  }

  // ---- connecting --------------------------------------------------------------------------------------

  /**
   * Dials all addresses concurrently and keeps the first connection that succeeds. Host names are resolved on
   * every attempt.
   */
  #dialAll(sid: bigint, addresses: readonly DialTarget[], failed: () => void): void {
    const attempts = new Set<() => void>();
    const giveUp = (cancel: () => void): void => {
      attempts.delete(cancel);
      this.#attempts.delete(cancel);
    };
    for (const address of addresses) {
      const cancel = this.#options.transport.dial(address, this.#options.cnxTimeoutMs, {
        ready: (socket) => {
          giveUp(cancel);
          for (const other of Array.from(attempts)) {
            giveUp(other);
            other();
          }
          this.#loose.add(socket);
          this.#onDialled(sid, socket);
        },
        failed: (reason, level) => {
          giveUp(cancel);
          this.#cannotReach(`server ${sid} at ${address.host}:${address.port}`, reason, level);
          if (attempts.size === 0) failed();
        },
      });
      attempts.add(cancel);
      this.#attempts.add(cancel);
    }
  }

  #cannotReach(whom: string, reason: string, level: FailureLevel): void {
    const isNews = this.#unreached.get(whom) !== reason;
    this.#unreached.set(whom, reason);
    this.#host.report(isNews ? level : "debug", `cannot reach ${whom}: ${reason}`);
  }

  #onDialled(sid: bigint, socket: Socket): void {
    for (const whom of this.#unreached.keys())
      if (whom.startsWith(`server ${sid} at `)) this.#unreached.delete(whom);
    // Send the message in a single write, because ZooKeeper reads the addresses with a single read.
    socket.write(Buffer.from(InitialMessage.encode(this.#initial())));
    this.#options.transport.prove(socket, {
      ready: () => {
        this.#dialling.delete(sid);
        this.#onProved(sid, socket);
      },
      failed: (reason) => {
        this.#dialling.delete(sid);
        this.#drop(socket);
        this.#host.report("warn", `server ${sid} does not let us in: ${reason}`);
      },
    });
  }

  #initial(): InitialMessage {
    const { sid } = this.#options;
    const texts = this.addresses.map(
      ({ host, port }) => `${host.includes(":") ? `[${host}]` : host}:${port}`,
    );
    const isMany = this.#options.hasManyAddresses === true;
    const protocolVersion = isMany ? ElectionProtocol.V2 : ElectionProtocol.V1;
    return { protocolVersion, sid, addresses: isMany ? texts : texts.slice(0, 1) };
  }

  #onProved(sid: bigint, socket: Socket): void {
    if (this.#isClosed) return this.#drop(socket);
    if (keepsDialled(this.#options.sid, sid)) {
      this.#loose.delete(socket);
      this.#host.connected(sid, socket);
      return;
    }
    this.#expectCall(sid);
    // The other server has now been notified and will dial back.
    socket.setTimeout(this.#options.openingMsMax, () => this.#drop(socket));
    socket.on("error", () => this.#drop(socket));
    socket.on("close", () => this.#drop(socket));
    socket.end();
  }

  /** Warns if a server with a higher ID never dials back. It is probably dialing the wrong address. */
  #expectCall(sid: bigint): void {
    const now = steadyMs();
    const sinceMs = this.#uncalledSinceMs.get(sid) ?? now;
    this.#uncalledSinceMs.set(sid, sinceMs);
    if (now - sinceMs < this.#options.openingMsMax) return;
    const own = this.#options.sid;
    this.#complain(
      `uncalled by ${sid}`,
      `server ${sid} at ${textOf(this.#options.addressesOf(sid) ?? [])} does not call this server back, ${own} at ` +
        `${textOf(this.addresses)}: it cannot reach that address, or has another one for server.${own}. If another server has ` +
        `the id ${own} too, give one of them another myid, and a line server.N of its own`,
    );
  }

  /** Records that a server with a higher ID has connected. */
  called(sid: bigint): void {
    this.#uncalledSinceMs.delete(sid);
  }

  #complain(about: string, text: string): void {
    if (this.#complaints.has(about)) return;
    this.#complaints.add(about);
    this.#host.report("warn", text);
  }

  #drop(socket: Socket): void {
    this.#loose.delete(socket);
    discard(socket);
  }
}

export function textOf(addresses: readonly DialTarget[]): string {
  return addresses.map(({ host, port }) => `${host}:${port}`).join(", ");
}
