import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { endCursor, formatSizeScanPath, SizeScanPage } from "../../../../protocol/records/sizeScan.ts";
import { StatPersisted } from "../../../../protocol/records/snapshot.ts";
import { handleSettingsRequest } from "../../../../src/core/requests/pipeline/settingsRequest.ts";
import { handleSizeScan } from "../../../../src/core/requests/pipeline/sizeScanRequest.ts";
import type { ZooKeeperServer } from "../../../../src/core/requests/zooKeeperServer.ts";
import type { Tree } from "../../../../src/core/tree/tree.ts";
import type { Cluster } from "../cluster.ts";
import { strayZnodePrefix } from "../faults/dataFaults.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";
import type { Workload } from "../workloads/workload.ts";
import { isServerOwned, type ReferenceTree } from "./referenceTree.ts";

type TreeDump = Readonly<Record<string, string>>;

/**
 * Checks that all servers have the same tree and that it matches the committed requests. Call after the
 * clients have stopped.
 */
export function checkAgreement(cluster: Cluster, referenceTree: ReferenceTree): void {
  const { sids, reporter } = cluster;
  const [firstDump, ...otherDumps] = sids.map((sid) => dumpServerTree(cluster, sid));
  for (const [i, otherDump] of otherDumps.entries()) {
    for (const path of new Set([...Object.keys(firstDump), ...Object.keys(otherDump)])) {
      if (path.startsWith("/zookeeper/config") || firstDump[path] === otherDump[path]) continue;
      return reporter.reportDataLoss(
        `${path} differs: ${firstDump[path]} on server 1, ${otherDump[path]} on server ${i + 2}`,
      );
    }
  }
  for (const sid of sids) {
    const tree = cluster.getProcess(sid)?.core?.tree;
    for (const mismatch of tree === undefined
      ? []
      : cluster.releases.getRelease(sid).findQuotaMismatches(tree))
      reporter.reportViolation(`server ${sid}: ${mismatch}`);
    if (tree === undefined) continue;
    for (const check of [checkSizeScan, checkSettingsRequest])
      check(tree, (message) => reporter.reportViolation(`server ${sid}: ${message}`));
  }
  for (const path of new Set([...Object.keys(firstDump), ...referenceTree.listPaths()])) {
    // Ignore the stray znodes added by `injectDivergence()`. A diverged server may become leader before a
    // digest check, and then replicate its stray znode to all servers.
    if (!path.startsWith("/") || isServerOwned(path) || path.startsWith(strayZnodePrefix)) continue;
    const expected = referenceTree.get(path);
    const actual = firstDump[path] === undefined ? null : parseStat(firstDump[path]);
    if (actual?.mzxid !== expected?.mzxid || actual?.version !== expected?.version)
      return reporter.reportDataLoss(
        `${path} ${actual === null ? "is missing" : "does not match the committed history"}`,
      );
  }
}

/**
 * Checks that no sessions, ephemeral znodes, watches, pending requests or expired znodes remain. Call once
 * the clients have been stopped for longer than the session timeout.
 */
export function checkNoLeaks(cluster: Cluster, workloads: readonly Workload[]): void {
  const { reporter } = cluster;
  for (const sid of cluster.sids) {
    const { core = null, peer = null } = cluster.getProcess(sid) ?? {};
    if (core === null)
      return reporter.reportDataLoss(`server ${sid} stopped serving while no fault was active`);
    const leakCounts = {
      sessions: core.timeouts.size,
      "ephemeral nodes": core.tree.ephemeralsCount,
      connections: [...core.connections].length,
      "requests in process": core.outstanding.inProcess,
      "bytes of large requests": core.largeRequests.bytes,
      proposals: core.outstandingProposals,
      "watched paths": core.watches.data.pathCount + core.watches.child.pathCount,
      "pending syncs": peer?.leader?.gauges.pendingSyncs ?? 0,
    };
    for (const [resource, count] of Object.entries(leakCounts))
      if (count !== 0)
        reporter.reportViolation(`server ${sid} still has ${count} ${resource} after all clients exited`);
    if (core.role.kind !== "leader") continue;
    const znodes = Object.entries(dumpServerTree(cluster, sid)).filter(([path]) => path.startsWith("/"));
    const stats = new Map(znodes.map(([path, line]) => [path, parseStat(line)]));
    for (const workload of workloads) workload.checkFinalState?.({ stats, wallMs: core.clock.wallMs });
  }
}

/** Checks that a size scan finds every znode, after the faults have reused slots and replaced the tree. */
function checkSizeScan(tree: Tree, report: (message: string) => void): void {
  const server = { tree, options: { access: { isAllowed: () => true } } } as unknown as ZooKeeperServer;
  let znodeCount = 0;
  for (let cursor = 0; cursor !== endCursor;) {
    const out = new JuteWriter();
    handleSizeScan(server, { authIds: [], establishedMs: 0 }, formatSizeScanPath({ root: "/", cursor }), out);
    const page = SizeScanPage.decode(out.view(4));
    znodeCount += page.entries?.length ?? 0;
    cursor = page.nextCursor;
  }
  // `nodeCount` counts the root twice.
  if (znodeCount !== tree.nodeCount - 1)
    report(`a size scan found ${znodeCount} of ${tree.nodeCount - 1} znodes`);
}

/** The doctor's request depends on the znode of the member list, which must survive every fault. */
function checkSettingsRequest(tree: Tree, report: (message: string) => void): void {
  const options = { access: { isAllowed: () => true }, settingsReport: {} };
  const err = handleSettingsRequest(
    { tree, options } as unknown as ZooKeeperServer,
    { authIds: [] },
    new JuteWriter(),
  );
  if (err !== 0) report(`the request for its settings failed with error ${err}`);
}

function dumpServerTree(cluster: Cluster, sid: bigint): TreeDump {
  const tree = cluster.getProcess(sid)?.core?.tree;
  return tree === undefined ? {} : cluster.releases.getRelease(sid).dumpTree(tree);
}

/** Decodes the stat at the start of a znode's line in a dump. */
function parseStat(line: string): StatPersisted {
  return StatPersisted.decode(Buffer.from(line.slice(0, line.indexOf(" ")), "hex"));
}

/**
 * Cross-checks the status values that a server reports to operators. Returns a message for each
 * inconsistency.
 */
export function checkStatus({ peer, core }: SimulatedProcess): string[] {
  if (peer === null) return [];
  const connectivity = peer.getConnectivity();
  const statusPairs: Record<string, readonly [unknown, unknown]> = {
    "the role": [connectivity.state === "leading", peer.leader !== null],
    "the last zxid": [peer.lastZxid <= (core?.lastProcessedZxid ?? peer.lastZxid), true],
    "the observer count": [
      (peer.observerMaster?.syncedObservers ?? 0) <= [...(peer.observerMaster?.learners ?? [])].length,
      true,
    ],
    ...(core === null ? {} : getServerStatusPairs(core)),
  };
  return Object.entries(statusPairs).flatMap(([name, [actual, expected]]) =>
    actual === expected
      ? []
      : [`reported inconsistent values for ${name}: ${String(actual)} and ${String(expected)}`],
  );
}

function getServerStatusPairs({
  sessions,
  expiry,
  connections,
  watches,
  resourceCounts,
}: ZooKeeperServer): Record<string, readonly [unknown, unknown]> {
  const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);
  const pathEntries = [...watches.data.iterateByPath()].flatMap((entry) =>
    entry === undefined ? [] : [entry],
  );
  const watchers = [...watches.data.iterateByWatcher()]
    .map(([watcher]) => watcher)
    .filter(({ stale }) => !stale);
  // A member of the last release has no `expiry`.
  const buckets = ((expiry as typeof expiry | undefined) ?? sessions).getBuckets();
  const queuedCount = sum(buckets.map(({ elements }) => elements.size));
  return {
    "the connection count": [resourceCounts[0], connections.limits.count],
    "the expirable session count": [
      queuedCount <= Math.max(sessions.count, sessions.localCount + sessions.globalCount),
      true,
    ],
    "the data watch count": [
      sum(pathEntries.map(([path]) => watches.data.getWatchers(path).filter(([{ stale }]) => !stale).length)),
      sum(watchers.map((watcher) => watches.data.getWatchCount(watcher))),
    ],
  };
}
