/**
 * Where a setting can be specified:
 *
 * - `cfg`: only in zoo.cfg, where it is read by name.
 * - `prop`: as the system property `zookeeper.<name>`, and therefore also in zoo.cfg.
 * - `cfg+prop`: by name in zoo.cfg, or else as the system property `zookeeper.<name>`.
 * - `jvm`: as a system property without the prefix. ZooKeeper reads it only from the JVM options, but Zabra
 *   also accepts it in zoo.cfg.
 */
export type SettingKind = "cfg" | "prop" | "cfg+prop" | "jvm";

/**
 * How Zabra treats a setting:
 *
 * - `supported`: Zabra has the feature. If the value still has no effect, the setting has a `reason`.
 * - `unimplemented`: Zabra lacks the feature, and warns about a value other than the default.
 * - `ignored`: the setting tunes ZooKeeper's Java implementation, and causes no warning.
 * - `rejected`: a value other than the default stops startup.
 */
export type SettingSupport = "supported" | "unimplemented" | "ignored" | "rejected";

/** The types that are read as strings. A `secret` must never be logged. */
export type StringType = "host" | "path" | "class" | "list" | "text" | "secret";

/**
 * The type of a setting, and the value that `Settings` returns if the setting is absent. Omit `default` if
 * there is none, or if the reader derives it from other settings.
 *
 * A `boolean` that ZooKeeper parses directly from zoo.cfg must be true or false (case-insensitive), whereas a
 * `boolean` system property is false unless it is set to true. `yes` is enabled only by "yes", and `notNo` is
 * disabled only by "no".
 */
type TypeAndDefault =
  | { readonly type: "int" | "long" | "double" | "port"; readonly default?: number }
  | { readonly type: "boolean"; readonly default: boolean }
  | { readonly type: "yes" | "notNo"; readonly default: "yes" | "no" }
  | { readonly type: StringType; readonly default?: string };

export type SettingType = TypeAndDefault["type"];

type Explanation =
  | {
      readonly support?: "ignored";
      /** Markdown for the settings reference. Use only string literals, which the build removes. */
      readonly description: string;
      readonly reason?: never;
    }
  | {
      readonly support?: "unimplemented" | "rejected";
      readonly description?: never;
      /** Why the setting is rejected or has no effect. The error or warning includes this text. */
      readonly reason: string;
    };

interface CommonFields {
  readonly kind: SettingKind;
  readonly unit?: "ms" | "hours" | "ticks" | "bytes" | "KiB";
  /** Markdown that the reference shows instead of `default`, such as the formula of a derived default. */
  readonly documentedDefault?: string;
  /** The default in test/golden/keys.tsv, such as `2*tickTime`. Omit it if it equals `default`. */
  readonly zooKeeperDefault?: string;
  /** A name from ZooKeeper's documentation. ZooKeeper itself ignores it, but Zabra accepts it. */
  readonly alias?: string;
  /** Omitted for the settings of ZooKeeper 3.9.6, which must match test/golden/keys.tsv. */
  readonly addedIn?: "ZooKeeper 3.9.7" | "ZooKeeper 3.10" | "Zabra";
}

export type SettingDeclaration = CommonFields & TypeAndDefault & Explanation;

/** Settings by name, in the order in which the reference lists them. */
export type SettingDeclarations = Readonly<Record<string, SettingDeclaration>>;
