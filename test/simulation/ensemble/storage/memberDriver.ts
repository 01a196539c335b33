import type { StorageOptions } from "../../../../src/core/storage/diskStorage.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import type { SeededRandom } from "../../random.ts";
import { createDiskError, isInjectedDiskError, SimulatedDisk } from "../../simulatedDisk.ts";
import { findRecordOffsets, listLogs } from "../dataFiles.ts";
import { toHex } from "../oracles/reporter.ts";
import { DiskScheduler } from "./diskScheduler.ts";
import { checkStartup, runStartup, worstCase, type Expectation } from "./startupCheck.ts";
import { getOutcome, startMember, type MemberListener, type StorageMember } from "./storageMember.ts";
import { verify } from "./storageViolation.ts";
import { findPath, TxnGraph } from "./txnGraph.ts";

/** Ends the member's current operation because its process has exited. */
export class ProcessExit extends Error {}

/** How often a crash image is checked after a disk operation. Rarer operations use the default. */
const checkRates: Readonly<Partial<Record<string, number>>> = {
  read: 0,
  open: 0.05,
  write: 0.1,
  datasync: 0.05,
};
const defaultCheckRate = 0.3;

/** How often a disk operation fails. */
const errorRates: Readonly<Partial<Record<string, number>>> = {
  open: 0.004,
  write: 0.004,
  datasync: 0.012,
  truncate: 0.01,
  rename: 0.005,
  remove: 0.01,
  syncDirectory: 0.008,
};
const concurrentSyncErrorRate = 0.25;

/**
 * Runs one member's storage, one disk operation at a time. Between two operations, it crashes the member, or
 * checks what startup would find after a crash.
 */
export class MemberDriver {
  readonly options: StorageOptions;
  readonly random: SeededRandom;
  readonly graph: TxnGraph;
  readonly expected: Expectation;
  disk = new SimulatedDisk();
  /** Whether crashes, disk errors and crash image checks are suspended. */
  isProtected = false;
  /** Whether the running process has seen a disk error, which it may have tolerated. */
  hasSeenDiskError = false;
  isSnapshotDue = false;
  readonly recordCase: (name: string) => void;
  #scheduler: DiskScheduler;
  #member: StorageMember | null = null;
  #errors: unknown[] = [];
  #hasLogFailed = false;
  #hasUncheckedAck = false;

  constructor(options: StorageOptions, random: SeededRandom, recordCase: (name: string) => void) {
    this.options = options;
    this.random = random;
    this.recordCase = recordCase;
    this.#scheduler = new DiskScheduler(this.disk, random);
    this.graph = new TxnGraph(random);
    this.expected = {
      acked: this.graph.root,
      written: this.graph.root,
      replacement: null,
      ackedEpochs: { accepted: 0, current: 0 },
      writtenEpochs: { accepted: 0, current: 0 },
      canBeCorrupt: false,
      canLoseLogs: false,
    };
  }

  get member(): StorageMember {
    if (this.#member === null) throw new Error("the member is not running");
    return this.#member;
  }

  /** Starts a new process on `disk`, and checks what it has loaded. */
  async start(disk: SimulatedDisk): Promise<void> {
    const { random, expected, graph } = this;
    const { snapshots } = this.options.dirs;
    // The limit on repairs would end the exercise.
    if (disk.getFile(snapshots, "repairs") !== undefined) disk.eraseFile(`${snapshots}/repairs`);
    this.disk = disk;
    this.#member = null;
    this.#errors = [];
    this.#hasLogFailed = this.hasSeenDiskError = this.isSnapshotDue = false;
    const scheduler = (this.#scheduler = new DiskScheduler(disk, random));
    disk.isSlow = random.chance(0.6);
    disk.shouldTearFailedWrites = random.chance(0.5);
    disk.canRenameAcrossDirectories = random.chance(0.5);
    disk.faultInjector = ({ name, path }) => {
      const isConcurrentSync = name === "datasync" && (this.#hasLogFailed || scheduler.isSyncing(path));
      const rate = isConcurrentSync ? concurrentSyncErrorRate : errorRates[name];
      if (this.isProtected || rate === undefined || !random.chance(rate)) return null;
      this.hasSeenDiskError = true;
      return createDiskError(random.chance(0.5) ? "EIO" : "ENOSPC", path);
    };
    const member = await this.wait(startMember(disk, this.options, this.#createListener(), random));
    this.#member = member;
    const outcome = getOutcome(member);
    checkStartup(outcome, expected, graph, "after a restart");
    if (outcome === null || (outcome.epochs.current === 0 && expected.canLoseLogs)) return;
    // The member now votes with what it has loaded, so all of that must be durable.
    expected.acked = expected.written = graph.get(outcome.lastZxid) ?? graph.root;
    expected.replacement = null;
    await this.checkPowerLoss("right after a restart");
  }

  #createListener(): MemberListener {
    const errors = this.#errors;
    return {
      onSynced: (zxid) => {
        const { expected, graph } = this;
        const node = graph.get(zxid) ?? graph.root;
        if (this.#hasLogFailed) errors.unshift(`reported ${toHex(zxid)} as synced after the log had failed`);
        if (findPath(node, expected.written) === null) errors.unshift(`synced unknown ${toHex(zxid)}`);
        if (zxid > expected.acked.zxid) expected.acked = node;
        this.#hasUncheckedAck = true;
      },
      onSnapshotDue: () => void (this.isSnapshotDue = true),
      onFatal: (error) => {
        if (this.#hasLogFailed) errors.unshift("reported a second failure of the log");
        this.#hasLogFailed = true;
        errors.push(error);
      },
      onError: (error) => void errors.push(error),
    };
  }

  /** Lets an operation run beside the following ones. The member exits if the operation fails. */
  spawn(operation: Promise<unknown>): void {
    const errors = this.#errors;
    operation.catch((error: unknown) => errors.push(error));
  }

  /** Runs the disk until the operation completes. */
  async wait<Result>(operation: Promise<Result>): Promise<Result> {
    const results: Result[] = [];
    this.spawn(operation.then((result) => results.push(result)));
    while (results.length === 0) verify((await this.step()) || results.length > 0, "a disk operation hangs");
    return results[0];
  }

  /** Runs the disk until it is idle. */
  async settle(): Promise<void> {
    while (await this.step());
  }

  /** Completes one disk operation. Returns false if there was none. Throws `ProcessExit`. */
  async step(): Promise<boolean> {
    const { random } = this;
    const operation = await this.#scheduler.step();
    if (this.#errors.length > 0) await this.#exitAfterError();
    if (operation === null || this.isProtected) return operation !== null;
    const situation = `after the ${operation.name} of ${operation.path}`;
    if (this.#hasUncheckedAck && (this.hasSeenDiskError || random.chance(0.15)))
      await this.checkPowerLoss(situation);
    this.#hasUncheckedAck = false;
    const rate = checkRates[operation.name] ?? defaultCheckRate;
    if (random.chance(rate)) await this.#checkImage(this.disk.crash(random), `in a crash ${situation}`);
    if (random.chance(operation.name === "read" ? 0 : 0.012)) throw new ProcessExit(`crashed ${situation}`);
    return true;
  }

  /** Checks the power loss that drops every unsynced change. */
  checkPowerLoss(situation: string): Promise<void> {
    return this.#checkImage(this.disk.crash(worstCase), `in a power loss ${situation}`);
  }

  async #checkImage(image: SimulatedDisk, situation: string, expected = this.expected): Promise<void> {
    const { options, graph, random } = this;
    this.recordCase("crash images checked");
    const outcome = await runStartup(image, options, graph, random);
    checkStartup(outcome, expected, graph, situation);
    const log = listLogs(image, options.dirs).at(-1);
    if (outcome === null || log === undefined) return;
    const tail = log.bytes.subarray(findRecordOffsets(log.bytes).at(-1));
    verify(Buffer.alloc(tail.length).equals(tail), `startup left a torn write in ${log.name} ${situation}`);
  }

  /** Closes the storage as the real server does. The log must then end with the last synced transaction. */
  async #exitAfterError(): Promise<never> {
    const [error] = this.#errors;
    const isDiskError = isInjectedDiskError(error) || (error instanceof ZabraError && this.hasSeenDiskError);
    verify(isDiskError, `the member failed: ${String(error)}`);
    if (this.#member !== null && this.#hasLogFailed) {
      const closeResults: boolean[] = [];
      this.#member.storage.close().then(
        () => closeResults.push(true),
        () => closeResults.push(false),
      );
      while ((await this.#scheduler.step()) !== null);
      verify(closeResults.length > 0, "the shutdown hangs after a failure of the log");
      verify(typeof this.#errors[0] !== "string", `the member ${String(this.#errors[0])}`);
      // After a failed sync, Linux keeps the data in the page cache, but never writes it.
      const { acked, written, canLoseLogs } = this.expected;
      const expected = { ...this.expected, written: closeResults[0] && !canLoseLogs ? acked : written };
      this.recordCase("shutdowns after a failure of the log");
      await this.#checkImage(this.disk.crash(this.random, true), "after a failure of the log", expected);
    }
    throw new ProcessExit(`exited: ${String(error)}`);
  }
}
