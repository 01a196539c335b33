// Settings for the AdminServer, metrics and logging.
import type { SettingDeclarations } from "./declaration.ts";

export const adminSettings = {
  "admin.enableServer": {
    kind: "prop",
    type: "boolean",
    default: true,
    description: "Enables the AdminServer.",
  },
  "admin.serverAddress": {
    kind: "prop",
    type: "host",
    default: "127.0.0.1",
    zooKeeperDefault: "0.0.0.0",
    description:
      "Address on which the AdminServer listens. ZooKeeper's default is `0.0.0.0`. **Anyone who can reach " +
      "the port can read statistics, settings and client addresses.**",
  },
  "admin.serverPort": {
    kind: "prop",
    type: "port",
    default: 8080,
    description:
      "Port of the AdminServer. If the port is in use, the server logs a warning and runs without the " +
      "AdminServer. If the console is enabled and you have not set a port, the server tries the following " +
      "ports instead.",
  },
  "admin.commandURL": {
    kind: "prop",
    type: "text",
    default: "/commands",
    description: "URL path under which the commands are served.",
  },
  "admin.hostNames": {
    kind: "prop",
    type: "list",
    addedIn: "Zabra",
    description:
      "Additional names to accept in the `Host` header, such as that of a proxy or load balancer. Also " +
      "applies to the metrics port. Requests from web pages on these hosts do not count as cross-site.",
  },
  "admin.idleTimeout": {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 30_000,
    description:
      "Time after which an idle connection is closed. Does not limit the duration of an upload or download.",
  },
  "admin.forceHttps": {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Serves only HTTPS, with the [quorum TLS](#quorum-tls) stores.",
  },
  "admin.portUnification": {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Serves both HTTP and HTTPS on the same port.",
  },
  "admin.needClientAuth": {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Requires HTTPS clients to present a certificate that the quorum trust store accepts. Has no effect " +
      "without HTTPS. **Without `admin.forceHttps`, clients can still use plain HTTP without a " +
      "certificate.**",
  },
  "admin.httpVersion": {
    kind: "prop",
    type: "int",
    default: 11,
    description: "Only `11` (HTTP/1.1) is supported. Any other value causes a warning.",
  },
  "admin.snapshot.enabled": {
    kind: "prop",
    type: "boolean",
    default: true,
    description: "Enables the `snapshot` command.",
  },
  "admin.restore.enabled": {
    kind: "prop",
    type: "boolean",
    default: true,
    description: "Enables the `restore` command.",
  },
  "admin.rateLimiterIntervalInMS": {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 300_000,
    description:
      "Minimum interval between `restore` commands. As in ZooKeeper, the interval between `snapshot` " +
      "commands is a thousandth of this value.",
  },
  "admin.openToAnyone": {
    kind: "prop",
    type: "boolean",
    default: false,
    addedIn: "Zabra",
    description:
      "Applies ZooKeeper's [access rules](security.md#adminserver): privileged commands check only the ACL " +
      "of `/`, and commands and metrics list protected paths. **With the initial ACL, anyone who can reach " +
      "the port can then download and replace all data.**",
  },
  "zabra.console": {
    kind: "prop",
    type: "boolean",
    default: false,
    addedIn: "Zabra",
    description:
      "Serves the [web console](../console.md) at `/` and the client protocol over WebSocket at `/zk`. " +
      "With `read`, both reject writes.",
  },
  "zabra.consoles": {
    kind: "prop",
    type: "list",
    addedIn: "Zabra",
    description:
      "Console URLs of all members, in the order of their server IDs, so that one page shows the whole " +
      "ensemble.",
  },
} satisfies SettingDeclarations;

export const metricsSettings = {
  "metricsProvider.className": {
    kind: "cfg",
    type: "class",
    default: "",
    zooKeeperDefault: "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider",
    description:
      "Set it to `org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider` to enable the " +
      "Prometheus exporter, which the other `metricsProvider` settings configure. `mntr` works with any " +
      "value.",
  },
  "metricsProvider.httpHost": {
    kind: "cfg",
    type: "host",
    default: "0.0.0.0",
    description: "Address on which the exporter listens.",
  },
  "metricsProvider.httpPort": {
    kind: "cfg",
    type: "port",
    default: 7000,
    documentedDefault: "`7000`, or `-1` if the HTTPS port is set",
    description: "HTTP port of the exporter. `-1` disables HTTP.",
  },
  "metricsProvider.httpsPort": {
    kind: "cfg",
    type: "port",
    default: -1,
    documentedDefault: "`-1` (disabled)",
    zooKeeperDefault: "none",
    addedIn: "ZooKeeper 3.10",
    description:
      "HTTPS port of the exporter. If it equals `metricsProvider.httpPort`, that port serves both protocols.",
  },
  "metricsProvider.exportJvmInfo": {
    kind: "cfg",
    type: "boolean",
    default: true,
    description: "Also exports process metrics, whose names start with `jvm_` or `process_`.",
  },
  "zabra.prometheusNames": {
    kind: "prop",
    type: "text",
    default: "3.9",
    addedIn: "Zabra",
    description:
      "The ZooKeeper version whose [metric names and quantiles](../monitoring/README.md#names-of-zookeeper-310) " +
      "the exporter uses: `3.9` or `3.10`.",
  },
  "metricsProvider.ssl.keyStore.location": {
    kind: "cfg",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "Key store for the HTTPS port.",
  },
  "metricsProvider.ssl.keyStore.password": {
    kind: "cfg",
    type: "secret",
    addedIn: "ZooKeeper 3.10",
    description: "Password of the store.",
  },
  "metricsProvider.ssl.keyStore.passwordPath": {
    kind: "cfg",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "File that contains the password. Overrides `metricsProvider.ssl.keyStore.password`.",
  },
  "metricsProvider.ssl.keyStore.type": {
    kind: "cfg",
    type: "text",
    addedIn: "ZooKeeper 3.10",
    description: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  },
  "metricsProvider.ssl.trustStore.location": {
    kind: "cfg",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "Trust store for the certificates of scrapers.",
  },
  "metricsProvider.ssl.trustStore.password": {
    kind: "cfg",
    type: "secret",
    addedIn: "ZooKeeper 3.10",
    description: "Password of the store.",
  },
  "metricsProvider.ssl.trustStore.passwordPath": {
    kind: "cfg",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "File that contains the password. Overrides `metricsProvider.ssl.trustStore.password`.",
  },
  "metricsProvider.ssl.trustStore.type": {
    kind: "cfg",
    type: "text",
    addedIn: "ZooKeeper 3.10",
    description: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  },
  "metricsProvider.ssl.need.client.auth": {
    kind: "cfg",
    type: "boolean",
    default: true,
    addedIn: "ZooKeeper 3.10",
    description: "Requires a client certificate on the HTTPS port, and therefore a trust store.",
  },
  "metricsProvider.ssl.want.client.auth": {
    kind: "cfg",
    type: "boolean",
    default: true,
    addedIn: "ZooKeeper 3.10",
    description:
      "If a certificate is not required, still requests and verifies one, provided that a trust store is " +
      "set.",
  },
  "metricsProvider.ssl.enabledProtocols": {
    kind: "cfg",
    type: "list",
    documentedDefault: "`TLSv1.3` and `TLSv1.2`",
    addedIn: "ZooKeeper 3.10",
    description: "TLS versions to enable on the HTTPS port.",
  },
  "metricsProvider.ssl.ciphersuites": {
    kind: "cfg",
    type: "list",
    documentedDefault: "[built-in list](#default-cipher-suites)",
    addedIn: "ZooKeeper 3.10",
    description: "Cipher suites to enable on the HTTPS port, by their Java names.",
  },
  "leader.ackLoggingFrequency": {
    kind: "prop",
    type: "int",
    default: 1000,
    description:
      "The leader samples the `ack_latency` metric once per this many transactions. `0` disables sampling.",
  },
  "jvm.pause.monitor": {
    kind: "cfg",
    type: "boolean",
    default: false,
    description: "Measures and logs pauses of the event loop, such as garbage collections.",
  },
  "jvm.pause.sleep.time.ms": {
    kind: "cfg",
    type: "long",
    unit: "ms",
    default: 500,
    description: "Sampling interval of the pause monitor.",
  },
  "jvm.pause.info-threshold.ms": {
    kind: "cfg",
    type: "long",
    unit: "ms",
    default: 1000,
    description: "A longer pause is logged at the `info` level.",
  },
  "jvm.pause.warn-threshold.ms": {
    kind: "cfg",
    type: "long",
    unit: "ms",
    default: 10_000,
    description: "A longer pause is logged at the `warn` level.",
  },
} satisfies SettingDeclarations;

export const loggingSettings = {
  // ZooKeeper lacks this setting. A comparison with ZooKeeper does not report `json` as a difference.
  "log.format": {
    kind: "prop",
    type: "text",
    documentedDefault: "`text` on a terminal, otherwise `json`",
    zooKeeperDefault: "json",
    addedIn: "Zabra",
    description:
      "Log format: `json`, `text` or `apache`. Overrides `ZABRA_LOG_FORMAT`, and is overridden by " +
      "`--log-format`.",
  },
  // Accepted only in zoo.cfg, because ZooKeeper's scripts already pass `zookeeper.log.file` to logback.
  "log.file": {
    kind: "cfg",
    type: "path",
    addedIn: "Zabra",
    description:
      "Writes the log to this file, which rotates at 10 MiB. Ten rotated files are retained. If not set, " +
      "the log goes to the file in `logback.xml`, or to standard output.",
  },
  "request.warningthresholdms": {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 1000,
    addedIn: "Zabra",
    description: "Logs a warning about requests that take at least this long. `0` disables the warning.",
  },
  "audit.enable": {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Enables the audit log, which records who changed which znode.",
  },
  "audit.file": {
    kind: "prop",
    type: "path",
    addedIn: "Zabra",
    description:
      "Writes the audit log to this file. If not set, audit lines go to the audit file in `logback.xml`, " +
      "or to the server's log.",
  },
  "audit.impl.class": {
    kind: "prop",
    type: "class",
    documentedDefault: "`Slf4jAuditLogger`",
    zooKeeperDefault: "Slf4jAuditLogger",
    description:
      "Audit logger class. With `audit.enable=true`, any class other than ZooKeeper's `Slf4jAuditLogger` " +
      "is an error.",
  },
} satisfies SettingDeclarations;
