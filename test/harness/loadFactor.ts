import { availableParallelism, loadavg } from "node:os";

/**
 * Returns the load average per CPU, with a minimum of 1. Multiply timeouts, such as short session timeouts,
 * by this factor so that they do not fire prematurely on a busy machine.
 */
export function getLoadFactor(): number {
  const [load = 0] = loadavg();
  return Math.max(1, load / availableParallelism());
}
