import { existsSync } from "node:fs";
import { formatVersion } from "../server/runtime/productVersion.ts";
import { escapeInvisible } from "../util/escapeInvisible.ts";
import { ExitCode } from "../util/exitCodes.ts";
import { ZabraError } from "../util/zabraError.ts";
import { isValidPath } from "../util/znodePaths.ts";
import {
  commands,
  parseInteger,
  serverCommand,
  type ArgumentsOf,
  type CommandName,
} from "./arguments/commandTable.ts";
import { formatOptionName, parseArguments, tokenize, type OptionToken } from "./arguments/parser.ts";
import type { Command } from "./parsedCommand.ts";
import type { ToolName } from "./toolNames.ts";

type ProgramCommandName = Exclude<CommandName, ToolName>;

/** For each command, a function that converts its parsed arguments to a `Command`. */
const commandConverters: {
  readonly [Name in ProgramCommandName]: (args: ArgumentsOf<Name>, defines: readonly string[]) => Command;
} = {
  ensemble: ({ values: { port, consolePort, dataDir }, positionals: [size = "3"] }, defines) => ({
    kind: "ensemble",
    size: parseInteger(size, "the number of servers", 2, 99),
    port,
    ...(consolePort === undefined ? {} : { consolePort }),
    dataDir,
    defines,
  }),
  dev: ({ explicitValues }, defines) => ({
    kind: "dev",
    options: { ...explicitValues, config: parseSystemProperties(defines) },
  }),
  bench: ({ values: { server, connections, outstanding, seconds, warmUp, bytes, json }, positionals }) => ({
    kind: "bench",
    options: { server, connections, outstanding, seconds, warmUp, bytes, json, workloads: positionals },
  }),
  healthcheck: ({ values: { host, port, live }, positionals }, defines) => ({
    kind: "healthcheck",
    positional: positionals,
    defines,
    ...parseAdminAddress(host, port),
    live,
  }),
  status: ({ values: { all, json }, positionals, tokens }, defines) => {
    // The other members are queried as a client would, so the TLS options apply even with a zoo.cfg.
    const conflict = tokens.find(({ key }) => key === "server" || !(all || json));
    if (positionals.length > 0 && conflict !== undefined)
      throw new ZabraError(`both a zoo.cfg and ${conflict.name} were specified`, "specify only one of them");
    const command = { kind: "status", positional: positionals, defines, tokens } as const;
    return all || json ? { ...command, format: json ? "json" : "table" } : command;
  },
  txnlog: ({ values, positionals }) => ({ kind: "txnlog", files: positionals, json: values.json }),
  snapshot: ({ values: { json, du, path, depth, count }, positionals: files }) => {
    if (!du && (path ?? depth ?? count) !== undefined)
      throw new ZabraError("--path, --depth and --count apply only to the list of subtrees", "add --du");
    if (path !== undefined && !isValidPath(path))
      throw new ZabraError(
        `invalid value ${JSON.stringify(path)} for --path`,
        "expected a path such as /a/b",
      );
    return { kind: "snapshot", files, json, ...(du ? { du: { root: path, depth, count } } : {}) };
  },
  purge: ({ values: { n }, positionals: [dataLogDir, dataDir = dataLogDir] }) => {
    if (n === undefined) throw new ZabraError("missing option -n", "specify how many snapshots to keep");
    return { kind: "purge", options: { dataLogDir, dataDir, retain: n } };
  },
  observe: (args) => ({ kind: "observe", args }),
  console: (args) => ({ kind: "console", args }),
  version: () => printAndExit(`${formatVersion()}\n`),
};

/**
 * Commands that parse -D options themselves, because for these commands the options are client properties and
 * their position matters.
 */
const clientCommandNames: ReadonlySet<string> = new Set(["observe", "console"]);

/**
 * Parses a command line that does not invoke a client tool. For `--help`, `--version` or a usage error,
 * prints the output and returns an `exit` command.
 *
 * @param remainingArgs `args` without the -D options, which are passed in `defines`.
 */
export async function parseOptions(
  args: readonly string[],
  remainingArgs: readonly string[],
  defines: readonly string[],
): Promise<Command> {
  const isClientCommand = clientCommandNames.has(remainingArgs[0]);
  try {
    // Options after a command's name belong to that command, even if the server has the same option.
    const { tokens, unknownOptions, positionals } = tokenize(serverCommand, remainingArgs, true);
    const [name = "", ...commandArgs] = positionals;
    if (unknownOptions.length === 0 && !tokens.some(isHelpOrVersion)) await checkSpelling(name);
    checkOptionOrder(unknownOptions, positionals);
    if (!Object.hasOwn(commands, name) || unknownOptions.length > 0 || tokens.some(isHelpOrVersion))
      return await parseServerOptions(remainingArgs, defines);
    if (!isProgramCommand(name) || (clientCommandNames.has(name) && !isClientCommand))
      throw createOrderError(remainingArgs[0].split("=")[0], name);
    if (isClientCommand) return await parseSubcommand(name, args.toSpliced(args.indexOf(name), 1), [], []);
    // If `--` preceded the command name, the command's arguments are all positional.
    const hasSeparator = remainingArgs[remainingArgs.length - positionals.length - 1] === "--";
    return await parseSubcommand(name, hasSeparator ? ["--", ...commandArgs] : commandArgs, tokens, defines);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    process.stderr.write(
      `zabra${isClientCommand ? ` ${remainingArgs[0]}` : ""}: ${escapeInvisible(error.message)}\n`,
    );
    return { kind: "exit", exitCode: ExitCode.INVALID_INVOCATION };
  }
}

/** Rejects if `name` is not a configuration file and resembles a command. */
async function checkSpelling(name: string): Promise<void> {
  if (!/^[a-z][a-z-]*$/i.test(name) || Object.hasOwn(commands, name)) return;
  if (name === "start" || name === "serve" || existsSync(name)) return;
  const suggestion = (await import("./arguments/help.ts")).suggestCommand(name);
  if (suggestion !== undefined)
    throw new ZabraError(`${name} is neither a command nor a file`, `did you mean zabra ${suggestion}?`);
}

/** Throws if an option that the server does not know belongs to a later command, as in `--server x ls`. */
function checkOptionOrder([option]: readonly (string | undefined)[], positionals: readonly string[]): void {
  const name = positionals.find((arg): arg is CommandName => Object.hasOwn(commands, arg));
  if (option === undefined || name === undefined) return;
  if (Object.keys(commands[name].options).map(formatOptionName).includes(option))
    throw createOrderError(option, name);
}

function createOrderError(option: string, name: string): ZabraError {
  return new ZabraError(`option ${option} must not precede the ${name} command`, "put the command first");
}

function isHelpOrVersion({ key }: OptionToken): boolean {
  return key === "help" || key === "version";
}

function isProgramCommand(name: string): name is ProgramCommandName {
  return Object.hasOwn(commandConverters, name);
}

async function parseServerOptions(args: readonly string[], defines: readonly string[]): Promise<Command> {
  const { explicitValues, positionals } = parseArguments(serverCommand, args);
  if (explicitValues.version === true) return printAndExit(`${formatVersion()}\n`);
  if (explicitValues.help === true) return printHelp();
  const options =
    explicitValues.compare === undefined ? explicitValues : { ...explicitValues, checkConfig: true };
  return { kind: "serve", positional: positionals, options, defines };
}

/**
 * Parses a subcommand's arguments. Options that preceded the subcommand (`leadingOptions`) are applied if
 * they are supported, and ignored with a warning otherwise.
 */
async function parseSubcommand<Name extends ProgramCommandName>(
  name: Name,
  args: readonly string[],
  leadingOptions: readonly OptionToken[],
  defines: readonly string[],
): Promise<Command> {
  const spec = commands[name];
  const ignoredOptions = [
    ...("define" in spec.options ? [] : defines.map((define) => define.split("=")[0])),
    ...leadingOptions.filter(({ key }) => !(key in spec.options)).map((token) => token.name),
  ];
  if (ignoredOptions.length > 0)
    process.stderr.write(
      `zabra ${name}: ignoring ${ignoredOptions.join(" ")} (not supported by this command)\n`,
    );
  const inheritedOptions = leadingOptions.filter(({ key }) => key in spec.options);
  const parsedArgs = parseArguments(spec, args, inheritedOptions);
  return parsedArgs.tokens.some(isHelpOrVersion)
    ? printHelp(name)
    : commandConverters[name](parsedArgs, defines);
}

/** Loads the help lazily, so that a server that is started with options does not load it. */
async function printHelp(name?: CommandName): Promise<Command> {
  const { formatHelp } = await import("./arguments/help.ts");
  return printAndExit(formatHelp(name));
}

function printAndExit(text: string): Command {
  process.stdout.write(text);
  return { kind: "exit", exitCode: ExitCode.EXECUTION_FINISHED };
}

/** Parses `--host` and `--port`. Also accepts host:port in `--host`, which users often pass. */
function parseAdminAddress(host = "", port?: number): { host: string | null; port: number | null } {
  const [, hostname, embeddedPort] = /^([^:]+|\[.+\]):(\d{1,5})$/.exec(host) ?? [host, host, undefined];
  return {
    host: hostname === "" ? null : hostname.replace(/^\[|\]$/g, ""),
    port: port ?? (Number(embeddedPort ?? 0) || null),
  };
}

/** Converts options such as -Dzookeeper.tickTime=100 to settings. */
function parseSystemProperties(defines: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    defines.map((define) => {
      const [name, ...valueParts] = define.slice(2).split("=");
      return [name.replace(/^zookeeper\./, ""), valueParts.join("=") || "true"];
    }),
  );
}
