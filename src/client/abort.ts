/** A shared abort listener and the callbacks that it runs. */
interface SharedListener {
  readonly callbacks: Set<() => void>;
  readonly notify: () => void;
}

const noop = (): void => {};
const listenersBySignal = new WeakMap<AbortSignal, SharedListener>();

/**
 * Calls `callback` when the signal is aborted, and returns a function that unregisters the callback. All
 * callbacks for a signal share one listener, because Node warns if a signal has more than ten listeners.
 */
export function onAbort(signal: AbortSignal | null | undefined, callback: () => void): () => void {
  if (signal === null || signal === undefined) return noop;
  const { callbacks, notify } = listenersBySignal.get(signal) ?? addSharedListener(signal);
  // Wrap the callback so that the same function can be registered twice.
  const wrapper = (): void => callback();
  callbacks.add(wrapper);
  return () => {
    if (!callbacks.delete(wrapper) || callbacks.size > 0) return;
    listenersBySignal.delete(signal);
    signal.removeEventListener("abort", notify);
  };
}

function addSharedListener(signal: AbortSignal): SharedListener {
  const callbacks = new Set<() => void>();
  const notify = (): void => {
    for (const callback of callbacks) callback();
  };
  const listener = { callbacks, notify };
  listenersBySignal.set(signal, listener);
  signal.addEventListener("abort", notify);
  return listener;
}

/** Settles like `promise`, or rejects with the signal's reason if the signal is aborted first. */
export async function withAbort<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  signal?.throwIfAborted();
  let removeAbortListener = (): void => {};
  const abortPromise = new Promise<never>(
    (_, reject) => (removeAbortListener = onAbort(signal, () => reject(signal?.reason))),
  );
  return Promise.race([promise, abortPromise]).finally(removeAbortListener);
}
