import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { RowOrder, RowResult } from "./rowForm.ts";

/**
 * A row is killed after this time, plus an allowance for the fault duration. Every wait within a row times
 * out much earlier.
 */
const rowMsMax = 240_000;

/**
 * Command prefix that runs a command as PID 1 in new namespaces. When this process exits, the kernel kills
 * every process in those namespaces.
 */
export const isolation = [
  ..."setpriv --pdeathsig KILL unshare --map-root-user --net --mount".split(" "),
  ..."--pid --fork --kill-child --mount-proc".split(" "),
];

/** The launcher's JVM flags, plus a flag that prevents a killed JVM from leaving a file behind. */
const jvmFlags = "-Xmx1g -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData";

/** Runs one row in a new directory. `signal` aborts the row. */
export async function isolatedRow(
  order: RowOrder,
  folder: string,
  library: string,
  signal: AbortSignal,
): Promise<RowResult> {
  mkdirSync(folder);
  const row = fileURLToPath(new URL("row.ts", import.meta.url));
  const node = [process.execPath, "--import", import.meta.resolve("tsx")];
  const [command, ...words] = [...isolation, ...node, row, JSON.stringify(order), folder, library];
  const child = spawn(command, words, {
    stdio: ["ignore", "inherit", "pipe"],
    env: { APACHE_JVM: jvmFlags, ...process.env },
    timeout: rowMsMax + 3000 * order.seconds,
    killSignal: "SIGKILL",
  });
  let said = "";
  child.stderr.on("data", (chunk: Buffer) => (said += chunk.toString()));
  const end = (): void => void child.kill("SIGKILL");
  signal.addEventListener("abort", end);
  await once(child, "close");
  signal.removeEventListener("abort", end);
  const file = join(folder, "result.json");
  if (existsSync(file)) return JSON.parse(readFileSync(file, "utf8"));
  const message = `the row ends with ${child.signalCode ?? child.exitCode} and no result\n${said}`;
  return {
    findings: [{ column: "run", message }],
    isJudged: false,
    done: {},
    gapMsMax: 0,
    proof: "",
    help: [],
  };
}
