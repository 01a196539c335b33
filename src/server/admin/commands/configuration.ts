import { arch, endianness, EOL } from "node:os";
import { delimiter, sep } from "node:path";
import type { ServerConfig } from "../../config/serverConfig.ts";
import { defaultOrigin } from "../../config/settingsStore.ts";
import { findSettingSpec, getPropertyName } from "../../config/settingsTable.ts";
import { listEnvironment } from "../fourLetter/environment.ts";
import type { JsonField } from "../json.ts";
import { redactConfig, redactValue } from "../responseRedaction.ts";
import type { Command } from "./commandDefinition.ts";

export const configurationCommands: readonly Command[] = [
  // The fields match ZooKeeperServerConf.toMap.
  {
    names: ["configuration", "conf", "config"],
    description: "Returns the main settings of the server.",
    response: {
      description:
        "`client_port`, `data_dir`, `data_log_dir`, `tick_time`, `max_client_cnxns`, " +
        "`min_session_timeout`, `max_session_timeout`, `server_id` and `client_port_listen_backlog`.",
    },
    runWhenServing(view) {
      const conf = view.getConf();
      return [
        ["client_port", conf.clientPort],
        ["data_dir", conf.dataDir],
        ["data_log_dir", conf.dataLogDir],
        ["tick_time", conf.tickTime],
        ["max_client_cnxns", conf.maxClientCnxns],
        ["min_session_timeout", conf.minSessionTimeout],
        ["max_session_timeout", conf.maxSessionTimeout],
        ["server_id", conf.serverId],
        ["client_port_listen_backlog", conf.clientPortListenBacklog],
      ];
    },
  },
  // ZooKeeper also returns null on an ensemble member.
  {
    names: ["initial_configuration", "icfg"],
    description: "Returns `zoo.cfg` as it was read at startup, with secrets redacted.",
    response: { description: "`initial_configuration`, which is null on a member of an ensemble." },
    runWhenServing(_, { context }) {
      const { source: configSource, ensemble } = context.config;
      const text = ensemble === null ? configSource.initialConfig : null;
      return [["initial_configuration", text === null ? null : redactConfig(text)]];
    },
  },
  {
    names: ["environment", "env", "envi"],
    description: "Describes the server's version and host.",
    response: { description: "One field for each line of the four-letter command `envi`." },
    runAlways: () => listEnvironment(),
  },
  // JVM-specific properties are omitted.
  {
    names: ["system_properties", "sysp"],
    description:
      "Lists host properties and the configured settings that ZooKeeper reads from system properties.",
    response: { description: "One field for each property. Secrets are redacted." },
    runAlways(_, { context }) {
      const fields = [...getMachineProperties(), ...getConfiguredProperties(context.config)];
      return fields.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
    },
  },
];

/** Matches the `envi` entries that are also Java system properties. */
const javaPropertyPattern = /^(java|os|user)\.(?!memory\.)/;

function getMachineProperties(): JsonField[] {
  return [
    ...listEnvironment().filter(([name]) => javaPropertyPattern.test(name)),
    ["file.encoding", "UTF-8"],
    ["file.separator", sep],
    ["line.separator", EOL],
    ["path.separator", delimiter],
    ["sun.arch.data.model", /64|s390x/.test(arch()) ? "64" : "32"],
    ["sun.cpu.endian", endianness() === "LE" ? "little" : "big"],
    ["user.timezone", new Intl.DateTimeFormat("en-US").resolvedOptions().timeZone],
  ];
}

/**
 * Returns the explicitly configured settings, from zoo.cfg or any other source, under their Java property
 * names.
 */
function getConfiguredProperties({ source }: ServerConfig): JsonField[] {
  const fields: JsonField[] = [];
  for (const [name, { value, origin }] of source.effective) {
    const spec = findSettingSpec(name);
    if (origin === defaultOrigin || spec === undefined || spec.kind === "cfg") continue;
    fields.push([getPropertyName(spec, name), redactValue(name, value)]);
  }
  return fields;
}
