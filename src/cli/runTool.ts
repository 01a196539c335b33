import { getErrorMessage, isError } from "../util/errorInspection.ts";
import { escapeInvisible } from "../util/escapeInvisible.ts";
import { ExitCode } from "../util/exitCodes.ts";
import { ZabraError } from "../util/zabraError.ts";
import { commands, type ArgumentsOf } from "./arguments/commandTable.ts";
import { formatHelp, formatHelpFor } from "./arguments/help.ts";
import { parseArguments } from "./arguments/parser.ts";
import type { ToolName } from "./toolNames.ts";

type StrictToolName = Exclude<ToolName, "shell">;

/** Each entry loads its command lazily, runs it, and resolves with the process exit code. */
const toolRunners: { readonly [Name in StrictToolName]: (args: ArgumentsOf<Name>) => Promise<number> } = {
  backup: async (args) => (await import("./backup/backupCommand.ts")).runBackup(args),
  restore: async (args) => (await import("./backup/restoreCommand.ts")).runRestore(args),
  export: async (args) => (await import("./transfer/exportCommand.ts")).runExport(args),
  import: async (args) => (await import("./transfer/importCommand.ts")).runImport(args),
  doctor: async (args) => (await import("./doctor/command.ts")).runDoctor(args),
  ls: async (args) => (await import("./znodes/readCommands.ts")).runLs(args),
  get: async (args) => (await import("./znodes/readCommands.ts")).runGet(args),
  stat: async (args) => (await import("./znodes/readCommands.ts")).runStat(args),
  tree: async (args) => (await import("./znodes/readCommands.ts")).runTree(args),
  du: async (args) => (await import("./znodes/readCommands.ts")).runDu(args),
  set: async (args) => (await import("./znodes/writeCommands.ts")).runSet(args),
  create: async (args) => (await import("./znodes/writeCommands.ts")).runCreate(args),
  delete: async (args) => (await import("./znodes/writeCommands.ts")).runDelete(args),
  watch: async (args) => (await import("./znodes/watchCommand.ts")).runWatch(args),
  "get-acl": async (args) => (await import("./znodes/aclCommands.ts")).runGetAcl(args),
  "set-acl": async (args) => (await import("./znodes/aclCommands.ts")).runSetAcl(args),
  lock: async (args) => (await import("./lock/command.ts")).runLock(args),
  sessions: async (args) => (await import("./members/sessionsCommand.ts")).runSessions(args),
  completion: async (args) => (await import("./completion/command.ts")).runCompletion(args),
  help: async ({ positionals }) => printHelp(formatHelpFor(positionals.at(0))),
};

async function parseAndRun<Name extends StrictToolName>(
  name: Name,
  args: readonly string[],
): Promise<number> {
  const parsedArgs = parseArguments(commands[name], args);
  // `zabra lock /a df -h` lacks its `--`, and must not exit with code 0 as if the command had run.
  const isHelp = parsedArgs.tokens.some(
    ({ key, position }) => key === "help" && (name !== "lock" || position < 2),
  );
  return isHelp ? printHelp(formatHelp(name)) : toolRunners[name](parsedArgs);
}

function printHelp(text: string): number {
  process.stdout.write(text);
  return ExitCode.EXECUTION_FINISHED;
}

/**
 * Runs a CLI command and resolves with the process exit code. A `ZabraError` is printed as one line on
 * stderr.
 */
export async function runTool(name: ToolName, args: readonly string[]): Promise<number> {
  try {
    // The shell prints its own help, because it supports custom output streams.
    if (name === "shell") return await (await import("./shell/command.ts")).runShell(args);
    return await parseAndRun(name, args);
  } catch (error) {
    // A system call can fail at any point, for example when the disk is full.
    const isSystemError = isError(error) && "syscall" in error;
    if (!(error instanceof ZabraError) && !isSystemError) throw error;
    process.stderr.write(`zabra ${name}: ${escapeInvisible(getErrorMessage(error))}\n`);
    return error instanceof ZabraError ? error.exitCode : ExitCode.UNEXPECTED_ERROR;
  }
}
