import { onAbort } from "./onAbort.ts";

/** The last call that waits or runs, by its owner and its key. */
const lastCalls = new WeakMap<object, Map<string, Promise<unknown>>>();

/** Settles as a promise does, or rejects with the reason of a signal that is aborted before. */
export async function abortable<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  signal?.throwIfAborted();
  let cancel = (): void => {};
  const aborted = new Promise<never>((_, reject) => (cancel = onAbort(signal, () => reject(signal?.reason))));
  return Promise.race([promise, aborted]).finally(cancel);
}

/** Runs the calls with one owner and key one after the other, so that they do not compete at the servers. */
export async function inTurn<T>(
  owner: object,
  key: string,
  signal: AbortSignal | undefined,
  run: () => Promise<T>,
): Promise<T> {
  const calls = lastCalls.get(owner) ?? new Map<string, Promise<unknown>>();
  lastCalls.set(owner, calls);
  const before = calls.get(key) ?? Promise.resolve();
  const result = abortable(before, signal).then(run);
  const own: Promise<unknown> = Promise.allSettled([before, result]).then(
    () => calls.get(key) === own && calls.delete(key),
  );
  calls.set(key, own);
  return result;
}
