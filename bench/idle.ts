// Measures the CPU usage of an idle three-server ensemble, first with no clients and then with 30 clients
// that only ping. Zabra and ZooKeeper are measured concurrently. CPU time is summed over all threads, with
// nanosecond resolution. Linux only.
//
//   npm run bench -- idle [--seconds 30] [--settle 30] [--rounds 1] [--servers zabra,apache]
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Member } from "../compat/harness/ensemble.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { recordSamples } from "./samples.ts";
import { createBenchEnsemble, getMemoryMb } from "./servers.ts";
import { StormClient } from "./stormClient.ts";

reportConditionsOnExit();

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "30" },
    settle: { type: "string", default: "30" },
    rounds: { type: "string", default: "1" },
    servers: { type: "string", default: "zabra,apache" },
  },
});
process.env["APACHE_JVM"] ??= "-Xmx1g";
const serverNames = values.servers.split(",");
const seconds = Number(values.seconds);
const results = new Comparison(serverNames);

/** Returns the CPU time of each thread, in nanoseconds. */
function readThreadCpuTimes(members: readonly Member[]): Map<string, number> {
  const cpuNsByThread = new Map<string, number>();
  for (const taskDir of members.map(({ pid }) => `/proc/${pid}/task`))
    for (const threadId of readdirSync(taskDir))
      try {
        cpuNsByThread.set(
          threadId,
          Number(readFileSync(`${taskDir}/${threadId}/schedstat`, "utf8").split(" ")[0]),
        );
      } catch {
        // The thread has just exited.
      }
  return cpuNsByThread;
}

async function measureIdleCpu(title: string, name: string, members: readonly Member[]): Promise<void> {
  // Let JIT compilation and garbage collection settle.
  await delay(Number(values.settle) * 1000);
  for (let round = 0; round < Number(values.rounds); round++) {
    const timesBefore = readThreadCpuTimes(members);
    await delay(seconds * 1000);
    const cpuNs = [...readThreadCpuTimes(members)].reduce(
      (sum, [threadId, threadNs]) => sum + threadNs - (timesBefore.get(threadId) ?? 0),
      0,
    );
    const cpuMsPerSecond = cpuNs / 1e6 / seconds;
    const memoryMb = members.reduce((sum, { pid }) => sum + getMemoryMb(pid, "VmRSS"), 0);
    results.record(`${title}, CPU ms/s`, name, cpuMsPerSecond);
    recordSamples({ id: title, title: `Three servers with ${title}` }, name, { cpuMsPerSecond, memoryMb });
  }
}

await Promise.all(
  serverNames.map(async (name) => {
    await using ensemble = await createBenchEnsemble(name);
    await ensemble.start();
    const { members } = ensemble;
    await measureIdleCpu("no clients", name, members);
    const target = { ports: members.map(({ port }) => port), isTls: false };
    const clients = Array.from({ length: 30 }, (_, i) => new StormClient(target, i));
    await measureIdleCpu("30 idle clients", name, members);
    for (const client of clients) client.close();
  }),
);
results.print("three idle servers");
process.exit(0);
