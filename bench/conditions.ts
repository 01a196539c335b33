import { closeSync, fdatasyncSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { median } from "./table.ts";

/**
 * Prints the benchmark conditions when the process exits: the time to sync a small write, both before and
 * after the run, and the share of CPU time stolen by other virtual machines on the host (Linux only). Within
 * hours or even minutes, both can vary by more than most of the effects being measured.
 */
export function tellConditions(): void {
  const before = processorTimes();
  const syncMsBefore = syncMs();
  process.once("exit", () => {
    const [user, nice, system, , , irq, softirq, stolen] = processorTimes().map(
      (ticks, i) => ticks - before[i],
    );
    const share = stolen / (user + nice + system + irq + softirq + stolen);
    const disk = `a write of ${syncedBytes} bytes and its fdatasync took ${syncMsBefore.toFixed(2)} ms before, ${syncMs().toFixed(2)} behind this`;
    const host = share >= 0.01 ? `; ${Math.round(share * 100)} % of the processor time went to others` : "";
    process.stdout.write(`${disk}${host}\n`);
  });
}

const syncedBytes = 200;
const syncs = 100;

/**
 * Returns the median latency of consecutive syncs. Like a transaction log write, each write overwrites
 * preallocated space.
 */
function syncMs(): number {
  const path = join(process.env["BENCH_TMP"] ?? tmpdir(), `zabra-bench-sync-${process.pid}`);
  const file = openSync(path, "w");
  const bytes = new Uint8Array(syncedBytes);
  writeSync(file, new Uint8Array(syncs * syncedBytes));
  fdatasyncSync(file);
  const timesMs: number[] = [];
  for (let i = 0; i < syncs; i++) {
    const startMs = performance.now();
    writeSync(file, bytes, 0, syncedBytes, i * syncedBytes);
    fdatasyncSync(file);
    timesMs.push(performance.now() - startMs);
  }
  closeSync(file);
  rmSync(path);
  return median(timesMs);
}

/**
 * Returns CPU times summed over all cores, in /proc/stat order: user, nice, system, idle, iowait, irq,
 * softirq, steal.
 */
function processorTimes(): number[] {
  try {
    return readFileSync("/proc/stat", "utf8").split("\n", 1)[0].split(/\s+/).slice(1, 9).map(Number);
  } catch {
    return Array.from({ length: 8 }, () => 0);
  }
}
