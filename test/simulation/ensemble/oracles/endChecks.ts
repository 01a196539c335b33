import { StatPersisted } from "../../../../protocol/records/snapshot.ts";
import type { Cluster } from "../cluster.ts";
import { strayPrefix } from "../faults/dataFaults.ts";
import type { Workload } from "../workloads/workload.ts";
import { isServerOwned, type ReferenceTree } from "./referenceTree.ts";

type Dump = Readonly<Record<string, string>>;

/**
 * Checks that all servers have the same tree and that it matches the committed requests. Call after the
 * clients have stopped.
 */
export function checkAgreement(cluster: Cluster, reference: ReferenceTree): void {
  const { sids, verdicts } = cluster;
  const [first, ...others] = sids.map((sid) => dumpOf(cluster, sid));
  for (const [i, other] of others.entries()) {
    for (const path of new Set([...Object.keys(first), ...Object.keys(other)])) {
      if (path.startsWith("/zookeeper/config") || first[path] === other[path]) continue;
      return verdicts.lostData(`${path} is ${first[path]} at server 1, ${other[path]} at server ${i + 2}`);
    }
  }
  for (const sid of sids) {
    const tree = cluster.process(sid)?.core?.tree;
    for (const text of tree === undefined ? [] : cluster.releases.of(sid).wrongCounts(tree))
      verdicts.violated(`server ${sid}: ${text}`);
  }
  for (const path of new Set([...Object.keys(first), ...reference.paths()])) {
    // A server with a stray znode may become leader before it compares a digest. The other servers then adopt
    // its tree.
    if (!path.startsWith("/") || isServerOwned(path) || path.startsWith(strayPrefix)) continue;
    const expected = reference.get(path);
    const found = first[path] === undefined ? null : statOf(first[path]);
    if (found?.mzxid !== expected?.mzxid || found?.version !== expected?.version)
      return verdicts.lostData(
        `${path} is ${found === null ? "lost" : "not what the committed requests have left"}`,
      );
  }
}

/**
 * Checks that all sessions have expired and that all session-bound or time-limited state has been cleaned up.
 * Call after the clients have been stopped for longer than the session timeout.
 */
export function checkNothingLeft(cluster: Cluster, workloads: readonly Workload[]): void {
  const { verdicts } = cluster;
  for (const sid of cluster.sids) {
    const { core = null, peer = null } = cluster.process(sid) ?? {};
    if (core === null)
      return verdicts.lostData(`server ${sid} has stopped serving, although no fault is in effect`);
    const left = {
      sessions: core.timeouts.size,
      "ephemeral nodes": core.tree.ephemeralsCount,
      connections: [...core.connections].length,
      "requests in process": core.outstanding.inProcess,
      "bytes of large requests": core.largeRequests.bytes,
      proposals: core.outstandingProposals,
      "watched paths": core.watches.data.pathCount + core.watches.child.pathCount,
      "syncs that wait": peer?.leader?.gauges.pendingSyncs ?? 0,
    };
    for (const [what, count] of Object.entries(left))
      // The previous release leaks a request when the throttle forwards a write from a closed connection.
      if (count !== 0 && !(what.includes("requests") && cluster.releases.wasOld(sid, 0)))
        verdicts.violated(`server ${sid} keeps ${count} ${what} of clients that have gone`);
    if (core.role.kind !== "leader") continue;
    const znodes = Object.entries(dumpOf(cluster, sid)).filter(([path]) => path.startsWith("/"));
    const stats = new Map(znodes.map(([path, line]) => [path, statOf(line)]));
    for (const workload of workloads) workload.checkEnd?.({ stats, wallMs: core.clock.wallMs });
  }
}

function dumpOf(cluster: Cluster, sid: bigint): Dump {
  const tree = cluster.process(sid)?.core?.tree;
  return tree === undefined ? {} : cluster.releases.of(sid).dumpTree(tree);
}

/** Decodes the stat at the start of a znode's line in a dump. */
function statOf(line: string): StatPersisted {
  return StatPersisted.decode(Buffer.from(line.slice(0, line.indexOf(" ")), "hex"));
}
