// Measures how much a large operation delays other clients, at a typical size and at ten times that size,
// compared with ZooKeeper.
//
//   npm run bench -- tenfold [--servers zabra,apache] [--sizes 1,10] [close list wchc ...]
import { parseArgs } from "node:util";
import { buildCreateRequest } from "../src/cli/bench/workloads.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { Probe } from "./probeProcess.ts";
import { recordSamples } from "./samples.ts";
import { longSessionSettings, parseServerNames, startBenchServer, type ServerName } from "./servers.ts";
import { printTable } from "./table.ts";
import { znodeData } from "./treeFixture.ts";
import { allWorkloads } from "./workloads/allWorkloads.ts";
import type { Workload } from "./workloads/workload.ts";

reportConditionsOnExit();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    servers: { type: "string", default: "zabra,apache" },
    sizes: { type: "string", default: "1,10" },
  },
});
process.env["APACHE_JVM"] ??= "-Xmx6g";
const serverNames = parseServerNames(values.servers);
const multipliers = values.sizes.split(",").map(Number);
const workloads = allWorkloads.filter(({ key }) => positionals.length === 0 || positionals.includes(key));

/** A workload's duration, and the highest latency that two other clients saw while it ran. */
interface Measurement {
  readonly durationMs: number;
  readonly maxLatencyMs: number;
  /**
   * CPU time of the server's main thread during the slowest request, or NaN if the platform does not report
   * it.
   */
  readonly cpuMs: number;
}

async function measure(name: ServerName, workload: Workload, size: number): Promise<Measurement> {
  // Scan containers often enough to affect the measurement, and prevent snapshots during the run.
  process.env["ZK_PROPS"] = process.env["APACHE_PROPS"] = "-Dznode.container.checkIntervalMs=3000";
  const settings = { ...longSessionSettings, snapCount: "100000000", ...workload.settings };
  const server = await startBenchServer(name, { settings });
  try {
    const runWorkload = await workload.prepare(server, size);
    await server.client.request(buildCreateRequest("/probe", znodeData));
    const probes = [
      await Probe.start(server.port, "/probe", "get", server.pid),
      await Probe.start(server.port, "/probe", "set", server.pid),
    ];
    const startMs = performance.now();
    await runWorkload();
    const durationMs = performance.now() - startMs;
    const results = await Promise.all(probes.map((probe) => probe.collect()));
    for (const probe of probes) probe.stop();
    const getMax = (getValue: (result: (typeof results)[0]) => number): number =>
      Math.max(...results.map(getValue));
    return {
      durationMs,
      maxLatencyMs: getMax(({ maxMs }) => maxMs),
      cpuMs: getMax(({ maxCpuMs }) => maxCpuMs),
    };
  } finally {
    await server.destroy();
  }
}

/** Like `measure`, but returns NaN values on failure so that the remaining measurements still run. */
async function tryMeasure(name: ServerName, workload: Workload, size: number): Promise<Measurement> {
  try {
    return await measure(name, workload, size);
  } catch (error) {
    process.stderr.write(`${name}: ${workload.key} failed: ${String(error)}\n`);
    process.exitCode = 1;
    return { durationMs: Number.NaN, maxLatencyMs: Number.NaN, cpuMs: Number.NaN };
  }
}

const headers = serverNames.flatMap((name) =>
  multipliers.flatMap((multiplier) => [
    `${name} x${multiplier}: duration, ms`,
    "max latency, ms",
    // ZooKeeper is multithreaded, so the CPU time of a single thread is meaningless.
    ...(name === "apache" ? [] : ["CPU time, ms"]),
  ]),
);
const rows: (string | number)[][] = [];
for (const workload of workloads) {
  const row: (string | number)[] = [`${workload.size.toLocaleString("en")} ${workload.title}`];
  for (const name of serverNames) {
    for (const multiplier of multipliers) {
      const { durationMs, maxLatencyMs, cpuMs } = await tryMeasure(
        name,
        workload,
        workload.size * multiplier,
      );
      const size = (workload.size * multiplier).toLocaleString("en");
      const label = { id: `${workload.key}-x${multiplier}`, title: `${size} ${workload.title}` };
      recordSamples(label, name, { waitMs: maxLatencyMs, durationMs });
      const metrics = [durationMs, maxLatencyMs, ...(name === "apache" ? [] : [cpuMs])];
      row.push(...metrics);
      const text = metrics.map((ms) => ms.toFixed(1)).join(" ");
      process.stderr.write(`${name}: ${workload.key} x${multiplier}: ${text}\n`);
    }
  }
  rows.push(row);
}
printTable([["", ...headers], ...rows]);
process.exit();
