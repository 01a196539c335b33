import type { Data } from "./createForm.ts";
import { holdPlace, type HeldLock } from "./holding.ts";
import { data, signal, type OptionKinds } from "../core/optionKinds.ts";
import { QueuePlace, type PlaceForm } from "./queuePlace.ts";
import { checkRecipe, recipeAcl, type AclOptions } from "./recipeCall.ts";
import type { ZooKeeper } from "./zooKeeper.ts";

export interface LockOptions extends AclOptions {
  /** Gives up waiting, with the signal's reason. */
  readonly signal?: AbortSignal;
  /** What the znode of the place holds, such as the name of a host. */
  readonly data?: Data;
}

/**
 * Waits for a lock and takes it. Those who wait get it in the order of their calls. `path` is created if it
 * is missing, and belongs to the lock. Rejects with a `SessionExpiredError` if the session ends first.
 */
export function lock(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return take("lock", zk, path, options);
}

export const lockKinds: OptionKinds<LockOptions> = { signal, data, acl: recipeAcl };

/** Takes a lock for the call that `owner` names. */
export async function take(
  owner: string,
  zk: ZooKeeper,
  path: string,
  options: LockOptions,
  form: PlaceForm = {},
): Promise<HeldLock> {
  checkRecipe(owner, zk, path, options, lockKinds);
  const place = new QueuePlace(zk, path, { ...form, data: options.data, acl: options.acl });
  return holdPlace(zk, "lock", place, options.signal);
}

/**
 * Stands for election and resolves when this session leads. It leads until `lost` fires or `release` is
 * called. `data` tells the others who leads, see `followLeader`. Rejects as `lock` does.
 */
export function elect(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return take("elect", zk, path, options);
}
