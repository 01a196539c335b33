import { Endable } from "../endable.ts";

export type { ConnectOptions, TlsForm } from "./nodeClient.ts";

/*
 * Lazy-loading wrappers around the functions of `nodeClient.ts`, for the package's main entry point. Programs
 * that only start servers load none of the client except its error classes.
 */

type Client = typeof import("./nodeClient.ts");
type Followed = ReturnType<Client["follow"]>;

const load = (): Promise<Client> => import("./nodeClient.ts");

/** Opens a session with an ensemble. See `connect` in `nodeClient.ts`. */
export const connect: Client["connect"] = async (...given) => (await load()).connect(...given);

/** Acquires a lock, waiting if necessary. See `lock` in `nodeClient.ts`. */
export const lock: Client["lock"] = async (...given) => (await load()).lock(...given);

/** Campaigns for leadership. See `elect` in `nodeClient.ts`. */
export const elect: Client["elect"] = async (...given) => (await load()).elect(...given);

/** Yields the data of a znode initially and after each change. See `follow` in `nodeClient.ts`. */
export const follow: Client["follow"] = (...given) => late((client) => client.follow(...given));

/** Yields the current leader initially and after each change. See `followLeader` in `nodeClient.ts`. */
export const followLeader: Client["followLeader"] = (...given) =>
  late((client) => client.followLeader(...given));

function late(begin: (client: Client) => Followed): Followed {
  return new Endable(async function* (ending) {
    const followed = begin(await load());
    ending.addEventListener("abort", () => void followed.return());
    if (!ending.aborted) yield* followed;
  });
}
