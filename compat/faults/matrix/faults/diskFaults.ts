import { readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isCompleteSnapshot } from "../../../harness/snapshotFiles.ts";
import type { Machine } from "../machines/machine.ts";
import { waitUntil } from "../timeouts.ts";
import type { Fault, FaultContext, Faults } from "./fault.ts";

/**
 * Simulates a power loss on the given members while at least one of them has unsynced writes. Returns the
 * number of bytes lost. `getPersistedFraction` returns the fraction of unsynced data that survives, as in a
 * torn write (see `Disk.losePower`).
 */
export async function simulatePowerLoss(
  targets: readonly Machine[],
  getPersistedFraction: () => number,
): Promise<number> {
  // A server whose disk seems slow uses fdatasync, which also saves the writes whose O_DSYNC was ignored.
  await waitUntil("every disk that ignores O_DSYNC has many such writes since its last sync", () =>
    targets.every(({ disk }) => disk.get("ignoresSyncFlag") === 0 || disk.get("ignoredFlagCount") >= 100),
  );
  await waitUntil("a log has unsynced bytes", async () => {
    // Block fsync, so that a server that acknowledges writes before syncing them has time to send those acks.
    for (const { disk } of targets) disk.set("isStuck", 1);
    await sleep(150);
    if (targets.some(({ disk }) => disk.hasUnsyncedLog())) return true;
    for (const { disk } of targets) disk.set("isStuck", 0);
    return false;
  });
  await Promise.all(targets.map((member) => member.kill()));
  for (const { disk } of targets) disk.set("isStuck", 0);
  const lostBytes = targets.reduce((sum, { disk }) => sum + disk.losePower(getPersistedFraction()), 0);
  // ZooKeeper does not sync the directory of a new log, and relies on the file system to persist the entry.
  for (const { kind, disk } of targets) if (kind === "zabra") disk.loseUnsyncedEntries();
  return lostBytes;
}

function createPowerFault(options: { readonly isEarly?: boolean; readonly isTorn?: boolean }): Fault {
  return {
    canLosePower: true,
    async inject({ cluster: { members }, load, random, waitFaultDuration }) {
      if (options.isEarly !== true) {
        for (const { disk } of members) disk.writeBack();
        await Promise.all([load.waitForProgress(), waitFaultDuration()]);
      }
      const lostBytes = await simulatePowerLoss(members, () =>
        options.isTorn === true ? 0.1 + 0.8 * random() : 0,
      );
      if (lostBytes === 0) throw new Error("the power loss did not discard any data");
      for (const member of members) await member.launch();
      return `${lostBytes} bytes lost`;
    },
  };
}

/**
 * Enables a disk fault on the given members, waits until it has affected at least one fsync on each member,
 * and clears it after the fault duration. Returns the number of fsyncs affected.
 */
export async function injectDiskFault(
  { waitFaultDuration }: FaultContext,
  targets: readonly Machine[],
  [controlField, value]: readonly ["syncDelayMs" | "isStuck" | "isFailing", number],
  counterField: "slowedCount" | "stuckCount" | "failedCount",
): Promise<number> {
  // The sync of a snapshot would also meet the fault, so a server that never syncs its log would pass.
  await waitUntil("the servers sync their logs", () =>
    targets.every(({ disk }) => disk.get("logSyncCount") > 0),
  );
  for (const { disk } of targets) disk.set(controlField, value);
  await waitUntil("the fault affects a sync", () => targets.every(({ disk }) => disk.get(counterField) > 0));
  await waitFaultDuration();
  for (const { disk } of targets) disk.set(controlField, 0);
  return targets.reduce((sum, { disk }) => sum + disk.get(counterField), 0);
}

/** Flips one bit in the middle of a follower's newest log or snapshot while the follower is stopped. */
function createBitRotFault(kind: "log" | "snapshot", snapCount: string): Fault {
  return {
    recoverableKinds: ["apache"],
    settings: { snapCount },
    canCorruptSnapshots: kind === "snapshot",
    async inject({ follower, load, waitFaultDuration }) {
      const marker = "entry ";
      const findFile = (): string | undefined =>
        follower.disk
          .listFiles(kind)
          // ZooKeeper does not verify an unfinished snapshot.
          .filter((path) => kind === "log" || isCompleteSnapshot(path))
          .findLast((path) => readFileSync(path).includes(marker));
      await waitFaultDuration();
      await waitUntil(`a ${kind} contains workload data`, () => findFile() !== undefined);
      await follower.stop();
      const file = findFile() ?? "";
      const bytes = readFileSync(file);
      const offset = bytes.indexOf(marker, (bytes.indexOf(marker) + bytes.lastIndexOf(marker)) >> 1);
      bytes[offset] ^= 1;
      writeFileSync(file, bytes);
      await load.waitForNextWrite();
      const hasDetectedCorruption = follower.watchLog(/checksum|CRC check|corrupt|damaged/i);
      await follower.launch();
      await waitUntil(
        `server ${follower.sid} detects the corruption in ${basename(file)}`,
        hasDetectedCorruption,
      );
      return `server ${follower.sid} detected the flipped bit`;
    },
  };
}

/** Disk and power faults. */
export const diskFaults: Faults = {
  slowDisks: {
    inject: async (context) =>
      `${await injectDiskFault(context, context.cluster.members, ["syncDelayMs", 200], "slowedCount")} syncs slowed`,
  },
  stuckDisk: {
    inject: async (context) =>
      `${await injectDiskFault(context, [context.leader], ["isStuck", 1], "stuckCount")} syncs stuck`,
  },
  failingDisk: {
    recoverableKinds: ["apache"],
    inject: async (context) =>
      `${await injectDiskFault(context, [context.leader], ["isFailing", 1], "failedCount")} syncs failed`,
  },
  fullDisk: {
    recoverableKinds: ["apache"],
    settings: { snapCount: "600" },
    async inject({ leader, waitFaultDuration }) {
      const hasLoggedError = leader.watchLog(/ENOSPC|no space left/i);
      leader.disk.fill();
      await waitUntil("the leader logs that its disk is full", hasLoggedError);
      await waitFaultDuration();
      leader.disk.free();
      return "the leader ran out of disk space";
    },
  },
  powerCut: createPowerFault({}),
  earlyPowerCut: {
    ...createPowerFault({ isEarly: true }),
    settings: { snapCount: "100000" },
    apacheFailurePattern: /No snapshot found, but there are log entries/,
  },
  tornWrites: createPowerFault({ isTorn: true }),
  emptiedDisk: {
    async inject({ follower, load, waitFaultDuration }) {
      await follower.kill();
      const fileCount = follower.disk.wipe();
      if (fileCount === 0) throw new Error("the disk was already empty");
      await Promise.all([load.waitForNextWrite(), waitFaultDuration()]);
      await follower.launch();
      return `${fileCount} files deleted`;
    },
  },
  rottenLog: createBitRotFault("log", "100000"),
  rottenSnapshot: createBitRotFault("snapshot", "1500"),
};
