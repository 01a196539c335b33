// Runs the same one-line commands through ZooKeeper's zkCli and `zabra shell` against one server, and
// compares the output. With --record, zkCli's output is also saved as the golden file for `npm test`.
//
//   npx tsx compat/comparisons/shell/compare.ts
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { startServer } from "../../../src/index.ts";
import { printTotals } from "../../../test/harness/results.ts";
import {
  normalizeShellResult,
  runShellInProcess,
  splitArgs,
  type ShellResult,
} from "../../../test/harness/shellRunner.ts";
import { controlKind, getLauncher, zabraBin } from "../../harness/paths.ts";

const resolvePath = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const goldenFile = resolvePath("../../../test/golden/shell/answers.json");
const commands = readFileSync(resolvePath("commands.txt"), "utf8").trimEnd().split("\n").map(splitArgs);

/** Returns the ZooKeeper classpath. Runs compat/launch/apache first to download the jars. */
function getClassPath(): string {
  const fetchResult = spawnSync(getLauncher("apache"), ["/dev/null"], {
    encoding: "utf8",
    timeout: 100_000,
  });
  if (fetchResult.error !== undefined) throw fetchResult.error;
  const cacheDir = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
  return `${resolvePath("quiet")}:${join(cacheDir, "zabra", controlKind, "*")}`;
}

const decodeField = (base64: string): string => Buffer.from(base64.slice(1), "base64").toString();

/** Runs all commands through zkCli in a single JVM. */
async function runZkCli(commonArgs: readonly string[]): Promise<ShellResult[]> {
  const jvmFlags = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dfile.encoding=UTF-8"];
  const javaProcess = spawn("java", [...jvmFlags, "-cp", getClassPath(), resolvePath("ZkCliRunner.java")], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  for (const args of commands) {
    const encodedArgs = [...commonArgs, ...args].map((arg) => `-${Buffer.from(arg).toString("base64")}`);
    javaProcess.stdin.write(`${encodedArgs.join(" ")}\n`);
  }
  javaProcess.stdin.end();
  const results: ShellResult[] = [];
  for await (const line of createInterface({ input: javaProcess.stdout })) {
    const [code, stdout, stderr] = line.split(" ");
    results.push({
      words: commands[results.length],
      code: Number(code),
      out: decodeField(stdout),
      err: decodeField(stderr),
    });
  }
  return results;
}

/** Number of commands to run by spawning the built program. The rest run in-process, which is faster. */
const maxSpawnedCommands = 8;

async function runBuiltShell(commonArgs: readonly string[], args: readonly string[]): Promise<ShellResult> {
  const child = spawn(process.execPath, [zabraBin, "shell", ...commonArgs, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  let [stdout, stderr] = ["", ""];
  child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  const [code] = (await once(child, "close")) as [number];
  return { words: args, code, out: stdout, err: stderr };
}

const server = await startServer({ config: { maxClientCnxns: 0, extendedTypesEnabled: true } });
let failedCount = 0;
try {
  const commonArgs = ["-waitforconnection", "-timeout", "60000", "-server", `127.0.0.1:${server.port}`];
  const apacheResults = (await runZkCli(commonArgs)).map(normalizeShellResult);
  if (apacheResults.length !== commands.length)
    throw new Error(`zkCli exited after ${apacheResults.length} commands`);
  if (process.argv.includes("--record"))
    writeFileSync(goldenFile, `${JSON.stringify(apacheResults, null, 1)}\n`);
  for (const [index, args] of commands.entries()) {
    const resultPromise =
      index < maxSpawnedCommands
        ? runBuiltShell(commonArgs, args)
        : runShellInProcess([...commonArgs, ...args]);
    const zabraResult = normalizeShellResult({ ...(await resultPromise), words: args });
    if (JSON.stringify(zabraResult) === JSON.stringify(apacheResults[index])) continue;
    failedCount++;
    process.stdout.write(
      `${JSON.stringify(args)}\n  Apache ${JSON.stringify(apacheResults[index])}\n  Zabra  ${JSON.stringify(zabraResult)}\n`,
    );
  }
} finally {
  await server.stop();
}
process.exitCode = printTotals({ passed: commands.length - failedCount, failed: failedCount });
