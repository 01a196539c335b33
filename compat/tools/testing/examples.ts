import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runScript } from "../../deployments/manual/shell.ts";
import { repoRoot } from "../../harness/paths.ts";
import type { Shell } from "./user.ts";

/** Returns a page's sections, keyed by title. The text before the first heading has the title "". */
export function readSections(page: string): Map<string, string> {
  const [intro, ...sections] = readFileSync(join(repoRoot, page), "utf8").split(/^## /m);
  return new Map([["", intro], ...sections.map((text) => [text.split("\n")[0], text] as const)]);
}

/**
 * Runs the shell blocks of a documentation section and saves its other code blocks as files, in order.
 * Returns the output of the shell blocks. A file with "job" in its name is saved under a second name too,
 * so that two test files use the same znode paths concurrently.
 *
 * @param exports The `export` commands that the reader has entered in the same shell. New ones are appended.
 */
export async function runSection(
  text: string | undefined,
  context: Shell,
  exports: string[] = [],
): Promise<string> {
  if (text === undefined) throw new Error("the page has no such section");
  let output = "";
  for (const { 1: language, 2: block, index } of text.matchAll(/^```(\w+)\n([^]*?)^```$/gm)) {
    if (language === "sh") {
      output += await runScript([...exports, block].join("\n"), { ...context, timeout: 300_000 });
      exports.push(...(block.match(/^export .*/gm) ?? []));
      continue;
    }
    const [, name] = /Save this as `([^`]+)`:\s*$/.exec(text.slice(0, index)) ?? [];
    if (name === undefined) throw new Error(`the page does not say where to save the ${language} program`);
    mkdirSync(dirname(join(context.cwd, name)), { recursive: true });
    writeFileSync(join(context.cwd, name), block);
    const duplicateName = name.replace("job", "twin").replace("Job", "Twin");
    if (duplicateName !== name)
      writeFileSync(join(context.cwd, duplicateName), block.replaceAll("Job", "Twin"));
  }
  return output;
}
