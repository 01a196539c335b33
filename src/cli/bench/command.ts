import { parseConnectString, type ConnectString } from "../../client/connectString.ts";
import { wallMs } from "../../node/realTime.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { tryOr } from "../../util/tryOr.ts";
import type { BenchOptions } from "../parsedCommand.ts";
import { getRootCauseMessage, LoadRun, type LoadResult } from "./loadRun.ts";
import { isWorkload, workloads, type Workload } from "./workloads.ts";

const defaultWorkloads: readonly Workload[] = ["get", "set", "create", "mix", "multi"];
/**
 * Maximum data size for the multi workload, which sends ten copies of the data in each request. Servers limit
 * a request to one megabyte (jute.maxbuffer).
 */
const maxMultiDataBytes = 100_000;
/** CPU usage, as a fraction of one core, above which the load generator may be the bottleneck. */
const generatorCpuThreshold = 0.9;

/**
 * Implements `zabra bench`: benchmarks any running ZooKeeper-compatible server and prints the results. All
 * znodes are created under a single root, which is deleted afterward even if `signal` aborts the run.
 * Resolves with the exit code.
 */
export async function runBench(
  options: BenchOptions,
  stdout: NodeJS.WritableStream,
  stderr: NodeJS.WritableStream,
  signal: AbortSignal,
): Promise<ExitCode> {
  const reportUsageError = (message: string): ExitCode => {
    stderr.write(`zabra bench: ${message}\n`);
    return ExitCode.INVALID_INVOCATION;
  };
  const target = parseServers(options.server);
  const selectedWorkloads = options.workloads.length === 0 ? defaultWorkloads : options.workloads;
  const unknownWorkload = selectedWorkloads.find((name) => !isWorkload(name));
  if (target === null)
    return reportUsageError(
      `invalid value ${options.server} for --server; expected host:port[,host:port...]`,
    );
  if (unknownWorkload !== undefined)
    return reportUsageError(
      `unknown workload ${unknownWorkload}; expected one of ${Object.keys(workloads).join(", ")}`,
    );
  const { connections, outstanding, seconds, bytes } = options;
  if (bytes > maxMultiDataBytes && selectedWorkloads.includes("multi"))
    return reportUsageError(
      `--bytes ${bytes} is too large for the multi workload, which sends the data ten times per ` +
        `request; use at most ${maxMultiDataBytes}, or choose other workloads`,
    );
  const rootPath = `${target.chroot}/zabra-bench-${process.pid}-${wallMs()}`;
  try {
    const loadRun = await LoadRun.start({
      servers: target.servers,
      connections,
      outstanding,
      seconds,
      bytes,
      root: rootPath,
    });
    if (!options.json) stdout.write(formatHeader(options));
    try {
      await runWorkloads(loadRun, selectedWorkloads.filter(isWorkload), options, stdout, signal);
      await loadRun.finish();
    } catch (error) {
      throw await loadRun.cleanUpAfterError(error);
    }
    return ExitCode.EXECUTION_FINISHED;
  } catch (error) {
    stderr.write(`zabra bench: ${options.server}: ${getRootCauseMessage(error)}\n`);
    return ExitCode.UNEXPECTED_ERROR;
  }
}

async function runWorkloads(
  loadRun: LoadRun,
  selectedWorkloads: readonly Workload[],
  { warmUp, json }: BenchOptions,
  stdout: NodeJS.WritableStream,
  signal: AbortSignal,
): Promise<void> {
  signal.addEventListener("abort", () => loadRun.stop());
  for (const workload of selectedWorkloads) {
    if (!signal.aborted && warmUp > 0) await loadRun.measure(workload, warmUp);
    if (signal.aborted) return;
    const result = await loadRun.measure(workload);
    stdout.write(
      json ? `${JSON.stringify(toJsonRow(workload, result))}\n` : formatResultLine(workload, result),
    );
  }
}

/** Parses a connect string, ignoring a trailing slash. Returns null if it is invalid or contains a URL. */
function parseServers(text: string): ConnectString | null {
  return tryOr(() => (text.includes("://") ? null : parseConnectString(text.replace(/\/$/, ""))), null);
}

function formatHeader({ server, connections, outstanding, seconds, bytes }: BenchOptions): string {
  return (
    `${server}: ${connections} connections with ${outstanding} requests in flight each, ${bytes} bytes per znode, ${seconds} s per workload\n` +
    `${"".padEnd(10)}${["requests/s", "p50 ms", "p99 ms", "max ms", "own CPU"].map((name) => name.padStart(12)).join("")}\n`
  );
}

function formatResultLine(workload: Workload, result: LoadResult): string {
  const { perSecond, latencies, generatorCpu } = result;
  const columns = [
    Math.round(perSecond).toLocaleString("en"),
    ...[latencies.getQuantileMs(0.5), latencies.getQuantileMs(0.99), latencies.maxMs].map((latencyMs) =>
      latencyMs >= 999.5 ? Math.round(latencyMs).toLocaleString("en") : latencyMs.toPrecision(3),
    ),
    `${Math.round(generatorCpu * 100)}%`,
  ];
  const warning =
    generatorCpu > generatorCpuThreshold
      ? "  the load generator was CPU-bound, so the server's actual capacity may be higher"
      : "";
  return `${workload.padEnd(10)}${columns.map((column) => column.padStart(12)).join("")}${warning}\n`;
}

function toJsonRow(workload: Workload, { perSecond, requests, latencies, generatorCpu }: LoadResult): object {
  return {
    work: workload,
    perSecond,
    requests,
    p50Ms: latencies.getQuantileMs(0.5),
    p99Ms: latencies.getQuantileMs(0.99),
    maxMs: latencies.maxMs,
    generatorCpu,
  };
}
