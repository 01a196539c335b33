import { counterOf, epochOf } from "../../../../protocol/longs.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { LoggedTxn, type TxnOp } from "../../../../protocol/records/txnBody.ts";
import { ReferenceTree } from "./referenceTree.ts";
import { hex, type Verdicts } from "./verdicts.ts";
import { executeWrite, writeTypes, type WriteOutcome, type WriteRequest } from "./writeRules.ts";

/** A transaction that a leader has proposed. */
export interface Proposal {
  readonly zxid: bigint;
  readonly leaderSid: bigint;
  readonly proposedMs: number;
  readonly data: Uint8Array;
  /** The request from which the leader created the transaction. */
  readonly request: WriteRequest;
  /** Null until the proposal is committed. */
  outcome: WriteOutcome | null;
  /** Whether a client has received the outcome in a reply. */
  isAnswered: boolean;
}

/** Receives the committed history. */
export interface HistoryListener {
  /** Called when a client write takes effect. */
  onWrite(proposal: Proposal): void;
  /** Called when the ensemble deletes ephemeral znodes of a closed or expired session. */
  onEphemeralsRemoved(sessionId: bigint, proposal: Proposal): void;
}

const plainOutcome: WriteOutcome = { err: 0, paths: [], contradiction: null };

/**
 * The global history of committed transactions. A transaction counts as committed once a serving member
 * applies it or a leader that has it becomes established. Every commit must extend the history, so a lost
 * write or a split brain is detected as soon as it occurs.
 */
export class History {
  readonly tree = new ReferenceTree();
  /** The newest committed transaction. */
  lastZxid = 0n;
  /** The newest epoch with an established leader. */
  newestEpoch = 0;
  /** Global sessions whose creation is committed and that have not started closing. */
  readonly liveSessions = new Set<bigint>();
  /**
   * Sessions that are closed or whose first batch of ephemeral znodes has been deleted in a multi-step close.
   */
  readonly endedSessions = new Set<bigint>();
  readonly #proposals = new Map<bigint, Proposal>();
  /** The leader of each epoch and the last transaction before that epoch. */
  readonly #epochs = new Map<number, { readonly sid: bigint; readonly previousZxid: bigint }>();
  readonly #verdicts: Verdicts;
  readonly #listener: HistoryListener;
  readonly #checksAcls: boolean;

  constructor(verdicts: Verdicts, listener: HistoryListener, checksAcls: boolean) {
    this.#verdicts = verdicts;
    this.#listener = listener;
    this.#checksAcls = checksAcls;
  }

  get epochCount(): number {
    return this.#epochs.size;
  }

  get newestLeaderSid(): bigint | null {
    return this.#epochs.get(this.newestEpoch)?.sid ?? null;
  }

  proposal(zxid: bigint): Proposal | null {
    return this.#proposals.get(zxid) ?? null;
  }

  /**
   * Returns whether a client may see this zxid, which must identify a committed transaction or the start of
   * an established epoch.
   */
  isCommitted(zxid: bigint): boolean {
    if (counterOf(zxid) === 0) return zxid === 0n || this.#epochs.has(epochOf(zxid));
    return (this.proposal(zxid)?.outcome ?? null) !== null;
  }

  /** Called when a quorum follows this leader. `lastZxid` is the leader's newest transaction. */
  onEstablished(sid: bigint, epoch: number, lastZxid: bigint): void {
    const known = this.#epochs.get(epoch);
    if (known !== undefined)
      return this.#verdicts.lostData(`servers ${known.sid} and ${sid} both lead epoch ${epoch}`);
    this.commit(sid, lastZxid);
    const previousZxid = this.#lastTxnAt(lastZxid);
    // Acknowledgments for an older epoch may arrive late, but the leader of that epoch cannot commit
    // anything.
    if (epoch > this.newestEpoch && previousZxid !== this.lastZxid)
      this.#verdicts.lostData(
        `server ${sid} leads at ${hex(lastZxid)}, but ${hex(this.lastZxid)} is committed`,
      );
    this.#epochs.set(epoch, { sid, previousZxid });
    this.newestEpoch = Math.max(this.newestEpoch, epoch);
  }

  onProposed(proposal: Proposal): void {
    if (this.#proposals.has(proposal.zxid))
      this.#verdicts.lostData(`${hex(proposal.zxid)} is proposed twice`);
    this.#proposals.set(proposal.zxid, proposal);
  }

  /** Called when a server applies a transaction, which may be uncommitted. */
  onApplied(sid: bigint, zxid: bigint, data: Uint8Array): void {
    const proposed = this.proposal(zxid)?.data;
    if (proposed === undefined || Buffer.compare(proposed, data) !== 0)
      this.#verdicts.violated(`server ${sid} has a transaction ${hex(zxid)} that no leader has proposed`);
  }

  /** Checks that a server applies transactions in the order in which they were proposed, without gaps. */
  checkSuccession(sid: bigint, previousZxid: bigint, zxid: bigint): void {
    if (zxid > previousZxid && this.#lastTxnAt(zxid - 1n) !== previousZxid)
      this.#verdicts.lostData(`server ${sid} applies ${hex(zxid)} directly after ${hex(previousZxid)}`);
  }

  /** Records that server `sid` treats `zxid` and all earlier transactions as committed. */
  commit(sid: bigint, zxid: bigint): void {
    const chain: Proposal[] = [];
    let at = this.#lastTxnAt(zxid);
    for (; !this.isCommitted(at); at = this.#lastTxnAt(at - 1n)) {
      const proposal = this.proposal(at);
      if (proposal === null) return this.#verdicts.lostData(`server ${sid} commits the unknown ${hex(at)}`);
      chain.push(proposal);
    }
    if (chain.length === 0) return;
    if (at !== this.lastZxid || epochOf(zxid) < this.newestEpoch)
      return this.#verdicts.lostData(
        `server ${sid} commits ${hex(zxid)}, which forks the history at ${hex(at)}; ` +
          `${hex(this.lastZxid)} is committed, and epoch ${this.newestEpoch} has a leader`,
      );
    for (const proposal of chain.reverse()) this.#append(proposal);
  }

  /** Returns `zxid`, or the last transaction before it if it is the start of an epoch. */
  #lastTxnAt(zxid: bigint): bigint {
    if (zxid <= 0n) return 0n;
    return counterOf(zxid) === 0 ? (this.#epochs.get(epochOf(zxid))?.previousZxid ?? zxid) : zxid;
  }

  #append(proposal: Proposal): void {
    const { zxid, request } = proposal;
    const { header, op } = LoggedTxn.decode(proposal.data);
    this.lastZxid = zxid;
    if (!request.fromClient || !writeTypes.has(request.type)) {
      proposal.outcome = op.type === OpCode.error ? { ...plainOutcome, err: op.record.err } : plainOutcome;
      return this.#applyServerTxn(proposal, header.clientId, op);
    }
    const outcome = executeWrite(this.tree, request, zxid, op, this.#checksAcls);
    proposal.outcome = outcome;
    if (outcome.contradiction !== null) this.#verdicts.violated(`${hex(zxid)}: ${outcome.contradiction}`);
    if (outcome.err !== 0) return;
    this.#listener.onWrite(proposal);
    const createsEphemeral = (path: string): boolean => {
      const znode = this.tree.get(path);
      return znode?.czxid === zxid && znode.kind === "ephemeral";
    };
    if (!this.liveSessions.has(request.sessionId) && outcome.paths.some(createsEphemeral))
      this.#verdicts.violated(`${hex(zxid)} creates an ephemeral znode for a session that is not alive`);
  }

  #applyServerTxn(proposal: Proposal, sessionId: bigint, op: TxnOp): void {
    const { tree } = this;
    const { zxid } = proposal;
    if (op.type === OpCode.createSession) {
      this.liveSessions.add(sessionId);
      this.endedSessions.delete(sessionId);
    } else if (op.type === OpCode.closeSession)
      this.#endSession(sessionId, tree.ephemeralsOf(sessionId), proposal);
    else if (op.type === OpCode.deleteContainer) {
      const path = op.record.path ?? "";
      const znode = tree.get(path);
      if (znode === null || znode.numChildren > 0 || (znode.kind !== "container" && znode.kind !== "ttl"))
        this.#verdicts.lostData(
          `${hex(zxid)} removes ${path}, which is no empty container or TTL znode`,
          true,
        );
      tree.delete(path, zxid);
    } else if (op.type === OpCode.multi) {
      const paths = op.record.flatMap((each) =>
        each.type === OpCode.delete ? [each.record.path ?? ""] : [],
      );
      this.#endSession(tree.get(paths[0])?.owner ?? 0n, paths, proposal);
      this.#verdicts.met("sessions closed in several transactions");
    }
  }

  #endSession(sessionId: bigint, paths: readonly string[], proposal: Proposal): void {
    this.liveSessions.delete(sessionId);
    this.endedSessions.add(sessionId);
    for (const path of paths) {
      if (this.tree.get(path)?.owner !== sessionId)
        this.#verdicts.violated(
          `${hex(proposal.zxid)} removes ${path}, which the closed session does not own`,
        );
      this.tree.delete(path, proposal.zxid);
    }
    if (paths.length > 0) this.#listener.onEphemeralsRemoved(sessionId, proposal);
  }
}
