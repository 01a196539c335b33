/** The four-letter commands (FourLetterCommands), in alphabetical order. */
export const FOUR_LETTER_COMMANDS = [
  "conf",
  "cons",
  "crst",
  "dirs",
  "dump",
  "envi",
  "gtmk",
  "hash",
  "isro",
  "mntr",
  "ruok",
  "srst",
  "srvr",
  "stat",
  "stmk",
  "wchc",
  "wchp",
  "wchs",
] as const;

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
