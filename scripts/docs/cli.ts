import { commands, type CommandName } from "../../src/cli/arguments/commandTable.ts";
import { getCommandHelp, listCommandGroups, type OptionHelp } from "../../src/cli/arguments/help.ts";
import type { HelpRow } from "../../src/cli/arguments/helpTopics.ts";
import { ExitCode } from "../../src/util/exitCodes.ts";
import { variableGroups, type VariableGroup } from "./environmentVariables.ts";
import { formatNotice, formatTable, type GeneratedPages } from "./markdown.ts";

const pageWidth = 120;

/** The guide that covers each command, if there is one. */
const guideLinks: Readonly<Partial<Record<CommandName, string>>> = {
  ensemble: "[Running a local ensemble](../local-ensemble.md)",
  dev: "[Testing](../testing.md)",
  ...Object.fromEntries(
    ["ls", "get", "set", "create", "delete", "stat", "tree", "du", "watch", "get-acl", "set-acl"].map(
      (name) => [name, "[Znode commands](../shell.md#znode-commands)"],
    ),
  ),
  lock: "[Run a command under a lock](../shell.md#run-a-command-under-a-lock)",
  sessions: "[Find the holder of a lock](../shell.md#find-the-holder-of-a-lock)",
  completion: "[Tab completion](../shell.md#tab-completion)",
  shell: "[The shell](../shell.md#the-shell)",
  console: "[The web console](../console.md)",
  backup: "[Back up](../backup.md#back-up)",
  restore: "[Restore](../backup.md#restore)",
  healthcheck: "[Health checks](../monitoring/README.md#health-checks)",
  observe: "[Observing a running ensemble](../observing.md)",
  doctor: "[Troubleshooting](../troubleshooting.md)",
};

const unusedCode = "Reserved, because ZooKeeper defines it. Zabra does not use it.";

const exitCodeMeanings: Readonly<Record<number, string>> & Readonly<Record<ExitCode, string>> = {
  0: "Success, or a graceful shutdown after SIGTERM or SIGINT. ZooKeeper exits with 143 after SIGTERM.",
  1:
    "The command or its check failed. For a server: any error without a code of its own, such as a client " +
    "port that is in use, an address that the machine does not have, or no data with `db.autocreate=false`.",
  2: "Invalid arguments, an invalid configuration, or an unusable key store, trust store, password file or JAAS file.",
  3:
    "The data directory is missing, in use by another server, not a directory, unreadable or " +
    "unwritable, or it contains " +
    "files that belong in the other directory (`dataDir` or `dataLogDir`).",
  4: `${unusedCode} If the AdminServer cannot start, the server continues without it.`,
  10: "The server could not write a snapshot, for a reason other than a full disk.",
  12: unusedCode,
  13: unusedCode,
  14: "The server could not listen on its election port in `electionPortBindRetry` attempts.",
  20: "The server could not write or sync the transaction log. It acknowledged no write after the failure.",
  21:
    "Data on disk is corrupt or missing, and starting would lose acknowledged writes. A restart does " +
    "not help. " +
    "The message names the file and the remedy; see [Troubleshooting](../troubleshooting.md). An " +
    "ensemble member first attempts an " +
    "[automatic repair](../reliability.md#automatic-repair).",
  22: "`zabra observe` or `zabra import --dry-run` found a difference between its data and the ensemble's.",
  30: "A znode command did not find the znode or, for `zabra create`, its parent.",
  31: "`zabra create` found that the znode already exists.",
  32: "`zabra delete` found that the znode has children.",
  33: "The znode does not have the version that `--if-version` names.",
  34: "An ACL denied all or part of a znode command, or authentication failed.",
  35: "No server is available for a znode command.",
  36: "A znode command's write got no response or was interrupted, and may or may not have been applied.",
  37: "The lock of `zabra lock` was lost or in doubt while its command ran.",
  125: "`zabra lock` could not acquire the lock.",
  126: "`zabra lock` cannot execute its command.",
  127: "`zabra lock` did not find its command, or the last command in `zabra shell` is unknown.",
  129: "SIGHUP interrupted a znode command.",
  130: "A second SIGINT interrupted the server's shutdown, or Ctrl-C interrupted a znode or shell command.",
  143: "A second SIGTERM interrupted the server's shutdown, or SIGTERM interrupted a znode command.",
};

const scriptRows: readonly HelpRow[] = [
  [
    "zkServer.sh [--config <dir>] <action> [zoo.cfg]",
    "Manages a server. The actions are `start`, `start-foreground`, `stop`, `restart`, `status`, " +
      "`version` and " +
      "`print-cmd`. `restart` leaves the server running if the configuration is invalid.",
  ],
  ["zkCli.sh [options] [command...]", "Runs [`zabra shell`](#zabra-shell)."],
  ["zkCleanup.sh -n <n>", "Runs [`zabra purge`](#zabra-purge) on the directories in `zoo.cfg`."],
  [
    "zkServer-initialize.sh [--configfile=<file>] [--myid=<n>] [--force]",
    "Creates the data directories and `myid` of a new server. `--force` deletes the existing data first.",
  ],
];

/** Matches the parts of a help text that Markdown shows as code. */
const codePattern = new RegExp(
  [
    String.raw`<port> <dataDir> \[tickTime\] \[maxClientCnxns\]`,
    String.raw`host:port\S*\]`,
    String.raw`chmod 750 <directory>`,
    String.raw`source <\(zabra completion \w+\)|zabra completion fish \| source|~/[\w./]*\w|(?<= )--?(?= )`,
    String.raw`Authorization: Bearer <text>`,
    // Options, placeholders, variables, paths, URLs, and the names of settings and files.
    String.raw`(?<![\w-])--?[a-zD][\w.-]*(?<!\.)`,
    String.raw`[\w/]*<[\w-]+>[\w/]*|\[servers\]`,
    String.raw`\$?\b[A-Z]*_[A-Z_]+\b`,
    String.raw`(?<![^\s(])(?:http:/|\.)?/[\w./:-]*\w`,
    String.raw`\b[a-z][\w-]*(?:\.[a-zA-Z]+)+\b|\b(?:data|client|max)[A-Z]\w+`,
  ].join("|"),
  "g",
);

/** Converts plain help text to Markdown. */
function toMarkdown(text: string): string {
  return text.replaceAll(codePattern, "`$&`");
}

/** Converts a description, which is a sentence fragment in the help, to a sentence. */
function toSentence(text: string): string {
  // Leave the case of identifiers and literal values alone.
  const startsWithLiteral = /^(?:[a-z]+[A-Z]|trace,|json,|exists on|multi |bash,)/.test(text);
  const markdown = toMarkdown(text);
  return `${startsWithLiteral ? markdown : markdown[0].toUpperCase() + markdown.slice(1)}.`;
}

function wrapParagraph(text: string): string {
  // Do not break a line inside the text of a link.
  const linePattern = new RegExp(String.raw`\S.{0,${pageWidth - 1}}(?= |$)(?![^[]*\]\()|\S+`, "g");
  return (text.match(linePattern) ?? []).join("\n");
}

function formatRows(header: readonly string[], rows: readonly HelpRow[]): string[] {
  const cells = rows.map(([term, description]) => [`\`${term}\``, toSentence(description)]);
  return rows.length === 0 ? [] : [formatTable(header, cells)];
}

function formatOptions(options: readonly OptionHelp[]): string {
  const rows = options.map(({ term, description, defaultText }) => [
    `\`${term}\``,
    defaultText === null ? "" : toMarkdown(defaultText),
    toSentence(description),
  ]);
  return formatTable(["Option", "Default", "Description"], rows);
}

/** Returns the blocks of the section for a command, or for the server if `name` is undefined. */
function formatCommand(name?: CommandName): string[] {
  const help = getCommandHelp(name);
  const guideLink = name === undefined ? "[Configuration](../configuration.md)" : guideLinks[name];
  const summary = name === undefined ? "Run a server" : toMarkdown(help.summary);
  const examples = help.examples.map(([purpose, commandLine]) => `# ${purpose}\n${commandLine}`);
  return [
    name === undefined ? "## zabra" : `## zabra ${name}`,
    `\`\`\`text\n${help.usages[0]}\n\`\`\``,
    wrapParagraph(`${summary}.${guideLink === undefined ? "" : ` See ${guideLink} for a guide.`}`),
    ...(help.notes ?? []).map((note) => wrapParagraph(toMarkdown(note))),
    ...formatRows(["Argument", "Description"], help.arguments),
    ...(help.values === undefined ? [] : formatRows([help.values.title, "Description"], help.values.rows)),
    formatOptions(help.options),
    ...(help.connectionOptions.length === 0
      ? []
      : ["The command also accepts the [connection options](#connection-options)."]),
    `\`\`\`sh\n${examples.join("\n\n")}\n\`\`\``,
    ...formatRows(["Exit code", "Meaning"], Object.entries(help.exitCodes)),
  ];
}

function formatVariableGroup({ title, introduction, rows }: VariableGroup): string[] {
  const cells = rows.map(([names, ...otherCells]) => [`\`${names.replaceAll(" ", "`, `")}\``, ...otherCells]);
  return [
    `### ${title}`,
    wrapParagraph(introduction),
    formatTable(["Variable", "Default", "Description"], cells),
  ];
}

/** Throws unless the described exit codes and variables cover those in the code and the help. */
function checkCoverage(): void {
  const helps = [undefined, ...(Object.keys(commands) as CommandName[])].map((name) => getCommandHelp(name));
  const codes = new Set([
    ...Object.values(ExitCode).map(String),
    ...helps.flatMap(({ exitCodes }) => Object.keys(exitCodes)),
  ]);
  const variables = new Set(
    variableGroups.flatMap(({ rows }) => rows.flatMap(([names]) => names.split(" "))),
  );
  const problems = [
    ...[...codes]
      .filter((code) => !(code in exitCodeMeanings))
      .map((code) => `exit code ${code} is not described`),
    ...Object.keys(exitCodeMeanings)
      .filter((code) => !codes.has(code))
      .map((code) => `exit code ${code} does not exist`),
    ...helps
      .flatMap(({ environment = [] }) => environment)
      .filter(([name]) => !variables.has(name))
      .map(([name]) => `${name} is not described`),
  ];
  if (problems.length > 0) throw new Error(`scripts/docs/cli.ts: ${problems.join("; ")}`);
}

export function generateCliReference(): GeneratedPages {
  checkCoverage();
  const groups = listCommandGroups();
  const overviewRows = groups.flatMap(([title, names]) =>
    names.map((name, index) => [
      index === 0 ? title : "",
      `[\`zabra ${name}\`](#zabra-${name})`,
      toSentence(commands[name].summary),
    ]),
  );
  const blocks = [
    formatNotice("src/cli/arguments and scripts/docs"),
    "# Command-line reference",
    wrapParagraph(
      "This page lists the commands of `zabra`, their shared [connection options](#connection-options), the " +
        "[ZooKeeper-compatible scripts](#zookeeper-compatible-scripts), the " +
        "[environment variables](#environment-variables) and the [exit codes](#exit-codes). Add `--help` " +
        "to a " +
        "command to see its options in the terminal.",
    ),
    formatTable(
      ["Task", "Command", "Description"],
      [
        ["Run a server", "[`zabra`](#zabra)", "Run a standalone server or an ensemble member."],
        ...overviewRows,
      ],
    ),
    wrapParagraph(
      "In a usage line, `<name>` is required, `[name]` is optional, and `...` marks several values. Write an " +
        "option's value as `--name value` or `--name=value`. Options without a value are off by default. " +
        "`zabra start` and `zabra serve` are aliases for `zabra`.",
    ),
    ...formatCommand(),
    ...groups.flatMap(([, names]) => names.flatMap((name) => formatCommand(name))),
    "## Connection options",
    wrapParagraph(
      "The znode commands, `shell`, `console`, `export`, `import`, `backup`, `restore`, `observe` and " +
        "`doctor` share these options. " +
        "If a command lists an option of " +
        "the same name, that description applies instead. As in `zkCli.sh`, the options also accept a single " +
        "dash. See [TLS and authentication](../shell.md#tls-and-authentication) for a guide.",
    ),
    formatOptions(getCommandHelp("shell").connectionOptions),
    "## ZooKeeper-compatible scripts",
    "These scripts replace those in ZooKeeper's `bin` directory. The build writes them to " +
      "`dist/bin`, next to the program.",
    formatTable(
      ["Script", "Description"],
      scriptRows.map(([usage, description]) => [`\`${usage}\``, description]),
    ),
    "## Environment variables",
    ...variableGroups.flatMap(formatVariableGroup),
    "## Exit codes",
    wrapParagraph(
      "Codes up to 14 have the same numbers as in ZooKeeper. The section of each command says what its codes " +
        "mean. `--check-config` exits with the code that startup would fail with, but it does not load " +
        "the data " +
        "or check whether the ports are in use.",
    ),
    formatTable(["Code", "Meaning"], Object.entries(exitCodeMeanings)),
  ];
  return { "docs/reference/cli.md": `${blocks.join("\n\n")}\n` };
}
