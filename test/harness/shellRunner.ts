import { PassThrough, Writable } from "node:stream";
import { runShell } from "../../src/cli/shell/command.ts";

/** The result of a shell command. */
export interface ShellResult {
  readonly words: readonly string[];
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Splits a line of compat/comparisons/shell/commands.txt into arguments. Quoted arguments may contain spaces. */
export function splitArgs(line: string): string[] {
  return Array.from(line.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g), (match) => match[1] ?? match[2] ?? match[3]);
}

/**
 * Normalizes a shell result for comparison. Removes timestamps, zxids, ports and Java stack traces. Also
 * removes watch events, because their timing is unpredictable.
 */
export function normalizeShellResult({ words: args, code, out, err }: ShellResult): ShellResult {
  const normalizedStdout = out
    // Remove the two lines of an event separately, because concurrent events may interleave their output.
    .replace(/\nWATCHER::\n/g, "")
    .replace(/\nWatchedEvent [^\n]*\n/g, "")
    .replace(/^Connecting to \S+\n/, "")
    .replace(/^([cm]time) = .*$/gm, "$1 = …")
    .replace(/^([cmp]Zxid) = 0x[1-9a-f].*$/gm, "$1 = …");
  return { words: args, code, out: normalizedStdout, err: err.replace(/^\tat .*\n/gm, "") };
}

/** A stream that collects the text written to it. */
export class TextSink extends Writable {
  text = "";
  readonly isTTY: boolean;

  constructor(isTTY = false) {
    super({ decodeStrings: false });
    this.isTTY = isTTY;
  }

  override _write(chunk: string | Buffer, _encoding: string, done: () => void): void {
    this.text += String(chunk);
    done();
  }
}

/** Runs `zabra shell` in this process, with `input` as its standard input. */
export async function runShellInProcess(
  args: readonly string[],
  input = "",
  isTTY = false,
): Promise<ShellResult> {
  const stdin = new PassThrough();
  stdin.end(input);
  const [stdout, stderr] = [new TextSink(isTTY), new TextSink(isTTY)];
  const code = await runShell(args, { stdin, stdout, stderr });
  return { words: args, code, out: stdout.text, err: stderr.text };
}
