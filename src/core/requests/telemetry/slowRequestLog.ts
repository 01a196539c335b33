import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { opCodeName } from "../../../../protocol/opcodes.ts";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import { Fifo } from "../../../util/fifo.ts";
import { LogRateLimiter } from "../../../util/logRateLimiter.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { Proposal } from "../pipeline/proposal.ts";
import type { ServerState } from "../serverState.ts";
import { getTxnPaths } from "../writes/txnOp.ts";
import { maxLoggedPathLength, peekRequestPaths } from "./requestPaths.ts";

/**
 * Log flushes that complete within this many ms of each other are merged into one entry. At most `maxFlushes`
 * entries are retained.
 */
const flushMergeWindowMs = 10;
const maxFlushes = 1000;

/** The phase in which a request spent most of its time. */
type RequestPhase = "queue" | "disk" | "quorum" | "reply" | "pause";

const phaseDescriptions: Readonly<Record<RequestPhase, string>> = {
  queue: "most of the time was spent waiting for earlier requests",
  disk: "most of the time was spent waiting for the disk",
  quorum: "most of the time was spent waiting for other servers",
  reply: "the reply was large or the client was slow to read it",
  pause: "this server was paused or busy with other work",
};

/**
 * Logs slow requests along with the phase that took the longest. Logs at most one line per phase every ten
 * seconds. A request below the threshold costs a single comparison:
 *
 *     if (now - receivedMs >= slow.thresholdMs) ...
 */
export class SlowRequestLog {
  /** Duration at which a request is logged as slow, or Infinity if slow request logging is disabled. */
  readonly thresholdMs: number;
  readonly #state: ServerState;
  readonly #rateLimiter = new LogRateLimiter();
  /** Recent log flushes with their last zxid and completion time, oldest first. */
  readonly #flushes = new Fifo<{ zxid: bigint; endMs: number; readonly firstEndMs: number }>();

  constructor(state: ServerState) {
    this.#state = state;
    this.thresholdMs = state.options.slowRequestMs;
  }

  /** Records that all transactions up to `zxid` are on this server's disk. */
  recordSync(zxid: bigint): void {
    const nowMs = this.#state.clock.monotonicMs;
    const lastFlush = this.#flushes.last();
    if (lastFlush !== null && nowMs - lastFlush.firstEndMs < flushMergeWindowMs) {
      lastFlush.zxid = zxid;
      lastFlush.endMs = nowMs;
    } else this.#flushes.push({ zxid, endMs: nowMs, firstEndMs: nowMs });
    if (this.#flushes.length > maxFlushes) this.#flushes.shift();
  }

  /** Logs a slow write that is being answered. */
  reportWrite(connection: ClientConnection, proposal: Proposal): void {
    const { clock } = this.#state;
    const { receivedMs, requestType, op, zxid } = proposal;
    const nowMs = clock.monotonicMs;
    const preparedMs = clamp(nowMs - (clock.wallMs - Number(proposal.time)), receivedMs, nowMs);
    const { role } = this.#state;
    const syncedMs = role.kind === "alone" ? nowMs : clamp(this.#findSyncTimeMs(zxid), preparedMs, nowMs);
    const isLearner = role.kind === "learner";
    const durationByPhase = isLearner
      ? { queue: 0, disk: 0, quorum: nowMs - receivedMs }
      : { queue: preparedMs - receivedMs, disk: syncedMs - preparedMs, quorum: nowMs - syncedMs };
    const phases = ["disk", "quorum", "queue"] as const;
    const phase = phases.reduce((longestPhase, candidate) =>
      durationByPhase[candidate] > durationByPhase[longestPhase] ? candidate : longestPhase,
    );
    const cause = this.#findCause(phase, durationByPhase[phase], nowMs - receivedMs);
    this.#report(connection, requestType, getTxnPaths(op), nowMs - receivedMs, cause, {
      zxid: formatHex(zxid),
    });
  }

  /**
   * Logs a previously queued request if it was slow. `reader` must be positioned at the start of the body and
   * is not advanced.
   */
  checkQueuedRequest(
    connection: ClientConnection,
    type: number,
    reader: JuteReader,
    receivedMs: number,
    phase: "queue" | "quorum",
  ): void {
    const elapsedMs = this.#state.clock.monotonicMs - receivedMs;
    if (elapsedMs >= this.thresholdMs)
      this.#report(
        connection,
        type,
        peekRequestPaths(type, reader),
        elapsedMs,
        this.#findCause(phase, elapsedMs),
      );
  }

  /**
   * Logs a large list reply if serializing it was slow. Uses `Clock.elapsedMs`, because `monotonicMs` does
   * not advance while an input is being handled.
   */
  checkListReply(connection: ClientConnection, type: number, path: string): void {
    const elapsedMs = this.#state.clock.elapsedMs?.() ?? 0;
    if (elapsedMs >= this.thresholdMs) this.#report(connection, type, [path], elapsedMs, "reply");
  }

  /** Logs a client that was slow to read more than a megabyte of buffered replies. */
  checkSlowReader(connection: ClientConnection, waitedMs: number): void {
    if (waitedMs >= this.thresholdMs)
      this.#report(connection, null, [], waitedMs, this.#findCause("reply", waitedMs));
  }

  /**
   * Returns `pause` if a stall can explain most of a phase. A stalled server does not notice that the disk,
   * another server or the client has finished, so the time says nothing about them.
   */
  #findCause(phase: RequestPhase, phaseMs: number, requestMs = phaseMs): RequestPhase {
    const stalledMs = this.#state.options.getStalledMs?.(requestMs) ?? 0;
    return stalledMs > phaseMs / 2 ? "pause" : phase;
  }

  /** Returns the time at which the transaction reached this server's disk, or Infinity if it has not yet. */
  #findSyncTimeMs(zxid: bigint): number {
    for (const flush of this.#flushes) if (flush.zxid >= zxid) return flush.endMs;
    return Infinity;
  }

  #report(
    connection: ClientConnection,
    type: number | null,
    paths: readonly string[],
    durationMs: number,
    phase: RequestPhase,
    extraDetails: Readonly<Record<string, string>> = {},
  ): void {
    const omitted = this.#rateLimiter.tryAcquire(phase, this.#state.clock.monotonicMs);
    if (omitted === null) return;
    const pathCountDetails = paths.length > 1 ? { paths: paths.length } : {};
    const pathDetails =
      paths.length > 0 ? { path: paths[0].slice(0, maxLoggedPathLength), ...pathCountDetails } : {};
    this.#state.effects.report({
      level: "warn",
      message: `slow request: ${Math.round(durationMs)} ms; ${phaseDescriptions[phase]}`,
      details: {
        session: formatHex(connection.sessionId),
        address: connection.origin.remoteAddress,
        ...(type === null ? {} : { operation: opCodeName(type) }),
        ...pathDetails,
        ms: Math.round(durationMs),
        phase,
        ...extraDetails,
        omitted,
      },
    });
  }
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}
