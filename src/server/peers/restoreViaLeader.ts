import type { Socket } from "node:net";
import type { QuorumPacket } from "../../../protocol/records/quorum.ts";
import { errorText } from "../../core/thrown.ts";
import type { Restored } from "../disk/liveData.ts";
import type { Log } from "../log/log.ts";
import type { PacketSocket } from "./packetSocket.ts";
import type { DialTarget, PeerTransport } from "./peerTransport.ts";
import { RestoreSender, type RestoreSocketHost } from "./restoreSender.ts";
import { takeRestore, type TakeRestore } from "./restoreReceiver.ts";

/** The explanation and advice given when the leader closes the connection instead of accepting a snapshot. */
const notKnown =
  "it closes the connection, as servers of Apache do. Stop that server until one of Zabra leads, and send the snapshot " +
  "again, or restore from files (docs/operating.md#restore)";

/** The member services that a restore needs. */
export interface RestoreViaLeaderHost extends RestoreSocketHost {
  readonly log: Log;
  readonly restore: TakeRestore;
}

/** The leader's ID and the addresses of its quorum port. */
export interface LeaderPlace {
  readonly sid: bigint;
  readonly targets: readonly DialTarget[];
}

/** Manages a member's connections that carry snapshots to restore. The connections survive role changes. */
export class RestoreViaLeader {
  readonly #transport: PeerTransport;
  readonly #host: RestoreViaLeaderHost;
  /** Functions that cancel the operations in progress. */
  readonly #ends = new Set<() => void>();

  constructor(transport: PeerTransport, host: RestoreViaLeaderHost) {
    this.#transport = transport;
    this.#host = host;
  }

  close(): void {
    for (const end of this.#ends) end();
  }

  /** Takes over a connection whose first packet was `packet`. */
  take(socket: PacketSocket, packet: QuorumPacket): void {
    const end = (): void => socket.fail("the server is stopping");
    this.#ends.add(end);
    const restore: TakeRestore = (pieces, bytes, sid) => {
      this.#host.log.info(`server ${sid} passes on a snapshot that a client wants to restore`);
      return this.#host.restore(pieces, bytes, sid);
    };
    takeRestore(socket, packet, this.#host, restore)
      .catch((error: unknown) => socket.fail(errorText(error)))
      .finally(() => this.#ends.delete(end));
  }

  /**
   * Forwards a snapshot to the leader, which restores it. If the leader does not accept the snapshot,
   * resolves to the reason without reading from `pieces`. Rejects with ZabraError if the restore fails.
   *
   * @param sid This member's ID.
   *
   * @param patienceMs Connection timeout for each of the leader's addresses.
   */
  async pass(
    sid: bigint,
    leader: LeaderPlace,
    patienceMs: number,
    pieces: AsyncIterable<Uint8Array>,
    bytes: number,
  ): Promise<Restored | string> {
    let reason = "its address is not known";
    for (const target of leader.targets) {
      const caller = await this.#call(target, leader.sid, patienceMs);
      if (typeof caller === "string") {
        reason = caller;
        continue;
      }
      const end = (): void => caller.close();
      this.#ends.add(end);
      try {
        return (await caller.pass(sid, pieces, bytes)) ?? notKnown;
      } finally {
        this.#ends.delete(end);
      }
    }
    return reason;
  }

  /** Connects and authenticates. On failure, resolves to the reason. */
  #call(target: DialTarget, leader: bigint, patienceMs: number): Promise<RestoreSender | string> {
    return new Promise((resolve) => {
      const settle = (result: RestoreSender | string): void => {
        this.#ends.delete(stop);
        resolve(result);
      };
      let cancel: () => void = () => undefined;
      const stop = (): void => {
        cancel();
        settle("the server is stopping");
      };
      this.#ends.add(stop);
      const prove = (socket: Socket): void => {
        cancel = () => void socket.destroy();
        this.#transport.prove(socket, {
          ready: () => settle(new RestoreSender(socket, leader, this.#host)),
          failed: settle,
        });
      };
      cancel = this.#transport.dial(target, patienceMs, { ready: prove, failed: settle });
    });
  }
}
