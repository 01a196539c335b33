import { APACHE_3_10_ROWS, APACHE_ROWS, OWN_ROWS } from "./keyTable.ts";
import type { KeyClass, KeyKind, KeyRow, ValueKind } from "./keyTable.ts";

/** Description of one configuration key of Apache. */
export interface KeySpec {
  readonly name: string;
  readonly kind: KeyKind;
  /** Documented default: a value, or a word such as `none`, `cores` or `2*tickTime`. */
  readonly defaultText: string;
  readonly keyClass: KeyClass;
  readonly value: ValueKind;
  /** Reason for the class, if the key has no effect or is refused. */
  readonly reason?: string | undefined;
  /** True if the value must never appear in the log. */
  readonly secret: boolean;
}

/** All rows of keys.tsv. A name may occur twice: clientPortAddress is also an internal name. */
export const KEYS: readonly KeySpec[] = APACHE_ROWS.map(keySpec);

/** Prefixes of keys that end in .N or .X. As in Apache, group and weight also match without a dot. */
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

/** The names that Apache reads, by documented ones that it does not. */
export const DOCUMENTED_ALIASES: ReadonlyMap<string, string> = new Map(
  APACHE_ROWS.flatMap(([name, , , , , notes]) => (notes?.alias === undefined ? [] : [[notes.alias, name]])),
);

/** Returns the name that Apache reads for a documented one. Other names are returned unchanged. */
export function workingName(name: string): string {
  return DOCUMENTED_ALIASES.get(name) ?? name;
}

/** Returns the description of a key that a server reads. `name` has no prefix `zookeeper.`. */
export function findKey(name: string): KeySpec | undefined {
  const exact = serverKeyByName.get(name);
  if (exact !== undefined) return exact;
  const pattern = PATTERNS.find(([prefix]) => name.startsWith(prefix));
  return pattern === undefined ? undefined : serverKeyByName.get(pattern[1]);
}

/** Like {@link findKey}, for names in our own code. A name that is not in the table is a bug. */
export function knownKey(name: string): KeySpec {
  const spec = findKey(name);
  if (spec === undefined) throw new Error(`bug: no key ${name} in the table of keys`);
  return spec;
}

/** Whether Apache has no such key. */
export function isOwnKey(name: string): boolean {
  return OWN_KEYS.includes(knownKey(name));
}

/** Whether only clients, tests or Apache itself use this name, so it means nothing on a server. */
export function isForeignKey(name: string): boolean {
  return findKey(name) === undefined && ALL_KEYS.some((spec) => spec.name === name);
}

/** Returns the name of the system property for a key. */
export function propertyName(spec: KeySpec, name: string = spec.name): string {
  return spec.kind === "jvm" ? name : `zookeeper.${name}`;
}

/** Returns the names of all keys that a server reads, for suggestions. */
export function serverKeyNames(): Iterable<string> {
  return serverKeyByName.keys();
}

function isServerKind(kind: KeyKind): boolean {
  return kind === "cfg" || kind === "cfg+prop" || kind === "prop" || kind === "jvm";
}

function keySpec([name, kind, defaultText, keyClass, value, notes]: KeyRow): KeySpec {
  return { name, kind, defaultText, keyClass, value, reason: notes?.reason, secret: value === "secret" };
}
