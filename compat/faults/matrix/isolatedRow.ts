import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { getLauncher, zabraBin } from "../../harness/paths.ts";
import type { RowSpec } from "./rowTypes.ts";

/**
 * A matrix row's process is killed after this time, plus an allowance for the fault duration. This is a last
 * resort, because every wait within a row times out much earlier.
 */
const rowTimeoutMs = 480_000;

/**
 * Command prefix that runs a command as PID 1 in new namespaces. When the parent process exits, the kernel
 * kills every process in those namespaces.
 */
const namespaceCommandPrefix = [
  ..."setpriv --pdeathsig KILL unshare --map-root-user --net --mount".split(" "),
  ..."--pid --fork --kill-child --mount-proc".split(" "),
];

/**
 * The launcher's default JVM flags, plus -XX:-UsePerfData so that a killed JVM leaves no hsperfdata file
 * behind.
 */
const jvmFlags = "-Xmx1g -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData";

const resolvePath = (relativePath: string): string => fileURLToPath(new URL(relativePath, import.meta.url));

export function describeMissingCommand(commands: readonly string[]): string | undefined {
  const missingCommand = commands.find((name) => spawnSync("sh", ["-c", `command -v ${name}`]).status !== 0);
  return missingCommand === undefined ? undefined : `${missingCommand} is not installed`;
}

/** Returns why this machine cannot run any row, if it cannot. */
export function getSkipReason(): string | undefined {
  const skipReason = describeMissingCommand(["setpriv", "unshare", "ip", "mount", "gcc"]);
  if (skipReason !== undefined) return skipReason;
  const { status } = spawnSync(namespaceCommandPrefix[0], [...namespaceCommandPrefix.slice(1), "true"]);
  return status === 0 ? undefined : "this user is not permitted to create namespaces";
}

/** Runs rows in their own namespaces. SIGINT and SIGTERM abort the rows. */
export class RowRunner {
  /** The parent of the rows' directories. */
  readonly dir: string;
  readonly #preloadLibrary: string;
  readonly #abortController = new AbortController();

  constructor(needsApache: boolean) {
    if (!existsSync(process.env["ZABRA_PROGRAM"] ?? zabraBin))
      throw new Error("the program is not built; run npm run build");
    this.dir = mkdtempSync(join(tmpdir(), "zabra-matrix-"));
    this.#preloadLibrary = join(this.dir, "preload.so");
    const source = resolvePath("machines/preload.c");
    execFileSync("gcc", ["-shared", "-fPIC", "-O2", "-o", this.#preloadLibrary, source, "-ldl"]);
    // Rows have no external network access.
    if (needsApache) execFileSync(getLauncher("apache"), ["--fetch"]);
    for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => this.#abortController.abort());
  }

  get isAborted(): boolean {
    return this.#abortController.signal.aborted;
  }

  /**
   * Creates `dir`, runs `script` (relative to this file), and returns the contents of the result.json that
   * the script writes to `dir`. Rejects if there is no such file.
   */
  async run<Result>(script: string, spec: RowSpec, dir: string): Promise<Result> {
    const { signal } = this.#abortController;
    signal.throwIfAborted();
    mkdirSync(dir, { recursive: true });
    const nodeCommand = [process.execPath, "--import", import.meta.resolve("tsx")];
    const [command, ...args] = [
      ...namespaceCommandPrefix,
      ...nodeCommand,
      resolvePath(script),
      JSON.stringify(spec),
      dir,
      this.#preloadLibrary,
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
    throw new Error(`the row exited with ${child.signalCode ?? child.exitCode} without a result\n${stderr}`);
  }
}
