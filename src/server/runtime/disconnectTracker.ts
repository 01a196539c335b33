import { formatHex } from "../../../protocol/zxidAndHex.ts";
import type { ClientConnection } from "../../core/requests/clients/clientConnection.ts";
import { monotonicMs } from "../../node/realTime.ts";
import { LogRateLimiter } from "../../util/logRateLimiter.ts";
import type { Log } from "../log/logger.ts";
import {
  classifyDisconnect,
  describeDisconnect,
  disconnectCodes,
  type Disconnect,
  type DisconnectCode,
  type OversizedFrame,
} from "./disconnects.ts";

/** A client is in a reconnect loop after this many disconnects for one reason within `loopWindowMs`. */
export const minLoopDisconnects = 5;
/** Long enough for a client that backs off, and that tries all other members before it returns. */
export const loopWindowMs = 300_000;
/** Maximum number of clients whose recent disconnects are retained. */
export const maxTrackedClients = 2000;
/** Maximum number of loops that `getLoops` returns. */
export const maxReportedLoops = 5;
/** A client that rejects a reply does so as soon as it has read the length. */
const maxReplyRejectionMs = 3000;

/**
 * What identifies a client for each reason that can form a loop. Many healthy clients can share an address,
 * so an address counts only if even a single disconnect is an error. Such a client may start a new session
 * for each attempt.
 */
const loopScopeByCode: Readonly<Partial<Record<DisconnectCode, "address" | "session">>> = {
  oversized_request: "address",
  authentication_failed: "address",
  oversized_reply: "address",
  invalid_request: "session",
  authentication_required: "session",
  session_rejected: "session",
  later_zxid: "session",
  unread_replies: "session",
  idle_timeout: "session",
  connection_replaced: "session",
  client_dropped: "session",
};

/** The recent disconnects of one client for one reason. */
interface DisconnectSeries extends Disconnect {
  readonly address: string;
  /** The times of the last `minLoopDisconnects` disconnects, oldest first. */
  readonly timesMs: readonly number[];
}

export interface ReconnectLoop extends Disconnect {
  readonly address: string;
  /** Time since the last disconnect. */
  readonly ageMs: number;
}

/** Counts client disconnects by reason, and detects and logs clients that keep reconnecting. */
export class DisconnectTracker {
  /** Disconnects since the server started. */
  readonly countByCode = new Map<DisconnectCode, number>(disconnectCodes.map((code) => [code, 0]));
  readonly #log: Log;
  readonly #now: () => number;
  readonly #frameLogLimiter = new LogRateLimiter();
  readonly #loopLogLimiter = new LogRateLimiter(60_000);
  readonly #oversizedRequests = new WeakMap<ClientConnection, OversizedFrame>();
  readonly #oversizedReplies = new WeakMap<ClientConnection, { frame: OversizedFrame; timeMs: number }>();
  #seriesByKey = new Map<string, DisconnectSeries>();

  constructor(log: Log, now: () => number = monotonicMs) {
    this.#log = log;
    this.#now = now;
  }

  /** Call before closing a connection because of the request. */
  onOversizedRequest(connection: ClientConnection, frame: OversizedFrame): void {
    this.#oversizedRequests.set(connection, frame);
  }

  /** Remembers a reply that the client may reject. Clients with a higher limit accept it. */
  onOversizedReply(connection: ClientConnection, frame: OversizedFrame): void {
    this.#oversizedReplies.set(connection, { frame, timeMs: this.#now() });
  }

  /** Forgets the recent disconnects, because elections make healthy clients reconnect. */
  onRoleStart(): void {
    this.#seriesByKey.clear();
  }

  /** @param isServerAtFault Whether the server was not responding, which is a good reason to leave it. */
  onDisconnect(connection: ClientConnection, reason: string, isServerAtFault = false): void {
    const disconnect = this.#explain(connection, classifyDisconnect(connection, reason));
    const { code } = disconnect;
    this.countByCode.set(code, (this.countByCode.get(code) ?? 0) + 1);
    if (code === "oversized_reply")
      this.#logLimited(this.#frameLogLimiter, connection, disconnect, "a client may have rejected a reply");
    const scope = loopScopeByCode[code];
    if (scope === undefined || isServerAtFault) return;
    const address = connection.origin.remoteAddress;
    const key = `${code} ${scope === "address" ? address : getSessionId(connection)}`;
    const previous = this.#seriesByKey.get(key);
    const nowMs = this.#now();
    const series = {
      code,
      address,
      // Some clients send a request's length separately, so only some of their attempts show the operation.
      frame: disconnect.frame?.operation === null ? (previous?.frame ?? disconnect.frame) : disconnect.frame,
      timesMs: [...(previous?.timesMs ?? []), nowMs].slice(-minLoopDisconnects),
    };
    if (previous === undefined && this.#seriesByKey.size >= maxTrackedClients) this.#evictHalf(nowMs);
    this.#seriesByKey.set(key, series);
    if (countRecent(series, nowMs) === minLoopDisconnects)
      this.#logLimited(this.#loopLogLimiter, connection, series, "a client keeps reconnecting");
  }

  /** Returns the current loops, one for each address, reason and operation. Known causes come first. */
  getLoops(): ReconnectLoop[] {
    const nowMs = this.#now();
    const loops = [...this.#seriesByKey.values()]
      .filter((series) => countRecent(series, nowMs) === minLoopDisconnects)
      .map(({ timesMs, ...loop }) => ({ ...loop, ageMs: nowMs - timesMs[minLoopDisconnects - 1] }))
      .sort((a, b) => disconnectCodes.indexOf(a.code) - disconnectCodes.indexOf(b.code) || a.ageMs - b.ageMs);
    const loopByKey = new Map<string, ReconnectLoop>();
    for (const loop of loops) {
      const key = getReportKey(loop.address, loop);
      if (!loopByKey.has(key) && loopByKey.size < maxReportedLoops) loopByKey.set(key, loop);
    }
    return [...loopByKey.values()];
  }

  #explain(connection: ClientConnection, code: DisconnectCode): Disconnect {
    const request = this.#oversizedRequests.get(connection);
    if (request !== undefined) return { code: "oversized_request", frame: request };
    const reply = code === "client_dropped" ? this.#oversizedReplies.get(connection) : undefined;
    return reply !== undefined && this.#now() - reply.timeMs <= maxReplyRejectionMs
      ? { code: "oversized_reply", frame: reply.frame }
      : { code, frame: null };
  }

  /** Retains the clients with the most disconnects, so that many short-lived clients do not hide a loop. */
  #evictHalf(nowMs: number): void {
    const entries = [...this.#seriesByKey]
      .reverse()
      .sort(([, a], [, b]) => countRecent(b, nowMs) - countRecent(a, nowMs));
    this.#seriesByKey = new Map(entries.slice(0, maxTrackedClients / 2).reverse());
  }

  #logLimited(
    limiter: LogRateLimiter,
    connection: ClientConnection,
    disconnect: Disconnect,
    summary: string,
  ): void {
    const { code, frame } = disconnect;
    const address = connection.origin.remoteAddress;
    const omitted = limiter.tryAcquire(getReportKey(address, disconnect), this.#now());
    if (omitted === null) return;
    const session = formatHex(getSessionId(connection));
    this.#log.warn(
      { session, address, reason: code, ...(frame === null ? {} : toLogFields(frame)), omitted },
      `${summary}: ${describeDisconnect(disconnect)}`,
    );
  }
}

/** Returns the operation and the path of a request as log fields, if they are known. */
export function toLogFields({ operation, path }: Pick<OversizedFrame, "operation" | "path">): object {
  return { ...(operation === null ? {} : { operation }), ...(path === null ? {} : { path }) };
}

function getReportKey(address: string, { code, frame }: Disconnect): string {
  return `${address} ${code} ${frame?.operation ?? ""}`;
}

function getSessionId({ sessionId, requestedSessionId }: ClientConnection): bigint {
  return sessionId === 0n ? requestedSessionId : sessionId;
}

function countRecent({ timesMs }: DisconnectSeries, nowMs: number): number {
  return timesMs.reduce((count, timeMs) => (nowMs - timeMs < loopWindowMs ? count + 1 : count), 0);
}
