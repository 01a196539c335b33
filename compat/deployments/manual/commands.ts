import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repoRoot } from "../../harness/paths.ts";

/** A command that a manual page instructs the reader to run. */
export interface ManualCommand {
  readonly page: string;
  readonly line: number;
  /** The command exactly as written, including its comment. */
  readonly text: string;
  /** Whether the command is inline code rather than part of a code block. */
  readonly isInline: boolean;
}

/**
 * Matches inline code spans (in prose or tables) that are treated as commands. All other inline code is
 * ignored.
 */
const commandPattern = /^(?:curl|zabra|npx|npm|docker|kubectl|systemctl|iostat|node dist\/bin) \S/;
/**
 * Matches incomplete commands: those with a placeholder such as <file>, optional arguments, or only a command
 * name.
 */
const incompleteCommandPattern = /<[\w .]+>|\[\w+\]|…|^(?:zabra|curl|systemctl) -?\w+$/;

/** Returns the contents of each code block in the given language, in page order. */
export function readCodeBlocks(page: string, language: string): string[] {
  const text = readFileSync(join(repoRoot, page), "utf8");
  const matches = text.matchAll(new RegExp(`^\`\`\`${language}\\n([^]*?)^\`\`\`$`, "gm"));
  return Array.from(matches, ([, block]) => block);
}

/** Returns a page's shell code blocks, including those in lists, by the `##` heading of their section. */
export function readShellBlocksBySection(page: string): Map<string, string[]> {
  const sections = readFileSync(join(repoRoot, page), "utf8").split(/^## /m);
  return new Map(
    sections.map((section) => [
      section.split("\n")[0],
      Array.from(section.matchAll(/^( *)```sh\n([^]*?)^\1```$/gm), ([, indent, block]) =>
        block.replace(new RegExp(`^${indent}`, "gm"), ""),
      ),
    ]),
  );
}

/** Returns the page's first shell code block that contains `marker`. Throws if there is none. */
export function findShellExample(page: string, marker: string): string {
  const block = readCodeBlocks(page, "sh").find((text) => text.includes(marker));
  if (block === undefined) throw new Error(`${page} has no example with ${marker}`);
  return block;
}

/** Returns the lines of an example that start with `prefix`. Throws if there are none. */
export function selectCommands(example: string, prefix: string): string {
  const lines = example.split("\n").filter((line) => line.startsWith(prefix));
  if (lines.length === 0) throw new Error(`no command starts with "${prefix}" in:\n${example}`);
  return lines.join("\n");
}

/** Returns a page's commands in order, taken from shell code blocks and from visible inline code. */
export function readCommands(page: string): ManualCommand[] {
  const commands: ManualCommand[] = [];
  let language: string | null = null;
  let pendingCommand = "";
  for (const [index, text] of readFileSync(join(repoRoot, page), "utf8").split("\n").entries()) {
    const addCommand = (command: string): void =>
      void commands.push({ page, line: index + 1, text: command, isInline: language === null });
    const fenceMatch = /^```(\w*)/.exec(text);
    if (fenceMatch !== null) language = language === null ? fenceMatch[1] : null;
    else if (language === "sh") {
      pendingCommand += text;
      if (text.endsWith("\\")) pendingCommand = pendingCommand.slice(0, -1);
      else {
        if (!/^\s*(?:#|$)/.test(pendingCommand)) addCommand(pendingCommand);
        pendingCommand = "";
      }
    } else if (language === null)
      for (const [, code] of text.replace(/<!--.*?-->/g, "").matchAll(/`([^`]+)`/g))
        if (commandPattern.test(code) && !incompleteCommandPattern.test(code)) addCommand(code);
  }
  return commands;
}

/** A code block in the manual that users run or save as a single unit. */
export interface Example {
  readonly line: number;
  readonly language: string;
  readonly text: string;
  /** Whether the preceding paragraph contains "on each server". */
  readonly isForServers: boolean;
}

/** Returns a page's code blocks that specify a language, in page order. */
export function readExamples(page: string): Example[] {
  const text = readFileSync(join(repoRoot, page), "utf8");
  return Array.from(text.matchAll(/^```(\w+)\n([^]*?)^```$/gm), ({ 1: language, 2: block, index }) => {
    const precedingText = text.slice(0, index).trimEnd();
    const paragraph = precedingText.slice(precedingText.lastIndexOf("\n\n"));
    const isForServers = /\bon each server\b/i.test(paragraph);
    return { line: precedingText.split("\n").length + 2, language, text: block, isForServers };
  });
}
