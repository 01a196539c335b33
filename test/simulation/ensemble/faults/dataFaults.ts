import { OpCode } from "../../../../protocol/opcodes.ts";
import { applyTxn } from "../../../../src/core/requests/writes/applyTxn.ts";
import { repairCooldownMs } from "../../../../src/core/storage/automaticRepair.ts";
import { directoryIdFileName } from "../../../../src/core/storage/fileNames.ts";
import type { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import type { Cluster } from "../cluster.ts";
import { listLogs } from "../dataFiles.ts";
import type { FaultModel } from "../oracles/faultModel.ts";
import { DiskCorruptor } from "./diskFaults.ts";

const checkIntervalMs = 100;
/** How long a corrupt server that cannot repair itself waits before the simulated operator intervenes. */
const operatorResponseDelayMs = 3000;
/** Path prefix of the znodes that are injected into only one server's memory. */
export const strayZnodePrefix = "/stray-";

/**
 * Injects faults that destroy data: corrupt files, replaced disks, and a tree that diverges from the log. If
 * the other servers form a quorum, a corrupt server must repair itself by the end of the run. Otherwise, the
 * server must wait until a simulated operator restores its files. Restoring the files lets the run still
 * check that no acknowledged write was lost.
 */
export class DataFaultInjector {
  /** Whether a tree or file has been corrupted, in which case digest mismatches are expected. */
  hasInjectedCorruption = false;
  hasClockJumped = false;
  readonly #cluster: Cluster;
  readonly #faultModel: FaultModel;
  readonly #corruptors = new Map<bigint, DiskCorruptor>();
  readonly #corruptSinceMs = new Map<bigint, number>();
  /**
   * Servers that were corrupted while the whole ensemble was down. The next leader must be elected without
   * their votes.
   */
  readonly #ineligibleVoters = new Set<bigint>();
  /** Servers whose log volume is scheduled to be remounted. */
  readonly #unmountedSids = new Set<bigint>();
  /** The server instance of the role during which a member's logs were deleted. */
  readonly #coreWithoutLogsBySid = new Map<bigint, object>();
  #strayZnodeCount = 0;

  constructor(cluster: Cluster, faultModel: FaultModel) {
    this.#cluster = cluster;
    this.#faultModel = faultModel;
  }

  /**
   * Returns whether these servers may lose their data now. Few seeds may exceed the fault model, because such
   * a run often ends before its final checks.
   */
  #canLoseData(sids: readonly bigint[]): boolean {
    return this.#cluster.settings.canExceedFaultModel || this.#faultModel.canTolerateLoss(sids);
  }

  /** Corrupts the disks of these servers. Half of the time, all other servers are killed as well. */
  corrupt(targetSids: readonly bigint[]): void {
    const cluster = this.#cluster;
    const { sids, random } = cluster;
    // The operator can undo corruption, so it may affect a quorum unless other data is already lost.
    if (this.#faultModel.getIntactSids().size < sids.length && !this.#canLoseData(targetSids)) return;
    const stoppedSids = random.chance(0.5) ? sids : targetSids;
    for (const sid of stoppedSids) cluster.kill(sid);
    for (const sid of targetSids) this.#corruptDisk(sid, stoppedSids.length === sids.length);
    for (const sid of stoppedSids)
      cluster.schedule(random.nextInt(random.chance(0.7) ? 600 : 12_000), () => cluster.restart(sid));
  }

  #corruptDisk(sid: bigint, isEnsembleDown: boolean): void {
    const { random } = this.#cluster;
    const disk = this.#cluster.getDisk(sid);
    const corruptor = this.#getCorruptor(sid);
    this.hasInjectedCorruption = true;
    this.#coreWithoutLogsBySid.delete(sid);
    this.#faultModel.onFilesAltered(sid);
    if (random.chance(0.7)) this.#clearRepairHistory(sid);
    const roll = random.next();
    this.#cluster.trace(sid, `corrupted ${roll < 0.6 ? "log" : roll < 0.65 ? "epoch file" : "snapshot"}`);
    if (roll < 0.45) {
      if (corruptor.corruptLog(disk)) this.#faultModel.onSilentTruncation(sid);
    } else if (roll < 0.6) corruptor.loseOlderLog(disk);
    else if (roll < 0.65) corruptor.corruptEpochFile(disk);
    else if (roll < 0.85) corruptor.corruptNewestSnapshot(disk);
    else if (corruptor.corruptAllSnapshots(disk) && isEnsembleDown) this.#ineligibleVoters.add(sid);
  }

  /** Replaces the server's disk if the server may lose its data. */
  wipe(sid: bigint): void {
    if (this.#canLoseData([sid])) this.replaceDisk(sid);
  }

  /** Restarts the server with an empty disk. */
  replaceDisk(sid: bigint): void {
    const cluster = this.#cluster;
    cluster.kill(sid);
    cluster.replaceDisk(sid);
    cluster.trace(sid, "disk wiped");
    this.#corruptors.delete(sid);
    this.#unmountedSids.delete(sid);
    this.#ineligibleVoters.delete(sid);
    this.#faultModel.onDiskReplaced(sid);
    cluster.schedule(cluster.random.nextInt(600), () => cluster.restart(sid));
  }

  /**
   * Restarts the server without its log volume, and sometimes restarts it later with the volume remounted.
   * Without a separate dataLogDir, the server loses all its data.
   */
  loseLogVolume(sid: bigint): void {
    const cluster = this.#cluster;
    const { random } = cluster;
    const { logs: logDir, snapshots: snapshotDir } = cluster.settings.storage.dirs;
    if (logDir === snapshotDir) return this.wipe(sid);
    if (!this.#canLoseData([sid])) return;
    cluster.kill(sid);
    const remount = cluster.getDisk(sid).unmount(logDir);
    if (random.chance(0.75)) void cluster.getDisk(sid).makeDirectory(logDir);
    cluster.trace(sid, "log volume unmounted");
    this.#faultModel.onFilesAltered(sid);
    cluster.schedule(random.nextInt(600), () => cluster.restart(sid));
    if (random.chance(0.5)) return;
    this.#unmountedSids.add(sid);
    cluster.schedule(random.nextInt(6000), () => {
      if (!this.#unmountedSids.delete(sid)) return;
      cluster.killAndRestart(sid, 600);
      remount(cluster.getDisk(sid));
      cluster.trace(sid, "log volume remounted");
      this.#faultModel.onDataLost(sid);
    });
  }

  /** Deletes the ID of a serving member's log directory, as a cleanup of old files does. */
  deleteDirectoryId(sid: bigint): void {
    const cluster = this.#cluster;
    const { dirs } = cluster.settings.storage;
    const disk = cluster.getDisk(sid);
    if (disk.getFile(dirs.logs, directoryIdFileName) === undefined || !this.#canLoseData([sid])) return;
    // A running server exits if it cannot recognize the directory.
    const role = cluster.getProcess(sid)?.core?.role.kind ?? "readOnly";
    if (role === "readOnly" || listLogs(disk, dirs).length < 2) cluster.killAndRestart(sid, 600);
    cluster.getDisk(sid).eraseFile(`${dirs.logs}/${directoryIdFileName}`);
    cluster.trace(sid, "directory ID deleted");
    this.#faultModel.onFilesAltered(sid);
  }

  /**
   * Deletes logs of a serving member and ends its role. Its tree is the only copy of those transactions until
   * it has synchronized again, and from then on its files must be complete.
   */
  deleteLogs(sid: bigint): void {
    const cluster = this.#cluster;
    const corruptor = this.#getCorruptor(sid);
    const process = cluster.getProcess(sid);
    const core = process?.core ?? null;
    if (core === null || core.role.kind === "readOnly") return;
    if (!corruptor.isEmpty || !this.#canLoseData([sid])) return;
    corruptor.deleteLogs(cluster.getDisk(sid));
    cluster.trace(sid, "logs deleted");
    this.hasInjectedCorruption = true;
    this.#faultModel.onFilesAltered(sid);
    this.#faultModel.onSilentTruncation(sid);
    this.#coreWithoutLogsBySid.set(sid, core);
    process?.dropConnections();
  }

  /**
   * Adds a znode to a learner's tree without a transaction. Only a digest check can detect this divergence.
   */
  injectDivergence(sid: bigint): void {
    const cluster = this.#cluster;
    const process = cluster.getProcess(sid);
    const core = process?.core;
    if (core?.role.kind !== "learner" || !cluster.settings.server.prep.digestEnabled) return;
    if (!this.#canLoseData([sid])) return;
    this.hasInjectedCorruption = true;
    this.#faultModel.onDataLost(sid);
    cluster.trace(sid, "stray znode injected");
    const header = { clientId: 0n, cxid: 0, zxid: core.lastProcessedZxid, time: 0n };
    const path = `${strayZnodePrefix}${this.#strayZnodeCount++}`;
    const record = { path, data: null, acl: openAcl, ephemeral: false, parentCVersion: -1 };
    process?.handleInput(() => applyTxn(core.tree, header, { type: OpCode.create, record }, null));
  }

  /** Checks that a new leader could have been elected without votes from corrupt servers. */
  onBecomeLeader(sid: bigint, config: QuorumConfig): void {
    const cluster = this.#cluster;
    const hasQuorum = config.containsQuorum(new Set(cluster.getSidsExcept(...this.#ineligibleVoters)));
    if (!hasQuorum && cluster.settings.oracleSid === null)
      cluster.reporter.reportViolation(
        `server ${sid} was elected with votes from corrupt servers: ${[...this.#ineligibleVoters].join(", ")}`,
      );
    this.#ineligibleVoters.clear();
  }

  /**
   * Handles a server exit. If injected corruption explains the exit, schedules a restore of the server's
   * files and returns true.
   */
  onExit(sid: bigint): boolean {
    if (this.#corruptors.get(sid)?.isEmpty !== false) return false;
    this.#cluster.schedule(0, () => this.#restoreFiles(sid));
    return true;
  }

  /**
   * Clears the repair history, because the cooldown between repairs is longer than a run and would block
   * further repairs.
   */
  #clearRepairHistory(sid: bigint): void {
    const { snapshots: snapshotDir } = this.#cluster.settings.storage.dirs;
    const disk = this.#cluster.getDisk(sid);
    if (disk.getFiles(snapshotDir).size > 0) disk.eraseFile(`${snapshotDir}/repairs`);
  }

  #getCorruptor(sid: bigint): DiskCorruptor {
    const { random, settings } = this.#cluster;
    if (!this.#isCheckScheduled) this.#scheduleCheck();
    const corruptor = this.#corruptors.get(sid) ?? new DiskCorruptor(random, settings.storage.dirs);
    this.#corruptors.set(sid, corruptor);
    return corruptor;
  }

  #isCheckScheduled = false;

  /** Simulates the operator restoring the server's files and restarting it. */
  #restoreFiles(sid: bigint): void {
    const cluster = this.#cluster;
    cluster.kill(sid);
    this.#corruptors.get(sid)?.restore(cluster.getDisk(sid));
    this.#clearRepairHistory(sid);
    this.#ineligibleVoters.delete(sid);
    this.#corruptSinceMs.delete(sid);
    cluster.trace(sid, "files restored");
    cluster.schedule(100, () => cluster.restart(sid));
  }

  #scheduleCheck(): void {
    this.#isCheckScheduled = true;
    this.#cluster.time.schedule(checkIntervalMs, () => {
      for (const sid of this.#cluster.sids) this.#checkServer(sid);
      this.#scheduleCheck();
    });
  }

  #checkServer(sid: bigint): void {
    const cluster = this.#cluster;
    const { reporter, time } = cluster;
    const data = cluster.getProcess(sid)?.data ?? null;
    if (data === null) return;
    const core = cluster.getProcess(sid)?.core ?? null;
    const hasNewRole =
      core !== null && core.role.kind !== "readOnly" && core !== this.#coreWithoutLogsBySid.get(sid);
    if (hasNewRole && this.#coreWithoutLogsBySid.delete(sid)) {
      this.#corruptors.get(sid)?.clear();
      reporter.recordCase("syncs after deleted logs");
    }
    const { corruption, repairTimesMs } = data;
    if (corruption === null) {
      if (this.#corruptSinceMs.delete(sid) && repairTimesMs.length > 0) {
        this.#corruptors.get(sid)?.clear();
        reporter.recordCase("repairs");
      }
      const isRepairTooSoon = repairTimesMs.some(
        (wallMs, i) => i > 0 && wallMs - repairTimesMs[i - 1] < repairCooldownMs,
      );
      if (isRepairTooSoon && !this.hasClockJumped)
        reporter.reportViolation(`server ${sid} repaired itself twice within an hour`);
      return;
    }
    const sinceMs = this.#corruptSinceMs.get(sid) ?? time.nowMs;
    this.#corruptSinceMs.set(sid, sinceMs);
    if (time.nowMs - sinceMs < operatorResponseDelayMs) return;
    const intactSids = new Set(cluster.getSidsExcept(...this.#corruptSinceMs.keys()));
    const isQuorumLost = [...cluster.storedConfigs.values()].some(({ committed, lastSeen }) =>
      [committed, lastSeen ?? committed].some((config) => !config.containsQuorum(intactSids)),
    );
    if (!isQuorumLost && repairTimesMs.length === 0) return;
    reporter.recordCase(
      isQuorumLost
        ? "corrupt servers waiting for a quorum"
        : "corrupt servers waiting for the repair cooldown",
    );
    this.#restoreFiles(sid);
  }
}
