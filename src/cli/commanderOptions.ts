import { Command as Parser, CommanderError, InvalidArgumentError, Option } from "commander";
import type { BenchOptions, Command, ServeOptions } from "./commandLine.ts";
import type { DevOptions } from "./dev.ts";
import { errorText } from "../core/thrown.ts";
import { ExitCode } from "../node/exitCodes.ts";
import { toolHelp } from "./toolNames.ts";
import { versionText } from "../server/views/versionText.ts";

const HELP = `
-Dname=value sets a system property, as in Java. It may occur anywhere.

Examples:
  $ zabra                                serve 127.0.0.1:2181, data in ./zabra-data
  $ zabra --port 0 --memory              serve any free port, keep nothing
  $ zabra /etc/zookeeper/zoo.cfg         serve as Apache ZooKeeper does with this file
  $ zabra zoo.cfg -Djute.maxbuffer=4194304
  $ zabra 2181 /var/lib/zookeeper        port and dataDir instead of a file
  $ zabra bench --server 127.0.0.1:2181  measure that server, Zabra or Apache's
  $ zabra dev                            a server for tests, to break on purpose
  $ zabra ensemble 3                     three servers that elect a leader, below ./zabra-ensemble
Variables: LOG_LEVEL, ZABRA_LOG_FORMAT, and the -D options in SERVER_JVMFLAGS and JVMFLAGS. java.env beside
zoo.cfg is read, too.
Exit codes: 0 stopped, 1 error, 2 bad arguments or configuration, 3 data folder, 10 snapshot,
14 election port, 20 transaction log cannot be written, 21 damaged data, 22 observe has found a difference.`;

/**
 * Parses the arguments with commander. Help, version and error output is printed here, and the result is then
 * an `exit` command.
 */
export function parseWithOptions(words: readonly string[], defines: readonly string[]): Command {
  let command: Command = { kind: "exit", exitCode: ExitCode.EXECUTION_FINISHED };
  const parser = createParser(defines, (parsed) => {
    command = parsed;
  });
  try {
    parser.parse(words, { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const exitCode = error.exitCode === 0 ? ExitCode.EXECUTION_FINISHED : ExitCode.INVALID_INVOCATION;
    return { kind: "exit", exitCode };
  }
  return command;
}

function createParser(defines: readonly string[], found: (command: Command) => void): Parser {
  const parser = new Parser("zabra")
    .description("A server for clients of Apache ZooKeeper 3.9.")
    .usage("[start] [options] [zoo.cfg | <port> <dataDir> [tickTime] [maxClientCnxns]]")
    .exitOverride()
    // Options after a subcommand belong to that subcommand, even if the server has an option with the same
    // name.
    .enablePositionalOptions()
    .argument("[args...]", "a configuration file, or port and dataDir; without, a local server")
    .option("--port <n>", "client port, 0 for any free one")
    .option("--host <address>", "address to listen on")
    .option("--data-dir <folder>", "folder for snapshots and logs")
    .option("--memory", "keep nothing on disk; all data is lost when the server stops")
    .option("--check-config", "check the configuration, print warnings and exit (0 if usable, else 2)")
    .addOption(
      new Option(
        "--compare <pid>",
        "with --check-config: fail if a running Apache ZooKeeper has other security settings or limits",
      ).implies({ checkConfig: true }),
    )
    .option(
      "--compare-charset <name>",
      "with --compare: the JVM's charset if it cannot be determined, or ignore if all credentials are ASCII",
    )
    .option("--print-config", "print each effective value with its origin and exit")
    .option("--log-level <level>", "trace, debug, info, warn, error, fatal or silent")
    .option("--log-format <form>", "json, text, or apache for lines as in zookeeper.log")
    .version(versionText(), "--version", "print the version")
    .addHelpText("after", HELP)
    .action((args: string[], options: ServeOptions) =>
      found({ kind: "serve", positional: args, options, defines }),
    )
    .hook("preSubcommand", (server, command) => takeEarly(server, command, defines));
  addEnsemble(parser, defines, found);
  addDev(parser, defines, found);
  addBench(parser, found);
  addHealthcheck(parser, defines, found);
  addFileCommand(parser, "txnlog", "print transaction logs", found);
  addFileCommand(parser, "snapshot", "print snapshots", found);
  addPurge(parser, found);
  parser
    .command("status")
    .description("ask the server of a configuration for its role: Mode: leader")
    .argument("<zoo.cfg>", "the configuration that the server was started with")
    .action((file: string) => found({ kind: "status", file, defines }));
  // These commands parse their own options, and parseCommand dispatches them before this parser runs.
  parser
    .command("observe")
    .description("follow a running ensemble without a change there, and compare trees");
  parser.command("console").description("show any ensembles in the browser, without a change there");
  for (const [name, help] of Object.entries(toolHelp)) parser.command(name).description(help);
  parser
    .command("version")
    .description("print the version")
    .action(() => {
      process.stdout.write(`${versionText()}\n`);
    });
  return parser;
}

/** Commands that ignore -D options. */
const withoutDefines = new Set(["bench", "txnlog", "snapshot", "purge", "version"]);

/**
 * Forwards options that precede a subcommand's name if the subcommand supports them, and warns about the
 * rest.
 */
function takeEarly(server: Parser, command: Parser, defines: readonly string[]): void {
  const idle = withoutDefines.has(command.name()) ? defines.map((define) => define.split("=")[0]) : [];
  for (const early of server.options) {
    const text: unknown = server.getOptionValue(early.attributeName());
    if (text === undefined) continue;
    const own = command.options.find(({ long }) => long === early.long);
    if (own === undefined) idle.push(early.long ?? early.flags);
    else command.setOptionValueWithSource(own.attributeName(), earlyValue(server, own, text), "cli");
  }
  if (idle.length > 0)
    process.stderr.write(`zabra ${command.name()}: ${idle.join(" ")} has no effect on this command\n`);
}

function earlyValue(server: Parser, { flags, parseArg }: Option, text: unknown): unknown {
  try {
    return parseArg === undefined ? text : parseArg(String(text), undefined);
  } catch (error) {
    return server.error(
      `error: option '${flags}' argument '${String(text)}' is invalid. ${errorText(error)}`,
    );
  }
}

/** Parses `--host` and `--port`. Also accepts host:port in `--host`, which users often pass. */
function adminPlace(
  host = "",
  port?: number,
): { readonly host: string | null; readonly port: number | null } {
  const [, name, ownPort] = /^([^:]+|\[.+\]):(\d{1,5})$/.exec(host) ?? [host, host, undefined];
  return {
    host: name === "" ? null : name.replace(/^\[|\]$/g, ""),
    port: port ?? (Number(ownPort ?? 0) || null),
  };
}

function addEnsemble(parser: Parser, defines: readonly string[], found: (command: Command) => void): void {
  parser
    .command("ensemble")
    .description("run an ensemble of several servers on this machine until a signal stops it")
    .argument("[size]", "number of servers", count(2, 99, "2 to 99 servers"), 3)
    .option(
      "--port <n>",
      "client port of the first server; the others follow",
      count(1, 60_000, "a port from 1 to 60000"),
      2181,
    )
    .option("--data-dir <folder>", "folder that contains a folder for each server", "zabra-ensemble")
    .action((size: number, { port, dataDir }: { port: number; dataDir: string }) =>
      found({ kind: "ensemble", size, port, folder: dataDir, defines }),
    );
}

function addDev(parser: Parser, defines: readonly string[], found: (command: Command) => void): void {
  parser
    .command("dev")
    .description("run a server for tests to break on purpose; prints where it is as one line of JSON")
    .option("--servers <n>", "number of servers", count(1, 9))
    .option("--port <n>", "client port of the first server; the others follow", count(0, 65_535))
    .option("--control-port <n>", "port of the control over HTTP", count(0, 65_535))
    .addOption(new Option("--clock <kind>", "a virtual clock stands still between advances").choices(clocks))
    .option("--chaos <seed>", "random faults; the same seed gives the same ones")
    .option("--host <address>", "address to listen on, with --token unless it is the loopback")
    .option("--token <text>", "calls of the control carry it: Authorization: Bearer <text>")
    .action((options: Omit<DevOptions, "config">) =>
      found({ kind: "dev", options: { ...options, config: configIn(defines) } }),
    );
}

const clocks = ["real", "virtual"];

/** Converts options such as -Dzookeeper.tickTime=100 to settings. */
function configIn(defines: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    defines.map((define) => {
      const [name, ...value] = define.slice(2).split("=");
      return [name.replace(/^zookeeper\./, ""), value.join("=") || "true"];
    }),
  );
}

/** Returns a parser for an integer within the given bounds. */
function count(
  least: number,
  most: number,
  wanted = `a whole number from ${least} to ${most}`,
): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!Number.isInteger(value) || value < least || value > most)
      throw new InvalidArgumentError(`It takes ${wanted}.`);
    return value;
  };
}

function addBench(parser: Parser, found: (command: Command) => void): void {
  parser
    .command("bench")
    .description("measure a running server: requests per second and their latency")
    .argument("[works...]", "get, exists, children, set, create, mix, multi; five of them by default")
    .option("--server <list>", "host:port[,host:port...][/path]", "127.0.0.1:2181")
    .option(
      "--connections <n>",
      "sessions; by default, servers accept 60 from one address",
      count(1, 20_000),
      50,
    )
    .option("--outstanding <n>", "requests in flight for each session", count(1, 10_000), 16)
    .option("--seconds <n>", "seconds for each work", count(1, 86_400), 5)
    .option("--warm-up <n>", "seconds of each work before it is measured", count(0, 3600), 1)
    .option("--bytes <n>", "length of each znode's data", count(0, 1_000_000), 100)
    .option("--json", "one JSON object per line")
    .action((works: string[], options: Omit<BenchOptions, "works" | "json"> & { json?: boolean }) =>
      found({ kind: "bench", options: { ...options, works, json: options.json === true } }),
    );
}

function addHealthcheck(parser: Parser, defines: readonly string[], found: (command: Command) => void): void {
  parser
    .command("healthcheck")
    .description("ask a running server whether it is ready: exit code 0, or 1 with the reasons")
    .argument("[args...]", "the configuration that the server was started with")
    .option("--live", "only ask whether the process works, with or without a leader")
    .option("--host <address>", "address of the AdminServer, by default admin.serverAddress")
    .option("--port <n>", "port of the AdminServer, by default admin.serverPort", count(1, 65_535))
    .action((positional: string[], { host, port, live }: { host?: string; port?: number; live?: boolean }) =>
      found({
        kind: "healthcheck",
        positional,
        defines,
        ...adminPlace(host, port),
        live: live === true,
      }),
    );
}

function addPurge(parser: Parser, found: (command: Command) => void): void {
  parser
    .command("purge")
    .description("delete old snapshots and logs; a server may run meanwhile")
    .argument("<dataLogDir>", "folder of the logs, as in zoo.cfg")
    .argument("[dataDir]", "folder of the snapshots, if it is another one")
    .requiredOption("-n <count>", "number of snapshots to keep, with their logs; at least 3", count(3, 1e9))
    .action((dataLogDir: string, dataDir: string | undefined, { n }: { n: number }) =>
      found({ kind: "purge", options: { dataLogDir, dataDir: dataDir ?? dataLogDir, retain: n } }),
    );
}

function addFileCommand(
  parser: Parser,
  kind: "txnlog" | "snapshot",
  description: string,
  found: (command: Command) => void,
): void {
  parser
    .command(kind)
    .description(description)
    .argument("<files...>", "files of a version-2 folder")
    .option("--json", "one JSON object per line")
    .action((files: string[], options: { json?: boolean }) =>
      found({ kind, files, json: options.json === true }),
    );
}
