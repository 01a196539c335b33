import { AbortableGenerator } from "../recipes/abortableGenerator.ts";

export type { ConnectOptions, TlsOptions } from "./nodeClient.ts";

/*
 * Lazy-loading wrappers around the functions of `nodeClient.ts`, for the package's main entry point. A
 * program that only starts servers loads no client code except the error classes.
 */

type ClientModule = typeof import("./nodeClient.ts");
type ZnodeGenerator = ReturnType<ClientModule["follow"]>;

const loadClient = (): Promise<ClientModule> => import("./nodeClient.ts");

/** Opens a session with an ensemble. See `connect` in `zabra/client`. */
export const connect: ClientModule["connect"] = async (...args) => (await loadClient()).connect(...args);

/** Acquires a lock, waiting if necessary. See `lock` in `zabra/client`. */
export const lock: ClientModule["lock"] = async (...args) => (await loadClient()).lock(...args);

/** Acquires a lock if it is free, and otherwise resolves with null. See `tryLock` in `zabra/client`. */
export const tryLock: ClientModule["tryLock"] = async (...args) => (await loadClient()).tryLock(...args);

/** Campaigns for leadership. See `elect` in `zabra/client`. */
export const elect: ClientModule["elect"] = async (...args) => (await loadClient()).elect(...args);

/** Yields the data of a znode initially and after each change. See `follow` in `zabra/client`. */
export const follow: ClientModule["follow"] = (...args) =>
  createLazyGenerator((client) => client.follow(...args));

/** Yields the current leader initially and after each change. See `followLeader` in `zabra/client`. */
export const followLeader: ClientModule["followLeader"] = (...args) =>
  createLazyGenerator((client) => client.followLeader(...args));

function createLazyGenerator(createGenerator: (client: ClientModule) => ZnodeGenerator): ZnodeGenerator {
  return new AbortableGenerator(async function* (signal) {
    const generator = createGenerator(await loadClient());
    signal.addEventListener("abort", () => void generator.return());
    if (!signal.aborted) yield* generator;
  });
}
