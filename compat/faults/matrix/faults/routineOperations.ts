import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Machine } from "../machines/machine.ts";
import { waitUntil } from "../timeouts.ts";
import type { Fault, FaultContext, Faults } from "./fault.ts";
import { reconfigure, restartInTurn } from "./operationFaults.ts";

/** ZooKeeper keeps 500 transactions in memory for followers that are behind. */
const missedWriteCount = 600;

const separateLogDirs: Omit<Fault, "inject"> = {
  settings: { snapCount: 200 },
  prepareMember: ({ dataDir }) => ({ dataLogDir: join(dataDir, "datalog") }),
};

function getLogDir({ settings }: Machine): string {
  return join(String(settings["dataLogDir"]), "version-2");
}

function listLogs(member: Machine): string[] {
  return readdirSync(getLogDir(member)).filter((name) => name.startsWith("log."));
}

async function waitForLogs({ cluster }: FaultContext, count: number): Promise<void> {
  await waitUntil(`each member has ${count} logs`, () =>
    cluster.members.every((member) => listLogs(member).length >= count),
  );
}

/** Stops all members, calls `whileStopped` for each, and launches them again. */
async function restartAll(context: FaultContext, whileStopped: (member: Machine) => void): Promise<void> {
  await context.cluster.stop();
  context.cluster.members.forEach(whileStopped);
  await context.cluster.launch();
}

/** Restarts the followers and then the leader with the current member list. */
async function rollOutMemberList(context: FaultContext, targets: readonly Machine[]): Promise<void> {
  const { leader } = await context.cluster.getRoles();
  const leaderLast = [...targets].sort((a, b) => Number(a === leader) - Number(b === leader));
  await restartInTurn(context, leaderLast, (member) => member.configure());
}

/** Does what `mv log.*` does, which leaves all other files behind. */
function moveLogs(member: Machine): void {
  const [oldDir, names] = [getLogDir(member), listLogs(member)];
  member.settings["dataLogDir"] = join(member.dataDir, "moved");
  mkdirSync(getLogDir(member), { recursive: true });
  for (const name of names) renameSync(join(oldDir, name), join(getLogDir(member), name));
  member.configure();
}

/** Deletes every file in the log directory that is older than the three newest logs, like `find -mtime`. */
function deleteOldFiles(member: Machine): number {
  const getMtimeMs = (name: string): number => statSync(join(getLogDir(member), name)).mtimeMs;
  const limitMs = listLogs(member)
    .map(getMtimeMs)
    .sort((a, b) => b - a)[2];
  const oldNames = readdirSync(getLogDir(member)).filter((name) => getMtimeMs(name) < limitMs);
  for (const name of oldNames) rmSync(join(getLogDir(member), name));
  return oldNames.length;
}

/** Maintenance that operators perform on a healthy ensemble. */
export const routineOperations: Faults = {
  resizeByReconfig: {
    spareCount: 2,
    settings: { reconfigEnabled: true, standaloneEnabled: false },
    async inject(context) {
      const { members, spares } = context.cluster;
      for (const spare of spares) {
        members.push(spare);
        await spare.start();
        await reconfigure(context, members);
      }
      members.splice(-spares.length);
      await reconfigure(context, members);
      await context.cluster.stop(spares);
      return `${spares.length} voters joined and left`;
    },
  },
  resizeByRestarts: {
    spareCount: 1,
    async inject(context) {
      const { members, spares } = context.cluster;
      const originalMembers = [...members];
      members.push(...spares);
      await context.cluster.start(spares);
      await rollOutMemberList(context, originalMembers);
      await context.cluster.waitUntilFormed();
      await context.load.waitForProgress();
      // A member cannot follow a leader that it does not list, so the departing voter must not lead.
      await context.cluster.stop(spares);
      await context.cluster.waitUntilFormed(originalMembers);
      await context.cluster.start(spares);
      await context.load.waitForProgress();
      members.splice(-spares.length);
      await rollOutMemberList(context, members);
      await context.cluster.stop(spares);
      return "a voter joined and left";
    },
  },
  movedDataDirs: {
    async inject(context) {
      await restartInTurn(context, context.cluster.members, (member) => {
        const dataDir = join(member.dataDir, "moved");
        for (const name of ["myid", "version-2"])
          cpSync(join(member.dataDir, name), join(dataDir, name), { recursive: true });
        member.disk.wipe();
        member.settings["dataDir"] = dataDir;
        member.configure();
      });
      return "each member restarted with a new dataDir";
    },
  },
  movedLogs: {
    ...separateLogDirs,
    async inject(context) {
      await waitForLogs(context, 2);
      await restartAll(context, moveLogs);
      return "all members restarted with a new dataLogDir";
    },
  },
  cleanedLogDirs: {
    ...separateLogDirs,
    async inject(context) {
      const { cluster, leader, waitFaultDuration } = context;
      await waitForLogs(context, 4);
      const deletedCount = cluster.members.reduce((sum, member) => sum + deleteOldFiles(member), 0);
      await leader.kill();
      await waitFaultDuration();
      await restartAll(context, () => undefined);
      return `${deletedCount} files deleted before a failover and a restart`;
    },
  },
  discardedLogDirs: {
    ...separateLogDirs,
    async inject(context) {
      await waitForLogs(context, 3);
      await restartAll(context, (member) => rmSync(getLogDir(member), { recursive: true }));
      return "all members restarted with an empty dataLogDir";
    },
  },
  snapshotSync: {
    // The leader does not read its log for a follower, and the follower keeps appending to the same log.
    settings: { snapshotSizeFactor: -1, snapCount: 100_000 },
    async inject({ cluster, leader, follower }) {
      const getNewestSnapshot = (): string | undefined => follower.disk.listFiles("snapshot").at(-1);
      const countWrites = async (): Promise<number> => Number(await leader.getMetric("proposal_count"));
      const oldSnapshot = getNewestSnapshot();
      cluster.hosts.isolate([follower.sid]);
      const targetCount = (await countWrites()) + missedWriteCount;
      await follower.waitForMode("looking");
      await waitUntil("the follower is far behind", async () => (await countWrites()) > targetCount);
      cluster.hosts.heal();
      await waitUntil("the follower receives a snapshot", () => getNewestSnapshot() !== oldSnapshot);
      return `server ${follower.sid} received a snapshot without a restart`;
    },
  },
};
