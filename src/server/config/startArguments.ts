import type { ConfigEntry } from "./applyKeys.ts";
import { ZabraError, type Words } from "../../core/zabraError.ts";
import type { Environment } from "./correctedValue.ts";
import type { Settings } from "./typedValues.ts";
import { readPropertiesFile } from "./zooCfg.ts";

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
  /** Environment variables such as SERVER_JVMFLAGS. None by default. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** Server ID of an in-memory member, which has no myid file. Used only by test servers (src/testing). */
  readonly member?: bigint | undefined;
  /** True if no server will be started, in which case an unknown security setting only causes a warning. */
  readonly isReadOnly?: boolean | undefined;
  /** Returns true if a file that the caller reads, such as logback.xml, references the property. */
  readonly isUsedByCaller?: (settings: Settings, property: string) => boolean;
}

/** The options `--port`, `--host`, `--data-dir` and `--memory`, or their equivalents in `startServer`. */
export interface ConfigOverrides {
  readonly port?: string | undefined;
  readonly host?: string | undefined;
  readonly dataDir?: string | undefined;
  readonly memory?: boolean | undefined;
}

/** The explicitly configured settings, in order. */
export interface Written {
  readonly entries: readonly ConfigEntry[];
  readonly warnings: readonly Words[];
  readonly initialConfig: string | null;
  /** If the settings came from a file, the values as ZooKeeper would read them, by key. */
  readonly literal: ReadonlyMap<string, string>;
}

/** Reads the settings from the file, the positional arguments or the embedding application. */
export function writtenEntries(
  input: Pick<ConfigInput, "file" | "args" | "keys" | "entries" | "env">,
): Written {
  if (input.file !== undefined) return readFile(input.file, input.env ?? {});
  const entries =
    input.args === undefined
      ? Object.entries(input.keys ?? {}).map(([key, value]) => ({
          key,
          value: value.trim(),
          origin: "config of startServer",
        }))
      : argumentEntries(input.args);
  return { entries: input.entries ?? entries, warnings: [], initialConfig: null, literal: new Map() };
}

function readFile(file: string, env: Environment): Written {
  const hint = /^[0-9]+$/.test(file) ? `for a port alone write --port ${file}; the file ` : "";
  const { text, ...written } = readPropertiesFile(file, env, `${hint}${file}`);
  return { ...written, initialConfig: text };
}

/**
 * Parses the positional arguments. As in ZooKeeper's ServerConfig, connections per address are unlimited by
 * default.
 */
export function argumentEntries(args: readonly string[]): ConfigEntry[] {
  if (args.length < 2 || args.length > 4) {
    throw new ZabraError(
      `${args.length} arguments`,
      "write <zoo.cfg> or <port> <dataDir> [tickTime] [maxClientCnxns]",
    );
  }
  // Catches an unknown subcommand, such as `zabra run zoo.cfg`.
  if (/^[a-z][a-z-]+$/i.test(args[0]))
    throw new ZabraError(
      `argument 1: clientPort=${args[0]}: neither a port nor a command`,
      "write zabra <zoo.cfg> or zabra <port> <dataDir> to start a server, zabra --help for the commands",
    );
  const names = ["clientPort", "dataDir", "tickTime", "maxClientCnxns"];
  const entries = args.map((value, index) => ({
    key: names[index],
    value,
    origin: `argument ${index + 1}`,
  }));
  if (args.length < 4) entries.push({ key: "maxClientCnxns", value: "0", origin: "default with arguments" });
  return entries;
}

/** Returns the settings specified by command-line or `startServer` options. */
export function overrideEntries({
  overrides = {},
  keys,
}: Pick<ConfigInput, "overrides" | "keys">): ConfigEntry[] {
  const origin = (option: string, name: string): string =>
    keys === undefined ? option : `${name} of startServer`;
  const entries: ConfigEntry[] = [];
  const add = (key: string, value: string | undefined, from: string): void => {
    if (value !== undefined) entries.push({ key, value: value.trim(), origin: from });
  };
  add("clientPort", overrides.port, origin("--port", "port"));
  add("clientPortAddress", overrides.host, origin("--host", "host"));
  add("dataDir", overrides.dataDir, origin("--data-dir", "dataDir"));
  return entries;
}
