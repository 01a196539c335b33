import type { ClientWorld } from "./clientWorld.ts";

/** A timer that fires more than this many ms late indicates that the process was busy or suspended. */
const lateMs = 20;

/**
 * Calls `run` after `ms` and returns a function that cancels the call. If the timer fires late because the
 * process was busy, the call is delayed briefly so that responses that have already arrived are read first
 * and can cancel it.
 */
export function afterReading(
  world: Pick<ClientWorld, "after" | "nowMs">,
  ms: number,
  run: () => void,
): () => void {
  const dueMs = world.nowMs() + ms;
  let cancel = world.after(ms, () => {
    if (world.nowMs() - dueMs <= lateMs) run();
    else cancel = world.after(lateMs, run);
  });
  return () => cancel();
}
