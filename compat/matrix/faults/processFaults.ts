import { execFileSync } from "node:child_process";
import { pause } from "../../ensemble/members.ts";
import type { Member } from "../machines/member.ts";
import { until } from "../waiting.ts";
import { droppedOut, replaced, type Fault, type Faults, type Scene } from "./fault.ts";

async function whileKilled(
  scene: Scene,
  some: readonly Member[],
  prove: () => Promise<string>,
): Promise<string> {
  await Promise.all(some.map((member) => member.kill()));
  const [proof] = await Promise.all([prove(), scene.hold()]);
  for (const member of some) await member.launch();
  return proof;
}

async function whilePaused(scene: Scene, member: Member, prove: () => Promise<string>): Promise<string> {
  const readers = await scene.load.register.waitingReaders(member.sid);
  member.signal("SIGSTOP");
  const [proof] = await Promise.all([prove(), scene.hold()]);
  // The requests queue up in the member's sockets, and the member reads them when it resumes.
  const reads = readers.read();
  await pause(50);
  member.signal("SIGCONT");
  await reads;
  return proof;
}

const pausedLeader: Fault = { strike: (scene) => whilePaused(scene, scene.leader, () => replaced(scene)) };

async function nobodyServes({ cluster }: Scene): Promise<string> {
  for (const member of cluster.members)
    await until(`server ${member.sid} stops serving`, async () => !(await member.isServing()));
  return "nobody serves";
}

/** Sets the server's open file limit and returns the previous limit. */
function limitFiles({ server }: Member, limit: string): string {
  const pid = `--pid=${server?.pid}`;
  const before = execFileSync("prlimit", [pid, "--nofile", "--output=SOFT", "--noheadings"]);
  execFileSync("prlimit", [pid, `--nofile=${limit}:`]);
  return before.toString().trim();
}

/** Faults that affect the server process. */
export const processFaults: Faults = {
  killedLeader: { strike: (scene) => whileKilled(scene, [scene.leader], () => replaced(scene)) },
  killedFollower: {
    strike: (scene) => whileKilled(scene, [scene.follower], () => droppedOut(scene, scene.follower)),
  },
  killedMajority: {
    strike(scene) {
      const { cluster, leader, follower, random } = scene;
      const spared = random() < 0.5 ? leader : follower;
      const majority = cluster.others(spared).slice(0, (cluster.members.length + 1) / 2);
      return whileKilled(scene, majority, () => nobodyServes(scene));
    },
  },
  killedAll: { strike: (scene) => whileKilled(scene, scene.cluster.members, () => nobodyServes(scene)) },
  pausedLeader,
  pausedFollower: {
    strike: (scene) => whilePaused(scene, scene.follower, () => droppedOut(scene, scene.follower)),
  },
  pausedLeaderPlainReads: {
    ...pausedLeader,
    keys: { "zabra.linearizableReads": "true" },
    readsWithoutSync: true,
  },
  noDescriptors: {
    needs: ["prlimit"],
    mayNeedHelp: ["zabra", "apache"],
    keys: { snapCount: "200" },
    async strike({ leader, follower, hold }) {
      const logsCount = (): number => follower.disk.filesOf("log").length;
      const before = limitFiles(leader, "3");
      // In the time it takes a follower to start three new logs, the leader needs to start at least one.
      const enough = logsCount() + 3;
      await until("the leader takes no connection", async () => !(await leader.isServing()));
      await Promise.all([until("a follower begins three logs", () => logsCount() >= enough), hold()]);
      try {
        limitFiles(leader, before);
      } catch {
        // The server has exited. If it is still running, it will not recover, and the row will report that.
      }
      return "the leader takes no connection while a new log is due";
    },
  },
};
