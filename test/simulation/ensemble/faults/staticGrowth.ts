import { createInitialConfig, type Cluster } from "../cluster.ts";

/** Advances the simulation until `isDone` returns true or the timeout expires. */
type RunUntil = (isDone: () => boolean, timeoutMs: number) => Promise<void>;

const initialSize = 3;
/** How long the simulated operator waits for restarted servers to serve clients. */
const stepTimeoutMs = 5000;

/**
 * Starts three servers that list only each other, then adds the remaining servers by a rolling restart.
 * Quorums of the old and new member lists can be disjoint. No other faults are injected meanwhile, because a
 * partition between such quorums is outside the fault model.
 */
export async function growByRollingRestart(cluster: Cluster, runUntil: RunUntil): Promise<void> {
  const { random, sids } = cluster;
  const oldSids = sids.slice(0, initialSize);
  const start = (sid: bigint, memberSids: readonly bigint[]): void => {
    const configs = cluster.storedConfigs.get(sid);
    if (configs !== undefined) configs.committed = createInitialConfig(memberSids, 0, false);
    cluster.restart(sid);
  };
  const isServing = (sid: bigint): boolean =>
    (cluster.getProcess(sid)?.core?.role.kind ?? "readOnly") !== "readOnly";
  const wait = (): Promise<void> => runUntil(() => false, random.nextInt(600));

  for (const sid of oldSids) start(sid, oldSids);
  await runUntil(() => oldSids.every(isServing), stepTimeoutMs);
  for (const sid of cluster.getSidsExcept(...oldSids)) {
    // Remove the `initialize` file, which only the first members of an ensemble get.
    cluster.replaceDisk(sid);
    start(sid, sids);
  }
  const firstSids = random.chance(0.5) ? [cluster.getLeaderSid()] : [];
  for (const sid of new Set([...firstSids, ...random.shuffle(oldSids)])) {
    await wait();
    cluster.kill(sid);
    await wait();
    cluster.trace(sid, "member list extended");
    start(sid, sids);
    await runUntil(() => isServing(sid), stepTimeoutMs);
  }
  cluster.reporter.recordCase("ensembles grown by a rolling restart");
}
