/** A shared abort listener and the callbacks that it runs. */
interface Listener {
  readonly runs: Set<() => void>;
  readonly tell: () => void;
}

const nothing = (): void => {};
const listeners = new WeakMap<AbortSignal, Listener>();

/**
 * Calls `run` when the signal is aborted, and returns a function that unregisters it. Many requests may share
 * a signal, and Node warns about more than ten listeners, so a single listener dispatches to all callbacks.
 */
export function onAbort(signal: AbortSignal | null | undefined, run: () => void): () => void {
  if (signal === null || signal === undefined) return nothing;
  const { runs, tell } = listeners.get(signal) ?? listenTo(signal);
  // Wrap `run` so that the same function can be registered twice.
  const own = (): void => run();
  runs.add(own);
  return () => {
    if (!runs.delete(own) || runs.size > 0) return;
    listeners.delete(signal);
    signal.removeEventListener("abort", tell);
  };
}

function listenTo(signal: AbortSignal): Listener {
  const runs = new Set<() => void>();
  const tell = (): void => {
    for (const run of runs) run();
  };
  const listener = { runs, tell };
  listeners.set(signal, listener);
  signal.addEventListener("abort", tell);
  return listener;
}
