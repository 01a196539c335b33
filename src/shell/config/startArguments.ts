import type { ConfigEntry } from "./applyKeys.ts";
import { ZabraError, type Words } from "../../core/zabraError.ts";
import type { Environment } from "./correctedValue.ts";
import type { Settings } from "./typedValues.ts";
import { readPropertiesFile } from "./zooCfg.ts";

/** Sources of a configuration. All are optional; without any, the friendly defaults apply. */
export interface ConfigInput {
  /** Path of zoo.cfg. */
  readonly file?: string | undefined;
  /** `<port> <dataDir> [tickTime] [maxClientCnxns]`, as for ZooKeeperServerMain. Not with `file`. */
  readonly args?: readonly string[] | undefined;
  /** Keys of an embedding program, written as in zoo.cfg. They override the friendly defaults. */
  readonly keys?: Readonly<Record<string, string>> | undefined;
  /** Keys that a command has put together. They take the place of `keys`. */
  readonly entries?: readonly ConfigEntry[] | undefined;
  /** Options of the command line or of `startServer`. They override everything else. */
  readonly overrides?: ConfigOverrides | undefined;
  /** Options `-Dname=value` of the command line. */
  readonly defines?: readonly string[] | undefined;
  /** Environment variables such as SERVER_JVMFLAGS. None by default. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** Number of a member without folders, which has no file myid. Only a test server (src/testing) has one. */
  readonly member?: bigint | undefined;
  /** True if no server is started, so that an unknown security setting only causes a warning. */
  readonly isReadOnly?: boolean | undefined;
  /** Whether a file that the caller reads, such as logback.xml, refers to a property. */
  readonly isUsedByCaller?: (settings: Settings, property: string) => boolean;
}

/** The options `--port`, `--host`, `--data-dir` and `--memory`, or their equivalents in `startServer`. */
export interface ConfigOverrides {
  readonly port?: string | undefined;
  readonly host?: string | undefined;
  readonly dataDir?: string | undefined;
  readonly memory?: boolean | undefined;
}

/** Keys that were written, in their order. */
export interface Written {
  readonly entries: readonly ConfigEntry[];
  readonly warnings: readonly Words[];
  readonly initialConfig: string | null;
  /** For a file: the values by key as Apache reads them. */
  readonly literal: ReadonlyMap<string, string>;
}

/** Reads the keys from the file, the positional arguments or an embedding program. */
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

/** Reads positional arguments. Like ServerConfig, it sets no limit of connections per address. */
export function argumentEntries(args: readonly string[]): ConfigEntry[] {
  if (args.length < 2 || args.length > 4) {
    throw new ZabraError(
      `${args.length} arguments`,
      "write <zoo.cfg> or <port> <dataDir> [tickTime] [maxClientCnxns]",
    );
  }
  // Such as `zabra start zoo.cfg`.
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

/** Returns the keys that are set by options of the command line or of `startServer`. */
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
