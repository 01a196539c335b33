// A client that measures its own request latency in a separate process. Started by probeProcess.ts.
import { readFileSync } from "node:fs";
import { LoadClient } from "../src/cli/bench/loadClient.ts";
import { buildGetRequest, buildSetRequest } from "../src/cli/bench/workloads.ts";
import type { ProbeResult } from "./probeProcess.ts";
import { quantile } from "./table.ts";

const [port, path, operation, serverPid] = process.argv.slice(2);
const client = await LoadClient.open({ host: "127.0.0.1", port: Number(port) });
const data = new Uint8Array(100).fill(0x64);
const request = operation === "set" ? buildSetRequest(path, data) : buildGetRequest(path, data);
let latenciesMs: number[] = [];
let maxCpuMs = Number.NaN;
let hasReportedReady = false;
let isReportRequested = false;
process.on("message", () => (isReportRequested = true));
process.on("disconnect", () => process.exit());

function report(): void {
  isReportRequested = false;
  const samples = latenciesMs;
  latenciesMs = [];
  const result: ProbeResult = {
    count: samples.length,
    p99Ms: quantile(samples, 0.99),
    // Avoid Math.max(...samples), because a long run can exceed the argument limit.
    maxMs: samples.reduce((max, latencyMs) => Math.max(max, latencyMs), 0),
    maxCpuMs,
  };
  maxCpuMs = Number.NaN;
  process.send?.(result);
}

/**
 * Returns the CPU time of the server's main thread in ms, or NaN if no server PID was given or schedstat is
 * unavailable.
 */
function readCpuMs(): number {
  if (serverPid === "0") return Number.NaN;
  try {
    return Number(readFileSync(`/proc/${serverPid}/schedstat`, "utf8").split(" ", 1)[0]) / 1e6;
  } catch {
    return Number.NaN;
  }
}

for (;;) {
  const startCpuMs = readCpuMs();
  const startMs = performance.now();
  await client.request(request);
  latenciesMs.push(performance.now() - startMs);
  const elapsedCpuMs = readCpuMs() - startCpuMs;
  if (!(elapsedCpuMs <= maxCpuMs)) maxCpuMs = elapsedCpuMs;
  if (!hasReportedReady) process.send?.("measuring");
  hasReportedReady = true;
  // Report only after a reply. The request that is in flight when an operation ends is often the slowest.
  if (isReportRequested) report();
  await new Promise((resolve) => setTimeout(resolve, 1));
}
