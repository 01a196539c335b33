import "../shell/launch/refuseOldNode.ts";
import "../core/disposeSymbol.ts";
import type { Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import { anything, checkOptions, flag, text, type OptionKinds } from "../core/optionKinds.ts";
import { errorText } from "../core/thrown.ts";
import { stageAddress } from "../shell/console/stageAddress.ts";
import { host, keys, port, startOptions, wholeNumber } from "../shell/server/startOptions.ts";
import { checkAddress } from "./control/controlGate.ts";
import { LatePort } from "./control/latePort.ts";
import type { RemoteFault, RemoteServer, RemoteSpace } from "./control/remoteServer.ts";
import type { EngineMember } from "./engine/engineMember.ts";
import type { EngineOptions, FaultHit, SessionId, SessionInfo } from "./engine/engineTypes.ts";
import { withLoosePorts } from "./engine/loosePorts.ts";
import { serversMax } from "./engine/memberConfig.ts";
import { startEngine } from "./engine/testEngine.ts";
import type { FaultOrder, TestFault } from "./testActs.ts";
import { TestServer, type CutOptions, type TestServerMember } from "./testServer.ts";
import type { TestSpace } from "./testSpace.ts";
import type { TestEvent } from "./timeline.ts";
import type { TreeEntry, TreeForm } from "./znodes/treeForm.ts";

/** Options of `startTestServer`. All of them are optional. */
export interface TestServerOptions extends EngineOptions {
  /** Port of the control over HTTP. By default any free one. */
  readonly controlPort?: number;
  /** What calls of the control have to carry, as `Authorization: Bearer <token>`. */
  readonly token?: string;
}

const optionKinds: OptionKinds<TestServerOptions> = {
  servers: wholeNumber(1, serversMax, `a whole number from 1 to ${serversMax}`),
  port,
  host,
  clock: { takes: (value) => value === "real" || value === "virtual", write: '"real" or "virtual"' },
  chaos: {
    takes: (value) => typeof value === "string" || Number.isFinite(value),
    write: "a number or a text that the random faults are drawn from",
  },
  console: flag,
  config: keys,
  log: anything,
  controlPort: port,
  token: { ...text, isSecret: true },
};

/** The longest request that a server takes if nothing else is configured. */
const juteMaxBuffer = 0xfffff;

/**
 * Starts a ZooKeeper in this process for a test to break: one server, or several that elect a leader. Its
 * data is in memory. Resolves when a write would succeed. Rejects with an Error that says what to write
 * instead.
 */
export async function startTestServer(options: TestServerOptions = {}): Promise<TestServer> {
  const { controlPort = 0, token, ...others } = startOptions("startTestServer", options, optionKinds);
  const ours: EngineOptions = {
    ...others,
    servers: Number(others.servers ?? 1),
    // A port may be the text of a variable.
    ...(others.port === undefined ? {} : { port: Number(others.port) }),
  };
  const { host: address = "127.0.0.1" } = ours;
  checkAddress(address, token);
  const engine = await startEngine(ours);
  let http: Promise<HttpServer> | null = null;
  const control = new LatePort(address, Number(controlPort), async (socket) => {
    http ??= import("./control/controlServer.ts").then(({ controlServer }) => controlServer(server, token));
    (await http).emit("connection", socket);
  });
  // The console is that of the first server that serves clients.
  const consolePort = new LatePort("127.0.0.1", 0, (socket) => serveConsole(engine.members, socket));
  const requestBytesMax = Number(ours.config?.["jute.maxbuffer"] ?? juteMaxBuffer);
  const hasConsole = ours.console === true;
  const server = new TestServer(engine, control, hasConsole ? consolePort : null, requestBytesMax);
  try {
    await Promise.all([
      withLoosePorts(() => control.open()).catch((error: unknown) => {
        const reason = `the control cannot listen on port ${controlPort}: ${errorText(error)}`;
        throw new Error(`${reason}; stop what uses it, or choose another port`, { cause: error });
      }),
      hasConsole ? withLoosePorts(() => consolePort.open()) : null,
    ]);
  } catch (error) {
    await server.stop();
    throw error;
  }
  return server;
}

/**
 * Reaches a test server that runs in another process, such as that of a test runner's global setup. Rejects
 * if none answers there. The handle keeps nothing open.
 *
 * @param control The `control` of that server, such as http://127.0.0.1:40002. A variable of the environment
 * may stand here as it is: without a value the call is refused.
 */
export async function testServerAt(
  control: string | undefined,
  options?: { readonly token?: string },
): Promise<RemoteServer> {
  checkOptions("testServerAt", options, { token: optionKinds.token });
  const { reachServer } = await import("./control/remoteServer.ts");
  return reachServer(control, options?.token);
}

async function serveConsole(members: readonly EngineMember[], socket: Socket): Promise<void> {
  const member =
    members.find(({ isServing }) => isServing) ?? members.find(({ state }) => state === "running");
  if (member === undefined && stageAddress.standIn !== undefined) stageAddress.standIn(socket);
  else await (member ?? members[0]).admitHttp(socket);
}

export type {
  CutOptions,
  FaultHit,
  FaultOrder,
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
  TreeForm,
};
