import { OpCode } from "../../../protocol/opcodes.ts";

/** Settings of `RequestThrottle`, with their property names. The defaults are `requestThrottleDefaults`. */
export interface RequestThrottleSettings {
  /**
   * request_throttle_max_requests: most requests in the pipeline, beyond which others wait. 0 means no limit.
   */
  readonly maxRequests: number;
  /**
   * request_throttle_stall_time: ms after which a stalled request is decided again. With 0 or less, it waits
   * until another request has finished.
   */
  readonly stallTimeMs: number;
  /** request_throttle_drop_stale: true to drop stale requests and close their connections. Needs a limit. */
  readonly dropStale: boolean;
  /** request_stale_connection_check: true if the requests of a closed connection are stale. */
  readonly staleConnectionCheck: boolean;
  /** request_stale_latency_check: true if requests older than their session timeout are stale. */
  readonly staleLatencyCheck: boolean;
  /** throttled_op_wait_time: ms of waiting after which the answer is THROTTLEDOP. 0 turns this off. */
  readonly throttledOpWaitTimeMs: number;
}

/** Apache's defaults, which set no limit. */
export const requestThrottleDefaults: RequestThrottleSettings = {
  maxRequests: 0,
  stallTimeMs: 100,
  dropStale: true,
  staleConnectionCheck: true,
  staleLatencyCheck: false,
  throttledOpWaitTimeMs: 0,
};

/** A request as the throttle sees it. Times are ms of the monotonic clock. */
export interface ThrottledRequest {
  /** An opcode. */
  readonly type: number;
  /** Time at which the request was read. */
  readonly createTimeMs: number;
  /** Time at which it entered the throttle's queue. */
  readonly queueTimeMs: number;
  /** Null for requests that the server makes itself, such as the close of an expired session. */
  readonly connection: {
    /** True if the connection is closed. */
    readonly stale: boolean;
    /** True if an earlier request of it was dropped. To keep the order, all later ones are dropped, too. */
    readonly invalid: boolean;
    readonly sessionTimeoutMs: number;
  } | null;
}

/** Decision about the request at the head of the queue. */
export const ThrottleDecision = {
  /** Passes it to the pipeline. */
  SUBMIT: 0,
  /** Passes it to the pipeline, where it is not executed but answered with THROTTLEDOP in its turn. */
  SUBMIT_THROTTLED: 1,
  /** Leaves it at the head. Ask again when a request has finished or the stall time is over. */
  STALL: 2,
  /** Drops it, because its connection is already invalid. */
  DROP: 3,
  /**
   * Drops it, marks its connection as invalid and closes the connection. Counts in stale_requests_dropped.
   */
  DROP_STALE: 4,
} as const;
export type ThrottleDecision = (typeof ThrottleDecision)[keyof typeof ThrottleDecision];

/** Decides about requests on their way into the pipeline, in the order of arrival (RequestThrottler.run). */
export class RequestThrottle {
  readonly #settings: RequestThrottleSettings;

  constructor(settings: RequestThrottleSettings) {
    this.#settings = settings;
  }

  /** Decides about a request. `inProcess` is the number of requests in the pipeline. */
  decide(request: ThrottledRequest, inProcess: number, nowMs: number): ThrottleDecision {
    if (request.connection !== null && request.connection.invalid) return ThrottleDecision.DROP;
    const { maxRequests, dropStale } = this.#settings;
    if (maxRequests > 0) {
      if (dropStale && this.isStale(request, nowMs)) return ThrottleDecision.DROP_STALE;
      if (inProcess >= maxRequests) return ThrottleDecision.STALL;
    }
    return this.#waitedTooLong(request, nowMs) ? ThrottleDecision.SUBMIT_THROTTLED : ThrottleDecision.SUBMIT;
  }

  /**
   * Tells whether nobody waits for the answer any more (Request.isStale). A stale request that is submitted
   * counts in stale_requests.
   */
  isStale(request: ThrottledRequest, nowMs: number): boolean {
    const { connection } = request;
    // A closeSession must outlive its connection. Otherwise, the ephemeral nodes would stay.
    if (connection === null || request.type === OpCode.closeSession) return false;
    if (this.#settings.staleConnectionCheck && (connection.stale || connection.invalid)) return true;
    return this.#settings.staleLatencyCheck && nowMs - request.createTimeMs > connection.sessionTimeoutMs;
  }

  #waitedTooLong(request: ThrottledRequest, nowMs: number): boolean {
    const { throttledOpWaitTimeMs } = this.#settings;
    if (throttledOpWaitTimeMs <= 0 || nowMs - request.queueTimeMs <= throttledOpWaitTimeMs) return false;
    const { type } = request;
    // DIFFERS: ZooKeeper also rejects setWatches. Clients ignore that error and keep waiting for events.
    if (type === OpCode.setWatches || type === OpCode.setWatches2) return false;
    return type !== OpCode.ping && type !== OpCode.createSession && type !== OpCode.closeSession;
  }
}
