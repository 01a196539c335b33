import { withAbort } from "../abort.ts";

/** The most recent queued or running call, by owner and key. */
const lastCallsByOwner = new WeakMap<object, Map<string, Promise<unknown>>>();

/**
 * Serializes calls with the same owner and key, so that they do not contend with each other on the servers.
 */
export async function runSerially<T>(
  owner: object,
  key: string,
  signal: AbortSignal | undefined,
  run: () => Promise<T>,
): Promise<T> {
  const calls = lastCallsByOwner.get(owner) ?? new Map<string, Promise<unknown>>();
  lastCallsByOwner.set(owner, calls);
  const previousCall = calls.get(key) ?? Promise.resolve();
  const result = withAbort(previousCall, signal).then(run);
  const currentCall: Promise<unknown> = Promise.allSettled([previousCall, result]).then(
    () => calls.get(key) === currentCall && calls.delete(key),
  );
  calls.set(key, currentCall);
  return result;
}
