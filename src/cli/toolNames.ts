/**
 * The CLI tools, each with a one-line description. Most are clients of a running server. The tools are run by
 * src/cli/runTool.ts and parse their own options.
 */
export const toolHelp = {
  backup: "take a backup of a running server or ensemble, check it, and delete old ones",
  restore: "bring back all znodes or some, also as they were at a time; shows first what would change",
  export: "write znodes as lines of JSON, for people and for git",
  import: "create and change znodes as such lines say",
  doctor: "say what is wrong with a server's files, configuration or ensemble, what is lost, and what to do",
  shell: "look at znodes and change them, as Apache's zkCli does: by hand, by one command, from a script",
} as const;

export type ToolName = keyof typeof toolHelp;

function isToolName(word: string): word is ToolName {
  return Object.hasOwn(toolHelp, word);
}

/**
 * Returns the tool that a command line invokes and the remaining arguments, or null if it does not invoke a
 * tool. -D options may precede the tool name.
 */
export function toolCall(
  line: readonly string[],
): { readonly name: ToolName; readonly words: readonly string[] } | null {
  const first = line.findIndex((word) => !/^-D./.test(word));
  const name = line[first] ?? "";
  return isToolName(name) ? { name, words: line.filter((_word, index) => index !== first) } : null;
}
