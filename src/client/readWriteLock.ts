import type { HeldLock } from "./holding.ts";
import { take, type LockOptions } from "./lock.ts";
import type { ZooKeeper } from "./zooKeeper.ts";

/** The lock node name parts used by Curator's InterProcessReadWriteLock. */
const reader = "__READ__";
const writer = "__WRIT__";

/**
 * Acquires a shared lock once no writer is ahead of it. Its fencing token is higher than those of all earlier
 * writers. Otherwise behaves like `lock`.
 */
export function readLock(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return take("readLock", zk, path, options, { word: reader, waitsFor: (name) => !name.includes(reader) });
}

/**
 * Acquires an exclusive lock after all earlier readers and writers, including those of this session. Later
 * readers wait for it. Otherwise behaves like `lock`.
 */
export function writeLock(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return take("writeLock", zk, path, options, { word: writer });
}
