import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { opCodeName } from "../../../../protocol/opcodes.ts";
import { Fifo } from "../../fifo.ts";
import { LineLimit } from "../../logLineLimit.ts";
import { requestPaths } from "./requestPaths.ts";
import { txnPaths } from "../../writes/txnOp.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { Proposal } from "../pipeline/proposal.ts";
import type { ServerState } from "../serverState.ts";

/** Log flushes that complete within this interval are merged. Only the last 1000 flushes are retained. */
const flushMs = 10;
const flushesMax = 1000;

/** The phase in which a request spent most of its time. */
type Phase = "queue" | "disk" | "quorum" | "reply";

const phaseTexts: Readonly<Record<Phase, string>> = {
  queue: "it mostly waited for earlier requests",
  disk: "it mostly waited for the disk",
  quorum: "it mostly waited for other servers",
  reply: "its reply is long, or the client reads it slowly",
};

/**
 * Logs slow requests along with the phase that took the longest. Logs at most one line per phase every ten
 * seconds. A request below the threshold costs a single comparison:
 *
 *     if (now - receivedMs >= slow.thresholdMs) ...
 */
export class SlowRequests {
  /** Infinity if slow request logging is disabled. */
  readonly thresholdMs: number;
  readonly #state: ServerState;
  readonly #lines = new LineLimit();
  /** Recent log flushes with their last zxid and completion time, oldest first. */
  readonly #flushes = new Fifo<{ zxid: bigint; endMs: number; readonly firstEndMs: number }>();

  constructor(state: ServerState) {
    this.#state = state;
    this.thresholdMs = state.options.slowRequestMs ?? Infinity;
  }

  /** Records that all transactions up to `zxid` are on this server's disk. */
  logged(zxid: bigint): void {
    const now = this.#state.clock.monotonicMs;
    const last = this.#flushes.last();
    if (last !== null && now - last.firstEndMs < flushMs) {
      last.zxid = zxid;
      last.endMs = now;
    } else this.#flushes.push({ zxid, endMs: now, firstEndMs: now });
    if (this.#flushes.length > flushesMax) this.#flushes.shift();
  }

  /** Logs a slow write that is being answered. */
  write(connection: ClientConnection, proposal: Proposal): void {
    const { clock } = this.#state;
    const { receivedMs, requestType, op, zxid } = proposal;
    const now = clock.monotonicMs;
    const preparedMs = within(now - (clock.wallMs - Number(proposal.time)), receivedMs, now);
    const { role } = this.#state;
    const loggedMs = role.kind === "alone" ? now : within(this.#loggedMs(zxid), preparedMs, now);
    const isLearner = role.kind === "learner";
    const times: Readonly<Record<Phase, number>> = isLearner
      ? { queue: 0, disk: 0, quorum: now - receivedMs, reply: 0 }
      : { queue: preparedMs - receivedMs, disk: loggedMs - preparedMs, quorum: now - loggedMs, reply: 0 };
    const phases = ["disk", "quorum", "queue"] as const;
    const phase = phases.reduce((longest, other) => (times[other] > times[longest] ? other : longest));
    this.#report(connection, requestType, txnPaths(op), now - receivedMs, phase, { zxid: formatHex(zxid) });
  }

  /**
   * Logs a previously queued request if it was slow. `reader` must be positioned at the start of the body and
   * is not advanced.
   */
  waited(
    connection: ClientConnection,
    type: number,
    reader: JuteReader,
    receivedMs: number,
    phase: "queue" | "quorum",
  ): void {
    const tookMs = this.#state.clock.monotonicMs - receivedMs;
    if (tookMs >= this.thresholdMs) this.#report(connection, type, requestPaths(type, reader), tookMs, phase);
  }

  /**
   * Logs a large list reply if writing it was slow. The core's clock does not advance during an input, so
   * this uses the time elapsed since the clock was set.
   */
  listed(connection: ClientConnection, type: number, path: string): void {
    const tookMs = this.#state.clock.elapsedMs?.() ?? 0;
    if (tookMs >= this.thresholdMs) this.#report(connection, type, [path], tookMs, "reply");
  }

  /** Logs a client that was slow to read more than a megabyte of buffered replies. */
  unread(connection: ClientConnection, waitedMs: number): void {
    if (waitedMs >= this.thresholdMs) this.#report(connection, null, [], waitedMs, "reply");
  }

  /** Returns the time at which the transaction reached this server's disk, or Infinity if it has not yet. */
  #loggedMs(zxid: bigint): number {
    for (const flush of this.#flushes) if (flush.zxid >= zxid) return flush.endMs;
    return Infinity;
  }

  #report(
    connection: ClientConnection,
    type: number | null,
    paths: readonly string[],
    ms: number,
    phase: Phase,
    more: Readonly<Record<string, string>> = {},
  ): void {
    const omitted = this.#lines.take(phase, this.#state.clock.monotonicMs);
    if (omitted === null) return;
    const others = paths.length > 1 ? { paths: paths.length } : {};
    const path = paths.length > 0 ? { path: paths[0].slice(0, pathUnitsMax), ...others } : {};
    this.#state.effects.report({
      level: "warn",
      message: `slow request: ${Math.round(ms)} ms; ${phaseTexts[phase]}`,
      details: {
        session: formatHex(connection.sessionId),
        address: connection.origin.remoteAddress,
        ...(type === null ? {} : { operation: opCodeName(type) }),
        ...path,
        ms: Math.round(ms),
        phase,
        ...more,
        omitted,
      },
    });
  }
}

/** Longer paths are truncated in the log. */
const pathUnitsMax = 1000;

function within(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}
