import { onAbort, withAbort } from "../../client/abort.ts";
import { ConnectionLossError } from "../../client/errors.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import { delay, setTimeout } from "../../node/realTime.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { openConnection } from "../connection/openConnection.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import { stopSignals } from "../signals.ts";

/** How long work in progress may take to finish after a stop signal, or when the session is closed. */
const gracePeriodMs = 2000;

/**
 * Opens a session that ends soon after a stop signal. Otherwise, requests to an unavailable server would be
 * retried indefinitely, and the command could not stop.
 */
export async function openInterruptibleConnection(
  connectionArgs: ConnectionArgs,
  signal: AbortSignal,
): Promise<ZooKeeper> {
  const zk = await awaitReadOnlyStep(openConnection(connectionArgs), signal);
  onAbort(signal, () => abandonAfterGracePeriod(zk));
  return zk;
}

/** Closes a session without waiting long for an unresponsive server, where the session then expires. */
export function closeConnection(zk: ZooKeeper): Promise<void> {
  abandonAfterGracePeriod(zk);
  return zk.close();
}

function abandonAfterGracePeriod(zk: ZooKeeper): void {
  setTimeout(() => getSession(zk).abandon(new ConnectionLossError("", "interrupted")), gracePeriodMs).unref();
}

/**
 * Returns an `AbortSignal` that is aborted when the process receives a stop signal. Repeating the signal
 * terminates the process immediately.
 */
export function createStopSignal(): AbortSignal {
  const controller = new AbortController();
  for (const signal of stopSignals) process.once(signal, () => controller.abort());
  return controller.signal;
}

/** Resolves with true when `step` completes, or with false if it still runs soon after a stop signal. */
export function awaitWithGracePeriod(step: Promise<void>, signal: AbortSignal): Promise<boolean> {
  const completion = step.then(() => true);
  return withAbort(completion, signal).catch(() =>
    Promise.race([completion, delay(gracePeriodMs, false, { ref: false })]),
  );
}

/** Waits for a step that changes nothing, such as connecting, but rejects at once on a stop signal. */
export function awaitReadOnlyStep<T>(step: Promise<T>, signal: AbortSignal): Promise<T> {
  return withAbort(step, signal).catch((error: unknown) => {
    throw signal.aborted ? new ZabraError("interrupted", "no changes were made", { code: "FAILED" }) : error;
  });
}
