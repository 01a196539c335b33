import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { RawClient } from "../../../../test/harness/rawClient.ts";
import { allFaults } from "../faults/allFaults.ts";
import type { Faults } from "../faults/fault.ts";
import { grayFaults } from "../faults/grayFaults.ts";
import { routineOperations } from "../faults/routineOperations.ts";
import { formatSeconds } from "../report.ts";
import { waitUntil } from "../timeouts.ts";

const maxFailoverMs = 2500;
const busyLoopsPerCore = 4;

/** The faults that both implementations run. */
export const comparedFaults: Faults = {
  ...Object.fromEntries(
    Object.entries(allFaults).filter(([, fault]) => fault.shouldReadWithoutSync !== true),
  ),
  ...grayFaults,
  ...routineOperations,
};

/** The compared faults, and those that only silentLeader.ts runs. */
export const faults: Faults = {
  ...comparedFaults,
  frozenLeader: {
    async inject({ cluster, leader }) {
      const startMs = performance.now();
      leader.signal("SIGSTOP");
      const { port } = await cluster.waitForLeader(cluster.getMembersExcept(leader));
      // Creating a session is a write. The other clients would add their delays between connection attempts.
      const session = await waitUntil("the new leader commits a write", () =>
        RawClient.openSession(port, 4000).catch(() => undefined),
      );
      const failoverMs = performance.now() - startMs;
      session.close();
      leader.signal("SIGCONT");
      const evidence = `a new leader committed a write after ${formatSeconds(failoverMs)}`;
      if (failoverMs > maxFailoverMs) throw new Error(`${evidence}; the limit is ${maxFailoverMs} ms`);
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
