import type { ToolName } from "./toolNames.ts";
import { errorText, isError } from "../core/thrown.ts";
import { visibleText } from "../core/visibleText.ts";
import { ExitCode } from "../node/exitCodes.ts";
import { ZabraError } from "../core/zabraError.ts";

/** Runs a CLI command with the arguments that follow its name. Resolves with the process exit code. */
type RunTool = (words: readonly string[]) => Promise<number>;

/** Each command is loaded lazily. */
const tools: Readonly<Record<ToolName, () => Promise<RunTool>>> = {
  backup: async () => (await import("./backup/runBackup.ts")).runBackup,
  restore: async () => (await import("./backup/runRestore.ts")).runRestore,
  export: async () => (await import("./transfer/runExport.ts")).runExport,
  import: async () => (await import("./transfer/runImport.ts")).runImport,
  doctor: async () => (await import("./doctor/runDoctor.ts")).runDoctor,
  shell: async () => (await import("./shell/runShell.ts")).runShell,
};

/**
 * Runs a CLI command and resolves with the process exit code. A `ZabraError` is printed as one line on
 * stderr.
 */
export async function runTool(name: ToolName, words: readonly string[]): Promise<number> {
  const run = await tools[name]();
  try {
    return await run(words);
  } catch (error) {
    // A system call can fail at any point, for example when the disk is full.
    const isOfSystem = isError(error) && "syscall" in error;
    if (!(error instanceof ZabraError) && !isOfSystem) throw error;
    process.stderr.write(`zabra ${name}: ${visibleText(errorText(error))}\n`);
    return error instanceof ZabraError ? error.exitCode : ExitCode.UNEXPECTED_ERROR;
  }
}
