import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { median } from "../../../../bench/table.ts";
import { RawClient } from "../../../../test/harness/rawClient.ts";
import { allFaults } from "../faults/allFaults.ts";
import type { Faults } from "../faults/fault.ts";
import { cpuLimitFaults } from "../faults/cpuLimitFaults.ts";
import { deadClientFaults } from "../faults/deadClientFaults.ts";
import { grayFaults } from "../faults/grayFaults.ts";
import { routineOperations } from "../faults/routineOperations.ts";
import { transientFaults } from "../faults/transientFaults.ts";
import type { Cluster } from "../machines/cluster.ts";
import { waitUntil } from "../timeouts.ts";

export const freezeCount = 5;
/** The default `zabra.leaderTimeoutMs`, and 700 ms for the election. */
const maxFailoverMs = 4200;
const busyLoopsPerCore = 4;

/** Freezes the leader until another leader has committed a write, and returns how long that took. */
async function measureFailover(cluster: Cluster): Promise<number> {
  const leader = await cluster.waitUntilFormed();
  const startMs = performance.now();
  leader.signal("SIGSTOP");
  const { port } = await cluster.waitForLeader(cluster.getMembersExcept(leader));
  // Creating a session is a write. The other clients would add their delays between connection attempts.
  const session = await waitUntil("the new leader commits a write", () =>
    RawClient.openSession(port, 4000).catch(() => undefined),
  );
  const failoverMs = performance.now() - startMs;
  session.close();
  // A leader that resumes would be a false alarm, which lengthens the next failover.
  await leader.kill();
  await leader.start();
  return failoverMs;
}

/** The faults that both implementations run. */
export const comparedFaults: Faults = {
  ...Object.fromEntries(
    Object.entries(allFaults).filter(([, fault]) => fault.shouldReadWithoutSync !== true),
  ),
  ...grayFaults,
  ...transientFaults,
  ...deadClientFaults,
  ...cpuLimitFaults,
  ...routineOperations,
};

/** The compared faults, and those that only silentLeader.ts runs. */
export const faults: Faults = {
  ...comparedFaults,
  frozenLeader: {
    async inject({ cluster, load }) {
      const timesMs = [];
      for (let i = 0; i < freezeCount; i++) {
        timesMs.push(Math.round(await measureFailover(cluster)));
        await load.waitForProgress();
      }
      const evidence = `a new leader committed a write after ${timesMs.join(", ")} ms`;
      if (median(timesMs) > maxFailoverMs)
        throw new Error(`${evidence}; the median exceeds ${maxFailoverMs} ms`);
      return evidence;
    },
  },
  deafFollower: {
    async inject({ cluster, leader, follower, waitFaultDuration }) {
      cluster.hosts.blockLink(leader.sid, follower.sid);
      await Promise.all([follower.waitForMode("looking"), waitFaultDuration()]);
      cluster.hosts.heal();
      return `server ${follower.sid} received nothing from the leader`;
    },
  },
  saturatedCpus: {
    async inject({ waitFaultDuration }) {
      const loops = Array.from({ length: busyLoopsPerCore * availableParallelism() }, () =>
        spawn("sh", ["-c", "while :; do :; done"], { stdio: "ignore" }),
      );
      await waitFaultDuration();
      if (!loops.every((loop) => loop.kill("SIGKILL"))) throw new Error("a busy loop exited early");
      return `${loops.length} busy loops ran`;
    },
  },
};
