import type { Data } from "./createForm.ts";
import { holdPlace, type HeldLock } from "./holding.ts";
import { data, signal, type OptionKinds } from "../core/optionKinds.ts";
import { QueuePlace, type PlaceForm } from "./queuePlace.ts";
import { checkRecipe, recipeAcl, type AclOptions } from "./recipeCall.ts";
import type { ZooKeeper } from "./zooKeeper.ts";

export interface LockOptions extends AclOptions {
  /** Aborts the wait with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Data to store in the lock node, such as a host name. */
  readonly data?: Data;
}

/**
 * Acquires a lock, waiting if necessary. Waiters acquire it in call order. `path` is created if it does not
 * exist and must be used only for this lock. Rejects with a `SessionExpiredError` if the session ends first.
 */
export function lock(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return take("lock", zk, path, options);
}

export const lockKinds: OptionKinds<LockOptions> = { signal, data, acl: recipeAcl };

/** Acquires a lock. `owner` is the name of the calling function, for error messages. */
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
 * Campaigns for leadership and resolves when this session becomes the leader. It remains the leader until
 * `lost` is aborted or `release` is called. `data` identifies the leader to other clients (see
 * `followLeader`). Rejects in the same cases as `lock`.
 */
export function elect(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return take("elect", zk, path, options);
}
