// How long a server runs a workload before it is measured. After these times, its CPU time per operation no
// longer falls. To check them, pass a longer time to a benchmark that uses `warmUp`, and read its progress:
//
//   npm run bench -- ordinary --servers apache --warm-up 120 --rounds 0 get
import { startCpuMeter } from "./servers.ts";

/** Determines how much code the JIT compilers have to compile, and what they share the cores with. */
export type Deployment = "standalone" | "tlsHandshakes" | "oneCore" | "ensemble";

/** A later workload needs less time than a server's first, because the workloads share most of their code. */
type WarmUpSeconds = Readonly<Record<Deployment, readonly [first: number, later: number]>>;

export const jvmWarmUpSeconds: WarmUpSeconds = {
  standalone: [35, 15],
  tlsHandshakes: [80, 15],
  oneCore: [60, 20],
  ensemble: [60, 15],
};
export const nodeWarmUpSeconds: WarmUpSeconds = {
  standalone: [10, 10],
  tlsHandshakes: [10, 10],
  oneCore: [10, 10],
  ensemble: [10, 10],
};

/** @param option The value of `--warm-up`, which overrides the table. */
export function getWarmUpSeconds(
  server: string,
  deployment: Deployment,
  isFirstWorkload: boolean,
  option: string | undefined,
): number {
  if (option !== undefined) return Number(option);
  return (server === "apache" ? jvmWarmUpSeconds : nodeWarmUpSeconds)[deployment][isFirstWorkload ? 0 : 1];
}

const intervalSeconds = 5;

/**
 * Runs a workload for the given time, and prints the CPU time per operation of each interval.
 *
 * @param run Resolves with the number of operations.
 */
export async function warmUp(
  label: string,
  pids: readonly number[],
  seconds: number,
  run: (seconds: number) => Promise<number>,
): Promise<void> {
  process.stderr.write(`${label}: warming up, CPU µs per operation:`);
  for (let remaining = seconds; remaining > 0; remaining -= intervalSeconds) {
    const getCpuCost = startCpuMeter(pids);
    const { cpuUs } = getCpuCost(await run(Math.min(remaining, intervalSeconds)));
    process.stderr.write(` ${Number(cpuUs.toPrecision(3))}`);
  }
  process.stderr.write("\n");
}
