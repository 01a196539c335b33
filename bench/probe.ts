// A client that measures its own request latency in a separate process. Started by probeProcess.ts.
import { readFileSync } from "node:fs";
import { LoadClient } from "../src/cli/bench/benchClient.ts";
import { getRequest, setRequest } from "../src/cli/bench/benchWorks.ts";
import type { ProbeResult } from "./probeProcess.ts";
import { quantile } from "./table.ts";

const [port, path, kind, pid] = process.argv.slice(2);
const client = await LoadClient.open({ host: "127.0.0.1", port: Number(port) });
const data = new Uint8Array(100).fill(0x64);
const request = kind === "set" ? setRequest(path, data) : getRequest(path, data);
let waitsMs: number[] = [];
let maxCpuMs = Number.NaN;
let announced = false;
process.on("message", () => {
  const taken = waitsMs;
  waitsMs = [];
  const result: ProbeResult = {
    count: taken.length,
    p99Ms: quantile(taken, 0.99),
    // A long measurement has too many values to spread as function arguments.
    maxMs: taken.reduce((most, waitMs) => Math.max(most, waitMs), 0),
    maxCpuMs,
  };
  maxCpuMs = Number.NaN;
  process.send?.(result);
});
process.on("disconnect", () => process.exit());

/**
 * Returns the CPU time of the server's main thread in ms, or NaN if no server PID was given or schedstat is
 * unavailable.
 */
function cpuMs(): number {
  if (pid === "0") return Number.NaN;
  try {
    return Number(readFileSync(`/proc/${pid}/schedstat`, "utf8").split(" ", 1)[0]) / 1e6;
  } catch {
    return Number.NaN;
  }
}

for (;;) {
  const startCpuMs = cpuMs();
  const startMs = performance.now();
  await client.ask(request);
  waitsMs.push(performance.now() - startMs);
  const usedMs = cpuMs() - startCpuMs;
  if (!(usedMs <= maxCpuMs)) maxCpuMs = usedMs;
  if (!announced) process.send?.("measuring");
  announced = true;
  await new Promise((resolve) => setTimeout(resolve, 1));
}
