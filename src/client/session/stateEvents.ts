import { toError } from "../../util/errorInspection.ts";
import { describeValue } from "../../util/optionValidation.ts";
import { onAbort } from "../abort.ts";
import { ConnectionLossError } from "../errors.ts";
import { stableConnectionMs, type ClientSession, type SessionState } from "./clientSession.ts";
import { formatReasons } from "./connectErrors.ts";

/** The events of `zk.on`: a specific state, or any state change. */
export type SessionEvent = SessionState | "state";

const eventNames = ["state", "connecting", "connected", "read-only", "closed", "expired", "auth-failed"];

/** Maps the event names of node-zookeeper-client to the equivalent names in this library. */
const eventAliases = new Map([
  ["disconnected", "connecting"],
  ["connectedReadOnly", "read-only"],
  ["authenticationFailed", "auth-failed"],
]);

/**
 * Calls an application listener asynchronously. If it throws or rejects, the error goes to the `onError` of
 * `keepSession`, or otherwise becomes an unhandled rejection. The client is not affected.
 */
export function notifyListener<T>(
  session: ClientSession,
  listener: ((value: T) => unknown) | undefined,
  value: T,
): void {
  if (listener === undefined) return;
  void Promise.resolve(value)
    .then(listener)
    .catch((error: unknown) => {
      if (session.onListenerError === undefined) throw error;
      return session.onListenerError(error);
    });
}

/** Implements `zk.on`. On invalid input, throws a TypeError that describes the expected value. */
export function addStateListener(
  session: ClientSession,
  event: SessionEvent,
  listener: (state: SessionState) => unknown,
  signal: AbortSignal | undefined,
): () => void {
  if (!eventNames.includes(event)) {
    const suggestion = eventAliases.has(event)
      ? describeValue(eventAliases.get(event))
      : `one of ${eventNames.join(", ")}`;
    throw new TypeError(`unknown session event ${describeValue(event)}; use ${suggestion}`);
  }
  if (typeof listener !== "function")
    throw new TypeError(`listener must be a function, got ${describeValue(listener)}`);
  if (signal?.aborted === true) return () => {};
  const unsubscribe = session.subscribe((state) => {
    if (event === "state" || event === state) notifyListener(session, listener, state);
  });
  let listenerCount = event === "state" || event === "connecting" ? 1 : 0;
  session.listenerCount += listenerCount;
  const stop = (): void => {
    unsubscribe();
    removeAbortListener();
    session.listenerCount -= listenerCount;
    listenerCount = 0;
  };
  const removeAbortListener = onAbort(signal, stop);
  return stop;
}

export function logRetryWarning(error: unknown): void {
  logWarning(`${toError(error).message}; retrying`);
}

export function logWarning(error: unknown): void {
  // oxlint-disable-next-line no-console
  console.warn(`zabra/client: ${toError(error).message}`);
}

/** Reports a persistent failure that is still being retried, through `onRetry` or as a console warning. */
export function reportRetry(session: ClientSession, error: unknown): void {
  if (session.onRetry !== undefined) session.onRetry(error);
  // Do not log a connection loss if a state listener already reports it. Always log other errors.
  else if (session.listenerCount === 0 || !(error instanceof ConnectionLossError)) logRetryWarning(error);
}

/** Reports an error once per session timeout while there is no stable connection, until the session ends. */
export function reportOutages(session: ClientSession): void {
  let cancelReportTimer: (() => void) | null = null;
  let cancelRecoveryTimer = (): void => {};
  const scheduleReport = (outageMs: number): void => {
    cancelReportTimer = session.platform.setTimer(session.timeoutMs, () => {
      const subject = session.state === "connecting" ? "connection" : "stable connection";
      const message = `no ${subject} for ${outageMs} ms: ${formatReasons(session.recentErrors)}`;
      reportRetry(session, new ConnectionLossError("", message));
      scheduleReport(outageMs + session.timeoutMs);
    });
  };
  const endOutage = (): void => {
    cancelReportTimer?.();
    cancelReportTimer = null;
  };
  session.subscribe((state) => {
    cancelRecoveryTimer();
    if (session.hasEnded) endOutage();
    else if (state !== "connecting")
      cancelRecoveryTimer = session.platform.setTimer(
        Math.min(stableConnectionMs, session.timeoutMs / 3),
        endOutage,
      );
    else if (cancelReportTimer === null) scheduleReport(session.timeoutMs);
  });
}
