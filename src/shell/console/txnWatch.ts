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

/** Transactions that are shown in a second. The others are counted. */
const shownMax = 20;
/** Operations of a multi that are shown. */
export const partsMax = 10;
/** A transaction that takes longer is shown before it is committed. */
const patienceMs = 1000;
/** Least age of a transaction that is shown. */
const lastAcksMs = 100;
/** Transactions that are followed at a time, and deleted znodes whose ACLs are kept until their commit. */
const followedMax = 100;

/** A path with what says who may know it. */
export interface TxnPart {
  readonly type: TxnType;
  readonly path: string | null;
  /** Null if nobody may know the path. */
  readonly acls: PathAcls | null;
}

/** A transaction on its way. */
export interface WatchedTxn {
  readonly zxid: bigint;
  readonly at: number;
  readonly startMs: number;
  readonly bytes: number;
  readonly steps: TxnStep[];
  /** Empty until it is committed. */
  parts: readonly TxnPart[];
  type: TxnType;
  session: bigint;
  /** The member whose client has asked for it. Null if this server cannot know. */
  via: number | null;
  isCommitted: boolean;
  /** Whether it was shown before its commit. */
  isTold: boolean;
}

/** The clock that stands still while the core handles one input. */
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

/** Returns the name of a type in the header of a transaction. */
export function txnTypeOf(code: number): TxnType {
  return typeByCode.get(code) ?? "error";
}

/** Returns the member through which a session has spoken last. Null if it is this one, or if nobody knows. */
export function learnerOf(sessionId: bigint, { sessions }: ZooKeeperServer): number | null {
  const owner = sessions.get(sessionId)?.owner ?? null;
  return owner !== null && "sid" in owner && typeof owner.sid === "bigint" ? Number(owner.sid) : null;
}

/**
 * Follows some transactions from the proposal to the commit, and counts the others. It also measures how long
 * writes take. It hears of each write, so one that it does not follow costs some comparisons and no object.
 */
export class TxnWatch implements TxnTap {
  readonly #core: () => ZooKeeperServer | null;
  readonly #ownId: number;
  readonly #leaderId: () => number;
  readonly #acls: PathAclReader;
  readonly #clock: WatchClock;
  readonly #ownSid: bigint;
  /** By zxid, oldest first. */
  readonly #followed = new Map<bigint, WatchedTxn>();
  /** Number of those that are not committed. */
  #openCount = 0;
  /** Who has acknowledged all of them. */
  readonly #upToDate = new Set<bigint | null>();
  /** One transaction on its way to the own disk, so that no long wait for the disk passes unseen. */
  #probeZxid: bigint | null = null;
  #probeMs = 0;
  #slowestMs = 0;
  #done: WatchedTxn[] = [];
  /** Those whose commit this server will not see. */
  #cutOff: WatchedTxn[] = [];
  #deleted = new Map<string, PathAcls | null>();
  #shownThisSecond = 0;
  #committedThisSecond = 0;
  #commitsOfShown = 0;
  /** Of writes that clients of this server have asked for. */
  #latencies: number[] = [];
  #ownThisSecond = 0;
  readonly #syncs = new TimeSample();

  /**
   * @param core The server in its present role.
   * @param leaderId Returns the id of the leader that proposes and commits.
   */
  constructor(core: () => ZooKeeperServer | null, ownId: number, leaderId: () => number, clock: WatchClock) {
    this.#clock = clock;
    this.#ownSid = BigInt(ownId);
    this.#core = core;
    this.#acls = new PathAclReader(core);
    this.#ownId = ownId;
    this.#leaderId = leaderId;
  }

  /** Whether anything was written in this second, or is still followed. */
  get isBusy(): boolean {
    return this.#committedThisSecond > 0 || this.#followed.size > 0;
  }

  /** Those that are committed, and that `take` has not returned yet. */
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
      // A path that nobody may know can be as long as a frame.
      return { type, path: acls === null ? null : path, acls };
    });
  }

  /** A deleted znode is there again if the same transaction has created it again. */
  #aclsOf(path: string): PathAcls | null {
    const now = this.#acls.read(path);
    const gone = this.#deleted.get(path);
    if (gone === undefined || now === null) return now;
    return gone === null ? null : [...gone, ...now];
  }

  /** Returns what there is to show since the last call. */
  take(): readonly WatchedTxn[] {
    const now = steadyMs();
    const late = Array.from(this.#followed.values()).filter(
      ({ isCommitted, isTold, startMs }) => !isCommitted && !isTold && now - startMs >= patienceMs,
    );
    for (const txn of late) txn.isTold = true;
    // The slower members have a moment for their acks, which come after the commit.
    const done = this.#done.filter((txn) => now - txn.startMs >= lastAcksMs);
    this.#done = this.#done.filter((txn) => !done.includes(txn));
    for (const { zxid } of done) this.#followed.delete(zxid);
    const cutOff = this.#cutOff;
    this.#cutOff = [];
    return [...done, ...late, ...cutOff];
  }

  /**
   * Ends a second. Returns the number of transactions beyond those shown, and how long the log has taken.
   *
   * @param latencies Gets the times of the writes. Each of them stands for its share of all.
   */
  endSecond(latencies: TimeSample): { readonly uncounted: number; readonly fsyncMs: Quantiles | null } {
    const uncounted = this.#committedThisSecond - this.#commitsOfShown;
    for (const ms of this.#latencies) latencies.add(ms, this.#ownThisSecond / this.#latencies.length);
    // It is known in whole milliseconds, so that 1 may be nearly nothing.
    if (this.#slowestMs > 1) latencies.reach(this.#slowestMs);
    this.#slowestMs = 0;
    this.#shownThisSecond = this.#committedThisSecond = this.#commitsOfShown = this.#ownThisSecond = 0;
    this.#latencies = [];
    return { uncounted, fsyncMs: this.#syncs.take() };
  }

  /** Nobody hears what becomes of what was on its way. It is shown as it was. */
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
 * Returns how long a write has taken. A follower hears of its proposal late, so the time since its request
 * counts; but that one is known in whole milliseconds only.
 */
function latencyOf(afterMs: number, waitedMs: number): number {
  return waitedMs - afterMs > 1 ? waitedMs : afterMs;
}

function since(startMs: number): number {
  return Math.round((steadyMs() - startMs) * 1000) / 1000;
}
