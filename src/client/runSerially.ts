import { withAbort } from "./abort.ts";

/** The most recent queued or running call, by owner and key. */
const lastCallsByOwner = new WeakMap<object, Map<string, Promise<unknown>>>();

/** Runs calls with the same owner and key one at a time, in order. The first call starts synchronously. */
export async function runSerially<T>(
  owner: object,
  key: string,
  signal: AbortSignal | undefined,
  run: () => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const calls = lastCallsByOwner.get(owner) ?? new Map<string, Promise<unknown>>();
  lastCallsByOwner.set(owner, calls);
  const previousCall = calls.get(key);
  const result = previousCall === undefined ? run() : withAbort(previousCall, signal).then(run);
  const currentCall: Promise<unknown> = Promise.allSettled([previousCall, result]).then(
    () => calls.get(key) === currentCall && calls.delete(key),
  );
  calls.set(key, currentCall);
  return result;
}
