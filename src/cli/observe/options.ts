import { join, resolve } from "node:path";
import { parseConnectString } from "../../client/connectString.ts";
import { parseQuorumServer, type QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { isLoopback } from "../../server/config/hostNames.ts";
import { loadConfig } from "../../server/config/loadConfig.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import type { ConfigEntry } from "../../server/config/settingsStore.ts";
import { readPropertiesFile } from "../../server/config/zooCfgParser.ts";
import type { DialTarget } from "../../server/peers/transport.ts";
import { parseDurationMs } from "../../util/durations.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { toConnectionArgs, type ConnectionArgs } from "../connection/options.ts";
import { tryListen } from "../ensembleCommand.ts";
import { loadOrCreateSuperDigest, publicFourLetterCommands, type AccessPolicy } from "./accessControl.ts";
import { createFailure, type MemberList } from "./discoverEnsemble.ts";

/** The parsed command line of `zabra observe`. */
export interface ObserveOptions {
  /** The ensemble's client addresses. */
  readonly addresses: readonly DialTarget[];
  /** Options for connecting to the client addresses. */
  readonly connection: ConnectionArgs;
  /** The -Dname=value options. */
  readonly defines: readonly string[];
  /** Absolute path of the observer's data directory. */
  readonly dataDir: string;
  /** The client port and the AdminServer port. Null selects the default port, or the next free one. */
  readonly port: number | null;
  readonly adminPort: number | null;
  readonly host: string;
  /** How long to run, or Infinity for no limit. */
  readonly durationMs: number;
  readonly maxSnapshotBytes: number;
  /** Members specified with `--server`. */
  readonly servers: readonly QuorumServer[];
  /** The observer's server ID, or null if `--id` was not given. */
  readonly id: bigint | null;
  readonly configFile: string | null;
  /** AdminServer URLs. Null if `--admin-servers` was not given. */
  readonly adminServers: readonly string[] | null;
}

const bytesPerUnit: Readonly<Record<string, number>> = { "": 1, k: 1e3, m: 1e6, g: 1e9 };

/** Validates the arguments of `zabra observe`. Throws a `ZabraError` if they are invalid. */
export function parseObserveOptions({ values, positionals, tokens }: ArgumentsOf<"observe">): ObserveOptions {
  const getOptionValues = (key: string): string[] =>
    tokens.filter((token) => token.key === key).map(({ text }) => text);
  const maxSnapshotText = values.maxSnapshot.replace(/i?b$/i, "");
  return {
    addresses: parseAddresses(positionals.at(0)),
    // In this command, `--server` names a member and is not a connection option.
    connection: toConnectionArgs(tokens.filter(({ key }) => key !== "server")),
    defines: getOptionValues("define").map((property) => `-D${property}`),
    dataDir: resolve(values.dataDir),
    port: values.port ?? null,
    adminPort: values.adminPort ?? null,
    host: values.host,
    durationMs:
      values.for === undefined
        ? Infinity
        : parseQuantity("--for", values.for, parseDurationMs, "90s, 8h or 7d"),
    maxSnapshotBytes: parseQuantity("--max-snapshot", maxSnapshotText, parseBytes, "500m or 2g"),
    servers: parseMembers(getOptionValues("server")),
    id: parseId(values.id),
    configFile: values.config ?? null,
    adminServers: parseAdminUrls(values.adminServers),
  };
}

function parseMembers(values: readonly string[]): QuorumServer[] {
  const servers: QuorumServer[] = [];
  for (const value of values) {
    const match = /^(?:server\.)?(\d{1,18})=(.*:\d+:\d+.*)$/.exec(value);
    if (match === null)
      throw new ZabraError(`invalid member: --server ${value}`, "use a value such as 1=zk1:2888:3888");
    const server = parseQuorumServer(BigInt(match[1]), match[2]);
    if (servers.some(({ sid }) => sid === server.sid))
      throw new ZabraError(`--server specifies member ${server.sid} twice`, "give each member a unique ID");
    servers.push(server);
  }
  return servers;
}

function parseAddresses(text: string | undefined): readonly DialTarget[] {
  if (text === undefined)
    throw new ZabraError(
      "no servers specified",
      "list the client addresses, as in zabra observe zk1:2181,zk2:2181",
    );
  if (text.includes("/"))
    throw new ZabraError(
      `${text} is not a list of client addresses`,
      "use host:port, without a path or URL scheme",
    );
  try {
    return parseConnectString(text).servers;
  } catch (error) {
    throw new ZabraError(
      `${text} is not a list of client addresses`,
      "use a value such as zk1:2181,zk2:2181",
      {
        cause: error,
      },
    );
  }
}

function parseId(text: string | undefined): bigint | null {
  if (text === undefined) return null;
  if (/^\d{1,15}$/.test(text)) return BigInt(text);
  throw new ZabraError(`--id ${text} is not a number`, "use a value such as 253");
}

function parseBytes(text: string): number {
  const [, digits = "0", unit = ""] = /^(\d+(?:\.\d+)?)([kmg]?)$/.exec(text.toLowerCase()) ?? [];
  return Number(digits) * bytesPerUnit[unit];
}

function parseQuantity(
  optionName: string,
  text: string,
  parse: (text: string) => number,
  examples: string,
): number {
  const quantity = parse(text);
  if (quantity > 0) return quantity;
  throw new ZabraError(`invalid value for ${optionName}: ${text}`, `use a value such as ${examples}`);
}

function parseAdminUrls(text: string | undefined): readonly string[] | null {
  if (text === undefined) return null;
  if (text === "none") return [];
  return text.split(",").map((entry) => {
    const url = entry.includes("://") ? entry.trim() : `http://${entry.trim()}`;
    if (!URL.canParse(url) || !/^https?:/.test(url))
      throw new ZabraError(
        `--admin-servers: ${entry} is not a valid URL`,
        "use a value such as http://zk1:8080,http://zk2:8080",
      );
    const { origin, pathname } = new URL(url);
    return `${origin}${pathname === "/" ? "/commands" : pathname.replace(/\/$/, "")}`;
  });
}

export interface ObserverConfig {
  readonly config: ServerConfig;
  readonly notices: readonly Notice[];
  /** The file that contains the superuser's credentials. Null if the configuration sets superDigest. */
  readonly credentialsFile: string | null;
}

/**
 * Settings in a member's zoo.cfg that are specific to its directories, ports and role. The observer uses its
 * own values.
 */
const reservedKeyPattern =
  /^(data(Log)?Dir|(secureC|c)lientPort|server[.\d]|group|weight|dynamicConfigFile|peerType|oraclePath|reconfigEnabled|standaloneEnabled|localSessions|readonlymode|digest\.enabled|metricsProvider\.|log\.|audit\.|admin\.(server|enableServer)|zabra\.console)/;
const maxPortAttempts = 100;

/** Reads the settings from the `--config` file. Throws a `ZabraError` on failure. */
export function readConfigEntries({ configFile }: ObserveOptions): readonly ConfigEntry[] {
  return configFile === null ? [] : readPropertiesFile(configFile, process.env).entries;
}

/**
 * Builds the observer's server configuration. The data directory must already contain myid. Rejects with a
 * `ZabraError` on failure.
 */
export async function buildObserverConfig(
  options: ObserveOptions,
  fileEntries: readonly ConfigEntry[],
  { config: members }: MemberList,
  policy: AccessPolicy,
): Promise<ObserverConfig> {
  const { dataDir, host, defines } = options;
  const isReserved = ({ key }: ConfigEntry): boolean =>
    reservedKeyPattern.test(key.replace(/^zookeeper\./, ""));
  const servers = [...members.servers.values()];
  // The observer's client port has no TLS, so keep it on loopback if the ensemble encrypts client traffic.
  const clientHost = policy.usesTls && !isLoopback(host) ? "127.0.0.1" : host;
  const port = await choosePort("--port", options.port, 2181, clientHost, null);
  const adminPort = await choosePort("--admin-port", options.adminPort, 8080, host, port);
  const defaultSettings = {
    // Use a long initLimit, because the leader sends nothing while it determines which data the observer is
    // missing.
    initLimit: 30,
    syncLimit: 5,
    // Disable TTL nodes if the ensemble has a server with ID 255, whose session IDs look like the
    // ephemeralOwner values of TTL nodes.
    extendedTypesEnabled: !servers.some(({ sid }) => BigInt.asUintN(8, sid) === 255n),
    "multiAddress.enabled": servers.some(({ addresses }) => addresses.length > 1),
    "4lw.commands.whitelist": publicFourLetterCommands,
  };
  const forcedSettings = {
    ...Object.fromEntries(members.fileText.split("\n").map((line) => line.split("="))),
    peerType: "observer",
    reconfigEnabled: false,
    standaloneEnabled: false,
    localSessionsEnabled: true,
    localSessionsUpgradingEnabled: false,
    "readonlymode.enabled": false,
    "digest.enabled": true,
    "zabra.console": "read",
    "admin.enableServer": true,
    "admin.serverAddress": host,
    "admin.serverPort": adminPort,
  };
  const { config, notices } = loadConfig({
    entries: [
      ...toConfigEntries(defaultSettings),
      ...fileEntries.filter((entry) => !isReserved(entry)),
      ...toConfigEntries(forcedSettings),
    ],
    overrides: { port: String(port), host: clientHost, dataDir },
    defines,
  });
  const credentialsFile = (config.auth.superDigest ?? null) === null ? join(dataDir, "login") : null;
  const hasDefaultWhitelist = config.source.effective.get("4lw.commands.whitelist")?.origin === settingOrigin;
  const ignoredKeys = fileEntries.filter(isReserved).map(({ key }) => key);
  const ignoredKeysMessage = `${options.configFile}: ignoring ${ignoredKeys.join(", ")} because the observer uses its own values`;
  return {
    // Metrics are served on the console's port. Ignore a dataLogDir set with -D, because it would be outside
    // the access-restricted data directory.
    config: {
      ...config,
      disk: { ...config.disk, dataLogDir: config.disk.dataDir },
      auth:
        credentialsFile === null
          ? config.auth
          : { ...config.auth, superDigest: loadOrCreateSuperDigest(credentialsFile, config.auth.digestAlg) },
      // Ignore the configured whitelist if the observer is reachable by clients that cannot reach the
      // members.
      fourLetterWords: policy.isMoreExposedThanEnsemble
        ? { ...config.fourLetterWords, whitelist: publicFourLetterCommands }
        : {
            ...config.fourLetterWords,
            isMntrAllowed: () => hasDefaultWhitelist && policy.canExposeZnodeNames,
          },
      metrics: { ports: [], exportJvmInfo: false },
    },
    notices: [
      // Drop notices about the generated member list: the user did not write it, and the observer opens no
      // ports to other servers.
      ...notices.filter(({ text }) => !text.startsWith(settingOrigin)),
      ...(ignoredKeys.length === 0 ? [] : [new Notice("warn", ignoredKeysMessage)]),
    ],
    credentialsFile,
  };
}

const settingOrigin = "zabra observe";

function toConfigEntries(values: Readonly<Record<string, string | number | boolean>>): ConfigEntry[] {
  return Object.entries(values).map(([key, value]) => ({ key, value: String(value), origin: settingOrigin }));
}

/** Returns the port that the user specified, or else the first free port starting at `defaultPort`. */
async function choosePort(
  optionName: string,
  requestedPort: number | null,
  defaultPort: number,
  host: string,
  reservedPort: number | null,
): Promise<number> {
  const firstPort = requestedPort ?? defaultPort;
  for (let port = firstPort; ; port++) {
    const errorCode = port === reservedPort && port !== 0 ? "EADDRINUSE" : await tryListen(port, host);
    if (errorCode === null) return port;
    if (errorCode !== "EADDRINUSE")
      throw createFailure(
        `cannot listen on port ${port} of ${host} (${errorCode})`,
        `change --host or ${optionName}`,
      );
    if (requestedPort !== null || port >= firstPort + maxPortAttempts)
      throw createFailure(`port ${firstPort} is already in use`, `specify a free port with ${optionName}`);
  }
}
