import { PassThrough, Writable } from "node:stream";
import { runShell } from "../../src/cli/shell/runShell.ts";

/** The result of a shell command. */
export interface ShellRun {
  readonly words: readonly string[];
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Splits a line of compat/shell/commands.txt into arguments. Quotes preserve spaces. */
export function wordsOf(line: string): string[] {
  return Array.from(line.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g), (found) => found[1] ?? found[2] ?? found[3]);
}

/**
 * Normalizes a run for comparison. Removes timestamps, zxids, ports, Java stack traces, and watch events,
 * whose timing is unpredictable.
 */
export function comparable({ words, code, out, err }: ShellRun): ShellRun {
  const plain = out
    // The output of two concurrent events may be interleaved.
    .replace(/\nWATCHER::\n/g, "")
    .replace(/\nWatchedEvent [^\n]*\n/g, "")
    .replace(/^Connecting to \S+\n/, "")
    .replace(/^([cm]time) = .*$/gm, "$1 = …")
    .replace(/^([cmp]Zxid) = 0x[1-9a-f].*$/gm, "$1 = …");
  return { words, code, out: plain, err: err.replace(/^\tat .*\n/gm, "") };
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
export async function runShellHere(words: readonly string[], input = "", isTTY = false): Promise<ShellRun> {
  const stdin = new PassThrough();
  stdin.end(input);
  const [stdout, stderr] = [new TextSink(isTTY), new TextSink(isTTY)];
  const code = await runShell(words, { stdin, stdout, stderr });
  return { words, code, out: stdout.text, err: stderr.text };
}
