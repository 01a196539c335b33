import type { Socket } from "node:net";
import type { Notification } from "../../../protocol/records/election.ts";
import { assert } from "../../core/assert.ts";
import { keepsDialled } from "../../core/election/connectionRules.ts";
import { UnsentVotes } from "../../core/election/unsentVotes.ts";
import { setImmediate } from "../../node/realTime.ts";
import { ElectionDials, textOf } from "./electionDials.ts";
import { ElectionPort, type ElectionPortHost, type ElectionPortOptions } from "./electionPort.ts";
import { ElectionSocket, type ElectionSocketHost } from "./electionSocket.ts";
import type { DialTarget } from "./peerTransport.ts";
import { isReachable } from "./reachability.ts";
import { Redials } from "./redials.ts";

export interface ElectionConnectionsOptions extends ElectionPortOptions {
  /** If true, closes a connection when the peer becomes unreachable, because another address may work. */
  readonly checksReach?: boolean;
  /**
   * Returns whether this server is in leader election. If so, it redials other servers until they respond.
   * Default: false.
   */
  isLooking?(): boolean;
}

export interface ElectionConnectionsHost {
  heard(sid: bigint, notification: Notification): void;
  /** Called when the last connection to a server is lost, unless this server closed it. */
  lost?(sid: bigint): void;
  /** Writes to the log. */
  report(level: "debug" | "info" | "warn" | "error", message: string): void;
}

/** Timeout for the reachability check, as in ZooKeeper's SendWorker. */
const reachMsMax = 500;

/**
 * Manages election connections (QuorumCnxManager). Each pair of servers shares one bidirectional connection,
 * opened by the server with the higher ID. A server connects when it has a message to send and no connection.
 */
export class ElectionConnections {
  readonly #options: ElectionConnectionsOptions;
  readonly #host: ElectionConnectionsHost;
  readonly #dials: ElectionDials;
  readonly #port: ElectionPort;
  readonly #slots = new UnsentVotes<Notification>();
  readonly #kept = new Map<bigint, ElectionSocket>();
  /**
   * Previous connections for IDs that have connected again. The new connection may come from the same server
   * or from another server with a duplicate ID. Because either is possible, both connections receive all
   * messages until one of them closes.
   */
  readonly #keptBefore = new Map<bigint, ElectionSocket>();
  /** Duplicate server IDs that have already been reported. */
  readonly #twins = new Set<bigint>();
  readonly #redials: Redials;
  /** Connections with a reachability check in progress. */
  readonly #checking = new Set<ElectionSocket>();
  #isClosed = false;

  constructor(options: ElectionConnectionsOptions, host: ElectionConnectionsHost) {
    this.#options = options;
    this.#host = host;
    const end: ElectionPortHost = {
      connected: (sid, socket) => this.#keep(sid, socket),
      report: (level, message) => host.report(level, message),
    };
    this.#dials = new ElectionDials(options, end);
    this.#port = new ElectionPort(options, this.#dials, end);
    this.#redials = new Redials(
      () => options.isLooking?.() === true,
      () => this.#dialWaiting(),
    );
  }

  /**
   * Binds this server's addresses. Resolves to the first bound port, or rejects if no address can be bound.
   */
  listen(): Promise<number> {
    return this.#port.listen(this.#dials.addresses);
  }

  /**
   * Applies a new configuration. Closes all connections, and rebinds the port if the addresses have changed.
   * Connections are reopened when the next message is sent.
   */
  restart(addresses: readonly DialTarget[]): void {
    const isSame = textOf(this.#dials.addresses) === textOf(addresses);
    this.#dials.addresses = addresses;
    this.#closeKept();
    if (!isSame) this.#port.move(addresses);
  }

  /** Closes all connections and the port. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#redials.stop();
    this.#closeKept();
    this.#dials.close();
    await this.#port.close();
  }

  #closeKept(): void {
    for (const connections of [this.#kept, this.#keptBefore]) {
      for (const connection of connections.values()) connection.close();
      connections.clear();
    }
  }

  // ---- votes -------------------------------------------------------------------------------------------

  /** Sends a notification, replacing any older one still queued for the same server. */
  send(sid: bigint, notification: Notification): void {
    if (this.#isClosed) return;
    this.#slots.put(sid, notification);
    const kept = this.#kept.get(sid);
    if (kept === undefined) {
      this.#redials.start();
      return this.#dials.dial(sid);
    }
    this.#flush(sid);
    if (this.#options.checksReach === true) this.#checkReach(kept);
  }

  #flush(sid: bigint): void {
    const connection = this.#kept.get(sid);
    if (connection === undefined || connection.isFull) return;
    const notification = this.#slots.take(sid);
    if (notification === null) return;
    connection.send(notification);
    const before = this.#keptBefore.get(sid);
    if (before?.isFull === false) before.send(notification);
  }

  #dialWaiting(): void {
    for (const sid of this.#slots.waitingFor) if (!this.#kept.has(sid)) this.#dials.dial(sid);
  }

  /** Checks whether the peer is still reachable, because a network can fail silently. */
  #checkReach(kept: ElectionSocket): void {
    const { sid, remoteAddress } = kept;
    const addresses = this.#options.addressesOf(sid) ?? [];
    const address = addresses.find(({ host }) => host === remoteAddress) ?? addresses.at(0);
    if (address === undefined || remoteAddress === null || this.#checking.has(kept)) return;
    this.#checking.add(kept);
    void isReachable(remoteAddress, address.port, reachMsMax).then((isThere) => {
      this.#checking.delete(kept);
      if (isThere || this.#kept.get(sid) !== kept) return;
      this.#kept.delete(sid);
      kept.close();
      this.#host.report("warn", `server ${sid} cannot be reached at ${remoteAddress} any more`);
      this.#dials.dial(sid);
    });
  }

  // ---- connections -------------------------------------------------------------------------------------

  #keep(sid: bigint, socket: Socket): void {
    assert(sid !== this.#options.sid, "a server votes over a connection to itself");
    const before = this.#kept.get(sid);
    if (before !== undefined) {
      // If this server opened the new connection, it had already abandoned the old one. If there are three
      // connections, close the middle one.
      if (keepsDialled(this.#options.sid, sid) || this.#keptBefore.has(sid)) before.close();
      else this.#keptBefore.set(sid, before);
    }
    const host: ElectionSocketHost = {
      heard: (from, notification) => {
        if (this.#keptBefore.get(sid) === connection) this.#isBesideAnother(connection);
        this.#host.heard(from, notification);
      },
      lost: (lost, reason) => this.#onLost(lost, reason),
      unreadable: (from, reason) => this.#host.report("warn", `notification of server ${from}: ${reason}`),
      drained: (to) => this.#flush(to),
    };
    this.#slots.connected(sid);
    const connection = new ElectionSocket(sid, socket, host);
    this.#kept.set(sid, connection);
    this.#flush(sid);
  }

  #isBesideAnother(before: ElectionSocket): void {
    const { sid } = before;
    before.isBesideAnother = true;
    // This may be the last message from a server that has already reconnected. In that case, its old
    // connection closes at the same time.
    setImmediate(() => {
      const now = this.#kept.get(sid);
      if (this.#keptBefore.get(sid) !== before || now === undefined || this.#twins.has(sid)) return;
      this.#twins.add(sid);
      this.#host.report(
        "warn",
        `two servers vote under the id ${sid}, one at ${before.remoteAddress} and one at ${now.remoteAddress}: give one of ` +
          "them another myid, and a line server.N of its own",
      );
    });
  }

  #onLost(connection: ElectionSocket, reason: string): void {
    const before = this.#keptBefore.get(connection.sid);
    if (before === connection) this.#keptBefore.delete(connection.sid);
    if (this.#kept.get(connection.sid) !== connection) return;
    this.#kept.delete(connection.sid);
    this.#keptBefore.delete(connection.sid);
    this.#host.report("info", `election connection to server ${connection.sid} is gone: ${reason}`);
    if (before?.isBesideAnother === true) {
      this.#kept.set(connection.sid, before);
      return;
    }
    this.#host.lost?.(connection.sid);
    before?.close();
    // A peer can claim any ID, so drop queued messages for an unknown server along with its connection.
    if (this.#options.addressesOf(connection.sid) === null) this.#slots.forget(connection.sid);
  }
}
