import { arch, endianness, EOL } from "node:os";
import { delimiter, sep } from "node:path";
import { listEnvironment } from "../../fourLetter/envi.ts";
import { findKey, propertyName } from "../../config/findKey.ts";
import type { ServerConfig } from "../../config/serverConfig.ts";
import type { Command } from "../adminCommand.ts";
import type { Field } from "../json.ts";
import { shownValue, withoutSecrets } from "../secrets.ts";

export const configurationCommands: readonly Command[] = [
  /** Returns the effective settings (ZooKeeperServerConf.toMap). */
  {
    names: ["configuration", "conf", "config"],
    whenServing(view) {
      const conf = view.conf();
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
  /** Returns the contents of zoo.cfg at startup. As in ZooKeeper, only a standalone server reports them. */
  {
    names: ["initial_configuration", "icfg"],
    whenServing(_, { source }) {
      const { source: origin, ensemble } = source.config;
      const text = ensemble === null ? origin.initialConfig : null;
      return [["initial_configuration", text === null ? null : withoutSecrets(text)]];
    },
  },
  {
    names: ["environment", "env", "envi"],
    always: () => listEnvironment(),
  },
  /**
   * Lists the machine's properties and the settings that ZooKeeper reads from system properties. JVM-specific
   * properties have no equivalent.
   */
  {
    names: ["system_properties", "sysp"],
    always(_, { source }) {
      const fields = [...machineProperties(), ...writtenProperties(source.config)];
      return fields.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
    },
  },
];

/** Matches the `envi` entries that are also Java system properties. */
const javaNames = /^(java|os|user)\.(?!memory\.)/;

function machineProperties(): Field[] {
  return [
    ...listEnvironment().filter(([name]) => javaNames.test(name)),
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
function writtenProperties({ source }: ServerConfig): Field[] {
  const fields: Field[] = [];
  for (const [name, { value, origin }] of source.effective) {
    const spec = findKey(name);
    if (origin === "default" || spec === undefined || spec.kind === "cfg") continue;
    fields.push([propertyName(spec, name), shownValue(name, value)]);
  }
  return fields;
}
