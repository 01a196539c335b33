import { toError } from "../../util/errorInspection.ts";
import { checkOptions, describeValue, type OptionRules } from "../../util/optionValidation.ts";
import { withAbort } from "../abort.ts";
import { ConnectionLossError, NotReadOnlyError, SessionExpiredError } from "../errors.ts";
import { PermanentConnectionError } from "../session/serverConnection.ts";
import { logRetryWarning } from "../session/stateEvents.ts";
import { getSession, requestRules, type RequestOptions, type ZooKeeper } from "../zooKeeper.ts";
import { observeAcquisitions } from "./leakTracker.ts";
import { LockLostError, outageListeners } from "./locks.ts";
import { functionRule } from "./options.ts";
import { Backoff, retryableErrors } from "./retry.ts";

/** Options for `keepSession`. */
export interface KeepSessionOptions {
  /**
   * Runs once per session, for example to join groups and open caches. `endSignal` is aborted when that
   * session ends or is about to be replaced. After a `ConnectionLossError` or a lost lock, `setup` runs again
   * in a new session.
   */
  readonly setup?: Task<unknown>;
  /**
   * Called with the error that caused each retry. Also called once per session timeout during an outage or
   * while a recipe's request keeps failing. By default, errors are logged with `console.warn`.
   *
   * Also receives the exceptions of `zk.on` listeners and of a cache's `onChange`, which are otherwise
   * unhandled rejections.
   */
  readonly onError?: (error: unknown) => unknown;
}

/** A function that runs in one session. `endSignal` is aborted when that session ends or is replaced. */
type Task<T> = (zk: ZooKeeper, endSignal: AbortSignal) => T | Promise<T>;

/** A session that is automatically replaced when it expires. */
export interface ManagedSession {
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
   * Closes the current session without replacing it. Calling `zk.close()` on the current client has the same
   * effect.
   */
  close(): Promise<void>;
  /** Supports `await using sessions = keepSession(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Opens a new session. `signal` is aborted when the `ManagedSession` is closed. */
type SessionFactory = (signal: AbortSignal) => Promise<ZooKeeper>;

interface ReadySession {
  readonly zk: ZooKeeper;
  readonly signal: AbortSignal;
  /** Ends this session so that a new one is opened. */
  readonly replace: (reason: string) => void;
}

const keepSessionRules: OptionRules<KeepSessionOptions> = { setup: functionRule, onError: functionRule };

/**
 * Opens a session, and replaces it whenever it expires or loses a lock because of an outage. `open` is a
 * function such as `(signal) => connect("a:2181", { signal })`.
 */
export function keepSession(open: SessionFactory, options: KeepSessionOptions = {}): ManagedSession {
  if (typeof open !== "function")
    throw new TypeError(
      `keepSession expects a function such as () => connect(…), got ${describeValue(open)}`,
    );
  checkOptions("keepSession", options, keepSessionRules);
  const closeController = new AbortController();
  let currentSession: ReadySession | null = null;
  let termination: { readonly error: unknown } | null = null;
  const waiters = new Set<() => void>();
  const wakeWaiters = (): void => waiters.forEach((waiter) => waiter());
  const closed = runSessionLoop(open, options, closeController.signal, (readySession) => {
    currentSession = readySession;
    wakeWaiters();
  }).then(
    () => {
      termination = { error: new SessionExpiredError("", "the session was closed") };
      wakeWaiters();
    },
    (error: unknown) => {
      termination = { error };
      // A waiting caller receives the error. If no caller is waiting, leave the rejection unhandled so that
      // the failure is not silent.
      if (waiters.size > 0) closed.catch(() => {});
      wakeWaiters();
      throw error;
    },
  );
  const close = (): Promise<void> => {
    closeController.abort();
    return closed.catch(() => {});
  };
  const waitForSession = async (signal: AbortSignal | undefined): Promise<ReadySession> => {
    for (;;) {
      if (termination !== null) throw termination.error;
      if (currentSession !== null && isUsable(currentSession)) return currentSession;
      let waiter = (): void => {};
      const wakePromise = new Promise<void>((resolve) => waiters.add((waiter = resolve)));
      await withAbort(wakePromise, signal).finally(() => waiters.delete(waiter));
    }
  };
  return {
    async session(requestOptions = {}) {
      checkOptions("session", requestOptions, requestRules);
      return (await waitForSession(requestOptions.signal)).zk;
    },
    async run(task, requestOptions = {}) {
      if (typeof task !== "function")
        throw new TypeError(`task must be a function, got ${describeValue(task)}`);
      checkOptions("run", requestOptions, requestRules);
      return runTask(task, waitForSession, options.onError, requestOptions.signal);
    },
    closed,
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** Calls `onError` asynchronously. If it throws, that error becomes an unhandled rejection. */
function reportError(onError: KeepSessionOptions["onError"], error: unknown): void {
  void Promise.resolve(error).then(onError ?? logRetryWarning);
}

function isUsable({ zk, signal: endSignal }: ReadySession): boolean {
  const { hasEnded, isClosing } = getSession(zk);
  return !endSignal.aborted && !hasEnded && !isClosing;
}

/**
 * Returns true if `error` or its `cause` is an instance of one of the classes. Node APIs wrap an abort reason
 * in an AbortError.
 */
function isCausedBy(error: unknown, ...errorClasses: (new () => Error)[]): boolean {
  return errorClasses.some(
    (errorClass) => error instanceof errorClass || toError(error).cause instanceof errorClass,
  );
}

function isRecoverable(error: unknown): boolean {
  const normalizedError = toError(error);
  // If a block and its `await using` disposer both fail, the block's error is in a SuppressedError.
  if ("suppressed" in normalizedError) return isRecoverable(normalizedError.suppressed);
  if ("isOversized" in normalizedError && normalizedError.isOversized === true) return false;
  return isCausedBy(error, ...retryableErrors, NotReadOnlyError, SessionExpiredError, LockLostError);
}

async function runTask<T>(
  task: Task<T>,
  waitForSession: (signal: AbortSignal | undefined) => Promise<ReadySession>,
  onError: KeepSessionOptions["onError"],
  signal: AbortSignal | undefined,
): Promise<T> {
  const backoff = new Backoff();
  for (;;) {
    signal?.throwIfAborted();
    const readySession = await waitForSession(signal);
    const hasAcquisitions = observeAcquisitions(readySession.zk);
    backoff.start(getSession(readySession.zk).platform);
    try {
      return await task(readySession.zk, readySession.signal);
    } catch (error) {
      if (!isRecoverable(error)) throw error;
      // Retry silently if the session has ended, because `runSessionLoop` reports the session's error once.
      if (!isUsable(readySession)) continue;
      // Tasks share the session, so replacing the session is the only reliable way to release everything that
      // this attempt acquired.
      if (hasAcquisitions()) readySession.replace(`a task failed: ${toError(error).message}`);
      else reportError(onError, error);
      await backoff.wait(signal, readySession.signal);
    }
  }
}

async function runSessionLoop(
  open: SessionFactory,
  options: KeepSessionOptions,
  closeSignal: AbortSignal,
  onReady: (readySession: ReadySession) => void,
): Promise<void> {
  const backoff = new Backoff();
  let lastTimeoutError: unknown;
  const rethrowConnectError = (error: unknown): never => {
    // If `open` rejects with the same TimeoutError twice, it is reusing an expired signal, so retrying cannot
    // succeed.
    if (toError(error).name !== "TimeoutError" || error === lastTimeoutError) throw error;
    lastTimeoutError = error;
    throw new ConnectionLossError("", "the connection attempt timed out");
  };
  for (let hasConnected = false; !closeSignal.aborted;)
    try {
      const zk = await Promise.resolve(open(closeSignal)).catch(rethrowConnectError);
      hasConnected = true;
      backoff.start(getSession(zk).platform);
      return await runSession(zk, options, closeSignal, onReady);
    } catch (error) {
      if (closeSignal.aborted) return;
      if (!isRecoverable(error) || (!hasConnected && isCausedBy(error, PermanentConnectionError)))
        throw error;
      reportError(options.onError, error);
      await backoff.wait(closeSignal);
    }
}

/**
 * Runs `setup` and waits for the session to end. Resolves if the session was closed, and rejects otherwise.
 */
async function runSession(
  zk: ZooKeeper,
  { setup, onError }: KeepSessionOptions,
  closeSignal: AbortSignal,
  onReady: (readySession: ReadySession) => void,
): Promise<void> {
  const session = getSession(zk);
  const endController = new AbortController();
  void zk.closed.then(({ error }) => endController.abort(error));
  session.onRetry = (error) => reportError(onError, error);
  session.onListenerError = onError;
  let replace: ReadySession["replace"] = () => {};
  const replacePromise = new Promise<never>((_, reject) => {
    replace = (reason) => {
      const error = new SessionExpiredError("", `replacing the session because ${reason}`);
      reject(error);
      endController.abort(error);
    };
  });
  replacePromise.catch(() => {});
  // Replace the session even if it survived the outage, because only `setup` restores lost locks, memberships
  // and caches.
  outageListeners.set(zk, ({ message }) => replace(message));
  const readySession = { zk, signal: endController.signal, replace };
  const runSetup = async (): Promise<void> => {
    try {
      await setup?.(zk, endController.signal);
      if (isUsable(readySession)) onReady(readySession);
    } catch (error) {
      if (isUsable(readySession)) throw error;
      // The end of the session is reported below, so report only unrelated errors here.
      if (!isCausedBy(error, SessionExpiredError, LockLostError)) reportError(onError, error);
    }
    await zk.closed;
  };
  try {
    closeSignal.throwIfAborted();
    await withAbort(Promise.race([runSetup(), zk.closed, replacePromise]), closeSignal);
    const { reason, error } = await zk.closed;
    if (reason !== "closed") throw error;
  } catch (error) {
    endController.abort(isRecoverable(error) ? error : new SessionExpiredError("", "the session was closed"));
    if (!isRecoverable(error)) throw error;
    // Wait for a connection, so that closing the session deletes its ephemeral znodes before `setup` reruns.
    await zk.sync({ signal: closeSignal }).catch(() => {});
    if (session.isClosing || closeSignal.aborted) return;
    if (session.hasEnded) throw (await zk.closed).error;
    await session.expire(error instanceof SessionExpiredError ? error : new SessionExpiredError());
    throw error;
  } finally {
    session.onRetry = () => {};
    await zk.close();
  }
}
