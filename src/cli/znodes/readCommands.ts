import { isUtf8 } from "node:buffer";
import { NoNodeError } from "../../client/errors.ts";
import { walkDescendants } from "../../client/subtree/traversal.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { treeCommand, tryGetChildren } from "../shell/additionalCommands.ts";
import type { ParsedShellArgs } from "../shell/commandParser.ts";
import { duCommand } from "../shell/duCommand.ts";
import type { RawClient } from "../shell/rawClient.ts";
import { formatHexDump, formatStat, toJsonData } from "../shell/zkCliCommands.ts";
import { formatCount, withProgress } from "../terminal/progress.ts";
import { printLongListing, sortBySequence } from "./longListing.ts";
import { checkReadPath, runZnodeCommand, toJsonStat } from "./runZnodeCommand.ts";

export function runLs(args: ArgumentsOf<"ls">): Promise<number> {
  const path = checkReadPath(args.positionals.at(0));
  return runZnodeCommand("ls", args, async ({ session, output, signal }) => {
    const client = await session.getClient();
    const { names, stat } = await client.getChildren(path);
    const { recursive, long } = args.values;
    const sort = long ? sortBySequence : (children: string[]) => children;
    if (recursive) {
      const getChildren = async (parent: string): Promise<{ names: string[] }> => ({
        names: sort(parent === path ? names : await tryGetChildren(client, output, parent)),
      });
      await withListingProgress(client, async () => {
        const paths: string[] = [];
        for await (const descendant of walkDescendants({ getChildren }, path, signal))
          if (long) paths.push(descendant);
          else output.printResult({ path: descendant }, () => descendant);
        await printLongListing(client, output, paths, (descendant) => descendant);
      });
    } else if (long) {
      const paths = sort(names).map((name) => getChildPath(path, name));
      await printLongListing(client, output, paths, (child) => child.slice(child.lastIndexOf("/") + 1));
    } else if (output.isJson || names.length > 0)
      output.printResult({ path, children: names, stat: toJsonStat(stat) }, () => names.join("\n"));
  });
}

export function runGet(args: ArgumentsOf<"get">): Promise<number> {
  const path = checkReadPath(args.positionals[0]);
  return runZnodeCommand("get", args, async ({ session, output }) => {
    const { data, stat } = await (await session.getClient()).getData(path);
    if (output.isJson)
      return output.printResult({ path, ...toJsonData(data), stat: toJsonStat(stat) }, () => "");
    if (data === null || data.length === 0) return;
    if (!process.stdout.isTTY) process.stdout.write(data);
    else
      output.printLine(isUtf8(data) ? Buffer.from(data).toString().replace(/\n$/, "") : formatHexDump(data));
  });
}

export function runStat(args: ArgumentsOf<"stat">): Promise<number> {
  const path = checkReadPath(args.positionals[0]);
  return runZnodeCommand("stat", args, async ({ session, output }) => {
    const stat = await (await session.getClient()).exists(path);
    if (stat === null) throw new NoNodeError(path);
    output.printResult(toJsonStat(stat), () => formatStat(stat));
  });
}

export function runTree(args: ArgumentsOf<"tree">): Promise<number> {
  const shellArgs = toShellArgs(args.positionals.at(0), { L: args.values.depth });
  return runZnodeCommand("tree", args, async (context) =>
    withListingProgress(await context.session.getClient(), async () => treeCommand.run(context, shellArgs)),
  );
}

/** Shows progress on a terminal, unless the listing itself appears there. */
function withListingProgress(client: RawClient, list: () => Promise<void>): Promise<void> {
  const isQuiet = process.stdout.isTTY || !process.stderr.isTTY;
  return withProgress(() => `listed ${formatCount(client.listedCount)} znodes`, list, isQuiet);
}

export function runDu(args: ArgumentsOf<"du">): Promise<number> {
  const shellArgs = toShellArgs(args.positionals.at(0), { L: args.values.depth, n: args.values.count });
  return runZnodeCommand("du", args, (context) => duCommand.run(context, shellArgs));
}

function toShellArgs(path: string | undefined, values: Record<string, number | undefined>): ParsedShellArgs {
  const options = new Map<string, string>();
  for (const [name, value] of Object.entries(values))
    if (value !== undefined) options.set(name, String(value));
  return { args: [checkReadPath(path)], options };
}
