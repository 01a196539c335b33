import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { LoggedTxn, type TxnOp } from "../../../../protocol/records/txnCodec.ts";
import { getCounter, getEpoch } from "../../../../protocol/zxidAndHex.ts";
import type { Settings } from "../settings.ts";
import { findCleanupProblem } from "./cleanupCheck.ts";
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
  readonly isExpiry: boolean;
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
  /** The committed createSession and closeSession transactions, oldest first. A close has no timeout. */
  readonly #sessionTxns: { readonly zxid: bigint; readonly id: bigint; readonly timeoutMs: number | null }[] =
    [];
  readonly #proposals = new Map<bigint, Proposal>();
  /** The leader of each epoch and the last transaction before that epoch. */
  readonly #epochs = new Map<number, { readonly sid: bigint; readonly previousZxid: bigint }>();
  readonly #reporter: ViolationReporter;
  readonly #listener: HistoryListener;
  readonly #settings: Settings["server"];

  constructor(reporter: ViolationReporter, listener: HistoryListener, settings: Settings["server"]) {
    this.#reporter = reporter;
    this.#listener = listener;
    this.#settings = settings;
  }

  get epochCount(): number {
    return this.#epochs.size;
  }

  /** Returns the timeout of each global session that exists as of transaction `zxid`. */
  getSessions(zxid: bigint): Map<bigint, number> {
    const timeouts = new Map<bigint, number>();
    for (const txn of this.#sessionTxns) {
      if (txn.zxid > zxid) break;
      if (txn.timeoutMs === null) timeouts.delete(txn.id);
      else timeouts.set(txn.id, txn.timeoutMs);
    }
    return timeouts;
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
    if (header.zxid !== zxid || header.clientId !== request.sessionId)
      this.#reporter.reportViolation(`transaction ${toHex(zxid)} has the wrong header`);
    if (!request.isFromClient || !writeOpCodes.has(request.type)) {
      proposal.outcome =
        op.type === OpCode.error ? { ...successOutcome, err: op.record.err } : successOutcome;
      if (request.type === OpCode.deleteContainer) this.#checkCleanup(proposal, proposal.outcome.err);
      return this.#applyServerTxn(proposal, header.clientId, op);
    }
    const { state } = request;
    const pendingPaths = this.tree.listChangedPaths(state?.appliedZxid ?? zxid, zxid);
    const outcome = executeWrite({ tree: this.tree, options: this.#settings.prep, state }, request, zxid, op);
    if (outcome.paths.some((path) => pendingPaths.has(path)))
      this.#reporter.recordCase(
        outcome.err === 0 ? "writes to pending znodes" : "rollbacks of pending znodes",
      );
    if (outcome.err === ErrorCode.QUOTAEXCEEDED && state?.isMemoryLow === false)
      this.#reporter.recordCase("writes over a quota");
    proposal.outcome = outcome;
    if (outcome.violation !== null) this.#reporter.reportViolation(`${toHex(zxid)}: ${outcome.violation}`);
    if (outcome.err !== 0) return;
    this.#listener.onWrite(proposal);
    const isNewEphemeral = (path: string): boolean => {
      const znode = this.tree.get(path);
      return znode?.czxid === zxid && znode.kind === "ephemeral";
    };
    if (this.liveSessions.has(request.sessionId) || outcome.paths.length === 0) return;
    // A leader does not know the local sessions of other servers, but they cannot own znodes.
    if (!this.#settings.localSessionsEnabled || outcome.paths.some(isNewEphemeral))
      this.#reporter.reportViolation(`transaction ${toHex(zxid)} is a write of an inactive session`);
  }

  #applyServerTxn(proposal: Proposal, sessionId: bigint, op: TxnOp): void {
    const { tree } = this;
    const { zxid } = proposal;
    if (op.type === OpCode.createSession) {
      const timeoutMs = new JuteReader(proposal.request.body).readInt();
      this.#sessionTxns.push({ zxid, id: sessionId, timeoutMs });
      this.liveSessions.add(sessionId);
      this.closedSessions.delete(sessionId);
    } else if (op.type === OpCode.closeSession) {
      const paths = tree.getEphemerals(sessionId);
      this.#sessionTxns.push({ zxid, id: sessionId, timeoutMs: null });
      this.#checkClosedPaths(proposal, paths, op.record?.paths2Delete ?? null);
      this.#closeSession(sessionId, paths, proposal);
    } else if (op.type === OpCode.deleteContainer) {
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

  #checkCleanup({ zxid, request: { body, state, isFromClient } }: Proposal, err: number): void {
    if (state === undefined || isFromClient) return;
    const path = new JuteReader(body).readString() ?? "";
    const canDeleteUnused = this.#settings.containerMaxNeverUsedMs !== 0;
    const { appliedZxid } = state;
    const problem = findCleanupProblem({ znode: this.tree.get(path), err, appliedZxid, canDeleteUnused });
    if (err === ErrorCode.NOTEMPTY) this.#reporter.recordCase("cleanups of refilled znodes");
    if (err === ErrorCode.NONODE) this.#reporter.recordCase("cleanups of deleted znodes");
    if (problem !== null) this.#reporter.reportDataLoss(`${toHex(zxid)}: the cleanup of ${path} ${problem}`);
  }

  /** A closeSession lists exactly the session's ephemeral znodes, unless the list is disabled or too long. */
  #checkClosedPaths(
    { zxid, request }: Proposal,
    paths: readonly string[],
    loggedPaths: readonly (string | null)[] | null,
  ): void {
    const appliedPaths = this.tree.getEphemerals(request.sessionId, request.state?.appliedZxid ?? null);
    if (appliedPaths.join() !== paths.join())
      this.#reporter.recordCase("closes with pending ephemeral znodes");
    const bytes = paths.reduce((sum, path) => sum + 4 + Buffer.byteLength(path), 0);
    if (loggedPaths === null || bytes > this.#settings.prep.maxTxnBytes) return;
    if (loggedPaths.map(String).sort().join() !== paths.toSorted().join())
      this.#reporter.reportViolation(
        `transaction ${toHex(zxid)} lists [${loggedPaths.join()}], but the session owns [${paths.join()}]`,
      );
  }

  #closeSession(sessionId: bigint, paths: readonly string[], proposal: Proposal): void {
    this.liveSessions.delete(sessionId);
    if (!this.closedSessions.has(sessionId))
      this.closedSessions.set(sessionId, {
        proposedMs: proposal.proposedMs,
        hadEphemerals: paths.length > 0,
        isExpiry: !proposal.request.isFromClient,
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
