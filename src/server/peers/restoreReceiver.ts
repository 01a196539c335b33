import type { QuorumPacket } from "../../../protocol/records/quorum.ts";
import { RestoreCall, RestoreOutcome } from "../../../protocol/records/restore.ts";
import { errorCode, errorText } from "../../core/thrown.ts";
import type { Restored } from "../disk/liveData.ts";
import type { PacketSocket } from "./packetSocket.ts";
import { SnapshotPieces } from "./snapshotPieces.ts";
import { restorePacket, restorePieceBytesMax, type RestoreSocketHost } from "./restoreSender.ts";

/** Restores a snapshot forwarded by the member `sid`. Rejects with ZabraError. */
export type TakeRestore = (
  pieces: AsyncIterable<Uint8Array>,
  bytes: number,
  sid: bigint,
) => Promise<Restored>;

/**
 * Takes over a quorum port connection that started with a RestoreCall, and restores the snapshot that
 * follows. The sender has passed the same authentication as a learner, whose requests can also modify any
 * data. Resolves once the response is sent. Rejects with JuteError if the RestoreCall is malformed.
 */
export async function takeRestore(
  socket: PacketSocket,
  { data }: QuorumPacket,
  host: RestoreSocketHost,
  restore: TakeRestore,
): Promise<void> {
  const { sid, bytes } = RestoreCall.decode(data ?? new Uint8Array(0));
  let isFull = false;
  const pieces = new SnapshotPieces(
    () => (isFull = true),
    () => {
      isFull = false;
      socket.goOn();
    },
  );
  let isLost = false;
  socket.allow(restorePieceBytesMax);
  socket.become({
    ...host,
    heard: () => undefined,
    isFull: () => isFull,
    held: () => undefined,
    drained: () => undefined,
    // The last packet has no data and becomes an empty chunk.
    packet: (packet) => void pieces.push(packet.data ?? new Uint8Array(0), 0, packet.data?.length ?? 0),
    lost: () => {
      isLost = true;
      pieces.abort();
    },
  });
  socket.probe();
  const send = (answer: Uint8Array | null): Promise<void> =>
    socket.write(restorePacket(answer)).catch(() => undefined);
  async function* read(): AsyncGenerator<Uint8Array, undefined> {
    // Tell the learner to start sending. It has been waiting in case another restore was running.
    await send(null);
    for (;;) {
      const piece = await pieces.next();
      if (piece === null) throw new Error(`the connection of server ${sid} is gone`);
      if (piece.length === 0) return;
      yield piece;
    }
  }
  const outcome = await restore(read(), Number(bytes), sid).then(succeeded, failed);
  if (isLost) return;
  await send(RestoreOutcome.encode(outcome));
  socket.end();
}

function succeeded({ zxid, nodeCount, isRepeated = false }: Restored): RestoreOutcome {
  return { problem: null, isOfSnapshot: false, zxid, nodeCount, isRepeated };
}

function failed(error: unknown): RestoreOutcome {
  const isOfSnapshot = errorCode(error) === "BAD_SNAPSHOT";
  return { problem: errorText(error), isOfSnapshot, zxid: 0n, nodeCount: 0, isRepeated: false };
}
