import { createWaiter } from "../../../test/harness/poll.ts";

/** Default timeout when waiting for an event, generous enough for a busy machine. */
export const defaultTimeoutMs = 60_000;

/**
 * Polls until the result is neither false nor undefined, and returns the result. The first argument describes
 * the awaited event.
 */
export const waitUntil = createWaiter({ timeoutMs: defaultTimeoutMs, intervalMs: 25 });

/** Returns the result of `promise`, or `fallback` if `promise` takes longer than `timeoutMs`. */
export async function withTimeoutFallback<T, Fallback>(
  promise: Promise<T>,
  timeoutMs: number,
  fallback: Fallback,
): Promise<T | Fallback> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<Fallback>(
    (resolve) => (timer = setTimeout(() => resolve(fallback), timeoutMs)),
  );
  try {
    return await Promise.race([promise, timeout]);
  } finally {
    clearTimeout(timer);
  }
}

export function getErrorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
