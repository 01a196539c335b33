import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nodeHashFunctions } from "../../node/hashFunctions.ts";
import { isLoopback } from "../../server/config/listenAddress.ts";
import { loadConfig } from "../../server/config/loadConfig.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import type { ConfigEntry } from "../../server/config/settingsStore.ts";
import { readPropertiesFile } from "../../server/config/zooCfgReader.ts";
import { createLog, type Log } from "../../server/log/logger.ts";
import { LogFile } from "../../server/log/rotatingFile.ts";
import { Notice } from "../../util/zabraError.ts";
import { tryListen } from "../ensembleCommand.ts";
import type { AccessPolicy } from "./accessControl.ts";
import { createFailure } from "./discoverEnsemble.ts";
import type { MemberList } from "./memberList.ts";
import type { ObserveOptions } from "./validateOptions.ts";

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

/**
 * Four-letter commands are unauthenticated, so allow only those that reveal neither paths nor session IDs.
 */
const publicFourLetterCommands = "srvr,ruok,isro";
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

/** Returns the superDigest for the credentials in a file, which is created if it is missing. */
function loadOrCreateSuperDigest(file: string, algorithm: string): string {
  if (!existsSync(file)) writeFileSync(file, `super:${randomBytes(18).toString("hex")}\n`, { mode: 0o600 });
  chmodSync(file, 0o600);
  const credentials = readFileSync(file, "utf8").trim();
  if (!/^[^:\s]+:\S+$/.test(credentials))
    throw createFailure(
      `${file} does not contain credentials in the format name:password`,
      "delete the file to generate a new password",
    );
  return `${credentials.split(":")[0]}:${Buffer.from(nodeHashFunctions.digest(algorithm, Buffer.from(credentials))).toString("base64")}`;
}

const maxLogFileBytes = 10 * 1024 * 1024;

/**
 * The observer's server log. It is written to a file, because stdout is reserved for the verification report.
 */
export class ObserverLog {
  readonly log: Log;
  /** The last warning or error; empty if there was none. */
  lastWarning = "";
  /** The last message about a failed or lost election connection, by server ID. */
  readonly connectionErrors = new Map<bigint, string>();
  /** The reason why the server stopped unexpectedly. */
  fatalMessage = "the server stopped unexpectedly";
  readonly #file: LogFile;

  constructor(path: string) {
    const file = new LogFile(path, {
      name: path,
      onError: () => undefined,
      maxFileBytes: maxLogFileBytes,
      maxRotatedFiles: 2,
    });
    const write = (line: string): void => {
      file.write(line);
      const { level, msg } = JSON.parse(line) as { readonly level: string; readonly msg: string };
      const match =
        /^(?:cannot (?:reach|authenticate to) server (\d+)|(?:election connection to )?server (\d+) is gone)/.exec(
          msg,
        );
      if (match !== null) this.connectionErrors.set(BigInt(match[1] ?? match[2]), msg);
      if (level === "fatal") this.fatalMessage = msg;
      else if (level !== "info") this.lastWarning = msg;
    };
    this.log = createLog({ level: "info", terminal: false, destination: { write } });
    this.#file = file;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
