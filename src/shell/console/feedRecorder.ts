import { formatHex } from "../../../protocol/longs.ts";
import type { AccessControl } from "../../core/auth/accessControl.ts";
import { noVote } from "../../core/election/vote.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { FeedEvent, FiguresEvent, RoleEvent, VoteEvent } from "../../core/stats/feedForm.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { clearInterval, setInterval, steadyMs, wallMs } from "../../node/realTime.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import type { LoggedRole, LoggedVote } from "../quorum/memberLog.ts";
import type { TurnTap } from "../running/turnEnd.ts";
import { Figures, TimeSample } from "./figures.ts";
import { LastHour } from "./lastHour.ts";
import { ReadTimes } from "./readTimes.ts";
import { stateName } from "./searchPicture.ts";
import { TxnWatch, type WatchedTxn } from "./txnWatch.ts";

/** Least time between two figures of a server without requests. */
const restMs = 10_000;

/** What open consoles have not been told yet. */
interface News {
  readonly events: FeedEvent[];
  readonly txns: WatchedTxn[];
}

const recorders = new WeakMap<OperationsSource["taps"], FeedRecorder>();

/** Returns the recorder of a server. The first call starts it, and it ends with the server. */
export function recorderOf(source: OperationsSource): FeedRecorder {
  const recorder = recorders.get(source.taps) ?? new FeedRecorder(source);
  recorders.set(source.taps, recorder);
  return recorder;
}

/**
 * Measures a server whose console is on, whether a page is open or not. It has a timer only while there are
 * requests or pages. Otherwise it rests, and looks at the end of turns that the server has anyway.
 */
export class FeedRecorder implements TurnTap {
  readonly hour = new LastHour();
  /** Since when it knows what has happened, in ms since 1970. A member may have voted before it began. */
  readonly since: number;
  readonly #source: OperationsSource;
  readonly #ownId: number;
  readonly #txns: TxnWatch;
  /** How long requests have taken in this second. */
  readonly #latencies = new TimeSample();
  /** The role that is measured. All three are null without one. */
  #core: ZooKeeperServer | null = null;
  #figures: Figures | null = null;
  #reads: ReadTimes | null = null;
  /** Of the last role. The reference is weak, because the leader may send another tree. */
  #served: { readonly tree: WeakRef<Tree>; readonly access: AccessControl } | null = null;
  /** Null while it rests. */
  #timer: NodeJS.Timeout | null = null;
  #restsUntilMs = 0;
  #seenEntries = 0;
  /** Null while no page is open. */
  #news: News | null = null;
  /** Transactions that were committed before the first page came. */
  #old: readonly WatchedTxn[] = [];

  constructor(source: OperationsSource) {
    const { machines, config, clock, taps, turn, life } = source;
    this.#source = source;
    this.#ownId = Number(config.ensemble?.sid ?? 0n);
    const leaderId = (): number => {
      const { peer } = machines;
      return peer === null || peer.leader !== null ? this.#ownId : Number(peer.currentVote.leader);
    };
    this.#txns = new TxnWatch(() => machines.core, this.#ownId, leaderId, clock);
    taps.txns = this.#txns;
    turn.tap = this;
    this.#notice();
    this.since = this.hour.ballots[0]?.at ?? wallMs();
    void life.closed.then(() => this.#rest());
  }

  /** What decides who may know a path. Without a leader it is what the server has served last. */
  get znodes(): { readonly tree: Tree; readonly access: AccessControl } | null {
    const { core } = this.#source.machines;
    if (core !== null) return { tree: core.tree, access: core.options.access };
    const tree = this.#served?.tree.deref();
    return this.#served === null || tree === undefined ? null : { tree, access: this.#served.access };
  }

  /** The transactions whose steps are known. */
  get txns(): readonly WatchedTxn[] {
    return [...this.hour.txns, ...this.#txns.done];
  }

  handled(): void {
    this.#reads?.handled();
  }

  sent(): void {
    this.#reads?.sent();
    this.#notice();
    if (this.#timer !== null) return;
    if (this.#isBusy) this.#wake();
    else if (this.#source.clock.exactMs >= this.#restsUntilMs) this.#endSecond(false);
  }

  get #isBusy(): boolean {
    return this.#txns.isBusy || this.#reads?.isBusy === true || this.#news !== null;
  }

  /** Notes votes, and that a role has begun or ended. */
  #notice(): void {
    const { machines, memberLog } = this.#source;
    if (machines.core !== this.#core) this.#changeRole(machines.core);
    if (memberLog.count !== this.#seenEntries) this.#noteBallots();
  }

  #changeRole(core: ZooKeeperServer | null): void {
    if (this.#core !== null) {
      this.#txns.roleEnded();
      this.#endSecond(true);
    }
    this.#core = core;
    this.#figures = core && new Figures(core);
    this.#reads = core && new ReadTimes(core.metrics, this.#source.clock, this.#latencies);
    this.#restsUntilMs = steadyMs() + restMs;
    if (core !== null) this.#served = { tree: new WeakRef(core.tree), access: core.options.access };
  }

  #noteBallots(): void {
    const { memberLog } = this.#source;
    for (const entry of memberLog.since(this.#seenEntries)) {
      // An observer has no vote, and says so.
      if (entry.kind === "vote" && entry.leader === noVote) continue;
      const ballot = ballotOf(entry, this.#ownId);
      this.hour.addBallot(ballot);
      this.#news?.events.push(ballot);
    }
    this.#seenEntries = memberLog.count;
  }

  #wake(): void {
    if (this.#timer !== null) return;
    if (this.#figures !== null) this.hour.addFigures(this.#figures.quiet(), steadyMs());
    this.#timer = setInterval(() => {
      this.#notice();
      const wasBusy = this.#isBusy;
      this.#endSecond(false);
      if (!wasBusy) this.#rest();
    }, 1000).unref();
  }

  #rest(): void {
    clearInterval(this.#timer ?? undefined);
    this.#timer = null;
  }

  #endSecond(hasRoleEnded: boolean): void {
    this.#takeTxns();
    this.#reads?.secondBegins();
    const { uncounted, fsyncMs } = this.#txns.endSecond(this.#latencies);
    if (uncounted > 0) this.#news?.events.push({ kind: "counted", at: wallMs(), txns: uncounted });
    const latencyMs = this.#latencies.take();
    const figures: FiguresEvent | undefined = this.#figures?.next({ latencyMs, fsyncMs }, hasRoleEnded);
    this.#restsUntilMs = steadyMs() + restMs;
    if (figures === undefined) return;
    this.hour.addFigures(figures, steadyMs());
    this.#news?.events.push(figures);
  }

  #takeTxns(): void {
    for (const txn of this.#txns.take()) {
      this.hour.addTxn(txn);
      if (!this.#old.includes(txn)) this.#news?.txns.push(txn);
    }
    if (this.#txns.done.length === 0) this.#old = [];
  }

  /** A page is open. From now on, somebody has to call `takeNews`. */
  beginNews(): void {
    this.#notice();
    this.#old = [...this.#txns.done];
    this.#news = { events: [], txns: [] };
    this.#wake();
  }

  /** Returns what has happened since the last call. */
  takeNews(): News {
    this.#notice();
    this.#takeTxns();
    const news = this.#news ?? { events: [], txns: [] };
    this.#news &&= { events: [], txns: [] };
    return news;
  }

  /** No page is open any more. */
  endNews(): void {
    this.#news = null;
  }
}

function ballotOf(entry: LoggedVote | LoggedRole, id: number): VoteEvent | RoleEvent {
  const { at } = entry;
  if (entry.kind === "role") {
    const { mode: role, epoch, leader } = entry;
    return { kind: "role", at, id, role, epoch, ...(leader === null ? {} : { leader: Number(leader) }) };
  }
  return {
    kind: "vote",
    at,
    from: Number(entry.from),
    for: entry.leader === null ? null : Number(entry.leader),
    round: Number(entry.round),
    epoch: Number(entry.epoch),
    zxid: formatHex(entry.zxid),
    state: stateName(entry.state),
  };
}
