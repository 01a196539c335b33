import type { CatchUpReader } from "../../../../src/core/storage/catchUpReader.ts";
import type { StorageOptions } from "../../../../src/core/storage/diskStorage.ts";
import { SeededRandom } from "../../random.ts";
import { SimulatedDisk } from "../../simulatedDisk.ts";
import { listLogs, listSnapshots, readZxids, type DataFile } from "../dataFiles.ts";
import { toHex } from "../oracles/reporter.ts";
import { checkCorruptEpoch, checkFault, checkReadErrors, checkSyncError } from "./faultChecks.ts";
import { corruptSnapshot, fileFaults, volumeFaults } from "./fileFaults.ts";
import { MemberDriver, ProcessExit } from "./memberDriver.ts";
import { ScriptedLeader } from "./scriptedLeader.ts";
import { checkStartup, worstCase } from "./startupCheck.ts";
import { getOutcome } from "./storageMember.ts";
import { StorageViolation, verify } from "./storageViolation.ts";
import { findPath, getLastTxn, type GraphNode } from "./txnGraph.ts";

export const storageViolationPrefix = "storage exercise: ";

const operationCount = 36;

/**
 * Runs random operations on the storage of a single member. An ensemble reaches a truncation, a repair or a
 * corrupt file only a few times in a run, and its other members hide most losses.
 */
export class StorageExercise {
  readonly trace: string[] = [];
  readonly #driver: MemberDriver;
  readonly #leader: ScriptedLeader;
  readonly #random: SeededRandom;
  readonly #corruptSnapshots: Pick<DataFile, "name" | "bytes">[] = [];
  /** Mounts the log volume that the member used before it last lost its logs. */
  #mountOldVolume: ((disk: SimulatedDisk) => void) | null = null;

  constructor(seed: number, settings: StorageOptions, recordCase: (name: string) => void) {
    const random = (this.#random = new SeededRandom(seed ^ 0x5bd1e995));
    const { snapshots } = settings.dirs;
    const options: StorageOptions = {
      ...settings,
      dirs: { snapshots, logs: random.chance(0.6) ? "/logs/version-2" : snapshots },
      trustEmptySnapshot: false,
      dbAutocreate: true,
      forceSync: true,
      preAllocBytes: [0, 1024, 8192, 8192][random.nextInt(4)],
      txnLogSizeLimitBytes: random.chance(0.5) ? 1024 : 0,
      snapCount: random.chance(0.6) ? 10 : 40,
    };
    this.#driver = new MemberDriver(options, random, recordCase);
    this.#leader = new ScriptedLeader(this.#driver, (message) => this.trace.push(message));
  }

  /** Returns the first violation, or null. */
  async run(): Promise<string | null> {
    const leader = this.#leader;
    const operations = [
      () => leader.propose(),
      () => leader.propose(),
      () => leader.propose().then(() => leader.synchronize()),
      () => leader.propose().then(() => this.#checkFileFaults()),
      () => leader.synchronize().then(() => checkFault(this.#driver, "a corrupt snapshot", corruptSnapshot)),
      () => leader.sendImpossibleTrunc(),
      () => this.#purge(),
      () => this.#readLogs(),
      () => this.#stopGracefully(),
      () => this.#restartWithFault(),
      () =>
        this.#hasLogVolume && this.#random.chance(0.4) ? this.#mountBlankVolume() : this.#deleteNeededFile(),
    ];
    try {
      await this.#runOperation(() => this.#restart(new SimulatedDisk()));
      for (let count = 0; count < operationCount; count++)
        await this.#runOperation(operations[this.#random.nextInt(operations.length)]);
      return null;
    } catch (error) {
      return storageViolationPrefix + (error instanceof StorageViolation ? error.message : String(error));
    }
  }

  /** Restarts the member until it has synchronized, if the operation ends in a crash or an exit. */
  async #runOperation(operation: () => Promise<void>): Promise<void> {
    for (let next = operation; ;)
      try {
        return await next();
      } catch (error) {
        if (!(error instanceof ProcessExit)) throw error;
        this.trace.push(error.message);
        next = () => this.#restart(this.#driver.disk.crash(this.#random, this.#random.chance(0.3)));
      }
  }

  async #restart(disk: SimulatedDisk, onStarted?: () => Promise<void>): Promise<void> {
    const { snapshots } = this.#driver.options.dirs;
    await this.#driver.start(disk);
    this.trace.push(`started at ${toHex(this.#driver.member.data.lastZxid)}`);
    await onStarted?.();
    await this.#leader.synchronize();
    // A fallback or an interrupted repair leaves corrupt snapshots, which later checks would rely on.
    for (const { name, bytes } of this.#corruptSnapshots.splice(0))
      if (Buffer.compare(disk.getFile(snapshots, name) ?? new Uint8Array(0), bytes) === 0)
        disk.eraseFile(`${snapshots}/${name}`);
  }

  get #hasLogVolume(): boolean {
    const { dirs } = this.#driver.options;
    return dirs.logs !== dirs.snapshots;
  }

  /** The member tolerates a failure to record its newest log, which leaves the name of an older log. */
  get #hasIdentifiedVolume(): boolean {
    return this.#hasLogVolume && !this.#driver.hasSeenDiskError;
  }

  async #checkFileFaults(): Promise<void> {
    const random = this.#random;
    await this.#leader.settle();
    const faults = Object.entries({ ...fileFaults, ...(this.#hasIdentifiedVolume ? volumeFaults : {}) });
    for (const [name, fault] of faults) if (random.chance(0.7)) await checkFault(this.#driver, name, fault);
    await checkFault(this.#driver, "the return of an old log volume", ({ disk }) => {
      this.#mountOldVolume?.(disk);
      return this.#mountOldVolume === null ? null : { canLoseLogs: true, canBeCorrupt: true };
    });
    await checkCorruptEpoch(this.#driver);
    await checkSyncError(this.#driver);
    await checkReadErrors(this.#driver);
  }

  /** Restarts the member with corrupt snapshots, or without its log volume. */
  async #restartWithFault(): Promise<void> {
    const driver = this.#driver;
    const { expected, random } = driver;
    const { dirs } = driver.options;
    if (random.chance(0.6)) await this.#leader.propose();
    await this.#leader.settle();
    this.#leader.commit();
    const disk = driver.disk.crash(worstCase);
    if (this.#hasLogVolume && random.chance(0.6)) return this.#restartWithoutLogs(disk);
    if (expected.acked.zxid === 0n) return;
    for (const { directory, name, bytes } of listSnapshots(disk, dirs).slice(random.chance(0.5) ? -1 : 0)) {
      // The first and last bytes stay intact, so that a purge takes the snapshot for complete.
      const corruptBytes = new Uint8Array(bytes).fill(0xa5, bytes.length >> 1, -5);
      disk.putFile(`${directory}/${name}`, corruptBytes);
      this.#corruptSnapshots.push({ name, bytes: corruptBytes });
      this.trace.push(`corrupted ${name}`);
    }
    expected.canBeCorrupt = true;
    await this.#restart(disk, async () => {
      const { storage, data } = driver.member;
      const deletedNames = await driver.wait(storage.purge(1));
      if (data.corruption !== null) return verify(deletedNames.length === 0, "a purge deleted corrupt data");
      driver.recordCase("purges after a snapshot fallback");
      await checkFault(driver, "a fallback and a purge", () => ({ canBeCorrupt: false }));
    });
  }

  /** If the volume is only mounted late, the member must trust it again. */
  async #restartWithoutLogs(disk: SimulatedDisk): Promise<void> {
    const driver = this.#driver;
    const { expected, random } = driver;
    const { logs } = driver.options.dirs;
    this.trace.push("unmounted the log volume");
    const original = disk.crash(random, true);
    const mount = (target: SimulatedDisk): void => original.crash(random, true).unmount(logs)(target);
    disk.unmount(logs);
    if (random.chance(0.7)) await disk.makeDirectory(logs);
    expected.canLoseLogs = true;
    await driver.start(disk);
    await driver.settle();
    await checkFault(this.#driver, "a late mount of the log volume", (target) => {
      mount(target.disk);
      return { canLoseLogs: false };
    });
    this.#mountOldVolume = mount;
    await this.#leader.synchronize();
  }

  /** After a graceful shutdown, the member needs only its dataDir. */
  async #stopGracefully(): Promise<void> {
    const driver = this.#driver;
    const { storage, peerDisk } = driver.member;
    if (this.#random.chance(0.7)) await this.#leader.propose();
    this.trace.push("stopping");
    await driver.wait(storage.close());
    const { acked, written } = driver.expected;
    verify(acked === written, `the shutdown did not sync ${toHex(written.zxid)}`);
    await driver.wait(peerDisk.saveFinalSnapshot(false));
    if (!this.#hasIdentifiedVolume) return this.#restart(driver.disk.crash(this.#random));
    for (const [name, fault] of Object.entries(volumeFaults))
      await checkFault(this.#driver, `a shutdown and ${name}`, fault, { canLoseLogs: false });
    await checkFault(this.#driver, "a shutdown and a move of an incomplete log", (target) => {
      const log = listLogs(target.disk, target.dirs).at(-1);
      if (log === undefined) return null;
      target.disk.putFile(`${log.directory}/${log.name}`, log.bytes.subarray(0, 16));
      return volumeFaults["a deleted directory ID"](target) && { canLoseLogs: true };
    });
    const disk = driver.disk.crash(this.#random);
    if (this.#random.chance(0.6)) return this.#restart(disk);
    this.#leader.commit();
    await this.#restartWithoutLogs(disk);
  }

  /** A running member must replace a file that an operator has deleted, by itself or when it synchronizes. */
  async #deleteNeededFile(): Promise<void> {
    const driver = this.#driver;
    const { dirs } = driver.options;
    await this.#leader.settle();
    this.#leader.commit();
    const snapshots = listSnapshots(driver.disk, dirs).slice(-1);
    const logs = listLogs(driver.disk, dirs).filter((log) =>
      readZxids(log).some((zxid) => zxid > snapshots[0].zxid),
    );
    const files = [...snapshots, ...logs];
    const { directory, name } = files[this.#random.nextInt(files.length)];
    this.trace.push(`deleted ${name}`);
    driver.disk.eraseFile(`${directory}/${name}`);
    driver.isProtected = true;
    if (this.#random.chance(0.5)) await this.#leader.proposeWhileReplacingFiles();
    await this.#leader.synchronize(true);
    driver.isProtected = false;
  }

  /** A running member must save its tree at the next election, or notice the loss if it reloads first. */
  async #mountBlankVolume(): Promise<void> {
    const driver = this.#driver;
    const { disk, options, expected, member, graph } = driver;
    await this.#leader.settle();
    this.#leader.commit();
    this.trace.push("mounted a blank log volume");
    const original = disk.crash(this.#random, true);
    disk.unmount(options.dirs.logs);
    await disk.makeDirectory(options.dirs.logs);
    this.#mountOldVolume = (target) => original.crash(this.#random, true).unmount(options.dirs.logs)(target);
    driver.isProtected = true;
    if (this.#random.chance(0.5)) {
      expected.canLoseLogs = true;
      member.data.lastZxid = await driver.wait(new Promise<bigint>((done) => member.peerDisk.reload(done)));
      checkStartup(getOutcome(member), expected, graph, "in a reload from a blank log volume");
    }
    await this.#leader.synchronize(true);
    driver.isProtected = false;
  }

  /** A purge must retain enough snapshots, and every transaction after the oldest of them. */
  async #purge(): Promise<void> {
    const driver = this.#driver;
    const { dirs } = driver.options;
    const retainCount = 1 + this.#random.nextInt(3);
    this.trace.push(`purging all but ${retainCount} snapshots`);
    this.#leader.commit();
    const snapshotCount = listSnapshots(driver.disk, dirs).length;
    const zxidsByLog = new Map(listLogs(driver.disk, dirs).map((log) => [log.name, readZxids(log)]));
    const deletedNames = await driver.wait(driver.member.storage.purge(retainCount));
    const snapshots = listSnapshots(driver.disk, dirs);
    verify(snapshots.length >= Math.min(retainCount, snapshotCount), "a purge retained too few snapshots");
    for (const name of deletedNames)
      verify(
        (zxidsByLog.get(name) ?? []).every((zxid) => zxid <= snapshots[0].zxid),
        `a purge deleted ${name}, which ${snapshots[0].name} needs`,
      );
  }

  /** If the logs offer a DIFF, it must be the history after the learner's zxid, even after a purge. */
  async #readLogs(): Promise<void> {
    const driver = this.#driver;
    const { graph, random, member } = driver;
    if (random.chance(0.4)) this.#deleteObsoleteLog();
    const last = driver.expected.acked;
    const nodes = graph.list().filter(({ zxid }) => zxid < last.zxid);
    for (const first of random.shuffle(nodes.slice(random.chance(0.7) ? -20 : 0)).slice(0, 6)) {
      const reader = member.storage.openCatchUpReader(first.zxid);
      if (await driver.wait(reader.canServeDiff(first.zxid, last.zxid, Infinity)))
        await this.#checkDiff(reader, first, last);
      await driver.wait(reader.close());
    }
  }

  /** Leaves a gap before the newest snapshot, as an operator's cleanup can. */
  #deleteObsoleteLog(): void {
    const { disk, options, member } = this.#driver;
    const logs = listLogs(disk, options.dirs);
    const snapshotZxid = member.storage.lastSnapshotZxid ?? 0n;
    const log = logs.filter((_, i) => i + 1 < logs.length && logs[i + 1].zxid <= snapshotZxid).at(-1);
    if (log === undefined) return;
    this.#leader.commit();
    this.trace.push(`deleted ${log.name}`);
    disk.eraseFile(`${log.directory}/${log.name}`);
  }

  async #checkDiff(reader: CatchUpReader, first: GraphNode, last: GraphNode): Promise<void> {
    const driver = this.#driver;
    const range = `from ${toHex(first.zxid)} to ${toHex(last.zxid)}`;
    this.trace.push(`reading the logs ${range}`);
    const path = findPath(getLastTxn(first), last)?.filter(({ txn }) => txn !== null);
    verify(path !== undefined, `the logs offered a DIFF ${range}, across two histories`);
    const listLoggedZxids = (): bigint[] => listLogs(driver.disk, driver.options.dirs).flatMap(readZxids);
    const loggedZxids = new Set(listLoggedZxids());
    if (this.#random.chance(0.3)) await this.#purge();
    const retainedZxids = new Set(listLoggedZxids());
    verify(
      path.every(({ zxid }) => retainedZxids.has(zxid) || !loggedZxids.has(zxid)),
      `a purge deleted part of the DIFF ${range}`,
    );
    for (let zxid = first.zxid, index = 0; zxid < last.zxid;) {
      const txns = await driver.wait(reader.read(zxid, last.zxid).catch(() => null));
      // The end of a long DIFF is not checked in advance, so it can have a gap.
      if (txns === null) return verify(!loggedZxids.has(path[index].zxid), `the DIFF ${range} failed`);
      for (const txn of txns) verify(txn.zxid === path.at(index++)?.zxid, `the DIFF ${range} is wrong`);
      zxid = txns.at(-1)?.zxid ?? zxid;
    }
    driver.recordCase("DIFFs compared with the model");
  }
}
