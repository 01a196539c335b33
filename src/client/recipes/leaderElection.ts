import { checkOptions } from "../../util/optionValidation.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import { onAbort } from "../abort.ts";
import { toServerPath } from "../chroot.ts";
import { SessionExpiredError } from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import { getSession, type ZooKeeper } from "../zooKeeper.ts";
import { AbortableGenerator } from "./abortableGenerator.ts";
import {
  followRules,
  readZnode,
  watchChanges,
  type FollowOptions,
  type ZnodeData,
  type ZnodeReader,
} from "./follow.ts";
import type { ManagedSession } from "./keepSession.ts";
import { acquireLock, lockRules, sortLockNodes, type HeldLock, type LockOptions } from "./locks.ts";
import { Retrier } from "./retry.ts";
import { listChildren } from "./znodeHelpers.ts";

/**
 * Repeatedly campaigns for leadership and yields once per leadership term. `term.lost` is aborted when the
 * term ends for any reason. The next campaign starts once the term has ended and the loop body has returned.
 * `term.release()` steps down and campaigns again. To stop, exit the loop, abort `signal` or close the
 * session.
 *
 * With a `ManagedSession` from `keepSession`, the latch survives session expiry. With a plain client, it
 * rejects on expiry. Use `followLeader` to observe the leader, which may also be a Curator LeaderLatch.
 */
export function leaderLatch(
  sessions: ManagedSession | ZooKeeper,
  path: string,
  options: LockOptions = {},
): AsyncGenerator<HeldLock, void, undefined> {
  return new AbortableGenerator((stopSignal) => {
    checkOptions("leaderLatch", options, lockRules);
    if (!isManagedSession(sessions)) getSession(sessions);
    toServerPath(path, "");
    return runElections(sessions, path, options, stopSignal);
  });
}

function isManagedSession(sessions: ManagedSession | ZooKeeper): sessions is ManagedSession {
  return typeof sessions?.session === "function";
}

async function* runElections(
  sessions: ManagedSession | ZooKeeper,
  path: string,
  options: LockOptions,
  stopSignal: AbortSignal,
): AsyncGenerator<HeldLock, void, undefined> {
  const { signal, cancel } = combineSignals([stopSignal, options.signal]);
  try {
    while (!signal.aborted) {
      const heldLock = await campaign(sessions, path, { ...options, signal });
      if (heldLock === null) return;
      const termEnd = combineSignals([heldLock.lost, signal]);
      try {
        yield createTerm(heldLock, termEnd);
        if (!termEnd.signal.aborted) await new Promise<void>((resolve) => onAbort(termEnd.signal, resolve));
      } finally {
        await createTerm(heldLock, termEnd).release();
        termEnd.cancel();
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    cancel();
  }
}

/** Resolves with the leader lock once elected, or with null if the caller has closed the session. */
async function campaign(
  sessions: ManagedSession | ZooKeeper,
  path: string,
  options: LockOptions,
): Promise<HeldLock | null> {
  for (let retrier: Retrier | undefined; ;) {
    const zk = isManagedSession(sessions)
      ? await sessions.session({ signal: options.signal }).catch(ignoreError(SessionExpiredError, null))
      : sessions;
    if (zk === null) return null;
    try {
      return await acquireLock("leaderLatch", zk, path, options, { label: "latch-" });
    } catch (error) {
      if (!getSession(zk).hasEnded && !(error instanceof SessionExpiredError)) {
        if (!isManagedSession(sessions)) throw error;
        await (retrier ??= new Retrier(zk)).wait(error, options.signal);
        continue;
      }
      retrier = undefined;
      const { reason } = await zk.closed;
      if (isManagedSession(sessions)) continue;
      if (reason === "closed") return null;
      throw error;
    }
  }
}

function createTerm(heldLock: HeldLock, termEnd: CombinedSignal): HeldLock {
  const release = (): Promise<void> => {
    termEnd.abort(new Error(`term ${heldLock.path} ended: the leader stepped down`));
    return heldLock.release();
  };
  return {
    path: heldLock.path,
    token: heldLock.token,
    get lost() {
      // Reading `heldLock.lost` checks the session deadline and aborts the signal if the deadline has passed.
      return heldLock.lost.aborted ? heldLock.lost : termEnd.signal;
    },
    release,
    [Symbol.asyncDispose]: release,
  };
}

interface CombinedSignal {
  readonly signal: AbortSignal;
  abort(reason: unknown): void;
  /** Removes the abort listeners. */
  readonly cancel: () => void;
}

/** Returns a signal that is aborted as soon as any of `signals` is aborted. */
function combineSignals(signals: readonly (AbortSignal | undefined)[]): CombinedSignal {
  const controller = new AbortController();
  const cleanups = signals.map((sourceSignal) => {
    if (sourceSignal?.aborted === true) controller.abort(sourceSignal.reason);
    return onAbort(sourceSignal, () => controller.abort(sourceSignal?.reason));
  });
  return {
    signal: controller.signal,
    abort: (reason) => controller.abort(reason),
    cancel: () => cleanups.forEach((cleanup) => cleanup()),
  };
}

/**
 * Campaigns for leadership and resolves when this session becomes the leader. It remains the leader until
 * `lost` is aborted or `release` is called. `data` identifies the leader to other clients (see
 * `followLeader`). Rejects in the same cases as `lock`.
 */
export function elect(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return acquireLock("elect", zk, path, options);
}

/**
 * Yields the znode and data of the current leader among the clients that call `elect` with this path, or null
 * while there is no leader. In all other respects, behaves like `follow`.
 */
export function followLeader(
  zk: ZooKeeper,
  path: string,
  options: FollowOptions = {},
): AsyncGenerator<ZnodeData | null, void, undefined> {
  const readLeader: ZnodeReader = async (requestOptions) => {
    for (;;) {
      const [leaderNode] = sortLockNodes(await listChildren(zk, path, requestOptions.signal));
      if (leaderNode === undefined) return null;
      const znode = await readZnode(zk, getChildPath(path, leaderNode), requestOptions);
      // A missing znode means that the leader has just stepped down, so retry.
      if (znode !== null) return znode;
    }
  };
  return new AbortableGenerator((stopSignal) => {
    checkOptions("followLeader", options, followRules);
    getSession(zk);
    return watchChanges(zk, path, readLeader, [stopSignal, options.signal]);
  });
}
