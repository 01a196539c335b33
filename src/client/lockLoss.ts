import type { ZooKeeper } from "./zooKeeper.ts";

/** The reason of a `lost` signal, and the error of an operation that needed the lock. */
export class LockLostError extends Error {}

/** The listener that `keepSession` registers to learn that a live session has lost a lock or a cache. */
export const outageListeners = new WeakMap<ZooKeeper, (error: Error) => void>();
