// Generates docs/reference/settings.md from the settings table and from what the loader reports as defaults.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  argumentsDefaultOrigin,
  zeroConfigOrigin,
  type ConfigInput,
} from "../../src/server/config/defaultsAndOverrides.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import type { ServerConfig } from "../../src/server/config/serverConfig.ts";
import { authSettings, quorumAuthSettings, saslSettings } from "../../src/server/config/settings/auth.ts";
import {
  connectionSettings,
  limitSettings,
  sessionSettings,
  throttleSettings,
} from "../../src/server/config/settings/clients.ts";
import { storageSettings, znodeSettings } from "../../src/server/config/settings/data.ts";
import type {
  SettingDeclaration,
  SettingDeclarations,
  SettingType,
} from "../../src/server/config/settings/declaration.ts";
import {
  electionSettings,
  ensembleSettings,
  observerSettings,
} from "../../src/server/config/settings/ensemble.ts";
import {
  adminSettings,
  loggingSettings,
  metricsSettings,
} from "../../src/server/config/settings/operations.ts";
import { otherProperties } from "../../src/server/config/settings/otherProperties.ts";
import { clientTlsSettings, quorumTlsSettings } from "../../src/server/config/settings/tls.ts";
import {
  ignoredSettings,
  ineffectiveSettings,
  rejectedSettings,
} from "../../src/server/config/settings/unsupported.ts";
import { defaultOrigin } from "../../src/server/config/settingsStore.ts";
import { SETTING_SPECS, type SettingName } from "../../src/server/config/settingsTable.ts";
import { DEFAULT_CIPHERSUITES } from "../../src/server/tls/protocolsAndCiphers.ts";
import { formatNotice, formatTable, type GeneratedPages } from "./markdown.ts";

/** A section of the page. */
interface SettingTopic {
  readonly title: string;
  readonly introduction?: string;
  readonly settings: SettingDeclarations;
}

const settingTopics: readonly SettingTopic[] = [
  {
    title: "Client connections",
    introduction:
      "A standalone server needs `clientPort` or `secureClientPort`. A member can take both ports from its " +
      "`server.N` line instead.",
    settings: connectionSettings,
  },
  { title: "Sessions", settings: sessionSettings },
  { title: "Storage", settings: storageSettings },
  { title: "Znodes", settings: znodeSettings },
  {
    title: "Request limits",
    introduction: "See [Limits](limits.md) for the limits that you cannot configure.",
    settings: limitSettings,
  },
  {
    title: "Throttling",
    introduction:
      "Both throttles are off by default. The connection throttle is a token bucket: a connect request " +
      "that finds too few tokens is disconnected.",
    settings: throttleSettings,
  },
  {
    title: "Ensemble",
    introduction: "A member reads its own server ID from the file `myid` in `dataDir`.",
    settings: ensembleSettings,
  },
  {
    title: "Leader election and synchronization",
    introduction: "A learner is a follower or an observer.",
    settings: electionSettings,
  },
  { title: "Observers", settings: observerSettings },
  {
    title: "Authentication and ACLs",
    introduction: "See [Security](../securing.md) for complete examples.",
    settings: authSettings,
  },
  { title: "SASL and Kerberos", settings: saslSettings },
  {
    title: "Quorum authentication",
    introduction:
      "These settings control SASL between members. See [Security](../securing.md) for the rollout order.",
    settings: quorumAuthSettings,
  },
  {
    title: "Client TLS",
    introduction:
      "These settings apply to `secureClientPort`, and to `clientPort` with `client.portUnification`.",
    settings: clientTlsSettings,
  },
  {
    title: "Quorum TLS",
    introduction:
      "These settings apply to connections between members. The AdminServer uses " +
      "`ssl.quorum.keyStore.location` and `ssl.quorum.trustStore.location` for HTTPS.",
    settings: quorumTlsSettings,
  },
  {
    title: "AdminServer",
    introduction:
      "See the [HTTP API](http-api.md) for the commands, and [Security](../securing.md) for who may run " +
      "them.",
    settings: adminSettings,
  },
  {
    title: "Metrics",
    introduction: "See [Monitoring](../monitoring/README.md) for the Prometheus setup.",
    settings: metricsSettings,
  },
  {
    title: "Logging",
    introduction:
      "See [Logging](../logging.md) for the formats, and [Other properties](#other-properties) for the log " +
      "level. `startServer` ignores `log.file` and `log.format`.",
    settings: loggingSettings,
  },
];

type Setting = SettingDeclaration & { readonly name: SettingName };

function listSettings(declarations: SettingDeclarations): Setting[] {
  return SETTING_SPECS.filter(({ name }) => name in declarations).map(({ name }) => ({
    ...declarations[name],
    name,
  }));
}

const activeSettings = settingTopics.flatMap(({ settings }) => listSettings(settings));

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
  for (const { source } of SAMPLE_CONFIGS.map(loadSampleConfig))
    for (const [name, { value, origin }] of source.effective)
      if (origin === defaultOrigin && !defaults.has(name)) defaults.set(name, value);
  return defaults;
}

/** Throws if a reader applies a default that the page would not show. */
function checkDefaults(defaults: SettingValues): void {
  for (const { name, default: declared, documentedDefault } of activeSettings) {
    const loaded = defaults.get(name);
    const isDerived = declared === undefined && documentedDefault !== undefined;
    if (loaded !== undefined && !isDerived && loaded !== String(declared ?? ""))
      throw new Error(
        `the reader of ${name} applies the default "${loaded}", which is not declared; remove the ` +
          "reader's fallback, or declare a documentedDefault instead of a default",
      );
  }
}

function formatDefault({ name, default: value = "", documentedDefault }: Setting): string {
  if (documentedDefault !== undefined) return documentedDefault;
  if (name.endsWith("Store.type")) return "from the file extension";
  return value === "" ? "none" : `\`${value}\``;
}

/** The ways to start a server without a zoo.cfg, by column title. */
const INPUTS_WITHOUT_FILE: Readonly<Record<string, ConfigInput>> = {
  "`zabra`": {},
  "`zabra --host 0.0.0.0`": { overrides: { host: "0.0.0.0" } },
  "`startServer()`": { keys: {} },
  "`zabra <port> <dataDir>`": { args: ["2181", "data"] },
};

/** Returns the table cells of the settings whose defaults differ without a zoo.cfg, one cell per input. */
function loadDefaultsWithoutFile(defaults: SettingValues): ReadonlyMap<SettingName, readonly string[]> {
  // In memory, the loader does not inspect the data directory.
  const configs = Object.values(INPUTS_WITHOUT_FILE).map(
    (input) => loadConfig({ ...input, overrides: { ...input.overrides, memory: true } }).config,
  );
  const formatCell = (
    { source, network }: ServerConfig,
    declaration: Setting,
    input: ConfigInput,
  ): string => {
    const { name } = declaration;
    // startServer passes these two as options, in src/server/startServer.ts.
    if (input.keys !== undefined && name === "dataDir") return "none (in memory)";
    if (input.keys !== undefined && name === "clientPort") return "a free port";
    const setting = source.effective.get(name);
    if (setting === undefined) return formatDefault(declaration);
    if (![defaultOrigin, zeroConfigOrigin, argumentsDefaultOrigin].includes(setting.origin))
      return "as given";
    return `\`${name === "clientPortAddress" ? network.clientAddress?.host : setting.value}\``;
  };
  const inputs = Object.values(INPUTS_WITHOUT_FILE);
  const cellsByName = new Map<SettingName, readonly string[]>();
  for (const declaration of activeSettings) {
    const { name, documentedDefault } = declaration;
    const isDifferent = configs.some(({ source }) => {
      const setting = source.effective.get(name);
      const isDerived = setting?.origin === defaultOrigin && documentedDefault !== undefined;
      return setting !== undefined && !isDerived && setting.value !== defaults.get(name);
    });
    if (isDifferent)
      cellsByName.set(
        name,
        configs.map((config, index) => formatCell(config, declaration, inputs[index])),
      );
  }
  return cellsByName;
}

const TYPE_NAMES: Readonly<Record<SettingType, string>> = {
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

function formatType({ name, type, unit }: Setting): string {
  if (name === "zabra.console") return "boolean or `read`";
  if (name === "weight.N") return "integer";
  return unit === undefined ? TYPE_NAMES[type] : `${TYPE_NAMES[type]} (${unit})`;
}

function formatLocation({ kind }: Setting): string {
  if (kind === "cfg") return "file";
  return kind === "jvm" ? "file, `-D`" : "file, `-Dzookeeper.`";
}

function formatName({ name, alias }: Setting): string {
  return alias === undefined ? `\`${name}\`` : `\`${name}\` (alias \`${alias}\`)`;
}

/** Returns the label of a setting that ZooKeeper 3.9.6 does not have, or an empty string. */
function formatOriginLabel({ name, addedIn }: Setting): string {
  // The JVM itself reads java.security.krb5.conf, so the property also works in ZooKeeper.
  if (addedIn === undefined || name === "java.security.krb5.conf") return "";
  return addedIn === "Zabra" ? "*Zabra only.* " : `*${addedIn}.* `;
}

function formatTopic(
  { title, introduction, settings }: SettingTopic,
  defaultsWithoutFile: ReadonlyMap<SettingName, readonly string[]>,
): string {
  const rows = listSettings(settings).map((setting) => {
    const alternative = defaultsWithoutFile.get(setting.name)?.[0];
    const defaultText = formatDefault(setting);
    const noteText = alternative === defaultText ? "depends on how you start it" : alternative;
    const note = noteText === undefined ? "" : ` ([without a file](#defaults-without-a-zoocfg): ${noteText})`;
    return [
      formatName(setting),
      formatType(setting),
      defaultText + note,
      formatLocation(setting),
      formatOriginLabel(setting) + formatDescription(setting),
    ];
  });
  const table = formatTable(["Setting", "Type", "Default", "Set in", "Description"], rows);
  return [`## ${title}`, ...(introduction === undefined ? [] : [wrap(introduction)]), table].join("\n\n");
}

/** Wraps a paragraph at 120 columns. */
function wrap(text: string): string {
  return text.replaceAll(/(.{1,120})(?: |$)/g, "$1\n").trimEnd();
}

function formatDescription({ description, reason }: Setting): string {
  return (
    description ?? `${reason.charAt(0).toUpperCase()}${reason.slice(1).replaceAll(/ssl\.[\w.]+\*/g, "`$&`")}.`
  );
}

function formatUnsupported(declarations: SettingDeclarations): string {
  return formatTable(
    ["Setting", "ZooKeeper's default", "Reason"],
    listSettings(declarations).map((setting) => [
      formatName(setting),
      setting.zooKeeperDefault === undefined ? formatDefault(setting) : `\`${setting.zooKeeperDefault}\``,
      formatDescription(setting),
    ]),
  );
}

/** Throws unless each setting is declared exactly once, in a group that matches how Zabra treats it. */
function checkGroups(): void {
  const topicGroups = settingTopics.map(({ settings }) => settings);
  const allGroups = [...topicGroups, ineffectiveSettings, ignoredSettings, rejectedSettings];
  for (const { name, support, reason } of SETTING_SPECS) {
    const validGroups: readonly SettingDeclarations[] = {
      supported: reason === undefined ? topicGroups : [ineffectiveSettings],
      unimplemented: [ineffectiveSettings],
      ignored: [ignoredSettings],
      rejected: [rejectedSettings],
    }[support];
    const groups = allGroups.filter((group) => name in group);
    if (groups.length !== 1 || !validGroups.includes(groups[0]))
      throw new Error(
        `${name} is in the wrong group or in several; declare it once, in a group of settingTopics ` +
          "if it has an effect, and otherwise in the matching group of unsupported.ts",
      );
  }
}

export function generateSettingsReference(): GeneratedPages {
  checkGroups();
  const defaults = loadDefaults();
  checkDefaults(defaults);
  const defaultsWithoutFile = loadDefaultsWithoutFile(defaults);
  const unprintedNames = activeSettings
    .filter(({ name, documentedDefault }) => documentedDefault !== undefined && !defaults.has(name))
    // test/golden/keys.tsv marks the settings that have no default as `required` or `required-in-quorum`.
    .filter(({ zooKeeperDefault = "" }) => !zooKeeperDefault.startsWith("required"))
    .map(({ name }) => `\`${name}\``);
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
    formatNotice("src/server/config/settings/ and scripts/docs/settings.ts"),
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
    `Settings marked *Zabra only* do not exist in ZooKeeper, and those marked with a ZooKeeper version do not exist in earlier
versions. Where the versions have different defaults, Zabra follows 3.9.7. See [Differences](../differences.md) for details.`,
    ...settingTopics.map((topic) => formatTopic(topic, defaultsWithoutFile)),
    "## Other properties",
    "Set these system properties with `-D` and the full name.",
    formatTable(
      ["Property", "Default", "Description"],
      Object.entries(otherProperties).map(([name, { documentedDefault, description }]) => [
        `\`${name}\``,
        documentedDefault,
        description,
      ]),
    ),
    "## Defaults without a zoo.cfg",
    `Without a configuration file, these defaults depend on how you start the server. The column for \`--host 0.0.0.0\` applies
to any address other than loopback.`,
    formatTable(
      ["Setting", "With a `zoo.cfg`", ...Object.keys(INPUTS_WITHOUT_FILE)],
      activeSettings.flatMap((setting) => {
        const cells = defaultsWithoutFile.get(setting.name);
        return cells === undefined ? [] : [[`\`${setting.name}\``, formatDefault(setting), ...cells]];
      }),
    ),
    `If you pass \`startServer\` a \`host\` other than loopback, \`maxClientCnxns\` and \`4lw.commands.whitelist\` have the same
defaults as with a \`zoo.cfg\`. Setting \`admin.serverPort\` or \`zabra.console\` also enables the AdminServer.`,
    "## Ignored settings",
    "These ZooKeeper settings have no effect. A value other than the default causes a warning.",
    formatUnsupported(ineffectiveSettings),
    "These settings tune ZooKeeper's Java implementation. Zabra ignores them without a warning.",
    formatUnsupported(ignoredSettings),
    "## Rejected settings",
    "Ignoring these settings would be unsafe. With a value other than the default, the server exits with code 2.",
    formatUnsupported(rejectedSettings),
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
