import { formatHex } from "../../../protocol/longs.ts";
import type { AccessControl } from "../../core/auth/accessControl.ts";
import { noVote } from "../../core/election/vote.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { FeedEvent, FiguresEvent, RoleEvent, VoteEvent } from "../../core/stats/feedForm.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { clearInterval, setInterval, steadyMs, wallMs } from "../../node/realTime.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import type { LoggedRole, LoggedVote } from "../peers/memberLog.ts";
import type { TurnTap } from "../runtime/turnEnd.ts";
import { Figures, TimeSample } from "./figures.ts";
import { LastHour } from "./lastHour.ts";
import { ReadTimes } from "./readTimes.ts";
import { stateName } from "./searchPicture.ts";
import { TxnWatch, type WatchedTxn } from "./txnWatch.ts";

/** Minimum interval between metrics samples on an idle server. */
const restMs = 10_000;

/** Events not yet sent to the open consoles. */
interface News {
  readonly events: FeedEvent[];
  readonly txns: WatchedTxn[];
}

const recorders = new WeakMap<OperationsSource["taps"], FeedRecorder>();

/** Returns the server's recorder. The first call starts the recorder, and it stops when the server closes. */
export function recorderOf(source: OperationsSource): FeedRecorder {
  const recorder = recorders.get(source.taps) ?? new FeedRecorder(source);
  recorders.set(source.taps, recorder);
  return recorder;
}

/**
 * Records metrics for a server with the console enabled, whether or not a page is open. The timer runs only
 * while there are requests or open pages. Otherwise the recorder is idle and piggybacks on the end of
 * event-loop iterations that the server runs anyway.
 */
export class FeedRecorder implements TurnTap {
  readonly hour = new LastHour();
  /**
   * Start of the recorded history, in ms since the Unix epoch. A member may have voted before the recorder
   * started.
   */
  readonly since: number;
  readonly #source: OperationsSource;
  readonly #ownId: number;
  readonly #txns: TxnWatch;
  /** Request latencies in the current second. */
  readonly #latencies = new TimeSample();
  /** The server in the role being measured. All three fields are null while there is no role. */
  #core: ZooKeeperServer | null = null;
  #figures: Figures | null = null;
  #reads: ReadTimes | null = null;
  /**
   * The tree and access control of the most recent role. The reference is weak because the leader may send a
   * new tree.
   */
  #served: { readonly tree: WeakRef<Tree>; readonly access: AccessControl } | null = null;
  /** Null while the recorder is idle. */
  #timer: NodeJS.Timeout | null = null;
  #restsUntilMs = 0;
  #seenEntries = 0;
  /** Null while no page is open. */
  #news: News | null = null;
  /** Transactions committed before the first page connected. */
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

  /**
   * The tree and access control that determine who may see a path. Without a leader, this is the state that
   * the server last served.
   */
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

  /** Records new votes and role changes. */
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
      // Observers do not vote; their notifications carry `noVote`.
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

  /** Starts buffering events when a page opens. The caller must then drain the buffer with `takeNews`. */
  beginNews(): void {
    this.#notice();
    this.#old = [...this.#txns.done];
    this.#news = { events: [], txns: [] };
    this.#wake();
  }

  /** Returns the events since the last call. */
  takeNews(): News {
    this.#notice();
    this.#takeTxns();
    const news = this.#news ?? { events: [], txns: [] };
    this.#news &&= { events: [], txns: [] };
    return news;
  }

  /** Stops buffering events when the last page closes. */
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
