import { serverKeyNames } from "./findKey.ts";

/** A longer name resembles no key, and would be slow to compare. */
const nameCharsMax = 200;

/** Returns the known key that a misspelt name probably means, if there is one. */
export function similarName(name: string): string | undefined {
  if (name.length > nameCharsMax) return undefined;
  return nearName(name) ?? misspelt(name) ?? sameWords(name);
}

/** Returns the known key with the same letters, or at most two others in a long name. */
export function misspeltName(name: string): string | undefined {
  const wanted = letters(name);
  for (const candidate of serverKeyNames()) if (letters(candidate) === wanted) return candidate;
  return wanted.length < 10 ? undefined : misspelt(name);
}

/** Names that people use for keys of ZooKeeper, in the form of {@link letters}. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ["port", "clientPort"],
  ["listenport", "clientPort"],
  ["bindaddress", "clientPortAddress"],
  ["clientportbindaddress", "clientPortAddress"],
  ["listenaddress", "clientPortAddress"],
  ["datadirectory", "dataDir"],
  ["snapdir", "dataDir"],
  ["logdir", "dataLogDir"],
  ["txnlogdir", "dataLogDir"],
  ["datalogdirectory", "dataLogDir"],
  ["maxclientconnections", "maxClientCnxns"],
  ["maxconnections", "maxCnxns"],
  ["sessiontimeout", "maxSessionTimeout"],
  ["adminenabled", "admin.enableServer"],
  ["adminserverenabled", "admin.enableServer"],
  ["adminserverport", "admin.serverPort"],
  ["metricsport", "metricsProvider.httpPort"],
  ["metricsproviderport", "metricsProvider.httpPort"],
]);

/**
 * Returns the key with the same letters, as for max_client_cnxns, or one that ends in the name, as for
 * purgeInterval. Undefined without one.
 */
function nearName(name: string): string | undefined {
  const wanted = letters(name);
  const known = SYNONYMS.get(wanted);
  if (known !== undefined) return known;
  let ending: string | undefined;
  for (const candidate of serverKeyNames()) {
    if (letters(candidate) === wanted) return candidate;
    const isEnding = wanted.length > 5 && letters(candidate).endsWith(wanted) && candidate.includes(".");
    if (isEnding && (ending === undefined || candidate.length < ending.length)) ending = candidate;
  }
  return ending;
}

/** Returns a name in lower case, without dots, dashes, underscores and blanks. */
export function letters(name: string): string {
  return name.toLowerCase().replace(/[._\-\s]/g, "");
}

/** Returns the key that differs from a name by two letters at most. */
function misspelt(name: string): string | undefined {
  const lower = name.toLowerCase();
  let best: { name: string; distance: number } | undefined;
  for (const candidate of serverKeyNames()) {
    const distance = editDistance(lower, candidate.toLowerCase());
    if (distance <= 2 && distance < (best?.distance ?? 3)) best = { name: candidate, distance };
  }
  return best?.name;
}

/** Returns the number of letters to change between two words, or 3 if their lengths differ by more than 2. */
function editDistance(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > 2) return 3;
  let previous = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const substitution = previous[j - 1] + (a[i - 1] === b[j - 1] ? 0 : 1);
      row.push(Math.min(substitution, previous[j] + 1, row[j - 1] + 1));
    }
    previous = row;
  }
  return previous[b.length];
}

/** Words of keys, by others that people write for them. */
const WORDS: Readonly<Record<string, string | undefined>> = {
  allowlist: "whitelist",
  bind: "address",
  connection: "cnxns",
  connections: "cnxns",
  directory: "dir",
  file: "location",
  folder: "dir",
  host: "address",
  pass: "password",
  path: "location",
  period: "interval",
  timeout: "limit",
};

/** Returns the words of a name, such as `admin`, `server` and `port` of `admin.serverPort`. */
export function wordsOf(name: string): string[] {
  const parts = name.replace(/([a-z])([A-Z])/g, "$1 $2").split(/[._\-\s]+/);
  return parts.filter((part) => part !== "").map((part) => part.toLowerCase());
}

function isSameWord(a: string, b: string): boolean {
  const [short, long] = a.length < b.length ? [a, b] : [b, a];
  if (a === b || WORDS[a] === b || WORDS[b] === a) return true;
  return (short.length >= 3 && long.startsWith(short)) || (short.length >= 5 && editDistance(a, b) === 1);
}

/**
 * Returns the key that has the words of a name in another order, as for dataDirLog, or some more, as for
 * admin.port. One word of the name may be too many.
 */
function sameWords(name: string): string | undefined {
  const wanted = wordsOf(name);
  if (wanted.length === 0) return undefined;
  let best: { name: string; cost: number } | undefined;
  for (const candidate of serverKeyNames()) {
    const missing = wordsOf(candidate);
    const isSameEnd = isSameWord(missing[missing.length - 1], wanted[wanted.length - 1]);
    let common = 0;
    for (const word of wanted) {
      const index = missing.findIndex((each) => isSameWord(each, word));
      if (index < 0) continue;
      missing.splice(index, 1);
      common += 1;
    }
    const spare = wanted.length - common;
    const isNear = spare === 0 ? missing.length <= 2 : spare === 1 && missing.length === 0;
    // What a name is about stands at its end: admin.port is a port.
    const cost = missing.length + spare + (isSameEnd ? 0 : 0.5) + candidate.length / 1000;
    if (common >= 2 && isNear && cost < (best?.cost ?? Infinity)) best = { name: candidate, cost };
  }
  return best?.name;
}
