import { assert } from "../../../util/assert.ts";
import { Fifo } from "../../../util/fifo.ts";
import type { QuorumVerifier } from "../../zab/quorum/quorumConfig.ts";

/** The proposal fields that `ProposalAckTracker` needs. */
export interface TrackedProposal {
  readonly zxid: bigint;
}

/**
 * Maximum number of proposals committed per `tryCommit` call, which is about 20 ms of work. The limit is only
 * reached when thousands of clients write concurrently.
 */
export const maxCommitBatch = 2000;

/** The quorum that applies to proposals starting at `fromZxid`. */
interface QuorumSpan {
  readonly fromZxid: bigint;
  readonly quorum: QuorumVerifier;
}

/**
 * The leader side of the ZAB broadcast phase. Tracks proposals and acks, and commits in zxid order. A
 * proposal is committed once a quorum has it on disk and all earlier proposals are committed. Each server's
 * acks arrive in order, so only its latest ack is stored. On a standalone server, the server's own ack forms
 * a quorum.
 *
 *     propose(7) propose(8) propose(9)      ack(sid, 8): sid has 7 and 8 on disk      commit(7) commit(8)
 *
 * A reconfiguration changes the quorum. While it is in flight, proposals need a quorum in both
 * configurations. Once it is committed, later proposals only need a quorum in the new configuration.
 */
export class ProposalAckTracker<P extends TrackedProposal> {
  readonly #commit: (proposal: P) => void;
  readonly #ackedZxidBySid = new Map<bigint, bigint>();
  /**
   * The quorums in effect for successive zxid ranges, in order. The first range contains the oldest
   * uncommitted proposal.
   */
  readonly #quorumSpans: QuorumSpan[];
  /** Scratch set of server IDs, reused so that handling an ack does not allocate. */
  readonly #ackedSids = new Set<bigint>();
  readonly #outstanding = new Fifo<P>();
  #isStopped = false;
  /** Number of proposals that the current `tryCommit` call may still commit. */
  #commitBudget = 0;
  #hasBacklog = false;

  constructor(quorum: QuorumVerifier, commit: (proposal: P) => void) {
    this.#quorumSpans = [{ fromZxid: 0n, quorum }];
    this.#commit = commit;
  }

  /** Number of proposals that are not committed yet. */
  get outstandingCount(): number {
    return this.#outstanding.length;
  }

  /** The uncommitted proposals, oldest first. */
  getOutstanding(): Iterable<P> {
    return this.#outstanding;
  }

  getAckedZxid(sid: bigint): bigint | null {
    return this.#ackedZxidBySid.get(sid) ?? null;
  }

  /** Sets the quorum for proposals starting at `fromZxid`. */
  setQuorum(quorum: QuorumVerifier, fromZxid: bigint): void {
    const lastSpan = this.#quorumSpans[this.#quorumSpans.length - 1];
    assert(fromZxid >= lastSpan.fromZxid, "quorum changes must be in zxid order");
    this.#quorumSpans.push({ fromZxid, quorum });
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Stops all further commits. */
  stop(): void {
    this.#isStopped = true;
  }

  propose(proposal: P): void {
    this.#outstanding.push(proposal);
  }

  /**
   * Records that server `sid` has all proposals up to `zxid` on disk. Commits, in order, any proposals that
   * reach a quorum as a result.
   */
  ack(sid: bigint, zxid: bigint): void {
    const previousZxid = this.#ackedZxidBySid.get(sid);
    if (previousZxid !== undefined && previousZxid >= zxid) return;
    this.#ackedZxidBySid.set(sid, zxid);
    // An ack that covers no outstanding proposal cannot complete a quorum, so skip the check.
    const oldestProposal = this.#outstanding.first();
    if (oldestProposal !== null && zxid >= oldestProposal.zxid) this.tryCommit();
  }

  /**
   * Records that server `sid` is truncating its log to `zxid`, so it must acknowledge later proposals again.
   */
  truncateAcks(sid: bigint, zxid: bigint): void {
    const ackedZxid = this.#ackedZxidBySid.get(sid);
    if (ackedZxid !== undefined && ackedZxid > zxid) this.#ackedZxidBySid.set(sid, zxid);
  }

  /**
   * Commits, in order, up to `maxCommitBatch` proposals that a quorum has acked. Also call this after the
   * quorum changes.
   */
  tryCommit(): void {
    this.#commitBudget = maxCommitBatch;
    this.#hasBacklog = false;
    while (this.#commitCurrentSpan());
  }

  /**
   * Whether `tryCommit` reached `maxCommitBatch` and must be called again. One slow fsync can acknowledge
   * more proposals than that.
   */
  get hasBacklog(): boolean {
    return this.#hasBacklog;
  }

  /**
   * Commits the acknowledged proposals in the first entry of `#quorumSpans`. Returns whether the next entry
   * may have more to commit.
   */
  #commitCurrentSpan(): boolean {
    const oldestProposal = this.#outstanding.first();
    if (oldestProposal === null) return false;
    this.#dropCompletedSpans(oldestProposal.zxid);
    const quorumZxid = this.#findQuorumZxid(this.#quorumSpans[0].quorum, oldestProposal.zxid);
    if (quorumZxid === null) return false;
    while (!this.#isStopped) {
      const next = this.#outstanding.first();
      if (next === null) return false;
      if (this.#quorumSpans.length > 1 && next.zxid >= this.#quorumSpans[1].fromZxid) return true;
      if (next.zxid > quorumZxid) return false;
      if (this.#commitBudget-- <= 0) {
        this.#hasBacklog = true;
        return false;
      }
      this.#outstanding.shift();
      this.#commit(next);
    }
    return false;
  }

  /** Drops spans whose proposals are all committed. `zxid` identifies the oldest uncommitted proposal. */
  #dropCompletedSpans(zxid: bigint): void {
    while (this.#quorumSpans.length > 1 && this.#quorumSpans[1].fromZxid <= zxid) this.#quorumSpans.shift();
  }

  /**
   * Returns the highest zxid at or after `fromZxid` that a quorum has acknowledged, or null if there is none.
   */
  #findQuorumZxid(quorum: QuorumVerifier, fromZxid: bigint): bigint | null {
    let quorumZxid: bigint | null = null;
    const ackedSids = this.#ackedSids;
    for (const candidateZxid of this.#ackedZxidBySid.values()) {
      if (candidateZxid < fromZxid || (quorumZxid !== null && candidateZxid <= quorumZxid)) continue;
      for (const [sid, ackedZxid] of this.#ackedZxidBySid) {
        if (ackedZxid >= candidateZxid) ackedSids.add(sid);
        else ackedSids.delete(sid);
      }
      if (quorum.containsQuorum(ackedSids)) quorumZxid = candidateZxid;
    }
    return quorumZxid;
  }
}
