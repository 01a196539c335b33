import { findMisspelledName, isWithinEdits, normalizeName, sortLetters } from "../../util/similarNames.ts";
import { SETTING_SPECS, type SettingName } from "./settingsTable.ts";

let settingByName: ReadonlyMap<string, SettingName> | undefined;
let settingByWords: ReadonlyMap<string, SettingName | undefined> | undefined;

function getSettingsByName(): ReadonlyMap<string, SettingName> {
  return (settingByName ??= new Map(SETTING_SPECS.map(({ name }) => [normalizeName(name), name])));
}

/**
 * Indexes the settings by their words, so that `dataDirLog` finds `dataLogDir`. Any one word but the last may
 * be missing, as in `admin.port`, unless that is ambiguous.
 */
function indexByWords(): ReadonlyMap<string, SettingName | undefined> {
  const index = new Map<string, SettingName | undefined>();
  for (const { name } of SETTING_SPECS) {
    const words = getStandardWords(name);
    for (let i = 0; i < words.length - 1 && words.length > 2; i++) {
      const key = sortLetters(words.toSpliced(i, 1).join(""));
      index.set(key, index.has(key) ? undefined : name);
    }
  }
  for (const { name } of SETTING_SPECS) index.set(sortLetters(getStandardWords(name).join("")), name);
  return index;
}

/** Returns the known setting that a misspelled name most likely refers to, if any. */
export function findSimilarName(name: string): SettingName | undefined {
  const key = normalizeName(name);
  const words = getStandardWords(name).join("");
  settingByWords ??= indexByWords();
  return (
    SYNONYMS.get(key) ??
    getSettingsByName().get(key) ??
    SYNONYMS.get(words) ??
    settingByWords.get(sortLetters(words)) ??
    findMisspelledName(key, getSettingsByName())
  );
}

/**
 * Returns the known setting that matches the name, ignoring case and separators. Names of ten or more
 * characters also match within two edits. This is broader than a suggestion, so that a misspelled security
 * setting is not overlooked.
 */
export function findMisspelledSetting(name: string): SettingName | undefined {
  const byName = getSettingsByName();
  const key = normalizeName(name);
  if (byName.has(key) || key.length < 10) return byName.get(key);
  for (const maxEdits of [1, 2])
    for (const [candidate, setting] of byName) if (isWithinEdits(key, candidate, maxEdits)) return setting;
  return undefined;
}

/** Common incorrect names for ZooKeeper settings, normalized with {@link normalizeName}. */
const SYNONYMS: ReadonlyMap<string, SettingName> = new Map([
  ["port", "clientPort"],
  ["authprovider", "authProvider.1"],
  ["listenport", "clientPort"],
  ["serverport", "clientPort"],
  ["serveraddress", "clientPortAddress"],
  ["bindaddress", "clientPortAddress"],
  ["listenaddress", "clientPortAddress"],
  ["snapdir", "dataDir"],
  ["logdir", "dataLogDir"],
  ["txnlogdir", "dataLogDir"],
  ["sessiontimeout", "maxSessionTimeout"],
  ["adminenabled", "admin.enableServer"],
  ["adminserverenabled", "admin.enableServer"],
]);

/** Maps common synonyms to the words used in setting names, and words that are often left out to nothing. */
const WORD_SYNONYMS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    "": "http provider",
    address: "addr addresses bind host hostname interface ip listen",
    cnxns: "connection connections conns",
    dir: "directory folder",
    interval: "period",
    location: "file path",
    password: "pass",
    purge: "autopurge",
    snap: "snapshot",
    whitelist: "allowlist",
  }).flatMap(([word, synonyms]) => synonyms.split(" ").map((synonym) => [synonym, word])),
);

/** Splits a name into words. For example, `admin.serverPort` becomes `admin`, `server` and `port`. */
export function splitIntoWords(name: string): string[] {
  const parts = name.replace(/([a-z])([A-Z])/g, "$1 $2").split(/[._\-\s]+/);
  return parts.filter((part) => part !== "").map((part) => part.toLowerCase());
}

export function getStandardWords(name: string): string[] {
  return [...new Set(splitIntoWords(name).map((word) => WORD_SYNONYMS.get(word) ?? word))].filter(Boolean);
}
