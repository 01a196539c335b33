import type { ClientWorld } from "./clientWorld.ts";
import { trackAcquisition } from "./acquisitions.ts";
import { LockLostError, outageListeners } from "./lockLoss.ts";
import { errorText } from "../core/thrown.ts";
import { again } from "./lostAnswers.ts";
import { Retries } from "./retries.ts";
import { addRecipeWatch, retryThrottled } from "./retryingClient.ts";
import type { Watch } from "./watchReader.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { SessionExpiredError } from "./zooKeeperErrors.ts";

/** A lock held by this session. Leases, leadership and group membership use the same interface. */
export interface HeldLock {
  /** The path of the lock node. */
  readonly path: string;
  /**
   * Fencing token, which increases with each new holder. The protected resource can reject requests whose
   * token is lower than one it has already seen. This is needed because no signal can reach a paused process
   * in time.
   */
  readonly token: bigint;
  /**
   * Aborted when another client may hold the lock: the session has ended or is closing, the znode was
   * deleted, or no quorum has responded within the session timeout. It is not aborted by a brief reconnect or
   * after a release. A lost lock is released automatically, so it never becomes valid again.
   */
  readonly lost: AbortSignal;
  /**
   * Releases the lock and resolves when it is free. While disconnected, waits no longer than the session
   * timeout. In that case, the lock is freed when the session expires or the client reconnects.
   */
  release(): Promise<void>;
  /** Supports `await using held = await lock(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** An ephemeral znode that represents a claim, such as a lock or a group membership. */
export interface Place {
  /**
   * Resolves with the znode's path once this session has acquired it. Called again if the znode is then found
   * to be missing.
   */
  reach(signal: AbortSignal | undefined): Promise<string>;
  /** Resolves with true if a restore has brought back znodes that precede the held one. */
  isOvertaken?(): Promise<boolean>;
  leave(): Promise<void>;
}

/**
 * Acquires and holds `place`. On failure, releases it and rejects. `what` names it in the abort reason of
 * `lost`.
 */
export async function holdPlace(
  zk: ZooKeeper,
  what: string,
  place: Place,
  signal: AbortSignal | undefined,
): Promise<HeldLock> {
  const untrack = trackAcquisition(zk);
  const leave = (): Promise<void> => place.leave().then(untrack);
  const isOvertaken = async (): Promise<boolean> => (await place.isOvertaken?.()) === true;
  try {
    for (;;) {
      const path = await place.reach(signal);
      const confirmed = await watchOwnedZnode(zk, path, signal);
      if (confirmed !== null) return hold(zk, { what, path, ...confirmed, isOvertaken, leave });
    }
  } catch (error) {
    // Do not make the caller wait for the cleanup, which may require a reconnect.
    leave().catch(() => {});
    throw error;
  }
}

/**
 * Resolves once the server has registered a watch on the znode, or with null if the session does not own the
 * znode.
 */
async function watchOwnedZnode(
  zk: ZooKeeper,
  path: string,
  signal: AbortSignal | undefined,
): Promise<Pick<Holding, "token" | "watch"> | null> {
  for (const retries = new Retries(zk); ;) {
    const watch = addRecipeWatch(zk, path);
    const token = await confirmOwnership(zk, path, signal).catch(async (error: unknown) => {
      await watch.return();
      throw error;
    });
    // The server responds to addWatch before the read, so any watch error is known here. Without the watch, a
    // deletion would go unnoticed.
    const { error } = watch;
    if (token !== null && error === undefined) return { token, watch };
    await watch.return();
    if (token === null) return null;
    await retries.wait(error, signal);
  }
}

/**
 * Verifies that the session is alive. Resolves with the znode's czxid if the session owns it, or with null
 * otherwise.
 */
async function confirmOwnership(
  zk: ZooKeeper,
  path: string,
  signal: AbortSignal | undefined,
): Promise<bigint | null> {
  const session = sessionOf(zk);
  for (;;) {
    // A partitioned server does not know that the session has expired.
    const send = () =>
      Promise.all([session.proof.isFresh ? null : zk.sync({ signal }), zk.exists(path, { signal })]);
    const [, stat] = await retryThrottled(zk, send, signal);
    // Continue in a new event-loop iteration. There, no other promise callback can close the session between
    // the check below and the caller's first statement.
    await nextIteration(session.world);
    signal?.throwIfAborted();
    // The read may have been delayed by an outage, so check the session again.
    if (session.proof.isUsable && !session.hasEnded)
      return stat?.ephemeralOwner === session.id ? stat.czxid : null;
  }
}

/**
 * Yields to the event loop without timers, which tests mock and background tabs throttle. Falls back to a
 * timer under jsdom, which has no MessageChannel.
 */
function nextIteration(world: ClientWorld): Promise<void> {
  return new Promise((resolve) => {
    if (world.isSimulated === true || typeof MessageChannel === "undefined")
      return void world.after(0, resolve);
    const { port1, port2 } = new MessageChannel();
    port1.addEventListener("message", () => {
      port1.close();
      resolve();
    });
    port1.start();
    port2.postMessage(null, []);
  });
}

interface Holding {
  readonly what: string;
  readonly path: string;
  readonly token: bigint;
  readonly watch: Watch;
  readonly isOvertaken: () => Promise<boolean>;
  readonly leave: () => Promise<void>;
}

function hold(zk: ZooKeeper, { what, path, token, watch, isOvertaken, leave }: Holding): HeldLock {
  const session = sessionOf(zk);
  const controller = new AbortController();
  let released: Promise<void> | null = null;
  let isHeld = true;
  const cancels: (() => void)[] = [];
  const stop = (): void => {
    isHeld = false;
    for (const cancel of cancels) cancel();
    void watch.return();
  };
  const release = (): Promise<void> => {
    stop();
    return (released ??= leaveSoon(zk, leave));
  };
  const lose = (why: string, isOutage = false): void => {
    if (!isHeld) return;
    stop();
    const error = new LockLostError(`the ${what} ${path} is lost: ${why}`);
    controller.abort(error);
    // The session may have survived, and its znode would block all other clients.
    release().catch(() => {});
    if (isOutage) outageListeners.get(zk)?.(error);
  };
  const verify = async (): Promise<void> => {
    const stat = await again(zk, () => zk.exists(path));
    if (stat?.czxid !== token || stat.ephemeralOwner !== session.id) lose("its znode was deleted", true);
    else if (await again(zk, isOvertaken)) lose("the servers came back with older data", true);
  };
  const follow = async (): Promise<void> => {
    for await (const { type } of watch)
      if (type === "deleted") lose("its znode was deleted");
      // A throttled read must not delay the next event.
      else if (type === "missed") verify().catch(handleWatchError);
  };
  const handleWatchError = (error: unknown): void => {
    if (!(error instanceof SessionExpiredError))
      lose(`its znode cannot be watched (${errorText(error)})`, true);
  };
  cancels.push(
    session.onState((state) => {
      if (session.hasEnded) lose(`the session is ${state}`);
    }),
    session.proof.whenTooOld(() => {
      if (session.proof.isRevoked) lose("the session is ending");
      else lose("the majority of the servers has not answered for the session timeout", true);
    }),
    // An event may already be queued. Let the caller add its listener first.
    session.world.after(0, () => void follow().catch(handleWatchError)),
  );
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

async function leaveSoon(zk: ZooKeeper, leave: () => Promise<void>): Promise<void> {
  const session = sessionOf(zk);
  let cancel = (): void => {};
  const unproven = new Promise<void>((resolve) => (cancel = session.proof.whenTooOld(resolve)));
  try {
    await Promise.race([leave(), unproven]);
    // The znode exists until the server has processed the close.
    if (session.isClosing) await session.ended;
  } finally {
    cancel();
  }
}
