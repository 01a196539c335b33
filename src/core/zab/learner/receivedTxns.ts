import { formatHex } from "../../../../protocol/longs.ts";
import { keep } from "../../copyBytes.ts";
import type { QuorumConfig } from "../../quorum/quorumConfig.ts";
import { follows } from "../../storage/zxidOrder.ts";
import type { Proposed } from "../roleOwner.ts";
import { configOfTxn } from "./configTxn.ts";

/**
 * Buffers the transactions received from the leader during synchronization that have not been logged yet, in
 * zxid order. Gaps are not allowed.
 *
 * A ZooKeeper leader can also send transactions that the learner already has. These duplicates are ignored:
 * - The leader starts queuing proposals, commits, and INFORMs before it reads the zxid of its snapshot.
 *   Anything it applies in between is in both the snapshot and the queue, so any transaction up to the
 *   snapshot's zxid can be repeated. ZooKeeper 3.4 also queues NEWLEADER before that point, so some
 *   duplicates arrive after NEWLEADER.
 * - After DIFF or TRUNC, ZooKeeper 3.4 or an observer master can send the last committed transaction twice.
 *   An older transaction is never repeated, and would indicate a different history.
 *
 * Every duplicate is committed, because the leader has already applied it. Sources:
 * LearnerHandler.syncFollower and run, Leader.startForwarding, and Follower.processPacket in ZooKeeper 3.9.6;
 * LearnerHandler.run in 3.4.14.
 */
export class ReceivedTxns {
  #txns: Proposed[] = [];
  /** Number of leading entries in `#txns` that are committed. */
  #committedCount = 0;
  #lastZxid: bigint;
  #committedZxid: bigint;
  /** The oldest zxid that the leader may send again. */
  #repeatedFromZxid: bigint;
  /** The last proposed reconfiguration, even if it was a duplicate. */
  #reconfig: { readonly zxid: bigint; readonly config: QuorumConfig } | null = null;

  /** @param lastZxid The last zxid in the learner's log. */
  constructor(lastZxid: bigint) {
    this.#lastZxid = lastZxid;
    this.#committedZxid = lastZxid;
    this.#repeatedFromZxid = lastZxid;
  }

  /** Number of committed transactions still in the buffer. */
  get committedCount(): number {
    return this.#committedCount;
  }

  /**
   * The zxid of the last transaction that the leader sent as committed, or initially the last one that the
   * learner retains.
   */
  get committedZxid(): bigint {
    return this.#committedZxid;
  }

  /** All transactions still in the buffer. */
  get all(): readonly Proposed[] {
    return this.#txns;
  }

  /** Resets the end of the learner's history to `zxid`, after a truncation or after receiving a snapshot. */
  continueFrom(zxid: bigint, isSnapshot: boolean): void {
    this.#lastZxid = zxid;
    this.#committedZxid = zxid;
    this.#repeatedFromZxid = isSnapshot ? 0n : zxid;
  }

  /** Returns whether `zxid` is a duplicate of a transaction that the learner already has. */
  isRepeated(zxid: bigint): boolean {
    return zxid >= this.#repeatedFromZxid && zxid <= this.#lastZxid;
  }

  /** Adds a proposal unless it is a duplicate. Returns the reason if the proposal is rejected, or null. */
  propose(zxid: bigint, data: Uint8Array): string | null {
    const config = configOfTxn(data);
    if (config !== null) this.#reconfig = { zxid, config };
    if (this.isRepeated(zxid)) return null;
    if (!follows(this.#lastZxid, zxid))
      return `proposal ${formatHex(zxid)} does not follow ${formatHex(this.#lastZxid)}`;
    this.#lastZxid = zxid;
    // Copy the data, because the packet is a view of a reused buffer.
    this.#txns.push({ zxid, data: keep(data) });
    return null;
  }

  /**
   * Commits the oldest uncommitted proposal. Duplicate commits are ignored. Returns the reason if the commit
   * is rejected, or null.
   */
  commit(zxid: bigint): string | null {
    if (this.isRepeated(zxid) && zxid <= this.#committedZxid) return null;
    const oldest = this.#txns.at(this.#committedCount);
    if (oldest?.zxid !== zxid)
      return `commit of ${formatHex(zxid)}, the next one is ${formatHex(oldest?.zxid ?? 0n)}`;
    this.#committedZxid = zxid;
    this.#committedCount++;
    return null;
  }

  /**
   * Returns the configuration in transaction `zxid` if that is the last reconfiguration, or null otherwise.
   */
  configOf(zxid: bigint): QuorumConfig | null {
    return this.#reconfig?.zxid === zxid ? this.#reconfig.config : null;
  }

  /** Removes and returns the committed transactions. */
  takeCommitted(): readonly Proposed[] {
    const committed = this.#txns.slice(0, this.#committedCount);
    this.#txns = this.#txns.slice(this.#committedCount);
    this.#committedCount = 0;
    return committed;
  }
}
