// Lets a new leader prove that a learner knows of every session that resumed under the previous leader. See
// docs/design/failover.md#session-moves.
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";

const ackEpochBytes = 17;

/** How many moves a member has seen in the epoch in which it last served clients. */
export interface MoveCount {
  /** 0 if the member knows no count. */
  readonly epoch: number;
  count: number;
}

/** What a learner adds to its ACKEPOCH. */
export interface MoveReport extends MoveCount {
  /** Whether connections are waiting for the next role. A snapshot would disconnect them. */
  readonly hasSuspendedClients: boolean;
}

/** The data of UPTODATE for a learner that has reported a `MoveCount`. */
export interface MoveSummary {
  /** The number of moves in the leader's epoch so far. */
  readonly count: number;
  /** Those moves, or null unless the learner has provably seen every confirmed move of the previous epoch. */
  readonly movedSessionIds: readonly bigint[] | null;
}

/** Encodes ACKEPOCH data. ZooKeeper and Zabra 0.1.0 read only `currentEpoch`. */
export function encodeAckEpoch(currentEpoch: number, report: MoveReport): Uint8Array {
  const writer = new JuteWriter(ackEpochBytes);
  writer.writeInt(currentEpoch);
  writer.writeInt(report.epoch);
  writer.writeLong(BigInt(report.count));
  writer.writeBoolean(report.hasSuspendedClients);
  return writer.view();
}

/** Returns null if the ACKEPOCH data has no report. */
export function decodeMoveReport(data: Uint8Array): MoveReport | null {
  if (data.length < ackEpochBytes) return null;
  const reader = new JuteReader(data, 4);
  const epoch = reader.readInt();
  return { epoch, count: Number(reader.readLong()), hasSuspendedClients: reader.readBoolean() };
}

/** Returns null if the leader announces no moves. Throws JuteError if the data is malformed. */
export function decodeMoveSummary(data: Uint8Array | null): MoveSummary | null {
  if (data === null || data.length === 0) return null;
  const reader = new JuteReader(data);
  const count = Number(reader.readLong());
  if (!reader.readBoolean()) return { count, movedSessionIds: null };
  const movedSessionIds: bigint[] = [];
  while (reader.remaining > 0) movedSessionIds.push(reader.readLong());
  return { count, movedSessionIds };
}
