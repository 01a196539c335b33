import {
  bitnamiFeatures,
  bitnamiFlags,
  bitnamiSettings,
  confluentSettings,
  type SettingTable,
} from "../../src/cli/container/settingTables.ts";

/** A table of related variables in docs/reference/cli.md. All text is Markdown. */
export interface VariableGroup {
  readonly title: string;
  readonly introduction: string;
  /** A row may describe several variables, separated by spaces. */
  readonly rows: readonly (readonly [names: string, defaultText: string, description: string])[];
}

function describeTable(table: SettingTable, suffix = ""): VariableGroup["rows"] {
  return Object.entries(table).map(([name, key]) => [name, "none", `Sets \`${key}\`${suffix}.`]);
}

/** Every variable that the program or its scripts read. test/docs/environment.test.ts checks the list. */
export const variableGroups: readonly VariableGroup[] = [
  {
    title: "Server",
    introduction:
      "See [Configuration](../configuration.md) for the precedence of these variables, the JVM options that " +
      "Zabra honors, and references to other variables in `zoo.cfg`.",
    rows: [
      ["LOG_LEVEL", "`info`", "Log level. `--log-level` and `-Dzookeeper.log.level` take precedence."],
      [
        "ZABRA_LOG_FORMAT",
        "`text` on a terminal, otherwise `json`",
        "Log format: `json`, `text` or `apache`. `--log-format` and `log.format` take precedence.",
      ],
      ["SERVER_JVMFLAGS", "none", "`-D` options and `-Xmx` for the server."],
      [
        "JVMFLAGS",
        "none",
        "Like `SERVER_JVMFLAGS`, and takes precedence over it. The client commands also read it.",
      ],
      ["ZK_SERVER_HEAP ZOO_HEAP_SIZE", "none", "A size in MB, treated as `-Xmx`."],
      [
        "JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS",
        "none",
        "`-D` options that other Java programs may share. The server ignores their memory options, and " +
          "logs and ignores an option that would prevent startup.",
      ],
      [
        "KAFKA_HEAP_OPTS",
        "none",
        "Like `JAVA_TOOL_OPTIONS`, but its memory options apply if the configuration file is named " +
          "`zookeeper.properties`.",
      ],
      [
        "KAFKA_OPTS",
        "none",
        "JVM options, read if the configuration file is named `zookeeper.properties`, and in a container " +
          "that is configured for Confluent's image.",
      ],
      [
        "NODE_EXTRA_CA_CERTS SSL_CERT_FILE",
        "none",
        "PEM files with additional root CAs for the HTTPS servers of CRLs and OCSP responders.",
      ],
      ["NODE_OPTIONS", "none", "Options for Node.js. If they set the heap size, the server ignores `-Xmx`."],
      [
        "ZOO_DATADIR_AUTOCREATE_DISABLE",
        "none",
        "If not empty, a missing data directory is an error. Equivalent to " +
          "`-Dzookeeper.datadir.autocreate=false`.",
      ],
      ["ZOO_LOG_FILE", "none", "The value of `zookeeper.log.file` in `logback.xml`."],
      [
        "NOTIFY_SOCKET",
        "none",
        "Set by systemd for a unit with `Type=notify`. The server runs `systemd-notify --ready` when it " +
          "has started.",
      ],
      [
        "JMXPORT JMXAUTH JMXSSL JMXLOG4J JMXHOSTNAME JMXLOCALONLY",
        "none",
        "No effect, because Zabra has no JMX. The server logs a warning.",
      ],
    ],
  },
  {
    title: "Client commands",
    introduction:
      "These variables apply to the commands that accept the [connection options](#connection-options).",
    rows: [
      [
        "ZABRA_CONNECT_STRING",
        "`localhost:2181`",
        "Default for `--server` in the znode commands, `lock`, `status`, `shell`, `console`, `export`, `import` and `restore`.",
      ],
      [
        "CLIENT_JVMFLAGS",
        "none",
        "Client properties as `-D` options. `JVMFLAGS`, `-D` arguments and `--client-configuration` " +
          "override them, in that order.",
      ],
      ["ZABRA_HISTORY", "`~/.zabra_history`", "History file of the shell."],
      [
        "VISUAL EDITOR",
        "`vi`, or `notepad` on Windows",
        "Editor for the shell's `edit` command. `VISUAL` takes precedence.",
      ],
      ["NO_COLOR", "none", "If not empty, the shell prints no colors."],
      ["TERM", "none", "If `dumb`, the shell prints no colors."],
    ],
  },
  {
    title: "Kerberos",
    introduction: "The system's Kerberos library also reads its other usual variables.",
    rows: [
      [
        "KRB5_CONFIG",
        "`/etc/krb5.conf`",
        "Kerberos configuration file. `-Djava.security.krb5.conf` takes precedence.",
      ],
      ["KRB5_KTNAME", "`/etc/krb5.keytab`", "Keytab to use if the JAAS file does not name one."],
      [
        "KRB5RCACHEDIR KRB5RCACHENAME",
        "`/var/tmp`",
        "Location of the replay cache. If neither is set and `/var/tmp` is not writable, the server uses " +
          "its data directory.",
      ],
    ],
  },
  {
    title: "Operating system",
    introduction: "Zabra reads these standard variables.",
    rows: [
      ["HOME", "the user's home directory", "Directory of the shell's history file."],
      [
        "USER",
        "the current user",
        "User name in the name of the output file of `zkServer.sh start`. The program uses it only if " +
          "the user has no account entry.",
      ],
      [
        "HOSTNAME",
        "none",
        "In Kubernetes, identifies the pod for the commands that `doctor` and error messages suggest.",
      ],
      ["TZ", "the system's time zone", "Time zone for `--time` and for the times that the shell prints."],
      ["NODE_PATH", "none", "Reported as `java.library.path` by the `envi` four-letter command."],
    ],
  },
  {
    title: "Start scripts",
    introduction:
      "The [ZooKeeper-compatible scripts](#zookeeper-compatible-scripts) read these variables, and " +
      "pass their " +
      "environment on to `zabra`. You can also set the variables in `zookeeper-env.sh` or `java.env` in the " +
      "configuration directory.",
    rows: [
      [
        "ZOOCFGDIR",
        "`../conf` or `../etc/zookeeper` relative to the script, or `/etc/zookeeper`",
        "Configuration directory. `--config` takes precedence over the value that the script inherits. The " +
          "server also looks for `logback.xml` there.",
      ],
      ["ZOOCFG", "`zoo.cfg`", "Configuration file: a name in `ZOOCFGDIR`, or a path."],
      [
        "ZOO_LOG_DIR",
        "`../logs` relative to the script if `../conf` exists, otherwise `dataDir`",
        "Directory for the output of `zkServer.sh start`, and the value of `zookeeper.log.dir` in " +
          "`logback.xml`. The container image sets it to `/logs`, and the Debian package to " +
          "`/var/log/zookeeper`.",
      ],
      ["ZOOPIDFILE", "`zookeeper_server.pid` in `dataDir`", "PID file of a background server."],
      [
        "ZOO_NOEXEC",
        "none",
        "If not empty, `start-foreground` runs the server as a child process instead of replacing the " +
          "script's process.",
      ],
      [
        "ZABRA_PROGRAM",
        "the `zabra` that was installed with the script",
        "The program that the scripts run.",
      ],
    ],
  },
  {
    title: "Debian package",
    introduction:
      "The service reads these variables from `/etc/zookeeper/conf/environment` and `/etc/default/zookeeper`.",
    rows: [
      ["JAVA_OPTS", "none", "Prepended to `SERVER_JVMFLAGS`."],
      [
        "ZOO_LOG4J_PROP",
        "none",
        "If it contains `ROLLINGFILE` and there is no `logback.xml` next to `zoo.cfg`, the server uses " +
          "the package's `logback.xml` and logs to a file.",
      ],
    ],
  },
  {
    title: "Container image",
    introduction:
      "The image's entry point reads these variables of the official image. Outside the image, they configure " +
      "nothing, and the server warns about those that differ from its settings. See [Containers](../containers.md).",
    rows: [
      [
        "ZOO_CONF_DIR",
        "`/conf`",
        "Directory in which the entry point writes `zoo.cfg`. The scripts read it there, unless you change " +
          "`ZOOCFGDIR` or `/conf/zoo.cfg` exists.",
      ],
      ["ZOO_DATA_DIR", "`/data`", "Sets `dataDir`."],
      [
        "ZOO_DATA_LOG_DIR",
        "`/datalog`",
        "Sets `dataLogDir`. New data keeps its logs in `/data` if only that is mounted.",
      ],
      [
        "ZABRA_ACCEPT_MISSING_LOGS",
        "`false`",
        "Zabra only. Starts a standalone server, or one with Confluent's data, although its logs are missing. Loses the writes since the last snapshot.",
      ],
      ["ZOO_MY_ID", "`1`", "The server ID, written to `myid`."],
      [
        "ZOO_SERVERS",
        "`server.1=localhost:2888:3888;2181`",
        "The `server.N` lines, separated by spaces, or a list in Bitnami's format. With automatic scaling, this " +
          "is the initial member list.",
      ],
      ["ZOO_PORT", "`2181`", "Sets `clientPort`, unless the server's `server.N` line has a client port."],
      ["ZOO_TICK_TIME", "`2000`", "Sets `tickTime`."],
      ["ZOO_INIT_LIMIT", "`5`", "Sets `initLimit`."],
      ["ZOO_SYNC_LIMIT", "`2`", "Sets `syncLimit`."],
      ["ZOO_AUTOPURGE_SNAPRETAINCOUNT", "`3`", "Sets `autopurge.snapRetainCount`."],
      ["ZOO_AUTOPURGE_PURGEINTERVAL", "`0`", "Sets `autopurge.purgeInterval`."],
      ["ZOO_MAX_CLIENT_CNXNS", "`60`", "Sets `maxClientCnxns`."],
      ["ZOO_STANDALONE_ENABLED", "`true`, or `false` with automatic scaling", "Sets `standaloneEnabled`."],
      ["ZOO_ADMINSERVER_ENABLED", "`true`", "Sets `admin.enableServer`."],
      [
        "ZOO_4LW_COMMANDS_WHITELIST",
        "see [Health checks](../containers.md#health-checks-and-commands)",
        "Sets `4lw.commands.whitelist`.",
      ],
      ["ZOO_CFG_EXTRA", "none", "Additional lines for `zoo.cfg`, separated by spaces."],
      [
        "ZOO_SUPER_PASSWORD",
        "none",
        "Password of the superuser `super`. The server receives only its SHA-1 digest, so with another " +
          "`DigestAuthenticationProvider.digestAlg`, set `superDigest` instead. Also applies with a " +
          "mounted `zoo.cfg`.",
      ],
      [
        "ZOO_SUPER_PASSWORD_FILE",
        "none",
        "A file that contains that password. Takes precedence over `ZOO_SUPER_PASSWORD`.",
      ],
    ],
  },
  {
    title: "Variables of Confluent's image",
    introduction:
      "The entry point reads these variables if a client port, the server ID or the member list is among them.",
    rows: [
      ["ZOOKEEPER_SERVER_ID", "`1`", "The server ID. Required in an ensemble."],
      ["ZOOKEEPER_SERVERS", "none", "The members in ID order, such as `zoo1:2888:3888;zoo2:2888:3888`."],
      [
        "ZOOKEEPER_GROUPS ZOOKEEPER_WEIGHTS",
        "none",
        "The `group.N` and `weight.N` values, separated by semicolons.",
      ],
      [
        "KAFKA_JVM_PERFORMANCE_OPTS KAFKA_JMX_OPTS EXTRA_ARGS",
        "none",
        "JVM options, like `KAFKA_OPTS` and `KAFKA_HEAP_OPTS`.",
      ],
      ["ZOOKEEPER_LOG4J_ROOT_LOGLEVEL", "`INFO`", "Log level. `LOG_LEVEL` takes precedence."],
      ["ZOOKEEPER_SASL_ENABLED", "`true`", "If `false`, `cub zk-ready` ignores `KAFKA_OPTS`."],
      ...describeTable(confluentSettings),
    ],
  },
  {
    title: "Variables of Bitnami's image",
    introduction:
      "Add `_FILE` to a name to read the value from a file. A variable such as `ZOO_CFG_admin_idleTimeout` " +
      "sets any other setting, with underscores for dots. Commas, semicolons or spaces separate list entries. " +
      "The table follows Bitnami's scripts from before June 2026. Some variables select the " +
      "[stricter defaults](containers.md#versions-of-bitnamis-image) of the later scripts.",
    rows: [
      ["ZOO_SERVER_ID", "`1`", "The server ID."],
      ["ZOO_LOG_LEVEL", "`INFO`", "Log level. `LOG_LEVEL` takes precedence."],
      [
        "ALLOW_ANONYMOUS_LOGIN",
        "`yes`",
        "If `no`, the server does not start without `ZOO_ENABLE_AUTH` and users.",
      ],
      [
        "ALLOW_EMPTY_PASSWORD",
        "none",
        "The newer name of `ALLOW_ANONYMOUS_LOGIN`. If they differ, `no` applies.",
      ],
      ["ZOO_ENABLE_AUTH", "`no`", "Requires clients to authenticate with SASL, if there are users."],
      ["ZOO_SERVER_USERS ZOO_SERVER_PASSWORDS", "none", "The users that clients can authenticate as."],
      ["ZOO_CLIENT_USER ZOO_CLIENT_PASSWORD", "none", "Credentials for `zkCli.sh` in the container."],
      ["ZOO_ENABLE_QUORUM_AUTH", "`no`", "Requires members to authenticate with SASL."],
      [
        "ZOO_QUORUM_SERVER_USERS ZOO_QUORUM_SERVER_PASSWORDS",
        "none",
        "The users that members can authenticate as.",
      ],
      ["ZOO_QUORUM_LEARNER_USER ZOO_QUORUM_LEARNER_PASSWORD", "none", "This member's credentials."],
      ...describeTable({ ...bitnamiSettings, ...bitnamiFlags }),
      ...bitnamiFeatures.flatMap(({ flag, implied, settings }): VariableGroup["rows"] => [
        [
          flag,
          "`no`",
          `Sets ${Object.entries(implied)
            .map(([key, value]) => `\`${key}=${value}\``)
            .join(" and ")}.`,
        ],
        ...describeTable(settings, ` if \`${flag}\` is \`yes\``),
      ]),
    ],
  },
  {
    title: "Automatic scaling",
    introduction:
      "The Helm chart, the Kubernetes manifest and the Compose file set the variables that they need. See " +
      "[Deploying](../deploying.md).",
    rows: [
      [
        "ZABRA_MEMBER_ADDRESS",
        "none",
        "Enables automatic scaling. A template for the `server.N` values, such as " +
          "`zoo{id}:2888:3888;2181`. `{id}` is the server ID, and `{ordinal}` is the ID minus 1. Requires " +
          "either `ZABRA_STATEFULSET` or `ZABRA_REPLICAS_FILE`.",
      ],
      [
        "ZABRA_STATEFULSET",
        "none",
        "The StatefulSet whose `spec.replicas` is the desired number of servers.",
      ],
      [
        "ZABRA_REPLICAS_FILE",
        "none",
        "A file, shared by all servers, that contains the desired number of servers.",
      ],
      [
        "ZABRA_ADOPT_VOLUMES",
        "`false`",
        "If `true`, volumes that were copied from another deployment form an ensemble of their own. " +
          "Otherwise, a server does not start on such volumes. Applies only with `ZABRA_MEMBER_ADDRESS`.",
      ],
      [
        "KUBERNETES_SERVICE_HOST KUBERNETES_SERVICE_PORT",
        "set by Kubernetes",
        "Address of the Kubernetes API server.",
      ],
      ["COMPOSE", "`docker compose`", "The Compose command that `deploy/compose-scale.sh` runs."],
    ],
  },
  {
    title: "Restore job of the Helm chart",
    introduction:
      "Set these variables on a job that you create from the [chart's](../../deploy/chart/README.md) " +
      "restore CronJob. Set only one of `BACKUP`, `DELETE_BACKUP` and `DELETE_HISTORY`. Without any of " +
      "them, the job lists the backups and fails. Paths are relative to the backup volume.",
    rows: [
      ["BACKUP", "none", "The backup to restore."],
      ["ZNODE", "`/`", "The subtree to restore (`--path`)."],
      ["LOGS", "none", "The transaction log directory (`--logs`)."],
      ["SEQUENCE_MAX", "`20000000`", "The value of `--sequence-max`."],
      ["FORCE", "`false`", "If `true`, the job adds `--force`."],
      ["DELETE_BACKUP", "none", "A backup to delete (`--delete-backup`)."],
      [
        "DELETE_HISTORY",
        "none",
        "A backup whose entire ensemble history is to be deleted (`--delete-history`).",
      ],
    ],
  },
  {
    title: "Internal variables",
    introduction: "Zabra's scripts, chart and commands set these variables. Do not set them yourself.",
    rows: [
      [
        "ZABRA_NAMESPACE",
        "the pod's namespace",
        "Namespace in the `kubectl` commands that messages suggest.",
      ],
      ["ZABRA_SCALE_COMMAND", "`kubectl scale`", "The scaling command that messages suggest."],
      ["ZABRA_DELETE_BACKUP_COMMAND", "none", "The command for deleting a backup that messages suggest."],
      ["ZABRA_SIZE_DIR", "none", "Directory in which the chart mounts the size of the release."],
      [
        "ZABRA_IMAGE_FLAGS",
        "none",
        "The image's `-D` options, which the scripts restore if `java.env` overwrites `SERVER_JVMFLAGS`.",
      ],
      ["ZABRA_IMAGE_DEFAULTS", "none", "The image's `-D` options that any other source overrides."],
      [
        "ZABRA_IMAGE_OPTION_VARIABLES",
        "none",
        "Names of more variables from which the server reads JVM options.",
      ],
      ["ZABRA_IMAGE_VARIANT", "none", "Set in the image: `default`, or the name of the variant."],
      ["ZABRA_IMAGE_HANDLED", "none", "Names of the variables that the entry point has applied or reported."],
      [
        "ZABRA_ENV_FILES",
        "none",
        "Directory whose `zookeeper-env.sh` and `java.env` a script has already applied.",
      ],
      ["ZABRA_INHERITED_FLAGS", "none", "`SERVER_JVMFLAGS` and `JVMFLAGS` before a script read those files."],
      [
        "ZABRA_INHERITED_NAMES",
        "none",
        "Names of the variables that were set before a script read those files.",
      ],
      [
        "ZABRA_SCRIPT_DIR",
        "`../bin` relative to `zoo.cfg`",
        "Directory in which the server checks ZooKeeper's scripts for options that would be lost.",
      ],
      [
        "ZABRA_SHELL_PROGRAM",
        "none",
        "The program that the shell imitates: `zkCli.sh` or `zookeeper-shell`.",
      ],
      ["ZABRA_ZKENV", "none", "Path of the `zkEnv.sh` that a script has run."],
      [
        "SERVICE NAMESPACE HOST KEEP HAS_LOGINS",
        "none",
        "Values of the Helm release, for the chart's backup and restore jobs.",
      ],
      ["ZABRA_STAGE", "none", "The active faults of a server that `zabra ensemble` has started."],
    ],
  },
];
