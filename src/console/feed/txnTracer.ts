import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import type { CommittedTxn, TxnListener } from "../../core/requests/telemetry/hooks.ts";
import type { TxnOp } from "../../core/requests/writes/txnOp.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import { monotonicMs, wallMs } from "../../node/realTime.ts";
import { getLearnerId, type SessionHistory } from "../../server/runtime/sessionHistory.ts";
import type { ServerClock } from "../../server/runtime/time/clock.ts";
import type { Quantiles, TxnCause, TxnStep, TxnType } from "../messages/feed.ts";
import { DurationReservoir } from "./metricsSampler.ts";
import { getPathAcls, type PathAcls } from "./pathAcls.ts";

/** Maximum number of transactions traced per second. The rest are only counted. */
const maxTracedPerSecond = 20;
/** Maximum number of operations displayed for a multi. */
export const maxMultiOps = 10;
/** A transaction still uncommitted after this long is reported without waiting for the commit. */
const slowTxnThresholdMs = 1000;
/** Minimum age of a transaction before it is reported, so that late acks are included. */
const ackGracePeriodMs = 100;
/**
 * Maximum number of concurrent traces. Also limits the number of deleted znodes whose ACLs are retained until
 * the commit.
 */
const maxActiveTraces = 100;

/** An operation's path and the ACLs that determine who may see it. */
export interface TracedOp {
  readonly type: TxnType;
  readonly path: string | null;
  /** Null if the path is hidden from everyone. */
  readonly acls: PathAcls | null;
}

/** A sampled transaction and the timing of its proposal, acks and commit. */
export interface TracedTxn {
  readonly zxid: bigint;
  readonly at: number;
  readonly startMs: number;
  readonly bytes: number;
  readonly steps: TxnStep[];
  /** Empty until the transaction is committed. */
  parts: readonly TracedOp[];
  type: TxnType;
  session: bigint;
  /** The member whose client sent the request. Null if this server cannot determine it. */
  via: number | null;
  /** Null if a client sent the request. */
  cause: TxnCause | null;
  isCommitted: boolean;
  /** Whether the transaction was already reported as slow, before its commit. */
  isReported: boolean;
}

/** A cached clock that does not advance while `ZooKeeperServer` handles one input. */
type TracerClock = Pick<ServerClock, "exactMs" | "monotonicMs">;

const txnTypeByOpCode = new Map<number, TxnType>([
  [OpCode.create, "create"],
  [OpCode.create2, "create"],
  [OpCode.createContainer, "createContainer"],
  [OpCode.createTTL, "createTTL"],
  [OpCode.delete, "delete"],
  [OpCode.deleteContainer, "delete"],
  [OpCode.setData, "setData"],
  [OpCode.setACL, "setACL"],
  [OpCode.check, "check"],
  [OpCode.multi, "multi"],
  [OpCode.reconfig, "reconfig"],
  [OpCode.createSession, "createSession"],
  [OpCode.closeSession, "closeSession"],
]);

/** Returns the name for the type code in a transaction header. */
export function getTxnType(opCode: number): TxnType {
  return txnTypeByOpCode.get(opCode) ?? "error";
}

/**
 * Returns the ID of the learner that owns a session, or null if this server owns the session or the owner is
 * unknown.
 */
export function getSessionLearnerId(sessionId: bigint, { sessions }: ZooKeeperServer): number | null {
  return getLearnerId(sessions.get(sessionId)?.owner ?? null);
}

/** Returns why the leader started a transaction itself, or null if a client requested it. */
export function getTxnCause(opCode: number, isExpiry: () => boolean): TxnCause | null {
  if (opCode === OpCode.deleteContainer) return "cleanup";
  return opCode === OpCode.closeSession && isExpiry() ? "expiry" : null;
}

/**
 * Traces a sample of transactions from proposal to commit, counts the rest, and measures write latency. The
 * tracer is called for every write, so an untraced write must cost only a few comparisons and no allocation.
 */
export class TxnTracer implements TxnListener {
  readonly #getCore: () => ZooKeeperServer | null;
  readonly #serverId: number;
  readonly #getLeaderId: () => number;
  readonly #clock: TracerClock;
  readonly #sessionHistory: Pick<SessionHistory, "isExpiry">;
  readonly #ownSid: bigint;
  /** Keyed by zxid, oldest first. */
  readonly #tracesByZxid = new Map<bigint, TracedTxn>();
  /** Number of traced transactions that are not yet committed. */
  #uncommittedCount = 0;
  /** Servers that have acknowledged all traced transactions. */
  readonly #upToDateSids = new Set<bigint | null>();
  /**
   * The transaction being timed from proposal to local fsync. One transaction at a time is always timed,
   * regardless of sampling, so that every disk stall is detected.
   */
  #probeZxid: bigint | null = null;
  #probeStartMs = 0;
  #maxWriteLatencyMs = 0;
  #completedTxns: TracedTxn[] = [];
  /**
   * Traced transactions that were still uncommitted when the server stopped leading, following or observing.
   */
  #abandonedTxns: TracedTxn[] = [];
  #deletedAclsByPath = new Map<string, PathAcls | null>();
  #tracedThisSecond = 0;
  #committedThisSecond = 0;
  #tracedCommitCount = 0;
  /** Latencies of writes from this server's own clients. */
  #writeLatenciesMs: number[] = [];
  #localWritesThisSecond = 0;
  readonly #fsyncDurations = new DurationReservoir();

  /**
   * @param getCore Returns the active `ZooKeeperServer`, or null while the server is not serving requests.
   * @param getLeaderId Returns the server ID of the current leader.
   */
  constructor(
    getCore: () => ZooKeeperServer | null,
    serverId: number,
    getLeaderId: () => number,
    clock: TracerClock,
    sessionHistory: Pick<SessionHistory, "isExpiry">,
  ) {
    this.#sessionHistory = sessionHistory;
    this.#clock = clock;
    this.#ownSid = BigInt(serverId);
    this.#getCore = getCore;
    this.#serverId = serverId;
    this.#getLeaderId = getLeaderId;
  }

  /** Whether any transaction was committed in the current second or is still being traced. */
  get isBusy(): boolean {
    return this.#committedThisSecond > 0 || this.#tracesByZxid.size > 0;
  }

  /** Committed transactions that `drainReadyTxns` has not returned yet. */
  get completedTxns(): readonly TracedTxn[] {
    return this.#completedTxns;
  }

  onPropose(zxid: bigint, sizeBytes: number): void {
    if (this.#probeZxid === null) {
      this.#probeZxid = zxid;
      this.#probeStartMs = this.#clock.exactMs;
    }
    if (this.#tracedThisSecond < maxTracedPerSecond && this.#tracesByZxid.size < maxActiveTraces)
      this.#startTrace(zxid, sizeBytes);
  }

  #startTrace(zxid: bigint, sizeBytes: number): void {
    this.#tracedThisSecond++;
    this.#uncommittedCount++;
    this.#upToDateSids.clear();
    this.#tracesByZxid.set(zxid, {
      zxid,
      at: wallMs(),
      startMs: monotonicMs(),
      bytes: sizeBytes,
      steps: [{ step: "proposal", id: this.#getLeaderId(), afterMs: 0 }],
      parts: [],
      type: "unknown",
      session: 0n,
      via: null,
      cause: null,
      isCommitted: false,
      isReported: false,
    });
  }

  onAck(sid: bigint | null, zxid: bigint): void {
    if (this.#probeZxid !== null && (sid === null || sid === this.#ownSid) && zxid >= this.#probeZxid) {
      this.#fsyncDurations.updateMax(this.#clock.exactMs - this.#probeStartMs);
      this.#probeZxid = null;
    }
    if (this.#tracesByZxid.size > 0 && !this.#upToDateSids.has(sid)) this.#recordAck(sid, zxid);
  }

  #recordAck(sid: bigint | null, zxid: bigint): void {
    const serverId = sid === null ? this.#serverId : Number(sid);
    for (const txn of this.#tracesByZxid.values()) {
      if (txn.zxid > zxid) return;
      if (txn.steps.some(({ step, id: stepId }) => step === "ack" && stepId === serverId)) continue;
      const afterMs = getElapsedMs(txn.startMs);
      txn.steps.push({ step: "ack", id: serverId, afterMs });
      if (serverId === this.#serverId) this.#fsyncDurations.add(afterMs);
    }
    this.#upToDateSids.add(sid);
  }

  onDelete(path: string, acl: readonly ACL[]): void {
    if (this.#uncommittedCount > 0 && this.#deletedAclsByPath.size < maxActiveTraces)
      this.#deletedAclsByPath.set(path, getPathAcls(this.#getCore()?.tree, path, acl));
  }

  onCommit(txn: CommittedTxn): void {
    this.#committedThisSecond++;
    if (txn.connection !== null) {
      this.#localWritesThisSecond++;
      const waitMs = this.#clock.monotonicMs - txn.receivedMs;
      if (waitMs > this.#maxWriteLatencyMs) this.#maxWriteLatencyMs = waitMs;
    }
    if (this.#uncommittedCount > 0) this.#recordCommit(txn);
  }

  #recordCommit({ zxid, clientId, cxid, op, connection, receivedMs }: CommittedTxn): void {
    const txn = this.#tracesByZxid.get(zxid);
    if (txn !== undefined && !txn.isCommitted) {
      const afterMs = getElapsedMs(txn.startMs);
      txn.steps.push({ step: "commit", id: this.#getLeaderId(), afterMs });
      txn.isCommitted = true;
      this.#uncommittedCount--;
      txn.session = clientId;
      txn.cause = getTxnCause(op.type, () => this.#sessionHistory.isExpiry(clientId, cxid));
      if (txn.cause === null) txn.via = connection === null ? this.#getLearnerId(clientId) : this.#serverId;
      txn.type = getTxnType(op.type);
      txn.parts = this.#toTracedOps(op);
      this.#tracedCommitCount++;
      this.#completedTxns.push(txn);
      if (connection !== null)
        this.#writeLatenciesMs.push(estimateWriteLatency(afterMs, this.#clock.monotonicMs - receivedMs));
    }
    if (this.#deletedAclsByPath.size > 0) this.#deletedAclsByPath = new Map();
  }

  #getLearnerId(sessionId: bigint): number | null {
    const core = this.#getCore();
    return core === null ? null : getSessionLearnerId(sessionId, core);
  }

  #toTracedOps(op: TxnOp): TracedOp[] {
    const ops = op.type === OpCode.multi ? op.record.slice(0, maxMultiOps) : [op];
    return ops.map((subOp) => {
      const type = getTxnType(subOp.type);
      const path = subOp.record !== null && "path" in subOp.record ? subOp.record.path : null;
      const acls = path === null ? null : this.#getAcls(path);
      // Omit a path that no console may see, to save memory: a path can be up to `jute.maxbuffer` bytes long.
      return { type, path: acls === null ? null : path, acls };
    });
  }

  /**
   * Combines the old and current ACLs, because the same transaction may have deleted and recreated the znode.
   */
  #getAcls(path: string): PathAcls | null {
    const tree = this.#getCore()?.tree;
    const currentAcls = getPathAcls(tree, path);
    const deletedAcls = this.#deletedAclsByPath.get(path);
    // Hide a znode that the transaction may have deleted after the limit of recorded deletions.
    const isRecordIncomplete = this.#deletedAclsByPath.size >= maxActiveTraces;
    if (deletedAcls === undefined && isRecordIncomplete && tree?.find(path) === noNode) return null;
    if (deletedAcls === undefined || currentAcls === null) return currentAcls;
    return deletedAcls === null ? null : [...deletedAcls, ...currentAcls];
  }

  /** Returns the transactions that have become ready to display since the last call. */
  drainReadyTxns(): readonly TracedTxn[] {
    const nowMs = monotonicMs();
    const slowTxns = Array.from(this.#tracesByZxid.values()).filter(
      ({ isCommitted, isReported, startMs }) =>
        !isCommitted && !isReported && nowMs - startMs >= slowTxnThresholdMs,
    );
    for (const txn of slowTxns) txn.isReported = true;
    // Wait briefly for the acks of slower members, which arrive after the commit.
    const readyTxns = this.#completedTxns.filter((txn) => nowMs - txn.startMs >= ackGracePeriodMs);
    this.#completedTxns = this.#completedTxns.filter((txn) => !readyTxns.includes(txn));
    for (const { zxid } of readyTxns) this.#tracesByZxid.delete(zxid);
    const abandonedTxns = this.#abandonedTxns;
    this.#abandonedTxns = [];
    return [...readyTxns, ...slowTxns, ...abandonedTxns];
  }

  /**
   * Ends the current one-second interval. Returns its number of untraced transactions and its fsync
   * durations.
   *
   * @param latencyReservoir Receives the write latencies, each weighted by its share of all writes.
   */
  finishInterval(latencyReservoir: DurationReservoir): {
    readonly untracedCount: number;
    readonly fsyncMs: Quantiles | null;
  } {
    const untracedCount = this.#committedThisSecond - this.#tracedCommitCount;
    for (const latencyMs of this.#writeLatenciesMs)
      latencyReservoir.add(latencyMs, this.#localWritesThisSecond / this.#writeLatenciesMs.length);
    // `#maxWriteLatencyMs` has millisecond resolution, so ignore a value of 1: the true latency may be near
    // zero.
    if (this.#maxWriteLatencyMs > 1) latencyReservoir.updateMax(this.#maxWriteLatencyMs);
    this.#maxWriteLatencyMs = 0;
    this.#tracedThisSecond =
      this.#committedThisSecond =
      this.#tracedCommitCount =
      this.#localWritesThisSecond =
        0;
    this.#writeLatenciesMs = [];
    return { untracedCount, fsyncMs: this.#fsyncDurations.drainQuantiles() };
  }

  /**
   * Called when the server stops leading, following or observing. Queues uncommitted transactions for display
   * in their last known state, because their outcome will never be reported.
   */
  onRoleEnd(): void {
    for (const txn of this.#tracesByZxid.values()) {
      if (txn.isCommitted) continue;
      this.#tracesByZxid.delete(txn.zxid);
      if (!txn.isReported) this.#abandonedTxns.push(txn);
    }
    this.#uncommittedCount = 0;
    this.#probeZxid = null;
  }
}

/**
 * Estimates the latency of a write. `requestLatencyMs` is more accurate on a follower, which receives the
 * proposal late, but has only millisecond resolution. It is used only if it exceeds `commitLatencyMs` by more
 * than 1 ms.
 */
function estimateWriteLatency(commitLatencyMs: number, requestLatencyMs: number): number {
  return requestLatencyMs - commitLatencyMs > 1 ? requestLatencyMs : commitLatencyMs;
}

function getElapsedMs(startMs: number): number {
  return Math.round((monotonicMs() - startMs) * 1000) / 1000;
}
