import type { ACL } from "../../../protocol/records/client.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { Quantiles, TxnStep, TxnType } from "../../core/stats/feedForm.ts";
import type { CommittedTxn, TxnTap } from "../../core/server/telemetry/taps.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { TxnOp } from "../../core/writes/txnOp.ts";
import { steadyMs, wallMs } from "../../node/realTime.ts";
import type { ServerClock } from "../time/serverClock.ts";
import { PathAclReader, type PathAcls } from "./pathAcls.ts";
import { TimeSample } from "./figures.ts";

/** Maximum number of transactions displayed per second. The rest are only counted. */
const shownMax = 20;
/** Maximum number of operations displayed for a multi. */
export const partsMax = 10;
/** A transaction that takes longer than this is displayed before it is committed. */
const patienceMs = 1000;
/** Minimum age of a transaction before it is displayed. */
const lastAcksMs = 100;
/**
 * Maximum number of transactions traced at a time, and of deleted znodes whose ACLs are retained until the
 * commit.
 */
const followedMax = 100;

/** An operation's path and the ACLs that determine who may see it. */
export interface TxnPart {
  readonly type: TxnType;
  readonly path: string | null;
  /** Null if the path is hidden from everyone. */
  readonly acls: PathAcls | null;
}

/** A traced transaction. */
export interface WatchedTxn {
  readonly zxid: bigint;
  readonly at: number;
  readonly startMs: number;
  readonly bytes: number;
  readonly steps: TxnStep[];
  /** Empty until the transaction is committed. */
  parts: readonly TxnPart[];
  type: TxnType;
  session: bigint;
  /** The member whose client sent the request. Null if this server cannot determine it. */
  via: number | null;
  isCommitted: boolean;
  /** Whether the transaction was displayed before its commit. */
  isTold: boolean;
}

/** A clock that does not advance while the core handles one input. */
type WatchClock = Pick<ServerClock, "exactMs" | "monotonicMs">;

const typeByCode = new Map<number, TxnType>([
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
export function txnTypeOf(code: number): TxnType {
  return typeByCode.get(code) ?? "error";
}

/**
 * Returns the member through which a session last communicated. Returns null if that is this server or is
 * unknown.
 */
export function learnerOf(sessionId: bigint, { sessions }: ZooKeeperServer): number | null {
  const owner = sessions.get(sessionId)?.owner ?? null;
  return owner !== null && "sid" in owner && typeof owner.sid === "bigint" ? Number(owner.sid) : null;
}

/**
 * Traces a sample of transactions from proposal to commit, counts the rest, and measures write latency. It is
 * notified of every write, so an untraced write costs only a few comparisons and no allocation.
 */
export class TxnWatch implements TxnTap {
  readonly #core: () => ZooKeeperServer | null;
  readonly #ownId: number;
  readonly #leaderId: () => number;
  readonly #acls: PathAclReader;
  readonly #clock: WatchClock;
  readonly #ownSid: bigint;
  /** Keyed by zxid, oldest first. */
  readonly #followed = new Map<bigint, WatchedTxn>();
  /** Number of traced transactions that are not yet committed. */
  #openCount = 0;
  /** Servers that have acknowledged all traced transactions. */
  readonly #upToDate = new Set<bigint | null>();
  /**
   * One transaction is always timed on its way to the local disk, so that no long disk stall goes unnoticed.
   */
  #probeZxid: bigint | null = null;
  #probeMs = 0;
  #slowestMs = 0;
  #done: WatchedTxn[] = [];
  /** Traced transactions whose commit this server will not see. */
  #cutOff: WatchedTxn[] = [];
  #deleted = new Map<string, PathAcls | null>();
  #shownThisSecond = 0;
  #committedThisSecond = 0;
  #commitsOfShown = 0;
  /** Latencies of writes from this server's own clients. */
  #latencies: number[] = [];
  #ownThisSecond = 0;
  readonly #syncs = new TimeSample();

  /**
   * @param core Returns the server in its current role.
   * @param leaderId Returns the ID of the leader that proposes and commits.
   */
  constructor(core: () => ZooKeeperServer | null, ownId: number, leaderId: () => number, clock: WatchClock) {
    this.#clock = clock;
    this.#ownSid = BigInt(ownId);
    this.#core = core;
    this.#acls = new PathAclReader(core);
    this.#ownId = ownId;
    this.#leaderId = leaderId;
  }

  /** Whether any transaction was committed in the current second or is still being traced. */
  get isBusy(): boolean {
    return this.#committedThisSecond > 0 || this.#followed.size > 0;
  }

  /** Committed transactions that `take` has not returned yet. */
  get done(): readonly WatchedTxn[] {
    return this.#done;
  }

  proposed(zxid: bigint, bytes: number): void {
    if (this.#probeZxid === null) {
      this.#probeZxid = zxid;
      this.#probeMs = this.#clock.exactMs;
    }
    if (this.#shownThisSecond < shownMax && this.#followed.size < followedMax) this.#follow(zxid, bytes);
  }

  #follow(zxid: bigint, bytes: number): void {
    this.#shownThisSecond++;
    this.#openCount++;
    this.#upToDate.clear();
    this.#followed.set(zxid, {
      zxid,
      at: wallMs(),
      startMs: steadyMs(),
      bytes,
      steps: [{ step: "proposal", id: this.#leaderId(), afterMs: 0 }],
      parts: [],
      type: "unknown",
      session: 0n,
      via: null,
      isCommitted: false,
      isTold: false,
    });
  }

  acked(sid: bigint | null, zxid: bigint): void {
    if (this.#probeZxid !== null && (sid === null || sid === this.#ownSid) && zxid >= this.#probeZxid) {
      this.#syncs.reach(this.#clock.exactMs - this.#probeMs);
      this.#probeZxid = null;
    }
    if (this.#followed.size > 0 && !this.#upToDate.has(sid)) this.#noteAck(sid, zxid);
  }

  #noteAck(sid: bigint | null, zxid: bigint): void {
    const id = sid === null ? this.#ownId : Number(sid);
    for (const txn of this.#followed.values()) {
      if (txn.zxid > zxid) return;
      if (txn.steps.some(({ step, id: other }) => step === "ack" && other === id)) continue;
      const afterMs = since(txn.startMs);
      txn.steps.push({ step: "ack", id, afterMs });
      if (id === this.#ownId) this.#syncs.add(afterMs);
    }
    this.#upToDate.add(sid);
  }

  deleted(path: string, acl: readonly ACL[]): void {
    if (this.#openCount > 0 && this.#deleted.size < followedMax)
      this.#deleted.set(path, this.#acls.read(path, acl));
  }

  committed(txn: CommittedTxn): void {
    this.#committedThisSecond++;
    if (txn.connection !== null) {
      this.#ownThisSecond++;
      const waitedMs = this.#clock.monotonicMs - txn.receivedMs;
      if (waitedMs > this.#slowestMs) this.#slowestMs = waitedMs;
    }
    if (this.#openCount > 0) this.#noteCommit(txn);
  }

  #noteCommit({ zxid, clientId, op, connection, receivedMs }: CommittedTxn): void {
    const txn = this.#followed.get(zxid);
    if (txn !== undefined && !txn.isCommitted) {
      const afterMs = since(txn.startMs);
      txn.steps.push({ step: "commit", id: this.#leaderId(), afterMs });
      txn.isCommitted = true;
      this.#openCount--;
      txn.session = clientId;
      txn.via = connection === null ? this.#learnerOf(clientId) : this.#ownId;
      txn.type = txnTypeOf(op.type);
      txn.parts = this.#partsOf(op);
      this.#commitsOfShown++;
      this.#done.push(txn);
      if (connection !== null) this.#latencies.push(latencyOf(afterMs, this.#clock.monotonicMs - receivedMs));
    }
    if (this.#deleted.size > 0) this.#deleted = new Map();
  }

  #learnerOf(sessionId: bigint): number | null {
    const core = this.#core();
    return core === null ? null : learnerOf(sessionId, core);
  }

  #partsOf(op: TxnOp): TxnPart[] {
    const ops = op.type === OpCode.multi ? op.record.slice(0, partsMax) : [op];
    return ops.map((each) => {
      const type = txnTypeOf(each.type);
      const path = each.record !== null && "path" in each.record ? each.record.path : null;
      const acls = path === null ? null : this.#aclsOf(path);
      // Do not store a path that is hidden from everyone: it can be as long as a frame.
      return { type, path: acls === null ? null : path, acls };
    });
  }

  /**
   * Combines the old and current ACLs, because the same transaction may have deleted and recreated the znode.
   */
  #aclsOf(path: string): PathAcls | null {
    const now = this.#acls.read(path);
    const gone = this.#deleted.get(path);
    if (gone === undefined || now === null) return now;
    return gone === null ? null : [...gone, ...now];
  }

  /** Returns the transactions that have become ready to display since the last call. */
  take(): readonly WatchedTxn[] {
    const now = steadyMs();
    const late = Array.from(this.#followed.values()).filter(
      ({ isCommitted, isTold, startMs }) => !isCommitted && !isTold && now - startMs >= patienceMs,
    );
    for (const txn of late) txn.isTold = true;
    // Wait briefly for the acks of slower members, which arrive after the commit.
    const done = this.#done.filter((txn) => now - txn.startMs >= lastAcksMs);
    this.#done = this.#done.filter((txn) => !done.includes(txn));
    for (const { zxid } of done) this.#followed.delete(zxid);
    const cutOff = this.#cutOff;
    this.#cutOff = [];
    return [...done, ...late, ...cutOff];
  }

  /**
   * Finishes the current second. Returns the number of transactions that were not displayed, and the fsync
   * durations.
   *
   * @param latencies Receives the write latencies, each weighted by its share of all writes.
   */
  endSecond(latencies: TimeSample): { readonly uncounted: number; readonly fsyncMs: Quantiles | null } {
    const uncounted = this.#committedThisSecond - this.#commitsOfShown;
    for (const ms of this.#latencies) latencies.add(ms, this.#ownThisSecond / this.#latencies.length);
    // The value has millisecond resolution, so 1 may mean almost zero.
    if (this.#slowestMs > 1) latencies.reach(this.#slowestMs);
    this.#slowestMs = 0;
    this.#shownThisSecond = this.#committedThisSecond = this.#commitsOfShown = this.#ownThisSecond = 0;
    this.#latencies = [];
    return { uncounted, fsyncMs: this.#syncs.take() };
  }

  /**
   * When a role ends, the outcome of in-flight transactions is never reported, so they are displayed in their
   * last known state.
   */
  roleEnded(): void {
    for (const txn of this.#followed.values()) {
      if (txn.isCommitted) continue;
      this.#followed.delete(txn.zxid);
      if (!txn.isTold) this.#cutOff.push(txn);
    }
    this.#openCount = 0;
    this.#probeZxid = null;
  }
}

/**
 * Returns the latency of a write. A follower receives the proposal late, so the time since the request is the
 * better measure, but that time has only millisecond resolution.
 */
function latencyOf(afterMs: number, waitedMs: number): number {
  return waitedMs - afterMs > 1 ? waitedMs : afterMs;
}

function since(startMs: number): number {
  return Math.round((steadyMs() - startMs) * 1000) / 1000;
}
