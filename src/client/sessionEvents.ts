import type { ClientSession, SessionState } from "./clientSession.ts";
import { onAbort } from "./onAbort.ts";
import { shown } from "../core/optionKinds.ts";

/** What `zk.on` tells of: one state, or each change. */
export type SessionEvent = SessionState | "state";

const events = ["state", "connecting", "connected", "read-only", "closed", "expired", "auth-failed"];

/** Our names for the events of node-zookeeper-client. */
const meant = new Map([
  ["disconnected", "connecting"],
  ["connectedReadOnly", "read-only"],
  ["authenticationFailed", "auth-failed"],
]);

/** Calls a listener of the caller soon. What it throws is an unhandled rejection, and harms nothing here. */
export function tell<T>(listener: ((value: T) => unknown) | undefined, value: T): void {
  if (listener !== undefined) void Promise.resolve(value).then(listener);
}

/** Does what `zk.on` says. Throws a TypeError that says what to write instead. */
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
