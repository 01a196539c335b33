/** The four-letter commands (FourLetterCommands), in alphabetical order. */
export const FOUR_LETTER_WORDS = [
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

export type FourLetterWord = (typeof FOUR_LETTER_WORDS)[number];

/** Command name for the bytes ff f4 ff fd, which telnet sends when the user interrupts it. */
export const TELNET_CLOSE = "telnet close";
const TELNET_CLOSE_LENGTH = 0xfff4fffd | 0;

export type ClientWord = FourLetterWord | typeof TELNET_CLOSE;

const wordByLength = new Map<number, ClientWord>([
  [TELNET_CLOSE_LENGTH, TELNET_CLOSE],
  ...FOUR_LETTER_WORDS.map((word): [number, ClientWord] => [lengthOf(word), word]),
]);

/**
 * Returns the command whose four bytes, read as a big-endian integer, equal `length`, or null if there is
 * none. Call this before validating the length, and only until the connection has sent its ConnectRequest.
 */
export function wordOf(length: number): ClientWord | null {
  return wordByLength.get(length | 0) ?? null;
}

function lengthOf(word: string): number {
  let length = 0;
  for (let i = 0; i < word.length; i++) length = (length << 8) | word.charCodeAt(i);
  return length;
}

/**
 * Returns the commands enabled by `4lw.commands.whitelist`, a comma-separated list in which `*` enables all
 * commands. `list` is null if the setting is absent. Two commands are enabled implicitly
 * (FourLetterCommands): srvr, which zkServer.sh needs, and, in read-only mode, isro, which clients need.
 * Unknown names are retained but match nothing.
 */
export function parseWhitelist(list: string | null, readOnlyModeEnabled: boolean): ReadonlySet<string> {
  const names = (list ?? "").split(",").map((name) => name.trim());
  const enabled = new Set<string>(names.includes("*") ? [...FOUR_LETTER_WORDS, TELNET_CLOSE] : names);
  enabled.delete("");
  if (readOnlyModeEnabled) enabled.add("isro");
  enabled.add("srvr");
  return enabled;
}

/** Other protocols that clients may send to a port by mistake. */
export type ForeignSpeech = "TLS" | "HTTP" | "PROXY" | "SSH";

/** The first four bytes of each protocol. */
const foreignStarts: ReadonlyMap<number, ForeignSpeech> = new Map([
  ...["GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "CONN", "PRI "].map(
    (start): [number, ForeignSpeech] => [lengthOf(start), "HTTP"],
  ),
  // Versions 1 and 2 of the PROXY protocol.
  [lengthOf("PROX"), "PROXY"],
  [lengthOf("\r\n\r\n"), "PROXY"],
  [lengthOf("SSH-"), "SSH"],
]);

/**
 * Detects another protocol from its first four bytes, read as an integer. Returns null if there is no match.
 */
export function foreignSpeech(length: number): ForeignSpeech | null {
  // A TLS handshake record starts with its type, followed by the version, whose first byte is always 3.
  if (length >>> 16 === 0x1603) return "TLS";
  return foreignStarts.get(length | 0) ?? null;
}
