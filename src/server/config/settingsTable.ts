// Looks up the settings that are declared in settings/, and derives the types of their names.
import { authSettings, quorumAuthSettings, saslSettings } from "./settings/auth.ts";
import { connectionSettings, limitSettings, sessionSettings, throttleSettings } from "./settings/clients.ts";
import { storageSettings, znodeSettings } from "./settings/data.ts";
import type { SettingDeclaration, SettingSupport, SettingType } from "./settings/declaration.ts";
import { electionSettings, ensembleSettings, observerSettings } from "./settings/ensemble.ts";
import { adminSettings, loggingSettings, metricsSettings } from "./settings/operations.ts";
import { nonServerSettings } from "./settings/otherProperties.ts";
import { clientTlsSettings, quorumTlsSettings } from "./settings/tls.ts";
import { ignoredSettings, ineffectiveSettings, rejectedSettings } from "./settings/unsupported.ts";

const declarations = {
  ...connectionSettings,
  ...sessionSettings,
  ...storageSettings,
  ...znodeSettings,
  ...limitSettings,
  ...throttleSettings,
  ...ensembleSettings,
  ...electionSettings,
  ...observerSettings,
  ...authSettings,
  ...saslSettings,
  ...quorumAuthSettings,
  ...clientTlsSettings,
  ...quorumTlsSettings,
  ...adminSettings,
  ...metricsSettings,
  ...loggingSettings,
  ...ineffectiveSettings,
  ...ignoredSettings,
  ...rejectedSettings,
};

type Declarations = typeof declarations;

/**
 * Maps key prefixes to the declarations of numbered or named settings, such as `server.N`. As in ZooKeeper,
 * group and weight also match without a dot.
 */
const DECLARED_NAMES_BY_PREFIX = [
  ["server.", "server.N"],
  ["group", "group.N"],
  ["weight", "weight.N"],
  ["authProvider.", "authProvider.X"],
  ["sasl.user.", "sasl.user.X"],
  ["superUser.", "superUser"],
] as const satisfies readonly (readonly [string, keyof Declarations])[];

/** The name of a server setting, without the `zookeeper.` prefix. */
export type SettingName = keyof Declarations | `${(typeof DECLARED_NAMES_BY_PREFIX)[number][0]}${string}`;

type NameMatching<Fields> = {
  [Name in keyof Declarations]: Declarations[Name] extends Fields ? Name : never;
}[keyof Declarations];

/** The names of the settings that are declared with this type. */
export type NameOfType<Type extends SettingType> = NameMatching<{ type: Type }>;

/** The names of the settings that are declared with this type and with a default. */
export type NameWithDefault<Type extends SettingType> = NameMatching<{ type: Type; default: unknown }>;

/** The part of a declaration that the server uses, with the omitted fields filled in. */
export interface SettingSpec extends Pick<SettingDeclaration, "kind" | "type"> {
  readonly name: SettingName;
  readonly default: SettingDeclaration["default"];
  /** Either a literal value or a description such as `none`, `cores` or `2*tickTime`. */
  readonly zooKeeperDefault: string;
  readonly addedIn: SettingDeclaration["addedIn"];
  readonly support: SettingSupport;
  /** Why the setting is rejected or has no effect, if applicable. */
  readonly reason: string | undefined;
  /** True if the value must never appear in the log. */
  readonly isSecret: boolean;
}

const specByName = new Map<string, SettingSpec>();
const nameByAlias = new Map<string, SettingName>();
for (const name of Object.keys(declarations).filter(isDeclaredName)) {
  const declaration: SettingDeclaration = declarations[name];
  specByName.set(name, {
    name,
    kind: declaration.kind,
    type: declaration.type,
    default: declaration.default,
    zooKeeperDefault: declaration.zooKeeperDefault ?? String(declaration.default ?? "none"),
    addedIn: declaration.addedIn,
    support: declaration.support ?? "supported",
    reason: declaration.reason,
    isSecret: declaration.type === "secret",
  });
  if (declaration.alias !== undefined) nameByAlias.set(declaration.alias, name);
}

function isDeclaredName(key: string): key is keyof Declarations {
  return Object.hasOwn(declarations, key);
}

/** All server settings, in the order of their declarations. */
export const SETTING_SPECS: readonly SettingSpec[] = [...specByName.values()];

/**
 * Maps aliases, which ZooKeeper documents but ignores, to the setting names that ZooKeeper actually reads.
 * Sorted by setting name.
 */
export const DOCUMENTED_ALIASES: ReadonlyMap<string, SettingName> = new Map(
  [...nameByAlias].sort((a, b) => (a[1] < b[1] ? -1 : 1)),
);

/**
 * Resolves a documented alias to the name that ZooKeeper actually reads. Other names are returned unchanged.
 */
export function resolveAlias(name: string): string {
  return DOCUMENTED_ALIASES.get(name) ?? name;
}

/** Returns the spec for a key from the configuration. `key` must not include the `zookeeper.` prefix. */
export function findSettingSpec(key: string): SettingSpec | undefined {
  const exactMatch = specByName.get(key);
  if (exactMatch !== undefined) return exactMatch;
  const prefixMatch = DECLARED_NAMES_BY_PREFIX.find(([prefix]) => key.startsWith(prefix));
  return prefixMatch === undefined ? undefined : specByName.get(prefixMatch[1]);
}

/** Returns true if a key from the configuration names a server setting. */
export function isSettingName(key: string): key is SettingName {
  return findSettingSpec(key) !== undefined;
}

/** Like {@link findSettingSpec}, but for a name that the compiler has checked. */
export function getSettingSpec(name: SettingName): SettingSpec {
  const spec = findSettingSpec(name);
  if (spec === undefined) throw new Error(`bug: ${name} is not in the settings table`);
  return spec;
}

/** Returns the declared default of a setting. */
export function getDefault<Name extends NameWithDefault<SettingType>>(
  name: Name,
): Declarations[Name]["default"] {
  return declarations[name].default;
}

/**
 * Returns true if the name is used only by clients, tests or ZooKeeper internals, and is therefore not a
 * server setting.
 */
export function isNonServerSetting(name: string): boolean {
  return !isSettingName(name) && Object.hasOwn(nonServerSettings, name);
}

/** Returns the system property name for a setting. */
export function getPropertyName(spec: SettingSpec, name: string = spec.name): string {
  return spec.kind === "jvm" ? name : `zookeeper.${name}`;
}

/** Returns true if a ZooKeeper server reads the property with this full name. */
export function isServerProperty(property: string): boolean {
  const name = property.replace(/^zookeeper\./, "");
  const spec = findSettingSpec(name);
  return spec !== undefined && spec.kind !== "cfg" && getPropertyName(spec, name) === property;
}
