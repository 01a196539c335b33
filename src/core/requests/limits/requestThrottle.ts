import { OpCode } from "../../../../protocol/opcodes.ts";
import { assert } from "../../../util/assert.ts";
import type { ClientConnection, HeldRequest } from "../clients/clientConnection.ts";
import type { ConnectionManager } from "../clients/connectionManager.ts";
import type { RequestThrottleOptions } from "../serverOptions.ts";
import type { ServerState } from "../serverState.ts";

/** The request fields used by the throttle. Times are monotonic, in ms. */
export interface ThrottledRequest {
  /** The request's opcode. */
  readonly type: number;
  /** Time at which the request was read. */
  readonly createTimeMs: number;
  /** Time at which the request entered the throttle queue. */
  readonly queueTimeMs: number;
  /** The client's connection, or null for internal requests such as closing an expired session. */
  readonly connection: {
    /** True if the connection is closed. */
    readonly stale: boolean;
    /**
     * True if an earlier request on this connection was dropped. To preserve ordering, all later requests are
     * also dropped.
     */
    readonly invalid: boolean;
    readonly sessionTimeoutMs: number;
  } | null;
}

/** The action to take for the request at the head of the queue. */
export const ThrottleDecision = {
  /** Submit the request to the pipeline. */
  SUBMIT: 0,
  /** Submit the request, but fail it with THROTTLEDOP in request order instead of executing it. */
  SUBMIT_THROTTLED: 1,
  /** Leave the request at the head of the queue. Retry when a request completes or the stall time elapses. */
  STALL: 2,
  /** Drop the request because its connection is already invalid. */
  DROP: 3,
  /**
   * Drop the request, mark its connection invalid, and close the connection. Counted in
   * stale_requests_dropped.
   */
  DROP_STALE: 4,
} as const;
export type ThrottleDecision = (typeof ThrottleDecision)[keyof typeof ThrottleDecision];

/** Controls admission of requests to the pipeline, in arrival order (RequestThrottler.run). */
export class RequestThrottle {
  readonly #options: RequestThrottleOptions;

  constructor(options: RequestThrottleOptions) {
    this.#options = options;
  }

  /** Returns the action to take for a request. `inProcessCount` is the number of requests in the pipeline. */
  decide(request: ThrottledRequest, inProcessCount: number, nowMs: number): ThrottleDecision {
    if (request.connection !== null && request.connection.invalid) return ThrottleDecision.DROP;
    const { maxRequests, dropStale } = this.#options;
    if (maxRequests > 0) {
      if (dropStale && this.isStale(request, nowMs)) return ThrottleDecision.DROP_STALE;
      if (inProcessCount >= maxRequests) return ThrottleDecision.STALL;
    }
    return this.#hasWaitedTooLong(request, nowMs)
      ? ThrottleDecision.SUBMIT_THROTTLED
      : ThrottleDecision.SUBMIT;
  }

  /**
   * Returns whether the client has stopped waiting for the reply (Request.isStale). Stale requests that are
   * submitted anyway are counted in stale_requests.
   */
  isStale(request: ThrottledRequest, nowMs: number): boolean {
    const { connection } = request;
    // A closeSession must run even if its connection has closed, or the session's ephemeral nodes would
    // remain.
    if (connection === null || request.type === OpCode.closeSession) return false;
    if (this.#options.staleConnectionCheck && (connection.stale || connection.invalid)) return true;
    return this.#options.staleLatencyCheck && nowMs - request.createTimeMs > connection.sessionTimeoutMs;
  }

  #hasWaitedTooLong(request: ThrottledRequest, nowMs: number): boolean {
    const { throttledOpWaitTimeMs } = this.#options;
    if (throttledOpWaitTimeMs <= 0 || nowMs - request.queueTimeMs <= throttledOpWaitTimeMs) return false;
    const { type } = request;
    // DIFFERS: ZooKeeper also rejects setWatches. Clients ignore that error and keep waiting for events.
    if (type === OpCode.setWatches || type === OpCode.setWatches2) return false;
    return type !== OpCode.ping && type !== OpCode.createSession && type !== OpCode.closeSession;
  }
}

interface QueueEntry {
  readonly connection: ClientConnection;
  readonly heldRequest: HeldRequest;
  readonly queueTimeMs: number;
  /**
   * The connection's identities when the request arrived. Saved because later auth packets bypass the queue.
   */
  readonly authIds: ClientConnection["authIds"];
}

/** Submits a request to the pipeline. If `isThrottled` is true, the request is answered with THROTTLEDOP. */
type SubmitCallback = (connection: ClientConnection, heldRequest: HeldRequest, isThrottled: boolean) => void;

/**
 * Queues requests while the pipeline is at its request_throttle_max_requests limit (RequestThrottler). If
 * that limit is not set, no requests are queued and throttled_op_wait_time has no effect.
 */
export class RequestThrottleQueue {
  /** Whether throttling is enabled, so that requests must go through this queue. */
  readonly isEnabled: boolean;
  /** Submits a dequeued request. Assigned by `RequestDispatcher`, which is constructed after this queue. */
  submit: SubmitCallback = () => undefined;
  readonly #state: ServerState;
  readonly #connections: ConnectionManager;
  readonly #stallTimeMs: number;
  readonly #throttle: RequestThrottle;
  #entries: QueueEntry[] = [];
  #stalledUntilMs = Infinity;
  #isDraining = false;

  constructor(state: ServerState, connections: ConnectionManager) {
    const settings = state.options.requestThrottle;
    this.isEnabled = settings.maxRequests > 0;
    this.#state = state;
    this.#connections = connections;
    this.#stallTimeMs = settings.stallTimeMs > 0 ? settings.stallTimeMs : Infinity;
    this.#throttle = new RequestThrottle(settings);
  }

  get nextDueMs(): number {
    return this.#stalledUntilMs;
  }

  add(connection: ClientConnection, heldRequest: HeldRequest): void {
    const { authIds } = connection;
    this.#entries.push({ connection, heldRequest, queueTimeMs: this.#state.clock.monotonicMs, authIds });
    this.#state.outstanding.queuedCount++;
    this.run();
  }

  /** Discards a session's queued requests. The caller must first close all of the session's connections. */
  discardSession(sessionId: bigint): void {
    for (const { connection } of this.#entries)
      if (connection.sessionId === sessionId) connection.invalid = true;
  }

  tick(): void {
    if (this.#entries.length > 0) this.run();
  }

  /** Called when a request leaves the pipeline, which may allow a queued request to enter. */
  onRequestDone(): void {
    if (this.isEnabled) this.tick();
  }

  /**
   * Submits as many queued requests as the throttler allows. Called on every arrival, tick and completed
   * request.
   */
  run(): void {
    if (this.#isDraining) return;
    this.#isDraining = true;
    this.#drain();
    this.#isDraining = false;
  }

  #drain(): void {
    const nowMs = this.#state.clock.monotonicMs;
    this.#stalledUntilMs = Infinity;
    let dequeuedCount = 0;
    for (const { connection, heldRequest, queueTimeMs, authIds } of this.#entries) {
      const request = {
        type: heldRequest.type,
        createTimeMs: heldRequest.receivedMs,
        queueTimeMs,
        connection,
      };
      const decision = this.#throttle.decide(request, this.#state.outstanding.inProcess, nowMs);
      if (decision === ThrottleDecision.STALL) {
        this.#state.metrics.counters.requestThrottleWaitCount.add(1);
        this.#stalledUntilMs = nowMs + this.#stallTimeMs;
        break;
      }
      dequeuedCount++;
      assert(this.#state.outstanding.queuedCount > 0, "throttle queue count underflow");
      this.#state.outstanding.queuedCount--;
      if (decision === ThrottleDecision.SUBMIT || decision === ThrottleDecision.SUBMIT_THROTTLED)
        this.#recordDequeue(request, nowMs);
      const currentAuthIds = connection.authIds;
      connection.authIds = authIds;
      this.#applyDecision(decision, connection, heldRequest);
      connection.authIds = currentAuthIds;
    }
    if (dequeuedCount > 0) this.#entries = this.#entries.slice(dequeuedCount);
  }

  /** Updates the metrics for a dequeued request, including one that is rejected with THROTTLEDOP. */
  #recordDequeue(request: ThrottledRequest, nowMs: number): void {
    const { counters, percentiles } = this.#state.metrics;
    if (this.#throttle.isStale(request, nowMs)) counters.staleRequests.add(1);
    percentiles.requestThrottleQueueTimeMs.add(nowMs - request.queueTimeMs);
  }

  #applyDecision(decision: ThrottleDecision, connection: ClientConnection, heldRequest: HeldRequest): void {
    switch (decision) {
      case ThrottleDecision.SUBMIT:
      case ThrottleDecision.SUBMIT_THROTTLED:
        return this.submit(connection, heldRequest, decision === ThrottleDecision.SUBMIT_THROTTLED);
      case ThrottleDecision.DROP_STALE:
        this.#state.metrics.counters.staleRequestsDropped.add(1);
        connection.invalid = true;
        this.#state.largeRequests.release(heldRequest.largeBytes);
        return this.#connections.close(connection, "stale request");
      default:
        this.#state.largeRequests.release(heldRequest.largeBytes);
    }
  }
}
