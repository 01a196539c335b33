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

/** Loaded data. Roles serve clients from it, and a member of an ensemble joins with it. */
export interface LoadedData {
  readonly tree: DataTree;
  readonly timeouts: SessionTimeouts;
  readonly lastZxid: bigint;
  readonly metrics: ServerMetrics;
  readonly loader: TreeLoader;
  /** Only filled in an ensemble. */
  readonly committedLog: CommittedLog;
  /**
   * Result of reading the disk. Null for a server that keeps its data in memory, or whose data is damaged.
   */
  readonly recovered: Recovered | null;
  /** Why the data of a member cannot be read. The other members may replace it. Null if it is whole. */
  readonly damage: ZabraError | null;
}

export function createTree(rules: ServerConfig["tree"]): DataTree {
  return new DataTree({ ...rules, legacyCharsets }, randomInt(2 ** 32));
}

/**
 * Reads the snapshot and the logs into a new tree, and repairs what a killed server left incomplete. Rejects
 * with ZabraError if that would lose data, except for the `damage` of a member. In memory, the tree starts
 * empty.
 *
 * @param begun Called before anything is read. The loader tells how far it is.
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
  // A member must know the digest of its data before it joins the others.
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
