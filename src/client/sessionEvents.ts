import type { ClientSession, SessionState } from "./clientSession.ts";
import { onAbort } from "./onAbort.ts";
import { shown } from "../core/optionKinds.ts";

/** The events of `zk.on`: a specific state, or any state change. */
export type SessionEvent = SessionState | "state";

const events = ["state", "connecting", "connected", "read-only", "closed", "expired", "auth-failed"];

/** Maps the event names of node-zookeeper-client to the equivalent names in this library. */
const meant = new Map([
  ["disconnected", "connecting"],
  ["connectedReadOnly", "read-only"],
  ["authenticationFailed", "auth-failed"],
]);

/**
 * Calls an application listener asynchronously. If it throws, the error becomes an unhandled rejection and
 * does not affect the client.
 */
export function tell<T>(listener: ((value: T) => unknown) | undefined, value: T): void {
  if (listener !== undefined) void Promise.resolve(value).then(listener);
}

/** Implements `zk.on`. On invalid input, throws a TypeError that describes the expected value. */
export function listen(
  session: ClientSession,
  event: SessionEvent,
  listener: (state: SessionState) => void,
  signal: AbortSignal | undefined,
): () => void {
  if (!events.includes(event)) {
    const write = meant.has(event) ? shown(meant.get(event)) : `one of ${events.join(", ")}`;
    throw new TypeError(`a session has no event ${shown(event)}; write ${write}`);
  }
  if (typeof listener !== "function")
    throw new TypeError(`the listener is ${shown(listener)}; write a function`);
  if (signal?.aborted === true) return () => {};
  const stopListening = session.onState((state) => {
    if (event === "state" || event === state) tell(listener, state);
  });
  let count = event === "state" || event === "connecting" ? 1 : 0;
  session.stateListeners += count;
  const stop = (): void => {
    stopListening();
    cancel();
    session.stateListeners -= count;
    count = 0;
  };
  const cancel = onAbort(signal, stop);
  return stop;
}
