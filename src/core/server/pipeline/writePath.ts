import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { counterOf } from "../../../../protocol/longs.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { txnDigestVersion } from "../../../../protocol/records/txn.ts";
import { assert } from "../../assert.ts";
import { keep } from "../../copyBytes.ts";
import type { Prep } from "../../writes/prep.ts";
import type { Submission } from "../../writes/prepContext.ts";
import { writeTxnOp, type TxnOp } from "../../writes/txnOp.ts";
import { LeaderBroadcast } from "./broadcast.ts";
import { MajorityQuorum, type QuorumVerifier } from "../../quorum/quorumVerifier.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { BroadcastListener } from "../role.ts";
import type { Commits } from "./commits.ts";
import { Proposal } from "./proposal.ts";
import type { ServedClients } from "../clients/servedClients.ts";

const counterMax = 0xffffffff;

/** Server id of a standalone server in its ensemble of one. */
const loneSid = 0n;

/**
 * The path of a write from request to commit. Prep makes the transaction, whose bytes go to the log and to
 * the learners. When they are on disk, that counts as this server's ack. A quorum of acks decides (on a
 * standalone server its own ack alone), and commits come out in order.
 *
 *     submit -> Prep -> propose -> append (log), PROPOSAL ... logged(zxid) = ack, ACK -> commit -> COMMIT
 */
export class WritePath {
  readonly prep: Prep;
  readonly #server: ServedClients;
  readonly #broadcast: LeaderBroadcast<Proposal>;
  readonly #sid: bigint;
  readonly #learners: BroadcastListener | null;
  #isClosed = false;

  constructor(server: ServedClients, commits: Commits) {
    this.prep = server.prep;
    this.#server = server;
    const leader = server.role.kind === "leader" ? server.role : null;
    this.#sid = leader?.sid ?? loneSid;
    this.#learners = leader?.learners ?? null;
    const quorum = leader?.quorum ?? new MajorityQuorum([loneSid]);
    this.#broadcast = new LeaderBroadcast(quorum, (proposal) => {
      assert(!server.isSuperseded, "a leader committed a write after another one had taken over");
      assert(proposal.zxid > server.lastProcessedZxid, "a write was committed out of zxid order");
      if (proposal.data !== null) this.#learners?.committed(proposal.zxid, proposal.data);
      commits.commit(proposal);
    });
  }

  /** Number of proposals that are not committed yet. */
  get outstandingCount(): number {
    return this.#broadcast.outstandingCount;
  }

  /**
   * Whether no more writes can be submitted, because the leader's epoch has no zxid left. If so, the leader
   * is told. The last value of the counter is never used, so that no zxid can overflow into the next epoch
   * (ZOOKEEPER-1277). A standalone server has no epochs.
   */
  get isExhausted(): boolean {
    if (this.#isClosed) return true;
    if (this.#learners === null || counterOf(this.prep.lastZxid) < counterMax - 1) return false;
    this.#learners.exhausted();
    return true;
  }

  /**
   * Ends the history of this role. Writes in flight are finished. The clients of further ones are
   * disconnected, as in an exhausted epoch. Every caller of `submit` checks that first.
   */
  close(): void {
    this.#isClosed = true;
  }

  /**
   * Makes a proposal of the request. Returns null if the body cannot be decoded; no zxid is used then.
   */
  submit(
    submission: Submission,
    reader: JuteReader,
    cxid: number,
    connection: ClientConnection | null,
    receivedMs: number,
    largeBytes: number,
  ): Proposal | null {
    assert(!this.#isClosed, "a transaction was submitted after the end of its history");
    const { changes } = this.prep;
    const changesBefore = changes.size;
    const zxidBefore = this.prep.lastZxid;
    const op = this.prep.prepare(submission, reader);
    if (op === null) return null;
    const { lastZxid } = this.prep;
    assert(lastZxid > zxidBefore, "a transaction was prepared without a new zxid");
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
    proposal.changeCount = changes.size - changesBefore;
    if (op.type === OpCode.reconfig) this.#learners?.reconfiguring(proposal.zxid, op.record.data ?? none);
    this.#write(proposal, op);
    this.#broadcast.propose(proposal);
    return proposal;
  }

  /** The proposals that are not committed yet, oldest first. */
  outstanding(): Iterable<Proposal> {
    return this.#broadcast.outstanding();
  }

  /** Sets the quorum that decides on the proposals from `fromZxid` on, none of which is committed. */
  useQuorum(quorum: QuorumVerifier, fromZxid: bigint): void {
    this.#broadcast.useQuorum(quorum, fromZxid);
  }

  /** Stops committing because another server leads. */
  stopCommitting(): void {
    this.#broadcast.stop();
    this.#server.isSuperseded = true;
  }

  get isStopped(): boolean {
    return this.#broadcast.isStopped;
  }

  /**
   * Commits what has a quorum. Called when the set of voters has changed since the last ack, or when commits
   * were left over.
   */
  decideAnew(): void {
    this.#broadcast.decideAnew();
  }

  /** Whether proposals that have a quorum wait for the next `decideAnew`. */
  get isBehind(): boolean {
    return this.#broadcast.isBehind;
  }

  /** The newest zxid that server `sid` has acknowledged; null if none. */
  ackedZxidOf(sid: bigint): bigint | null {
    return this.#broadcast.ackedZxidOf(sid);
  }

  /** Server `sid` has truncated its log to `zxid`. It will log and acknowledge later transactions again. */
  broughtBack(sid: bigint, zxid: bigint): void {
    this.#broadcast.cut(sid, zxid);
  }

  /** Everything up to `zxid` is on this server's disk. */
  logged(zxid: bigint): void {
    assert(zxid <= this.prep.lastZxid, "the disk has confirmed a transaction that was never proposed");
    this.#server.account.logged(zxid);
    this.acked(this.#sid, zxid);
  }

  /** Everything up to `zxid` is on the disk of server `sid`. */
  acked(sid: bigint, zxid: bigint): void {
    this.#server.account.acked(sid, zxid);
    this.#broadcast.ack(sid, zxid);
  }

  /**
   * Writes the transaction to the log: TxnHeader, record and, except for errors, the digest of the tree after
   * it (spec/disk.md#txn-records).
   */
  #write(proposal: Proposal, op: TxnOp): void {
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
    this.#server.account.proposed(proposal, out.length - start);
    if (this.#learners !== null) proposal.data = keep(out.view(start));
    this.#server.log.end(proposal.zxid);
    if (proposal.data !== null) this.#learners?.proposed(proposal.zxid, proposal.data);
  }
}

const none = new Uint8Array(0);
