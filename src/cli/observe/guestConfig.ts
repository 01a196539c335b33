import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Notice } from "../../core/zabraError.ts";
import { nodeHashFunctions } from "../../node/nodeHashFunctions.ts";
import { refusalOf } from "../startEnsemble.ts";
import type { ConfigEntry } from "../../server/config/applyKeys.ts";
import { isLoopback } from "../../server/config/listenAddress.ts";
import { loadConfig } from "../../server/config/loadConfig.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { readPropertiesFile } from "../../server/config/zooCfg.ts";
import type { AccessPolicy } from "./accessPolicy.ts";
import { impossible } from "./findEnsemble.ts";
import type { MemberList } from "./memberList.ts";
import type { ObserveOptions } from "./observeOptions.ts";

export interface GuestConfig {
  readonly config: ServerConfig;
  readonly notices: readonly Notice[];
  /** The file that contains the superuser's credentials. Null if the configuration sets superDigest. */
  readonly loginFile: string | null;
}

/**
 * Settings in a member's zoo.cfg that are specific to its directories, ports and role. The observer uses its
 * own values.
 */
const ownKeys =
  /^(data(Log)?Dir|(secureC|c)lientPort|server[.\d]|group|weight|dynamicConfigFile|peerType|oraclePath|reconfigEnabled|standaloneEnabled|localSessions|readonlymode|digest\.enabled|metricsProvider\.|log\.|audit\.|admin\.(server|enableServer)|zabra\.console)/;

/**
 * Four-letter commands are unauthenticated, so allow only those that reveal neither paths nor session IDs.
 */
const publicWords = "srvr,ruok,isro";
const portsTried = 100;

/** Reads the settings from the `--config` file. Throws a `ZabraError` on failure. */
export function readConfigKeys({ configFile }: ObserveOptions): readonly ConfigEntry[] {
  return configFile === null ? [] : readPropertiesFile(configFile, process.env).entries;
}

/**
 * Builds the observer's server configuration. The data directory must already contain myid. Rejects with a
 * `ZabraError` on failure.
 */
export async function guestConfig(
  options: ObserveOptions,
  written: readonly ConfigEntry[],
  { config: members }: MemberList,
  policy: AccessPolicy,
): Promise<GuestConfig> {
  const { dataDir, host, defines } = options;
  const isOwn = ({ key }: ConfigEntry): boolean => ownKeys.test(key.replace(/^zookeeper\./, ""));
  const servers = [...members.servers.values()];
  // The client port has no TLS, so it would send in plaintext what the ensemble encrypts.
  const clientHost = policy.usesTls && !isLoopback(host) ? "127.0.0.1" : host;
  const port = await portOf("--port", options.port, 2181, clientHost, null);
  const adminPort = await portOf("--admin-port", options.adminPort, 8080, host, port);
  const defaults = {
    // The leader sends nothing while it determines which data the observer is missing.
    initLimit: 30,
    syncLimit: 5,
    // Session IDs from server 255 look like TTL node owners, so an ensemble with that ID has no TTL nodes.
    extendedTypesEnabled: !servers.some(({ sid }) => BigInt.asUintN(8, sid) === 255n),
    "multiAddress.enabled": servers.some(({ addresses }) => addresses.length > 1),
    "4lw.commands.whitelist": publicWords,
  };
  const fixed = {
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
    entries: [...entriesOf(defaults), ...written.filter((entry) => !isOwn(entry)), ...entriesOf(fixed)],
    overrides: { port: String(port), host: clientHost, dataDir },
    defines,
  });
  const loginFile = (config.auth.superDigest ?? null) === null ? join(dataDir, "login") : null;
  const hasDefaultWhitelist = config.source.effective.get("4lw.commands.whitelist")?.origin === origin;
  const idle = written.filter(isOwn).map(({ key }) => key);
  const ignored = `${options.configFile}: ${idle.join(", ")}: no effect, because an observer has its own`;
  return {
    // Metrics are served on the console's port. Ignore a dataLogDir set with -D, because it would be outside
    // the protected directory.
    config: {
      ...config,
      disk: { ...config.disk, dataLogDir: config.disk.dataDir },
      auth:
        loginFile === null
          ? config.auth
          : { ...config.auth, superDigest: readSuperDigest(loginFile, config.auth.digestAlg) },
      // A member's whitelist was chosen for clients that can reach that member.
      fourLetterWords: policy.isMoreExposed
        ? { ...config.fourLetterWords, whitelist: publicWords }
        : { ...config.fourLetterWords, allowsMntr: () => hasDefaultWhitelist && policy.showsNames },
      metrics: { ports: [], exportJvmInfo: false },
    },
    notices: [
      // Drop notices about the generated member list: the user did not write it, and the observer opens no
      // ports to other servers.
      ...notices.filter(({ text }) => !text.startsWith(origin)),
      ...(idle.length === 0 ? [] : [new Notice("warn", ignored)]),
    ],
    loginFile,
  };
}

const origin = "zabra observe";

function entriesOf(values: Readonly<Record<string, string | number | boolean>>): ConfigEntry[] {
  return Object.entries(values).map(([key, value]) => ({ key, value: String(value), origin }));
}

/** Returns the port that the user specified, or else the first free port starting at `usual`. */
async function portOf(
  option: string,
  named: number | null,
  usual: number,
  host: string,
  taken: number | null,
): Promise<number> {
  const first = named ?? usual;
  for (let port = first; ; port++) {
    const code = port === taken && port !== 0 ? "EADDRINUSE" : await refusalOf(port, host);
    if (code === null) return port;
    if (code !== "EADDRINUSE")
      throw impossible(`cannot listen on port ${port} of ${host} (${code})`, `change --host or ${option}`);
    if (named !== null || port >= first + portsTried)
      throw impossible(`port ${first} is taken`, `name a free one with ${option}`);
  }
}

/** Returns the superDigest for the credentials in a file, which is created if it is missing. */
function readSuperDigest(file: string, algorithm: string): string {
  if (!existsSync(file)) writeFileSync(file, `super:${randomBytes(18).toString("hex")}\n`, { mode: 0o600 });
  chmodSync(file, 0o600);
  const login = readFileSync(file, "utf8").trim();
  if (!/^[^:\s]+:\S+$/.test(login))
    throw impossible(`${file} does not contain name:password`, "delete it to get a new password");
  return `${login.split(":")[0]}:${Buffer.from(nodeHashFunctions.digest(algorithm, Buffer.from(login))).toString("base64")}`;
}
