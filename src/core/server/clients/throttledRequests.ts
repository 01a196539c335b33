import { assert } from "../../assert.ts";
import { RequestThrottle, ThrottleDecision, type ThrottledRequest } from "../../throttle/requestThrottle.ts";
import type { ClientConnection, HeldRequest } from "./clientConnection.ts";
import type { Connections } from "./connections.ts";
import type { ServerState } from "../serverState.ts";

interface Queued {
  readonly connection: ClientConnection;
  readonly held: HeldRequest;
  readonly queueTimeMs: number;
  /** The connection's identities at the time the request arrived. Auth packets bypass the queue. */
  readonly authIds: ClientConnection["authIds"];
}

/** Submits a request to the pipeline. If `throttled` is true, the request is answered with THROTTLEDOP. */
type SubmitQueued = (connection: ClientConnection, held: HeldRequest, throttled: boolean) => void;

/**
 * A FIFO queue of requests that are waiting because the pipeline already holds request_throttle_max_requests
 * requests (RequestThrottler). If that setting is unset, no requests are queued and throttled_op_wait_time
 * has no effect.
 */
export class ThrottledRequests {
  /** Whether throttling is enabled, so that requests must go through this queue. */
  readonly active: boolean;
  /** Set by the request dispatcher, which is constructed later. */
  submit: SubmitQueued = () => undefined;
  readonly #state: ServerState;
  readonly #connections: Connections;
  readonly #stallTimeMs: number;
  readonly #throttle: RequestThrottle;
  #queue: Queued[] = [];
  #stalledUntilMs = Infinity;
  #running = false;

  constructor(state: ServerState, connections: Connections) {
    const settings = state.options.requestThrottle;
    this.active = settings.maxRequests > 0;
    this.#state = state;
    this.#connections = connections;
    this.#stallTimeMs = settings.stallTimeMs > 0 ? settings.stallTimeMs : Infinity;
    this.#throttle = new RequestThrottle(settings);
  }

  get nextDueMs(): number {
    return this.#stalledUntilMs;
  }

  add(connection: ClientConnection, held: HeldRequest): void {
    const { authIds } = connection;
    this.#queue.push({ connection, held, queueTimeMs: this.#state.clock.monotonicMs, authIds });
    this.#state.outstanding.queued++;
    this.run();
  }

  /** Discards a session's queued requests. All of the session's connections must be closed. */
  discardSession(sessionId: bigint): void {
    for (const { connection } of this.#queue)
      if (connection.sessionId === sessionId) connection.invalid = true;
  }

  tick(): void {
    if (this.#queue.length > 0) this.run();
  }

  /** Called when a request leaves the pipeline, which may allow a queued request to enter. */
  requestDone(): void {
    if (this.active) this.tick();
  }

  /**
   * Submits as many queued requests as the throttler allows. Called on every arrival, tick and completed
   * request.
   */
  run(): void {
    if (this.#running) return;
    this.#running = true;
    this.#letThrough();
    this.#running = false;
  }

  #letThrough(): void {
    const now = this.#state.clock.monotonicMs;
    this.#stalledUntilMs = Infinity;
    let done = 0;
    for (const { connection, held, queueTimeMs, authIds } of this.#queue) {
      const request = { type: held.type, createTimeMs: held.receivedMs, queueTimeMs, connection };
      const decision = this.#throttle.decide(request, this.#state.outstanding.inProcess, now);
      if (decision === ThrottleDecision.STALL) {
        this.#state.metrics.counters.requestThrottleWaitCount.add(1);
        this.#stalledUntilMs = now + this.#stallTimeMs;
        break;
      }
      done++;
      assert(this.#state.outstanding.queued > 0, "more requests leave the throttle than wait there");
      this.#state.outstanding.queued--;
      if (decision === ThrottleDecision.SUBMIT || decision === ThrottleDecision.SUBMIT_THROTTLED)
        this.#count(request, now);
      const currentAuthIds = connection.authIds;
      connection.authIds = authIds;
      this.#carryOut(decision, connection, held);
      connection.authIds = currentAuthIds;
    }
    if (done > 0) this.#queue = this.#queue.slice(done);
  }

  /**
   * Updates the metrics for a request that leaves the queue, even if it only receives a THROTTLEDOP reply.
   */
  #count(request: ThrottledRequest, now: number): void {
    const { counters, percentiles } = this.#state.metrics;
    if (this.#throttle.isStale(request, now)) counters.staleRequests.add(1);
    percentiles.requestThrottleQueueTimeMs.add(now - request.queueTimeMs);
  }

  #carryOut(decision: ThrottleDecision, connection: ClientConnection, held: HeldRequest): void {
    switch (decision) {
      case ThrottleDecision.SUBMIT:
      case ThrottleDecision.SUBMIT_THROTTLED:
        return this.submit(connection, held, decision === ThrottleDecision.SUBMIT_THROTTLED);
      case ThrottleDecision.DROP_STALE:
        this.#state.metrics.counters.staleRequestsDropped.add(1);
        connection.invalid = true;
        this.#state.largeRequests.finish(held.largeBytes);
        return this.#connections.close(connection, "request was stale");
      default:
        this.#state.largeRequests.finish(held.largeBytes);
    }
  }
}
