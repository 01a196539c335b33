import type { ZooKeeper } from "./zooKeeper.ts";

/** The abort reason of a `lost` signal, and the error thrown by an operation that required the lock. */
export class LockLostError extends Error {}

/** The listener that `keepSession` registers to be notified when a live session loses a lock or a cache. */
export const outageListeners = new WeakMap<ZooKeeper, (error: Error) => void>();
