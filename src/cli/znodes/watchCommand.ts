import { once } from "node:events";
import { ConnectionLossError, SessionExpiredError } from "../../client/errors.ts";
import type { Watch, WatchEvent } from "../../client/session/watchManager.ts";
import { delay } from "../../node/realTime.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import type { CommandContext } from "../shell/commandParser.ts";
import { printMessage } from "../terminal/progress.ts";
import { onOutputClosed } from "./closedOutput.ts";
import { checkReadPath, runZnodeCommand } from "./runZnodeCommand.ts";

const reconnectDelayMs = 1000;

export function runWatch(args: ArgumentsOf<"watch">): Promise<number> {
  const path = checkReadPath(args.positionals[0]);
  return runZnodeCommand("watch", args, (context) => {
    const readerExit = new Promise<void>((resolve) => onOutputClosed(resolve));
    return Promise.race([printEvents(context, path, args.values.count), readerExit]).catch(
      (error: unknown) => {
        // An interruption is the normal way to stop.
        if (!context.signal.aborted) throw error;
      },
    );
  });
}

async function printEvents(context: CommandContext, path: string, maxCount = Infinity): Promise<void> {
  const { output, signal } = context;
  const print = ({ zxid, ...event }: WatchEvent): void =>
    output.printResult({ ...event, zxid: zxid === -1n ? null : zxid }, () => `${event.type} ${event.path}`);
  let count = 0;
  for (let watch = await addWatch(context, path); ;) {
    try {
      for await (const event of watch) {
        print(event);
        if (++count === maxCount) return;
        // Leave the events in the watch's bounded buffer, which reports an overflow as `missed`.
        if (process.stdout.writableNeedDrain) await once(process.stdout, "drain", { signal });
      }
      return;
    } catch (error) {
      if (!(error instanceof SessionExpiredError) || signal.aborted) throw error;
    }
    printMessage("zabra watch: the session has expired; opening a new session");
    watch = await addWatchInNewSession(context, path);
    print({ type: "missed", path, zxid: -1n });
    if (++count === maxCount) return;
  }
}

/** Resolves once the server has the watch, and says so on standard error for scripts that wait for it. */
async function addWatch({ session }: CommandContext, path: string): Promise<Watch> {
  const client = await session.getClient();
  const watch = client.zk.watch(path, { recursive: true });
  // The server responds in order. It rejects this read if it would withhold the znode's events.
  const stat = await client.exists(path);
  printMessage(`watching ${escapeInvisible(path)}${stat === null ? ", which does not exist yet" : ""}`);
  return watch;
}

async function addWatchInNewSession(context: CommandContext, path: string): Promise<Watch> {
  const { session, signal } = context;
  for (;;) {
    try {
      await session.release();
      await session.connect(session.connectString);
      return await addWatch(context, path);
    } catch (error) {
      if (!(error instanceof ConnectionLossError || error instanceof SessionExpiredError)) throw error;
    }
    await delay(reconnectDelayMs, undefined, { signal });
  }
}
