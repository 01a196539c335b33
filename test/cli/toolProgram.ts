import { spawn, type ChildProcess, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { programWords } from "../support/programWords.ts";

/** The exit code and output of a CLI run. */
export interface ToolOutcome {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Starts `zabra` with these arguments as a child process with piped stdio. */
export function spawnTool(...words: string[]): ChildProcessWithoutNullStreams {
  const env = { PATH: process.env["PATH"] };
  return spawn(process.execPath, [...programWords, ...words], { env });
}

/** Starts `zabra` with empty standard input and collects its output. */
export function startTool(...words: string[]): { child: ChildProcess; outcome: Promise<ToolOutcome> } {
  const child = spawnTool(...words);
  child.stdin.end();
  const outcome = Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]).then(
    ([stdout, stderr]) => ({ code: child.exitCode, stdout, stderr }),
  );
  return { child, outcome };
}

export function runTool(...words: string[]): Promise<ToolOutcome> {
  return startTool(...words).outcome;
}
