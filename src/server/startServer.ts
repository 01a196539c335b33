import {
  anyRule,
  checkOptions,
  describeValue,
  stringRule,
  type OptionRule,
  type OptionRules,
} from "../util/optionValidation.ts";
import { Notice } from "../util/zabraError.ts";
import { isWildcardHost } from "./config/hostNames.ts";
import { loadConfig } from "./config/loadConfig.ts";
import { findSettingSpec } from "./config/settingsTable.ts";
import { createEmbeddedLog, emitProcessWarnings, type CustomLogger } from "./log/embeddedLogger.ts";
import type { LogLevel } from "./log/levels.ts";
import { formatHostPort } from "./runtime/serverAddress.ts";
import { runServer } from "./server.ts";

/**
 * Returns a rule that accepts an integer from `min` to `max`, given as a number or a numeric string (for
 * example, from an environment variable).
 */
export function createIntegerRule(min: number, max: number, expected: string): OptionRule {
  return {
    isValid: (value) =>
      (typeof value === "number" || (typeof value === "string" && /^\d{1,15}$/.test(value))) &&
      Number.isInteger(Number(value)) &&
      Number(value) >= min &&
      Number(value) <= max,
    write: expected,
  };
}

export const portRule = createIntegerRule(0, 65_535, "a port number, such as 2181, or 0 for any free port");

export const hostRule: OptionRule = {
  isValid: (value) => typeof value === "string" && value.trim() !== "",
  write: "an address, such as 127.0.0.1",
};

/** Accepts an object that maps zoo.cfg settings to their values. */
export const settingsRule: OptionRule = {
  isValid(value) {
    // Reject iterables such as Map, whose entries are not stored as properties.
    if (typeof value !== "object" || value === null || Symbol.iterator in value) return false;
    for (const [key, settingValue] of Object.entries(value))
      if (
        settingValue !== undefined &&
        settingValue !== null &&
        !/^(string|number|boolean|bigint)$/.test(typeof settingValue)
      )
        throw new TypeError(
          `${key} in config must be a string, number or boolean, got ${describeValue(settingValue)}`,
        );
    return true;
  },
  write: "an object of zoo.cfg settings with string, number or boolean values, such as { tickTime: 100 }",
};

const optionNameBySetting: Readonly<Record<string, string | undefined>> = {
  clientPort: "port",
  clientPortAddress: "host",
};

/**
 * Validates the options and returns them with undefined and null values removed. Throws a TypeError that
 * explains the fix if an option is unknown or has an invalid value.
 *
 * @param caller Name of the function that accepts the options.
 */
export function validateStartOptions<Options extends object>(
  caller: string,
  options: Options,
  rules: OptionRules<Options>,
): Options {
  const isObject = typeof options === "object" && options !== null && !Array.isArray(options);
  const definedOptions = isObject ? omitNullish(options) : options;
  for (const name of isObject ? Object.keys(definedOptions) : [])
    if (!Object.hasOwn(rules, name) && findSettingSpec(name) !== undefined)
      throw new TypeError(
        `${caller} has no option ${name}; use ${optionNameBySetting[name] ?? `config: { ${JSON.stringify(name)}: … }`}`,
      );
  checkOptions(caller, definedOptions, rules);
  return definedOptions;
}

/** Returns a copy of the object with undefined and null values removed. */
export function omitNullish<T extends object>(object: T): T {
  const copy = { ...object };
  for (const name in copy) if (copy[name] === undefined || copy[name] === null) delete copy[name];
  return copy;
}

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
  readonly log?: LogLevel | CustomLogger;
}

const startOptionRules: OptionRules<StartOptions> = {
  port: portRule,
  host: hostRule,
  dataDir: { ...stringRule, write: "a directory path" },
  config: settingsRule,
  log: anyRule,
};

/** Describes how a server terminated. */
export interface ServerClosed {
  /**
   * The exit code: 0 after `stop()`, or, after a failure, the code that the `zabra` command would have
   * returned.
   */
  readonly exitCode: number;
}

/** A running server. */
export interface StartedServer {
  /** Connect string for clients on this machine, as `host:port`. */
  readonly connectString: string;
  /** Address that the server listens on. `::` and `0.0.0.0` mean all interfaces. */
  readonly host: string;
  /** Client port that the server listens on. */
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
   * Shuts down gracefully: stops accepting clients, completes in-flight requests, then syncs and closes the
   * transaction log. Subsequent calls wait for the same shutdown.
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
 * accepts writes. If startup fails, the promise rejects with an Error that identifies the offending setting,
 * file or port. Multiple servers can run in one process, and a server failure never terminates the process.
 *
 * If `config` contains `server.N`, the promise resolves once the member is listening, even without a quorum,
 * so that you can start members sequentially. To wait for a quorum, `connect` a client or poll `/readyz`.
 */
export async function startServer(options: StartOptions = {}): Promise<StartedServer> {
  const validatedOptions = validateStartOptions("startServer", options, startOptionRules);
  const settings = omitNullish(validatedOptions.config ?? {});
  const { config, notices: configNotices } = loadConfig({
    keys: Object.fromEntries(Object.entries(settings).map(([key, value]) => [key, String(value)])),
    overrides: {
      port:
        settings["clientPort"] === undefined
          ? String(validatedOptions.port ?? 0)
          : validatedOptions.port?.toString(),
      host: validatedOptions.host,
      dataDir: validatedOptions.dataDir,
      memory: validatedOptions.dataDir === undefined && settings["dataDir"] === undefined,
    },
  });
  const notices = [
    ...configNotices,
    ...checkLogSettings(settings),
    ...checkOptionConflicts(settings, validatedOptions),
  ];
  const log = await createEmbeddedLog(validatedOptions.log);
  if (validatedOptions.log === undefined) emitProcessWarnings(notices);
  else for (const { level, text } of notices) log[level](text);
  const server = await runServer(config, { log });
  const { host, port, securePort } = server.address;
  return {
    connectString: formatConnectString(host, port),
    host,
    port,
    securePort,
    adminPort: await server.getAdminPort(),
    metricsPort: await server.getMetricsPort(),
    stop: () => server.stop(),
    closed: server.closed,
  };
}

/** Returns a warning if `settings` contains log settings that only the `zabra` command honors. */
function checkLogSettings(settings: Readonly<Record<string, unknown>>): Notice[] {
  const ignoredKeys = ["log.file", "log.format"].filter((key) => settings[key] !== undefined);
  if (ignoredKeys.length === 0) return [];
  return [
    new Notice(
      "warn",
      `startServer ignores ${ignoredKeys.join(", ")}`,
      "use the log option to pass a logger instead",
    ),
  ];
}

/** Returns a warning for each setting whose value conflicts with the corresponding option. */
function checkOptionConflicts(
  settings: Readonly<Record<string, unknown>>,
  { port: portOption, host: hostOption, dataDir }: StartOptions,
): Notice[] {
  const optionsBySetting = [
    ["clientPort", "port", portOption],
    ["clientPortAddress", "host", hostOption],
    ["dataDir", "dataDir", dataDir],
  ] as const;
  return optionsBySetting
    .filter(([key, , value]) => value !== undefined && String(settings[key] ?? value) !== String(value))
    .map(([key, optionName]) => {
      const reason = `the ${optionName} option overrides ${key}=${String(settings[key])} in config`;
      return new Notice("warn", reason, "remove either the option or the setting");
    });
}

/** Returns a connect string that works for any client on this machine. */
function formatConnectString(host: string, port: number): string {
  if (isWildcardHost(host)) return `127.0.0.1:${port}`;
  return formatHostPort(host, port);
}
