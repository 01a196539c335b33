import type { Socket } from "node:net";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { QuorumPacket } from "../../../protocol/records/quorum.ts";
import { RestoreCall, RestoreOutcome, restorePacketType } from "../../../protocol/records/restore.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { Restored } from "../disk/liveData.ts";
import { PacketSocket, type PacketSocketHost } from "./packetSocket.ts";

/** Maximum payload of the leader's response, which contains a message for operators. */
const answerBytesMax = 64 * 1024;
/** Maximum size of a snapshot chunk in one packet. */
export const restorePieceBytesMax = 64 * 1024;

/** The member callbacks that a restore connection needs. */
export type RestoreSocketHost = Pick<PacketSocketHost, "enter" | "take">;

/** Encodes a packet of the restore-specific type. */
export function restorePacket(data: Uint8Array | null): Uint8Array {
  const out = new JuteWriter(32 + (data?.length ?? 0));
  QuorumPacket.write(out, { type: restorePacketType, zxid: 0n, data, authinfo: null });
  return out.copy();
}

/** The learner's side of a connection that forwards a snapshot to the leader. */
export class RestoreSender {
  readonly #socket: PacketSocket;
  readonly #leader: bigint;
  /** Resolves to whether the leader accepts the snapshot. */
  readonly #taken: Promise<boolean>;
  /** Resolves to null if the connection is lost. */
  readonly #outcome: Promise<RestoreOutcome | null>;
  #isOver = false;

  /** @param socket An authenticated connection to the leader's quorum port. */
  constructor(socket: Socket, leader: bigint, host: RestoreSocketHost) {
    this.#leader = leader;
    let take: (isTaken: boolean) => void = () => undefined;
    let end: (outcome: RestoreOutcome | null) => void = () => undefined;
    this.#taken = new Promise((resolve) => (take = resolve));
    this.#outcome = new Promise((resolve) => (end = resolve));
    const ended = (outcome: RestoreOutcome | null): void => {
      this.#isOver = true;
      take(outcome !== null);
      end(outcome);
    };
    this.#socket = new PacketSocket(socket, answerBytesMax, {
      ...host,
      heard: () => undefined,
      isFull: () => false,
      held: () => undefined,
      drained: () => undefined,
      packet: ({ data }) => (data === null ? take(true) : ended(readOutcome(data))),
      lost: () => ended(null),
    });
    this.#socket.probe();
  }

  close(): void {
    this.#socket.fail("the server is stopping");
  }

  /**
   * Sends the snapshot and waits for the restore to finish. Resolves to null, without reading from `pieces`,
   * if the leader closes the connection without responding. Rejects with ZabraError.
   *
   * @param sid The member that forwards the snapshot.
   */
  async pass(sid: bigint, pieces: AsyncIterable<Uint8Array>, bytes: number): Promise<Restored | null> {
    await this.#socket
      .write(restorePacket(RestoreCall.encode({ sid, bytes: BigInt(bytes) })))
      .catch(() => undefined);
    if (!(await this.#taken)) return null;
    const isSent = await this.#send(pieces);
    const outcome = await this.#outcome;
    this.#socket.destroy();
    if (outcome === null) throw this.#brokenOff(isSent);
    const { problem, isOfSnapshot, zxid, nodeCount, isRepeated } = outcome;
    if (problem === null) return { zxid, nodeCount, isRepeated };
    throw new ZabraError(problem, "", { code: isOfSnapshot ? "BAD_SNAPSHOT" : "NOT_NOW" });
  }

  /**
   * Returns whether the entire snapshot was sent. The leader may respond early, for example if the data is
   * not a snapshot.
   */
  async #send(pieces: AsyncIterable<Uint8Array>): Promise<boolean> {
    try {
      for await (const piece of pieces)
        for (let at = 0; at < piece.length; at += restorePieceBytesMax)
          if (this.#isOver || !(await this.#write(piece.subarray(at, at + restorePieceBytesMax))))
            return false;
    } catch (error) {
      this.#socket.destroy();
      throw new ZabraError(`the stream has broken off: ${errorText(error)}`, "Nothing has changed", {
        code: "BAD_SNAPSHOT",
      });
    }
    return this.#write(null);
  }

  async #write(piece: Uint8Array | null): Promise<boolean> {
    return this.#socket.write(restorePacket(piece)).then(
      () => true,
      () => false,
    );
  }

  #brokenOff(isSent: boolean): ZabraError {
    const end = isSent
      ? "before it has answered. The data is whole, either the old or the restored one: look at it, and send the snapshot " +
        "again if need be"
      : "during the transfer. Nothing has changed: send the snapshot again";
    return new ZabraError(`the connection to the leader, server ${this.#leader}, broke off ${end}`, "", {
      code: "NOT_NOW",
    });
  }
}

function readOutcome(data: Uint8Array): RestoreOutcome | null {
  try {
    return RestoreOutcome.decode(data);
  } catch {
    return null;
  }
}
