import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { RowResult, RowSpec } from "./rowTypes.ts";

/**
 * A matrix row's process is killed after this time, plus an allowance for the fault duration. This is a last
 * resort, because every wait within a row times out much earlier.
 */
const rowTimeoutMs = 240_000;

/**
 * Command prefix that runs a command as PID 1 in new namespaces. When the parent process exits, the kernel
 * kills every process in those namespaces.
 */
export const namespaceCommandPrefix = [
  ..."setpriv --pdeathsig KILL unshare --map-root-user --net --mount".split(" "),
  ..."--pid --fork --kill-child --mount-proc".split(" "),
];

/**
 * The launcher's default JVM flags, plus -XX:-UsePerfData so that a killed JVM leaves no hsperfdata file
 * behind.
 */
const jvmFlags = "-Xmx1g -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData";

/** Runs one matrix row in its own namespaces and a new directory. `signal` aborts the row. */
export async function runIsolatedRow(
  spec: RowSpec,
  dir: string,
  preloadLibrary: string,
  signal: AbortSignal,
): Promise<RowResult> {
  mkdirSync(dir);
  const rowScript = fileURLToPath(new URL("row.ts", import.meta.url));
  const nodeCommand = [process.execPath, "--import", import.meta.resolve("tsx")];
  const [command, ...args] = [
    ...namespaceCommandPrefix,
    ...nodeCommand,
    rowScript,
    JSON.stringify(spec),
    dir,
    preloadLibrary,
  ];
  const child = spawn(command, args, {
    stdio: ["ignore", "inherit", "pipe"],
    env: { APACHE_JVM: jvmFlags, ...process.env },
    timeout: rowTimeoutMs + 3000 * spec.seconds,
    killSignal: "SIGKILL",
  });
  let stderr = "";
  child.stderr.on("data", (chunk: Buffer) => (stderr += chunk.toString()));
  const kill = (): void => void child.kill("SIGKILL");
  signal.addEventListener("abort", kill);
  await once(child, "close");
  signal.removeEventListener("abort", kill);
  const resultFile = join(dir, "result.json");
  if (existsSync(resultFile)) return JSON.parse(readFileSync(resultFile, "utf8"));
  const message = `the row exited with ${child.signalCode ?? child.exitCode} without a result\n${stderr}`;
  return {
    findings: [{ column: "run", message }],
    isVerified: false,
    completedCounts: {},
    longestOutageMs: 0,
    evidence: "",
    interventions: [],
  };
}
