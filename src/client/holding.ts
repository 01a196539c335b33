import { again } from "./lostAnswers.ts";
import type { Watch } from "./watchReader.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";

/** A lock that this session holds. A lease, a term as leader and a place in a group are held alike. */
export interface HeldLock {
  /** The znode that stands for it. */
  readonly path: string;
  /**
   * Rises with each holder. Whatever the lock protects can refuse those who come with a smaller token than it
   * has seen: no signal reaches a paused process in time.
   */
  readonly token: bigint;
  /**
   * Fires when somebody else may hold the lock: the session has ended, the znode is gone, or the majority of
   * the servers has not answered for the session timeout. So the session asks it each third of that time. It
   * does not fire at a mere reconnect, nor after a release.
   */
  readonly lost: AbortSignal;
  /**
   * Resolves when the lock is free. Without a connection it waits no longer than the session timeout. The
   * lock is then free when the session expires, or at the next connection.
   */
  release(): Promise<void>;
  /** For `await using held = await lock(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** An ephemeral znode that stands for something. */
export interface Place {
  /** Resolves with its path when it is this session's turn. It is called again if the znode is gone then. */
  reach(signal: AbortSignal | undefined): Promise<string>;
  leave(): Promise<void>;
}

/** Waits for a place and holds it, or leaves it and rejects. `what` names it in the reason of `lost`. */
export async function holdPlace(
  zk: ZooKeeper,
  what: string,
  place: Place,
  signal: AbortSignal | undefined,
): Promise<HeldLock> {
  const { proof } = sessionOf(zk);
  try {
    for (;;) {
      const path = await place.reach(signal);
      // A server that is cut off does not know that the session has expired.
      if (!proof.isFresh) await zk.sync({ signal });
      const watch = zk.watch(path);
      const stat = await zk.exists(path, { signal }).catch(async (error: unknown) => {
        await watch.return();
        throw error;
      });
      if (stat?.ephemeralOwner === zk.session.id)
        return hold(zk, place, { what, path, token: stat.czxid, watch });
      await watch.return();
    }
  } catch (error) {
    // The caller need not wait for that. It may take a reconnect.
    place.leave().catch(() => {});
    throw error;
  }
}

interface Holding {
  readonly what: string;
  readonly path: string;
  readonly token: bigint;
  readonly watch: Watch;
}

function hold(zk: ZooKeeper, place: Place, { what, path, token, watch }: Holding): HeldLock {
  const session = sessionOf(zk);
  const controller = new AbortController();
  let isHeld = true;
  let cancel = (): void => {};
  const lookAtSession = (): void => {
    if (session.hasEnded) lose(`the session is ${session.state}`);
  };
  const stopLooking = session.onState(lookAtSession);
  const stop = (): void => {
    isHeld = false;
    cancel();
    stopLooking();
    void watch.return();
  };
  const lose = (why: string): void => {
    if (!isHeld) return;
    stop();
    controller.abort(new Error(`the ${what} ${path} is lost: ${why}`));
  };
  cancel = session.proof.whenTooOld(() =>
    lose("the majority of the servers has not answered for the session timeout"),
  );
  lookAtSession();
  const follow = async (): Promise<void> => {
    for await (const { type } of watch)
      if (type === "deleted" || (type === "missed" && (await again(() => zk.exists(path)))?.czxid !== token))
        return lose("its znode was deleted");
  };
  // The end of the session is noticed elsewhere.
  follow().catch(() => {});
  let released: Promise<void> | null = null;
  const release = (): Promise<void> => {
    stop();
    return (released ??= leaveSoon(zk, place));
  };
  return {
    path,
    token,
    get lost() {
      if (isHeld) session.proof.endIfTooOld();
      return controller.signal;
    },
    release,
    [Symbol.asyncDispose]: release,
  };
}

async function leaveSoon(zk: ZooKeeper, place: Place): Promise<void> {
  let cancel = (): void => {};
  const unproven = new Promise<void>((resolve) => (cancel = sessionOf(zk).proof.whenTooOld(resolve)));
  try {
    await Promise.race([place.leave(), unproven]);
  } finally {
    cancel();
  }
}
