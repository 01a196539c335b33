import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { build } from "esbuild";
import { Ensemble } from "../compat/harness/ensemble.ts";
import type { SimulatedHosts } from "../compat/harness/networkNamespaces.ts";
import { getLauncher, repoRoot, tlsFixtureDir, zabraBin } from "../compat/harness/paths.ts";
import {
  allocatePort,
  createStandalone,
  isListening,
  type Server,
  type ServerOptions,
  type Settings,
} from "../compat/harness/server.ts";
import { LoadClient, type Address } from "../src/cli/bench/loadClient.ts";
import { raceWithRetries } from "./retry.ts";

const startTimeoutMs = 600_000;
const baselineBundle = join(repoRoot, "node_modules", ".cache", "zabra", "floor.mjs");

/** The command that starts each server. The caller appends the zoo.cfg path. */
export const launchCommands = {
  zabra: [process.execPath, zabraBin],
  "dist/src/main.js": [process.execPath, join(repoRoot, "dist", "src", "main.js")],
  apache: [getLauncher("apache")],
  /** Another build of Zabra, for before-and-after comparisons. BENCH_PREVIOUS names its checkout. */
  previous: [process.execPath, join(process.env["BENCH_PREVIOUS"] ?? repoRoot, "dist", "bin", "zabra.js")],
  floor: [process.execPath, baselineBundle],
} as const;
export type ServerName = keyof typeof launchCommands;

/**
 * Bundles the baseline server into a single file. Running it through tsx would inflate the baseline's memory
 * usage.
 */
function buildBaseline(): Promise<unknown> {
  const entryPoints = [join(repoRoot, "bench/baselineServer.ts")];
  return build({ entryPoints, outfile: baselineBundle, bundle: true, format: "esm", platform: "node" });
}

/** Parses a comma-separated list of server names from a benchmark option. */
export function parseServerNames(list: string): ServerName[] {
  return list.split(",").filter((name): name is ServerName => name in launchCommands);
}

const clockTicksPerSecond = 100;

/**
 * Returns a process's CPU time in seconds, with a resolution of 0.01 s. Returns NaN on platforms other than
 * Linux.
 */
export function getCpuSeconds(pid: number): number {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
    return (Number(fields[11]) + Number(fields[12])) / clockTicksPerSecond;
  } catch {
    return Number.NaN;
  }
}

/** Returns the CPU time of each thread of the processes in seconds, by thread ID. Linux only. */
function readThreadCpuSeconds(pids: readonly number[]): Map<string, number> {
  const secondsByThread = new Map<string, number>();
  for (const pid of pids)
    for (const thread of existsSync(`/proc/${pid}`) ? readdirSync(`/proc/${pid}/task`) : []) {
      try {
        const nanoseconds = Number.parseInt(
          readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"),
          10,
        );
        secondsByThread.set(thread, nanoseconds / 1e9);
      } catch {
        // The thread has just ended.
      }
    }
  return secondsByThread;
}

/** CPU time per operation, in microseconds. */
export interface CpuCost {
  /** The sum over all threads of all servers. */
  readonly cpuUs: number;
  /** The thread that used the most. It limits the throughput on a machine with spare cores. */
  readonly busiestThreadUs: number;
}

/**
 * Starts to measure the processes. The returned function divides their CPU time by a number of operations.
 */
export function startCpuMeter(pids: readonly number[]): (operations: number) => CpuCost {
  const getTotalSeconds = (): number => pids.reduce((sum, pid) => sum + getCpuSeconds(pid), 0);
  const [totalBefore, threadsBefore] = [getTotalSeconds(), readThreadCpuSeconds(pids)];
  return (operations) => {
    const threadSeconds = [...readThreadCpuSeconds(pids)].map(
      ([thread, seconds]) => seconds - (threadsBefore.get(thread) ?? 0),
    );
    return {
      cpuUs: ((getTotalSeconds() - totalBefore) * 1e6) / operations,
      busiestThreadUs:
        threadSeconds.length === 0 ? Number.NaN : (Math.max(...threadSeconds) * 1e6) / operations,
    };
  };
}

/** Long session timeouts, so that idle sessions do not expire while other sessions are being measured. */
export const longSessionSettings = { minSessionTimeout: "3600000", maxSessionTimeout: "3600000" };

/**
 * Settings for a TLS port that does not request client certificates. ZooKeeper supports TLS only with Netty.
 */
export const tlsSettings = {
  serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
  "ssl.keyStore.location": join(tlsFixtureDir, "server.pem"),
  "ssl.trustStore.location": join(tlsFixtureDir, "ca.pem"),
  "ssl.clientAuth": "none",
};

/**
 * Java and Go clients prefer X25519 to the NIST curves. Node follows the machine's OpenSSL configuration,
 * which may prefer P-384, and that makes a handshake several times as expensive.
 */
const tlsClientOptions = { rejectUnauthorized: false, ecdhCurve: "X25519" };

const maxIdleCpuRatio = 0.1;
const pollIntervalMs = 200;
const idleTimeoutMs = 30_000;

/** Resolves once the given processes together use at most 10% of one core, or after `idleTimeoutMs`. */
export async function waitUntilIdle(pids: readonly number[]): Promise<void> {
  const getTotalCpuSeconds = (): number => pids.reduce((sum, pid) => sum + getCpuSeconds(pid), 0);
  const deadlineMs = performance.now() + idleTimeoutMs;
  for (
    let previousCpuSeconds = getTotalCpuSeconds(), currentCpuSeconds = Infinity;
    performance.now() < deadlineMs;
    previousCpuSeconds = currentCpuSeconds
  ) {
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
    currentCpuSeconds = getTotalCpuSeconds();
    // The comparison is negated so that NaN (CPU time unavailable) counts as idle.
    if (!(currentCpuSeconds - previousCpuSeconds > (maxIdleCpuRatio * pollIntervalMs) / 1000)) return;
  }
}

/**
 * Returns a process's current (VmRSS) or peak (VmHWM) memory usage in MB. Returns NaN on platforms other than
 * Linux.
 */
export function getMemoryMb(pid: number, field: "VmRSS" | "VmHWM"): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    return Math.round(Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024);
  } catch {
    return Number.NaN;
  }
}

/** Creates a directory for one server on the disk under test. */
export function createBenchDir(): string {
  return mkdtempSync(join(process.env["BENCH_TMP"] ?? tmpdir(), "zabra-bench-"));
}

/** A standalone server, plus a client that connected as soon as the server accepted sessions. */
export interface BenchServer extends Server {
  readonly client: LoadClient;
  /** The address for the load, which is the TLS port if there is one. */
  readonly address: Address;
  /** Time from spawning the process until the first session is established, in ms. */
  readonly launchMs: number;
}

interface BenchOptions extends Pick<ServerOptions, "dir" | "settings" | "prefix"> {
  /** Whether to open a second client port for TLS. */
  readonly hasTls?: boolean;
  /** Whether to write an audit file. */
  readonly hasAudit?: boolean;
}

export async function startBenchServer(
  name: ServerName,
  { dir = createBenchDir(), settings, prefix = [], hasTls = false, hasAudit = false }: BenchOptions = {},
): Promise<BenchServer> {
  if (name === "floor") await buildBaseline();
  const auditFile = join(dir, "audit.log");
  const auditProps = `-Dlogback.configurationFile=${join(import.meta.dirname, "audit.logback.xml")}`;
  const server = await createStandalone(basename(name), {
    dir,
    prefix,
    command: launchCommands[name],
    profile: "plain",
    // Override the default JVM flags in compat/launch/apache, which favor startup time over throughput.
    environment: {
      APACHE_JVM: process.env["APACHE_JVM"] ?? "-Xmx1g",
      ...(hasAudit && { APACHE_PROPS: auditProps, AUDIT_FILE: auditFile }),
    },
  });
  const plainAddress = { host: "127.0.0.1", port: server.port };
  const address = hasTls
    ? { ...plainAddress, port: await allocatePort(), tls: tlsClientOptions }
    : plainAddress;
  server.configure({
    maxClientCnxns: 0,
    ...(hasTls && { secureClientPort: address.port, ...tlsSettings }),
    ...(hasAudit && { "audit.enable": "true", "audit.file": auditFile }),
    ...settings,
  });
  const startMs = performance.now();
  await server.launch();
  const { child } = server.process;
  const earlyExit = once(child, "exit", { signal: AbortSignal.timeout(startTimeoutMs) }).then(() => {
    throw new Error(`${name} exited before it started serving:\n${server.readLog()}`);
  });
  const client = await Promise.race([raceWithRetries([() => LoadClient.open(plainAddress)]), earlyExit]);
  child.once("exit", () => client.destroy());
  const launchMs = performance.now() - startMs;
  if (hasTls) await server.waitUntil(() => isListening(address.port));
  return Object.assign(server, { client, address, launchMs });
}

/** Creates three servers with the settings of ZooKeeper's sample configuration, without launching them. */
export function createBenchEnsemble(
  kind: string,
  settings: Settings = {},
  hosts?: SimulatedHosts,
): Promise<Ensemble> {
  const defaults = { tickTime: 2000, initLimit: 10, syncLimit: 5, snapCount: 100_000, preAllocSize: 65_536 };
  return Ensemble.create([kind, kind, kind], { hosts, settings: { ...defaults, ...settings } });
}
