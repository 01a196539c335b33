import { ZabraError } from "../../core/zabraError.ts";
import { connectionHelp, emptyForm, takeOption, type ConnectionForm } from "../connection/connectionForm.ts";
import { connectOptions, serverDefault } from "../connection/openConnection.ts";
import { errorText } from "../../core/thrown.ts";
import { CliOutput, hasColours } from "./cliOutput.ts";
import { CliSession } from "./cliSession.ts";
import { CliShell, QuitError } from "./cliShell.ts";

interface ShellForm {
  readonly connection: ConnectionForm;
  readonly isJson: boolean;
  readonly waitsForConnection: boolean;
  readonly isHelp: boolean;
  /** Unrecognized options. */
  readonly unknown: readonly string[];
  /** The single command to run, or empty to read commands from stdin. */
  readonly command: readonly string[];
}

const ownFlags = ["json", "help", "waitforconnection"];

/** Parses the arguments after `zabra shell`. As in zkCli, unknown single-dash options are ignored. */
function readWords(words: readonly string[]): ShellForm {
  const connection = emptyForm();
  const flags = new Set<string>();
  const unknown: string[] = [];
  let index = 0;
  while (index < words.length && words[index].startsWith("-")) {
    const taken = takeOption(connection, words.slice(index));
    if (taken === 0) {
      const name = words[index].replace(/^--?/, "");
      if (words[index].startsWith("--") && !ownFlags.includes(name))
        throw new ZabraError(`there is no option ${words[index]}`, "--help shows them");
      if (ownFlags.includes(name)) flags.add(name);
      else unknown.push(words[index]);
    }
    index += Math.max(1, taken);
  }
  return {
    connection,
    isJson: flags.has("json"),
    waitsForConnection: flags.has("waitforconnection"),
    isHelp: flags.has("help"),
    unknown,
    command: words.slice(index),
  };
}

const help = `Usage: zabra shell [options] [command [words...]]

Runs one command, or those of standard input, or asks for them. The commands are those of Apache's zkCli.

${connectionHelp}
  --json                  each result as one line of JSON
  --help                  this text; the command help lists the commands
`;

/** The shell's standard streams. Terminal streams have `isTTY` set. */
export interface ShellStreams {
  readonly stdin: NodeJS.ReadableStream;
  readonly stdout: NodeJS.WritableStream & { readonly isTTY?: boolean };
  readonly stderr: NodeJS.WritableStream;
}

/** Runs `zabra shell` with the given arguments. Resolves with the exit code. */
export async function runShell(words: readonly string[], streams: ShellStreams = process): Promise<number> {
  const { stdout, stderr } = streams;
  const form = readWords(words);
  if (form.isHelp) {
    stdout.write(help);
    return 0;
  }
  for (const option of form.unknown)
    stderr.write(`there is no option ${option}, so it counts for nothing; --help shows them\n`);
  const isPerson = stdout.isTTY === true;
  let isRead = true;
  stdout.once("error", () => (isRead = false));
  const output = new CliOutput({
    out: (text) => void stdout.write(text),
    err: (text) => void stderr.write(text),
    isPerson,
    isColoured: isPerson && hasColours(process.env),
    isJson: form.isJson,
    isRead: () => isRead,
  });
  const session = new CliSession(output, connectOptions(form.connection));
  const server = form.connection.server ?? serverDefault;
  if (!isPerson) output.line(`Connecting to ${server}`);
  await session.connect(server);
  if (form.waitsForConnection)
    await session.client().catch((error: unknown) => {
      throw new ZabraError(errorText(error), "", { code: "FAILED" });
    });
  const shell = new CliShell(session, output);
  try {
    // A single command must start quickly, so load the line reader and open its resources only when they are
    // needed.
    if (form.command.length > 0) await shell.run(form.command, new AbortController().signal);
    else await (await import("./runLines.ts")).runLines(shell, streams.stdin, stdout);
  } catch (error) {
    if (!(error instanceof QuitError)) throw error;
  } finally {
    session.leave();
  }
  return shell.exitCode;
}
