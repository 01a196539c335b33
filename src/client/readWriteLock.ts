import type { HeldLock } from "./holding.ts";
import { take, type LockOptions } from "./lock.ts";
import type { ZooKeeper } from "./zooKeeper.ts";

/** The words in the names of Curator's InterProcessReadWriteLock. */
const reader = "__READ__";
const writer = "__WRIT__";

/**
 * Waits until no writer is before it, and shares the lock with other readers. Its token is higher than those
 * of the writers before it. In all else it is like `lock`.
 */
export function readLock(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return take("readLock", zk, path, options, { word: reader, waitsFor: (name) => !name.includes(reader) });
}

/**
 * Waits for all readers and writers before it, also those of this session, and takes the lock alone. Readers
 * that come later wait for it. In all else it is like `lock`.
 */
export function writeLock(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return take("writeLock", zk, path, options, { word: writer });
}
