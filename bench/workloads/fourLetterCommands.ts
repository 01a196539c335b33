import { connect } from "node:net";
import { buildCreateRequest } from "../../src/cli/bench/workloads.ts";
import type { BenchServer } from "../servers.ts";
import { sessionWorkloads } from "./sessions.ts";
import { watchWorkloads } from "./watches.ts";
import type { Workload } from "./workload.ts";

const repetitions = 3;

/** Sends a four-letter command and reads the entire response. */
function sendCommand({ port }: BenchServer, command: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1", () => socket.write(command));
    socket.on("data", () => undefined);
    socket.on("error", reject);
    socket.on("close", () => resolve());
  });
}

/**
 * Creates a workload that populates the server with `prepare` and then repeatedly sends a four-letter
 * command.
 */
function createWorkload(
  command: string,
  title: string,
  count: number,
  prepare: Workload["prepare"],
): Workload {
  return {
    key: command,
    title: `${title}: ${command}, three times`,
    size: count,
    prepare: async (server, size) => {
      await prepare(server, size);
      return async () => {
        for (let i = 0; i < repetitions; i++) await sendCommand(server, command);
      };
    },
  };
}

const emptyData = new Uint8Array(0);

const createQuotas: Workload["prepare"] = async ({ client }, count) => {
  const createAll = (getPath: (index: number) => string, text: string): Promise<unknown> =>
    client.run({
      getRequest: (index) => buildCreateRequest(getPath(index), new TextEncoder().encode(text)),
      outstanding: 500,
      count,
    });
  await client.request(buildCreateRequest("/zookeeper/quota/q", emptyData));
  const getQuotaPath = (index: number): string => `/zookeeper/quota/q/${index}`;
  await createAll(getQuotaPath, "");
  await createAll((index) => `${getQuotaPath(index)}/zookeeper_limits`, "count=5,bytes=-1");
  await createAll((index) => `${getQuotaPath(index)}/zookeeper_stats`, "count=0,bytes=0");
  return async () => undefined;
};

function findWorkload(workloads: readonly Workload[], key: string): Workload {
  const workload = workloads.find((candidate) => candidate.key === key);
  if (workload === undefined) throw new Error(`unknown workload ${key}`);
  return workload;
}

const sessionWorkload = findWorkload(sessionWorkloads, "close-ephemerals");
const watchWorkload = findWorkload(watchWorkloads, "watchers-close");

export const fourLetterWorkloads: readonly Workload[] = [
  ...["cons", "dump", "stat"].map((command) =>
    createWorkload(command, "sessions", sessionWorkload.size, sessionWorkload.prepare),
  ),
  ...["wchs", "wchc", "wchp"].map((command) =>
    createWorkload(command, "watches", watchWorkload.size, watchWorkload.prepare),
  ),
  createWorkload("mntr", "quotas", 1000, createQuotas),
];
