import { SETTING_SPECS, type SettingName } from "./settingsTable.ts";

/** Maximum name length for suggestions. Longer names cannot resemble any setting and are slow to compare. */
const maxNameLength = 200;

let candidates: readonly SettingName[] | undefined;

/** Returns the names in the order that breaks ties: the basic zoo.cfg settings, then the rest by name. */
function getCandidates(): readonly SettingName[] {
  return (candidates ??= [
    ...SETTING_SPECS.filter(({ kind }) => kind === "cfg").map(({ name }) => name),
    ...SETTING_SPECS.filter(({ kind }) => kind !== "cfg")
      .map(({ name }) => name)
      .sort(),
  ]);
}

/** Returns the known setting that a misspelled name most likely refers to, if any. */
export function findSimilarName(name: string): SettingName | undefined {
  if (name.length > maxNameLength) return undefined;
  return findByNormalizedName(name) ?? findByEditDistance(name) ?? findByWords(name);
}

/**
 * Returns the known setting that matches the name, ignoring case and separators. Names of ten or more
 * characters also match within an edit distance of two.
 */
export function findMisspelledSetting(name: string): SettingName | undefined {
  const normalizedName = normalizeName(name);
  for (const candidate of getCandidates()) if (normalizeName(candidate) === normalizedName) return candidate;
  return normalizedName.length < 10 ? undefined : findByEditDistance(name);
}

/** Common incorrect names for ZooKeeper settings, normalized with {@link normalizeName}. */
const SYNONYMS: ReadonlyMap<string, SettingName> = new Map([
  ["port", "clientPort"],
  ["authprovider", "authProvider.1"],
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
 * Returns the setting that matches the name ignoring case and separators (such as max_client_cnxns), or that
 * ends with the name (such as purgeInterval). Returns undefined if there is no match.
 */
function findByNormalizedName(name: string): SettingName | undefined {
  const normalizedName = normalizeName(name);
  const synonym = SYNONYMS.get(normalizedName);
  if (synonym !== undefined) return synonym;
  let suffixMatch: SettingName | undefined;
  for (const candidate of getCandidates()) {
    if (normalizeName(candidate) === normalizedName) return candidate;
    const isSuffix =
      normalizedName.length > 5 &&
      normalizeName(candidate).endsWith(normalizedName) &&
      candidate.includes(".");
    if (isSuffix && (suffixMatch === undefined || candidate.length < suffixMatch.length))
      suffixMatch = candidate;
  }
  return suffixMatch;
}

/** Lowercases a name and removes dots, hyphens, underscores and whitespace. */
export function normalizeName(name: string): string {
  return name.toLowerCase().replace(/[._\-\s]/g, "");
}

/** Returns the closest setting within an edit distance of two. */
function findByEditDistance(name: string): SettingName | undefined {
  const lowercaseName = name.toLowerCase();
  let bestMatch: { name: SettingName; distance: number } | undefined;
  for (const candidate of getCandidates()) {
    const distance = computeEditDistance(lowercaseName, candidate.toLowerCase());
    if (distance <= 2 && distance < (bestMatch?.distance ?? 3)) bestMatch = { name: candidate, distance };
  }
  return bestMatch?.name;
}

/**
 * Returns the Levenshtein distance between two strings, or 3 if their lengths differ by more than 2.
 */
function computeEditDistance(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > 2) return 3;
  let previousRow = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const substitutionCost = previousRow[j - 1] + (a[i - 1] === b[j - 1] ? 0 : 1);
      row.push(Math.min(substitutionCost, previousRow[j] + 1, row[j - 1] + 1));
    }
    previousRow = row;
  }
  return previousRow[b.length];
}

/** Maps common synonyms to the words used in setting names. */
const WORD_SYNONYMS: Readonly<Record<string, string | undefined>> = {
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

/** Splits a name into words. For example, `admin.serverPort` becomes `admin`, `server` and `port`. */
export function splitIntoWords(name: string): string[] {
  const parts = name.replace(/([a-z])([A-Z])/g, "$1 $2").split(/[._\-\s]+/);
  return parts.filter((part) => part !== "").map((part) => part.toLowerCase());
}

function isSameWord(a: string, b: string): boolean {
  const [shorter, longer] = a.length < b.length ? [a, b] : [b, a];
  if (a === b || WORD_SYNONYMS[a] === b || WORD_SYNONYMS[b] === a) return true;
  return (
    (shorter.length >= 3 && longer.startsWith(shorter)) ||
    (shorter.length >= 5 && computeEditDistance(a, b) === 1)
  );
}

/**
 * Returns the setting that has the same words as `name` in any order (dataDirLog matches dataLogDir). Allows
 * up to two extra words in the setting (admin.port matches admin.serverPort), or one extra word in `name`.
 */
function findByWords(name: string): SettingName | undefined {
  const nameWords = splitIntoWords(name);
  if (nameWords.length === 0) return undefined;
  let bestMatch: { name: SettingName; cost: number } | undefined;
  for (const candidate of getCandidates()) {
    const unmatchedWords = splitIntoWords(candidate);
    const hasSameLastWord = isSameWord(
      unmatchedWords[unmatchedWords.length - 1],
      nameWords[nameWords.length - 1],
    );
    let commonWordCount = 0;
    for (const word of nameWords) {
      const index = unmatchedWords.findIndex((candidateWord) => isSameWord(candidateWord, word));
      if (index < 0) continue;
      unmatchedWords.splice(index, 1);
      commonWordCount += 1;
    }
    const extraWordCount = nameWords.length - commonWordCount;
    const isSimilar =
      extraWordCount === 0 ? unmatchedWords.length <= 2 : extraWordCount === 1 && unmatchedWords.length === 0;
    // Prefer a setting with the same last word, so that admin.port suggests a port setting.
    const cost =
      unmatchedWords.length + extraWordCount + (hasSameLastWord ? 0 : 0.5) + candidate.length / 1000;
    if (commonWordCount >= 2 && isSimilar && cost < (bestMatch?.cost ?? Infinity))
      bestMatch = { name: candidate, cost };
  }
  return bestMatch?.name;
}
