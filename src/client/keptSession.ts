import type { ClientWorld } from "./clientWorld.ts";
import { abortable } from "./inTurn.ts";
import { onAbort } from "./onAbort.ts";
import { checkOptions, shown, type OptionKinds } from "../core/optionKinds.ts";
import { asError } from "../core/thrown.ts";
import { callback } from "./recipeCall.ts";
import { requestKinds, type RequestOptions } from "./requestOptions.ts";
import { tell } from "./sessionEvents.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { ConnectionLossError, SessionExpiredError } from "./zooKeeperErrors.ts";

export interface KeepOptions {
  /**
   * Runs in each session: it joins groups, opens caches, or works for as long as the session lasts. `ended`
   * fires at the end of that session. After a `ConnectionLossError` it runs again, in a new session.
   */
  readonly setup?: (zk: ZooKeeper, ended: AbortSignal) => unknown;
  /** Hears why a session was replaced, and why a new one could not be opened yet. */
  readonly onError?: (error: unknown) => unknown;
}

/** One session after the other. */
export interface KeptSession {
  /** Resolves with the present session when its `setup` has returned. Between two sessions it waits. */
  session(options?: RequestOptions): Promise<ZooKeeper>;
  /**
   * Resolves after `close`. Rejects with what another session cannot mend: the first one cannot be opened, a
   * login is refused, or `setup` throws an error of its own.
   */
  readonly closed: Promise<void>;
  /** Ends the present session, and opens no other. Closing that session itself does the same. */
  close(): Promise<void>;
  /** For `await using kept = keepSession(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

type Open = (signal: AbortSignal) => Promise<ZooKeeper>;

const keepKinds: OptionKinds<KeepOptions> = { setup: callback, onError: callback };

/** The pause before a new session doubles from the first to the second number while the tries fail, in ms. */
const pauseMsMin = 100;
const pauseMsMax = 5000;

/**
 * Opens a session, and a new one after each expiry. `open` is a function such as
 * `(signal) => connect("a:2181", { signal })`.
 */
export function keepSession(open: Open, options: KeepOptions = {}): KeptSession {
  if (typeof open !== "function")
    throw new TypeError(`keepSession takes a function such as () => connect(…), and not ${shown(open)}`);
  checkOptions("keepSession", options, keepKinds);
  const closing = new AbortController();
  let present: ZooKeeper | null = null;
  let end: { readonly error: unknown } | null = null;
  const waiters = new Set<() => void>();
  const wake = (): void => waiters.forEach((each) => each());
  const closed = keep(open, options, closing.signal, (zk) => {
    present = zk;
    wake();
  }).then(
    () => {
      end = { error: new SessionExpiredError("", "the session was closed") };
      wake();
    },
    (error: unknown) => {
      end = { error };
      // A caller that waits gets the error. Otherwise it must not pass unseen.
      if (waiters.size > 0) closed.catch(() => {});
      wake();
      throw error;
    },
  );
  const close = (): Promise<void> => {
    closing.abort();
    return closed.catch(() => {});
  };
  const session = async (given: RequestOptions = {}): Promise<ZooKeeper> => {
    checkOptions("session", given, requestKinds);
    for (;;) {
      if (end !== null) throw end.error;
      if (present !== null && !sessionOf(present).hasEnded) return present;
      let waiter = (): void => {};
      const woken = new Promise<void>((resolve) => waiters.add((waiter = resolve)));
      await abortable(woken, given.signal).finally(() => waiters.delete(waiter));
    }
  };
  return { session, closed, close, [Symbol.asyncDispose]: close };
}

async function keep(
  open: Open,
  options: KeepOptions,
  closing: AbortSignal,
  onReady: (zk: ZooKeeper) => void,
): Promise<void> {
  let world: ClientWorld | null = null;
  for (let pauseMs = pauseMsMin; !closing.aborted; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
    let sinceMs = Infinity;
    try {
      const zk = await open(closing);
      world = sessionOf(zk).world;
      sinceMs = world.nowMs();
      return await use(zk, options, closing, onReady);
    } catch (error) {
      if (closing.aborted) return;
      const mayPass = error instanceof ConnectionLossError || error instanceof SessionExpiredError;
      if (world === null || !mayPass) throw error;
      tell(options.onError, error);
      if (world.nowMs() - sinceMs > pauseMsMax) pauseMs = pauseMsMin;
      await pause(world, pauseMs, closing);
    }
  }
}

/** Resolves when the session is closed, and rejects with any other reason for its end. */
async function use(
  zk: ZooKeeper,
  { setup, onError }: KeepOptions,
  closing: AbortSignal,
  onReady: (zk: ZooKeeper) => void,
): Promise<void> {
  const session = sessionOf(zk);
  const ended = new AbortController();
  void zk.closed.then(({ error }) => ended.abort(error));
  const run = async (): Promise<void> => {
    try {
      await setup?.(zk, ended.signal);
      if (!session.hasEnded) onReady(zk);
    } catch (error) {
      if (!session.hasEnded && !(error instanceof SessionExpiredError && session.isClosing)) throw error;
      // The end of the session is the cause of most errors now, and is told below.
      if (![error, asError(error).cause].some((each) => each instanceof SessionExpiredError))
        tell(onError, error);
    }
    await zk.closed;
  };
  try {
    closing.throwIfAborted();
    await abortable(Promise.race([run(), zk.closed]), closing);
    const { reason, error } = await zk.closed;
    if (reason !== "closed") throw error;
  } catch (error) {
    // With a connection, the close below takes the ephemeral znodes away before the next setup.
    if (error instanceof ConnectionLossError) await zk.sync({ signal: closing }).catch(() => {});
    throw error;
  } finally {
    await zk.close();
  }
}

/** Waits for half of `ms` at least. Chance decides the rest, so that clients do not all come at once. */
async function pause(world: ClientWorld, ms: number, closing: AbortSignal): Promise<void> {
  const cancels: (() => void)[] = [];
  await new Promise<void>((resolve) => {
    cancels.push(world.after(ms * (0.5 + world.randomBytes(1)[0] / 512), resolve), onAbort(closing, resolve));
  });
  for (const cancel of cancels) cancel();
}
