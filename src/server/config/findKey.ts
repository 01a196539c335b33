import { APACHE_3_10_ROWS, APACHE_ROWS, OWN_ROWS } from "./keyTable.ts";
import type { KeyClass, KeyKind, KeyRow, ValueKind } from "./keyTable.ts";

/** Describes a ZooKeeper configuration setting. */
export interface KeySpec {
  readonly name: string;
  readonly kind: KeyKind;
  /**
   * The documented default: either a literal value or a description such as `none`, `cores` or `2*tickTime`.
   */
  readonly defaultText: string;
  readonly keyClass: KeyClass;
  readonly value: ValueKind;
  /** Why the setting is rejected or has no effect, if applicable. */
  readonly reason?: string | undefined;
  /** True if the value must never appear in the log. */
  readonly secret: boolean;
}

/** All rows of keys.tsv. Names are not unique: clientPortAddress is also an internal name. */
export const KEYS: readonly KeySpec[] = APACHE_ROWS.map(keySpec);

/** Prefixes of settings that end in .N or .X. As in ZooKeeper, group and weight also match without a dot. */
const PATTERNS: readonly (readonly [string, string])[] = [
  ["server.", "server.N"],
  ["group", "group.N"],
  ["weight", "weight.N"],
  ["authProvider.", "authProvider.X"],
  ["sasl.user.", "sasl.user.X"],
  ["superUser.", "superUser"],
];

const OWN_KEYS: readonly KeySpec[] = OWN_ROWS.map(keySpec);

const ALL_KEYS: readonly KeySpec[] = [...KEYS, ...APACHE_3_10_ROWS.map(keySpec), ...OWN_KEYS];

const serverKeyByName = new Map<string, KeySpec>();
for (const spec of ALL_KEYS) {
  if (isServerKind(spec.kind)) serverKeyByName.set(spec.name, spec);
}

/** Maps documented names that ZooKeeper ignores to the names that it actually reads. */
export const DOCUMENTED_ALIASES: ReadonlyMap<string, string> = new Map(
  APACHE_ROWS.flatMap(([name, , , , , notes]) => (notes?.alias === undefined ? [] : [[notes.alias, name]])),
);

/**
 * Resolves a documented alias to the name that ZooKeeper actually reads. Other names are returned unchanged.
 */
export function workingName(name: string): string {
  return DOCUMENTED_ALIASES.get(name) ?? name;
}

/** Returns the spec for a server setting. `name` must not include the `zookeeper.` prefix. */
export function findKey(name: string): KeySpec | undefined {
  const exact = serverKeyByName.get(name);
  if (exact !== undefined) return exact;
  const pattern = PATTERNS.find(([prefix]) => name.startsWith(prefix));
  return pattern === undefined ? undefined : serverKeyByName.get(pattern[1]);
}

/**
 * Like {@link findKey}, but for hard-coded names. Throws if the name is not in the table, which indicates a
 * bug.
 */
export function knownKey(name: string): KeySpec {
  const spec = findKey(name);
  if (spec === undefined) throw new Error(`bug: no key ${name} in the table of keys`);
  return spec;
}

/** Returns true if the setting is specific to Zabra. */
export function isOwnKey(name: string): boolean {
  return OWN_KEYS.includes(knownKey(name));
}

/**
 * Returns true if the name is used only by clients, tests or ZooKeeper internals, and is therefore not a
 * server setting.
 */
export function isForeignKey(name: string): boolean {
  return findKey(name) === undefined && ALL_KEYS.some((spec) => spec.name === name);
}

/** Returns the system property name for a setting. */
export function propertyName(spec: KeySpec, name: string = spec.name): string {
  return spec.kind === "jvm" ? name : `zookeeper.${name}`;
}

/** Returns the names of all server settings, for use in suggestions. */
export function serverKeyNames(): Iterable<string> {
  return serverKeyByName.keys();
}

function isServerKind(kind: KeyKind): boolean {
  return kind === "cfg" || kind === "cfg+prop" || kind === "prop" || kind === "jvm";
}

function keySpec([name, kind, defaultText, keyClass, value, notes]: KeyRow): KeySpec {
  return { name, kind, defaultText, keyClass, value, reason: notes?.reason, secret: value === "secret" };
}
