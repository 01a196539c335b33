import { AsyncLocalStorage, createHook } from "node:async_hooks";

/** Is true within `withLoosePorts`. Null before its first use, since it slows all promises down. */
let isLoose: AsyncLocalStorage<boolean> | null = null;

/**
 * Whether the tests of node:test run in this process. That runner alone waits until nothing is open. A
 * variable of the environment would not do: programs that a test starts inherit it.
 */
function isUnderNodeTest(): boolean {
  const loaded: unknown = Reflect.get(process, "moduleLoadList");
  return Array.isArray(loaded) && loaded.includes("NativeModule internal/test_runner/harness");
}

/**
 * Runs what opens ports. Under node:test they do not keep the process alive, so a forgotten `stop()` does not
 * hang the run. In every other program they do: a script may start a server and have nothing else to do.
 */
export async function withLoosePorts<Result>(open: () => Promise<Result>): Promise<Result> {
  if (!isUnderNodeTest()) return open();
  const within = (isLoose ??= new AsyncLocalStorage());
  const hook = createHook({
    init(_id, type, _trigger, port: { unref?(): void }) {
      // Node has not finished the port yet.
      if (type === "TCPSERVERWRAP" && within.getStore() === true)
        void Promise.resolve().then(() => port.unref?.());
    },
  }).enable();
  try {
    return await within.run(true, open);
  } finally {
    hook.disable();
  }
}
