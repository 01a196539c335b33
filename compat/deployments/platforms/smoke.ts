// Runs scenario.ts against the built program on an emulated platform:
//   npx tsx compat/deployments/platforms/smoke.ts wine|arm64 [EXECUTABLE]
// With EXECUTABLE, tests that single executable instead.
import { spawnSync, type SpawnSyncOptions } from "node:child_process";
import { existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fetchNode, hostPlatform } from "../../../scripts/nodeBinary.mjs";
import { repoRoot } from "../../harness/paths.ts";
import { getCacheDir, skipIfNeeded } from "../containers/commands.ts";

const scenarioScript = "compat/deployments/platforms/scenario.ts";
const executableArgs = process.argv[3] === undefined ? [] : ["--executable", resolve(process.argv[3])];
const arm64Root = "/usr/aarch64-linux-gnu";
const spawnOptions: SpawnSyncOptions = {
  cwd: repoRoot,
  timeout: 900_000,
  killSignal: "SIGKILL",
};

function requireCommand(command: string, packages: string): void {
  skipIfNeeded(hostPlatform === "linux-x64" ? null : "the emulators require Linux on x64");
  skipIfNeeded(
    spawnSync(command, ["--version"]).status === 0 ? null : `${command} not found; install ${packages}`,
  );
}

function fetchNodePath(platform: string, majorVersion: string): string {
  return fetchNode(platform, majorVersion, getCacheDir()).path;
}

/**
 * Runs both the scenario and the server under Wine, because Node for Windows cannot use pipes inherited from
 * a Linux parent.
 */
function runUnderWine(): number | null {
  requireCommand("wine", "wine and wine64");
  // Wine 8 cannot run Node 24.
  const nodePath = fetchNodePath("win32-x64", "22");
  const directory = mkdtempSync(join(tmpdir(), "zabra-wine-"));
  const logFile = join(directory, "output");
  const outputFd = openSync(logFile, "w");
  const env = {
    ...process.env,
    WINEPREFIX: join(directory, "prefix"),
    WINEDEBUG: "-all",
    WINEDLLOVERRIDES: "mscoree,mshtml=",
  };
  try {
    spawnSync("wine", ["winecfg", "-v", "win10"], { ...spawnOptions, env, stdio: "ignore" });
    const args = [nodePath, "--no-warnings", scenarioScript, ...executableArgs];
    return spawnSync("wine", args, { ...spawnOptions, env, stdio: ["ignore", outputFd, outputFd] }).status;
  } finally {
    // This stops only the processes in this Wine prefix.
    spawnSync("wineserver", ["-k"], { env });
    process.stdout.write(readFileSync(logFile));
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

/**
 * Runs the server under QEMU. The scenario runs natively, because an emulated process cannot spawn another
 * emulated process without binfmt_misc.
 */
function runOnArm64(): number | null {
  requireCommand("qemu-aarch64", "qemu-user");
  const hasLibraries = ["libc.so.6", "libstdc++.so.6", "libatomic.so.1"].every((name) =>
    existsSync(join(arm64Root, "lib", name)),
  );
  skipIfNeeded(
    hasLibraries
      ? null
      : "arm64 libraries not found; install libstdc++6-arm64-cross and libatomic1-arm64-cross",
  );
  const command = ["qemu-aarch64", "-L", arm64Root];
  if (executableArgs.length === 0) command.push(fetchNodePath("linux-arm64", "24"));
  return spawnSync(
    process.execPath,
    ["--import", "tsx", scenarioScript, ...executableArgs, "--", ...command],
    {
      ...spawnOptions,
      stdio: "inherit",
    },
  ).status;
}

const run = new Map([
  ["wine", runUnderWine],
  ["arm64", runOnArm64],
]).get(process.argv[2]);
if (run === undefined)
  process.stderr.write("usage: npx tsx compat/deployments/platforms/smoke.ts wine|arm64 [EXECUTABLE]\n");
process.exitCode = run?.() ?? 1;
