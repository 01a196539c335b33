export { barrier, type Barrier } from "./barriers.ts";
export { counter, type Counter } from "./counter.ts";
export { doubleBarrier, type DoubleBarrierOptions, type EnteredBarrier } from "./barriers.ts";
export { follow } from "./follow.ts";
export { joinGroup, type GroupOptions } from "./group.ts";
export { keepSession, type KeepSessionOptions, type ManagedSession } from "./keepSession.ts";
export { elect, followLeader, leaderLatch } from "./leaderElection.ts";
export { lock, readLock, writeLock } from "./locks.ts";
export { queue, type Queue, type QueueOptions, type TakenItem } from "./queue.ts";
export type { AclOptions } from "./options.ts";
export { semaphore, type SemaphoreOptions } from "./semaphore.ts";
export { writeOnce, type WriteOnceOptions } from "./writeOnce.ts";
export { cacheChildren, cacheTree } from "./treeCache.ts";
export type { CacheChange, CacheOptions, ZnodeCache } from "./treeCache.ts";

// Deprecated aliases, kept for backward compatibility.
export type {
  /** @deprecated Use `KeepSessionOptions`. */
  KeepSessionOptions as KeepOptions,
  /** @deprecated Use `ManagedSession`. */
  ManagedSession as KeptSession,
} from "./keepSession.ts";
