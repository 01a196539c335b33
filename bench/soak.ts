// Checks that a server gets neither slower nor larger with age. Renews hot watches beside idle ones, and churns
// sessions, a queue and growing values, all at a fixed rate. Needs Linux.
//
//   npx tsx bench/soak.ts [--minutes 30] [--watches 1000000] [--values 4000] [--rate 20] [--server zabra]
//
// `--rate` is in rounds per second. The warm-up takes another tenth of the duration. CPU time per request and
// memory in the last sixth may exceed those in the first sixth by at most 15%.
//
// A machine's speed can drift by more than that. A second, new server therefore repeats the warm-up and the
// first sixth during the end of the run, alternating with the old server, and provides the CPU baseline.
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import {
  Code,
  CreateFlags,
  encodeAcl,
  RawClient,
  requests,
  Xid,
  type RawRequest,
} from "../test/harness/rawClient.ts";
import { printTotals, report } from "../test/harness/results.ts";
import {
  getCpuSeconds,
  getMemoryMb,
  longSessionSettings,
  parseServerNames,
  startBenchServer,
  type BenchServer,
} from "./servers.ts";

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "30" },
    watches: { type: "string", default: "1000000" },
    values: { type: "string", default: "4000" },
    rate: { type: "string", default: "20" },
    server: { type: "string", default: "zabra" },
  },
});
const [minutes, idleWatchCount, valueCount, roundsPerSecond] = (
  ["minutes", "watches", "values", "rate"] as const
).map((name) => {
  assert(Number(values[name]) > 0, `--${name} must be a positive number`);
  return Number(values[name]);
});
const [serverName] = parseServerNames(values.server);
assert(serverName !== undefined, `unknown server "${values.server}"; see bench/README.md`);

const maxGrowth = 0.15;
const windowCount = 6;
const windowRounds = Math.ceil((minutes * 60 * roundsPerSecond) / windowCount);
const warmUpRounds = Math.ceil((windowRounds * windowCount) / 10);
const idleSessionCount = 500;
const hotPathCount = 4;
const renewalsPerRound = 24;
const queueLength = 10_000;
const queueItemsPerRound = 5;
const growthStepsPerRound = 20;
/** A value grows through at most this many sizes, from 200 bytes to 2 KB, and then starts over. */
const sizeCount = 10;

const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

/** Pipelines requests and checks their replies. Returns the number of watch events received. */
async function sendAll(
  client: RawClient,
  batch: readonly RawRequest[],
  code: number = Code.ok,
): Promise<number> {
  client.socket.cork();
  for (const request of batch) client.submit(request);
  client.socket.uncork();
  let eventCount = 0;
  for (let index = 0; index < batch.length;) {
    const reply = await client.next();
    assert(reply !== null, "the server closed the connection");
    if (reply.xid === Xid.watchEvent) eventCount++;
    else assert.equal(reply.err, code, `request of type ${batch[index++].type} returned ${reply.err}`);
  }
  return eventCount;
}

const enqueue = requests.create("/queue/item-", "job", CreateFlags.sequential);

/** The load on one server. Every round sends the same number of requests of each type. */
class Workload {
  readonly server: BenchServer;
  readonly #clients: readonly RawClient[];
  #round = 0;
  #window = { startCpuSeconds: 0, requestCount: 0, memorySamples: [] as number[] };

  constructor(server: BenchServer, clients: readonly RawClient[]) {
    this.server = server;
    this.#clients = clients;
  }

  static async start(): Promise<Workload> {
    const server = await startBenchServer(serverName, {
      settings: { ...longSessionSettings, forceSync: "no" },
    });
    servers.push(server);
    const clients: RawClient[] = [];
    while (clients.length < idleSessionCount) clients.push(await RawClient.openSession(server.port));
    const paths = [
      "/members",
      "/queue",
      "/values",
      ...range(hotPathCount).map((i) => `/hot-${i}`),
      ...range(valueCount).map((i) => `/values/${i}`),
    ];
    await sendAll(clients[0], [
      ...paths.map((path) => requests.create(path)),
      ...range(queueLength).map(() => enqueue),
    ]);
    for (const [i, client] of clients.entries())
      await client.create(`/members/${i}`, "", CreateFlags.ephemeral);
    // The connection that renews the hot watches also holds a quarter of the idle ones.
    for (let first = 0; first < idleWatchCount; first += 1000) {
      const batch = range(Math.min(1000, idleWatchCount - first)).map((i) =>
        requests.exists(`/idle/${first + i}`, true),
      );
      await sendAll(clients[(first / 1000) % 4], batch, Code.noNode);
    }
    return new Workload(server, clients);
  }

  async runRound(): Promise<void> {
    const round = this.#round++;
    const renewals = range(renewalsPerRound).flatMap((i) => {
      const path = `/hot-${i % hotPathCount}`;
      return [requests.getData(path, true), requests.setData(path, "state")];
    });
    const queueOps = range(queueItemsPerRound).flatMap((i) => [
      enqueue,
      requests.delete(`/queue/item-${String(round * queueItemsPerRound + i).padStart(10, "0")}`),
    ]);
    const growthSteps = range(growthStepsPerRound).map((i) => {
      const step = round * growthStepsPerRound + i;
      const index = step % valueCount;
      // Neighbors stop growing at different sizes, which leaves sparse blocks behind.
      const sizeIndex = Math.min(Math.floor(step / valueCount) % sizeCount, index % (2 * sizeCount));
      return requests.setData(`/values/${index}`, Buffer.alloc(Math.round(200 * 1.3 ** sizeIndex)));
    });
    assert.equal(
      await this.#send(this.#clients[0], [...renewals, ...queueOps, ...growthSteps]),
      renewalsPerRound,
    );

    const acl = encodeAcl([31, "world", "anyone"], [1, "digest", `user${round}:hash`]);
    const session = await RawClient.openSession(this.server.port);
    await this.#send(session, [
      requests.create("/members/transient", "", CreateFlags.ephemeral, acl),
      requests.exists("/members", true),
      requests.closeSession(),
    ]);
    session.close();
    await this.#send(this.#clients[round % idleSessionCount], [requests.ping()]);
    if (round % 10 === 0) this.#window.memorySamples.push(getMemoryMb(this.server.pid, "VmRSS"));
  }

  /** Returns the averages since the previous call. */
  endWindow(): Usage {
    const { startCpuSeconds, requestCount, memorySamples } = this.#window;
    this.#window = { startCpuSeconds: getCpuSeconds(this.server.pid), requestCount: 0, memorySamples: [] };
    return {
      cpuUs: ((this.#window.startCpuSeconds - startCpuSeconds) * 1e6) / requestCount,
      memoryMb: memorySamples.reduce((sum, sample) => sum + sample, 0) / memorySamples.length,
    };
  }

  #send(client: RawClient, batch: readonly RawRequest[]): Promise<number> {
    this.#window.requestCount += batch.length;
    return sendAll(client, batch);
  }
}

interface Usage {
  readonly cpuUs: number;
  readonly memoryMb: number;
}

/** Gives each workload an equal share of every round's interval. Does not catch up after a late round. */
async function runRounds(count: number, ...workloads: readonly Workload[]): Promise<void> {
  for (let round = 0; round < count; round++)
    for (const workload of workloads)
      await Promise.all([delay(1000 / roundsPerSecond / workloads.length), workload.runRound()]);
}

/** Starts a workload while another continues, because V8 would shrink the heap of an idle server. */
async function startBeside(running: Workload): Promise<Workload> {
  const startup = Workload.start();
  for (;;) {
    const round = runRounds(1, running).then(() => null);
    const workload = await Promise.race([startup, round]);
    await round;
    if (workload !== null) return workload;
  }
}

function printWindow(name: string, workload: Workload): Usage {
  const usage = workload.endWindow();
  process.stdout.write(
    `${name}: ${usage.cpuUs.toFixed(1)} µs per request, ${usage.memoryMb.toFixed(0)} MB\n`,
  );
  return usage;
}

function reportGrowth(name: string, first: number, last: number): void {
  const growth = last / first - 1;
  report(
    growth <= maxGrowth,
    `${name}: ${first.toFixed(1)} when new, ${last.toFixed(1)} when old (${(100 * growth).toFixed(1)}%)`,
  );
}

const servers: BenchServer[] = [];
try {
  const old = await Workload.start();
  await runRounds(warmUpRounds, old);
  old.endWindow();
  const windows: Usage[] = [];
  while (windows.length < windowCount - 2) {
    await runRounds(windowRounds, old);
    windows.push(printWindow(`window ${windows.length + 1}`, old));
  }
  await runRounds(windowRounds - warmUpRounds, old);
  const control = await startBeside(old);
  await runRounds(warmUpRounds, old, control);
  printWindow(`window ${windowCount - 1}`, old);
  control.endWindow();
  await runRounds(windowRounds, old, control);
  const last = printWindow(`window ${windowCount}`, old);
  const baseline = printWindow("window 1 of the new server", control);
  reportGrowth("CPU time per request, in µs", baseline.cpuUs, last.cpuUs);
  reportGrowth("resident memory, in MB", windows[0].memoryMb, last.memoryMb);
  const watchCount = Number(await old.server.getMetric("watch_count"));
  report(watchCount === idleWatchCount, `${watchCount} of ${idleWatchCount} idle watches remain`);
} finally {
  for (const server of servers) await server.destroy();
}
process.exit(printTotals());
