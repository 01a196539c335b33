/**
 * The commands that src/cli/runTool.ts runs; most are clients of a running server. They are listed here so
 * that the launcher can choose a bundle without loading the command table.
 */
const toolNames = [
  "backup",
  "restore",
  "export",
  "import",
  "doctor",
  "shell",
  "ls",
  "get",
  "set",
  "create",
  "delete",
  "stat",
  "tree",
  "du",
  "watch",
  "get-acl",
  "set-acl",
  "lock",
  "sessions",
  "help",
  "completion",
] as const;

export type ToolName = (typeof toolNames)[number];

/**
 * Returns the tool that a command line invokes and the remaining arguments, or null if it does not invoke a
 * tool. -D options may precede the tool name. Nothing else may decide to run a tool, because the launcher
 * chooses the bundle by this result, and the server's bundle does not contain the tools.
 */
export function parseToolInvocation(
  argv: readonly string[],
): { readonly name: ToolName; readonly args: readonly string[] } | null {
  const nameIndex = argv.findIndex((arg) => !/^-D./.test(arg));
  const name = toolNames.find((toolName) => toolName === argv[nameIndex]);
  const args = argv.filter((_arg, index) => index !== nameIndex);
  return name === undefined ? null : { name, args };
}
