import "./cli/launch/throwOnOldNode.ts";
import type { CustomLogger } from "./server/log/embeddedLogger.ts";
import type { LogLevel } from "./server/log/levels.ts";
import type { Log } from "./server/log/logger.ts";
import type { TestServer, TestServerOptions } from "./testing/startTestServer.ts";

/**
 * Starts an in-process ZooKeeper test server with fault injection, either standalone or as an ensemble that
 * elects a leader. Data is stored in memory. Resolves once writes can succeed. If the options are invalid,
 * rejects with an Error that explains how to fix them.
 */
export async function startTestServer(options: TestServerOptions = {}): Promise<TestServer> {
  // Imported lazily so that programs that only start production servers never load the testing code.
  const testingModule = await import("./testing/startTestServer.ts");
  return testingModule.startTestServer(options);
}

export {
  startServer,
  type ServerClosed,
  type StartedServer,
  type StartOptions,
} from "./server/startServer.ts";
export type { Log, LogLevel, CustomLogger };
export * from "./client/commonExports.ts";
export * from "./client/node/lazyClient.ts";
export type {
  PartitionOptions,
  FaultHit,
  FaultSpec,
  SessionId,
  SessionInfo,
  TestEvent,
  TestFault,
  TestServer,
  TestServerMember,
  TestServerOptions,
  TestSpace,
  TreeEntry,
  TreeSpec,
} from "./testing/startTestServer.ts";
