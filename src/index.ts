import "./shell/launch/refuseOldNode.ts";
import { anything, text, type OptionKinds } from "./core/optionKinds.ts";
import { loadConfig } from "./shell/config/loadConfig.ts";
import { Notice } from "./core/zabraError.ts";
import { isWildcard } from "./shell/config/listenAddress.ts";
import { hostAndPort } from "./shell/running/serverAddress.ts";
import { embeddingLog, warnProcess, type OwnLog } from "./shell/log/embeddingLog.ts";
import type { Log } from "./shell/log/log.ts";
import type { LogLevel } from "./shell/log/logLevel.ts";
import { runServer } from "./shell/server/server.ts";
import { host, keys, port, startOptions, withoutEmpty } from "./shell/server/startOptions.ts";
import type { TestServer, TestServerOptions } from "./testing/startTestServer.ts";

/** Options of `startServer`. All of them are optional. */
export interface StartOptions {
  /** Port for clients. The default, 0, takes any free port. */
  readonly port?: number;
  /** Address to listen on. The default is 127.0.0.1, and also ::1 if the machine has IPv6. */
  readonly host?: string;
  /**
   * Folder for transaction logs and snapshots. It is created if it is missing. Without `dataDir`, all data is
   * kept in memory and lost when the server ends.
   */
  readonly dataDir?: string;
  /**
   * More keys, written as in zoo.cfg, such as `tickTime` or `extendedTypesEnabled`. The options `port`,
   * `host` and `dataDir` override the keys `clientPort`, `clientPortAddress` and `dataDir`.
   */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /**
   * Lowest level that is logged to standard output, or your own logger, such as pino, winston or `console`.
   * By default nothing is logged. Warnings about `config`, for example about a misspelt key, are then emitted
   * as warnings of the Node process.
   */
  readonly log?: LogLevel | OwnLog;
}

const optionKinds: OptionKinds<StartOptions> = {
  port,
  host,
  dataDir: { ...text, write: "the path of a folder" },
  config: keys,
  log: anything,
};

/** How a server ended. */
export interface ServerClosed {
  /** 0 after `stop`. After a failure: the code with which the program `zabra` would have exited. */
  readonly exitCode: number;
}

/** A running server. */
export interface StartedServer {
  /** Connect string for clients on this machine, as `host:port`. */
  readonly connectString: string;
  /** Address that the server listens on. `::` and `0.0.0.0` stand for all addresses. */
  readonly host: string;
  readonly port: number;
  /** Port for clients with TLS, or -1 if there is none. */
  readonly securePort: number;
  /**
   * Port of the AdminServer (HTTP), or -1 if it is off. It is on if `config` has a port for it, such as
   * `{ "admin.serverPort": 0 }` for any free one.
   */
  readonly adminPort: number;
  /** Port of the Prometheus exporter (`metricsProvider.*`). -1 if it is off. */
  readonly metricsPort: number;
  /**
   * Stops the server: it accepts no more clients, answers the requests in flight, syncs its log and closes.
   * Further calls wait for the same end.
   */
  stop(): Promise<void>;
  /** Resolves when the server has ended, by `stop` or by a failure such as a disk error. Never rejects. */
  readonly closed: Promise<ServerClosed>;
}

/**
 * Starts a server in this process. The promise resolves when a standalone server accepts writes. It rejects
 * with an Error whose message names the key, file or port at fault. Several servers may run in one process. A
 * failed server never ends the process.
 *
 * With `server.N` in `config`, the promise resolves once the member listens, possibly without a quorum, so
 * that you can start members one after the other. To wait for the quorum, `connect` a client or poll
 * `/readyz`.
 */
export async function startServer(options: StartOptions = {}): Promise<StartedServer> {
  const given = startOptions("startServer", options, optionKinds);
  const written = withoutEmpty(given.config ?? {});
  const { config, notices: found } = loadConfig({
    keys: Object.fromEntries(Object.entries(written).map(([key, value]) => [key, String(value)])),
    overrides: {
      port: written["clientPort"] === undefined ? String(given.port ?? 0) : given.port?.toString(),
      host: given.host,
      dataDir: given.dataDir,
      memory: given.dataDir === undefined && written["dataDir"] === undefined,
    },
  });
  const notices = [...found, ...idleLogKeys(written), ...keysBesideOptions(written, given)];
  const log = await embeddingLog(given.log);
  if (given.log === undefined) warnProcess(notices);
  else for (const { level, text } of notices) log[level](text);
  const server = await runServer(config, { log });
  const { host, port, securePort } = server.address;
  return {
    connectString: connectString(host, port),
    host,
    port,
    securePort,
    adminPort: await server.adminPort(),
    metricsPort: await server.metricsPort(),
    stop: () => server.stop(),
    closed: server.closed,
  };
}

/** Returns a warning for keys that only the program `zabra` honours. */
function idleLogKeys(written: Readonly<Record<string, unknown>>): Notice[] {
  const idle = ["log.file", "log.format"].filter((key) => written[key] !== undefined);
  if (idle.length === 0) return [];
  return [new Notice("warn", `${idle.join(", ")}: no effect here`, "the option log takes a logger")];
}

/** Returns a warning for each key whose value differs from the option that stands for it. */
function keysBesideOptions(
  written: Readonly<Record<string, unknown>>,
  { port: ownPort, host: ownHost, dataDir }: StartOptions,
): Notice[] {
  const pairs = [
    ["clientPort", "port", ownPort],
    ["clientPortAddress", "host", ownHost],
    ["dataDir", "dataDir", dataDir],
  ] as const;
  return pairs
    .filter(([key, , value]) => value !== undefined && String(written[key] ?? value) !== String(value))
    .map(([key, name]) => {
      const reason = `${key}=${String(written[key])} in config: no effect beside the option ${name}`;
      return new Notice("warn", reason, "remove one of them");
    });
}

/** Returns an address that every client on this machine can connect to. */
function connectString(host: string, port: number): string {
  if (isWildcard(host)) return `127.0.0.1:${port}`;
  return hostAndPort(host, port);
}

/**
 * Starts a ZooKeeper in this process for a test to break: one server, or several that elect a leader. Its
 * data is in memory. Resolves when a write would succeed. Rejects with an Error that says what to write
 * instead.
 */
export async function startTestServer(options: TestServerOptions = {}): Promise<TestServer> {
  // Programs that only start servers for real load nothing of it.
  const testing = await import("./testing/startTestServer.ts");
  return testing.startTestServer(options);
}

export type { Log, LogLevel, OwnLog };
export * from "./client/clientNames.ts";
export * from "./client/node/lateClient.ts";
export type {
  CutOptions,
  FaultHit,
  FaultOrder,
  SessionId,
  SessionInfo,
  TestEvent,
  TestFault,
  TestServer,
  TestServerMember,
  TestServerOptions,
  TestSpace,
  TreeEntry,
  TreeForm,
} from "./testing/startTestServer.ts";
