import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  fstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { LoadClient, type Address } from "../src/shell/bench/benchClient.ts";
import { freePort } from "../test/support/freePorts.ts";
import { soonest } from "./soonest.ts";

const root = fileURLToPath(new URL("..", import.meta.url));
const startMsMax = 600_000;
const floorFile = join(root, "node_modules", ".cache", "zabra", "floor.mjs");

/** How servers are started: the words before the name of the zoo.cfg. */
export const commands = {
  zabra: [process.execPath, join(root, "dist", "bin", "zabra.js")],
  "dist/src/main.js": [process.execPath, join(root, "dist", "src", "main.js")],
  apache: [join(root, "compat", "launch", "apache")],
  floor: [process.execPath, floorFile],
  duties: [process.execPath, floorFile, "--duties"],
} as const;
export type ServerName = keyof typeof commands;

/** As one file: with tsx in its process it would not be the floor of memory. */
function buildFloor(): Promise<unknown> {
  const entryPoints = [join(root, "bench", "floor.ts")];
  return build({ entryPoints, outfile: floorFile, bundle: true, format: "esm", platform: "node" });
}

/** A comma-separated list of them, as the options of the benchmarks have it. */
export function serverNames(list: string): ServerName[] {
  return list.split(",").filter((name): name is ServerName => name in commands);
}

const ticksPerSecond = 100;

/** Processor time that a process has taken, in seconds, to a hundredth; Linux only, else NaN. */
export function cpuSecondsOf(pid: number): number {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
    return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond;
  } catch {
    return Number.NaN;
  }
}

/** With these keys sessions that are silent stay while others are measured. */
export const patient = { minSessionTimeout: "3600000", maxSessionTimeout: "3600000" };

const certificates = join(root, "test", "fixtures", "tls");
/** Keys for a port with TLS that asks clients for no certificate. Apache has such a port with Netty only. */
export const tlsKeys = {
  serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
  "ssl.keyStore.location": join(certificates, "server.pem"),
  "ssl.trustStore.location": join(certificates, "ca.pem"),
  "ssl.clientAuth": "none",
};

const idleShare = 0.1;
const lookMs = 200;
const idleMsMax = 30_000;

/** Resolves once these processes leave the processor alone, all together but for a tenth of a core. */
export async function untilIdle(pids: readonly number[]): Promise<void> {
  const used = (): number => pids.reduce((sum, pid) => sum + cpuSecondsOf(pid), 0);
  const endMs = performance.now() + idleMsMax;
  for (let before = used(), now = Infinity; performance.now() < endMs; before = now) {
    await new Promise((resolve) => setTimeout(resolve, lookMs));
    now = used();
    // Also where no system tells.
    if (!(now - before > (idleShare * lookMs) / 1000)) return;
  }
}

/** Memory of a process, MB: what it has now, or the most it ever had; Linux only, else NaN. */
export function memoryMbOf(pid: number, which: "VmRSS" | "VmHWM"): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    return Math.round(Number(new RegExp(`${which}:\\s+(\\d+)`).exec(status)?.[1]) / 1024);
  } catch {
    return Number.NaN;
  }
}

/** Whether a snapshot ends with the string "/", which is written last. */
function isSealed(path: string): boolean {
  const seal = Buffer.from([0, 0, 0, 1, 0x2f]);
  const end = Buffer.alloc(seal.length);
  const file = openSync(path, "r");
  readSync(file, end, 0, end.length, Math.max(0, fstatSync(file).size - end.length));
  closeSync(file);
  return end.equals(seal);
}

/** A folder of its own, removed in the end. */
export class Folder {
  readonly path = mkdtempSync(join(process.env["BENCH_TMP"] ?? tmpdir(), "zabra-bench-"));

  constructor() {
    mkdirSync(join(this.path, "data"));
  }

  /** Names of those that are whole: Apache writes them under their last name. */
  get snapshots(): string[] {
    const path = join(this.path, "data", "version-2");
    return readdirSync(path).filter(
      (name) => /^snapshot\.[0-9a-f]+$/.test(name) && isSealed(join(path, name)),
    );
  }

  /** What the server last started here has said. */
  log(): string {
    return readFileSync(join(this.path, "log"), "utf8");
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

/** A server process, with a session that was opened as soon as it could be. */
export class ServerProcess {
  readonly port: number;
  /** Where clients connect with TLS. Null if the server was not asked for it. */
  readonly securePort: number | null;
  readonly client: LoadClient;
  /** From the call that starts the process to the answer to the first session, ms. */
  readonly launchMs: number;
  readonly #child: ChildProcess;
  readonly #kill = (): void => void this.#child.kill("SIGKILL");

  private constructor(
    child: ChildProcess,
    [port, securePort]: readonly [number, number | null],
    client: LoadClient,
    launchMs: number,
  ) {
    this.#child = child;
    // A benchmark that fails leaves nothing behind that would slow the next one down.
    process.once("exit", this.#kill);
    this.port = port;
    this.securePort = securePort;
    this.client = client;
    this.launchMs = launchMs;
  }

  /**
   * @param prefix Words before the command, as of `taskset`.
   * @param hasTls Whether the server gets a second port, for clients with TLS.
   */
  static async start(
    name: ServerName,
    folder: Folder,
    keys: Readonly<Record<string, string>> = {},
    prefix: readonly string[] = [],
    hasTls = false,
  ): Promise<ServerProcess> {
    if (name === "floor" || name === "duties") await buildFloor();
    const port = await freePort();
    const securePort = hasTls ? await freePort() : null;
    const config = join(folder.path, "zoo.cfg");
    const all = {
      tickTime: "2000",
      dataDir: join(folder.path, "data"),
      clientPort: String(port),
      clientPortAddress: "127.0.0.1",
      maxClientCnxns: "0",
      "admin.enableServer": "false",
      "4lw.commands.whitelist": "*",
      ...(securePort === null ? {} : { secureClientPort: String(securePort), ...tlsKeys }),
      ...keys,
    };
    writeFileSync(
      config,
      Object.entries(all)
        .map(([key, value]) => `${key}=${value}\n`)
        .join(""),
    );
    const [file, ...words] = [...prefix, ...commands[name]];
    const log = openSync(join(folder.path, "log"), "w");
    const startMs = performance.now();
    // The launcher's own choice of JVM flags is for a quick start, not for speed.
    const env = { ...process.env, APACHE_JVM: process.env["APACHE_JVM"] ?? "-Xmx1g" };
    const child = spawn(file, [...words, config], { stdio: ["ignore", log, log], env, cwd: root });
    closeSync(log);
    const ended = once(child, "exit", { signal: AbortSignal.timeout(startMsMax) }).then(() => {
      throw new Error(`${name} ended before it served:\n${folder.log()}`);
    });
    const client = await Promise.race([soonest([() => LoadClient.open({ host: "127.0.0.1", port })]), ended]);
    return new ServerProcess(child, [port, securePort], client, performance.now() - startMs);
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get address(): Address {
    if (this.securePort === null) return { host: "127.0.0.1", port: this.port };
    return { host: "127.0.0.1", port: this.securePort, tls: { rejectUnauthorized: false } };
  }

  /** Ends the process in good order; resolves when it has gone. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    this.client.drop();
    process.off("exit", this.#kill);
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const gone = once(this.#child, "exit");
    this.#child.kill(signal);
    await gone;
  }
}
