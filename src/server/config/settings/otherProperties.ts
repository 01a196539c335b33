// System properties that are not server settings.
import type { SettingDeclaration } from "./declaration.ts";

/** Properties that the server reads by their full names. `--print-config` does not list them. */
export const otherProperties = {
  "zookeeper.log.level": {
    documentedDefault: "`info`",
    description:
      "Log level: `trace`, `debug`, `info`, `warn`, `error`, `fatal` or `silent`. In `zoo.cfg`, write " +
      "`log.level`. Overrides `LOG_LEVEL` and `logback.xml`, and is overridden by `--log-level`. Specific " +
      "to Zabra.",
  },
  "logback.configurationFile": {
    documentedDefault: "`logback.xml` next to `zoo.cfg`",
    description:
      "Logback file from which Zabra takes the log files. See [logback.xml](configuration.md#logbackxml).",
  },
  "file.encoding": {
    documentedDefault: "`UTF-8`",
    description: "Charset of `digest` credentials. See [JVM charsets](../migrating.md#jvm-charsets).",
  },
  "zookeeper.server.realm": {
    documentedDefault: "this server's realm",
    description: "Kerberos realm of the other members.",
  },
};

interface NonServerSetting extends Pick<SettingDeclaration, "addedIn" | "zooKeeperDefault"> {
  readonly kind: "client" | "internal" | "test";
}

/** Properties `zookeeper.<name>` that only ZooKeeper's clients, tests or internals use. */
export const nonServerSettings: Readonly<Record<string, NonServerSetting>> = {
  clientCnxnSocket: { kind: "client", zooKeeperDefault: "NIO" },
  "client.secure": { kind: "client", zooKeeperDefault: "false" },
  configuration: { kind: "internal", zooKeeperDefault: "-" },
  clientPortAddress: { kind: "internal", zooKeeperDefault: "-" },
  controllerPort: { kind: "test", zooKeeperDefault: "none" },
  disableAutoWatchReset: { kind: "client", zooKeeperDefault: "false" },
  "request.timeout": { kind: "client", zooKeeperDefault: "0" },
  "sasl.client": { kind: "client", zooKeeperDefault: "true" },
  "sasl.client.canonicalize.hostname": { kind: "client", zooKeeperDefault: "true" },
  "sasl.client.username": { kind: "client", zooKeeperDefault: "zookeeper" },
  "sasl.clientconfig": { kind: "client", zooKeeperDefault: "Client" },
  "server.principal": { kind: "client", zooKeeperDefault: "none" },
  "server.realm": { kind: "client", zooKeeperDefault: "none" },
  version: { kind: "internal", zooKeeperDefault: "-" },
  "hostProvider.dnsSrvRefreshIntervalSeconds": {
    kind: "client",
    zooKeeperDefault: "60",
    addedIn: "ZooKeeper 3.10",
  },
  "sasl.client.allowReverseDnsLookup": {
    kind: "client",
    zooKeeperDefault: "false",
    addedIn: "ZooKeeper 3.10",
  },
  shuffleDnsResponse: { kind: "client", zooKeeperDefault: "false", addedIn: "ZooKeeper 3.10" },
};
