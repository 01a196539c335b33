import { visibleText } from "../../core/visibleText.ts";
import type { CliSession } from "./cliSession.ts";
import { commandNames, ownCommands, zkCliCommands } from "./allCommands.ts";
import { childPath } from "./treeWalk.ts";

/** More candidates than that help nobody, and fill the terminal. */
const candidatesMax = 500;

/** Returns what may stand in place of the last word of a line, and that word. */
export async function completeLine(line: string, session: CliSession): Promise<[string[], string]> {
  const word = /(?<!\S)\S*$/.exec(line)?.[0] ?? "";
  const first = /^\s*(\S+)\s/.exec(line)?.[1];
  const choose = (all: readonly string[]): [string[], string] => [
    all.filter((each) => each.startsWith(word)).slice(0, candidatesMax),
    word,
  ];
  if (first === undefined) return choose(commandNames().map((name) => `${name} `));
  if (word.startsWith("-")) {
    const form = (zkCliCommands.get(first) ?? ownCommands.get(first))?.form;
    return choose([...(form?.flags ?? []), ...(form?.values ?? [])].map((name) => `-${name} `));
  }
  return word.startsWith("/") ? choose(await childrenOf(word, session)) : [[], word];
}

/** Resolves with the paths in the folder of a path that is being written. */
async function childrenOf(word: string, session: CliSession): Promise<string[]> {
  const parent = word.slice(0, word.lastIndexOf("/")) || "/";
  try {
    const { names } = await (await session.client()).children(parent);
    // A name with a blank needs quotes around its path, and one that shows itself otherwise would mislead.
    return names
      .filter((name) => !/\s/.test(name) && visibleText(name) === name)
      .map((name) => childPath(parent, name));
  } catch {
    return [];
  }
}
