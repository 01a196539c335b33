import { ZabraError, type MessageParts } from "../../util/zabraError.ts";
import { isLoopback } from "./hostNames.ts";
import type { SettingType } from "./settings/declaration.ts";
import {
  applyEntries,
  describeSetting,
  Settings,
  type ConfigEntry,
  type Environment,
} from "./settingsStore.ts";
import { getDefault, type NameOfType, type SettingName } from "./settingsTable.ts";
import { readPropertiesFile } from "./zooCfgParser.ts";

/**
 * Configuration sources. All are optional; if none is given, the defaults for running without a zoo.cfg
 * apply.
 */
export interface ConfigInput {
  /** Path to zoo.cfg. */
  readonly file?: string | undefined;
  /**
   * `<port> <dataDir> [tickTime] [maxClientCnxns]`, as for ZooKeeperServerMain. Mutually exclusive with
   * `file`.
   */
  readonly args?: readonly string[] | undefined;
  /**
   * zoo.cfg-style settings from an embedding application. They override the defaults for running without a
   * zoo.cfg.
   */
  readonly keys?: Readonly<Record<string, string>> | undefined;
  /** Settings assembled by a CLI command. If present, they are used instead of `keys`. */
  readonly entries?: readonly ConfigEntry[] | undefined;
  /** Options from the command line or `startServer`. They override all other sources. */
  readonly overrides?: ConfigOverrides | undefined;
  /** The `-Dname=value` options from the command line. */
  readonly defines?: readonly string[] | undefined;
  /** Where `defines` come from, for messages. The default is "the arguments". */
  readonly definesOrigin?: string | undefined;
  /** Environment variables such as SERVER_JVMFLAGS. None by default. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** Server ID of an in-memory member, which has no myid file. Used only by test servers (src/testing). */
  readonly memberId?: bigint | undefined;
  /**
   * True if the configuration is only inspected and no server is started. An unknown or invalid security
   * setting, or an options file that fails, is then a warning rather than an error.
   */
  readonly isReadOnly?: boolean | undefined;
  /** True if the options files must run as for `zkServer.sh status`. Defaults to `isReadOnly`. */
  readonly isMonitoring?: boolean | undefined;
  /** Returns the properties that the caller uses, for example because logback.xml references them. */
  readonly listUsedProperties?: (settings: Settings) => Iterable<string>;
}

/** The options `--port`, `--host`, `--data-dir` and `--memory`, or their equivalents in `startServer`. */
interface ConfigOverrides {
  readonly port?: string | undefined;
  readonly host?: string | undefined;
  readonly dataDir?: string | undefined;
  readonly memory?: boolean | undefined;
}

/** The explicitly configured settings, in order. */
export interface ExplicitConfig {
  readonly entries: readonly ConfigEntry[];
  readonly warnings: readonly MessageParts[];
  readonly initialConfig: string | null;
  /** The values as ZooKeeper would read them, by key. */
  readonly literalValues: ReadonlyMap<string, string>;
}

/** Reads the settings from the file, the positional arguments or the embedding application. */
export function readExplicitConfig(
  input: Pick<ConfigInput, "file" | "args" | "keys" | "entries" | "env">,
): ExplicitConfig {
  if (input.file !== undefined) return readConfigFile(input.file, input.env ?? {});
  const entries =
    input.entries ??
    (input.args === undefined
      ? Object.entries(input.keys ?? {}).map(([key, value]) => ({
          key,
          value: value.trim(),
          origin: "startServer config",
        }))
      : parsePositionalArgs(input.args));
  const literalValues = new Map(entries.map(({ key, value }) => [key, value]));
  return { entries, warnings: [], initialConfig: null, literalValues };
}

function readConfigFile(file: string, env: Environment): ExplicitConfig {
  const hint = /^[0-9]+$/.test(file) ? `to specify only a port, use --port ${file}; the file ` : "";
  const { text, ...parsedConfig } = readPropertiesFile(file, env, `${hint}${file}`);
  return { ...parsedConfig, initialConfig: text };
}

/** The source label for default values that apply with positional arguments. */
export const argumentsDefaultOrigin = "default with arguments";

/**
 * Parses `<port> <dataDir> [tickTime] [maxClientCnxns]`. As in ZooKeeper's ServerConfig, maxClientCnxns
 * defaults to unlimited.
 */
export function parsePositionalArgs(args: readonly string[]): ConfigEntry[] {
  if (args.length < 2 || args.length > 4) {
    throw new ZabraError(
      `wrong number of arguments (${args.length})`,
      "expected <zoo.cfg> or <port> <dataDir> [tickTime] [maxClientCnxns]",
    );
  }
  // A first argument that looks like a word is probably an unknown subcommand, as in `zabra run zoo.cfg`.
  if (/^[a-z][a-z-]+$/i.test(args[0]))
    throw new ZabraError(
      `argument 1: ${args[0]} is neither a port number nor a command`,
      "run zabra <zoo.cfg> or zabra <port> <dataDir> to start a server, or zabra --help to list the " +
        "commands",
    );
  const settingNames: SettingName[] = ["clientPort", "dataDir", "tickTime", "maxClientCnxns"];
  const entries = args.map((value, index) => ({
    key: settingNames[index],
    value,
    origin: `argument ${index + 1}`,
  }));
  if (args.length < 4) entries.push({ key: "maxClientCnxns", value: "0", origin: argumentsDefaultOrigin });
  return entries;
}

/** Returns the settings specified by command-line or `startServer` options. */
export function getOverrideEntries({
  overrides = {},
  keys,
}: Pick<ConfigInput, "overrides" | "keys">): ConfigEntry[] {
  const getOrigin = (option: string, name: string): string =>
    keys === undefined ? option : `startServer option ${name}`;
  const entries: ConfigEntry[] = [];
  const addEntry = (key: SettingName, value: string | undefined, origin: string): void => {
    if (value !== undefined) entries.push({ key, value: value.trim(), origin });
  };
  addEntry("clientPort", overrides.port, getOrigin("--port", "port"));
  addEntry("clientPortAddress", overrides.host, getOrigin("--host", "host"));
  addEntry("dataDir", overrides.dataDir, getOrigin("--data-dir", "dataDir"));
  return entries;
}

/** The source label for default values that apply when there is no zoo.cfg. */
export const zeroConfigOrigin = "default without a zoo.cfg";

/**
 * Returns the defaults that differ from ZooKeeper's when the server starts without a zoo.cfg:
 * - The server listens on 127.0.0.1 and ::1. Remote access must be enabled explicitly, and clients that use
 *   localhost connect immediately, whichever address they try first.
 * - tickTime is 2000, as in ZooKeeper's sample configuration and container image. Session timeouts can range
 *   from 4 to 40 s.
 * - Old snapshots are purged hourly, and 3 are retained, so that an unattended data directory does not fill
 *   the disk.
 * - On loopback, all four-letter commands are allowed, and connections per address are unlimited because all
 *   clients share one address. On any other host, ZooKeeper's defaults apply (srvr only, 60 connections).
 * - On loopback, the CLI enables the console. An embedded server does not open additional ports by default.
 */
export function getZeroConfigDefaults(
  explicitEntries: readonly ConfigEntry[],
  isCli: boolean,
): ConfigEntry[] {
  const getLastValue = (key: SettingName): string | undefined =>
    explicitEntries.findLast((entry) => entry.key === key)?.value;
  const host = getLastValue("clientPortAddress") ?? "127.0.0.1";
  const defaults: Partial<Record<NameOfType<SettingType>, string>> = {
    dataDir: "./zabra-data",
    clientPort: "2181",
    clientPortAddress: host,
    tickTime: "2000",
    "autopurge.purgeInterval": "1",
    "autopurge.snapRetainCount": String(getDefault("autopurge.snapRetainCount")),
  };
  if (isLoopback(host)) {
    defaults["4lw.commands.whitelist"] = "*";
    defaults["maxClientCnxns"] = "0";
    if (isCli) defaults["zabra.console"] = "true";
  }
  return Object.entries(defaults).map(([key, value]) => ({ key, value, origin: zeroConfigOrigin }));
}

/**
 * Applies the defaults for running without a zoo.cfg. Every other source, including a -D option, overrides
 * them.
 */
export function applyZeroConfigDefaults(settings: Settings, defaults: readonly ConfigEntry[]): void {
  const unsetDefaults = defaults.filter(({ key }) => !settings.properties.has(`zookeeper.${key}`));
  applyEntries(settings, unsetDefaults);
}

/**
 * Warns if a server without a zoo.cfg accepts remote clients, because its defaults are meant for local use
 * only.
 */
export function warnIfExposed(settings: Settings): void {
  const hostSetting = settings.find("clientPortAddress");
  if (hostSetting === undefined || isLoopback(hostSetting.value)) return;
  settings.notices.warn(
    `${describeSetting("clientPortAddress", hostSetting)}: remote clients can connect`,
    "use a zoo.cfg to configure access control",
  );
}
