import { DOCUMENTED_ALIASES, findKey } from "./findKey.ts";
import type { Words } from "../../core/zabraError.ts";
import type { Settings } from "./typedValues.ts";

/** A setting from zoo.cfg or another source. The key and value are trimmed. */
export interface ConfigEntry {
  readonly key: string;
  readonly value: string;
  readonly origin: string;
  /** A warning about the value's syntax in the file. */
  readonly remark?: Words;
  /** The reason that the value is invalid. Ignored if another source overrides the setting. */
  readonly problem?: Words;
}

/**
 * Applies zoo.cfg entries to the settings. Some entries are recognized by name. The rest become the property
 * `zookeeper.<key>` and override the command line, because `QuorumPeerConfig.parseProperties` calls
 * System.setProperty. Names that only Zabra accepts have lower precedence than names that ZooKeeper accepts,
 * so a configuration that works with ZooKeeper keeps its meaning.
 */
export function applyEntries(settings: Settings, entries: readonly ConfigEntry[]): void {
  const ours: ConfigEntry[] = [];
  for (const entry of entries) {
    const { key, value, origin } = entry;
    const kind = findKey(key)?.kind;
    if (kind === "cfg" || kind === "cfg+prop" || key.startsWith("metricsProvider.")) {
      settings.byName.set(key, { value, origin });
    } else if (kind === "jvm" || DOCUMENTED_ALIASES.has(key)) {
      ours.push(entry);
    } else {
      settings.properties.set(`zookeeper.${key}`, { value, origin });
    }
  }
  for (const entry of ours) applyOurSpelling(settings, entry);
}

function applyOurSpelling(settings: Settings, { key, value, origin }: ConfigEntry): void {
  const working = DOCUMENTED_ALIASES.get(key);
  const property = working === undefined ? key : `zookeeper.${working}`;
  const before = settings.properties.get(property);
  if (before !== undefined) {
    settings.notices.warn(`${origin}: ${key} is not used, since ${before.origin} sets the same`);
    return;
  }
  settings.properties.set(property, { value, origin });
  const instead =
    working === undefined ? `only -D${key}=${value} as a JVM option` : `only the name ${working}`;
  settings.notices.info(`${origin}: ${key} works here; Apache ZooKeeper takes ${instead}`);
}

/**
 * Renames properties that use a documented name that ZooKeeper ignores to the name that it actually reads.
 */
export function applyAliasProperties(settings: Settings): void {
  for (const alias of DOCUMENTED_ALIASES.keys()) {
    const written = settings.properties.get(`zookeeper.${alias}`);
    if (written === undefined) continue;
    settings.properties.delete(`zookeeper.${alias}`);
    applyOurSpelling(settings, { key: alias, ...written });
  }
}
