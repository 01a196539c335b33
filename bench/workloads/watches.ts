import { AddWatchMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { AddWatchRequest, SetWatches2 } from "../../protocol/records/client.ts";
import { LoadRequest, type LoadClient } from "../../src/cli/bench/loadClient.ts";
import { buildCreateRequest, buildSetRequest } from "../../src/cli/bench/workloads.ts";
import type { BenchServer } from "../servers.ts";
import { createNodes, createWatchRequest, getNodePath, znodeData } from "../treeFixture.ts";
import { forEachSession, openSessions, type Workload } from "./workload.ts";

const baseWatchCount = 100_000;
const watcherCount = 100;
const outstanding = 500;
/** Number of paths per setWatches2 request. The official client sends 128 KB of paths per request. */
const pathsPerRequest = 8000;
const baseDepth = 100;

/** Opens 100 sessions that all watch the same znodes. */
async function openWatchingSessions(server: BenchServer, watchCount: number): Promise<LoadClient[]> {
  const nodeCount = watchCount / watcherCount;
  await createNodes(server.client, nodeCount);
  const sessions = await openSessions(server, watcherCount);
  await forEachSession(sessions, (session) => addWatches(session, nodeCount));
  return sessions;
}

function addWatches(session: LoadClient, nodeCount: number): Promise<unknown> {
  return session.run({
    getRequest: (index) => createWatchRequest(getNodePath(index)),
    outstanding,
    count: nodeCount,
  });
}

function createSetWatchesRequest(relativeZxid: bigint, start: number, end: number): LoadRequest {
  const dataWatches = Array.from({ length: end - start }, (_, index) => getNodePath(start + index));
  return LoadRequest.create("setWatches2", OpCode.setWatches2, SetWatches2, {
    relativeZxid,
    dataWatches,
    existWatches: [],
    childWatches: [],
    persistentWatches: [],
    persistentRecursiveWatches: [],
  });
}

const futureZxid = 2n ** 62n;

export const watchWorkloads: readonly Workload[] = [
  {
    key: "watch",
    title: "watches are set by 100 sessions",
    size: baseWatchCount,
    prepare: async (server, size) => {
      await createNodes(server.client, size / watcherCount);
      const sessions = await openSessions(server, watcherCount);
      return () => forEachSession(sessions, (session) => addWatches(session, size / watcherCount));
    },
  },
  {
    key: "watch-again",
    title: "watches are restored by 100 sessions after a reconnect",
    size: baseWatchCount,
    prepare: async (server, size) => {
      const nodeCount = size / watcherCount;
      await createNodes(server.client, nodeCount);
      const requests: LoadRequest[] = [];
      for (let start = 0; start < nodeCount; start += pathsPerRequest)
        requests.push(
          createSetWatchesRequest(futureZxid, start, Math.min(nodeCount, start + pathsPerRequest)),
        );
      const sessions = await openSessions(server, watcherCount);
      return () =>
        forEachSession(sessions, (session) =>
          session.run({ getRequest: (index) => requests[index], outstanding: 4, count: requests.length }),
        );
    },
  },
  {
    key: "watchers-close",
    title: "watches are removed as 100 sessions close concurrently",
    size: baseWatchCount,
    prepare: async (server, size) => {
      const sessions = await openWatchingSessions(server, size);
      return () => forEachSession(sessions, (session) => session.close());
    },
  },
  {
    key: "deep-set",
    title: "ancestors of an updated znode, with an unrelated recursive watch",
    size: baseDepth,
    prepare: async ({ client }, size) => {
      const paths = Array.from({ length: size }, (_, index) => "/d".repeat(index + 1));
      await client.run({
        getRequest: (index) => buildCreateRequest(paths[index], znodeData),
        outstanding: 1,
        count: size,
      });
      const record = { path: "/probe", mode: AddWatchMode.PERSISTENT_RECURSIVE };
      await client.request(LoadRequest.create("addWatch", OpCode.addWatch, AddWatchRequest, record));
      const request = buildSetRequest(paths[size - 1], znodeData);
      return async () => void (await client.run({ getRequest: () => request, outstanding: 64, count: 1000 }));
    },
  },
];
