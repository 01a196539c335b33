import { observeAcquisitions } from "./acquisitions.ts";
import { Backoff } from "./backoff.ts";
import { abortable } from "./inTurn.ts";
import { LastingFault } from "./lastingFault.ts";
import { LockLostError, outageListeners } from "./lockLoss.ts";
import { checkOptions, shown, type OptionKinds } from "../core/optionKinds.ts";
import { asError } from "../core/thrown.ts";
import { warnOfRetry } from "./outageReports.ts";
import { callback } from "./recipeCall.ts";
import { requestKinds, type RequestOptions } from "./requestOptions.ts";
import { retryableErrors } from "./retries.ts";
import { tell } from "./sessionEvents.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { ConnectionLossError, NotReadOnlyError, SessionExpiredError } from "./zooKeeperErrors.ts";

export interface KeepOptions {
  /**
   * Runs once per session, for example to join groups and open caches. `ended` is aborted when that session
   * ends or is about to be replaced. After a `ConnectionLossError` or a lost lock, `setup` runs again in a
   * new session.
   */
  readonly setup?: Task<unknown>;
  /**
   * Called with the cause of each retry. Also called with an error once per session timeout during an outage
   * or while a recipe's request keeps failing. By default, errors are logged with `console.warn`.
   */
  readonly onError?: (error: unknown) => unknown;
}

type Task<T> = (zk: ZooKeeper, ended: AbortSignal) => T | Promise<T>;

/** A session that is automatically replaced when it expires. */
export interface KeptSession {
  /** Resolves with the current session once its `setup` has completed. Waits if no session is ready. */
  session(options?: RequestOptions): Promise<ZooKeeper>;
  /**
   * Runs `task` in the current session and resolves with its result. If the task fails because its session,
   * connection or lock was lost, it is retried, so it must be safe to repeat. Rejects with any other error
   * thrown by the task, and with a `SessionExpiredError` after `close`. `signal` stops the retries.
   *
   * If the failed attempt may have left behind a lock, an ephemeral znode or a watch, the session is replaced
   * before the retry.
   */
  run<T>(task: Task<T>, options?: RequestOptions): Promise<T>;
  /**
   * Resolves after `close`. Rejects on errors that retrying cannot fix: an invalid option, host name or
   * certificate on the first connection, an authentication failure, or an application error thrown by
   * `setup`.
   */
  readonly closed: Promise<void>;
  /**
   * Closes the current session and does not open a new one. Closing that session directly has the same
   * effect.
   */
  close(): Promise<void>;
  /** Supports `await using kept = keepSession(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

type Open = (signal: AbortSignal) => Promise<ZooKeeper>;

interface ReadySession {
  readonly zk: ZooKeeper;
  readonly ended: AbortSignal;
  /** Ends this session so that a new one is opened. */
  readonly replace: (why: string) => void;
}

const keepKinds: OptionKinds<KeepOptions> = { setup: callback, onError: callback };

/**
 * Opens a session, and replaces it whenever it expires or loses a lock because of an outage. `open` is a
 * function such as `(signal) => connect("a:2181", { signal })`.
 */
export function keepSession(open: Open, options: KeepOptions = {}): KeptSession {
  if (typeof open !== "function")
    throw new TypeError(`keepSession takes a function such as () => connect(…), and not ${shown(open)}`);
  checkOptions("keepSession", options, keepKinds);
  const closing = new AbortController();
  const { onError = warnOfRetry } = options;
  let present: ReadySession | null = null;
  let end: { readonly error: unknown } | null = null;
  const waiters = new Set<() => void>();
  const wake = (): void => waiters.forEach((each) => each());
  const closed = keep(open, { ...options, onError }, closing.signal, (ready) => {
    present = ready;
    wake();
  }).then(
    () => {
      end = { error: new SessionExpiredError("", "the session was closed") };
      wake();
    },
    (error: unknown) => {
      end = { error };
      // A waiting caller receives the error. If there is none, leave the rejection unhandled so that it is
      // noticed.
      if (waiters.size > 0) closed.catch(() => {});
      wake();
      throw error;
    },
  );
  const close = (): Promise<void> => {
    closing.abort();
    return closed.catch(() => {});
  };
  const nextReady = async (signal: AbortSignal | undefined): Promise<ReadySession> => {
    for (;;) {
      if (end !== null) throw end.error;
      if (present !== null && isUsable(present)) return present;
      let waiter = (): void => {};
      const woken = new Promise<void>((resolve) => waiters.add((waiter = resolve)));
      await abortable(woken, signal).finally(() => waiters.delete(waiter));
    }
  };
  return {
    async session(given = {}) {
      checkOptions("session", given, requestKinds);
      return (await nextReady(given.signal)).zk;
    },
    async run(task, given = {}) {
      if (typeof task !== "function") throw new TypeError(`the task is ${shown(task)}; write a function`);
      checkOptions("run", given, requestKinds);
      return runTask(task, nextReady, onError, given.signal);
    },
    closed,
    close,
    [Symbol.asyncDispose]: close,
  };
}

function isUsable({ zk, ended }: ReadySession): boolean {
  const { hasEnded, isClosing } = sessionOf(zk);
  return !ended.aborted && !hasEnded && !isClosing;
}

/** Also checks `cause`, because Node's APIs wrap a signal's abort reason in an AbortError. */
function isCausedBy(error: unknown, ...classes: (new () => Error)[]): boolean {
  return classes.some((each) => error instanceof each || asError(error).cause instanceof each);
}

function isRecoverable(error: unknown): boolean {
  const thrown = asError(error);
  // If a block and its `await using` disposer both fail, the block's error is in a SuppressedError.
  if ("suppressed" in thrown) return isRecoverable(thrown.suppressed);
  if ("isOversized" in thrown && thrown.isOversized === true) return false;
  return isCausedBy(error, ...retryableErrors, NotReadOnlyError, SessionExpiredError, LockLostError);
}

async function runTask<T>(
  task: Task<T>,
  nextReady: (signal: AbortSignal | undefined) => Promise<ReadySession>,
  onError: KeepOptions["onError"],
  signal: AbortSignal | undefined,
): Promise<T> {
  const backoff = new Backoff();
  for (;;) {
    signal?.throwIfAborted();
    const ready = await nextReady(signal);
    const mayHoldSomething = observeAcquisitions(ready.zk);
    backoff.start(sessionOf(ready.zk).world);
    try {
      return await task(ready.zk, ready.ended);
    } catch (error) {
      if (!isRecoverable(error)) throw error;
      // The end of a session is reported once rather than once per task.
      if (!isUsable(ready)) continue;
      // Tasks share the session, so ending it is the only reliable way to release everything this attempt
      // holds.
      if (mayHoldSomething()) ready.replace(`a task failed: ${asError(error).message}`);
      else tell(onError, error);
      await backoff.wait(signal, ready.ended);
    }
  }
}

async function keep(
  open: Open,
  options: KeepOptions,
  closing: AbortSignal,
  onReady: (ready: ReadySession) => void,
): Promise<void> {
  const backoff = new Backoff();
  let lastTimeout: unknown;
  const convertTimeout = (error: unknown): never => {
    // Seeing the same error twice means that all attempts share one signal, so no later attempt can succeed.
    if (asError(error).name !== "TimeoutError" || error === lastTimeout) throw error;
    lastTimeout = error;
    throw new ConnectionLossError("", "the connection attempt timed out");
  };
  for (let hasConnected = false; !closing.aborted;)
    try {
      const zk = await Promise.resolve(open(closing)).catch(convertTimeout);
      hasConnected = true;
      backoff.start(sessionOf(zk).world);
      return await use(zk, options, closing, onReady);
    } catch (error) {
      if (closing.aborted) return;
      if (!isRecoverable(error) || (!hasConnected && isCausedBy(error, LastingFault))) throw error;
      tell(options.onError, error);
      await backoff.wait(closing);
    }
}

/** Resolves when the session is closed, and rejects if it ends for any other reason. */
async function use(
  zk: ZooKeeper,
  { setup, onError }: KeepOptions,
  closing: AbortSignal,
  onReady: (ready: ReadySession) => void,
): Promise<void> {
  const session = sessionOf(zk);
  const ended = new AbortController();
  void zk.closed.then(({ error }) => ended.abort(error));
  session.onRetry = (error) => tell(onError, error);
  let replace: ReadySession["replace"] = () => {};
  const replaced = new Promise<never>((_, reject) => {
    replace = (why) => {
      const error = new SessionExpiredError("", `the session is replaced because ${why}`);
      reject(error);
      ended.abort(error);
    };
  });
  replaced.catch(() => {});
  // Even if the session survives, only rerunning `setup` restores the lost locks, memberships and caches.
  outageListeners.set(zk, ({ message }) => replace(message));
  const ready = { zk, ended: ended.signal, replace };
  const run = async (): Promise<void> => {
    try {
      await setup?.(zk, ended.signal);
      if (isUsable(ready)) onReady(ready);
    } catch (error) {
      if (isUsable(ready)) throw error;
      // At this point, most errors are caused by the end of the session, which is reported below.
      if (!isCausedBy(error, SessionExpiredError, LockLostError)) tell(onError, error);
    }
    await zk.closed;
  };
  try {
    closing.throwIfAborted();
    await abortable(Promise.race([run(), zk.closed, replaced]), closing);
    const { reason, error } = await zk.closed;
    if (reason !== "closed") throw error;
  } catch (error) {
    ended.abort(isRecoverable(error) ? error : new SessionExpiredError("", "the session was closed"));
    if (!isRecoverable(error)) throw error;
    // Wait for a connection, so that the close below deletes the ephemeral znodes before the next setup.
    await zk.sync({ signal: closing }).catch(() => {});
    if (session.isClosing || closing.aborted) return;
    if (session.hasEnded) throw (await zk.closed).error;
    await session.expire(error instanceof SessionExpiredError ? error : new SessionExpiredError());
    throw error;
  } finally {
    session.onRetry = () => {};
    await zk.close();
  }
}
