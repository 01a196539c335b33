import { readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { pause } from "../../ensemble/members.ts";
import type { Member } from "../machines/member.ts";
import { until } from "../waiting.ts";
import type { Fault, Faults, Scene } from "./fault.ts";

/**
 * Simulates a power loss on the given members while at least one of them has unsynced writes. Returns the
 * number of bytes lost. `keptShare` simulates a torn write of the unsynced data; see `Disk.losePower`.
 */
export async function cutPower(some: readonly Member[], keptShare: () => number): Promise<number> {
  await until("a log has bytes that are not synced", async () => {
    // Block all syncs, which gives a server that acknowledges writes before syncing them time to do so.
    for (const { disk } of some) disk.set("isStuck", 1);
    await pause(150);
    if (some.some(({ disk }) => disk.hasUnsyncedLog())) return true;
    for (const { disk } of some) disk.set("isStuck", 0);
    return false;
  });
  await Promise.all(some.map((member) => member.kill()));
  for (const { disk } of some) disk.set("isStuck", 0);
  return some.reduce((sum, { disk }) => sum + disk.losePower(keptShare()), 0);
}

function powerFault(options: { readonly isEarly?: boolean; readonly isTorn?: boolean }): Fault {
  return {
    losesPower: true,
    async strike({ cluster: { members }, load, random, hold }) {
      if (options.isEarly !== true) {
        for (const { disk } of members) disk.writeBack();
        await Promise.all([load.progress(), hold()]);
      }
      const lostCount = await cutPower(members, () => (options.isTorn === true ? 0.1 + 0.8 * random() : 0));
      if (lostCount === 0) throw new Error("the power cut has cost nothing");
      for (const member of members) await member.launch();
      return `${lostCount} bytes lost`;
    },
  };
}

/** Enables a disk fault on the given members until it has affected at least one sync on each of them. */
async function whileSet(
  { hold }: Scene,
  some: readonly Member[],
  [control, value]: readonly ["syncDelayMs" | "isStuck" | "isFailing", number],
  counter: "slowedCount" | "stuckCount" | "failedCount",
): Promise<number> {
  for (const { disk } of some) disk.set(control, value);
  await until("the fault hits a sync", () => some.every(({ disk }) => disk.get(counter) > 0));
  await hold();
  for (const { disk } of some) disk.set(control, 0);
  return some.reduce((sum, { disk }) => sum + disk.get(counter), 0);
}

/** Flips one bit in the middle of a follower's newest log or snapshot while the follower is stopped. */
function bitRot(kind: "log" | "snapshot", snapCount: string): Fault {
  return {
    mayNeedHelp: ["apache"],
    keys: { snapCount },
    async strike({ follower, load, hold }) {
      const newest = (): string => follower.disk.filesOf(kind).at(-1) ?? "";
      const marker = "entry ";
      await hold();
      await until(`a ${kind} holds data of the workloads`, () => readFileSync(newest()).includes(marker));
      await follower.stop();
      const file = follower.disk.filesOf(kind).findLast((each) => readFileSync(each).includes(marker)) ?? "";
      const bytes = readFileSync(file);
      const at = bytes.indexOf(marker, (bytes.indexOf(marker) + bytes.lastIndexOf(marker)) >> 1);
      bytes[at] ^= 1;
      writeFileSync(file, bytes);
      await load.register.nextWrite();
      const hasNoticed = follower.watchLog(/checksum|CRC check|CRC corruption|damaged/i);
      await follower.launch();
      await until(`server ${follower.sid} notices the damage in ${basename(file)}`, hasNoticed);
      return `server ${follower.sid} finds the flipped bit`;
    },
  };
}

/** Disk and power faults. */
export const diskFaults: Faults = {
  slowDisks: {
    strike: async (scene) =>
      `${await whileSet(scene, scene.cluster.members, ["syncDelayMs", 200], "slowedCount")} syncs slowed`,
  },
  stuckDisk: {
    strike: async (scene) =>
      `${await whileSet(scene, [scene.leader], ["isStuck", 1], "stuckCount")} syncs stuck`,
  },
  failingDisk: {
    mayNeedHelp: ["zabra", "apache"],
    strike: async (scene) =>
      `${await whileSet(scene, [scene.leader], ["isFailing", 1], "failedCount")} syncs failed`,
  },
  fullDisk: {
    mayNeedHelp: ["zabra", "apache"],
    keys: { snapCount: "600" },
    async strike({ leader, hold }) {
      const hasComplained = leader.watchLog(/ENOSPC|no space left/i);
      leader.disk.fill();
      await until("the leader says that its disk is full", hasComplained);
      await hold();
      leader.disk.free();
      return "the leader finds no space";
    },
  },
  powerCut: powerFault({}),
  earlyPowerCut: {
    ...powerFault({ isEarly: true }),
    keys: { snapCount: "100000" },
    stopsApache: /No snapshot found, but there are log entries/,
  },
  tornWrites: powerFault({ isTorn: true }),
  emptiedDisk: {
    async strike({ follower, load, hold }) {
      await follower.kill();
      const count = follower.disk.empty();
      if (count === 0) throw new Error("the disk was empty before");
      await Promise.all([load.register.nextWrite(), hold()]);
      await follower.launch();
      return `${count} files gone`;
    },
  },
  rottenLog: bitRot("log", "100000"),
  rottenSnapshot: bitRot("snapshot", "1500"),
};
