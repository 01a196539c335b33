import { existsSync, statSync } from "node:fs";

/** Subcommands that users try in order to start a server, although no subcommand is needed. */
const startAliases: ReadonlySet<string> = new Set(["start", "serve"]);

/** Removes a leading `start` or `serve`, unless it is the only argument and names a file. */
export function withoutStartAlias(positional: readonly string[]): readonly string[] {
  const [first = "", ...rest] = positional;
  if (!startAliases.has(first)) return positional;
  return rest.length === 0 && existsSync(first) && statSync(first).isFile() ? positional : rest;
}

/** Returns an error message if the only argument is neither a command nor a file. Otherwise returns null. */
export function describeUnknownCommand([first = "", ...rest]: readonly string[]): string | null {
  if (rest.length > 0 || !/^[a-z][a-z-]*$/i.test(first) || existsSync(first)) return null;
  const advice =
    first === "stop" || first === "restart"
      ? `stop a server with Ctrl-C or SIGTERM, or run zkServer.sh ${first} if that script started it`
      : "run zabra --help to list the commands, or zabra <zoo.cfg> to start a server";
  return `${first} is neither a command nor a file; ${advice}`;
}
