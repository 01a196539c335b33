import type { ConnectRequest } from "../../protocol/records/client.ts";
import type { ClientWorld } from "./clientWorld.ts";
import { ServerConnection, type Welcome } from "./serverConnection.ts";
import type { ServerList } from "./serverList.ts";

/** Delay before the first attempt, in ms. It doubles with each subsequent attempt. */
const pauseMs = 100;
const pauseMsMax = 10_000;
/** Timeout for a server's response, in ms. */
const answerMsMax = 2000;

/**
 * Opens a session on a read-write server and makes that server the next one in the list. A new session is
 * needed because a session on a read-only server is known only to that server and cannot be resumed
 * elsewhere. Resolves with null if `ended` resolves first.
 */
export async function findWritable(
  world: ClientWorld,
  servers: ServerList,
  request: Omit<ConnectRequest, "protocolVersion">,
  ended: Promise<unknown>,
): Promise<Welcome | null> {
  let isOver = false;
  let wake = (): void => {};
  void ended.then(() => {
    isOver = true;
    wake();
  });
  for (let ms = pauseMs; ; ms = Math.min(ms * 2, pauseMsMax)) {
    await new Promise<void>((resolve) => {
      const cancel = world.after(ms, resolve);
      wake = () => {
        cancel();
        resolve();
      };
    });
    if (isOver) return null;
    const silent = { onEvent: () => {}, onAnswer: () => {} };
    const connection = new ServerConnection(world, servers.next, answerMsMax, silent);
    const welcome = await connection.open(request, false).catch(() => null);
    connection.drop(new Error("the session goes on with another connection"));
    if (isOver) return null;
    if (welcome !== null && welcome.timeOut > 0) return welcome;
    servers.skip();
  }
}
