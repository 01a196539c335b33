import { fullPath } from "./chroot.ts";
import { Endable } from "./endable.ts";
import type { HeldLock } from "./holding.ts";
import type { KeptSession } from "./keptSession.ts";
import { lockKinds, take, type LockOptions } from "./lock.ts";
import { onAbort } from "./onAbort.ts";
import { checkOptions } from "../core/optionKinds.ts";
import { Retries } from "./retries.ts";
import { unless } from "./unless.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { SessionExpiredError } from "./zooKeeperErrors.ts";

/**
 * Repeatedly campaigns for leadership and yields each term as leader. `term.lost` is aborted when the term
 * ends for any reason. The next campaign starts once the term has ended and the loop body has returned.
 * `term.release()` steps down and campaigns again. To stop, exit the loop, abort `signal` or close the
 * session.
 *
 * Given the result of `keepSession`, the latch continues after a session expires. Given a single session, it
 * rejects on expiry. Use `followLeader` to observe the leader, including participants that use Curator's
 * LeaderLatch.
 */
export function leaderLatch(
  sessions: KeptSession | ZooKeeper,
  path: string,
  options: LockOptions = {},
): AsyncGenerator<HeldLock, void, undefined> {
  return new Endable((ending) => {
    checkOptions("leaderLatch", options, lockKinds);
    if (!isKept(sessions)) sessionOf(sessions);
    fullPath(path, "");
    return termsOf(sessions, path, options, ending);
  });
}

function isKept(sessions: KeptSession | ZooKeeper): sessions is KeptSession {
  return typeof sessions?.session === "function";
}

async function* termsOf(
  sessions: KeptSession | ZooKeeper,
  path: string,
  options: LockOptions,
  ending: AbortSignal,
): AsyncGenerator<HeldLock, void, undefined> {
  const { signal, cancel } = eitherOf([ending, options.signal]);
  try {
    while (!signal.aborted) {
      const held = await win(sessions, path, { ...options, signal });
      if (held === null) return;
      const over = eitherOf([held.lost, signal]);
      try {
        yield termOf(held, over);
        if (!over.signal.aborted) await new Promise<void>((resolve) => onAbort(over.signal, resolve));
      } finally {
        await termOf(held, over).release();
        over.cancel();
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    cancel();
  }
}

/** Resolves when a session becomes the leader, or with null if the caller has closed the session. */
async function win(
  sessions: KeptSession | ZooKeeper,
  path: string,
  options: LockOptions,
): Promise<HeldLock | null> {
  for (let retries: Retries | undefined; ;) {
    const zk = isKept(sessions)
      ? await sessions.session({ signal: options.signal }).catch(unless(SessionExpiredError, null))
      : sessions;
    if (zk === null) return null;
    try {
      return await take("leaderLatch", zk, path, options, { word: "latch-" });
    } catch (error) {
      if (!sessionOf(zk).hasEnded && !(error instanceof SessionExpiredError)) {
        if (!isKept(sessions)) throw error;
        await (retries ??= new Retries(zk)).wait(error, options.signal);
        continue;
      }
      retries = undefined;
      const { reason } = await zk.closed;
      if (isKept(sessions)) continue;
      if (reason === "closed") return null;
      throw error;
    }
  }
}

function termOf(held: HeldLock, over: Either): HeldLock {
  const release = (): Promise<void> => {
    over.abort(new Error(`the term ${held.path} is over: the leader has stepped down`));
    return held.release();
  };
  return {
    path: held.path,
    token: held.token,
    get lost() {
      // Reading `held.lost` aborts that signal if its deadline has passed.
      return held.lost.aborted ? held.lost : over.signal;
    },
    release,
    [Symbol.asyncDispose]: release,
  };
}

interface Either {
  readonly signal: AbortSignal;
  abort(reason: unknown): void;
  /** Removes the abort listeners. */
  readonly cancel: () => void;
}

/** Returns a signal that is aborted as soon as any of `signals` is aborted. */
function eitherOf(signals: readonly (AbortSignal | undefined)[]): Either {
  const controller = new AbortController();
  const cancels = signals.map((each) => {
    if (each?.aborted === true) controller.abort(each.reason);
    return onAbort(each, () => controller.abort(each?.reason));
  });
  return {
    signal: controller.signal,
    abort: (reason) => controller.abort(reason),
    cancel: () => cancels.forEach((each) => each()),
  };
}
