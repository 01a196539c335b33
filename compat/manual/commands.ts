import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../..", import.meta.url));

/** A command that a manual page instructs the reader to run. */
export interface ManualCommand {
  readonly page: string;
  readonly line: number;
  /** The command exactly as written, including its comment. */
  readonly text: string;
}

/**
 * Programs whose inline code spans, in prose or tables, count as commands. Any other inline code is treated
 * as a name.
 */
const programs = /^(?:curl|zabra|npx|npm|docker|kubectl|systemctl|iostat|node dist\/bin) \S/;
/**
 * Matches incomplete commands: those with a placeholder such as <file>, optional arguments, or only a command
 * name.
 */
const unfinished = /<[\w .]+>|\[\w+\]|…|^(?:zabra|curl|systemctl) -?\w+$/;

/** Returns the contents of each code block in the given language, in page order. */
export function blocksOf(page: string, language: string): string[] {
  const text = readFileSync(join(root, page), "utf8");
  const found = text.matchAll(new RegExp(`^\`\`\`${language}\\n([^]*?)^\`\`\`$`, "gm"));
  return Array.from(found, ([, block]) => block);
}

/** Returns a page's commands in order, taken from shell code blocks and from inline code. */
export function commandsOf(page: string): ManualCommand[] {
  const commands: ManualCommand[] = [];
  let language: string | null = null;
  let begun = "";
  for (const [index, text] of readFileSync(join(root, page), "utf8").split("\n").entries()) {
    const add = (command: string): void => void commands.push({ page, line: index + 1, text: command });
    const fence = /^```(\w*)/.exec(text);
    if (fence !== null) language = language === null ? fence[1] : null;
    else if (language === "sh") {
      begun += text;
      if (text.endsWith("\\")) begun = begun.slice(0, -1);
      else {
        if (!/^\s*(?:#|$)/.test(begun)) add(begun);
        begun = "";
      }
    } else if (language === null)
      for (const [, code] of text.matchAll(/`([^`]+)`/g))
        if (programs.test(code) && !unfinished.test(code)) add(code);
  }
  return commands;
}

/** A code block that the reader runs or saves as a whole. */
export interface Example {
  readonly line: number;
  readonly language: string;
  readonly text: string;
  /** Whether the preceding paragraph contains "on each server". */
  readonly isForServers: boolean;
}

/** Returns a page's code blocks that specify a language, in page order. */
export function examplesOf(page: string): Example[] {
  const text = readFileSync(join(root, page), "utf8");
  return Array.from(text.matchAll(/^```(\w+)\n([^]*?)^```$/gm), ({ 1: language, 2: block, index }) => {
    const before = text.slice(0, index).trimEnd();
    const paragraph = before.slice(before.lastIndexOf("\n\n"));
    const isForServers = /\bon each server\b/i.test(paragraph);
    return { line: before.split("\n").length + 2, language, text: block, isForServers };
  });
}
