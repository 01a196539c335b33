// Runs scenario.ts against the built program on an emulated platform: npx tsx compat/platforms/smoke.ts wine|arm64
import { spawnSync, type SpawnSyncOptions } from "node:child_process";
import { existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { fetchNode, here } from "../../scripts/binaryNode.mjs";
import { errorText } from "../../src/core/thrown.ts";
import { cacheFolder, skipFor } from "../engines/programs.ts";

const scenario = "compat/platforms/scenario.ts";
const arm64Root = "/usr/aarch64-linux-gnu";
const options: SpawnSyncOptions = {
  cwd: fileURLToPath(new URL("../..", import.meta.url)),
  timeout: 900_000,
  killSignal: "SIGKILL",
};

function requireCommand(command: string, packages: string): void {
  skipFor(here === "linux-x64" ? null : "the emulators need Linux on x64");
  skipFor(spawnSync(command, ["--version"]).status === 0 ? null : `no ${command}; install ${packages}`);
}

function requireNode(platform: string, major: string): string {
  try {
    return fetchNode(platform, major, cacheFolder()).path;
  } catch (error) {
    skipFor(`cannot fetch Node ${major} for ${platform}: ${errorText(error).split("\n")[0]}`);
    throw error;
  }
}

/**
 * The scenario itself must run under Wine, because Node for Windows cannot use pipes inherited from a Linux
 * parent.
 */
function runUnderWine(): number | null {
  requireCommand("wine", "wine and wine64");
  // Wine 8 cannot run Node 24.
  const node = requireNode("win32-x64", "22");
  const directory = mkdtempSync(join(tmpdir(), "zabra-wine-"));
  const log = join(directory, "output");
  const output = openSync(log, "w");
  const env = {
    ...process.env,
    WINEPREFIX: join(directory, "prefix"),
    WINEDEBUG: "-all",
    WINEDLLOVERRIDES: "mscoree,mshtml=",
  };
  try {
    spawnSync("wine", ["winecfg", "-v", "win10"], { ...options, env, stdio: "ignore" });
    const args = [node, "--no-warnings", scenario];
    return spawnSync("wine", args, { ...options, env, stdio: ["ignore", output, output] }).status;
  } finally {
    // This stops only the processes in this Wine prefix.
    spawnSync("wineserver", ["-k"], { env });
    process.stdout.write(readFileSync(log));
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

/**
 * The scenario itself runs natively, because an emulated process cannot spawn another emulated process
 * without binfmt_misc.
 */
function runOnArm64(): number | null {
  requireCommand("qemu-aarch64", "qemu-user");
  const hasLibraries = ["libc.so.6", "libstdc++.so.6", "libatomic.so.1"].every((name) =>
    existsSync(join(arm64Root, "lib", name)),
  );
  skipFor(
    hasLibraries ? null : "no arm64 libraries; install libstdc++6-arm64-cross and libatomic1-arm64-cross",
  );
  const node = ["qemu-aarch64", "-L", arm64Root, requireNode("linux-arm64", "24")];
  return spawnSync(process.execPath, ["--import", "tsx", scenario, ...node], { ...options, stdio: "inherit" })
    .status;
}

const run = new Map([
  ["wine", runUnderWine],
  ["arm64", runOnArm64],
]).get(process.argv[2]);
if (run === undefined) process.stderr.write("usage: npx tsx compat/platforms/smoke.ts wine|arm64\n");
process.exitCode = run?.() ?? 1;
