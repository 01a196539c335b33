import { OpCode } from "../../../../protocol/opcodes.ts";
import type { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import { repairPauseMs } from "../../../../src/core/storage/damage.ts";
import { applyTxn } from "../../../../src/core/writes/applyTxn.ts";
import { openAcl } from "../../../support/coreClient.ts";
import type { Cluster } from "../cluster.ts";
import type { FaultModel } from "../oracles/faultModel.ts";
import { DiskCorruption } from "./diskCorruption.ts";

const checkIntervalMs = 100;
/** How long a corrupt server that cannot repair itself waits before the simulated operator intervenes. */
const operatorMs = 3000;
/** Path prefix of the znodes that are injected into only one server's memory. */
export const strayPrefix = "/stray-";

/**
 * Faults that destroy data: corrupt files, replaced disks, and a tree that diverges from the log. If the
 * other servers form a quorum, a corrupt server must recover without help by the end of the run. Otherwise,
 * it must wait. A simulated operator then restores its files, so that the run can still detect the loss of an
 * acknowledged write.
 */
export class DataFaults {
  /** Whether a tree or file has been corrupted, in which case digest mismatches are expected. */
  hasCorrupted = false;
  hasClockJumped = false;
  readonly #cluster: Cluster;
  readonly #model: FaultModel;
  readonly #corruptions = new Map<bigint, DiskCorruption>();
  readonly #corruptSinceMs = new Map<bigint, number>();
  /**
   * Servers that were corrupted while the whole ensemble was down. The next leader needs a quorum without
   * them.
   */
  readonly #withoutVote = new Set<bigint>();
  /** Servers whose log volume is scheduled to be remounted. */
  readonly #unmounted = new Set<bigint>();
  #strayCount = 0;

  constructor(cluster: Cluster, model: FaultModel) {
    this.#cluster = cluster;
    this.#model = model;
  }

  /** Corrupts the disks of these servers. Half of the time, all other servers are killed as well. */
  corrupt(victims: readonly bigint[]): void {
    const cluster = this.#cluster;
    const { sids, random } = cluster;
    const stopped = random.chance(0.5) ? sids : victims;
    for (const sid of stopped) cluster.kill(sid);
    for (const sid of victims) this.#corruptDisk(sid, stopped.length === sids.length);
    for (const sid of stopped)
      cluster.later(random.below(random.chance(0.7) ? 600 : 12_000), () => cluster.restart(sid));
  }

  #corruptDisk(sid: bigint, areAllDown: boolean): void {
    const { random } = this.#cluster;
    const disk = this.#cluster.disk(sid);
    const corruption = this.#corruptionOf(sid);
    this.hasCorrupted = true;
    this.#model.onDataLost(sid);
    if (random.chance(0.7)) this.#forgetRepairs(sid);
    const roll = random.next();
    this.#cluster.trace(sid, `has a corrupt ${roll < 0.6 ? "log" : roll < 0.65 ? "epoch file" : "snapshot"}`);
    if (roll < 0.45) {
      if (corruption.inLog(disk)) this.#model.onSilentTruncation(sid);
    } else if (roll < 0.6) corruption.loseOlderLog(disk);
    else if (roll < 0.65) corruption.inEpochFile(disk);
    else if (roll < 0.85) corruption.inNewestSnapshot(disk);
    else if (corruption.inSnapshots(disk) && areAllDown) this.#withoutVote.add(sid);
  }

  /** Restarts the server with an empty disk. */
  wipe(sid: bigint): void {
    const cluster = this.#cluster;
    cluster.kill(sid);
    cluster.replaceDisk(sid);
    cluster.trace(sid, "has an empty disk");
    this.#corruptions.delete(sid);
    this.#unmounted.delete(sid);
    this.#withoutVote.delete(sid);
    this.#model.onDataLost(sid);
    cluster.later(cluster.random.below(600), () => cluster.restart(sid));
  }

  /**
   * Restarts the server without its log volume, and sometimes restarts it later with the volume remounted.
   * Without a separate dataLogDir, the server loses all its data.
   */
  loseLogVolume(sid: bigint): void {
    const cluster = this.#cluster;
    const { random } = cluster;
    const { logs, snapshots } = cluster.settings.storage.folders;
    if (logs === snapshots) return this.wipe(sid);
    cluster.kill(sid);
    const mount = cluster.disk(sid).unmount(logs);
    if (random.chance(0.75)) void cluster.disk(sid).makeDirectory(logs);
    cluster.trace(sid, "loses its log volume");
    this.#model.onDataLost(sid);
    // The previous release writes no marker that would reveal that an empty directory has lost its logs.
    if (cluster.releases.wasOld(sid, Infinity)) this.#model.onSilentTruncation(sid);
    cluster.later(random.below(600), () => cluster.restart(sid));
    if (random.chance(0.5)) return;
    this.#unmounted.add(sid);
    cluster.later(random.below(6000), () => {
      if (!this.#unmounted.delete(sid)) return;
      cluster.killFor(sid, 600);
      mount(cluster.disk(sid));
      cluster.trace(sid, "gets its log volume back");
      this.#model.onDataLost(sid);
    });
  }

  /** Adds a znode to a learner's tree without a transaction. Only the digests can detect this. */
  diverge(sid: bigint): void {
    const cluster = this.#cluster;
    const process = cluster.process(sid);
    const core = process?.core;
    if (core?.role.kind !== "learner" || !cluster.settings.server.prep.digestEnabled) return;
    this.hasCorrupted = true;
    this.#model.onDataLost(sid);
    cluster.trace(sid, "has a znode too many");
    const header = { clientId: 0n, cxid: 0, zxid: core.lastProcessedZxid, time: 0n };
    const path = `${strayPrefix}${this.#strayCount++}`;
    const record = { path, data: null, acl: openAcl, ephemeral: false, parentCVersion: -1 };
    process?.input(() => applyTxn(core.tree, header, { type: OpCode.create, record }, null));
  }

  /** Called when a server becomes leader with this configuration. */
  onLeading(sid: bigint, config: QuorumConfig): void {
    const cluster = this.#cluster;
    const hasVotes = config.containsQuorum(new Set(cluster.othersThan(...this.#withoutVote)));
    if (!hasVotes && cluster.settings.oracleSid === null)
      cluster.verdicts.violated(
        `server ${sid} leads by the vote of corrupt servers: ${[...this.#withoutVote].join(", ")}`,
      );
    this.#withoutVote.clear();
  }

  /**
   * Called when a server exits. Returns whether corruption explains the exit, in which case the simulated
   * operator restores the files.
   */
  onExit(sid: bigint): boolean {
    if (this.#corruptions.get(sid)?.isEmpty !== false) return false;
    this.#cluster.later(0, () => this.#restore(sid));
    return true;
  }

  /** Clears the repair history, because a run is shorter than the minimum interval between repairs. */
  #forgetRepairs(sid: bigint): void {
    const { snapshots } = this.#cluster.settings.storage.folders;
    const disk = this.#cluster.disk(sid);
    if (disk.contents(snapshots).size > 0) disk.erase(`${snapshots}/repairs`);
  }

  #corruptionOf(sid: bigint): DiskCorruption {
    const { random, settings } = this.#cluster;
    if (!this.#isChecking) this.#checkLater();
    const corruption = this.#corruptions.get(sid) ?? new DiskCorruption(random, settings.storage.folders);
    this.#corruptions.set(sid, corruption);
    return corruption;
  }

  #isChecking = false;

  /** Simulates the operator restoring the server's files and restarting it. */
  #restore(sid: bigint): void {
    const cluster = this.#cluster;
    cluster.kill(sid);
    this.#corruptions.get(sid)?.restore(cluster.disk(sid));
    this.#forgetRepairs(sid);
    this.#withoutVote.delete(sid);
    this.#corruptSinceMs.delete(sid);
    cluster.trace(sid, "gets its files restored");
    cluster.later(100, () => cluster.restart(sid));
  }

  #checkLater(): void {
    this.#isChecking = true;
    this.#cluster.time.after(checkIntervalMs, () => {
      for (const sid of this.#cluster.sids) this.#check(sid);
      this.#checkLater();
    });
  }

  #check(sid: bigint): void {
    const cluster = this.#cluster;
    const { verdicts, time } = cluster;
    const data = cluster.process(sid)?.data ?? null;
    if (data === null) return;
    const { damage, repairsMs } = data;
    if (damage === null) {
      if (this.#corruptSinceMs.delete(sid) && repairsMs.length > 0) {
        this.#corruptions.get(sid)?.forget();
        verdicts.met("repairs");
      }
      const isHasty = repairsMs.some((wallMs, i) => i > 0 && wallMs - repairsMs[i - 1] < repairPauseMs);
      if (isHasty && !this.hasClockJumped)
        verdicts.violated(`server ${sid} has repaired itself twice within an hour`);
      return;
    }
    const sinceMs = this.#corruptSinceMs.get(sid) ?? time.nowMs;
    this.#corruptSinceMs.set(sid, sinceMs);
    if (time.nowMs - sinceMs < operatorMs) return;
    const intact = new Set(cluster.othersThan(...this.#corruptSinceMs.keys()));
    const lacksQuorum = [...cluster.storedConfigs.values()].some(({ committed, lastSeen }) =>
      [committed, lastSeen ?? committed].some((config) => !config.containsQuorum(intact)),
    );
    if (!lacksQuorum && repairsMs.length === 0) return;
    verdicts.met(
      lacksQuorum ? "corrupt servers that wait for a quorum" : "corrupt servers that wait for an hour",
    );
    this.#restore(sid);
  }
}
