// The workloads of heavy.ts.
import { randomBytes, randomInt } from "node:crypto";
import { CreateMode } from "../protocol/flags.ts";
import { JuteReader } from "../protocol/jute/reader.ts";
import { OpCode } from "../protocol/opcodes.ts";
import { GetDataRequest } from "../protocol/records/client.ts";
import { MultiRequest, type MultiRequestOp } from "../protocol/records/multiRecords.ts";
import { LatencyHistogram, LoadRequest } from "../src/cli/bench/loadClient.ts";
import type { LoadOptions } from "../src/cli/bench/loadRun.ts";
import {
  buildChildrenRequest,
  buildCreateRequest,
  buildDeleteRequest,
  buildGetRequest,
  buildSetRequest,
} from "../src/cli/bench/workloads.ts";
import { StreamingClient } from "./streamingClient.ts";

/** Applies the load for the given time, and returns the latency of each completed operation. */
export type Measure = (seconds: number) => Promise<LatencyHistogram>;

interface Setup {
  readonly clients: readonly StreamingClient[];
  /** A client that is not one of `clients`. */
  readonly writer: StreamingClient;
  /** An existing znode that holds `data`. */
  readonly root: string;
  readonly data: Uint8Array;
}

const acl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
const multiHeaderBytes = 9;

function createOp(path: string, data: Uint8Array, flags: CreateMode = CreateMode.PERSISTENT): MultiRequestOp {
  return { type: OpCode.create, record: { path, data, acl, flags } };
}

function deleteOp(path: string): MultiRequestOp {
  return { type: OpCode.delete, record: { path, version: -1 } };
}

function buildMultiRequest(ops: MultiRequestOp[]): LoadRequest {
  // In a failed multi, the first result has the type `error`.
  const expected = { length: null, prefix: Uint8Array.of(0, 0, 0, ops[0].type) };
  return LoadRequest.create("multi", OpCode.multi, MultiRequest, ops, expected);
}

/** Repeats each operation in its own loop. */
function repeat(operations: readonly (() => Promise<unknown>)[]): Measure {
  return async (seconds) => {
    const latencies = new LatencyHistogram();
    const deadlineMs = performance.now() + seconds * 1000;
    const runLoop = async (operation: () => Promise<unknown>): Promise<void> => {
      for (let startMs = performance.now(); startMs < deadlineMs; startMs = performance.now()) {
        await operation();
        latencies.record(performance.now() - startMs);
      }
    };
    await Promise.all(operations.map(runLoop));
    return latencies;
  };
}

/** Each client reads or writes its own znode. */
async function repeatRequest(
  { clients, root, data }: Setup,
  build: typeof buildGetRequest,
): Promise<Measure> {
  const operations = clients.map(async (client, index) => {
    const path = `${root}/c${index}`;
    await client.request(buildCreateRequest(path, data));
    const request = build(path, data);
    return () => client.request(request);
  });
  return repeat(await Promise.all(operations));
}

/** All clients watch one znode. The latency runs from the start of a change until a client has read it. */
async function readAfterEachChange({ clients, writer, root, data }: Setup): Promise<Measure> {
  const versions = [data, randomBytes(data.length)].map((value) => {
    const { name, expected } = buildGetRequest(root, value);
    return {
      set: buildSetRequest(root, value),
      get: LoadRequest.create(name, OpCode.getData, GetDataRequest, { path: root, watch: true }, expected),
    };
  });
  for (const client of clients) await client.request(versions[0].get);
  return async (seconds) => {
    const latencies = new LatencyHistogram();
    const deadlineMs = performance.now() + seconds * 1000;
    while (performance.now() < deadlineMs) {
      const startMs = performance.now();
      const [{ set, get }] = versions.reverse();
      const reads = clients.map(async (client) => {
        await new Promise<void>((resolve) => (client.onEvent = resolve));
        await client.request(get);
        latencies.record(performance.now() - startMs);
      });
      await Promise.all([writer.request(set), ...reads]);
    }
    return latencies;
  };
}

const replicasPerTable = 4;
/** The default of ClickHouse's max_replicated_logs_to_keep. */
const logEntriesPerTable = 1000;

/** Returns a function that sends the five requests of an insert into a replicated ClickHouse table. */
async function createTable(
  { writer, data }: Setup,
  table: string,
): Promise<(client: StreamingClient) => Promise<void>> {
  const directories = ["", "/block_numbers", "/blocks", "/parts", "/log"];
  await writer.request(buildMultiRequest(directories.map((name) => createOp(table + name, data))));
  const allocateBlock = buildMultiRequest([
    createOp(`${table}/block_numbers/block-`, data, CreateMode.EPHEMERAL_SEQUENTIAL),
  ]);
  const listLog = buildChildrenRequest(`${table}/log`);
  const readFirstPath = (body: Uint8Array): string =>
    new JuteReader(body, multiHeaderBytes).readString() ?? "";
  const insertedPaths: string[][] = [];
  return async (client) => {
    const block = readFirstPath(await client.request(allocateBlock));
    const paths = ["blocks", "parts"].map((name) => `${table}/${name}/all_${block.slice(-10)}`);
    const commit = buildMultiRequest([
      createOp(`${table}/log/log-`, data, CreateMode.PERSISTENT_SEQUENTIAL),
      ...paths.map((path) => createOp(path, data)),
      deleteOp(block),
    ]);
    const entry = readFirstPath(await client.request(commit));
    await client.request(listLog);
    await client.request(buildGetRequest(entry, data));
    const oldPaths = insertedPaths.push([entry, ...paths]) > logEntriesPerTable && insertedPaths.shift();
    if (oldPaths) await client.request(buildMultiRequest(oldPaths.map(deleteOp)));
  };
}

async function insertLikeClickHouse(setup: Setup): Promise<Measure> {
  const operations: (() => Promise<void>)[] = [];
  for (let first = 0; first < setup.clients.length; first += replicasPerTable) {
    const insert = await createTable(setup, `${setup.root}/table${first}`);
    for (const client of setup.clients.slice(first, first + replicasPerTable))
      operations.push(() => insert(client));
  }
  for (let count = 0; count < logEntriesPerTable; count += replicasPerTable)
    await Promise.all(operations.map((operation) => operation()));
  return repeat(operations);
}

/** 45% getData, 45% getChildren of 100 names of 50 bytes, 8% setData, 1% create and 1% delete. */
async function mixLikeRaftKeeper({ clients, writer, root, data }: Setup): Promise<Measure> {
  const names = Array.from({ length: 100 }, () => randomBytes(25).toString("hex"));
  const parents = Array.from({ length: 400 }, (_, index) => {
    const path = `${root}/p${index}`;
    const child = `${path}/${names[index % names.length]}`;
    const list = buildChildrenRequest(path);
    return { path, list, get: buildGetRequest(child, data), set: buildSetRequest(child, data) };
  });
  for (const { path } of parents) {
    const paths = [path, ...names.map((name) => `${path}/${name}`)];
    await writer.request(buildMultiRequest(paths.map((znode) => createOp(znode, data))));
  }
  const operations = clients.map((client, index) => {
    let createdPath: string | null = null;
    const chooseRequest = (): LoadRequest => {
      const { path, get, list, set } = parents[randomInt(parents.length)];
      const percentile = randomInt(100);
      if (percentile < 45) return get;
      if (percentile < 90) return list;
      if (percentile < 98) return set;
      if (createdPath === null) {
        createdPath = `${path}/${String(index).padStart(50, "0")}`;
        return buildCreateRequest(createdPath, data);
      }
      const request = buildDeleteRequest(createdPath);
      createdPath = null;
      return request;
    };
    return () => client.request(chooseRequest());
  });
  return repeat(operations);
}

const heavyWorkloads = {
  read: (setup: Setup) => repeatRequest(setup, buildGetRequest),
  write: (setup: Setup) => repeatRequest(setup, buildSetRequest),
  watchers: readAfterEachChange,
  clickhouse: insertLikeClickHouse,
  raftkeeper: mixLikeRaftKeeper,
};
export type HeavyWorkload = keyof typeof heavyWorkloads;

export async function startHeavyWorkload(
  workload: HeavyWorkload,
  { servers, connections, root, bytes }: Omit<LoadOptions, "outstanding" | "seconds">,
): Promise<Measure> {
  const data = randomBytes(bytes);
  const writer = await StreamingClient.open(servers[0]);
  await writer.request(buildCreateRequest(root, data));
  const clients: StreamingClient[] = [];
  while (clients.length < connections)
    clients.push(await StreamingClient.open(servers[clients.length % servers.length]));
  return heavyWorkloads[workload]({ clients, writer, root, data });
}
