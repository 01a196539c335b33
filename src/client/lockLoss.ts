import type { ZooKeeper } from "./zooKeeper.ts";

/** The reason of a `lost` signal, and the error of an operation that needed the lock. */
export class LockLostError extends Error {}

/** The listener that `keepSession` registers to learn that an outage has cost a session one of its locks. */
export const outageListeners = new WeakMap<ZooKeeper, (error: LockLostError) => void>();
