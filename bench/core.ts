// Measures the server core's CPU time per request, in nanoseconds, without network or disk I/O. Use it to
// evaluate changes to the core, because it is the most stable metric on a busy machine.
//
//   npx tsx bench/core.ts [--times 5] [set-100B ...]
import { parseArgs } from "node:util";
import {
  buildCreateRequest,
  buildRequestCycle,
  getWorkloadPaths,
  type Workload,
} from "../src/cli/bench/workloads.ts";
import type { ClientConnection } from "../src/core/requests/clients/clientConnection.ts";
import type { Effects } from "../src/core/requests/effects.ts";
import { ZooKeeperServer } from "../src/core/requests/zooKeeperServer.ts";
import type { FileSystem } from "../src/core/storage/fileSystem.ts";
import { LogWriter } from "../src/core/storage/logWriter.ts";
import { DataTree } from "../src/core/tree/dataTree.ts";
import { encodeConnectRequest } from "../test/harness/coreFrames.ts";
import { createServerOptions } from "../test/harness/coreHarness.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { coreWorkloads } from "./coreWorkloads.ts";
import { median, printTable } from "./table.ts";

reportConditionsOnExit();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { times: { type: "string", default: "5" }, turns: { type: "string", default: "150" } },
});
const iterations = Number(values.turns);
const connectionCount = 64;
const requestsPerConnection = 16;
const lengthPrefixBytes = 4;
/** Parent znode for the workload. The name gives request paths a realistic length. */
const rootPath = "/bench-of-the-core";

/** A fake file system whose operations complete immediately. */
const instantFileSystem: FileSystem = {
  open: async () => ({
    read: async () => 0,
    size: async () => 0,
    close: async () => undefined,
    truncate: async () => undefined,
    write: (_bytes, _position, done) => done(null),
    datasync: (done) => done(null),
    isSlow: false,
  }),
  list: async () => [],
  makeDirectory: async () => undefined,
  rename: async () => undefined,
  remove: async () => undefined,
  syncDirectory: async () => undefined,
};

/**
 * Runs a standalone server core with its transaction log. `endIteration()` emulates the I/O layer's work at
 * the end of an event-loop iteration.
 */
class CoreHarness {
  readonly server: ZooKeeperServer;
  readonly #log: LogWriter;
  readonly #dirtyConnections: ClientConnection[] = [];

  constructor() {
    const log = new LogWriter(
      instantFileSystem,
      { directory: "/log", preAllocBytes: 0, forceSync: true, sizeLimitBytes: 0 },
      {
        onSynced: (zxid) => this.server.onLogSynced(zxid),
        onFatal: (error) => {
          throw error;
        },
      },
    );
    const effects: Effects = {
      flush: (connection) => void this.#dirtyConnections.push(connection),
      close: (_connection, reason) => {
        throw new Error(`connection closed unexpectedly: ${reason}`);
      },
      pause: () => undefined,
      callGssapi: () => undefined,
      resume: () => undefined,
      unread: () => undefined,
      report: () => undefined,
    };
    const options = createServerOptions({ maxClientCnxns: 0, maxOutboundBytes: 1 << 30 });
    const tree = new DataTree(options.prep);
    const state = { tree, timeouts: new Map<bigint, number>(), lastZxid: 0n, log };
    const clock = { monotonicMs: 1_000_000, wallMs: 1_700_000_000_000 };
    this.server = new ZooKeeperServer(options, state, effects, clock, () => 0.5);
    this.#log = log;
  }

  /** Flushes all appended transactions to the log and treats all pending output as sent. */
  async endIteration(): Promise<void> {
    this.#log.flush();
    // The first block of a log file is written asynchronously, because the file must be opened first.
    while (this.#log.pendingCount > 0) await new Promise((resolve) => setImmediate(resolve));
    for (const connection of this.#dirtyConnections) {
      connection.out.clear();
      connection.flushing = false;
    }
    this.#dirtyConnections.length = 0;
  }

  async connect(): Promise<ClientConnection> {
    const origin = { remoteAddress: "127.0.0.1", remotePort: 1, secure: false, authIds: [] };
    const connection = this.server.accept(origin);
    if (connection === null) throw new Error("the server rejected the connection");
    const bytes = encodeConnectRequest({});
    this.server.handleFrame(connection, bytes, 0, bytes.length);
    await this.endIteration();
    return connection;
  }
}

/** Returns the CPU time per request, in nanoseconds. */
async function measureRequestCpuNs(workload: Workload, dataBytes: number): Promise<number> {
  const harness = new CoreHarness();
  const data = new Uint8Array(dataBytes).fill(0x64);
  const clients: ClientConnection[] = [];
  for (let index = 0; index < connectionCount; index++) clients.push(await harness.connect());
  const send = (client: ClientConnection, frame: Uint8Array): void => {
    harness.server.handleFrame(client, frame, lengthPrefixBytes, frame.length);
  };
  for (const path of getWorkloadPaths(rootPath, connectionCount)) {
    send(clients[0], buildCreateRequest(path, data).frame);
    await harness.endIteration();
  }
  const cycles = clients.map((_, index) =>
    buildRequestCycle(workload, rootPath, index, data, new Uint8Array(0)),
  );
  let cycleOffset = 0;
  const runIterations = async (count: number): Promise<void> => {
    for (let iteration = 0; iteration < count; iteration++) {
      for (let index = 0; index < connectionCount; index++) {
        const cycle = cycles[index];
        for (let i = 0; i < requestsPerConnection; i++)
          send(clients[index], cycle[(cycleOffset + i) % cycle.length].frame);
      }
      cycleOffset += requestsPerConnection;
      await harness.endIteration();
    }
  };
  await runIterations(iterations);
  const cpuBefore = process.cpuUsage();
  await runIterations(iterations);
  const { user, system } = process.cpuUsage(cpuBefore);
  return ((user + system) * 1000) / (iterations * connectionCount * requestsPerConnection);
}

const table: (string | number)[][] = [["core only, ns/request", "median", "min"]];
for (const [name, [workload, bytes]] of Object.entries(coreWorkloads)) {
  if (positionals.length > 0 && !positionals.includes(name)) continue;
  const samplesNs: number[] = [];
  for (let repetition = 0; repetition < Number(values.times); repetition++)
    samplesNs.push(await measureRequestCpuNs(workload, bytes));
  table.push([name, Math.round(median(samplesNs)), Math.round(Math.min(...samplesNs))]);
}
printTable(table);
