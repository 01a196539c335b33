import { getEpoch } from "../../../../protocol/zxidAndHex.ts";
import type { StorageOptions } from "../../../../src/core/storage/diskStorage.ts";
import { loadEpochs } from "../../../../src/core/storage/epochFiles.ts";
import { isCorruptionError } from "../../../../src/core/storage/errors.ts";
import type { StorageDirs } from "../../../../src/core/storage/findDataFiles.ts";
import { LogDirectory } from "../../../../src/core/storage/logDirectoryId.ts";
import { recover } from "../../../../src/core/storage/startupRecovery.ts";
import type { SnapshotSink, TxnSink } from "../../../../src/core/storage/types.ts";
import type { Epochs } from "../../../../src/core/zab/peer/peerData.ts";
import { SeededRandom } from "../../random.ts";
import type { SimulatedDisk } from "../../simulatedDisk.ts";
import { listLogs, listSnapshots } from "../dataFiles.ts";
import { toHex } from "../oracles/reporter.ts";
import { createInflater } from "../syncGzip.ts";
import { verify } from "./storageViolation.ts";
import { findPath, getLastTxn, type GraphNode, type TxnGraph } from "./txnGraph.ts";

/** What a startup must find on a member's disk. */
export interface Expectation {
  /** The last transaction that the member has acknowledged. */
  acked: GraphNode;
  /** The last transaction that the member has passed to its disk. */
  written: GraphNode;
  /** The state that is replacing the member's history, if any. */
  replacement: GraphNode | null;
  ackedEpochs: Epochs;
  writtenEpochs: Epochs;
  /** Whether startup may report corruption. */
  canBeCorrupt: boolean;
  /** Whether the member may start with epoch 0, in which case any transaction may be missing. */
  canLoseLogs: boolean;
}

/** What a startup has loaded. Null stands for corruption. */
export type StartupOutcome = {
  readonly lastZxid: bigint;
  readonly snapshotZxid: bigint | null;
  /** The data of the root znode. */
  readonly data: Uint8Array;
  readonly epochs: Epochs;
  /** The first transaction that did not follow its predecessor or had the wrong content. */
  readonly wrongZxid: bigint | null;
} | null;

/** Makes a crash drop every unsynced change. */
class WorstCase extends SeededRandom {
  override chance(): boolean {
    return false;
  }

  override nextInt(): number {
    return 0;
  }
}

export const worstCase: SeededRandom = new WorstCase(0);

const ignore = (): void => undefined;

/** Runs a member's startup on `disk`, with a model instead of a tree. */
export async function runStartup(
  disk: SimulatedDisk,
  options: StorageOptions,
  graph: TxnGraph,
  random: SeededRandom,
): Promise<StartupOutcome> {
  let node: GraphNode | undefined;
  let data: Uint8Array = graph.root.data;
  let wrongZxid: bigint | null = null;
  const sink: SnapshotSink & TxnSink = {
    reset: () => void (data = graph.root.data),
    addNode(znode) {
      if (znode.pathLength === 0) data = new Uint8Array(znode.data ?? []);
    },
    finishSnapshot(zxid) {
      node = graph.get(zxid);
      if (node === undefined || Buffer.compare(data, node.data) !== 0) wrongZxid ??= zxid;
    },
    applyTxn(bytes, start, end) {
      const zxid = new DataView(bytes.buffer, bytes.byteOffset).getBigInt64(start + 12);
      const next = graph.get(zxid);
      const isNext = node !== undefined && getLastTxn(next?.parent ?? graph.root) === getLastTxn(node);
      if (!isNext || Buffer.compare(bytes.subarray(start, end), next?.txn ?? graph.root.data) !== 0)
        wrongZxid ??= zxid;
      node = next;
      data = next?.data ?? data;
    },
    addSession: ignore,
    addAcl: ignore,
    setDigest: ignore,
    setLastProcessedZxid: ignore,
  };
  const { dirs } = options;
  const listener = { warn: ignore, onProgress: ignore };
  const logDirectory = new LogDirectory(disk, dirs, () => random.next());
  try {
    const result = await recover(disk, dirs, options, sink, sink, listener, createInflater, logDirectory);
    const { lastZxid, snapshotZxid, hasLostLogs } = result;
    checkFilesSynced(disk, dirs, snapshotZxid);
    const { accepted, current } = await loadEpochs(disk, dirs.snapshots, lastZxid);
    const epochs = { accepted, current: hasLostLogs ? 0 : current };
    return { lastZxid, snapshotZxid, data, epochs, wrongZxid };
  } catch (error) {
    if (isCorruptionError(error)) return null;
    throw error;
  }
}

/** Everything that recovery has loaded must be durable. */
function checkFilesSynced(disk: SimulatedDisk, dirs: StorageDirs, snapshotZxid: bigint | null): void {
  const snapshots = listSnapshots(disk, dirs).filter(({ zxid }) => zxid === snapshotZxid);
  for (const { directory, name, bytes } of [...snapshots, ...listLogs(disk, dirs).slice(-1)])
    verify(disk.getDurableFile(directory, name)?.length === bytes.length, `recovery did not sync ${name}`);
}

/**
 * Checks the rule that all storage code serves: a member either knows that it may lack transactions, or has
 * one consistent history with everything that it has acknowledged.
 */
export function checkStartup(
  outcome: StartupOutcome,
  expected: Expectation,
  graph: TxnGraph,
  situation: string,
): void {
  const check = (condition: boolean, problem: string): void =>
    verify(condition, `startup ${problem} ${situation}`);
  if (outcome === null) return check(expected.canBeCorrupt, "found corruption");
  const { lastZxid, epochs, wrongZxid } = outcome;
  const { acked, written, replacement, ackedEpochs, writtenEpochs } = expected;
  check(
    epochs.accepted >= ackedEpochs.accepted && epochs.accepted <= writtenEpochs.accepted,
    `loaded acceptedEpoch ${epochs.accepted} instead of ${ackedEpochs.accepted}`,
  );
  if (epochs.current === 0 && expected.canLoseLogs) return;
  const txnEpoch = getEpoch(lastZxid);
  // Only a member that has never synchronized keeps epoch 0 in spite of its transactions.
  const minEpoch = ackedEpochs.current === 0 ? 0 : Math.max(ackedEpochs.current, txnEpoch);
  check(
    epochs.current >= minEpoch && epochs.current <= writtenEpochs.current,
    `loaded currentEpoch ${epochs.current} instead of ${minEpoch}`,
  );
  check(wrongZxid === null, `loaded a wrong or misplaced ${toHex(wrongZxid ?? 0n)}`);
  const node = graph.get(lastZxid);
  const isInRange =
    node !== undefined && findPath(getLastTxn(acked), node) !== null && findPath(node, written) !== null;
  check(
    (isInRange || node === replacement) && Buffer.compare(outcome.data, node.data) === 0,
    `ended at ${toHex(lastZxid)} instead of ${toHex(acked.zxid)} to ${toHex(written.zxid)}`,
  );
}
