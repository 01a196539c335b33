// Measures how much a large operation delays other clients, at a typical size and at ten times that size,
// compared with ZooKeeper.
//
//   npm run bench:tenfold -- [--servers zabra,apache] [--sizes 1,10] [close list wchc ...]
import { parseArgs } from "node:util";
import { createRequest } from "../src/cli/bench/benchWorks.ts";
import { tellConditions } from "./conditions.ts";
import type { Job } from "./jobs/job.ts";
import { sessionJobs } from "./jobs/sessionJobs.ts";
import { watchJobs } from "./jobs/watchJobs.ts";
import { wordJobs } from "./jobs/wordJobs.ts";
import { znodeJobs } from "./jobs/znodeJobs.ts";
import { data } from "./manyNodes.ts";
import { Probe } from "./probeProcess.ts";
import { Folder, patient, serverNames, ServerProcess, type ServerName } from "./serverProcess.ts";
import { printTable } from "./table.ts";

tellConditions();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    servers: { type: "string", default: "zabra,apache" },
    sizes: { type: "string", default: "1,10" },
  },
});
process.env["APACHE_JVM"] ??= "-Xmx6g";
const names = serverNames(values.servers);
const sizes = values.sizes.split(",").map(Number);
const all = [...sessionJobs, ...watchJobs, ...znodeJobs, ...wordJobs];
const jobs = all.filter(({ key }) => positionals.length === 0 || positionals.includes(key));

/** A job's duration, and the highest latency that two other clients saw while it ran. */
interface Measured {
  readonly jobMs: number;
  readonly waitMs: number;
  /** CPU time of the server's main thread during that wait, or NaN if the platform does not report it. */
  readonly cpuMs: number;
}

async function measure(name: ServerName, job: Job, amount: number): Promise<Measured> {
  const folder = new Folder();
  // Scan containers often enough to affect the measurement, and prevent snapshots during the run.
  process.env["ZK_PROPS"] = process.env["APACHE_PROPS"] = "-Dznode.container.checkIntervalMs=3000";
  const keys = { ...patient, snapCount: "100000000", ...job.keys };
  const server = await ServerProcess.start(name, folder, keys);
  try {
    const work = await job.prepare(server, amount);
    await server.client.ask(createRequest("/probe", data));
    const probes = [
      await Probe.start(server.port, "/probe", "get", server.pid),
      await Probe.start(server.port, "/probe", "set", server.pid),
    ];
    const startMs = performance.now();
    await work();
    const jobMs = performance.now() - startMs;
    const results = await Promise.all(probes.map((probe) => probe.take()));
    for (const probe of probes) probe.stop();
    const most = (of: (result: (typeof results)[0]) => number): number => Math.max(...results.map(of));
    return { jobMs, waitMs: most(({ maxMs }) => maxMs), cpuMs: most(({ maxCpuMs }) => maxCpuMs) };
  } finally {
    await server.stop("SIGKILL");
    folder.remove();
  }
}

/**
 * Like `measure`, but a failing server only leaves a gap in the table, and the remaining measurements still
 * run.
 */
async function measured(name: ServerName, job: Job, amount: number): Promise<Measured> {
  try {
    return await measure(name, job, amount);
  } catch (error) {
    process.stderr.write(`${name}: ${job.key} failed: ${String(error)}\n`);
    process.exitCode = 1;
    return { jobMs: Number.NaN, waitMs: Number.NaN, cpuMs: Number.NaN };
  }
}

const heading = names.flatMap((name) =>
  sizes.flatMap((size) => [
    `${name} x${size}: job, ms`,
    "wait, ms",
    // ZooKeeper is multithreaded, so the CPU time of a single thread is meaningless.
    ...(name === "apache" ? [] : ["of it computed, ms"]),
  ]),
);
const rows: (string | number)[][] = [];
for (const job of jobs) {
  const row: (string | number)[] = [`${job.amount.toLocaleString("en")} ${job.title}`];
  for (const name of names) {
    for (const size of sizes) {
      const { jobMs, waitMs, cpuMs } = await measured(name, job, job.amount * size);
      const figures = [jobMs, waitMs, ...(name === "apache" ? [] : [cpuMs])];
      row.push(...figures);
      const text = figures.map((ms) => ms.toFixed(1)).join(" ");
      process.stderr.write(`${name}: ${job.key} x${size}: ${text}\n`);
    }
  }
  rows.push(row);
}
printTable([["", ...heading], ...rows]);
process.exit();
