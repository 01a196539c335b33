import { setTimeout as sleep } from "node:timers/promises";
import { CreateFlags, RawClient } from "../../../../test/harness/rawClient.ts";
import type { Machine } from "../machines/machine.ts";
import { formatSeconds } from "../report.ts";
import { failIfZabra, type Fault, type FaultContext, type Faults } from "./fault.ts";

const timeoutsMs = [4000, 10_000, 30_000];
/** A tick for the rounding of a deadline, half a tick for the follower's report, and time for the commit. */
const maxLatenessMs = 3500;
/** An election, on a machine that also runs the other ensemble. */
const maxElectionMs = 3000;
const pollIntervalMs = 50;

interface DeadClientScenario {
  /** Returns the member that the clients are connected to. */
  readonly selectMember: (context: FaultContext) => Machine;
  /** Returns the member that dies at the same time as the clients. */
  readonly selectVictim?: (context: FaultContext) => Machine;
}

/** Returns the time until `path` is deleted, as `member` sees it. */
async function measureRelease(member: Machine, path: string, startMs: number): Promise<number> {
  const exists = async (): Promise<boolean> => {
    const client = await RawClient.openSession(member.port, 40_000);
    try {
      while (await client.exists(path)) await sleep(pollIntervalMs);
      return false;
    } finally {
      client.close();
    }
  };
  // An election disconnects the client.
  while (await exists().catch(() => true)) await sleep(pollIntervalMs);
  return performance.now() - startMs;
}

function createDeadClients({ selectMember, selectVictim }: DeadClientScenario): Fault {
  return {
    durationMs: Infinity,
    async inject(context) {
      const { cluster, leader } = context;
      const [member, victim] = [selectMember(context), selectVictim?.(context)];
      const clients = await Promise.all(timeoutsMs.map((ms) => RawClient.openSession(member.port, ms)));
      await Promise.all(clients.map((client, i) => client.create(`/dead${i}`, "", CreateFlags.ephemeral)));
      const witness = cluster.members.find((other) => other !== victim) ?? leader;
      const probe = await RawClient.openSession(witness.port);
      await probe.sync();
      const startMs = performance.now();
      for (const client of [probe, ...clients]) client.close();
      await victim?.kill();
      const releasesMs = await Promise.all(
        clients.map((_, i) => measureRelease(witness, `/dead${i}`, startMs)),
      );
      await victim?.launch();
      const times = releasesMs.map((ms, i) => `${formatSeconds(ms)} (${timeoutsMs[i] / 1000} s)`);
      const evidence = `the locks were released after ${times.join(", ")}`;
      const getLimitMs = (timeoutMs: number): number =>
        timeoutMs +
        maxLatenessMs +
        (victim === leader ? maxElectionMs : 0) +
        (victim === member ? Math.max(0, 9000 - 0.3 * timeoutMs) : 0);
      if (releasesMs.some((ms, i) => ms > getLimitMs(timeoutsMs[i]))) failIfZabra(context, evidence);
      return evidence;
    },
  };
}

const getLeader = ({ leader }: FaultContext): Machine => leader;
const getFollower = ({ follower }: FaultContext): Machine => follower;
const getOtherFollower = ({ cluster, leader, follower }: FaultContext): Machine =>
  cluster.getMembersExcept(leader, follower)[0];

/** Measures when the locks of dead clients are released. Only the death of their member may add the grace. */
export const deadClientFaults: Faults = {
  deadClient: createDeadClients({ selectMember: getFollower }),
  deadClientAndOtherFollower: createDeadClients({
    selectMember: getFollower,
    selectVictim: getOtherFollower,
  }),
  deadClientAndFollower: createDeadClients({ selectMember: getFollower, selectVictim: getFollower }),
  deadClientAndLeader: createDeadClients({ selectMember: getLeader, selectVictim: getLeader }),
};
