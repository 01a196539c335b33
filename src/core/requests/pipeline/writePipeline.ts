import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { txnDigestVersion } from "../../../../protocol/records/txn.ts";
import { getCounter } from "../../../../protocol/zxidAndHex.ts";
import { assert } from "../../../util/assert.ts";
import { copyToSlab } from "../../../util/slabAllocator.ts";
import { MajorityQuorum, type QuorumVerifier } from "../../zab/quorum/quorumConfig.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { CoreContext } from "../coreContext.ts";
import type { BroadcastListener } from "../serverRole.ts";
import type { Prep } from "../writes/prep.ts";
import type { Submission } from "../writes/prepContext.ts";
import { writeTxnOp, type TxnOp } from "../writes/txnOp.ts";
import type { Committer } from "./committer.ts";
import { Proposal } from "./proposal.ts";
import { ProposalAckTracker } from "./proposalAckTracker.ts";

const maxZxidCounter = 0xffffffff;

/** With a tenth of a core, a write of either size takes several hundred milliseconds to prepare or apply. */
const minLongTaskChanges = 2000;
const minLongTaskMultiBytes = 128 * 1024;

/** Server ID of a standalone server, which is treated as an ensemble of one. */
const standaloneSid = 0n;

/**
 * The write pipeline, from request to commit. Prep creates the transaction, which is appended to the log and
 * sent to the learners. Syncing it to disk counts as this server's ack. A proposal commits once a quorum has
 * acked it (on a standalone server, its own ack is enough), and commits are delivered in order.
 *
 *     submit -> Prep -> propose -> append (log), PROPOSAL ... log synced = ack, ACK -> commit -> COMMIT
 */
export class WritePipeline {
  readonly prep: Prep;
  readonly #server: CoreContext;
  readonly #broadcast: ProposalAckTracker<Proposal>;
  readonly #sid: bigint;
  readonly #learners: BroadcastListener | null;
  #isClosed = false;

  constructor(server: CoreContext, committer: Committer) {
    this.prep = server.prep;
    this.#server = server;
    const leader = server.role.kind === "leader" ? server.role : null;
    this.#sid = leader?.sid ?? standaloneSid;
    this.#learners = leader?.learners ?? null;
    const quorum = leader?.quorum ?? new MajorityQuorum([standaloneSid]);
    this.#broadcast = new ProposalAckTracker(quorum, (proposal) => {
      assert(!server.isSuperseded, "leader committed a write after being superseded");
      assert(proposal.zxid > server.lastProcessedZxid, "write committed out of zxid order");
      if (proposal.data !== null) {
        this.#learners?.onCommit(proposal.zxid, proposal.data);
        if (proposal.changeCount >= minLongTaskChanges) this.#learners?.onLongTask();
      }
      committer.commit(proposal);
    });
  }

  /** Number of proposals that are not committed yet. */
  get outstandingCount(): number {
    return this.#broadcast.outstandingCount;
  }

  /**
   * Returns whether a write may be submitted. Rejects the write if the pipeline is closed or the leader's
   * epoch has run out of zxids, and in the latter case calls `onEpochExhausted`. The last counter value is
   * never used, so that a zxid cannot overflow into the next epoch (ZOOKEEPER-1277). A standalone server
   * never runs out.
   */
  admitWrite(): boolean {
    if (this.#isClosed) return false;
    if (this.#learners === null || getCounter(this.prep.lastZxid) < maxZxidCounter - 1) return true;
    this.close();
    this.#learners.onEpochExhausted();
    return false;
  }

  /** Whether writes are being dropped. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Stops accepting writes, for example before a restore. In-flight writes still complete. Clients that send
   * further writes are disconnected, because every caller of `submit` calls `admitWrite` first.
   */
  close(): void {
    this.#isClosed = true;
  }

  /**
   * Creates a proposal from the request. Returns null, without consuming a zxid, if the body cannot be
   * decoded.
   */
  submit(
    submission: Submission,
    reader: JuteReader,
    cxid: number,
    connection: ClientConnection | null,
    receivedMs: number,
    largeBytes: number,
  ): Proposal | null {
    assert(!this.#isClosed, "transaction submitted after the write pipeline was closed");
    if (this.#learners !== null && this.#isLongTask(submission, reader)) this.#learners.onLongTask();
    const { changes } = this.prep;
    const previousChangeCount = changes.size;
    const previousZxid = this.prep.lastZxid;
    const op = this.prep.prepare(submission, reader);
    if (op === null) return null;
    const { lastZxid } = this.prep;
    assert(lastZxid > previousZxid, "zxid did not advance after preparing a transaction");
    const { time, sessionId, type } = submission;
    const proposal = new Proposal(
      lastZxid,
      time,
      sessionId,
      cxid,
      op,
      type,
      connection,
      receivedMs,
      largeBytes,
    );
    proposal.changeCount = changes.size - previousChangeCount;
    if (op.type === OpCode.reconfig) this.#learners?.onReconfig(proposal.zxid, op.record.data ?? emptyBytes);
    this.#appendToLog(proposal, op);
    this.#broadcast.propose(proposal);
    return proposal;
  }

  #isLongTask({ type, sessionId }: Submission, reader: JuteReader): boolean {
    if (type === OpCode.multi) return reader.remaining >= minLongTaskMultiBytes;
    return (
      type === OpCode.closeSession && this.#server.tree.getEphemeralCount(sessionId) >= minLongTaskChanges
    );
  }

  /** The proposals that are not committed yet, oldest first. */
  getOutstanding(): Iterable<Proposal> {
    return this.#broadcast.getOutstanding();
  }

  /** Sets the quorum for proposals starting at `fromZxid`. None of those proposals may be committed yet. */
  setQuorum(quorum: QuorumVerifier, fromZxid: bigint): void {
    this.#broadcast.setQuorum(quorum, fromZxid);
  }

  /** Stops committing because another server has become the leader. */
  stopCommitting(): void {
    this.#broadcast.stop();
    this.#server.isSuperseded = true;
  }

  get isStopped(): boolean {
    return this.#broadcast.isStopped;
  }

  /**
   * Commits the proposals that have a quorum. Called when the set of voters has changed since the last ack,
   * or when the previous call left a backlog.
   */
  tryCommit(): void {
    this.#broadcast.tryCommit();
  }

  /** Whether any proposals have a quorum but are waiting for the next `tryCommit` call. */
  get hasBacklog(): boolean {
    return this.#broadcast.hasBacklog;
  }

  /** Returns the highest zxid that server `sid` has acknowledged, or null if there is none. */
  getAckedZxid(sid: bigint): bigint | null {
    return this.#broadcast.getAckedZxid(sid);
  }

  /**
   * Records that server `sid` truncated its log to `zxid`, which discards its acks for later transactions.
   */
  onTruncate(sid: bigint, zxid: bigint): void {
    this.#broadcast.truncateAcks(sid, zxid);
  }

  /** Records that all transactions up to `zxid` are on this server's disk. */
  onLogSynced(zxid: bigint): void {
    assert(zxid <= this.prep.lastZxid, "log sync reported a zxid that was never proposed");
    this.#server.recorder.recordLogSync(zxid);
    this.onAck(this.#sid, zxid);
  }

  /** Records that server `sid` has all transactions up to `zxid` on disk. */
  onAck(sid: bigint, zxid: bigint): void {
    this.#server.recorder.recordAck(sid, zxid);
    this.#broadcast.ack(sid, zxid);
  }

  /**
   * Appends the transaction to the log: the TxnHeader, the record and, except for error transactions, the
   * digest of the resulting tree (spec/disk.md#txn-records).
   */
  #appendToLog(proposal: Proposal, op: TxnOp): void {
    const out = this.#server.log.begin();
    const start = out.length;
    out.writeLong(proposal.clientId);
    out.writeInt(proposal.cxid);
    out.writeLong(proposal.zxid);
    out.writeLong(proposal.time);
    out.writeInt(op.type);
    writeTxnOp(out, op);
    if (this.prep.settings.digestEnabled && op.type !== OpCode.error) {
      const { digest } = this.prep.changes;
      out.writeInt(txnDigestVersion);
      out.writeInt(digest.high);
      out.writeInt(digest.low);
    }
    this.#server.recorder.recordProposal(proposal, out.length - start);
    if (this.#learners !== null) proposal.data = copyToSlab(out.view(start));
    this.#server.log.end(proposal.zxid);
    if (proposal.data !== null) this.#learners?.onPropose(proposal.zxid, proposal.data);
  }
}

const emptyBytes = new Uint8Array(0);
