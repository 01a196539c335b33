import { execFileSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import type { Machine } from "../machines/machine.ts";
import { waitUntil } from "../timeouts.ts";
import {
  waitForFailover,
  waitForMemberToStopServing,
  type Fault,
  type FaultContext,
  type Faults,
} from "./fault.ts";

async function killAndRestart(
  context: FaultContext,
  targets: readonly Machine[],
  waitForEffect: () => Promise<string>,
): Promise<string> {
  await Promise.all(targets.map((member) => member.kill()));
  const [evidence] = await Promise.all([waitForEffect(), context.waitFaultDuration()]);
  for (const member of targets) await member.launch();
  return evidence;
}

async function pauseAndResume(
  context: FaultContext,
  member: Machine,
  waitForEffect: () => Promise<string>,
): Promise<string> {
  const readers = await context.load.openPinnedReaders?.(member.sid);
  member.signal("SIGSTOP");
  const [evidence] = await Promise.all([waitForEffect(), context.waitFaultDuration()]);
  // The requests queue up in the member's sockets, and the member reads them when it resumes.
  const reads = readers?.read();
  await sleep(50);
  member.signal("SIGCONT");
  await reads;
  return evidence;
}

const pausedLeader: Fault = {
  inject: (context) => pauseAndResume(context, context.leader, () => waitForFailover(context)),
};

async function waitForOutage({ cluster }: FaultContext): Promise<string> {
  for (const member of cluster.members)
    await waitUntil(`server ${member.sid} stops serving`, async () => !(await member.isServing()));
  return "all members stopped serving";
}

/** Sets the server's open file limit and returns the previous limit. */
function setOpenFileLimit({ pid }: Machine, limit: string): string {
  const pidFlag = `--pid=${pid}`;
  const previousLimit = execFileSync("prlimit", [pidFlag, "--nofile", "--output=SOFT", "--noheadings"]);
  execFileSync("prlimit", [pidFlag, `--nofile=${limit}:`]);
  return previousLimit.toString().trim();
}

/** Faults that affect the server process. */
export const processFaults: Faults = {
  killedLeader: {
    inject: (context) => killAndRestart(context, [context.leader], () => waitForFailover(context)),
  },
  killedFollower: {
    inject: (context) =>
      killAndRestart(context, [context.follower], () =>
        waitForMemberToStopServing(context, context.follower),
      ),
  },
  killedMajority: {
    inject(context) {
      const { cluster, leader, follower, random } = context;
      const survivor = random() < 0.5 ? leader : follower;
      const majority = cluster.getMembersExcept(survivor).slice(0, (cluster.members.length + 1) / 2);
      return killAndRestart(context, majority, () => waitForOutage(context));
    },
  },
  killedAll: {
    inject: (context) => killAndRestart(context, context.cluster.members, () => waitForOutage(context)),
  },
  pausedLeader,
  pausedFollower: {
    inject: (context) =>
      pauseAndResume(context, context.follower, () => waitForMemberToStopServing(context, context.follower)),
  },
  pausedLeaderPlainReads: {
    ...pausedLeader,
    settings: { "zabra.linearizableReads": "true" },
    shouldReadWithoutSync: true,
  },
  noDescriptors: {
    requiredCommands: ["prlimit"],
    recoverableKinds: ["zabra", "apache"],
    settings: { snapCount: "200" },
    async inject({ leader, follower, waitFaultDuration }) {
      const countLogs = (): number => follower.disk.listFiles("log").length;
      const previousLimit = setOpenFileLimit(leader, "3");
      // By the time a follower has rotated its log three times, the leader must have attempted at least one
      // rotation.
      const targetLogCount = countLogs() + 3;
      await waitUntil("the leader stops accepting connections", async () => !(await leader.isServing()));
      await Promise.all([
        waitUntil("a follower starts three new logs", () => countLogs() >= targetLogCount),
        waitFaultDuration(),
      ]);
      try {
        setOpenFileLimit(leader, previousLimit);
      } catch {
        // prlimit fails if the server has exited. If it fails for another reason, the server does not recover
        // and the row fails.
      }
      return "the leader had no file descriptors when a log rollover was due";
    },
  },
};
