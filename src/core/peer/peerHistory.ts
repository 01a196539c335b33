import type { Clock } from "../clock.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { formatHex } from "../../../protocol/longs.ts";
import { assert } from "../assert.ts";
import { repairsMax } from "../storage/damage.ts";
import type { EpochKind } from "../storage/epochFiles.ts";
import type { PreparedState } from "../storage/storage.ts";
import type { RestoredState } from "../server/upkeep/restoredState.ts";
import type { ConnectedLearner } from "../zab/leader/connectedLearner.ts";
import { DigestRecovery } from "../zab/learner/digestRecovery.ts";
import type { LeaderHistory, LearnerHistory, Proposed } from "../zab/roleOwner.ts";
import type { HistoryDone } from "../storage/diskHistories.ts";
import type { StoredConfigs } from "./storedConfigs.ts";
import type { PeerData } from "./peerData.ts";
import type { PeerPorts } from "./peerPorts.ts";
import { LogProgress } from "./logProgress.ts";

/**
 * A peer's history, on disk and in memory. Every change that affects both goes through this class. A leader
 * or learner holds it for the duration of its role.
 */
export class PeerHistory implements LearnerHistory, LeaderHistory {
  readonly data: PeerData;
  /** Whether the tree has diverged from the leader's tree or from the digests in the log. */
  needsSnapshot: boolean;
  readonly digestRecovery = new DigestRecovery();
  /**
   * False after a leader requested a truncation that was impossible because the transactions are in a
   * snapshot rather than in the log. The peer then requests a full snapshot from the next leader.
   */
  canBeCut = true;
  /** Whether the current data came from the last restore rather than from a leader. */
  isRestored = false;
  /**
   * The version of the configuration under which this process last served clients. Null if it has not, or if
   * its data has been truncated, replaced or reloaded since.
   */
  servedConfigVersion: bigint | null = null;
  readonly #config: StoredConfigs;
  readonly #ports: PeerPorts;
  readonly #clock: Clock;
  readonly #log: LogProgress;

  constructor(data: PeerData, config: StoredConfigs, ports: PeerPorts, clock: Clock) {
    this.data = data;
    this.needsSnapshot = data.isInDoubt;
    this.#config = config;
    this.#ports = ports;
    this.#clock = clock;
    this.#log = new LogProgress((run) => ports.disk.whenIdle(run));
  }

  // ---- the log --------------------------------------------------------------------------------------

  append({ zxid, data }: Proposed): void {
    assert(!this.needsSnapshot, "a transaction was logged on top of a tree in doubt");
    this.#log.appended(zxid);
    this.#ports.disk.append(zxid, data);
  }

  /** Records that all transactions up to `zxid` are on disk. */
  logged(zxid: bigint): void {
    this.#log.logged(zxid);
  }

  whenAllLogged(done: () => void): void {
    this.#log.whenAllLogged(done);
  }

  /**
   * Appends committed transactions and applies them once they are on disk, even if the role has ended by
   * then.
   */
  logAndApply(committed: readonly Proposed[], done: () => void): void {
    for (const proposed of committed) this.append(proposed);
    this.whenAllLogged(() => {
      for (const proposed of committed) this.data.apply(proposed);
      done();
    });
  }

  committed(proposed: Proposed): void {
    this.data.committed(proposed);
  }

  leads(): void {
    assert(this.data.damage === null, "a member leads whose data is damaged");
    this.needsSnapshot = false;
    this.canBeCut = true;
  }

  proposed(zxid: bigint): void {
    this.#log.appended(zxid);
  }

  decided(zxid: bigint): void {
    assert(zxid > this.data.lastZxid, "a leader committed a transaction that its tree already had");
    this.data.lastZxid = zxid;
  }

  writeEpoch(which: EpochKind, epoch: number, done: () => void): void {
    const { epochs } = this.data;
    assert(epoch >= epochs[which], "an epoch was replaced by an older one");
    assert(which === "accepted" || epoch <= epochs.accepted, "an epoch began that was never accepted");
    this.#ports.disk.writeEpoch(which, epoch, () => {
      this.data.epochs[which] = epoch;
      done();
    });
  }

  // ---- syncing learners -----------------------------------------------------------------------------

  readHistory(zxid: bigint, untilZxid: bigint, bytesMax: number, done: HistoryDone): void {
    this.#ports.disk.readHistory(zxid, untilZxid, bytesMax, done);
  }

  stream(
    learner: ConnectedLearner,
    pieces: Iterable<Uint8Array> | null,
    taken: () => void,
    done: () => void,
  ): void {
    const stream = this.#ports.learners.beginStream(learner);
    if (stream !== null) this.#ports.disk.stream(stream, pieces, taken, done);
  }

  // ---- replacing the history ------------------------------------------------------------------------

  /**
   * Truncates the log and the tree to `zxid`. If that is impossible, changes nothing and calls `done(false)`.
   */
  truncate(zxid: bigint, done: (isCut: boolean) => void): void {
    this.servedConfigVersion = null;
    assert(this.#log.isAllLogged, "the log was truncated while transactions were on their way to the disk");
    this.#ports.disk.truncate(zxid, (isCut) => {
      this.canBeCut = isCut;
      this.needsSnapshot ||= this.data.damage !== null;
      if (!isCut) return done(false);
      this.data.committedLog.clear();
      this.isRestored = false;
      this.#moved(zxid, () => done(true));
    });
  }

  receiveSnapshot(zxid: bigint, done: () => void): void {
    this.servedConfigVersion = null;
    assert(this.#log.isAllLogged, "a snapshot was received while transactions were on their way to the disk");
    this.data.committedLog.clear();
    this.isRestored = false;
    const stream = this.#ports.master.beginSnapshot();
    if (stream !== null) this.#ports.disk.receiveSnapshot(zxid, stream, () => this.#moved(zxid, done));
  }

  saveSnapshot(zxid: bigint, committed: readonly Proposed[], done: () => void): void {
    // The snapshot is fuzzy and may already contain some of these transactions, so the digest is only
    // meaningful after the last one.
    for (const proposed of committed) this.data.apply(proposed, proposed.zxid === zxid);
    assert(
      this.#log.isAllLogged,
      "a leader's snapshot was saved while transactions were on their way to the disk",
    );
    const saved = (): void => {
      this.#log.moved(zxid);
      this.needsSnapshot = false;
      this.canBeCut = true;
      done();
    };
    if (this.data.damage === null) this.#ports.disk.saveSnapshot(zxid, saved);
    else this.#repair(zxid, saved);
  }

  #repair(zxid: bigint, done: () => void): void {
    const { data } = this;
    const { wallMs } = this.#clock;
    this.#ports.disk.repair(zxid, wallMs, (kept) => {
      data.damage = null;
      data.repairsMs = [...data.repairsMs, wallMs];
      this.#ports.report(
        "warn",
        `this member has repaired itself: it has the leader's data up to ${formatHex(zxid)}, and the damaged ` +
          `files are kept in ${kept.join(" and ")}. That is repair ${data.repairsMs.length} of ${repairsMax} ` +
          "at most: look at the disk",
      );
      done();
    });
  }

  /** Reloads the tree from disk. Used when the in-memory tree has diverged from the data on disk. */
  reload(done: () => void): void {
    assert(this.#log.isAllLogged, "the tree was read again while transactions were on their way to the disk");
    this.data.committedLog.clear();
    this.#ports.disk.reload((lastZxid) => {
      this.needsSnapshot ||= this.data.isInDoubt;
      this.#moved(lastZxid, done);
    });
  }

  /** Replaces all data, in memory and on disk, with a restored state. */
  restore(state: RestoredState, prepared: PreparedState, done: () => void): void {
    assert(this.#log.isAllLogged, "a state was restored while transactions were on their way to the disk");
    assert(state.zxid > this.data.lastZxid, "a restored state is older than the one that it replaces");
    this.#ports.disk.install(prepared, () => {
      this.data.replace(state);
      this.needsSnapshot = false;
      this.canBeCut = true;
      this.isRestored = true;
      this.#moved(state.zxid, done);
    });
  }

  /** Resets the log position and the in-memory state to `zxid` after the tree is replaced. */
  #moved(zxid: bigint, done: () => void): void {
    this.data.lastZxid = zxid;
    this.#log.moved(zxid);
    this.writeConfigNode();
    done();
  }

  /**
   * Writes /zookeeper/config. Each server does this locally, without a logged transaction
   * (ZKDatabase.initConfigInZKDatabase). An unlisted observer keeps the leader's value, which does not
   * include the observer.
   */
  writeConfigNode(): void {
    if (this.data.guest !== null) return;
    const { text, version } = this.#config.committed;
    const bytes = new JuteWriter(text.length);
    bytes.writeText(text);
    const time = BigInt(this.#clock.wallMs);
    this.data.tree.setData("/zookeeper/config", bytes.copy(), -1, version, time);
  }
}
