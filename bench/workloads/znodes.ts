import { CreateMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import {
  AuthPacket,
  CreateRequest,
  GetAllChildrenNumberRequest,
  GetChildrenRequest,
  GetDataRequest,
} from "../../protocol/records/client.ts";
import { MultiRequest } from "../../protocol/records/multiRecords.ts";
import { LoadRequest } from "../../src/cli/bench/loadClient.ts";
import { buildCreateRequest, buildDeleteRequest, buildSetRequest } from "../../src/cli/bench/workloads.ts";
import type { BenchServer } from "../servers.ts";
import { createNodes, znodeData } from "../treeFixture.ts";
import { delay, openSessions, type Workload } from "./workload.ts";

const emptyData = new Uint8Array(0);
const outstanding = 500;
const openAcl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
const parentPath = "/parent";
const baseChildCount = 100_000;
/** Long enough for three scans of all container znodes. */
const containerScanWaitMs = 10_000;

function createCountRequest(path: string): LoadRequest {
  return LoadRequest.create("count", OpCode.getAllChildrenNumber, GetAllChildrenNumberRequest, { path });
}

function createListRequest(path: string): LoadRequest {
  return LoadRequest.create("list", OpCode.getChildren2, GetChildrenRequest, { path, watch: false });
}

async function createChildren({ client }: BenchServer, childCount: number): Promise<void> {
  await client.request(buildCreateRequest(parentPath, emptyData));
  await client.run({
    getRequest: (index) => buildCreateRequest(`${parentPath}/${index}`, emptyData),
    outstanding,
    count: childCount,
  });
}

export const znodeWorkloads: readonly Workload[] = [
  {
    key: "create",
    title: "znodes of 100 B are created",
    size: 300_000,
    prepare:
      async ({ client }, size) =>
      () =>
        createNodes(client, size),
  },
  {
    key: "count",
    title: "znodes are counted by getAllChildrenNumber",
    size: 300_000,
    prepare: async ({ client }, size) => {
      await createNodes(client, size);
      return async () => void (await client.request(createCountRequest("/")));
    },
  },
  {
    key: "list",
    title: "children are listed",
    size: baseChildCount,
    prepare: async (server, size) => {
      await createChildren(server, size);
      return async () => void (await server.client.request(createListRequest(parentPath)));
    },
  },
  {
    key: "list-changing",
    title: "children are listed after each of 20 changes",
    size: baseChildCount,
    prepare: async (server, size) => {
      await createChildren(server, size);
      const { client } = server;
      return async () => {
        for (let changeIndex = 0; changeIndex < 20; changeIndex++) {
          await client.request(buildCreateRequest(`${parentPath}/new-${changeIndex}`, emptyData));
          await client.request(createListRequest(parentPath));
        }
      };
    },
  },
  {
    key: "change-children",
    title: "siblings of a znode that is created and deleted 1,000 times",
    size: baseChildCount,
    prepare: async (server, size) => {
      await createChildren(server, size);
      const path = `${parentPath}/new`;
      const runOptions = { outstanding: 2, count: 2000 };
      const request = (index: number): LoadRequest =>
        index % 2 === 0 ? buildCreateRequest(path, emptyData) : buildDeleteRequest(path);
      return async () => void (await server.client.run({ ...runOptions, getRequest: request }));
    },
  },
  {
    key: "containers",
    title: "containers are scanned",
    size: baseChildCount,
    prepare: async ({ client }, size) => {
      const request = (index: number): LoadRequest =>
        LoadRequest.create("container", OpCode.createContainer, CreateRequest, {
          path: `/c${index}`,
          data: emptyData,
          acl: openAcl,
          flags: CreateMode.CONTAINER,
        });
      await client.run({ getRequest: request, outstanding, count: size });
      return () => delay(containerScanWaitMs);
    },
  },
  {
    key: "multi",
    title: "creates in one multi",
    size: 1000,
    prepare: async ({ client }, size) => {
      const ops = Array.from({ length: size }, (_, index) => ({
        type: OpCode.create,
        record: { path: `/m${index}`, data: emptyData, acl: openAcl, flags: 0 },
      }));
      const request = LoadRequest.create("multi", OpCode.multi, MultiRequest, ops);
      return async () => void (await client.request(request));
    },
  },
  {
    key: "acl",
    title: "ACL entries are checked for a client with 900 digest identities",
    size: 1000,
    prepare: async (server, size) => {
      // Use a new session: auth replies have zxid 0, so they must come before any reply with a higher zxid.
      const [reader] = await openSessions(server, 1);
      const createAclEntry = (index: number): (typeof openAcl)[0] => ({
        perms: 1,
        id: { scheme: "digest", id: `somebody${index}:x` },
      });
      const record = {
        path: "/guarded",
        data: emptyData,
        acl: Array.from({ length: size }, (_, i) => createAclEntry(i)),
        flags: 0,
      };
      record.acl.push(openAcl[0]);
      await server.client.request(LoadRequest.create("create", OpCode.create, CreateRequest, record));
      const authRequests = Array.from({ length: 900 }, (_, index) =>
        LoadRequest.create("auth", OpCode.auth, AuthPacket, {
          type: 0,
          scheme: "digest",
          auth: new TextEncoder().encode(`user${index}:secret`),
        }),
      );
      await reader.run({
        getRequest: (index) => authRequests[index],
        outstanding: 10,
        count: authRequests.length,
      });
      const readRequest = LoadRequest.create("getData", OpCode.getData, GetDataRequest, {
        path: "/guarded",
        watch: false,
      });
      return async () =>
        void (await reader.run({ getRequest: () => readRequest, outstanding: 1, count: 100 }));
    },
  },
  {
    key: "quotas",
    title: "quotas are tracked during 10,000 writes",
    size: 1000,
    prepare: async ({ client }, size) => {
      const createAll = (getPath: (index: number) => string, text: string): Promise<unknown> =>
        client.run({
          getRequest: (index) => buildCreateRequest(getPath(index), new TextEncoder().encode(text)),
          outstanding,
          count: size,
        });
      await createAll((index) => `/q${index}`, "");
      const getQuotaPath = (index: number): string => `/zookeeper/quota/q${index}`;
      await createAll(getQuotaPath, "");
      await createAll((index) => `${getQuotaPath(index)}/zookeeper_limits`, "count=5,bytes=-1");
      await createAll((index) => `${getQuotaPath(index)}/zookeeper_stats`, "count=1,bytes=0");
      const request = (index: number): LoadRequest => buildSetRequest(`/q${index % size}`, znodeData);
      return async () => void (await client.run({ getRequest: request, outstanding, count: 10_000 }));
    },
  },
];
