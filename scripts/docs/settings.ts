// Generates docs/reference/settings.md from the settings table and from what the loader reports as defaults.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ConfigInput } from "../../src/server/config/defaultsAndOverrides.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import type { ServerConfig } from "../../src/server/config/serverConfig.ts";
import {
  APACHE_SPECS,
  DOCUMENTED_ALIASES,
  getServerSettingNames,
  getSettingSpec,
  isZabraSetting,
  type SettingSpec,
  type ValueKind,
} from "../../src/server/config/settingsTable.ts";
import { DEFAULT_CIPHERSUITES } from "../../src/server/tls/protocolsAndCiphers.ts";
import { formatNotice, formatTable, type GeneratedPages } from "./markdown.ts";
import {
  describedDefaults,
  otherProperties,
  settingTopics,
  silentlyIgnoredSettings,
  type SettingDescription,
  type SettingTopic,
} from "./settingDescriptions.ts";

/** Setting values by name. */
type SettingValues = ReadonlyMap<string, string>;

const PROMETHEUS_LINE =
  "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";

const QUORUM_FEATURE_LINES = [
  "sslQuorum=true",
  "multiAddress.enabled=true",
  "quorum.auth.enableSasl=true",
  "java.security.auth.login.config=${SAMPLE_DIR}/jaas.conf",
];

const SAMPLE_JAAS =
  'QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_peer="secret"; };';

/**
 * The loader reads some settings only if a feature is enabled, so these configurations together enable every
 * feature. If two of them report a default for the same setting, the first one applies.
 */
const SAMPLE_CONFIGS: readonly (readonly string[])[] = [
  ["clientPort=2181"],
  ["secureClientPort=2281", PROMETHEUS_LINE],
  [
    "clientPort=2181",
    PROMETHEUS_LINE,
    "metricsProvider.httpsPort=7443",
    "metricsProvider.ssl.trustStore.location=ca.pem",
  ],
  ...[[], QUORUM_FEATURE_LINES].map((lines) => [
    ...lines,
    "clientPort=2181",
    "initLimit=10",
    "syncLimit=5",
    ...[1, 2, 3].map((sid) => `server.${sid}=127.0.0.1:${2887 + sid}:${3887 + sid}`),
  ]),
];

/**
 * Loads a zoo.cfg with these lines and a temporary `dataDir` in which `myid` is 1. The directory is deleted
 * before the function returns.
 */
export function loadSampleConfig(lines: readonly string[]): ServerConfig {
  const dir = mkdtempSync(join(tmpdir(), "zabra-settings-"));
  try {
    const file = join(dir, "zoo.cfg");
    writeFileSync(join(dir, "myid"), "1");
    writeFileSync(join(dir, "jaas.conf"), SAMPLE_JAAS);
    writeFileSync(file, lines.join("\n"));
    return loadConfig({ file, env: { SAMPLE_DIR: dir }, overrides: { dataDir: dir } }).config;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Returns the defaults that the loader reports for a server with a zoo.cfg. */
function loadDefaults(): SettingValues {
  const defaults = new Map<string, string>();
  for (const { source, disk } of SAMPLE_CONFIGS.map(loadSampleConfig))
    for (const [name, { value, origin }] of source.effective)
      if (origin === "default" && !defaults.has(name))
        defaults.set(name, value === disk.dataDir ? "<dataDir>" : value);
  return defaults;
}

/** Returns the Default cell of a setting. Throws if the table, the loader and the description disagree. */
function formatDefault({ name, defaultText }: SettingSpec, defaults: SettingValues): string {
  const loaded = defaults.get(name);
  if (Object.hasOwn(describedDefaults, name)) {
    const described = describedDefaults[name];
    if (described.declared === defaultText && described.loaded === loaded) return described.text;
  } else if (loaded === defaultText) {
    return `\`${loaded}\``;
  } else if (loaded === undefined && (defaultText === "none" || defaultText === "by extension")) {
    return name.endsWith("Store.type") ? "from the file extension" : "none";
  }
  throw new Error(
    `the default of ${name} is "${defaultText}" in settingsTable.ts and "${loaded}" when loaded; update ` +
      "describedDefaults in settingDescriptions.ts, or SAMPLE_CONFIGS in settings.ts",
  );
}

/** The ways to start a server without a zoo.cfg, by column title. */
const INPUTS_WITHOUT_FILE: Readonly<Record<string, ConfigInput>> = {
  "`zabra`": {},
  "`zabra --host 0.0.0.0`": { overrides: { host: "0.0.0.0" } },
  "`startServer()`": { keys: {} },
  "`zabra <port> <dataDir>`": { args: ["2181", "data"] },
};

/** Returns the table cells of the settings whose defaults differ without a zoo.cfg, one cell per input. */
function loadDefaultsWithoutFile(defaults: SettingValues): ReadonlyMap<string, readonly string[]> {
  // In memory, the loader does not inspect the data directory.
  const configs = Object.values(INPUTS_WITHOUT_FILE).map(
    (input) => loadConfig({ ...input, overrides: { ...input.overrides, memory: true } }).config,
  );
  const formatCell = ({ source, network }: ServerConfig, name: string, input: ConfigInput): string => {
    // startServer passes these two as options, in src/server/startServer.ts.
    if (input.keys !== undefined && name === "dataDir") return "none (in memory)";
    if (input.keys !== undefined && name === "clientPort") return "a free port";
    const setting = source.effective.get(name);
    if (setting === undefined) return formatDefault(getSettingSpec(name), defaults);
    if (!setting.origin.startsWith("default")) return "as given";
    return `\`${name === "clientPortAddress" ? network.clientAddress?.host : setting.value}\``;
  };
  const inputs = Object.values(INPUTS_WITHOUT_FILE);
  const cellsByName = new Map<string, readonly string[]>();
  for (const name of settingTopics.flatMap(({ settings }) => Object.keys(settings))) {
    const isDifferent = configs.some(({ source }) => {
      const setting = source.effective.get(name);
      const isDerived = setting?.origin === "default" && Object.hasOwn(describedDefaults, name);
      return setting !== undefined && !isDerived && setting.value !== defaults.get(name);
    });
    if (isDifferent)
      cellsByName.set(
        name,
        configs.map((config, index) => formatCell(config, name, inputs[index])),
      );
  }
  return cellsByName;
}

const TYPE_NAMES: Readonly<Record<ValueKind, string>> = {
  int: "integer",
  long: "integer",
  double: "number",
  boolean: "boolean",
  yes: "`yes` or `no`",
  notNo: "`yes` or `no`",
  port: "port",
  host: "host",
  path: "path",
  class: "class name",
  list: "list",
  text: "string",
  secret: "secret",
};

function formatType({ name, valueKind }: SettingSpec, description: SettingDescription): string {
  if (name === "zabra.console") return "boolean or `read`";
  if (name === "weight.N") return "integer";
  return typeof description === "string" ? TYPE_NAMES[valueKind] : `integer (${description[0]})`;
}

function formatLocation({ kind }: SettingSpec): string {
  if (kind === "cfg") return "file";
  return kind === "jvm" ? "file, `-D`" : "file, `-Dzookeeper.`";
}

function formatName(name: string): string {
  const alias = [...DOCUMENTED_ALIASES].find(([, canonicalName]) => canonicalName === name)?.[0];
  return alias === undefined ? `\`${name}\`` : `\`${name}\` (alias \`${alias}\`)`;
}

/** Returns the label of a setting that ZooKeeper 3.9 does not have, or an empty string. */
function formatOriginLabel(spec: SettingSpec): string {
  // The JVM itself reads java.security.krb5.conf, so the property also works in ZooKeeper.
  if (APACHE_SPECS.includes(spec) || spec.name === "java.security.krb5.conf") return "";
  return isZabraSetting(spec.name) ? "*Zabra only.* " : "*ZooKeeper 3.10.* ";
}

function formatTopic(
  { title, introduction, settings }: SettingTopic,
  defaults: SettingValues,
  defaultsWithoutFile: ReadonlyMap<string, readonly string[]>,
): string {
  const rows = Object.entries(settings).map(([name, description]) => {
    const spec = getSettingSpec(name);
    const alternative = defaultsWithoutFile.get(name)?.[0];
    const defaultText = formatDefault(spec, defaults);
    const noteText = alternative === defaultText ? "depends on how you start it" : alternative;
    const note = noteText === undefined ? "" : ` ([without a file](#defaults-without-a-zoocfg): ${noteText})`;
    return [
      formatName(name),
      formatType(spec, description),
      defaultText + note,
      formatLocation(spec),
      formatOriginLabel(spec) + (typeof description === "string" ? description : description[1]),
    ];
  });
  const table = formatTable(["Setting", "Type", "Default", "Set in", "Description"], rows);
  return [`## ${title}`, ...(introduction === undefined ? [] : [wrap(introduction)]), table].join("\n\n");
}

/** Wraps a paragraph at 120 columns. */
function wrap(text: string): string {
  return text.replaceAll(/(.{1,120})(?: |$)/g, "$1\n").trimEnd();
}

/** Formats settings without an effect, each with the reason from the settings table or from `getReason`. */
function formatUnsupported(
  specs: readonly SettingSpec[],
  getReason: (spec: SettingSpec) => string = ({ reason = "" }) =>
    `${reason.charAt(0).toUpperCase()}${reason.slice(1).replaceAll(/ssl\.[\w.]+\*/g, "`$&`")}.`,
): string {
  return formatTable(
    ["Setting", "ZooKeeper's default", "Reason"],
    specs.map((spec) => [
      formatName(spec.name),
      spec.defaultText === "none" ? "none" : `\`${spec.defaultText}\``,
      getReason(spec),
    ]),
  );
}

/** Throws unless `describedNames` lists each of `specs` exactly once and nothing else. */
function checkCoverage(
  listName: string,
  describedNames: readonly string[],
  specs: readonly SettingSpec[],
): void {
  const names = specs.map(({ name }) => name);
  const missingNames = names.filter((name) => !describedNames.includes(name));
  const extraNames = describedNames.filter(
    (name, index) => !names.includes(name) || describedNames.indexOf(name) !== index,
  );
  if (missingNames.length > 0 || extraNames.length > 0)
    throw new Error(
      `${listName} in settingDescriptions.ts does not match settingsTable.ts: ` +
        `add [${missingNames.join(", ")}], remove [${extraNames.join(", ")}]`,
    );
}

export function generateSettingsReference(): GeneratedPages {
  const specs = [...getServerSettingNames()].map((name) => getSettingSpec(name));
  const activeSpecs = specs.filter(
    ({ settingClass, reason }) => settingClass === "H" && reason === undefined,
  );
  const silentSpecs = specs.filter(({ settingClass }) => settingClass === "N");
  const rejectedSpecs = specs.filter(({ settingClass }) => settingClass === "R");
  const warnedSpecs = specs.filter((spec) =>
    [activeSpecs, silentSpecs, rejectedSpecs].every((group) => !group.includes(spec)),
  );
  const silentReasons = new Map(
    silentlyIgnoredSettings.flatMap(([reason, names]) => names.map((name) => [name, reason] as const)),
  );
  const describedNames = settingTopics.flatMap(({ settings }) => Object.keys(settings));
  checkCoverage("settingTopics", describedNames, activeSpecs);
  checkCoverage("silentlyIgnoredSettings", [...silentReasons.keys()], silentSpecs);
  checkCoverage(
    "describedDefaults",
    Object.keys(describedDefaults),
    activeSpecs.filter(({ name }) => Object.hasOwn(describedDefaults, name)),
  );

  const defaults = loadDefaults();
  const defaultsWithoutFile = loadDefaultsWithoutFile(defaults);
  const unprintedNames = Object.entries(describedDefaults)
    .filter(([, { text, loaded }]) => loaded === undefined && !/^(none|required)/.test(text))
    .map(([name]) => `\`${name}\``);
  const sectionTitles = [
    ...settingTopics.map(({ title }) => title),
    "Other properties",
    "Defaults without a zoo.cfg",
    "Ignored settings",
    "Rejected settings",
    "Defaults that --print-config omits",
    "Default cipher suites",
  ];
  const formatLink = (title: string): string =>
    `- [${title}](#${title.toLowerCase().replace(".", "").replaceAll(" ", "-")})`;

  const blocks = [
    formatNotice("src/server/config/settingsTable.ts and scripts/docs/settingDescriptions.ts"),
    "# Settings",
    `This page lists every server setting. See [Configuration](../configuration.md) for the file syntax, precedence and JVM
options.`,
    sectionTitles.map(formatLink).join("\n"),
    'The column "Set in" shows where a setting is accepted:',
    formatTable(
      ["Set in", "Meaning", "Example"],
      [
        ["file", "In `zoo.cfg`, or in the `config` option of `startServer`", "`tickTime=2000`"],
        ["`-Dzookeeper.`", "As a system property with this prefix", "`-Dzookeeper.snapCount=50000`"],
        [
          "`-D`",
          "As a system property without a prefix. ZooKeeper accepts only this form, and ignores the setting in `zoo.cfg`",
          "`-Djute.maxbuffer=4194304`",
        ],
      ],
    ),
    `A boolean is \`true\` or \`false\`, and a list is separated by commas. A secret is a string that is never logged or printed.
An alias is a name from ZooKeeper's documentation that Zabra accepts but ZooKeeper does not read.`,
    `Settings marked *Zabra only* do not exist in ZooKeeper, and those marked *ZooKeeper 3.10* do not exist in 3.9. Where the
two versions have different defaults, Zabra follows 3.9. See [Differences](../differences.md) for details.`,
    ...settingTopics.map((topic) => formatTopic(topic, defaults, defaultsWithoutFile)),
    "## Other properties",
    "Set these system properties with `-D` and the full name.",
    formatTable(
      ["Property", "Default", "Description"],
      Object.entries(otherProperties).map(([name, cells]) => [`\`${name}\``, ...cells]),
    ),
    "## Defaults without a zoo.cfg",
    `Without a configuration file, these defaults depend on how you start the server. The column for \`--host 0.0.0.0\` applies
to any address other than loopback.`,
    formatTable(
      ["Setting", "With a `zoo.cfg`", ...Object.keys(INPUTS_WITHOUT_FILE)],
      [...defaultsWithoutFile].map(([name, cells]) => [
        `\`${name}\``,
        formatDefault(getSettingSpec(name), defaults),
        ...cells,
      ]),
    ),
    `If you pass \`startServer\` a \`host\` other than loopback, \`maxClientCnxns\` and \`4lw.commands.whitelist\` have the same
defaults as with a \`zoo.cfg\`. Setting \`admin.serverPort\` or \`zabra.console\` also enables the AdminServer.`,
    "## Ignored settings",
    "These ZooKeeper settings have no effect. A value other than the default causes a warning.",
    formatUnsupported(warnedSpecs),
    "These settings tune ZooKeeper's Java implementation. Zabra ignores them without a warning.",
    formatUnsupported(
      [...silentReasons.keys()].map((name) => getSettingSpec(name)),
      ({ name }) => silentReasons.get(name) ?? "",
    ),
    "## Rejected settings",
    "Ignoring these settings would be unsafe. With a value other than the default, the server exits with code 2.",
    formatUnsupported(rejectedSpecs),
    "The server also rejects [unknown settings that concern security](../configuration.md#warnings-and-errors).",
    "## Defaults that --print-config omits",
    wrap(
      `\`zabra --print-config\` lists the following settings only if they are set: ${unprintedNames.join(", ")}, ` +
        "the types of key stores and trust stores, and most ignored settings. It never lists the " +
        "[other properties](#other-properties). It also omits the default of `ssl.authProvider`, and many " +
        "defaults of features that are not in use, such as the ensemble settings on a standalone server, " +
        "quorum TLS, Kerberos, and HTTPS for metrics.",
    ),
    "## Default cipher suites",
    `The suites are listed in order of preference. Those that start with \`TLS_RSA\` lack forward secrecy, and are included for
clients that offer nothing else.`,
    ["```text", ...DEFAULT_CIPHERSUITES, "```"].join("\n"),
  ];
  return { "docs/reference/settings.md": `${blocks.join("\n\n")}\n` };
}
