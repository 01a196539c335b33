import { spawn } from "node:child_process";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Machine } from "./machine.ts";

/** Limits the CPU time of each member while `run` runs. Also describes the throttling. */
export async function withCpuLimit<T>(
  members: readonly Machine[],
  millicores: number,
  run: () => Promise<T>,
): Promise<{ result: T; throttling: string }> {
  const args = [millicores, ...members.map(({ pid }) => pid)].map(String);
  const limiter = spawn("python3", [join(import.meta.dirname, "limitCpu.py"), ...args]);
  const output = Promise.all([text(limiter.stdout), text(limiter.stderr)]);
  const result = await run().finally(() => limiter.stdin.end());
  const [stdout, stderr] = await output;
  if (stdout === "") throw new Error(`the CPU limiter failed:\n${stderr}`);
  const [count, longestMs] = stdout.trim().split(" ");
  return { result, throttling: `throttled ${count} times, for at most ${longestMs} ms` };
}
