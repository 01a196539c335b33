import { ZabraError } from "../../util/zabraError.ts";
import type { CommandSpec, OptionSpec, ParsedArguments } from "./parser.ts";
import { redactArgument } from "./redactArgument.ts";

type Option<Value, Default = undefined> = OptionSpec<Value> & { readonly default: Default };

function createFlagOption(description: string): Option<boolean, false> {
  return { description, parse: () => true, default: false };
}

function createStringOption(placeholder: string, description: string): Option<string> {
  return { placeholder, description, parse: (value) => value, default: undefined };
}

function throwInvalidValue(name: string, value: string, expected: string): never {
  throw new ZabraError(
    `invalid value ${redactArgument(value) ?? JSON.stringify(value)} for ${name}`,
    `expected ${expected}`,
  );
}

/**
 * Parses `value` as an integer from `min` to `max`. Throws a `ZabraError` that mentions `name` if it is
 * invalid.
 */
export function parseInteger(value: string, name: string, min: number, max: number): number {
  const parsedValue = Number(value);
  if (Number.isInteger(parsedValue) && parsedValue >= min && parsedValue <= max) return parsedValue;
  return throwInvalidValue(
    name,
    value,
    `an integer ${max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`}`,
  );
}

function createIntegerOption(description: string, min: number, max = Infinity): Option<number> {
  return {
    ...createStringOption("<n>", description),
    parse: (value, name) => parseInteger(value, name, min, max),
  };
}

function createPortOption(description: string): Option<number> {
  const parse = (value: string, name: string): number =>
    /^\d{1,5}$/.test(value) && Number(value) <= 65_535
      ? Number(value)
      : throwInvalidValue(name, value, "a port from 1 to 65535, or 0 for any free port");
  return { ...createStringOption("<port>", description), parse };
}

function createChoiceOption<const Value extends string>(
  description: string,
  choices: readonly Value[],
): Option<Value> {
  const parse = (value: string, name: string): Value =>
    choices.find((candidate) => candidate === value) ?? throwInvalidValue(name, value, choices.join(" or "));
  return { ...createStringOption(`<${choices.join("|")}>`, description), parse, choices };
}

function withZkCliStyle<Spec extends OptionSpec>(option: Spec): Spec {
  return { ...option, isZkCliStyle: true };
}

/** Documents a default that the command determines at run time. It does not affect parsing. */
function withDefaultText<Spec extends OptionSpec>(option: Spec, defaultText: string): Spec {
  return { ...option, defaultText };
}

const helpOption = { ...createFlagOption("print this help"), short: "-h" };
const defineOption = createStringOption(
  "<name>=<value>",
  "set a Java-style system property; may be repeated",
);
const jsonOption = createFlagOption("print one JSON object per line");
const yesOption = { ...createFlagOption("do not ask for confirmation"), short: "-y" };
const logDirOption = withDefaultText(
  createStringOption("<dataLogDir>", "transaction log directory, when reading a dataDir"),
  "the dataDir",
);
const firstPortDescription = "client port of the first server; the other servers use consecutive ports";

/** The options of every command that connects to a server as a client. */
export const connectionOptions = {
  server: withZkCliStyle(
    withDefaultText(
      createStringOption("<list>", "servers to connect to, as host:port[,host:port...][/path]"),
      "$ZABRA_CONNECT_STRING or localhost:2181",
    ),
  ),
  timeout: withZkCliStyle({
    ...createIntegerOption("session timeout in ms", 1, 2 ** 31 - 1),
    default: 30_000,
  }),
  readOnly: withZkCliStyle({
    ...createFlagOption("allow connecting to a read-only server that has lost its quorum"),
    short: "-r",
  }),
  tls: withZkCliStyle(createFlagOption("connect over TLS (implied by --ca and --cert)")),
  ca: withZkCliStyle(
    withDefaultText(
      createStringOption("<pem>", "CA certificates for verifying the servers"),
      "Node's default CAs",
    ),
  ),
  cert: withZkCliStyle(createStringOption("<pem>", "client certificate; requires --key")),
  key: withZkCliStyle(createStringOption("<pem>", "private key of the client certificate")),
  auth: withZkCliStyle(
    createStringOption("<scheme:text>", "credentials, such as digest:bob:secret; may be repeated"),
  ),
  authFile: withZkCliStyle(
    createStringOption(
      "<file>",
      "read credentials from a file, one per line, so that they do not appear in ps output",
    ),
  ),
  kerberos: withZkCliStyle(createFlagOption("authenticate with Kerberos, using the tickets from kinit")),
  principal: withZkCliStyle(
    withDefaultText(
      createStringOption("<name>", "Kerberos principal to authenticate as"),
      "chosen by the Kerberos library",
    ),
  ),
  keytab: withZkCliStyle(createStringOption("<file>", "keytab for --principal")),
  serverPrincipal: withZkCliStyle(
    withDefaultText(
      createStringOption("<name>", "Kerberos principal of the servers; may contain _HOST"),
      "zookeeper/<host>",
    ),
  ),
  clientConfiguration: withZkCliStyle(
    createStringOption("<file>", "zkCli-compatible client properties file"),
  ),
  define: { ...defineOption, description: "set a client property, such as zookeeper.client.secure" },
};

export type ConnectionOptionSpecs = typeof connectionOptions;

/** The options of `zabra ls`, `zabra get` and the other commands that run one operation on znodes. */
const znodeOptions = {
  json: jsonOption,
  ...connectionOptions,
  // The timeout also limits the wait for a server that does not respond.
  timeout: { ...connectionOptions.timeout, default: 10_000 },
  // Omit the alias -r, which users expect to mean "recursive".
  readOnly: withZkCliStyle(createFlagOption(connectionOptions.readOnly.description)),
  help: helpOption,
};

/** The connection options that apply to an AdminServer. They are copies, so the help lists only these. */
const adminClientOptions = {
  tls: { ...connectionOptions.tls },
  ca: { ...connectionOptions.ca },
  cert: { ...connectionOptions.cert },
  key: { ...connectionOptions.key },
  auth: { ...connectionOptions.auth },
  authFile: { ...connectionOptions.authFile },
  clientConfiguration: { ...connectionOptions.clientConfiguration },
  define: { ...connectionOptions.define },
};

const znodeArgument = { "<path>": "the path of the znode" };
const subtreeArgument = { "[path]": "the root of the subtree (default: /)" };
const valueFileOption = { ...createStringOption("<file>", "read the value from this file"), short: "-f" };
const aclOption = {
  ...createStringOption("<acl>", "comma-separated scheme:id:permissions entries"),
  default: "world:anyone:cdrwa",
};
const ifVersionOption = {
  ...createStringOption("<n>", "fail unless the znode has this dataVersion"),
  // An empty value, as from an unset variable, must not count as version 0.
  parse: (value: string, name: string): number =>
    /^\d+$/.test(value)
      ? parseInteger(value, name, 0, 2 ** 31 - 1)
      : throwInvalidValue(name, value, "a version, such as 0"),
  short: "-v",
  defaultText: "any version",
};

/** The options that select a subtree and a point in time from a backup. */
const selectionOptions = {
  path: { ...createStringOption("<znode>", "include only this znode and its descendants"), default: "/" },
  time: withDefaultText(
    createStringOption(
      "<time>",
      "use the state at this local time, such as 2030-05-01T14:30:00 (append Z for UTC); " +
        "a time before the transaction logs is an error, and a time after the data selects the latest " +
        "state with a warning",
    ),
    "the latest state",
  ),
  zxid: withDefaultText(
    createStringOption("<zxid>", "use the state after this transaction, such as 0x100000a3f"),
    "the latest state",
  ),
  logs: logDirOption,
};

const maxSequenceSkipsOption = {
  ...createStringOption(
    "<n>",
    "maximum total increase of the sequence counters; each increment creates and deletes a child znode",
  ),
  default: "1000000",
};

/** The default command: `zabra` without a subcommand runs a server. */
export const serverCommand = {
  summary: "A server compatible with Apache ZooKeeper 3.9",
  arguments: {
    "[config...]":
      "the path of a zoo.cfg, or <port> <dataDir> [tickTime] [maxClientCnxns] (default: " +
      "a standalone server for local development)",
  },
  options: {
    port: withDefaultText(
      createStringOption("<n>", "client port, or 0 for any free port"),
      "clientPort, or 2181 without a zoo.cfg",
    ),
    host: withDefaultText(
      createStringOption("<address>", "address to listen on for clients"),
      "clientPortAddress, or 127.0.0.1 without a zoo.cfg",
    ),
    dataDir: withDefaultText(
      createStringOption("<directory>", "directory for snapshots and transaction logs"),
      "dataDir, or ./zabra-data without a zoo.cfg",
    ),
    memory: createFlagOption("keep data in memory only; all data is lost when the server stops"),
    checkConfig: createFlagOption(
      "run the startup checks without loading the data, and exit with code 0 if they pass, " +
        "or with the code that startup would fail with",
    ),
    compare: createStringOption(
      "<pid>",
      "like --check-config, but also fail if the Apache ZooKeeper process with this PID has different " +
        "security settings or limits",
    ),
    compareCharset: createStringOption(
      "<name>",
      'JVM charset for --compare to assume if it cannot be detected, or "ignore" if all credentials ' +
        "are ASCII",
    ),
    printConfig: createFlagOption("print the effective settings with their sources, and exit"),
    logLevel: withDefaultText(
      {
        ...createStringOption("<level>", "trace, debug, info, warn, error, fatal or silent"),
        choices: ["trace", "debug", "info", "warn", "error", "fatal", "silent"],
      },
      "the configured level, or info",
    ),
    logFormat: withDefaultText(
      {
        ...createStringOption("<format>", "json, text, or apache (the format of zookeeper.log)"),
        choices: ["json", "text", "apache"],
      },
      "the configured format, or text on a terminal and json elsewhere",
    ),
    define: defineOption,
    version: createFlagOption("print the version"),
    help: helpOption,
  },
} satisfies CommandSpec;

/** The commands of `zabra`. The parser and the help both use this table. See also helpTopics.ts. */
export const commands = {
  ensemble: {
    summary: "Run a local ensemble until interrupted",
    arguments: { "[size]": "the number of servers, from 2 to 99 (default: 3)" },
    options: {
      port: { ...createIntegerOption(firstPortDescription, 1, 60_000), default: 2181 },
      consolePort: withDefaultText(
        createIntegerOption("console port of the first server", 1, 65_000),
        "the first free port from 8080",
      ),
      dataDir: {
        ...createStringOption("<directory>", "parent directory for the servers' data directories"),
        default: "zabra-ensemble",
      },
      define: defineOption,
      help: helpOption,
    },
  },
  dev: {
    summary: "Run an in-memory test server with fault injection",
    options: {
      servers: withDefaultText(createIntegerOption("number of servers, from 1 to 9", 1, 9), "1"),
      port: withDefaultText(
        createIntegerOption(firstPortDescription, 0, 65_535),
        "a free port for each server",
      ),
      controlPort: withDefaultText(
        createIntegerOption("port of the HTTP control API", 0, 65_535),
        "a free port",
      ),
      clock: withDefaultText(
        createChoiceOption("clock to use; a virtual clock must be advanced manually", ["real", "virtual"]),
        "real",
      ),
      chaos: createStringOption("<seed>", "inject random faults; the same seed reproduces the same faults"),
      host: withDefaultText(
        createStringOption("<address>", "address to listen on; non-loopback addresses require --token"),
        "127.0.0.1",
      ),
      token: createStringOption(
        "<text>",
        "require the header Authorization: Bearer <text> in control requests",
      ),
      managed: { ...createFlagOption("run servers on behalf of the Java library"), isHidden: true },
      define: { ...defineOption, description: "set a zoo.cfg setting on every server; may be repeated" },
      help: helpOption,
    },
  },
  bench: {
    summary: "Measure the throughput and latency of a running server",
    arguments: {
      "[works...]": "the workloads to run, in order (default: get set create mix multi)",
    },
    options: {
      server: {
        ...createStringOption("<list>", "servers to measure, as host:port[,host:port...][/path]"),
        default: "127.0.0.1:2181",
      },
      connections: {
        ...createIntegerOption(
          "number of sessions; must not exceed the servers' maxClientCnxns limit",
          1,
          20_000,
        ),
        default: 50,
      },
      outstanding: { ...createIntegerOption("requests in flight per session", 1, 10_000), default: 16 },
      seconds: { ...createIntegerOption("duration of each workload in seconds", 1, 86_400), default: 5 },
      warmUp: { ...createIntegerOption("warm-up time for each workload in seconds", 0, 3600), default: 1 },
      bytes: { ...createIntegerOption("size of each znode's data in bytes", 0, 1_000_000), default: 100 },
      json: jsonOption,
      help: helpOption,
    },
  },
  healthcheck: {
    summary: "Check whether a running server is ready",
    arguments: {
      "[config...]":
        "the configuration that the server was started with (default: that of a server without a zoo.cfg)",
    },
    options: {
      live: createFlagOption("check liveness only: succeed if the server responds, even without a leader"),
      host: withDefaultText(
        createStringOption("<address>", "address of the AdminServer"),
        "admin.serverAddress, or 127.0.0.1",
      ),
      port: withDefaultText(createIntegerOption("port of the AdminServer", 1, 65_535), "admin.serverPort"),
      define: defineOption,
      help: helpOption,
    },
  },
  status: {
    summary: "Print the role of a running server, such as Mode: leader",
    arguments: {
      "[zoo.cfg]": "the configuration that the server was started with (default: query --server)",
    },
    options: {
      all: { ...createFlagOption("print a table of all members of the ensemble"), short: "-a" },
      json: createFlagOption("print one JSON object for each member of the ensemble"),
      ...connectionOptions,
      timeout: { ...connectionOptions.timeout, default: 5000 },
      define: defineOption,
      help: helpOption,
    },
  },
  sessions: {
    summary: "List the sessions of an ensemble with their addresses and ephemeral znodes",
    syntax: "strict",
    arguments: { "[path]": "list only the ephemeral znodes in this subtree, and their owners" },
    options: {
      from: {
        ...createStringOption("<urls>", "comma-separated AdminServer URLs of the members"),
        default: "http://127.0.0.1:8080",
      },
      json: jsonOption,
      ...adminClientOptions,
      help: helpOption,
    },
  },
  txnlog: {
    summary: "Print transaction logs",
    arguments: { "<files...>": "log files from a version-2 directory" },
    options: { json: jsonOption, help: helpOption },
  },
  snapshot: {
    summary: "Print snapshots, or their largest subtrees",
    arguments: { "<files...>": "snapshot files from a version-2 directory" },
    options: {
      du: createFlagOption("list the largest subtrees with their bytes and znodes"),
      path: { ...createStringOption("<path>", "with --du, the subtree to measure"), defaultText: "/" },
      depth: { ...createIntegerOption("with --du, the number of levels to list", 1), defaultText: "10" },
      count: { ...createIntegerOption("with --du, the number of subtrees to list", 1), defaultText: "20" },
      json: jsonOption,
      help: helpOption,
    },
  },
  purge: {
    summary: "Delete old snapshots and transaction logs, even while a server is running",
    arguments: {
      "<dataLogDir>": "the transaction log directory, as in zoo.cfg",
      "[dataDir]": "the snapshot directory (default: dataLogDir)",
    },
    options: {
      n: {
        ...createIntegerOption("number of snapshots to keep with their logs, at least 3 (required)", 3, 1e9),
        defaultText: null,
      },
      help: helpOption,
    },
  },
  observe: {
    summary: "Follow a running ensemble as an unlisted observer, and compare the data",
    syntax: "strict",
    arguments: {
      "[servers]": "client addresses of all members, as host:port[,host:port...] (required)",
    },
    options: {
      dataDir: {
        ...createStringOption("<directory>", "directory for the observer's copy of the data"),
        default: "zabra-observe",
      },
      port: withDefaultText(createPortOption("port for read-only clients"), "2181 or the next free port"),
      adminPort: withDefaultText(
        createPortOption("port for the console, admin commands and /metrics"),
        "8080 or the next free port",
      ),
      host: {
        ...createStringOption(
          "<address>",
          "address to listen on; use 0.0.0.0 to let other hosts scrape /metrics, in which case reading " +
            "znodes requires the credentials in <data-dir>/login",
        ),
        default: "127.0.0.1",
      },
      for: withDefaultText(
        createStringOption("<duration>", "stop after this duration, such as 90s, 30m, 8h or 7d"),
        "run until stopped",
      ),
      maxSnapshot: {
        ...createStringOption(
          "<size>",
          "exit if the leader's snapshot or the spooled backlog exceeds this size",
        ),
        default: "1g",
      },
      id: withDefaultText(
        createStringOption("<n>", "server ID of the observer; must be higher than all voter IDs"),
        "the highest usable ID up to 254, or else the highest member ID plus 1",
      ),
      config: createStringOption(
        "<file>",
        "file with zoo.cfg settings for quorum TLS, quorum authentication and observerMasterPort",
      ),
      adminServers: withDefaultText(
        createStringOption("<urls>", 'comma-separated AdminServer URLs of the voters, or "none"'),
        "port 8080 on each voter whose client port is 2181",
      ),
      ...connectionOptions,
      server: withZkCliStyle(
        withDefaultText(
          createStringOption(
            "<id=host:port:port>",
            "an ensemble member, such as 1=zk1:2888:3888; repeat for each member if the servers do not " +
              "report their member list",
          ),
          "the members that the servers report",
        ),
      ),
      watchParent: { ...createFlagOption("run the watchdog process"), isHidden: true },
      help: helpOption,
    },
  },
  console: {
    summary: "Serve a web console for existing Zabra or Apache ZooKeeper ensembles",
    arguments: {
      "[ensembles...]":
        "host:port[,host:port...][/path] for each ensemble (default: $ZABRA_CONNECT_STRING or localhost:2181)",
    },
    options: {
      port: withDefaultText(createPortOption("port to listen on"), "a free port"),
      read: createFlagOption("reject all writes (implied by --read-only)"),
      for: withDefaultText(
        createStringOption("<ensemble>", "apply subsequent options only to this ensemble"),
        "options apply to all ensembles",
      ),
      ...connectionOptions,
      // Use a shorter session timeout, because the browser client fails over only after two thirds of the
      // timeout.
      timeout: { ...connectionOptions.timeout, default: 10_000 },
      help: helpOption,
    },
  },
  backup: {
    summary: "Take and verify a backup, and list or delete old backups",
    syntax: "strict",
    arguments: { "<directory>": "the destination directory, as in zabra backup /backups" },
    options: {
      from: {
        ...createStringOption(
          "<source>",
          "comma-separated AdminServer URLs to try in order, or a local dataDir; only a dataDir backup " +
            "supports point-in-time restores",
        ),
        default: "http://127.0.0.1:8080",
      },
      logs: logDirOption,
      gzip: createFlagOption("compress the snapshots"),
      keep: withDefaultText(
        createIntegerOption(
          "keep the n most recent valid backups of the current ensemble history, and delete older ones",
          1,
        ),
        "keep all backups, unless --keep-days is set",
      ),
      keepDays: withDefaultText(
        createIntegerOption("keep backups from the last n days, in addition to those retained by --keep", 1),
        "keep all backups, unless --keep is set",
      ),
      every: withDefaultText(
        createStringOption(
          "<duration>",
          "run repeatedly at this interval, such as 30m, 1h or 1d, until stopped",
        ),
        "run once",
      ),
      quiet: {
        ...createFlagOption("print only warnings and errors, for example in a cron job"),
        short: "-q",
      },
      list: createFlagOption("list backups, grouped by ensemble history, and exit"),
      deleteHistory: createStringOption(
        "<backup>",
        "delete all backups in the same ensemble history as <backup>, and exit",
      ),
      deleteBackup: createStringOption("<backup>", "delete the specified backup and exit"),
      force: createFlagOption(
        "allow deleting the last valid backup of an ensemble history, or a history that has not been " +
          "restored",
      ),
      ...adminClientOptions,
      help: helpOption,
    },
  },
  restore: {
    summary: "Restore all znodes or a subtree from a backup, optionally to a point in time",
    syntax: "strict",
    arguments: {
      "<backup>": "a backup, a directory of backups, a snapshot file, a dataDir, or an AdminServer URL",
    },
    options: {
      ...selectionOptions,
      yes: {
        ...yesOption,
        description:
          "do not ask for confirmation; fail if the source is incomplete, corrupt or ends before --time",
      },
      force: createFlagOption(
        "restore even if the source is empty, incomplete, corrupt or ends before --time, if it is readable",
      ),
      sequenceMax: maxSequenceSkipsOption,
      ...connectionOptions,
      help: helpOption,
    },
  },
  export: {
    summary: "Export znodes as JSON Lines, for review and version control",
    syntax: "strict",
    arguments: {
      "[source]":
        "an AdminServer URL, or any source that zabra restore accepts (default: the client port of --server)",
    },
    options: {
      ...selectionOptions,
      stable: createFlagOption("for version control: write a JSON array with only paths, data and ACLs"),
      output: {
        ...createStringOption("<file>", "write to this file atomically"),
        short: "-o",
        defaultText: "standard output",
      },
      ...connectionOptions,
      help: helpOption,
    },
  },
  import: {
    summary: "Import znodes from a JSON Lines file",
    syntax: "strict",
    arguments: {
      "<file>": "a file in the format of zabra export, optionally gzipped, or - for standard input",
    },
    options: {
      dryRun: createFlagOption("print a diff of the data and ACLs, and change nothing"),
      prune: createFlagOption("below the znodes in the file, delete those that it lacks; needs a JSON array"),
      yes: yesOption,
      sequenceMax: maxSequenceSkipsOption,
      ...connectionOptions,
      help: helpOption,
    },
  },
  doctor: {
    summary: "Diagnose a server's files, configuration or ensemble",
    syntax: "strict",
    arguments: {
      "[target]": "a zoo.cfg, a dataDir, or host:port[,host:port...] (required unless --server is set)",
    },
    options: {
      logs: logDirOption,
      json: createFlagOption("print one JSON object"),
      repair: createFlagOption(
        "fix problems that prevent startup, after reporting any data loss, asking for confirmation and " +
          "backing up each affected file",
      ),
      yes: yesOption,
      ...connectionOptions,
      server: withZkCliStyle(createStringOption("<list>", "servers to check if there is no target")),
      help: helpOption,
    },
  },
  shell: {
    summary: "Read and modify znodes using zkCli commands",
    syntax: "zkCli",
    arguments: { "[command...]": "one command to run (default: read commands from standard input)" },
    options: {
      ...connectionOptions,
      json: withZkCliStyle(createFlagOption("print each result as one line of JSON")),
      waitforconnection: withZkCliStyle(
        createFlagOption("wait for the connection before running any command"),
      ),
      help: withZkCliStyle({
        ...helpOption,
        description: 'print this help; run "help" inside the shell to list its commands',
      }),
    },
  },
  ls: {
    summary: "List the children of a znode",
    arguments: { "[path]": "the path of the znode (default: /)" },
    options: {
      recursive: { ...createFlagOption("list the full paths of all descendants"), short: "-R" },
      long: { ...createFlagOption("add owners, sizes and times, and sort by sequence number"), short: "-l" },
      ...znodeOptions,
    },
  },
  get: { summary: "Print the value of a znode", arguments: znodeArgument, options: znodeOptions },
  set: {
    summary: "Replace the value of a znode",
    arguments: {
      ...znodeArgument,
      "[value]": "the new value, or - for standard input",
    },
    options: {
      file: valueFileOption,
      ifVersion: ifVersionOption,
      create: createFlagOption("create the znode and its parents if they do not exist"),
      acl: { ...aclOption, description: "with --create, the ACL of the new znodes" },
      ...znodeOptions,
    },
  },
  create: {
    summary: "Create a znode and print its path",
    arguments: {
      ...znodeArgument,
      "[value]": "the value, or - for standard input (default: an empty value)",
    },
    options: {
      file: valueFileOption,
      parents: {
        ...createFlagOption("create missing parents, with empty values and the same ACL"),
        short: "-p",
      },
      sequential: { ...createFlagOption("append a sequence number to the name"), short: "-s" },
      acl: aclOption,
      ephemeral: { ...createFlagOption("rejected with an explanation"), short: "-e", isHidden: true },
      ...znodeOptions,
    },
  },
  delete: {
    summary: "Delete a znode or a subtree",
    arguments: znodeArgument,
    options: {
      recursive: { ...createFlagOption("also delete all descendants"), short: "-r" },
      force: { ...createFlagOption("succeed if the znode does not exist"), short: "-f" },
      ifVersion: ifVersionOption,
      ...znodeOptions,
    },
  },
  stat: { summary: "Print the metadata of a znode", arguments: znodeArgument, options: znodeOptions },
  tree: {
    summary: "Print a subtree",
    arguments: subtreeArgument,
    options: {
      depth: { ...createIntegerOption("number of levels to print", 1, 1e9), short: "-L", defaultText: "all" },
      ...znodeOptions,
    },
  },
  du: {
    summary: "List the largest subtrees with their bytes and znodes",
    arguments: subtreeArgument,
    options: {
      depth: { ...createIntegerOption("number of levels to list", 1, 1e9), short: "-L", defaultText: "10" },
      count: { ...createIntegerOption("number of subtrees to list", 1, 1e9), short: "-n", defaultText: "20" },
      ...znodeOptions,
    },
  },
  watch: {
    summary: "Print the changes in a subtree until interrupted",
    arguments: { "<path>": "the root of the subtree, which does not need to exist" },
    options: {
      count: {
        ...createIntegerOption("exit after this many events", 1),
        short: "-n",
        defaultText: "no limit",
      },
      ...znodeOptions,
    },
  },
  "get-acl": { summary: "Print the ACL of a znode", arguments: znodeArgument, options: znodeOptions },
  "set-acl": {
    summary: "Replace the ACL of a znode",
    arguments: { ...znodeArgument, "<acl>": aclOption.description },
    options: {
      ifVersion: { ...ifVersionOption, description: "fail unless the znode has this aclVersion" },
      ...znodeOptions,
    },
  },
  lock: {
    summary: "Run a command while holding a lock",
    arguments: {
      "<path>": "the znode of the lock, which is created if necessary",
      "-- <command...>": "the program to run, and its arguments",
    },
    options: {
      ...connectionOptions,
      timeout: {
        ...connectionOptions.timeout,
        description: "session timeout in ms; limits neither the wait for the lock nor the command",
      },
      readOnly: { ...createFlagOption("rejected with an explanation"), isHidden: true },
      help: helpOption,
    },
  },
  completion: {
    summary: "Print a tab completion script for bash, zsh or fish",
    arguments: { "<shell>": "bash, zsh or fish" },
    options: {
      query: { ...createFlagOption("complete the command line on standard input"), isHidden: true },
      help: helpOption,
    },
  },
  help: {
    summary: "Print the help of a command",
    arguments: { "[command]": "the name of a command (default: list all commands)" },
    options: { help: helpOption },
  },
  version: { summary: "Print the version", options: { help: helpOption } },
} satisfies Readonly<Record<string, CommandSpec>>;

export type CommandName = keyof typeof commands;

/** The parsed arguments of a command. */
export type ArgumentsOf<Name extends CommandName> = ParsedArguments<(typeof commands)[Name]["options"]>;
