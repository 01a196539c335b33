import { findSimilarName } from "../../util/similarNames.ts";

/** The commands of similar tools, and their equivalents. */
const equivalents: ReadonlyMap<string, string> = new Map([
  ["cat", "get"],
  ["del", "delete"],
  ["deleteall", "delete -r"],
  ["getacl", "get-acl"],
  ["list", "ls"],
  ["mkdir", "create"],
  ["put", "set --create"],
  ["rm", "delete"],
  ["rmr", "delete -r"],
  ["setacl", "set-acl"],
  ["stats", "stat"],
]);

/** The commands that only the shell has. This list lets a suggestion avoid loading the shell. */
const shellCommandNames = (
  "addWatch addauth close config connect cp delquota diff edit exit find getAllChildrenNumber " +
  "getEphemerals grep history listquota mv printwatches quit reconfig redo removewatches setquota " +
  "sync whoami"
).split(" ");

/** Returns the command that `input` translates, misspells, or abbreviates. */
export function findSimilarCommand(input: string, names: readonly string[]): string | undefined {
  const word = input.toLowerCase();
  const shellCommand = shellCommandNames.find((name) => name.toLowerCase() === word);
  if (shellCommand !== undefined) return `shell ${shellCommand}`;
  return (
    equivalents.get(word) ??
    names.find((name) => name === word) ??
    names.find((name) => word.length >= 3 && name.startsWith(word)) ??
    findSimilarName(word, names)
  );
}
