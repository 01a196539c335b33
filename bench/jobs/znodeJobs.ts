import { CreateMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import {
  CreateRequest,
  GetAllChildrenNumberRequest,
  GetChildrenRequest,
  GetDataRequest,
  AuthPacket,
} from "../../protocol/records/client.ts";
import { MultiRequest } from "../../protocol/records/multiRecords.ts";
import { LoadRequest } from "../../src/cli/bench/benchClient.ts";
import { createRequest, deleteRequest, setRequest } from "../../src/cli/bench/benchWorks.ts";
import { data, makeNodes } from "../manyNodes.ts";
import type { ServerProcess } from "../serverProcess.ts";
import { openSessions, pause, type Job } from "./job.ts";

const nothing = new Uint8Array(0);
const outstanding = 500;
const openAcl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
const parent = "/parent";
const usualChildren = 100_000;
/** Long enough for three scans of all container znodes. */
const looksMs = 10_000;

function countBelow(path: string): LoadRequest {
  return LoadRequest.of("count", OpCode.getAllChildrenNumber, GetAllChildrenNumberRequest, { path });
}

function listOf(path: string): LoadRequest {
  return LoadRequest.of("list", OpCode.getChildren2, GetChildrenRequest, { path, watch: false });
}

async function children({ client }: ServerProcess, amount: number): Promise<void> {
  await client.ask(createRequest(parent, nothing));
  await client.run({
    request: (index) => createRequest(`${parent}/${index}`, nothing),
    outstanding,
    count: amount,
  });
}

export const znodeJobs: readonly Job[] = [
  {
    key: "create",
    title: "znodes of 100 B are made",
    amount: 300_000,
    prepare:
      async ({ client }, amount) =>
      () =>
        makeNodes(client, amount),
  },
  {
    key: "count",
    title: "znodes are counted by getAllChildrenNumber",
    amount: 300_000,
    prepare: async ({ client }, amount) => {
      await makeNodes(client, amount);
      return async () => void (await client.ask(countBelow("/")));
    },
  },
  {
    key: "list",
    title: "children are listed",
    amount: usualChildren,
    prepare: async (server, amount) => {
      await children(server, amount);
      return async () => void (await server.client.ask(listOf(parent)));
    },
  },
  {
    key: "list-changing",
    title: "children are listed after each of 20 changes",
    amount: usualChildren,
    prepare: async (server, amount) => {
      await children(server, amount);
      const { client } = server;
      return async () => {
        for (let change = 0; change < 20; change++) {
          await client.ask(createRequest(`${parent}/new-${change}`, nothing));
          await client.ask(listOf(parent));
        }
      };
    },
  },
  {
    key: "change-children",
    title: "siblings of 1,000 znodes that come and go",
    amount: usualChildren,
    prepare: async (server, amount) => {
      await children(server, amount);
      const path = `${parent}/new`;
      const order = { outstanding: 2, count: 2000 };
      const request = (index: number): LoadRequest =>
        index % 2 === 0 ? createRequest(path, nothing) : deleteRequest(path);
      return async () => void (await server.client.run({ ...order, request }));
    },
  },
  {
    key: "containers",
    title: "containers are looked through",
    amount: usualChildren,
    prepare: async ({ client }, amount) => {
      const request = (index: number): LoadRequest =>
        LoadRequest.of("container", OpCode.createContainer, CreateRequest, {
          path: `/c${index}`,
          data: nothing,
          acl: openAcl,
          flags: CreateMode.CONTAINER,
        });
      await client.run({ request, outstanding, count: amount });
      return () => pause(looksMs);
    },
  },
  {
    key: "multi",
    title: "creates in one multi",
    amount: 1000,
    prepare: async ({ client }, amount) => {
      const ops = Array.from({ length: amount }, (_, index) => ({
        type: OpCode.create,
        record: { path: `/m${index}`, data: nothing, acl: openAcl, flags: 0 },
      }));
      const request = LoadRequest.of("multi", OpCode.multi, MultiRequest, ops);
      return async () => void (await client.ask(request));
    },
  },
  {
    key: "acl",
    title: "entries of an ACL list, read by a client with 900 digest users",
    amount: 1000,
    prepare: async (server, amount) => {
      // Replies to auth requests have zxid 0, so those requests must be the first in the session.
      const [reader] = await openSessions(server, 1);
      const entry = (index: number): (typeof openAcl)[0] => ({
        perms: 1,
        id: { scheme: "digest", id: `somebody${index}:x` },
      });
      const record = {
        path: "/guarded",
        data: nothing,
        acl: Array.from({ length: amount }, (_, i) => entry(i)),
        flags: 0,
      };
      record.acl.push(openAcl[0]);
      await server.client.ask(LoadRequest.of("create", OpCode.create, CreateRequest, record));
      const users = Array.from({ length: 900 }, (_, index) =>
        LoadRequest.of("auth", OpCode.auth, AuthPacket, {
          type: 0,
          scheme: "digest",
          auth: new TextEncoder().encode(`user${index}:secret`),
        }),
      );
      await reader.run({ request: (index) => users[index], outstanding: 10, count: users.length });
      const read = LoadRequest.of("getData", OpCode.getData, GetDataRequest, {
        path: "/guarded",
        watch: false,
      });
      return async () => void (await reader.run({ request: () => read, outstanding: 1, count: 100 }));
    },
  },
  {
    key: "quotas",
    title: "quotas above 10,000 sets",
    amount: 1000,
    prepare: async ({ client }, amount) => {
      const make = (path: (index: number) => string, text: string): Promise<unknown> =>
        client.run({
          request: (index) => createRequest(path(index), new TextEncoder().encode(text)),
          outstanding,
          count: amount,
        });
      await make((index) => `/q${index}`, "");
      const at = (index: number): string => `/zookeeper/quota/q${index}`;
      await make(at, "");
      await make((index) => `${at(index)}/zookeeper_limits`, "count=5,bytes=-1");
      await make((index) => `${at(index)}/zookeeper_stats`, "count=1,bytes=0");
      const request = (index: number): LoadRequest => setRequest(`/q${index % amount}`, data);
      return async () => void (await client.run({ request, outstanding, count: 10_000 }));
    },
  },
];
