import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../manual/commands.ts";
import { typeIn } from "../manual/shell.ts";

/** Returns the sections of a page by their titles. What stands before the first one has the title "". */
export function sectionsOf(page: string): Map<string, string> {
  const [start, ...sections] = readFileSync(join(root, page), "utf8").split(/^## /m);
  return new Map([["", start], ...sections.map((text) => [text.split("\n")[0], text] as const)]);
}

/**
 * Does what a section says, one block after the other. Returns its commands. A test file with "job" in its name
 * is saved twice, so that two files use the same paths side by side.
 *
 * @param typed What the reader has typed into the same shell before.
 */
export async function follow(
  text: string | undefined,
  place: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
  typed: readonly string[] = [],
): Promise<string[]> {
  if (text === undefined) throw new Error("the page has no such section");
  const commands: string[] = [];
  for (const { 1: language, 2: block, index } of text.matchAll(/^```(\w+)\n([^]*?)^```$/gm)) {
    if (language === "sh") {
      await typeIn([...typed, block].join("\n"), { ...place, timeout: 300_000 });
      commands.push(block);
      continue;
    }
    const [, name] = /Save this as `([^`]+)`:\s*$/.exec(text.slice(0, index)) ?? [];
    if (name === undefined) throw new Error(`no sentence says where to save the ${language} program`);
    mkdirSync(dirname(join(place.cwd, name)), { recursive: true });
    writeFileSync(join(place.cwd, name), block);
    const twin = name.replace("job", "twin").replace("Job", "Twin");
    if (twin !== name) writeFileSync(join(place.cwd, twin), block.replaceAll("Job", "Twin"));
  }
  return commands;
}
