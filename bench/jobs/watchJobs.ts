import { AddWatchMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { AddWatchRequest, SetWatches2 } from "../../protocol/records/client.ts";
import { LoadRequest, type LoadClient } from "../../src/cli/bench/benchClient.ts";
import { createRequest, setRequest } from "../../src/cli/bench/benchWorks.ts";
import { data, makeNodes, pathOf, watchRequest } from "../manyNodes.ts";
import type { ServerProcess } from "../serverProcess.ts";
import { forAll, openSessions, type Job } from "./job.ts";

const usualWatches = 100_000;
const watchers = 100;
const outstanding = 500;
/** Number of paths per setWatches2 request. The official client sends 128 KB of paths per request. */
const pathsInRequest = 8000;
const usualDepth = 100;

/** Opens 100 sessions that all watch the same znodes. */
async function watched(server: ServerProcess, amount: number): Promise<LoadClient[]> {
  const nodes = amount / watchers;
  await makeNodes(server.client, nodes);
  const sessions = await openSessions(server, watchers);
  await forAll(sessions, (session) => watch(session, nodes));
  return sessions;
}

function watch(session: LoadClient, nodes: number): Promise<unknown> {
  return session.run({ request: (index) => watchRequest(pathOf(index)), outstanding, count: nodes });
}

function setWatches(relativeZxid: bigint, first: number, last: number): LoadRequest {
  const dataWatches = Array.from({ length: last - first }, (_, index) => pathOf(first + index));
  return LoadRequest.of("setWatches2", OpCode.setWatches2, SetWatches2, {
    relativeZxid,
    dataWatches,
    existWatches: [],
    childWatches: [],
    persistentWatches: [],
    persistentRecursiveWatches: [],
  });
}

const farFuture = 2n ** 62n;

export const watchJobs: readonly Job[] = [
  {
    key: "watch",
    title: "watches of 100 sessions are set",
    amount: usualWatches,
    prepare: async (server, amount) => {
      await makeNodes(server.client, amount / watchers);
      const sessions = await openSessions(server, watchers);
      return () => forAll(sessions, (session) => watch(session, amount / watchers));
    },
  },
  {
    key: "watch-again",
    title: "watches of 100 sessions are set again after a reconnect",
    amount: usualWatches,
    prepare: async (server, amount) => {
      const nodes = amount / watchers;
      await makeNodes(server.client, nodes);
      const requests: LoadRequest[] = [];
      for (let first = 0; first < nodes; first += pathsInRequest)
        requests.push(setWatches(farFuture, first, Math.min(nodes, first + pathsInRequest)));
      const sessions = await openSessions(server, watchers);
      return () =>
        forAll(sessions, (session) =>
          session.run({ request: (index) => requests[index], outstanding: 4, count: requests.length }),
        );
    },
  },
  {
    key: "watchers-close",
    title: "watches of 100 sessions that close at once",
    amount: usualWatches,
    prepare: async (server, amount) => {
      const sessions = await watched(server, amount);
      return () => forAll(sessions, (session) => session.close());
    },
  },
  {
    key: "deep-set",
    title: "levels above a set, with a recursive watch elsewhere",
    amount: usualDepth,
    prepare: async ({ client }, amount) => {
      const paths = Array.from({ length: amount }, (_, index) => "/d".repeat(index + 1));
      await client.run({
        request: (index) => createRequest(paths[index], data),
        outstanding: 1,
        count: amount,
      });
      const record = { path: "/probe", mode: AddWatchMode.PERSISTENT_RECURSIVE };
      await client.ask(LoadRequest.of("addWatch", OpCode.addWatch, AddWatchRequest, record));
      const request = setRequest(paths[amount - 1], data);
      return async () => void (await client.run({ request: () => request, outstanding: 64, count: 1000 }));
    },
  },
];
