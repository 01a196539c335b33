import type { Report } from "../../core/report.ts";
import { readableBytesMax } from "../../core/readableBytes.ts";
import { randomInt } from "node:crypto";
import { TreeLoader } from "../../core/server/upkeep/treeLoader.ts";
import type { SessionTimeouts } from "../../core/sessions/sessionTimeouts.ts";
import { ServerMetrics } from "../../core/stats/serverMetrics.ts";
import type { Recovered } from "../../core/storage/recovery.ts";
import type { ServerStorage } from "../../core/storage/storage.ts";
import { DataTree } from "../../core/tree/dataTree.ts";
import { legacyCharsets } from "../../node/jvmCharsets.ts";
import { CommittedLog } from "../../core/storage/committedLog.ts";
import type { ZabraError } from "../../core/zabraError.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import { StartTimes } from "../time/startTimes.ts";

/**
 * The data loaded at startup. Each role serves clients from it, and an ensemble member joins the quorum with
 * it.
 */
export interface LoadedData {
  readonly tree: DataTree;
  readonly timeouts: SessionTimeouts;
  readonly lastZxid: bigint;
  readonly metrics: ServerMetrics;
  readonly loader: TreeLoader;
  /** Populated only in an ensemble. */
  readonly committedLog: CommittedLog;
  /** Result of recovery from disk. Null for an in-memory server or if the data is corrupt. */
  readonly recovered: Recovered | null;
  /**
   * The reason a member's data cannot be read, or null if it is intact. Corrupt data may be replaced from the
   * other members.
   */
  readonly damage: ZabraError | null;
}

export function createTree(rules: ServerConfig["tree"]): DataTree {
  return new DataTree({ ...rules, legacyCharsets }, randomInt(2 ** 32));
}

/**
 * Loads the snapshot and logs into a new tree, and repairs incomplete writes left by a killed server. Rejects
 * with ZabraError if that would lose data, except that an ensemble member reports corruption in `damage`
 * instead. An in-memory server starts with an empty tree.
 *
 * @param begun Called before anything is read. The loader reports progress.
 */
export async function loadData(
  { disk, ensemble, limits, tree: rules, metrics: exporter }: ServerConfig,
  storage: ServerStorage,
  report: (entry: Report) => void,
  begun: (loader: TreeLoader) => void = () => undefined,
): Promise<LoadedData> {
  const tree = createTree(rules);
  const timeouts: SessionTimeouts = new Map();
  const length = readableBytesMax(limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes);
  const loader = new TreeLoader(tree, timeouts, rules.digestEnabled, length, report);
  begun(loader);
  const times = new StartTimes();
  // A member must know the digest of its data before it joins the ensemble.
  loader.sumsLate = ensemble === null;
  loader.onSnapshotLoaded = () => times.snapshotLoaded();
  const committedLog = new CommittedLog(disk.commitLogCount);
  if (ensemble !== null) {
    const { keepCommitted } = await import("../../core/peer/peerData.ts");
    loader.onTxn = keepCommitted(committedLog);
  }
  let recovered: Recovered | null = null;
  let damage: ZabraError | null = null;
  try {
    recovered = await storage.recover(loader, loader);
  } catch (error) {
    const { isDamage } = await import("../../core/storage/damage.ts");
    if (ensemble === null || !isDamage(error)) throw error;
    damage = error;
  }
  if (recovered === null) tree.reset();
  const metrics = new ServerMetrics(Math.random);
  if (exporter !== null) metrics.export();
  if (recovered !== null) times.loaded(metrics, recovered, loader.mismatchCount);
  const lastZxid = recovered?.lastZxid ?? 0n;
  return { tree, timeouts, lastZxid, metrics, loader, committedLog, recovered, damage };
}
