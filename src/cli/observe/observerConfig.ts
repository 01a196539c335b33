import { join } from "node:path";
import { isLoopback } from "../../server/config/listenAddress.ts";
import { loadConfig } from "../../server/config/loadConfig.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import type { ConfigEntry } from "../../server/config/settingsStore.ts";
import { readPropertiesFile } from "../../server/config/zooCfgParser.ts";
import { Notice } from "../../util/zabraError.ts";
import { tryListen } from "../ensembleCommand.ts";
import { loadOrCreateSuperDigest, publicFourLetterCommands, type AccessPolicy } from "./accessControl.ts";
import { createFailure, type MemberList } from "./discoverEnsemble.ts";
import type { ObserveOptions } from "./options.ts";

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
