import { asError } from "../core/thrown.ts";
import { goodMs, type ClientSession } from "./clientSession.ts";
import { ConnectionLossError } from "./zooKeeperErrors.ts";

export function warnOfRetry(error: unknown): void {
  // oxlint-disable-next-line no-console
  console.warn(`zabra/client: ${asError(error).message}; retrying`);
}

/** Reports a failure that has persisted for a session timeout and is still being retried. */
export function reportRetry(session: ClientSession, error: unknown): void {
  if (session.onRetry !== undefined) session.onRetry(error);
  // State listeners are notified of a lost connection, but not of other errors.
  else if (session.stateListeners === 0 || !(error instanceof ConnectionLossError)) warnOfRetry(error);
}

/** Reports an error once per session timeout while there is no stable connection, until the session ends. */
export function reportOutages(session: ClientSession): void {
  let cancelReport: (() => void) | null = null;
  let cancelRecovery = (): void => {};
  const schedule = (outageMs: number): void => {
    cancelReport = session.world.after(session.timeoutMs, () => {
      const what = session.state === "connecting" ? "connection" : "stable connection";
      const message = `no ${what} for ${outageMs} ms: ${session.lastReasons}`;
      reportRetry(session, new ConnectionLossError("", message));
      schedule(outageMs + session.timeoutMs);
    });
  };
  const endOutage = (): void => {
    cancelReport?.();
    cancelReport = null;
  };
  session.onState((state) => {
    cancelRecovery();
    if (session.hasEnded) endOutage();
    else if (state !== "connecting")
      cancelRecovery = session.world.after(Math.min(goodMs, session.timeoutMs / 3), endOutage);
    else if (cancelReport === null) schedule(session.timeoutMs);
  });
}
