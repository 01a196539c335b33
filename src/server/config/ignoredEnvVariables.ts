import { type Environment } from "./envFilesAndVariables.ts";
import { getMetricsHint } from "./jvmOptions.ts";
import type { ConfigNotices, Settings } from "./settingsStore.ts";
import { findSettingSpec, getServerSettingNames } from "./settingsTable.ts";
import { normalizeName } from "./spellingSuggestions.ts";

/** Variable prefix used by the zookeeper, bitnami/zookeeper and confluentinc/cp-zookeeper images. */
const IMAGE_VARIABLE_PREFIX = /^(ZOO|ZOOKEEPER)_/;

/**
 * Maps image variables to settings where the names differ. Keys omit the prefix and are normalized with
 * {@link normalizeName}.
 */
const SETTING_BY_VARIABLE: ReadonlyMap<string, string> = new Map([
  ["port", "clientPort"],
  ["portnumber", "clientPort"],
  ["adminserverenabled", "admin.enableServer"],
  ["listenallipsenabled", "quorumListenOnAllIPs"],
]);

/** Equivalent zoo.cfg lines for image flags that expand to multiple settings. */
const LINES_BY_FLAG: ReadonlyMap<string, readonly string[]> = new Map([
  ["enableauth", ["sessionRequireClientSASLAuth=true", "sasl.user.<name>=<password>"]],
  [
    "enableprometheusmetrics",
    ["metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"],
  ],
]);

/**
 * Warns about container image variables (`ZOO_*`, `ZOOKEEPER_*`) that have no effect because no entrypoint
 * script copied them into zoo.cfg. Skips Kubernetes service variables such as `ZOOKEEPER_PORT=tcp://...`.
 *
 * @param sid This member's server ID, or null for a standalone server.
 */
export function warnAboutImageVariables(settings: Settings, env: Environment, sid: bigint | null): void {
  const ignoredVariables: string[] = [];
  const suggestions: string[] = [];
  for (const [variable, value = ""] of Object.entries(env)) {
    if (!IMAGE_VARIABLE_PREFIX.test(variable) || value === "" || /^(tcp|udp|sctp):\/\//.test(value)) continue;
    const name = normalizeName(variable.replace(IMAGE_VARIABLE_PREFIX, ""));
    if (sid !== null && (name === "myid" || name === "serverid") && value.trim() !== String(sid))
      settings.notices.warn(
        `${variable}=${value} has no effect because the myid file in dataDir contains ${sid}`,
        "use the same server ID in both places",
      );
    const suggestion = suggestConfigLines(settings, name, value);
    if (suggestion === null) continue;
    ignoredVariables.push(variable);
    suggestions.push(suggestion);
  }
  if (ignoredVariables.length === 0) return;
  settings.notices.warn(
    `ignoring ${ignoredVariables.join(", ")}: only container image entrypoints read these variables`,
    `add the following to zoo.cfg: ${suggestions.join(", ")}`,
  );
}

/** Returns the lines to add to zoo.cfg, or null if they are already present or would have no effect. */
function suggestConfigLines(settings: Settings, name: string, value: string): string | null {
  if (name === "servers") {
    const hasServers = [...settings.byName.keys()].some((key) => /^(server\.|dynamicConfigFile$)/.test(key));
    return hasServers ? null : "server.N lines";
  }
  if (name === "cfgextra") return findMissingLines(settings, value);
  const lines = LINES_BY_FLAG.get(name);
  if (lines !== undefined) {
    const isAlreadySet = settings.find(lines[0].split("=")[0]) !== undefined;
    return isAlreadySet || !/^(yes|true|1)$/i.test(value) ? null : lines.join(", ");
  }
  const key =
    SETTING_BY_VARIABLE.get(name) ??
    [...getServerSettingNames()].find((candidate) => normalizeName(candidate) === name);
  const spec = key === undefined ? undefined : findSettingSpec(key);
  if (key === undefined || spec?.settingClass !== "H") return null;
  // Skip settings that this server does not read, such as initLimit on a standalone server.
  const effectiveValue = settings.getEffectiveValues().get(key)?.value;
  const intendedValue =
    spec.valueKind === "boolean" ? value.replace(/^yes$/i, "true").replace(/^no$/i, "false") : value;
  const isConfigured = settings.find(key)?.value === value;
  if (
    effectiveValue === undefined ||
    isConfigured ||
    effectiveValue.toLowerCase() === intendedValue.toLowerCase()
  )
    return null;
  return `${key}=${spec.isSecret ? "…" : intendedValue}`;
}

/**
 * Returns the `key=value` pairs in `text` that are missing from the configuration, or null if there are none.
 */
function findMissingLines(settings: Settings, text: string): string | null {
  const missingLines = text.split(/\s+/).flatMap((line) => {
    const key = line.split("=")[0];
    const spec = findSettingSpec(key);
    if (spec === undefined || settings.find(key) !== undefined) return [];
    return [spec.isSecret ? `${key}=…` : line];
  });
  return missingLines.length === 0 ? null : missingLines.join(", ");
}

const JMX_VARIABLES = ["JMXPORT", "JMXAUTH", "JMXSSL", "JMXLOG4J", "JMXHOSTNAME", "JMXLOCALONLY"];

/** Warns that the JMX variables of ZooKeeper's start scripts, such as JMXPORT, have no effect in Zabra. */
export function warnAboutJmxVariables(
  env: Readonly<Record<string, string | undefined>>,
  notices: ConfigNotices,
): void {
  const presentVariables = JMX_VARIABLES.filter((name) => env[name]);
  if (presentVariables.length > 0)
    notices.warn(
      `${presentVariables.join(", ")}: JMX requires a JVM`,
      `these variables have no effect; ${getMetricsHint("")}`,
    );
}
