import type { SeededRandom } from "../../random.ts";
import type { DiskOperation, SimulatedDisk } from "../../simulatedDisk.ts";

interface PendingOperation {
  readonly operation: DiskOperation;
  readonly resolve: () => void;
}

/** Holds back the operations of a disk, and completes them one at a time in random order. */
export class DiskScheduler {
  readonly #random: SeededRandom;
  readonly #pending: PendingOperation[] = [];

  constructor(disk: SimulatedDisk, random: SeededRandom) {
    this.#random = random;
    disk.onOperation = (operation) =>
      operation.name === "read" && random.chance(0.8)
        ? undefined
        : new Promise((resolve) => this.#pending.push({ operation, resolve }));
  }

  isSyncing(path: string): boolean {
    return this.#pending.some(({ operation }) => operation.name === "datasync" && operation.path === path);
  }

  /** Completes one operation and everything that follows from it. Returns null if the disk is idle. */
  async step(): Promise<DiskOperation | null> {
    await drainMicrotasks();
    const pending = this.#pending;
    if (pending.length === 0) return null;
    const chosen = pending[this.#random.nextInt(pending.length)];
    // The kernel applies the writes and truncations of one file in order.
    const index = isFileChange(chosen)
      ? pending.findIndex((other) => isFileChange(other) && other.operation.path === chosen.operation.path)
      : pending.indexOf(chosen);
    const [{ operation, resolve }] = pending.splice(index, 1);
    resolve();
    await drainMicrotasks();
    return operation;
  }
}

function isFileChange({ operation }: PendingOperation): boolean {
  return operation.name === "write" || operation.name === "truncate";
}

async function drainMicrotasks(): Promise<void> {
  // A `nextTick` callback that is scheduled from a microtask runs after the last microtask.
  await Promise.resolve();
  await new Promise((resolve) => process.nextTick(resolve));
}
