import { noVote } from "../../../protocol/records/election.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import type { AccessControl } from "../../core/auth/accessControl.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { clearInterval, monotonicMs, setInterval, wallMs } from "../../node/realTime.ts";
import type { AdminContext } from "../../server/admin/http/context.ts";
import type { RoleEntry, VoteEntry } from "../../server/peers/electionHistory.ts";
import type { FlushListener } from "../../server/runtime/flushScheduler.ts";
import {
  getSampleDurationMs,
  mergeSamples,
  type FeedEvent,
  type MetricsEvent,
  type MetricsResponse,
  type RoleEvent,
  type VoteEvent,
} from "../messages/feed.ts";
import { DurationReservoir, MetricsSampler, ReadLatencySampler } from "./metricsSampler.ts";
import { toMemberRole } from "./serverStatus.ts";
import { TxnTracer, type TracedTxn } from "./txnTracer.ts";

const hourMs = 3_600_000;
/** Number of samples retained at full resolution: ten minutes on a busy server. Older samples are merged. */
const maxFineSamples = 600;
const coarseSampleDurationMs = 10_000;
const maxCoarseSamples = hourMs / coarseSampleDurationMs;
/** Maximum number of vote and role events. An election among three members produces about ten. */
const maxElectionEvents = 1000;
/**
 * Memory budget for the newest transactions. The sample of older transactions has a separate budget of the
 * same size.
 */
const maxTxnBytes = 1.5 * 1024 * 1024;
/**
 * Minimum interval between sampled transactions. The samples are taken from the transactions evicted from
 * `#recentTxns`.
 */
const txnSampleIntervalMs = 5000;
/** A transaction that exceeds this size in memory is stored without its paths. */
const maxSingleTxnBytes = 64 * 1024;

/** A metrics sample and its end time on the monotonic clock. */
type TimedSample = MetricsEvent & { readonly endMs: number };

/**
 * The history that a server retains for consoles opened later. Uses at most 4 MB: twice `maxTxnBytes`, plus
 * less than 1 MB for metrics, votes and roles.
 */
export class FeedHistory {
  readonly #fineSamples: TimedSample[] = [];
  readonly #coarseSamples: TimedSample[] = [];
  readonly #electionEvents: (VoteEvent | RoleEvent)[] = [];
  readonly #recentTxns = new TxnBuffer();
  readonly #sampledTxns = new TxnBuffer();
  #lastSampledTxnMs = -Infinity;

  /** @param endMs Current time on the monotonic clock. */
  addSample(sample: MetricsEvent, endMs: number): void {
    this.#fineSamples.push({ ...sample, endMs });
    const oldestSample = this.#fineSamples.length > maxFineSamples ? this.#fineSamples.shift() : undefined;
    if (oldestSample === undefined) return;
    const lastCoarseSample = this.#coarseSamples.at(-1);
    // Never merge across a gap in the samples: a gap means that the server was not serving requests.
    const isContiguous =
      lastCoarseSample !== undefined &&
      oldestSample.endMs - lastCoarseSample.endMs < getSampleDurationMs(oldestSample) + 500;
    if (isContiguous && getSampleDurationMs(lastCoarseSample) < coarseSampleDurationMs)
      this.#coarseSamples[this.#coarseSamples.length - 1] = mergeSamples(lastCoarseSample, oldestSample);
    else if (this.#coarseSamples.push(oldestSample) > maxCoarseSamples) this.#coarseSamples.shift();
  }

  /** Returns the metrics for the hour before the given monotonic time. */
  getSamples(nowMs: number): MetricsResponse["figures"] {
    return [...this.#coarseSamples, ...this.#fineSamples]
      .filter(({ endMs }) => nowMs - endMs < hourMs)
      .map(({ endMs, ...sample }) => ({ ...sample, agoMs: Math.round(nowMs - endMs) }));
  }

  addElectionEvent(event: VoteEvent | RoleEvent): void {
    if (this.#electionEvents.push(event) > maxElectionEvents) this.#electionEvents.shift();
  }

  /**
   * The most recent votes and role changes, oldest first. They are rare, so they do not expire after an hour
   * as metrics do.
   */
  get electionEvents(): readonly (VoteEvent | RoleEvent)[] {
    return this.#electionEvents;
  }

  /** Stores a transaction. Adding the same zxid again after the commit updates the entry in place. */
  addTxn(txn: TracedTxn): void {
    for (const evictedTxn of this.#recentTxns.add(txn)) {
      if (evictedTxn.startMs - this.#lastSampledTxnMs < txnSampleIntervalMs) continue;
      this.#lastSampledTxnMs = evictedTxn.startMs;
      this.#sampledTxns.add(evictedTxn);
    }
  }

  get txns(): readonly TracedTxn[] {
    return [...this.#sampledTxns.toArray(), ...this.#recentTxns.toArray()];
  }
}

/** A transaction buffer limited to `maxTxnBytes`. */
class TxnBuffer {
  readonly #entriesByZxid = new Map<bigint, { readonly txn: TracedTxn; readonly sizeBytes: number }>();
  #sizeBytes = 0;

  /** Adds a transaction and returns the transactions evicted to make space, oldest first. */
  add(originalTxn: TracedTxn): TracedTxn[] {
    const isOversized = estimateTxnBytes(originalTxn) > maxSingleTxnBytes;
    const parts = isOversized
      ? originalTxn.parts.map(({ type }) => ({ type, path: null, acls: null }))
      : originalTxn.parts;
    // Store a copy, because the tracer extends the original when the transaction commits.
    const txn = { ...originalTxn, parts, steps: originalTxn.steps.slice() };
    const sizeBytes = estimateTxnBytes(txn);
    this.#sizeBytes += sizeBytes - (this.#entriesByZxid.get(txn.zxid)?.sizeBytes ?? 0);
    this.#entriesByZxid.set(txn.zxid, { txn, sizeBytes });
    const evictedTxns: TracedTxn[] = [];
    for (const [zxid, oldestEntry] of this.#entriesByZxid) {
      if (this.#sizeBytes <= maxTxnBytes) break;
      this.#entriesByZxid.delete(zxid);
      this.#sizeBytes -= oldestEntry.sizeBytes;
      evictedTxns.push(oldestEntry.txn);
    }
    return evictedTxns;
  }

  toArray(): TracedTxn[] {
    return Array.from(this.#entriesByZxid.values(), ({ txn }) => txn);
  }
}

/**
 * Returns an upper bound on the memory that a transaction retains. Includes its ACLs, because the transaction
 * keeps them alive after their znodes are deleted.
 */
function estimateTxnBytes({ steps, parts }: TracedTxn): number {
  let sizeBytes = 500 + 80 * steps.length;
  for (const { path, acls } of parts) {
    sizeBytes += 150 + 2 * (path?.length ?? 0);
    for (const acl of acls ?? []) sizeBytes += estimateAclBytes(acl);
  }
  return sizeBytes;
}

function estimateAclBytes(acl: readonly ACL[]): number {
  if (acl.length > maxSingleTxnBytes / 150) return maxSingleTxnBytes;
  return acl.reduce((sum, { id }) => sum + 150 + 2 * ((id.scheme?.length ?? 0) + (id.id?.length ?? 0)), 60);
}

/** Minimum interval between metrics samples on an idle server. */
const idleSampleIntervalMs = 10_000;

/** Events not yet sent to the open consoles. */
interface PendingEvents {
  readonly events: FeedEvent[];
  readonly txns: TracedTxn[];
}

const recordersByHooks = new WeakMap<AdminContext["hooks"], FeedRecorder>();

/**
 * Returns the server's recorder, starting it on the first call. The recorder runs until the server closes.
 */
export function getRecorder(context: AdminContext): FeedRecorder {
  const recorder = recordersByHooks.get(context.hooks) ?? new FeedRecorder(context);
  recordersByHooks.set(context.hooks, recorder);
  return recorder;
}

/**
 * Records metrics for a server with the console enabled, whether or not a console is open. The timer runs
 * only while there are requests or open consoles. Otherwise, samples are taken during the server's regular
 * flushes, so an idle server is never woken up.
 */
export class FeedRecorder implements FlushListener {
  readonly history = new FeedHistory();
  /**
   * Start of the recorded history, in ms since the Unix epoch. A member may have voted before the recorder
   * started.
   */
  readonly startedAt: number;
  readonly #context: AdminContext;
  readonly #serverId: number;
  readonly #tracer: TxnTracer;
  /** Request latencies in the current second. */
  readonly #latencyReservoir = new DurationReservoir();
  /**
   * The active `ZooKeeperServer`. This field and both samplers are null while the server is not serving
   * requests.
   */
  #core: ZooKeeperServer | null = null;
  #metricsSampler: MetricsSampler | null = null;
  #readLatencySampler: ReadLatencySampler | null = null;
  /**
   * The tree and access control from when the server last served requests. The reference is weak because a
   * snapshot from the leader may replace the tree.
   */
  #lastServedState: { readonly tree: WeakRef<Tree>; readonly access: AccessControl } | null = null;
  /** Timer that takes a sample every second, or null while the recorder is idle. */
  #sampleTimer: NodeJS.Timeout | null = null;
  #nextIdleSampleMs = 0;
  #seenElectionEntryCount = 0;
  /** Events buffered for the open consoles, or null if no console is open. */
  #pendingEvents: PendingEvents | null = null;
  /** Transactions committed before the first console connected, which are not sent as live events. */
  #preexistingTxns: readonly TracedTxn[] = [];

  constructor(context: AdminContext) {
    const { stateMachines, config, clock, hooks, flusher, lifecycle } = context;
    this.#context = context;
    this.#serverId = Number(config.ensemble?.sid ?? 0n);
    const getLeaderId = (): number => {
      const { peer } = stateMachines;
      return peer === null || peer.leader !== null ? this.#serverId : Number(peer.currentVote.leader);
    };
    this.#tracer = new TxnTracer(
      () => stateMachines.core,
      this.#serverId,
      getLeaderId,
      clock,
      context.sessionHistory,
    );
    hooks.txns = this.#tracer;
    flusher.listener = this;
    this.#pollElectionState();
    this.startedAt = this.history.electionEvents[0]?.at ?? wallMs();
    void lifecycle.closed.then(() => this.#stopTimer());
  }

  /**
   * The tree and access control that determine who may see a path. Without a leader, these are the values
   * from when the server last served requests.
   */
  get aclSource(): { readonly tree: Tree; readonly access: AccessControl } | null {
    const { core } = this.#context.stateMachines;
    if (core !== null) return { tree: core.tree, access: core.options.access };
    const tree = this.#lastServedState?.tree.deref();
    return this.#lastServedState === null || tree === undefined
      ? null
      : { tree, access: this.#lastServedState.access };
  }

  /** Traced transactions: those in the history, plus committed ones not yet added to it. */
  get txns(): readonly TracedTxn[] {
    return [...this.history.txns, ...this.#tracer.completedTxns];
  }

  onInputHandled(): void {
    this.#readLatencySampler?.onInputHandled();
  }

  onRepliesSent(): void {
    this.#readLatencySampler?.onRepliesSent();
    this.#pollElectionState();
    if (this.#sampleTimer !== null) return;
    if (this.#isBusy) this.#startTimer();
    else if (this.#context.clock.exactMs >= this.#nextIdleSampleMs) this.#finishSample(false);
  }

  get #isBusy(): boolean {
    return this.#tracer.isBusy || this.#readLatencySampler?.isBusy === true || this.#pendingEvents !== null;
  }

  /** Records new votes and role changes. */
  #pollElectionState(): void {
    const { stateMachines, electionHistory } = this.#context;
    if (stateMachines.core !== this.#core) this.#onRoleChange(stateMachines.core);
    if (electionHistory.count !== this.#seenElectionEntryCount) this.#recordElectionEvents();
  }

  #onRoleChange(core: ZooKeeperServer | null): void {
    if (this.#core !== null) {
      this.#tracer.onRoleEnd();
      this.#finishSample(true);
    }
    this.#core = core;
    this.#metricsSampler = core && new MetricsSampler(core);
    this.#readLatencySampler =
      core && new ReadLatencySampler(core.metrics, this.#context.clock, this.#latencyReservoir);
    this.#nextIdleSampleMs = monotonicMs() + idleSampleIntervalMs;
    if (core !== null) this.#lastServedState = { tree: new WeakRef(core.tree), access: core.options.access };
  }

  #recordElectionEvents(): void {
    const { electionHistory } = this.#context;
    for (const entry of electionHistory.getEntriesSince(this.#seenElectionEntryCount)) {
      // Observers do not vote; their notifications carry `noVote`.
      if (entry.kind === "vote" && entry.leader === noVote) continue;
      const event = toElectionEvent(entry, this.#serverId);
      this.history.addElectionEvent(event);
      this.#pendingEvents?.events.push(event);
    }
    this.#seenElectionEntryCount = electionHistory.count;
  }

  #startTimer(): void {
    if (this.#sampleTimer !== null) return;
    if (this.#metricsSampler !== null)
      this.history.addSample(this.#metricsSampler.takeIdleSample(), monotonicMs());
    this.#sampleTimer = setInterval(() => {
      this.#pollElectionState();
      const wasBusy = this.#isBusy;
      this.#finishSample(false);
      if (!wasBusy) this.#stopTimer();
    }, 1000).unref();
  }

  #stopTimer(): void {
    clearInterval(this.#sampleTimer ?? undefined);
    this.#sampleTimer = null;
  }

  #finishSample(hasRoleEnded: boolean): void {
    this.#collectTxns();
    this.#readLatencySampler?.startInterval();
    const { untracedCount, fsyncMs } = this.#tracer.finishInterval(this.#latencyReservoir);
    if (untracedCount > 0)
      this.#pendingEvents?.events.push({ kind: "counted", at: wallMs(), txns: untracedCount });
    const latencyMs = this.#latencyReservoir.drainQuantiles();
    const sample: MetricsEvent | undefined = this.#metricsSampler?.takeSample(
      { latencyMs, fsyncMs },
      hasRoleEnded,
    );
    this.#nextIdleSampleMs = monotonicMs() + idleSampleIntervalMs;
    if (sample === undefined) return;
    this.history.addSample(sample, monotonicMs());
    this.#pendingEvents?.events.push(sample);
  }

  #collectTxns(): void {
    for (const txn of this.#tracer.drainReadyTxns()) {
      this.history.addTxn(txn);
      if (!this.#preexistingTxns.includes(txn)) this.#pendingEvents?.txns.push(txn);
    }
    if (this.#tracer.completedTxns.length === 0) this.#preexistingTxns = [];
  }

  /**
   * Starts buffering events when a console opens. The caller must then drain the buffer with `drainEvents`.
   */
  startBuffering(): void {
    this.#pollElectionState();
    this.#preexistingTxns = [...this.#tracer.completedTxns];
    this.#pendingEvents = { events: [], txns: [] };
    this.#startTimer();
  }

  /** Returns the events since the last call. */
  drainEvents(): PendingEvents {
    this.#pollElectionState();
    this.#collectTxns();
    const pendingEvents = this.#pendingEvents ?? { events: [], txns: [] };
    this.#pendingEvents &&= { events: [], txns: [] };
    return pendingEvents;
  }

  /** Stops buffering events when the last console closes. */
  stopBuffering(): void {
    this.#pendingEvents = null;
  }
}

function toElectionEvent(entry: VoteEntry | RoleEntry, serverId: number): VoteEvent | RoleEvent {
  const { at: timestamp } = entry;
  if (entry.kind === "role") {
    const { mode: role, epoch, leader } = entry;
    return {
      kind: "role",
      at: timestamp,
      id: serverId,
      role,
      epoch,
      ...(leader === null ? {} : { leader: Number(leader) }),
    };
  }
  return {
    kind: "vote",
    at: timestamp,
    from: Number(entry.from),
    for: entry.leader === null ? null : Number(entry.leader),
    round: Number(entry.round),
    epoch: Number(entry.epoch),
    zxid: formatHex(entry.zxid),
    state: toMemberRole(entry.state),
  };
}
