import "../cli/launch/throwOnOldNode.ts";
import "../util/disposePolyfill.ts";
import type { Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import { getDefault } from "../server/config/settingsTable.ts";
import { LazyListener } from "../server/net/lazyListener.ts";
import {
  createIntegerRule,
  hostRule,
  portRule,
  settingsRule,
  validateStartOptions,
} from "../server/startServer.ts";
import { getErrorMessage } from "../util/errorInspection.ts";
import { isLoopbackHost } from "../util/loopback.ts";
import {
  anyRule,
  booleanRule,
  checkOptions,
  stringRule,
  type OptionRules,
} from "../util/optionValidation.ts";
import { ZabraError } from "../util/zabraError.ts";
import { maxServers } from "./cluster/memberConfig.ts";
import { startCluster, type TestCluster } from "./cluster/testCluster.ts";
import type { ClusterOptions, FaultHit, SessionId, SessionInfo } from "./cluster/types.ts";
import { withUnrefPorts } from "./cluster/unrefPorts.ts";
import type { RemoteFault, RemoteServer, RemoteSpace } from "./control/remoteServer.ts";
import type { TestEvent } from "./events.ts";
import type { TestSpace } from "./spaces.ts";
import type { FaultSpec, TestFault } from "./testOperations.ts";
import { TestServer, type PartitionOptions, type TestServerMember } from "./testServer.ts";
import type { TreeEntry, TreeSpec } from "./znodes/treeFormat.ts";

/** Options for `startTestServer`. */
export interface TestServerOptions extends ClusterOptions {
  /** Port of the HTTP control API. Defaults to any free port. */
  readonly controlPort?: number;
  /** Token that control API requests must send as `Authorization: Bearer <token>`. */
  readonly token?: string;
}

const optionRules: OptionRules<TestServerOptions> = {
  servers: createIntegerRule(1, maxServers, `an integer from 1 to ${maxServers}`),
  port: portRule,
  host: hostRule,
  clock: { isValid: (value) => value === "real" || value === "virtual", write: '"real" or "virtual"' },
  chaos: {
    isValid: (value) => typeof value === "string" || Number.isFinite(value),
    write: "a number or string that seeds the random faults",
  },
  console: booleanRule,
  config: settingsRule,
  log: anyRule,
  controlPort: portRule,
  token: { ...stringRule, isSecret: true },
};

/**
 * Starts an in-process ZooKeeper test server with fault injection: either a standalone server or an ensemble
 * that elects a leader. All data is kept in memory. Resolves when the server accepts writes. Rejects with an
 * Error that explains how to fix the problem.
 */
export async function startTestServer(options: TestServerOptions = {}): Promise<TestServer> {
  const {
    controlPort = 0,
    token,
    ...otherOptions
  } = validateStartOptions("startTestServer", options, optionRules);
  const clusterOptions: ClusterOptions = {
    ...otherOptions,
    servers: Number(otherOptions.servers ?? 1),
    // The port may be a string from an environment variable.
    ...(otherOptions.port === undefined ? {} : { port: Number(otherOptions.port) }),
  };
  const { host = "127.0.0.1" } = clusterOptions;
  validateListenAddress(host, token);
  const cluster = await startCluster(clusterOptions);
  let httpServerPromise: Promise<HttpServer> | null = null;
  const controlListener = new LazyListener(host, Number(controlPort), async (socket) => {
    httpServerPromise ??= import("./control/httpApi.ts").then(({ createControlServer }) =>
      createControlServer(server, token),
    );
    (await httpServerPromise).emit("connection", socket);
  });
  // The console is served by the first server that is serving clients.
  const consoleListener = new LazyListener("127.0.0.1", 0, (socket) => serveConsole(cluster, socket));
  const maxRequestBytes = Number(clusterOptions.config?.["jute.maxbuffer"] ?? getDefault("jute.maxbuffer"));
  const isConsoleEnabled = clusterOptions.console === true;
  const server = new TestServer(
    cluster,
    controlListener,
    isConsoleEnabled ? consoleListener : null,
    maxRequestBytes,
  );
  try {
    await Promise.all([
      withUnrefPorts(() => controlListener.open()).catch((error: unknown) => {
        const reason = `the control API cannot listen on port ${controlPort}: ${getErrorMessage(error)}`;
        throw new Error(`${reason}; stop the process that is using the port, or choose another port`, {
          cause: error,
        });
      }),
      isConsoleEnabled ? withUnrefPorts(() => consoleListener.open()) : null,
    ]);
  } catch (error) {
    await server.stop();
    throw error;
  }
  return server;
}

/**
 * Connects to a test server in another process, such as a server started by a test runner's global setup.
 * Rejects if no test server responds at that URL. The returned handle keeps no connections open.
 *
 * @param control The server's `control` URL, such as http://127.0.0.1:40002. You can pass an environment
 *   variable directly: the call rejects if it is unset.
 */
export async function testServerAt(
  control: string | undefined,
  options?: { readonly token?: string },
): Promise<RemoteServer> {
  checkOptions("testServerAt", options, { token: optionRules.token });
  const { connectToControlApi } = await import("./control/remoteServer.ts");
  return connectToControlApi(control, options?.token);
}

/** Throws a `ZabraError` if the control API would be reachable from other machines without a token. */
function validateListenAddress(host: string, token: string | undefined): void {
  if (token === "") throw new ZabraError("the token is empty", "set a token that is hard to guess");
  if (isLoopbackHost(host) || token !== undefined) return;
  throw new ZabraError(
    `listening on ${host} would let other machines inject faults into this server`,
    "set a token to require authentication",
  );
}

async function serveConsole({ members, faultController }: TestCluster, socket: Socket): Promise<void> {
  const member =
    members.find(({ isServing }) => isServing) ?? members.find(({ state }) => state === "running");
  if (member === undefined && faultController !== null) faultController.serveFallback(socket);
  else await (member ?? members[0]).acceptHttp(socket);
}

export type {
  PartitionOptions,
  FaultHit,
  FaultSpec,
  RemoteFault,
  RemoteServer,
  RemoteSpace,
  SessionId,
  SessionInfo,
  TestEvent,
  TestFault,
  TestServer,
  TestServerMember,
  TestSpace,
  TreeEntry,
  TreeSpec,
};
