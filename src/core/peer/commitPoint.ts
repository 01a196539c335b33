import type { ZooKeeperServer } from "../server/zooKeeperServer.ts";
import type { Proposed } from "../zab/roleOwner.ts";
import type { PeerData } from "./peerData.ts";
import type { PeerDisk } from "./peerDisk.ts";

type AppliedData = Pick<PeerData, "lastZxid" | "apply">;
type CommittedZxidStore = Pick<PeerDisk, "readCommittedZxid" | "writeCommittedZxid">;
type EstablishedServer = Pick<ZooKeeperServer, "lastProcessedZxid">;

/** Interval, in ms, at which a serving member checks whether to persist its last committed zxid. */
const checkIntervalMs = 250;

/**
 * Tracks whether the tree contains only committed transactions, which read-only mode requires. When a role
 * ends, the uncommitted tail of the log is not applied to the tree until the next role starts.
 *
 * A restart replays the entire log, which does not record commits. The last committed zxid is therefore
 * persisted to a file whenever writes pause, and at shutdown. The replayed tree is committed if it ends at
 * that zxid.
 *
 * DIFFERS: ZooKeeper's read-only mode serves everything in the log.
 */
export class CommitPoint {
  readonly #isEnabled: boolean;
  readonly #data: AppliedData;
  readonly #disk: CommittedZxidStore;
  /** The last zxid at which the tree was known to be committed. */
  #committedZxid: bigint | null = null;
  #storedZxid: bigint | null = null;
  #uncommitted: readonly Proposed[] = [];
  /** Null unless this member is in an established role. */
  #server: EstablishedServer | null = null;
  #nextCheckMs = Number.POSITIVE_INFINITY;

  /** @param isEnabled Whether read-only mode is enabled. If not, nothing is deferred or stored. */
  constructor(isEnabled: boolean, data: AppliedData, disk: CommittedZxidStore) {
    this.#isEnabled = isEnabled;
    this.#data = data;
    this.#disk = disk;
  }

  get isTreeCommitted(): boolean {
    const { lastZxid } = this.#data;
    return lastZxid === 0n || lastZxid === this.#committedZxid;
  }

  /**
   * The last zxid in the log while this server has no role. Elections compare this zxid rather than the
   * tree's.
   */
  get lastLoggedZxid(): bigint {
    const { lastZxid } = this.#data;
    const deferredZxid = this.#uncommitted.at(-1)?.zxid ?? lastZxid;
    return deferredZxid > lastZxid ? deferredZxid : lastZxid;
  }

  get nextDueMs(): number {
    return this.#nextCheckMs;
  }

  /** Loads the zxid that a previous run persisted. */
  load(): void {
    if (!this.#isEnabled) return;
    this.#disk.readCommittedZxid((zxid) => {
      this.#committedZxid ??= zxid;
      this.#storedZxid ??= zxid;
    });
  }

  /** Called when a role is established. Until it ends, only committed transactions are applied. */
  onEstablished(server: EstablishedServer, nowMs: number): void {
    if (!this.#isEnabled) return;
    this.#server = server;
    this.#update();
    this.#nextCheckMs = nowMs;
  }

  tick(nowMs: number): void {
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + checkIntervalMs;
    const before = this.#committedZxid;
    this.#update();
    // Skip the store while writes continue, because the zxid would immediately be stale.
    if (this.#committedZxid === before) this.#store();
  }

  /** Called when the role ends or the server stops. */
  onRoleOver(): void {
    this.#update();
    this.#store();
    this.#server = null;
    this.#nextCheckMs = Number.POSITIVE_INFINITY;
  }

  /** Defers the logged transactions that the previous role left uncommitted. */
  defer(uncommitted: readonly Proposed[]): void {
    this.#uncommitted = uncommitted;
    if (!this.#isEnabled) this.applyDeferred();
  }

  /** Applies the deferred transactions, so that the next role starts with the tree at the end of the log. */
  applyDeferred(): void {
    for (const proposed of this.#uncommitted) this.#data.apply(proposed);
    this.#uncommitted = [];
  }

  #update(): void {
    const { lastZxid } = this.#data;
    // A restored state is ahead of the server, and is not committed until the next role is established.
    if (this.#server !== null && lastZxid <= this.#server.lastProcessedZxid) this.#committedZxid = lastZxid;
  }

  #store(): void {
    const zxid = this.#committedZxid;
    if (zxid === null || zxid <= 0n || zxid === this.#storedZxid) return;
    this.#storedZxid = zxid;
    this.#disk.writeCommittedZxid(zxid);
  }
}
