import { closeSync, fdatasyncSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { saveResults } from "./samples.ts";
import { median } from "./table.ts";

/**
 * Prints the benchmark conditions when the process exits: the fsync latency before and after the run, and the
 * CPU steal time (Linux only). Both can drift within minutes by more than most of the effects being measured.
 * If the benchmark succeeded, also saves them together with the recorded samples.
 */
export function reportConditionsOnExit(): void {
  const cpuTimesBefore = readCpuTimes();
  const syncMsBefore = measureSyncMs();
  process.once("exit", (code) => {
    const [user, nice, system, , , irq, softirq, steal] = readCpuTimes().map(
      (ticks, i) => ticks - cpuTimesBefore[i],
    );
    const stealRatio = steal / (user + nice + system + irq + softirq + steal);
    const syncMsAfter = measureSyncMs();
    if (code === 0) saveResults({ syncMs: [syncMsBefore, syncMsAfter], stealRatio: stealRatio || 0 });
    const diskSummary =
      `write and fdatasync of ${writeSizeBytes} bytes: ${syncMsBefore.toFixed(2)} ms before the run, ` +
      `${syncMsAfter.toFixed(2)} ms after`;
    const stealSummary = stealRatio >= 0.01 ? `; CPU steal time: ${Math.round(stealRatio * 100)}%` : "";
    process.stdout.write(`${diskSummary}${stealSummary}\n`);
  });
}

const writeSizeBytes = 200;
const syncCount = 100;

/**
 * Returns the median fdatasync latency in ms. Each write overwrites preallocated space, as in the transaction
 * log.
 */
function measureSyncMs(): number {
  const path = join(process.env["BENCH_TMP"] ?? tmpdir(), `zabra-bench-sync-${process.pid}`);
  const fd = openSync(path, "w");
  const bytes = new Uint8Array(writeSizeBytes);
  writeSync(fd, new Uint8Array(syncCount * writeSizeBytes));
  fdatasyncSync(fd);
  const latenciesMs: number[] = [];
  for (let i = 0; i < syncCount; i++) {
    const startMs = performance.now();
    writeSync(fd, bytes, 0, writeSizeBytes, i * writeSizeBytes);
    fdatasyncSync(fd);
    latenciesMs.push(performance.now() - startMs);
  }
  closeSync(fd);
  rmSync(path);
  return median(latenciesMs);
}

/**
 * Returns CPU times summed over all cores, in /proc/stat order: user, nice, system, idle, iowait, irq,
 * softirq, steal.
 */
function readCpuTimes(): number[] {
  try {
    return readFileSync("/proc/stat", "utf8").split("\n", 1)[0].split(/\s+/).slice(1, 9).map(Number);
  } catch {
    return Array.from({ length: 8 }, () => 0);
  }
}
