import { formatHex, getEpoch } from "../../../protocol/zxidAndHex.ts";
import { assert } from "../../util/assert.ts";
import { Fifo } from "../../util/fifo.ts";
import { copyToSlab } from "../../util/slabAllocator.ts";

/** A committed transaction, encoded as in a PROPOSAL packet: header, record and digest. */
export interface CommittedProposal {
  readonly zxid: bigint;
  readonly data: Uint8Array;
}

/** Default and minimum value of zookeeper.commitLogCount. */
export const minCommitLogCount = 500;
/** The log holds fewer transactions if they average more than this. The disk has the older ones. */
const maxAverageTxnBytes = 32 * 1024;

/**
 * An in-memory cache of the most recently committed transactions, used to sync a learner that was briefly
 * disconnected. It must not have gaps, because a leader would propagate the gaps to learners
 * (ZOOKEEPER-4925).
 *
 * DIFFERS: ZooKeeper limits only the count, so large values can fill its heap.
 */
export class CommittedLog {
  readonly #maxCount: number;
  /** The proposals in zxid order. */
  readonly #proposals = new Fifo<CommittedProposal>();
  #bytes = 0;

  constructor(maxCount = minCommitLogCount) {
    this.#maxCount = Math.max(maxCount, minCommitLogCount);
  }

  get size(): number {
    return this.#proposals.length;
  }

  /** The oldest zxid; null if the log is empty. */
  get minZxid(): bigint | null {
    return this.#proposals.first()?.zxid ?? null;
  }

  get maxZxid(): bigint | null {
    return this.#proposals.last()?.zxid ?? null;
  }

  /** Adds a transaction. Duplicates are ignored, because a transaction log may be replayed twice. */
  add(proposal: CommittedProposal): void {
    const maxZxid = this.maxZxid;
    if (maxZxid !== null) {
      if (proposal.zxid <= maxZxid) return;
      const isConsecutive = proposal.zxid === maxZxid + 1n || getEpoch(proposal.zxid) > getEpoch(maxZxid);
      // This runs on every commit, so build the message only on failure.
      if (!isConsecutive)
        assert(false, `gap in the committed log: ${formatHex(proposal.zxid)} follows ${formatHex(maxZxid)}`);
    }
    this.#proposals.push(proposal);
    this.#bytes += proposal.data.length;
    const maxBytes = this.#maxCount * maxAverageTxnBytes;
    while (this.size > this.#maxCount || (this.#bytes > maxBytes && this.size > 1))
      this.#bytes -= this.#proposals.shift()?.data.length ?? 0;
  }

  clear(): void {
    this.#proposals.clear();
    this.#bytes = 0;
  }

  [Symbol.iterator](): Iterator<CommittedProposal> {
    return this.#proposals[Symbol.iterator]();
  }
}

/**
 * Returns a callback that adds the transactions replayed at startup to the committed log, for syncing
 * learners.
 */
export function createCommittedLogAppender(
  committedLog: CommittedLog,
): (zxid: bigint, bytes: Uint8Array, start: number, end: number) => void {
  return (zxid, bytes, start, end) =>
    committedLog.add({ zxid, data: copyToSlab(bytes.subarray(start, end)) });
}
