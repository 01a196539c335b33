import "./cli/launch/refuseOldNode.ts";
import { anything, text, type OptionKinds } from "./core/optionKinds.ts";
import { loadConfig } from "./server/config/loadConfig.ts";
import { Notice } from "./core/zabraError.ts";
import { isWildcard } from "./server/config/listenAddress.ts";
import { hostAndPort } from "./server/runtime/serverAddress.ts";
import { embeddingLog, warnProcess, type OwnLog } from "./server/log/embeddingLog.ts";
import type { Log } from "./server/log/log.ts";
import type { LogLevel } from "./server/log/logLevel.ts";
import { runServer } from "./server/server.ts";
import { host, keys, port, startOptions, withoutEmpty } from "./server/startOptions.ts";
import type { TestServer, TestServerOptions } from "./testing/startTestServer.ts";

/** Options for `startServer`. All fields are optional. */
export interface StartOptions {
  /** Client port. The default, 0, selects a free port. */
  readonly port?: number;
  /** Address to listen on. The default is 127.0.0.1, and also ::1 if the machine has IPv6. */
  readonly host?: string;
  /**
   * Directory for transaction logs and snapshots, created if it does not exist. Without `dataDir`, all data
   * is stored in memory and is lost when the server stops.
   */
  readonly dataDir?: string;
  /**
   * Additional zoo.cfg settings, such as `tickTime` or `extendedTypesEnabled`. The `port`, `host` and
   * `dataDir` options override the `clientPort`, `clientPortAddress` and `dataDir` settings.
   */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /**
   * Minimum level to log to standard output, or your own logger, such as pino, winston or `console`. By
   * default, nothing is logged, and warnings about `config` (for example, a misspelled setting) are emitted
   * as Node process warnings.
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

/** Describes how a server terminated. */
export interface ServerClosed {
  /** 0 after `stop`. After a failure, the exit code that the `zabra` command would have returned. */
  readonly exitCode: number;
}

/** A running server. */
export interface StartedServer {
  /** Connect string for clients on this machine, as `host:port`. */
  readonly connectString: string;
  /** Address that the server listens on. `::` and `0.0.0.0` mean all interfaces. */
  readonly host: string;
  readonly port: number;
  /** TLS client port, or -1 if there is none. */
  readonly securePort: number;
  /**
   * AdminServer (HTTP) port, or -1 if the AdminServer is disabled. To enable it, set its port in `config`.
   * For example, `{ "admin.serverPort": 0 }` selects a free port.
   */
  readonly adminPort: number;
  /** Port of the Prometheus exporter (`metricsProvider.*`), or -1 if the exporter is disabled. */
  readonly metricsPort: number;
  /**
   * Shuts down gracefully: stops accepting clients, completes in-flight requests, syncs the transaction log
   * and closes. Subsequent calls wait for the same shutdown.
   */
  stop(): Promise<void>;
  /**
   * Resolves when the server has stopped, either through `stop` or because of a failure such as a disk error.
   * Never rejects.
   */
  readonly closed: Promise<ServerClosed>;
}

/**
 * Starts a server in the current process. For a standalone server, the promise resolves once the server
 * accepts writes. On failure, it rejects with an Error that identifies the offending setting, file or port.
 * Multiple servers can run in one process, and a server failure never terminates the process.
 *
 * If `config` contains `server.N`, the promise resolves once the member is listening, even without a quorum,
 * so that you can start members sequentially. To wait for a quorum, `connect` a client or poll `/readyz`.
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

/** Returns a warning for log settings that only the `zabra` command honors. */
function idleLogKeys(written: Readonly<Record<string, unknown>>): Notice[] {
  const idle = ["log.file", "log.format"].filter((key) => written[key] !== undefined);
  if (idle.length === 0) return [];
  return [new Notice("warn", `${idle.join(", ")}: no effect here`, "the option log takes a logger")];
}

/** Returns a warning for each setting whose value conflicts with the corresponding option. */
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
 * Starts an in-process ZooKeeper test server with fault injection, either standalone or as an ensemble that
 * elects a leader. Data is stored in memory. Resolves once writes can succeed. If the options are invalid,
 * rejects with an Error that explains how to fix them.
 */
export async function startTestServer(options: TestServerOptions = {}): Promise<TestServer> {
  // Imported lazily so that programs that only start production servers never load the testing code.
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
