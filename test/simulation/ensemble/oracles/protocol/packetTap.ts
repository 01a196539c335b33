import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { PacketSplitter } from "../../../../../protocol/packetSplitter.ts";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { maxJuteLength } from "../../settings.ts";
import type { SimulatedSocket } from "../../simulatedNetwork.ts";

const snapshotSignature = "BenWasHere";
const reader = new JuteReader(new Uint8Array(0));

/** Passes each quorum packet to `onPacket` when the socket sends it. Skips the snapshot that follows SNAP. */
export function tapPackets(
  socket: SimulatedSocket,
  onPacket: (type: number, zxid: bigint, data: Uint8Array | null) => void,
): void {
  let tail = "";
  // The signature ends a write, because packets follow only after the stream has ended.
  const skipSnapshot = (bytes: Uint8Array, start: number, end: number): number => {
    const { length } = snapshotSignature;
    tail = (tail + String.fromCharCode(...bytes.subarray(Math.max(start, end - length), end))).slice(-length);
    return tail === snapshotSignature ? end - start : -1;
  };
  const splitter = new PacketSplitter(maxJuteLength, {
    onPacket: (bytes, start, end) => {
      reader.reset(bytes, start, end);
      const type = reader.readInt();
      if (type === PacketType.SNAP) splitter.readRaw(skipSnapshot);
      onPacket(type, reader.readLong(), reader.readBuffer());
    },
    // The recipient reports the packet.
    onBadPacket: () => undefined,
  });
  socket.onSend = (bytes) => splitter.push(bytes);
}
