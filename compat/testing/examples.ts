import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../manual/commands.ts";
import { typeIn } from "../manual/shell.ts";

/** Returns a page's sections, keyed by title. The text before the first heading has the title "". */
export function sectionsOf(page: string): Map<string, string> {
  const [start, ...sections] = readFileSync(join(root, page), "utf8").split(/^## /m);
  return new Map([["", start], ...sections.map((text) => [text.split("\n")[0], text] as const)]);
}

/**
 * Executes a section's code blocks in order and returns its shell commands. A test file with "job" in its
 * name is saved twice, so that two test files use the same paths concurrently.
 *
 * @param typed Commands that the reader has already entered in the same shell.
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
