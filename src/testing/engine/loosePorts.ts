import { AsyncLocalStorage, createHook } from "node:async_hooks";
import { isNodeTestLoaded, unrefServerHandle } from "../../node/nodeInternals.ts";

/** Is true within `withLoosePorts`. Null before its first use, since it slows all promises down. */
let isLoose: AsyncLocalStorage<boolean> | null = null;

/**
 * Runs what opens ports. Under node:test they do not keep the process alive, so a forgotten `stop()` does not
 * hang the run. In every other program they do: a script may start a server and have nothing else to do.
 */
export async function withLoosePorts<Result>(open: () => Promise<Result>): Promise<Result> {
  // Only that runner waits until nothing is open. An environment variable would not identify it, because
  // programs that a test starts inherit the variable.
  if (!isNodeTestLoaded()) return open();
  const within = (isLoose ??= new AsyncLocalStorage());
  const hook = createHook({
    init(_id, type, _trigger, resource) {
      if (within.getStore() === true) unrefServerHandle(type, resource);
    },
  }).enable();
  try {
    return await within.run(true, open);
  } finally {
    hook.disable();
  }
}
