import { findKey, serverKeyNames } from "./findKey.ts";
import { letters } from "./similarName.ts";
import type { Environment } from "./jvmOptionPlaces.ts";
import type { Settings } from "./typedValues.ts";

/** Variable prefix used by the zookeeper, bitnami/zookeeper and confluentinc/cp-zookeeper images. */
const PREFIX = /^(ZOO|ZOOKEEPER)_/;

/**
 * Variables whose names differ from the corresponding setting. Names have the prefix removed and are
 * normalized with {@link letters}.
 */
const KEYS_BY_NAME: ReadonlyMap<string, string> = new Map([
  ["port", "clientPort"],
  ["portnumber", "clientPort"],
  ["adminserverenabled", "admin.enableServer"],
  ["listenallipsenabled", "quorumListenOnAllIPs"],
]);

/** Equivalent zoo.cfg lines for image flags that expand to multiple settings. */
const LINES_BY_SWITCH: ReadonlyMap<string, readonly string[]> = new Map([
  ["enableauth", ["sessionRequireClientSASLAuth=true", "sasl.user.<name>=<password>"]],
  [
    "enableprometheusmetrics",
    ["metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"],
  ],
]);

/**
 * Warns about environment variables that container image entrypoints normally copy into zoo.cfg, if they have
 * not been copied. Such variables have no effect. Kubernetes creates service variables with the same names;
 * those contain addresses and are skipped.
 *
 * @param sid This member's server ID, or null for a standalone server.
 */
export function warnImageVariables(settings: Settings, env: Environment, sid: bigint | null): void {
  const names: string[] = [];
  const remedies: string[] = [];
  for (const [variable, value = ""] of Object.entries(env)) {
    if (!PREFIX.test(variable) || value === "" || /^(tcp|udp|sctp):\/\//.test(value)) continue;
    const name = letters(variable.replace(PREFIX, ""));
    if (sid !== null && (name === "myid" || name === "serverid") && value.trim() !== String(sid))
      settings.notices.warn(
        `${variable}=${value} has no effect: the file myid in dataDir has ${sid}`,
        "correct the one that is wrong",
      );
    const remedy = remedyFor(settings, name, value);
    if (remedy === null) continue;
    names.push(variable);
    remedies.push(remedy);
  }
  if (names.length === 0) return;
  settings.notices.warn(
    `${names.join(", ")}: no effect here, since only start scripts of container images read them`,
    `write into zoo.cfg: ${remedies.join(", ")}`,
  );
}

/** Returns the lines to add to zoo.cfg, or null if they are already present or would have no effect. */
function remedyFor(settings: Settings, name: string, value: string): string | null {
  if (name === "servers") {
    const hasServers = [...settings.byName.keys()].some((key) => /^(server\.|dynamicConfigFile$)/.test(key));
    return hasServers ? null : "lines server.N";
  }
  if (name === "cfgextra") return missingLines(settings, value);
  const lines = LINES_BY_SWITCH.get(name);
  if (lines !== undefined) {
    const isSet = settings.find(lines[0].split("=")[0]) !== undefined;
    return isSet || !/^(yes|true|1)$/i.test(value) ? null : lines.join(", ");
  }
  const key =
    KEYS_BY_NAME.get(name) ?? [...serverKeyNames()].find((candidate) => letters(candidate) === name);
  const spec = key === undefined ? undefined : findKey(key);
  if (key === undefined || spec?.keyClass !== "H") return null;
  // Only settings that this server reads matter. For example, a standalone server does not use initLimit.
  const inEffect =
    settings.effective().get(key)?.value ?? (key.startsWith("4lw.") ? spec.defaultText : undefined);
  const meant = spec.value === "boolean" ? value.replace(/^yes$/i, "true").replace(/^no$/i, "false") : value;
  const isWritten = settings.find(key)?.value === value;
  if (inEffect === undefined || isWritten || inEffect.toLowerCase() === meant.toLowerCase()) return null;
  return `${key}=${spec.secret ? "…" : meant}`;
}

/** Given one or more `key=value` pairs, returns those whose setting is not configured. */
function missingLines(settings: Settings, text: string): string | null {
  const missing = text.split(/\s+/).flatMap((line) => {
    const key = line.split("=")[0];
    const spec = findKey(key);
    if (spec === undefined || settings.find(key) !== undefined) return [];
    return [spec.secret ? `${key}=…` : line];
  });
  return missing.length === 0 ? null : missing.join(", ");
}
