// Preloaded into the server by check.ts. Appends the CPU time of each long event-loop iteration, in ms, to
// the file that ITERATION_LOG names. Unlike wall time, CPU time hardly depends on other load.
import { appendFileSync, readFileSync } from "node:fs";
import { isMainThread } from "node:worker_threads";

const minLoggedMs = 2;
/** Some short iterations are logged too, because an empty log means that the monitor did not run. */
const sampleInterval = 50;

/** The kernel updates this value on each scheduler tick, so it can be off by a few milliseconds. */
function readCpuMs(): number {
  return Number(readFileSync("/proc/thread-self/schedstat", "utf8").split(" ", 1)[0]) / 1e6;
}

const logFile = process.env["ITERATION_LOG"];
if (isMainThread && logFile !== undefined) {
  let previousCpuMs = readCpuMs();
  let count = 0;
  // An iteration that exceeds the interval is always followed by this timer.
  setInterval(() => {
    const cpuMs = readCpuMs();
    const isSample = ++count % sampleInterval === 0;
    if (isSample || cpuMs - previousCpuMs >= minLoggedMs)
      appendFileSync(logFile, `${cpuMs - previousCpuMs}\n`);
    previousCpuMs = cpuMs;
  }, 1).unref();
}
