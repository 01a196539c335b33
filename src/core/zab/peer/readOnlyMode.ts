import { getCounter } from "../../../../protocol/zxidAndHex.ts";
import { assert } from "../../../util/assert.ts";
import { LargeSet } from "../../../util/largeCollections.ts";
import type { ZooKeeperServer } from "../../requests/zooKeeperServer.ts";
import type { PeerData } from "./peerData.ts";
import type { PeerDisk } from "./peerDisk.ts";
import type { PeerIo } from "./peerIo.ts";

/** Minimum time, in ms, that a server spends in the LOOKING state before it enters read-only mode. */
const minGracePeriodMs = 2000;

/**
 * Serves reads after a peer has failed to find a leader for a grace period (readonlymode.enabled).
 * Corresponds to the LOOKING branch of QuorumPeer.run and to ReadOnlyZooKeeperServer in ZooKeeper 3.9.6.
 * Read-only mode never modifies the tree.
 */
export class ReadOnlyService {
  readonly #gracePeriodMs: number;
  readonly #io: Pick<PeerIo, "clientListener" | "report">;
  #startMs = Number.POSITIVE_INFINITY;
  #server: ZooKeeperServer | null = null;
  #hasWarned = false;
  /**
   * IDs of the local sessions that ended when this server last stopped serving as a leader or learner, or in
   * read-only mode since then.
   */
  readonly #endedSessionIds = new LargeSet<bigint>();

  readonly #beforeStart: (() => void) | undefined;

  /** @param isEnabled If false, the service never starts. */
  constructor(
    isEnabled: boolean,
    tickTimeMs: number,
    io: Pick<PeerIo, "clientListener" | "report">,
    beforeStart?: () => void,
  ) {
    this.#beforeStart = beforeStart;
    this.#gracePeriodMs = isEnabled ? Math.max(minGracePeriodMs, tickTimeMs) : Number.POSITIVE_INFINITY;
    this.#io = io;
  }

  /** Monotonic time at which `tick` must next be called. */
  get nextDueMs(): number {
    return this.#startMs;
  }

  get isServing(): boolean {
    return this.#server !== null;
  }

  /** Called when this server stops serving as a leader or learner, which ends its local sessions. */
  onRoleEnd(server: ZooKeeperServer): void {
    if (this.#gracePeriodMs === Number.POSITIVE_INFINITY) return;
    this.#endedSessionIds.clear();
    this.#recordLocalSessions(server);
  }

  /** Called when an election starts, possibly replacing an election in progress. */
  onElectionStart(nowMs: number): void {
    this.stop();
    this.#hasWarned = false;
    this.#startMs = nowMs + this.#gracePeriodMs;
  }

  /**
   * Starts read-only mode once the grace period has elapsed, but only if the tree contains no uncommitted
   * transactions (see `CommitTracker`).
   */
  tick(nowMs: number, isTreeCommitted = true): void {
    if (nowMs < this.#startMs) return;
    if (!isTreeCommitted) {
      if (!this.#hasWarned)
        this.#io.report(
          "warn",
          "read-only mode is unavailable until this server has rejoined a quorum, because its last " +
            "transactions may not be committed",
        );
      this.#hasWarned = true;
      // Check again later, because the persisted committed zxid may not have been read yet.
      this.#startMs = nowMs + this.#gracePeriodMs;
      return;
    }
    this.#startMs = Number.POSITIVE_INFINITY;
    assert(this.#server === null, "read-only server is already running");
    this.#beforeStart?.();
    const role = { kind: "readOnly", endedSessionIds: this.#endedSessionIds } as const;
    this.#server = this.#io.clientListener.startServing(role, "read-only");
    this.#io.report(
      "warn",
      "no leader is to be found: only reads are served, and only to " +
        (this.#server.localSessions === null
          ? "local sessions, which are disabled, so no client can connect in read-only mode; to serve " +
            "reads, set localSessionsEnabled=true and localSessionsUpgradingEnabled=true"
          : "clients that allow read-only mode"),
    );
  }

  /** Leaves read-only mode when the election ends or the server stops. Clients must reconnect. */
  stop(): void {
    this.#startMs = Number.POSITIVE_INFINITY;
    if (this.#server === null) return;
    this.#server.endRole();
    this.#recordLocalSessions(this.#server);
    this.#server = null;
    this.#io.clientListener.stopServing();
  }

  #recordLocalSessions({ localSessions }: ZooKeeperServer): void {
    for (const { elements } of localSessions?.getLocalBuckets() ?? [])
      for (const { id } of elements) this.#endedSessionIds.add(id);
  }
}

type CommitTrackerData = Pick<PeerData, "lastZxid">;
type CommittedZxidStore = Pick<PeerDisk, "readCommittedZxid" | "writeCommittedZxid">;
type EstablishedServer = Pick<ZooKeeperServer, "lastProcessedZxid">;

/** Interval, in ms, at which a serving member checks whether to persist its last committed zxid. */
const readOnlyIntervalMs = 250;
/** Without read-only mode, the zxid only has to show roughly what a later leader must not lack. */
const defaultIntervalMs = 1000;

/**
 * Tracks whether the tree contains only committed transactions, which read-only mode requires. When the
 * server stops leading, following or observing, the uncommitted tail of the log is not applied to the tree
 * (`PeerHistory.deferTxns`).
 *
 * A restart replays the entire log, which does not record commits. The last committed zxid is therefore
 * persisted to a file at intervals, and at shutdown. The replayed tree is committed if it ends at
 * that zxid.
 *
 * DIFFERS: ZooKeeper's read-only mode serves everything in the log.
 */
export class CommitTracker {
  readonly #isEnabled: boolean;
  readonly #data: CommitTrackerData;
  readonly #disk: CommittedZxidStore;
  /** The most recent zxid at which the tree was known to contain only committed transactions. */
  #committedZxid: bigint | null = null;
  #persistedZxid: bigint | null = null;
  /** The client-facing server, or null unless this member is serving as a leader or learner. */
  #server: EstablishedServer | null = null;
  #nextCheckMs = Number.POSITIVE_INFINITY;

  /** @param isEnabled Whether read-only mode is enabled. */
  constructor(isEnabled: boolean, data: CommitTrackerData, disk: CommittedZxidStore) {
    this.#isEnabled = isEnabled;
    this.#data = data;
    this.#disk = disk;
  }

  get isTreeCommitted(): boolean {
    const { lastZxid } = this.#data;
    return lastZxid === 0n || lastZxid === this.#committedZxid;
  }

  /** A zxid in the tree that is known to be committed, or 0. */
  get committedZxid(): bigint {
    const zxid = this.#committedZxid ?? 0n;
    return zxid <= this.#data.lastZxid ? zxid : 0n;
  }

  get nextDueMs(): number {
    return this.#nextCheckMs;
  }

  /** Loads the zxid that a previous run persisted. */
  load(): void {
    this.#disk.readCommittedZxid((zxid) => {
      this.#committedZxid ??= zxid;
      this.#persistedZxid ??= zxid;
    });
  }

  /**
   * Called when this server starts serving as a leader or learner. While it serves, only committed
   * transactions are applied.
   */
  onEstablished(server: EstablishedServer, nowMs: number): void {
    this.#server = server;
    this.#update();
    this.#nextCheckMs = this.#isEnabled ? nowMs : nowMs + defaultIntervalMs;
  }

  tick(nowMs: number): void {
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + (this.#isEnabled ? readOnlyIntervalMs : defaultIntervalMs);
    this.#update();
    this.#store();
  }

  /** Persists the committed zxid when this server stops leading, following or observing, or shuts down. */
  onRoleEnd(): void {
    this.#update();
    this.#store();
    this.#server = null;
    this.#nextCheckMs = Number.POSITIVE_INFINITY;
  }

  #update(): void {
    const { lastZxid } = this.#data;
    // After a restore, `lastZxid` is ahead of the client-facing server and is not committed until a new
    // quorum is established.
    if (this.#server !== null && lastZxid <= this.#server.lastProcessedZxid) this.#committedZxid = lastZxid;
  }

  #store(): void {
    const zxid = this.#committedZxid;
    if (zxid === null || zxid <= 0n || zxid === this.#persistedZxid) return;
    // The start of an epoch is no transaction, and would replace the last one.
    if (!this.#isEnabled && getCounter(zxid) === 0) return;
    this.#persistedZxid = zxid;
    this.#disk.writeCommittedZxid(zxid);
  }
}
