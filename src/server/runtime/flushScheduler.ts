import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import type { ServerStorage } from "../../core/storage/diskStorage.ts";
import { clearImmediate, setImmediate } from "../../node/realTime.ts";
import type { MemoryGuard } from "./limits/memoryMonitor.ts";
import type { ReadLatencyRecorder } from "./time/readLatency.ts";

/** Maximum number of connections accepted between two flushes. Accepting them takes a few milliseconds. */
export const maxAcceptsPerFlush = 16;

/** The server components that have work to do at the end of an event-loop iteration. */
export interface FlushDeps {
  readonly storage: Pick<ServerStorage, "flush" | "flushIfDue" | "hasBufferedTxns">;
  /** `flushOutput` returns whether output remains for a later flush. */
  readonly clients: { flushOutput(): boolean };
  readonly memoryGuard: Pick<MemoryGuard, "onBytesReceived" | "recordActivity">;
  readonly tickTimer: { update(): void };
}

interface CoreHolder {
  /** The active `ZooKeeperServer`, or null while the server is not serving requests. */
  readonly core: Pick<ZooKeeperServer, "metrics"> | null;
}

/** Observes when client requests are handled and their replies are sent. */
export interface FlushListener {
  /** Called after a chunk of client input has been handled. */
  onInputHandled(): void;
  /** Called after the replies of an event-loop iteration have been sent. */
  onRepliesSent(): void;
}

/**
 * Batches the output of one event-loop iteration. The poll phase first handles all input. The check phase
 * then writes once to the log and once to each connection. Any code that passes input to a state machine must
 * call `request` to schedule this flush. See `onConnectionAccepted` for when it is postponed.
 */
export class FlushScheduler {
  /** Writes to the other servers. Null on a standalone server. */
  member: { flush(): void } | null = null;
  /** Records read latency. Null unless metrics are exported. */
  readLatencyRecorder: ReadLatencyRecorder | null = null;
  /** The console's flush listener. Null unless the console is enabled. */
  listener: FlushListener | null = null;
  readonly #stateMachines: CoreHolder;
  #deps: FlushDeps | null = null;
  #immediate: NodeJS.Immediate | null = null;
  #hasAcceptedInIteration = false;
  #acceptsSinceFlush = 0;
  #hasOutputBacklog = false;

  constructor(stateMachines: CoreHolder) {
    this.#stateMachines = stateMachines;
  }

  /** Called once, before the first flush. */
  setDeps(deps: FlushDeps): void {
    this.#deps = deps;
  }

  /** Schedules the end-of-iteration flush. Cheap if it is already scheduled. */
  request(): void {
    this.#immediate ??= setImmediate(this.#onIterationEnd);
  }

  /**
   * Postpones the flush by one iteration, because Node accepts only one connection per iteration and more may
   * be waiting. Without replies, the connected clients send little, so that iteration is short. Otherwise an
   * overloaded server would accept connections more slowly than their clients time out and connect again.
   */
  onConnectionAccepted(): void {
    this.#hasAcceptedInIteration = true;
    this.#acceptsSinceFlush++;
    this.request();
  }

  readonly #onIterationEnd = (): void => {
    if (!this.#hasAcceptedInIteration || this.#acceptsSinceFlush >= maxAcceptsPerFlush) return this.run();
    this.#hasAcceptedInIteration = false;
    this.#immediate = setImmediate(this.#onIterationEnd);
  };

  /**
   * Called after a chunk of client requests has been handled. Flushes the log early if due, so that a long
   * event-loop iteration does not delay the local sync or the proposals to learners.
   */
  onInputProcessed(): void {
    this.request();
    const deps = this.#deps;
    if (deps === null) return;
    const { core } = this.#stateMachines;
    if (core !== null) deps.memoryGuard.onBytesReceived(core.metrics.counters.bytesReceivedCount.value);
    this.readLatencyRecorder?.onInputHandled();
    this.listener?.onInputHandled();
    if (deps.storage.flushIfDue()) this.member?.flush();
  }

  /**
   * Flushes at once, to send the replies and start the next log write. A busy server keeps a postponed flush
   * waiting instead, because every new session causes a sync, which would end the postponement.
   */
  onLogSynced(): void {
    if (this.#acceptsSinceFlush === 0 || !this.#hasOutputBacklog) this.run();
  }

  /** Runs the end-of-iteration flush immediately. */
  run(): void {
    this.#cancel();
    this.#hasAcceptedInIteration = false;
    this.#acceptsSinceFlush = 0;
    const deps = this.#deps;
    if (deps === null) return;
    // Send proposals before starting the local sync, because a learner's ack takes longer than that sync.
    if (deps.storage.hasBufferedTxns) {
      this.member?.flush();
      deps.memoryGuard.recordActivity();
    }
    deps.storage.flush();
    this.#hasOutputBacklog = deps.clients.flushOutput();
    this.readLatencyRecorder?.onRepliesSent();
    this.listener?.onRepliesSent();
    this.member?.flush();
    deps.tickTimer.update();
  }

  /** Disables all further flushes. */
  stop(): void {
    this.#cancel();
    this.#deps = null;
  }

  #cancel(): void {
    if (this.#immediate !== null) clearImmediate(this.#immediate);
    this.#immediate = null;
  }
}
