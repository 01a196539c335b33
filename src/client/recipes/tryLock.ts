import { withAbort } from "../abort.ts";
import { ignoreError } from "../ignoreError.ts";
import type { ZooKeeper } from "../zooKeeper.ts";
import {
  holdClaim,
  lockRules,
  releaseWithTimeout,
  SequentialNode,
  type HeldLock,
  type LockOptions,
} from "./locks.ts";
import { checkRecipeArgs } from "./options.ts";

class LockBusyError extends Error {}

/**
 * Acquires the same lock as `lock`, but resolves with null instead of waiting if another caller holds the
 * lock or is waiting for it. While disconnected, waits for the connection like any request.
 */
export async function tryLock(
  zk: ZooKeeper,
  path: string,
  options: LockOptions = {},
): Promise<HeldLock | null> {
  checkRecipeArgs("tryLock", zk, path, options, lockRules);
  const node = new SequentialNode(zk, path, { data: options.data, acl: options.acl });
  const release = (): Promise<void> => node.release();
  const acquire = async (signal: AbortSignal | undefined): Promise<string> => {
    const { path: nodePath, predecessors } = await node.locate(signal);
    if (predecessors.length === 0) return nodePath;
    // Leave the queue before resolving, so that the lock node cannot make the next attempt fail.
    await withAbort(releaseWithTimeout(zk, release), signal);
    throw new LockBusyError();
  };
  const claim = { acquire, isPreempted: () => node.isPreempted(), release };
  return holdClaim(zk, "lock", claim, options.signal).catch(ignoreError(LockBusyError, null));
}
