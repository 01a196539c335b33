import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { ActivateInfo, InformAndActivate, PacketType } from "../../../../protocol/records/quorum.ts";
import { Fifo } from "../../../util/fifo.ts";
import type { CommittedProposal } from "../../storage/committedLog.ts";
import { writePacket } from "../packetCodec.ts";

/** Maximum size of the transactions that a backlog caches. Concurrent backlogs share the same objects. */
export const maxCachedBytes = 32 * 1024 * 1024;

/** Target size of a chunk. A chunk ends with the first transaction that reaches this size. */
export const diffChunkBytes = 256 * 1024;

/** Estimated object overhead per transaction, in bytes. This is often larger than the transaction's data. */
const txnOverheadBytes = 200;

type PacketSink = (type: PacketType, zxid: bigint, data: Uint8Array | null) => void;

/**
 * The committed transactions that a syncing learner has yet to receive: those that it missed, and those that
 * commit during its DIFF or SNAP. Only the newest are cached, because the transaction log has them all.
 *
 *     sent ... sentZxid | only in the log ... evictedZxid | cached
 */
export class LearnerBacklog {
  /** Bytes committed minus bytes sent. The owner may reset it. */
  growthBytes = 0;
  readonly #isParticipant: boolean;
  readonly #epochZxid: bigint;
  /** The last commit before the sync began. All later commits belong to the current epoch. */
  readonly #initialZxid: bigint;
  readonly #cache = new Fifo<CommittedProposal>();
  /** The log does not record the leader that a reconfig designates. */
  readonly #designatedLeaderByZxid = new Map<bigint, bigint>();
  #cachedBytes = 0;
  #sentZxid: bigint;
  #evictedZxid: bigint;

  /** See `SyncPlan` for the first parameter. */
  constructor(
    plan: { startZxid: bigint; loggedZxid: bigint; proposals: readonly CommittedProposal[] },
    epochZxid: bigint,
    isParticipant: boolean,
  ) {
    this.#isParticipant = isParticipant;
    this.#epochZxid = epochZxid;
    this.#sentZxid = plan.startZxid;
    this.#evictedZxid = plan.loggedZxid;
    for (const txn of plan.proposals) this.#push(txn);
    this.#initialZxid = plan.proposals.at(-1)?.zxid ?? plan.loggedZxid;
  }

  get cachedBytes(): number {
    return this.#cachedBytes;
  }

  get sentZxid(): bigint {
    return this.#sentZxid;
  }

  /** Adds a commit. `designatedLeader` is null unless the transaction is a reconfig. */
  add(txn: CommittedProposal, designatedLeader: bigint | null): void {
    if (designatedLeader !== null) this.#designatedLeaderByZxid.set(txn.zxid, designatedLeader);
    this.growthBytes += txn.data.length;
    this.#push(txn);
    while (this.#cachedBytes > maxCachedBytes) {
      const oldest = this.#cache.shift() ?? txn;
      this.#cachedBytes -= oldest.data.length + txnOverheadBytes;
      this.#evictedZxid = oldest.zxid;
    }
  }

  #push(txn: CommittedProposal): void {
    this.#cache.push(txn);
    this.#cachedBytes += txn.data.length + txnOverheadBytes;
  }

  /** Returns the transactions to read from the log next, or null if the whole backlog is cached. */
  getLogRange(): { readonly afterZxid: bigint; readonly untilZxid: bigint } | null {
    const [afterZxid, untilZxid, initialZxid] = [this.#sentZxid, this.#evictedZxid, this.#initialZxid];
    if (untilZxid <= afterZxid) return null;
    if (afterZxid < initialZxid)
      return { afterZxid, untilZxid: untilZxid < initialZxid ? untilZxid : initialZxid };
    // Skip to the current epoch, because this server may have the end of the previous one only in a snapshot.
    return { afterZxid: afterZxid > this.#epochZxid ? afterZxid : this.#epochZxid, untilZxid };
  }

  /** Removes and returns the cached transactions. */
  takeCached(): CommittedProposal[] {
    const txns = Array.from(this.#cache);
    this.#cache.clear();
    this.#cachedBytes = 0;
    return txns;
  }

  /** Lazily encodes the next transactions, one chunk at a time. */
  *encodeChunks(txns: Iterable<CommittedProposal>): Generator<Uint8Array, void> {
    const out = new JuteWriter(4096);
    const sink: PacketSink = (type, zxid, data) => writePacket(out, type, zxid, data);
    for (const txn of txns) {
      this.send(txn, sink);
      if (out.length >= diffChunkBytes) yield out.detach(4096);
    }
    if (out.length > 0) yield out.detach(0);
  }

  /** Emits the next transaction. A commit during the sync takes the same packets as in the broadcast. */
  send({ zxid, data }: CommittedProposal, sink: PacketSink): void {
    this.#sentZxid = zxid;
    this.growthBytes -= data.length;
    const designatedLeader = this.#designatedLeaderByZxid.get(zxid);
    if (this.#isParticipant || zxid <= this.#initialZxid) {
      sink(PacketType.PROPOSAL, zxid, data);
      if (designatedLeader === undefined) sink(PacketType.COMMIT, zxid, null);
      else sink(PacketType.COMMITANDACTIVATE, zxid, ActivateInfo.encode({ designatedLeader }));
    } else if (designatedLeader === undefined) sink(PacketType.INFORM, zxid, data);
    else sink(PacketType.INFORMANDACTIVATE, zxid, InformAndActivate.encode({ designatedLeader, txn: data }));
  }
}
