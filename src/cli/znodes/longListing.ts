import type { Stat } from "../../../protocol/records/client.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { NoAuthError } from "../../client/errors.ts";
import { ignoreError } from "../../client/ignoreError.ts";
import { sortLockNodes } from "../../client/recipes/locks.ts";
import { loadInOrder } from "../../client/subtree/concurrency.ts";
import type { ShellOutput } from "../shell/output.ts";
import type { RawClient } from "../shell/rawClient.ts";
import { formatTable } from "../terminal/table.ts";
import { toJsonStat } from "./runZnodeCommand.ts";

/** Puts the sequential names last, in the order in which they acquire a lock. The others keep their order. */
export function sortBySequence(names: readonly string[]): string[] {
  const sequentialNames = new Set(sortLockNodes(names));
  return [...names.filter((name) => !sequentialNames.has(name)), ...sequentialNames];
}

/** Prints the owner, size and modification time of each znode that still exists. */
export async function printLongListing(
  client: RawClient,
  output: ShellOutput,
  paths: readonly string[],
  formatName: (path: string) => string,
): Promise<void> {
  const rows = [];
  const readStat = (path: string) => client.exists(path).catch(ignoreError(NoAuthError, "denied" as const));
  for await (const [path, result] of loadInOrder(paths, readStat)) {
    if (result === null) continue;
    // An unreadable znode stays in the list, because it may be the one that holds the lock.
    const stat = result === "denied" ? null : result;
    if (stat === null) output.warnSkipped(`${path}: permission denied, so its owner and size are unknown`);
    if (output.isJson) output.printResult({ path, stat: stat && toJsonStat(stat) }, () => "");
    else rows.push([...(stat === null ? ["?", "?", "?", "?"] : formatStatCells(stat)), formatName(path)]);
  }
  if (rows.length > 0)
    output.printLine(formatTable([["OWNER", "BYTES", "CHILDREN", "MODIFIED", "NAME"], ...rows]).join("\n"));
}

function formatStatCells({ ephemeralOwner, dataLength, numChildren, mtime }: Stat): (string | number)[] {
  const time = new Date(Number(mtime)).toISOString().replace(/\.\d+/, "");
  return [ephemeralOwner === 0n ? "-" : formatHex(ephemeralOwner), dataLength, numChildren, time];
}
