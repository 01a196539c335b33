import { ErrorCode } from "../../../../protocol/errors.ts";
import { AddWatchMode, WatcherType } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { ask, type Steps, type User, type Workload, type WorkloadHost } from "./workload.ts";

const top = "/news";
const paths = [top, `${top}/below`];

/**
 * Clients update two znodes and, if their library supports it, set persistent watches on them. The watch
 * oracle checks the events.
 */
export function persistentWatches(host: WorkloadHost): Workload {
  function* round({ random, session }: User): Steps {
    if (!session.library.hasPersistentWatches || random.chance(0.8))
      return void (yield* ask(OpCode.setData, {
        path: paths[random.below(paths.length)],
        data: null,
        version: -1,
      }));
    const isRecursive = random.chance(0.5);
    if (random.chance(0.6)) {
      const mode = isRecursive ? AddWatchMode.PERSISTENT_RECURSIVE : AddWatchMode.PERSISTENT;
      yield* ask(OpCode.addWatch, { path: top, mode });
      return host.met("persistent watches set");
    }
    const type = isRecursive ? WatcherType.PERSISTENT_RECURSIVE : WatcherType.PERSISTENT;
    yield* ask(OpCode.removeWatches, { path: top, type }, ErrorCode.NOWATCHER);
  }

  return { znodes: paths.map((path) => ({ path })), join: (user) => ({ round: () => round(user) }) };
}
