// Builds the single executable and tests it in an environment without Node:
//   npm run compat:binary
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { findFreePortRange } from "../../../test/harness/freePorts.ts";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { repoRoot, zabraBin } from "../../harness/paths.ts";
import { ServerCommand } from "../../harness/serverCommand.ts";

const goldenDir = join(repoRoot, "test/golden/disk/all_txns/data/version-2");
const tempDir = mkdtempSync(join(tmpdir(), "zabra-binary-"));
/** An environment in which neither Node nor any other program is on the PATH. */
const env = { PATH: tempDir, NODE_OPTIONS: "" };
let binaryPath = "";

function expectEqual(actual: unknown, expected: unknown): void {
  if (actual !== expected) throw new Error(`expected ${String(expected)}, got ${String(actual)}`);
}

/** Runs the executable and returns its stdout. */
function runBinary(...args: string[]): string {
  return execFileSync(binaryPath, args, { cwd: tempDir, env, encoding: "utf8" });
}

await check("builds the executable", async () => {
  const output = execFileSync(process.execPath, [join(repoRoot, "scripts/binary.mjs")], { encoding: "utf8" });
  binaryPath = join(repoRoot, output.split(" ")[0]);
});
await check("does not embed the build directory path in the executable", async () => {
  expectEqual(readFileSync(binaryPath).includes(repoRoot), false);
});
await check("prints the same output as the npm package", async () => {
  const cliPath = zabraBin;
  const fileCommands = [
    ["txnlog", "--json", join(goldenDir, "log.1")],
    ["snapshot", join(goldenDir, "snapshot.0")],
  ];
  for (const args of [["--version"], ["--help"], ["--print-config", "2181", tempDir], ...fileCommands])
    expectEqual(
      runBinary(...args),
      execFileSync(process.execPath, [cliPath, ...args], { cwd: tempDir, encoding: "utf8" }),
    );
});
await check("persists data across a SIGTERM and a restart", async () => {
  const command = [binaryPath, "--port", "0", "--data-dir", "data"];
  const firstServer = await ServerCommand.start(command, { cwd: tempDir, env });
  await firstServer.write("/kept", "by the single file");
  expectEqual(await firstServer.stop(), 0);
  const restartedServer = await ServerCommand.start(command, { cwd: tempDir, env });
  expectEqual(await restartedServer.read("/kept"), "by the single file");
  runBinary(
    "bench",
    "set",
    "--server",
    `127.0.0.1:${restartedServer.port}`,
    "--seconds",
    "1",
    "--warm-up",
    "0",
  );
  expectEqual(await restartedServer.stop(), 0);
});
await check("elects a leader with zabra ensemble", async () => {
  const port = await findFreePortRange(3, [0, 707, 1707]);
  const args = ["ensemble", "--port", String(port), "--data-dir", "ensemble"];
  const child = spawn(binaryPath, args, { cwd: tempDir, env, stdio: ["ignore", "pipe", "inherit"] });
  const killTimer = setTimeout(() => child.kill("SIGKILL"), 40_000);
  let leaderLineCount = 0;
  for await (const line of createInterface(child.stdout)) {
    if (!/ leader /.test(line)) continue;
    leaderLineCount++;
    child.kill("SIGTERM");
  }
  if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
  clearTimeout(killTimer);
  expectEqual(leaderLineCount > 0, true);
  expectEqual(child.exitCode, 0);
});
await check("keeps zabra dev running until stdin is closed", async () => {
  const child = spawn(binaryPath, ["dev"], { cwd: tempDir, env, stdio: ["pipe", "pipe", "inherit"] });
  const killTimer = setTimeout(() => child.kill("SIGKILL"), 40_000);
  let treeJson = "";
  for await (const line of createInterface(child.stdout)) {
    const { control: controlUrl }: { readonly control: string } = JSON.parse(line);
    treeJson = await (await fetch(`${controlUrl}/tree`)).text();
    child.stdin.end();
  }
  if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
  clearTimeout(killTimer);
  expectEqual(treeJson, "{}\n");
  expectEqual(child.exitCode, 0);
});
await check("reports that Kerberos authentication requires koffi", async () => {
  const loginModule = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true";
  const jaasFile = join(tempDir, "jaas.conf");
  writeFileSync(
    jaasFile,
    `Server { ${loginModule} keyTab="/no/keytab" principal="zookeeper/localhost@R"; };`,
  );
  const configFile = join(tempDir, "zoo.cfg");
  writeFileSync(
    configFile,
    `dataDir=${tempDir}/kerberos\nclientPort=2181\njava.security.auth.login.config=${jaasFile}\n`,
  );
  // Copy the binary out of the repository so that it cannot find koffi in node_modules.
  const binaryCopy = join(tempDir, "zabra");
  copyFileSync(binaryPath, binaryCopy);
  const { status, stderr } = spawnSync(binaryCopy, ["--check-config", configFile], {
    cwd: tempDir,
    env,
    encoding: "utf8",
  });
  expectEqual(
    /requires the koffi npm package; run npm install koffi \(if you use the single/.test(stderr),
    true,
  );
  expectEqual(status, 2);
});
finishAndExit(tempDir);
