import { randomInt } from "node:crypto";
import type { LogMessage } from "../../core/logMessage.ts";
import { ServerMetrics } from "../../core/metrics/serverMetrics.ts";
import { TreeLoader } from "../../core/requests/maintenance/treeAndSessionRecovery.ts";
import type { SessionTimeouts } from "../../core/requests/sessions/session.ts";
import { CommittedLog } from "../../core/storage/committedLog.ts";
import type { ServerStorage } from "../../core/storage/diskStorage.ts";
import type { RecoveryResult } from "../../core/storage/startupRecovery.ts";
import { DataTree } from "../../core/tree/dataTree.ts";
import { getLegacyCharsets } from "../../node/jvmCharsets.ts";
import { getReadLimitBytes } from "../../util/byteSizes.ts";
import type { ZabraError } from "../../util/zabraError.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import { StartupTimer } from "../runtime/time/startupTimer.ts";

/** The data loaded at startup, which the server uses to serve clients and to join its ensemble. */
export interface LoadedData {
  readonly tree: DataTree;
  readonly timeouts: SessionTimeouts;
  readonly lastZxid: bigint;
  readonly metrics: ServerMetrics;
  readonly loader: TreeLoader;
  /** Recently committed transactions. Populated only in an ensemble. */
  readonly committedLog: CommittedLog;
  /** Result of recovery from disk. Null for an in-memory server or if the data is corrupt. */
  readonly recovery: RecoveryResult | null;
  /**
   * Why an ensemble member's data cannot be read, or null if the data is intact. The member may then repair
   * itself from the other members.
   */
  readonly corruption: ZabraError | null;
}

export function createTree(treeConfig: ServerConfig["tree"]): DataTree {
  return new DataTree({ ...treeConfig, legacyCharsets: getLegacyCharsets }, randomInt(2 ** 32));
}

/**
 * Loads the snapshot and logs into a new tree, and repairs incomplete writes left by a killed server. Rejects
 * with ZabraError if recovery would lose data. On an ensemble member, a corruption error is returned in
 * `corruption` instead. An in-memory server starts with an empty tree.
 * @param onStart Called with the loader before anything is read, so that the caller can report progress.
 */
export async function loadData(
  { disk, ensemble, limits, tree: treeConfig, metrics: metricsConfig }: ServerConfig,
  storage: ServerStorage,
  report: (entry: LogMessage) => void,
  onStart: (loader: TreeLoader) => void = () => undefined,
): Promise<LoadedData> {
  const tree = createTree(treeConfig);
  const timeouts: SessionTimeouts = new Map();
  const maxJuteLength = getReadLimitBytes(limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes);
  const loader = new TreeLoader(tree, timeouts, treeConfig.digestEnabled, maxJuteLength, report);
  onStart(loader);
  const startupTimer = new StartupTimer();
  // A member must know the digest of its data before it joins the ensemble.
  loader.shouldDeferDigests = ensemble === null;
  loader.onSnapshotLoaded = () => startupTimer.onSnapshotLoaded();
  const committedLog = new CommittedLog(disk.commitLogCount);
  if (ensemble !== null) {
    const { createCommittedLogAppender } = await import("../../core/zab/peer/peerData.ts");
    loader.onTxn = createCommittedLogAppender(committedLog);
  }
  let recovery: RecoveryResult | null = null;
  let corruption: ZabraError | null = null;
  try {
    recovery = await storage.recover(loader, loader);
  } catch (error) {
    const { isCorruptionError } = await import("../../core/storage/repairPolicy.ts");
    if (ensemble === null || !isCorruptionError(error)) throw error;
    corruption = error;
  }
  if (recovery === null) tree.reset();
  const metrics = new ServerMetrics(Math.random);
  if (metricsConfig !== null) metrics.enableExport();
  if (recovery !== null) startupTimer.recordMetrics(metrics, recovery, loader.mismatchCount);
  const lastZxid = recovery?.lastZxid ?? 0n;
  return { tree, timeouts, lastZxid, metrics, loader, committedLog, recovery, corruption };
}
