import type { CommandName } from "./commandTable.ts";

export type HelpRow = readonly [term: string, description: string];

/** The parts of a command's help that the parser does not need. */
export interface HelpTopic {
  /** Paragraphs that follow the summary. */
  readonly notes?: readonly string[];
  /** The values that a positional argument accepts. */
  readonly values?: { readonly title: string; readonly rows: readonly HelpRow[] };
  readonly examples: readonly (readonly [purpose: string, commandLine: string])[];
  /** The most useful variables. docs/reference/cli.md lists all of them. */
  readonly environment?: readonly HelpRow[];
  readonly exitCodes: Readonly<Record<number, string>>;
}

export const groupTitles = {
  develop: "Develop and test",
  znodes: "Browse and edit znodes",
  backups: "Back up and restore",
  monitor: "Monitor and measure",
  maintain: "Troubleshoot and maintain",
  general: "Get help",
} as const;

const invalidArguments = "invalid arguments";
const invalidInput = "invalid arguments, or an unusable file or directory";
const stoppedOnRequest = "stopped on request";

const clientFlagsVariable: HelpRow = ["CLIENT_JVMFLAGS", "client properties as -D options, as for zkCli.sh"];
const clientEnvironment: readonly HelpRow[] = [
  ["ZABRA_CONNECT_STRING", "default for --server"],
  clientFlagsVariable,
];

const znodeExitCodes = {
  0: "success",
  1: "any other error",
  2: invalidInput,
  30: "the znode does not exist",
  34: "permission denied, or authentication failed",
  35: "no server is available",
  129: "interrupted by SIGHUP",
  130: "interrupted by SIGINT",
  143: "interrupted by SIGTERM",
};
const subtreeExitCodes = {
  ...znodeExitCodes,
  34: "permission denied for all or part of the subtree, or authentication failed",
};
const versionExitCode = { 33: "the znode has another version" };
const writeExitCode = {
  36: "a write got no response or was interrupted, and may or may not have been applied",
};

const inspectionExitCodes = {
  0: "all files were read",
  1: "a file is unreadable or corrupt",
  2: invalidArguments,
};

/** The help topic of `zabra` without a command. */
export const serverTopic: HelpTopic = {
  notes: [
    "Without a command, zabra runs a server in the foreground. Options override the settings in zoo.cfg. " +
      "The server also reads the -D options in the files zookeeper-env.sh and java.env next to zoo.cfg.",
  ],
  examples: [
    ["Listen on 127.0.0.1:2181 and store the data in ./zabra-data", "zabra"],
    ["Listen on any free port and keep the data in memory", "zabra --port 0 --memory"],
    ["Use a ZooKeeper configuration and set a system property", "zabra zoo.cfg -Djute.maxbuffer=4194304"],
    ["Validate a configuration without starting a server", "zabra --check-config zoo.cfg"],
  ],
  environment: [
    ["LOG_LEVEL", "log level, unless --log-level or -Dzookeeper.log.level is set"],
    ["ZABRA_LOG_FORMAT", "log format, unless --log-format or log.format is set"],
    ["SERVER_JVMFLAGS", "-D and -Xmx options, as for zkServer.sh"],
    ["JVMFLAGS", "like SERVER_JVMFLAGS, and takes precedence over it"],
  ],
  exitCodes: {
    0: "graceful shutdown, or the configuration passed the checks",
    1: "any other error, such as a client port that is in use",
    2: "invalid arguments or configuration",
    3: "cannot use the data directory",
    10: "cannot write a snapshot",
    14: "cannot listen on the election port",
    20: "cannot write the transaction log",
    21: "corrupt or missing data",
    130: "a second SIGINT interrupted the shutdown",
    143: "a second SIGTERM interrupted the shutdown",
  },
};

/** The help topic of each command. Within a group, the help lists the commands in this order. */
export const commandTopics: Readonly<
  Record<CommandName, HelpTopic & { readonly group: keyof typeof groupTitles }>
> = {
  ensemble: {
    group: "develop",
    notes: [
      "Each server runs in its own process and has its own web console. The command prints the connect " +
        "string and a table of the servers' roles. Press Ctrl-C to stop all servers; their data remains.",
    ],
    examples: [
      ["Run three servers on ports 2181 to 2183", "zabra ensemble"],
      ["Run five servers on ports 2191 to 2195", "zabra ensemble 5 --port 2191 --data-dir five-servers"],
    ],
    exitCodes: {
      0: stoppedOnRequest,
      1: "a port is unavailable, or all servers have exited",
      2: invalidArguments,
    },
  },
  dev: {
    group: "develop",
    notes: [
      "When the server accepts writes, the command prints its addresses as one line of JSON. It runs until " +
        "it receives a signal or, if standard input is a pipe, until the pipe closes.",
    ],
    examples: [
      ["Run one server on a free port", "zabra dev"],
      ["Run three servers and inject reproducible random faults", "zabra dev --servers 3 --chaos 42"],
    ],
    exitCodes: { 0: stoppedOnRequest, 1: "the server could not start", 2: "invalid arguments or settings" },
  },
  ls: {
    group: "znodes",
    notes: ["The command prints one name per line, sorted."],
    examples: [
      ["List the top-level znodes", "zabra ls /"],
      ["List every path below a znode on another server", "zabra ls -R /app --server zk1:2181"],
      ["List the holder of a lock, and then its waiters", "zabra ls -l /locks/nightly"],
    ],
    environment: clientEnvironment,
    exitCodes: subtreeExitCodes,
  },
  get: {
    group: "znodes",
    notes: [
      "The command writes the exact bytes to a pipe or file, and adds no newline. On a terminal, it " +
        "escapes control characters and shows binary data as a hex dump.",
    ],
    examples: [
      ["Print a value", "zabra get /app/config"],
      ["Print the value and the metadata as JSON", "zabra get /app/config --json"],
    ],
    environment: clientEnvironment,
    exitCodes: znodeExitCodes,
  },
  set: {
    group: "znodes",
    notes: ["Put -- before a value that starts with a dash."],
    examples: [
      ["Replace a value", "zabra set /app/config timeout=30"],
      ["Create a znode or replace its value", "zabra set --create /app/config timeout=30"],
      ["Write a file unless the znode has changed", "zabra set /app/config --file app.json --if-version 3"],
    ],
    environment: clientEnvironment,
    exitCodes: { ...znodeExitCodes, ...versionExitCode, ...writeExitCode },
  },
  create: {
    group: "znodes",
    notes: [
      "Put -- before a value that starts with a dash. To create an ephemeral, container or TTL znode, " +
        "use zabra shell.",
    ],
    examples: [
      ["Create a znode and its parents", "zabra create -p /app/config timeout=30"],
      ["Create a sequential znode from a file", "zabra create -s /app/job- --file job.json"],
    ],
    environment: clientEnvironment,
    exitCodes: {
      ...znodeExitCodes,
      30: "the parent znode does not exist",
      31: "the znode already exists",
      ...writeExitCode,
    },
  },
  delete: {
    group: "znodes",
    notes: [
      "A recursive delete is not atomic. It stops at the first error and reports how many znodes it " +
        "deleted. It rejects the root and the server's own znodes.",
    ],
    examples: [
      ["Delete a znode", "zabra delete /app/config"],
      ["Delete a subtree", "zabra delete -r /app"],
      ["Delete a znode if it exists", "zabra delete -f /app/config"],
    ],
    environment: clientEnvironment,
    exitCodes: { ...znodeExitCodes, 32: "the znode has children", ...versionExitCode, ...writeExitCode },
  },
  stat: {
    group: "znodes",
    examples: [["Print the versions, timestamps and sizes of a znode", "zabra stat /app/config"]],
    environment: clientEnvironment,
    exitCodes: znodeExitCodes,
  },
  tree: {
    group: "znodes",
    examples: [["Print the first two levels", "zabra tree -L 2"]],
    environment: clientEnvironment,
    exitCodes: subtreeExitCodes,
  },
  du: {
    group: "znodes",
    examples: [["List the five largest subtrees", "zabra du -n 5"]],
    environment: clientEnvironment,
    exitCodes: subtreeExitCodes,
  },
  watch: {
    group: "znodes",
    notes: [
      "Each line has an event (created, changed, deleted or missed) and a path. The command reconnects " +
        "after a lost connection or an expired session, and prints missed if changes may have gone " +
        "unreported.",
    ],
    examples: [
      ["Print the changes in a subtree", "zabra watch /app"],
      ["Wait for one change", "zabra watch /app --count 1"],
    ],
    environment: clientEnvironment,
    exitCodes: {
      0: "stopped on request, after --count events, or because the reader of the output has exited",
      1: znodeExitCodes[1],
      2: invalidInput,
      34: znodeExitCodes[34],
      35: "no server is available at startup",
    },
  },
  "get-acl": {
    group: "znodes",
    examples: [["Print an ACL in the format that set-acl takes", "zabra get-acl /app/config"]],
    environment: clientEnvironment,
    exitCodes: znodeExitCodes,
  },
  "set-acl": {
    group: "znodes",
    examples: [
      [
        "Let everyone read a znode, and only yourself change it",
        "zabra set-acl /app/config world:anyone:r,auth::cdrwa --auth-file credentials",
      ],
    ],
    environment: clientEnvironment,
    exitCodes: { ...znodeExitCodes, ...versionExitCode, ...writeExitCode },
  },
  lock: {
    group: "znodes",
    notes: [
      "The command starts once the lock is free, with the fencing token in ZABRA_LOCK_TOKEN. The lock is " +
        "held until the command's whole process group has exited. If no quorum responds for a third of " +
        "the session timeout, the group gets SIGTERM, and at half of the timeout SIGKILL.",
      "The exit code is that of the command, except for the codes below.",
    ],
    examples: [["Run a job on one host at a time", "zabra lock /locks/nightly -- ./nightly.sh"]],
    environment: clientEnvironment,
    exitCodes: {
      2: invalidInput,
      37: "the lock was lost or in doubt while the command ran",
      125: "the lock could not be acquired, so the command was not started",
      126: "the command cannot be executed",
      127: "the command was not found",
    },
  },
  shell: {
    group: "znodes",
    notes: [
      "Put the options before the command. As in zkCli.sh, they also accept a single dash, as in -server.",
    ],
    examples: [
      ["Start an interactive shell", "zabra shell"],
      ["Run one command", "zabra shell --server localhost:2181 ls /"],
      ["Print the result as JSON", "zabra shell --json stat /zookeeper"],
    ],
    environment: [
      ...clientEnvironment,
      ["ZABRA_HISTORY", "history file (default: ~/.zabra_history)"],
      ["VISUAL", "editor for the edit command"],
      ["EDITOR", "editor for the edit command if VISUAL is not set"],
      ["NO_COLOR", "disables colors if it is not empty"],
    ],
    exitCodes: {
      0: "the last command succeeded",
      1: "the last command failed, or diff found differences",
      2: "invalid options, or an unusable certificate or credentials file",
      127: "the last command is unknown",
      130: "the last command was interrupted",
    },
  },
  console: {
    group: "znodes",
    notes: [
      "The console listens on 127.0.0.1 and prints its URL. Anyone with that URL can use your credentials.",
    ],
    examples: [
      ["Browse an ensemble", "zabra console localhost:2181,localhost:2182,localhost:2183"],
      ["Browse a server without allowing writes", "zabra console localhost:2181 --read"],
      [
        "Browse two ensembles, and use credentials only for the second",
        "zabra console localhost:2181 localhost:2191 --for localhost:2191 --auth-file credentials",
      ],
    ],
    environment: clientEnvironment,
    exitCodes: {
      0: stoppedOnRequest,
      1: "no server is reachable at startup, or another error occurred",
      2: invalidInput,
    },
  },
  export: {
    group: "znodes",
    notes: [
      "Each line describes one znode: its data (as text or base64), ACL, TTL or container type, quota " +
        "and next sequence number. Lines are ordered deterministically by path. Ephemeral znodes are " +
        "skipped and reported.",
      "Without a source, znodes are read through the client port, so containers and TTL znodes are " +
        "exported as regular znodes.",
    ],
    examples: [
      ["Export a subtree of a running server", "zabra export --path /app --output app.jsonl"],
      ["Print all znodes in a data directory", "zabra export zabra-data"],
    ],
    environment: clientEnvironment,
    exitCodes: { 0: "the export is complete", 1: "the export failed or was interrupted", 2: invalidInput },
  },
  import: {
    group: "znodes",
    notes: [
      "The command reads the whole file, previews the changes, and asks for confirmation. Znodes that " +
        "are not in the file are left unchanged, except with --prune. An existing znode keeps " +
        "its data or ACL if its line omits that field. Versions and timestamps are not imported.",
      "The file can be any sequence of JSON objects, or an array of them. An object can have up to " +
        "64 million characters, " +
        "and a path up to 32,768 levels.",
    ],
    examples: [
      ["Preview the changes and ask for confirmation", "zabra import app.jsonl"],
      ["Import from a script", "zabra import app.jsonl --server localhost:2181 --yes"],
    ],
    environment: clientEnvironment,
    exitCodes: {
      0: "the import is complete, or there was nothing to change",
      1: "the import failed, was interrupted or was not confirmed",
      2: invalidInput,
      22: "--dry-run found differences",
    },
  },
  backup: {
    group: "backups",
    notes: [
      "Each backup is written to a new subdirectory, and its path is printed. If a backup fails, its " +
        "partial files are removed.",
      "The command does not use the client port. The TLS options, --auth and --auth-file apply to the " +
        "AdminServer in --from.",
      "Backups are grouped by ensemble history. A new history begins when an ensemble loses its data " +
        "or is rolled back, or when clients delete every persistent znode. --keep and --keep-days only " +
        "delete backups in the current history, and --delete-history never deletes the history that " +
        "contains the newest backup.",
      "A backup contains every znode. If the directory is new or world-readable, backups are created " +
        "so that other users cannot read them. To share backups with a group, run chmod 750 <directory>.",
    ],
    examples: [
      [
        "Back up a data directory and keep the seven newest backups",
        "zabra backup backups --from zabra-data --keep 7",
      ],
      [
        "Back up through the AdminServer every hour, with superuser credentials",
        "zabra backup backups --from http://localhost:8080 --auth-file credentials --every 1h",
      ],
      ["List the backups", "zabra backup backups --list"],
    ],
    environment: [clientFlagsVariable],
    exitCodes: {
      0: "success; with --every, stopped on request, even if a backup failed",
      1: "the operation failed or was interrupted",
      2: invalidInput,
    },
  },
  restore: {
    group: "backups",
    notes: [
      "The command previews the changes, asks for confirmation, and writes only the differences as " +
        "ordinary transactions. Clients stay connected and their watches fire, zxids never decrease, and " +
        "the ephemeral znodes of live sessions remain. Ephemeral znodes are not restored, and recreated " +
        "znodes get new zxids, timestamps and versions.",
      "If you pass a directory of backups, the command restores the newest backup. If the backups " +
        "belong to multiple ensemble histories, for example after data loss, the command fails and lists " +
        "the candidates.",
    ],
    examples: [
      ["Restore the newest backup", "zabra restore backups"],
      [
        "Restore a subtree to a point in time",
        "zabra restore backups --path /app --time 2030-05-01T14:30:00",
      ],
    ],
    environment: clientEnvironment,
    exitCodes: {
      0: "the restore is complete, or there was nothing to change",
      1: "the restore failed, was interrupted or was not confirmed",
      2: invalidInput,
    },
  },
  status: {
    group: "monitor",
    notes: [
      "Without a zoo.cfg, the command queries the servers that the znode commands use. If there are " +
        "several, each line starts with an address, and the command fails unless all report a role.",
      "With --all or --json, it also queries the other members of the ensemble. If the member list has no " +
        "client ports, it tries the port of the first server on each member's host.",
    ],
    environment: clientEnvironment,
    examples: [
      ["Print the role of the default server", "zabra status"],
      ["Print the role of the server at an address", "zabra status --server localhost:2181"],
      ["Print the role of the server that uses this configuration", "zabra status zoo.cfg"],
      ["Print the role, version and last zxid of every member", "zabra status --all"],
    ],
    exitCodes: {
      0: "the server reported its role, which can be read-only",
      1: "the server does not respond or is not serving requests, or the configuration is invalid",
      2: invalidArguments,
    },
  },
  sessions: {
    group: "monitor",
    notes: [
      "Each member knows only the addresses of its own clients. For voters that are not in --from, the " +
        "command tries the same port on their hosts, without credentials, and warns if that fails.",
      "Zabra omits protected paths unless you pass the superuser's credentials.",
    ],
    environment: [clientFlagsVariable],
    examples: [
      ["List all sessions", "zabra sessions"],
      [
        "List the holder of a lock, and then its waiters",
        "zabra sessions /locks/nightly --from http://zk1:8080",
      ],
    ],
    exitCodes: { 0: "success", 1: "a server in --from did not respond", 2: invalidInput },
  },
  healthcheck: {
    group: "monitor",
    notes: [
      "The command queries /readyz on the AdminServer, or /livez with --live, and prints the reasons if the " +
        "check fails. The server must respond within one second. A server in read-only mode or without " +
        "any client port is reported as not ready, although /readyz returns 200.",
      "Without --port, the command queries the client port instead if the AdminServer is disabled or has " +
        "no fixed port. The port is not fixed if admin.serverPort is 0, or if it is not set and the " +
        "console is enabled, as it is by default without a zoo.cfg. In these cases, --host requires " +
        "--port. The client port does not show whether writes would succeed.",
    ],
    examples: [
      ["Check whether the server is ready", "zabra healthcheck zoo.cfg"],
      ["Check whether the server on AdminServer port 8080 responds", "zabra healthcheck --live --port 8080"],
    ],
    exitCodes: { 0: "the check passed", 1: "the check failed", 2: "invalid arguments or configuration" },
  },
  observe: {
    group: "monitor",
    notes: [
      "The observer never writes to the ensemble and requires no changes to its configuration. It " +
        "compares znodes and ACLs with each member listed in [servers].",
      "Run this command on a server, not on a laptop. If the machine sleeps during a snapshot " +
        "transfer, the leader queues writes for it and can run out of memory.",
    ],
    examples: [
      [
        "Follow an ensemble for eight hours",
        "zabra observe localhost:2181,localhost:2182,localhost:2183 --for 8h",
      ],
    ],
    environment: [clientFlagsVariable],
    exitCodes: {
      0: "no differences found",
      1: "an error occurred, or the verification is incomplete",
      2: "invalid arguments or configuration",
      22: "differences found",
    },
  },
  bench: {
    group: "monitor",
    notes: [
      "The server can be Zabra or Apache ZooKeeper. The command creates its znodes under a new parent " +
        "znode, and deletes them afterward.",
    ],
    values: {
      title: "Workloads",
      rows: [
        ["get", "getData on one znode per connection"],
        ["exists", "exists on one znode per connection"],
        ["children", "getChildren on the parent of all connections' znodes"],
        ["set", "setData on one znode per connection"],
        ["create", "sequential creates under one parent per connection"],
        ["mix", "nine reads for every write"],
        ["multi", "multi transactions with ten writes each"],
      ],
    },
    examples: [
      ["Run the default workloads", "zabra bench --server localhost:2181"],
      ["Measure the latency of single writes", "zabra bench set --connections 1 --outstanding 1"],
    ],
    exitCodes: {
      0: "the benchmark finished or was stopped on request",
      1: "a connection or a request failed",
      2: invalidArguments,
    },
  },
  doctor: {
    group: "maintain",
    notes: [
      "The command reports each problem with the safest next step. Without --repair, it is read-only and " +
        "safe to use while the server is running. It checks the data with the server's own recovery code, " +
        "and supports data directories from Apache ZooKeeper 3.4 to 3.10.",
    ],
    values: {
      title: "Targets",
      rows: [
        ["zoo.cfg", "checks the configuration, certificates, ports, members and data (most thorough)"],
        ["dataDir", "checks only the data"],
        ["host:port", "checks that running servers form one ensemble with equal settings"],
      ],
    },
    examples: [
      ["Find out why a server does not start", "zabra doctor zoo.cfg"],
      ["Check a running ensemble", "zabra doctor localhost:2181,localhost:2182,localhost:2183"],
      ["Repair the data directory of a stopped server", "zabra doctor zabra-data --repair"],
    ],
    environment: [clientFlagsVariable],
    exitCodes: {
      0: "no action is required",
      1: "action is required, or the check failed",
      2: invalidArguments,
    },
  },
  txnlog: {
    group: "maintain",
    examples: [["Print all transactions in a data directory", "zabra txnlog zabra-data/version-2/log.*"]],
    exitCodes: inspectionExitCodes,
  },
  snapshot: {
    group: "maintain",
    examples: [
      ["Print a snapshot as JSON Lines", "zabra snapshot --json zabra-data/version-2/snapshot.0"],
      ["List the largest subtrees", "zabra snapshot --du zabra-data/version-2/snapshot.0"],
    ],
    exitCodes: inspectionExitCodes,
  },
  purge: {
    group: "maintain",
    notes: [
      "The command verifies the format and checksums of the newest snapshot, and then of older snapshots " +
        "until one passes. Those that fail do not count toward -n. If none passes, nothing is deleted. The " +
        "remaining snapshots are not read in full, so a corrupt older snapshot can count toward -n.",
    ],
    examples: [["Keep the three newest snapshots and their logs", "zabra purge zabra-data -n 3"]],
    exitCodes: {
      0: "success, even if there was nothing to delete",
      1: "a directory is not a data directory, or the purge failed",
      2: invalidArguments,
    },
  },
  help: {
    group: "general",
    examples: [["Print the options and examples of a command", "zabra help create"]],
    exitCodes: { 0: "success", 2: "unknown command" },
  },
  completion: {
    group: "general",
    notes: [
      "The script completes commands, options and znode paths. It reads paths from the server and with the " +
        "credentials that the command line names.",
    ],
    values: {
      title: "Shells",
      rows: [
        ["bash", 'add this line to ~/.bashrc: eval "$(zabra completion bash)"'],
        ["zsh", "add this line to ~/.zshrc, after compinit: source <(zabra completion zsh)"],
        ["fish", "add this line to ~/.config/fish/config.fish: zabra completion fish | source"],
      ],
    },
    examples: [["Print the script for bash", "zabra completion bash"]],
    exitCodes: { 0: "success", 2: invalidArguments },
  },
  version: {
    group: "general",
    examples: [["Print the Zabra version and the ZooKeeper version that it reports", "zabra version"]],
    exitCodes: { 0: "success", 2: invalidArguments },
  },
};
