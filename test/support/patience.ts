import { availableParallelism, loadavg } from "node:os";

/**
 * Returns the slowdown factor caused by the current machine load, which is the number of processes per CPU.
 * Multiply by it any timeout that must not elapse too early, such as that of a session that a test first uses
 * and then lets expire.
 */
export function patience(): number {
  return Math.max(1, loadavg()[0] / availableParallelism());
}
