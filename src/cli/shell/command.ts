import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { commands } from "../arguments/commandTable.ts";
import { formatHelp } from "../arguments/help.ts";
import { parseArguments } from "../arguments/parser.ts";
import { buildConnectOptions } from "../connection/openConnection.ts";
import { defaultConnectString, toConnectionArgs } from "../connection/options.ts";
import { isColorTerminal } from "../terminal/colors.ts";
import { rejectMisplacedOption } from "./commandParser.ts";
import { CliError } from "./errors.ts";
import { QuitError, ShellInterpreter } from "./interpreter.ts";
import { ShellOutput } from "./output.ts";
import { ShellSession } from "./session.ts";

/** The shell's standard streams. Terminal streams have `isTTY` set. */
export interface ShellStreams {
  readonly stdin: NodeJS.ReadableStream;
  readonly stdout: NodeJS.WritableStream & { readonly isTTY?: boolean };
  readonly stderr: NodeJS.WritableStream & { readonly isTTY?: boolean };
}

/** Runs `zabra shell` with the given arguments. Resolves with the exit code. */
export async function runShell(args: readonly string[], streams: ShellStreams = process): Promise<number> {
  const { stdout, stderr } = streams;
  const { values, tokens, unknownOptions, positionals: commandTokens } = parseArguments(commands.shell, args);
  if (values.help) {
    stdout.write(formatHelp("shell"));
    return 0;
  }
  const connectionArgs = toConnectionArgs(tokens);
  // Scripts call the replacements for other programs with a terminal too, as with `docker exec -it`.
  const replacedProgram = process.env["ZABRA_SHELL_PROGRAM"];
  const isInteractive = stdout.isTTY === true && replacedProgram === undefined;
  let isStdoutOpen = true;
  stdout.once("error", () => (isStdoutOpen = false));
  const output = new ShellOutput({
    writeStdout: (text) => void stdout.write(text),
    writeStderr: (text) => void stderr.write(text),
    isInteractive,
    isVerbatim: stdout.isTTY !== true,
    isStderrVerbatim: stderr.isTTY !== true,
    hasColor: isInteractive && isColorTerminal(stdout),
    isJson: values.json,
    isOpen: () => isStdoutOpen,
  });
  for (const option of unknownOptions)
    output.warn(`ignoring unknown option ${option}; use --help to list the options`);
  const session = new ShellSession(output, buildConnectOptions(connectionArgs));
  const connectString = connectionArgs.server ?? defaultConnectString;
  const shell = new ShellInterpreter(session, output);
  try {
    rejectMisplacedOption(commandTokens);
    // A single command starts faster without the REPL. Loading it later would put events before its banner.
    const repl = commandTokens.length > 0 ? null : await import("./repl.ts");
    if (!isInteractive) output.printLine(`Connecting to ${connectString}`);
    await session.connect(connectString);
    if (values.waitforconnection)
      await session.getClient().catch((error: unknown) => {
        throw new ZabraError(getErrorMessage(error), "", { code: "FAILED" });
      });
    if (repl === null) await shell.run(commandTokens, new AbortController().signal);
    else await repl.runRepl(shell, streams.stdin, stdout, replacedProgram !== "zookeeper-shell");
  } catch (error) {
    if (error instanceof QuitError) return shell.exitCode;
    if (!(error instanceof CliError)) throw error;
    output.warn(error.message);
    return error.exitCode;
  } finally {
    await session.release();
  }
  return shell.exitCode;
}
