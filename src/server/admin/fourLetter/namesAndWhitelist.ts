interface CommandDefinition {
  readonly name: string;
  /** Markdown for docs/reference/http-api.md. The bundles omit this field. */
  readonly description: string;
}

/** The four-letter commands (FourLetterCommands), in alphabetical order. */
export const fourLetterTable = [
  { name: "conf", description: "Prints the main settings and, in an ensemble, the members." },
  { name: "cons", description: "Lists the client connections with their statistics." },
  { name: "crst", description: "Resets the statistics of all client connections." },
  {
    name: "dirs",
    description:
      "Prints the sizes of the snapshot and transaction log directories, in bytes. A call " +
      "starts a new measurement if the last one is five seconds old, so a purge by another process shows in the " +
      "following call.",
  },
  { name: "dump", description: "Lists sessions, ephemeral znodes and connections." },
  { name: "envi", description: "Describes the server's version and host." },
  { name: "gtmk", description: "Prints the trace mask." },
  { name: "hash", description: "Lists recent digests of the tree with their zxids." },
  {
    name: "hlth",
    description:
      "Prints the JSON response of [`/readyz`](#health-checks) and the `version` of Zabra, even without a " +
      "leader. Always enabled, because `zabra doctor` needs it. Specific to Zabra.",
  },
  {
    name: "isro",
    description: "Prints `rw`, or `ro` in read-only mode, or `null` if the server is not serving requests.",
  },
  {
    name: "mntr",
    description: "Prints the [metrics](metrics.md), one per line, with a tab between key and value.",
  },
  { name: "ruok", description: "Prints `imok` if the process is running, even if it has no leader." },
  { name: "srst", description: "Resets the server statistics." },
  { name: "srvr", description: "Prints the version, latencies, counts, zxid and mode." },
  { name: "stat", description: "Prints the output of `srvr` and a short list of the connections." },
  {
    name: "stmk",
    description: "Sets the trace mask to the big-endian 64-bit integer in the next eight bytes.",
  },
  { name: "wchc", description: "Lists the watches by session." },
  { name: "wchp", description: "Lists the watches by path." },
  { name: "wchs", description: "Counts the watches." },
] as const satisfies readonly CommandDefinition[];

export const FOUR_LETTER_COMMANDS = fourLetterTable.map(({ name }) => name);

export type FourLetterCommand = (typeof FOUR_LETTER_COMMANDS)[number];

/** Command name for the bytes ff f4 ff fd, which telnet sends when the user interrupts it. */
export const TELNET_CLOSE = "telnet close";
const TELNET_CLOSE_PREFIX = 0xfff4fffd | 0;

export type ClientCommand = FourLetterCommand | typeof TELNET_CLOSE;

const commandByPrefix = new Map<number, ClientCommand>([
  [TELNET_CLOSE_PREFIX, TELNET_CLOSE],
  ...FOUR_LETTER_COMMANDS.map((command): [number, ClientCommand] => [toPrefix(command), command]),
]);

/**
 * Returns the command whose four bytes, read as a big-endian integer, equal `prefix`, or null if there is
 * none. Call this before validating the value as a frame length, and only until the connection has sent its
 * ConnectRequest.
 */
export function findCommand(prefix: number): ClientCommand | null {
  return commandByPrefix.get(prefix | 0) ?? null;
}

export function toPrefix(text: string): number {
  let prefix = 0;
  for (let i = 0; i < text.length; i++) prefix = (prefix << 8) | text.charCodeAt(i);
  return prefix;
}

/**
 * Returns the commands enabled by `4lw.commands.whitelist`, a comma-separated list in which `*` enables all
 * commands. `whitelist` is null if the setting is absent. As in ZooKeeper (FourLetterCommands), `srvr` is
 * always enabled because zkServer.sh needs it, and `isro` is enabled in read-only mode because clients need
 * it. Unknown names have no effect.
 */
export function parseWhitelist(
  whitelist: string | null,
  isReadOnlyModeEnabled: boolean,
): ReadonlySet<string> {
  const names = (whitelist ?? "").split(",").map((name) => name.trim());
  const enabledCommands = new Set<string>(
    names.includes("*") ? [...FOUR_LETTER_COMMANDS, TELNET_CLOSE] : names,
  );
  enabledCommands.delete("");
  if (isReadOnlyModeEnabled) enabledCommands.add("isro");
  enabledCommands.add("srvr");
  return enabledCommands;
}
