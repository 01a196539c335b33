import { OpCode } from "../../../../protocol/opcodes.ts";
import { LoggedTxn, type TxnOp } from "../../../../protocol/records/txnCodec.ts";
import { getCounter, getEpoch } from "../../../../protocol/zxidAndHex.ts";
import { ReferenceTree } from "./referenceTree.ts";
import { toHex, type ViolationReporter } from "./reporter.ts";
import { executeWrite, writeOpCodes, type WriteOutcome, type WriteRequest } from "./writeOracle.ts";

/** A transaction that a leader has proposed. */
export interface Proposal {
  readonly zxid: bigint;
  readonly leaderSid: bigint;
  readonly proposedMs: number;
  readonly data: Uint8Array;
  /** The request from which the leader created the transaction. */
  readonly request: WriteRequest;
  /** The result of the write, or null until the proposal is committed. */
  outcome: WriteOutcome | null;
  /** Whether a client has received the outcome in a reply. */
  hasReply: boolean;
}

/** Callbacks invoked as transactions are committed. */
export interface HistoryListener {
  /** Called when a client write takes effect. */
  onWrite(proposal: Proposal): void;
  /** Called when the ensemble deletes ephemeral znodes of a closed or expired session. */
  onEphemeralsRemoved(sessionId: bigint, czxids: readonly bigint[], proposal: Proposal): void;
}

/** The first transaction of a session's close. */
interface SessionClose {
  readonly proposedMs: number;
  readonly hadEphemerals: boolean;
}

const successOutcome: WriteOutcome = { err: 0, paths: [], violation: null };

/**
 * The global history of committed transactions. A transaction counts as committed once a serving member
 * applies it, or once a newly established leader has it in its log. Every commit must extend this history, so
 * a lost write or split brain is detected immediately.
 */
export class History {
  readonly tree = new ReferenceTree();
  /** The zxid of the newest committed transaction. */
  lastZxid = 0n;
  /** The newest epoch with an established leader. */
  newestEpoch = 0;
  /** Global sessions whose creation is committed and that have not started closing. */
  readonly liveSessions = new Set<bigint>();
  /**
   * Sessions that are closed or closing. If closing a session takes several transactions, the session is
   * added when its first ephemeral znodes are deleted.
   */
  readonly closedSessions = new Map<bigint, SessionClose>();
  /** The committed createSession and closeSession transactions, oldest first. */
  readonly #sessionTxns: { readonly zxid: bigint; readonly id: bigint; readonly isCreate: boolean }[] = [];
  readonly #proposals = new Map<bigint, Proposal>();
  /** The leader of each epoch and the last transaction before that epoch. */
  readonly #epochs = new Map<number, { readonly sid: bigint; readonly previousZxid: bigint }>();
  readonly #reporter: ViolationReporter;
  readonly #listener: HistoryListener;
  readonly #shouldCheckAcls: boolean;

  constructor(reporter: ViolationReporter, listener: HistoryListener, shouldCheckAcls: boolean) {
    this.#reporter = reporter;
    this.#listener = listener;
    this.#shouldCheckAcls = shouldCheckAcls;
  }

  get epochCount(): number {
    return this.#epochs.size;
  }

  /** Returns the global sessions that exist as of transaction `zxid`. */
  getSessions(zxid: bigint): Set<bigint> {
    const ids = new Set<bigint>();
    for (const txn of this.#sessionTxns) {
      if (txn.zxid > zxid) break;
      if (txn.isCreate) ids.add(txn.id);
      else ids.delete(txn.id);
    }
    return ids;
  }

  getProposal(zxid: bigint): Proposal | null {
    return this.#proposals.get(zxid) ?? null;
  }

  /**
   * Returns whether the zxid identifies a committed transaction or the start of an established epoch. Clients
   * may see only such zxids.
   */
  isCommitted(zxid: bigint): boolean {
    if (getCounter(zxid) === 0) return zxid === 0n || this.#epochs.has(getEpoch(zxid));
    return (this.getProposal(zxid)?.outcome ?? null) !== null;
  }

  /**
   * Called when a leader is established, that is, a quorum has synced with it. `lastZxid` is the leader's
   * newest transaction.
   */
  onEstablished(sid: bigint, epoch: number, lastZxid: bigint): void {
    const existingEpoch = this.#epochs.get(epoch);
    if (existingEpoch !== undefined)
      return this.#reporter.reportDataLoss(
        `servers ${existingEpoch.sid} and ${sid} both became leader of epoch ${epoch}`,
      );
    this.commit(sid, lastZxid);
    const previousZxid = this.getLastTxnZxid(lastZxid);
    // Check only the leader of the newest epoch. Late ACKs can establish the leader of an older epoch, but
    // that leader cannot commit anything.
    if (epoch > this.newestEpoch && previousZxid !== this.lastZxid)
      this.#reporter.reportDataLoss(
        `server ${sid} became leader at zxid ${toHex(lastZxid)}, but ${toHex(this.lastZxid)} is committed`,
      );
    this.#epochs.set(epoch, { sid, previousZxid });
    this.newestEpoch = Math.max(this.newestEpoch, epoch);
  }

  onProposed(proposal: Proposal): void {
    if (this.#proposals.has(proposal.zxid))
      this.#reporter.reportDataLoss(`zxid ${toHex(proposal.zxid)} was proposed twice`);
    this.#proposals.set(proposal.zxid, proposal);
  }

  /** Called when a server applies a transaction, which may be uncommitted. */
  onApplied(sid: bigint, zxid: bigint, data: Uint8Array): void {
    const proposedData = this.getProposal(zxid)?.data;
    if (proposedData === undefined || Buffer.compare(proposedData, data) !== 0)
      this.#reporter.reportViolation(
        `server ${sid} applied transaction ${toHex(zxid)}, which no leader proposed`,
      );
  }

  /** Checks that a server applies transactions in the order in which they were proposed, without gaps. */
  checkNoGap(sid: bigint, previousZxid: bigint, zxid: bigint): void {
    if (zxid > previousZxid && this.getLastTxnZxid(zxid - 1n) !== previousZxid)
      this.#reporter.reportDataLoss(
        `server ${sid} skipped transactions between ${toHex(previousZxid)} and ${toHex(zxid)}`,
      );
  }

  /** Records that server `sid` treats `zxid` and all earlier transactions as committed. */
  commit(sid: bigint, zxid: bigint): void {
    const uncommittedProposals: Proposal[] = [];
    let currentZxid = this.getLastTxnZxid(zxid);
    for (; !this.isCommitted(currentZxid); currentZxid = this.getLastTxnZxid(currentZxid - 1n)) {
      const proposal = this.getProposal(currentZxid);
      if (proposal === null)
        return this.#reporter.reportDataLoss(
          `server ${sid} committed unknown transaction ${toHex(currentZxid)}`,
        );
      uncommittedProposals.push(proposal);
    }
    if (uncommittedProposals.length === 0) return;
    if (currentZxid !== this.lastZxid || getEpoch(zxid) < this.newestEpoch)
      return this.#reporter.reportDataLoss(
        `server ${sid} committed ${toHex(zxid)}, which forks the history at ${toHex(currentZxid)}; the last ` +
          `committed zxid is ${toHex(this.lastZxid)} and the latest established epoch is ` +
          `${this.newestEpoch}`,
      );
    for (const proposal of uncommittedProposals.reverse()) this.#append(proposal);
  }

  /**
   * If `zxid` marks the start of an epoch, returns the zxid of the last transaction before that epoch.
   * Otherwise returns `zxid`.
   */
  getLastTxnZxid(zxid: bigint): bigint {
    if (zxid <= 0n) return 0n;
    return getCounter(zxid) === 0 ? (this.#epochs.get(getEpoch(zxid))?.previousZxid ?? zxid) : zxid;
  }

  #append(proposal: Proposal): void {
    const { zxid, request } = proposal;
    const { header, op } = LoggedTxn.decode(proposal.data);
    this.lastZxid = zxid;
    if (!request.isFromClient || !writeOpCodes.has(request.type)) {
      proposal.outcome =
        op.type === OpCode.error ? { ...successOutcome, err: op.record.err } : successOutcome;
      return this.#applyServerTxn(proposal, header.clientId, op);
    }
    const outcome = executeWrite(this.tree, request, zxid, op, this.#shouldCheckAcls);
    proposal.outcome = outcome;
    if (outcome.violation !== null) this.#reporter.reportViolation(`${toHex(zxid)}: ${outcome.violation}`);
    if (outcome.err !== 0) return;
    this.#listener.onWrite(proposal);
    const isNewEphemeral = (path: string): boolean => {
      const znode = this.tree.get(path);
      return znode?.czxid === zxid && znode.kind === "ephemeral";
    };
    if (!this.liveSessions.has(request.sessionId) && outcome.paths.some(isNewEphemeral))
      this.#reporter.reportViolation(
        `transaction ${toHex(zxid)} created an ephemeral znode for an inactive session`,
      );
  }

  #applyServerTxn(proposal: Proposal, sessionId: bigint, op: TxnOp): void {
    const { tree } = this;
    const { zxid } = proposal;
    if (op.type === OpCode.createSession || op.type === OpCode.closeSession)
      this.#sessionTxns.push({ zxid, id: sessionId, isCreate: op.type === OpCode.createSession });
    if (op.type === OpCode.createSession) {
      this.liveSessions.add(sessionId);
      this.closedSessions.delete(sessionId);
    } else if (op.type === OpCode.closeSession)
      this.#closeSession(sessionId, tree.getEphemerals(sessionId), proposal);
    else if (op.type === OpCode.deleteContainer) {
      const path = op.record.path ?? "";
      const znode = tree.get(path);
      if (znode === null || znode.numChildren > 0 || (znode.kind !== "container" && znode.kind !== "ttl"))
        this.#reporter.reportDataLoss(
          `transaction ${toHex(zxid)} deleted ${path}, which is not an empty container or TTL znode`,
        );
      tree.delete(path, zxid);
    } else if (op.type === OpCode.multi) {
      const paths = op.record.flatMap((subOp) =>
        subOp.type === OpCode.delete ? [subOp.record.path ?? ""] : [],
      );
      this.#closeSession(tree.get(paths[0])?.owner ?? 0n, paths, proposal);
      this.#reporter.recordCase("sessions closed in several transactions");
    }
  }

  #closeSession(sessionId: bigint, paths: readonly string[], proposal: Proposal): void {
    this.liveSessions.delete(sessionId);
    if (!this.closedSessions.has(sessionId))
      this.closedSessions.set(sessionId, {
        proposedMs: proposal.proposedMs,
        hadEphemerals: paths.length > 0,
      });
    const czxids = paths.map((path) => this.tree.get(path)?.czxid ?? 0n);
    for (const path of paths) {
      if (this.tree.get(path)?.owner !== sessionId)
        this.#reporter.reportViolation(
          `transaction ${toHex(proposal.zxid)} deleted ${path}, which the closed session does not own`,
        );
      this.tree.delete(path, proposal.zxid);
    }
    if (paths.length > 0) this.#listener.onEphemeralsRemoved(sessionId, czxids, proposal);
  }
}
