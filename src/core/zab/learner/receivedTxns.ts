import { formatHex } from "../../../../protocol/longs.ts";
import { keep } from "../../copyBytes.ts";
import type { QuorumConfig } from "../../quorum/quorumConfig.ts";
import { follows } from "../../storage/zxidOrder.ts";
import type { Proposed } from "../roleOwner.ts";
import { configOfTxn } from "./configTxn.ts";

/**
 * The transactions that a leader sends during synchronisation and that are not in the log yet, in zxid order.
 * None may be missing.
 *
 * Apache's leader also sends some that the learner has already. They change nothing here:
 * - It begins to queue proposals, commits and INFORMs before it reads the zxid of its snapshot. What it
 *   applies in between is in the snapshot and in the queue, so any transaction up to the snapshot's zxid may
 *   follow. ZooKeeper 3.4 also queues NEWLEADER before that, and some come after it.
 * - After DIFF or TRUNC, the last committed one may come twice, from ZooKeeper 3.4 or from an observer
 *   master. An older one never does: it would belong to another history.
 *
 * Whatever is repeated is committed, because the leader has applied it. Sources: LearnerHandler.syncFollower
 * and run, Leader.startForwarding, Follower.processPacket of Apache 3.9.6; LearnerHandler.run of 3.4.14.
 */
export class ReceivedTxns {
  #txns: Proposed[] = [];
  /** The first ones are committed. */
  #committedCount = 0;
  #lastZxid: bigint;
  #committedZxid: bigint;
  /** The oldest one that the leader may repeat. */
  #repeatedFromZxid: bigint;
  /** The last reconfiguration that was proposed, also if it was repeated. */
  #reconfig: { readonly zxid: bigint; readonly config: QuorumConfig } | null = null;

  /** @param lastZxid The last zxid in the learner's log. */
  constructor(lastZxid: bigint) {
    this.#lastZxid = lastZxid;
    this.#committedZxid = lastZxid;
    this.#repeatedFromZxid = lastZxid;
  }

  /** Number of transactions that are committed and not taken yet. */
  get committedCount(): number {
    return this.#committedCount;
  }

  /** The zxid of the last transaction that the leader has sent as committed, or that the learner keeps. */
  get committedZxid(): bigint {
    return this.#committedZxid;
  }

  /** All that are not taken yet. */
  get all(): readonly Proposed[] {
    return this.#txns;
  }

  /** The learner's history ends at `zxid`: it was cut there, or the leader has sent a snapshot. */
  continueFrom(zxid: bigint, isSnapshot: boolean): void {
    this.#lastZxid = zxid;
    this.#committedZxid = zxid;
    this.#repeatedFromZxid = isSnapshot ? 0n : zxid;
  }

  /** Whether the leader repeats what the learner has. */
  isRepeated(zxid: bigint): boolean {
    return zxid >= this.#repeatedFromZxid && zxid <= this.#lastZxid;
  }

  /** Adds a proposal, unless it is a repeated one. Returns why it is refused, or null. */
  propose(zxid: bigint, data: Uint8Array): string | null {
    const config = configOfTxn(data);
    if (config !== null) this.#reconfig = { zxid, config };
    if (this.isRepeated(zxid)) return null;
    if (!follows(this.#lastZxid, zxid))
      return `proposal ${formatHex(zxid)} does not follow ${formatHex(this.#lastZxid)}`;
    this.#lastZxid = zxid;
    // The data is copied, because the packet is a view of a buffer that is reused.
    this.#txns.push({ zxid, data: keep(data) });
    return null;
  }

  /** Commits the oldest proposal. A repeated commit changes nothing. Returns why it is refused, or null. */
  commit(zxid: bigint): string | null {
    if (this.isRepeated(zxid) && zxid <= this.#committedZxid) return null;
    const oldest = this.#txns.at(this.#committedCount);
    if (oldest?.zxid !== zxid)
      return `commit of ${formatHex(zxid)}, the next one is ${formatHex(oldest?.zxid ?? 0n)}`;
    this.#committedZxid = zxid;
    this.#committedCount++;
    return null;
  }

  /** The configuration in the given transaction, if it is the last reconfiguration. */
  configOf(zxid: bigint): QuorumConfig | null {
    return this.#reconfig?.zxid === zxid ? this.#reconfig.config : null;
  }

  /** Takes out what is committed. */
  takeCommitted(): readonly Proposed[] {
    const committed = this.#txns.slice(0, this.#committedCount);
    this.#txns = this.#txns.slice(this.#committedCount);
    this.#committedCount = 0;
    return committed;
  }
}
