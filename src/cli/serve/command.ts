import { existsSync } from "node:fs";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { checkWriteAccess } from "../../server/config/dataDirChecks.ts";
import type { LoadedConfig } from "../../server/config/loadConfig.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { checkDataDirPersistence } from "../../server/disk/dataDirMountCheck.ts";
import type { ProcessLogOptions } from "../../server/log/processLogger.ts";
import { checkWritable } from "../../server/log/writePermissionCheck.ts";
import type { ServerDeps } from "../../server/server.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ExitCode, getExitCode } from "../../util/exitCodes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { loadCommandConfig } from "../config/loadCommandConfig.ts";
import { resolveLogFormat, resolveLogLevel } from "../config/logLevelAndFormat.ts";
import type { Command } from "../parsedCommand.ts";
import { handleStatusSignal, installShutdownHandlers, type RunningServer } from "../signals.ts";
import { deferIncrementalMarking, growHeapForLargeValues, keepYoungGenerationSmall } from "./gcTuning.ts";
import { describeServerStatus } from "./statusLine.ts";
import { notifySystemd } from "./systemdNotify.ts";
import { logProcessErrors } from "./uncaughtErrors.ts";

type ServeCommand = Extract<Command, { kind: "serve" }>;

/**
 * The part of src/server/server.ts that startup needs. That module is loaded only after the configuration has
 * been validated.
 */
export interface ServerModule {
  runServer(
    config: ServerConfig,
    deps: ServerDeps,
    reloadConfig: () => Promise<ServerConfig>,
  ): Promise<RunningServer>;
}

/**
 * Runs a server, or only checks or prints its configuration if the options request that. Resolves with the
 * exit code.
 */
export async function serve(
  rawCommand: ServeCommand,
  loadServer: () => Promise<ServerModule>,
): Promise<ExitCode> {
  const command = { ...rawCommand, positional: stripStartAlias(rawCommand.positional) };
  const unknownCommandError = describeUnknownCommand(command.positional);
  if (unknownCommandError !== null) {
    process.stderr.write(`zabra: ${unknownCommandError}\n`);
    return ExitCode.INVALID_INVOCATION;
  }
  let loadedConfig: LoadedConfig;
  let logOptions: ProcessLogOptions;
  const { checkConfig, printConfig, compare, compareCharset } = command.options;
  try {
    if (compareCharset !== undefined && compare === undefined)
      throw new ZabraError("--compare-charset requires --compare", "add --compare <pid>");
    // The start scripts use --print-config to locate a running server, so that option must not fail on an
    // unknown security setting.
    const isReadOnly = printConfig === true && checkConfig !== true && compare === undefined;
    loadedConfig = await loadCommandConfig({ ...command, isReadOnly });
    checkWriteAccess(loadedConfig.config);
    // The notice about starting with an empty tree is not a configuration issue, so --check-config omits it.
    const dirNotices = checkDataDirPersistence(loadedConfig.config).filter(
      ({ level }) => checkConfig !== true || level !== "info",
    );
    loadedConfig = { ...loadedConfig, notices: [...loadedConfig.notices, ...dirNotices] };
    logOptions = {
      level: resolveLogLevel(command.options.logLevel, loadedConfig),
      format: resolveLogFormat(command.options.logFormat, loadedConfig),
      file: loadedConfig.config.log.file,
      consoleLevel: loadedConfig.config.log.consoleLevel,
    };
    if (logOptions.file) checkWritable("log.file", logOptions.file.path);
    if (!isReadOnly && loadedConfig.config.source.file !== null) {
      const { checkStartScripts } = await import("../../server/config/startScriptChecks.ts");
      loadedConfig = {
        ...loadedConfig,
        notices: [...loadedConfig.notices, ...checkStartScripts(loadedConfig, process.env)],
      };
    }
    if (checkConfig === true) await printPreflightResults(loadedConfig);
    if (compare !== undefined)
      await (await import("./compareCommand.ts")).compareConfig(compare, loadedConfig, compareCharset);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const { formatNotices } = await import("./printConfigCommand.ts");
    const hint = formatDoctorHint(command);
    process.stderr.write(
      `${formatNotices(error.notices ?? [])}zabra: ${escapeInvisible(error.message, "\n")}${compare === undefined ? await getStartupHint(error, hint) : ""}\n`,
    );
    return error.exitCode;
  }
  if (printConfig === true) {
    const { formatConfig } = await import("./printConfigCommand.ts");
    process.stdout.write(formatConfig(loadedConfig));
  }
  if (checkConfig === true || printConfig === true) return ExitCode.EXECUTION_FINISHED;
  return runUntilClosed(command, loadedConfig, logOptions, loadServer);
}

/**
 * Returns the hint to append to a startup error: pod-specific instructions in a Kubernetes pod, and
 * `defaultHint` elsewhere.
 */
async function getStartupHint(error: unknown, defaultHint: string): Promise<string> {
  if (!process.env["ZABRA_STATEFULSET"]) return defaultHint;
  return (
    (await import("../scaling/kubernetes/kubectlHints.ts")).getPodStartupHint(error, process.env) ??
    defaultHint
  );
}

/** Prints the warnings that startup would log, and throws the ZabraError that startup would fail with. */
async function printPreflightResults({ config, notices }: LoadedConfig): Promise<void> {
  const [{ runPreflightChecks }, { formatNotices }] = await Promise.all([
    import("../config/preflightChecks.ts"),
    import("./printConfigCommand.ts"),
  ]);
  process.stdout.write(formatNotices(notices));
  process.stdout.write(formatNotices(await runPreflightChecks(config)));
}

async function runUntilClosed(
  command: ServeCommand,
  loadedConfig: LoadedConfig,
  logOptions: ProcessLogOptions,
  loadServer: () => Promise<ServerModule>,
): Promise<ExitCode> {
  const doctorHint = formatDoctorHint(command, loadedConfig.config.disk.dataDir);
  const [{ createProcessLog }, { runServer }] = await Promise.all([
    import("../../server/log/processLogger.ts"),
    loadServer(),
  ]);
  const podHints = process.env["ZABRA_STATEFULSET"]
    ? await import("../scaling/kubernetes/kubectlHints.ts")
    : null;
  const { log, onStarted } = createProcessLog(logOptions);
  const removeErrorHandlers = logProcessErrors(log);
  for (const { level, text, code } of loadedConfig.notices)
    log[level](
      podHints === null || level === "info" ? text : podHints.adaptWarningToPod(text, code, process.env),
    );
  let onMemoryCheck: ServerDeps["onMemoryCheck"];
  const onCreate: ServerDeps["onCreate"] = (server) =>
    handleStatusSignal((status) => log.info(`SIGQUIT: ${describeServerStatus(server)}; ${status}`));
  // Apply the resolved log format, which may come from a command-line option or an environment variable.
  const withLogFormat = ({ config }: LoadedConfig): ServerConfig => ({
    ...config,
    log: { ...config.log, format: logOptions.format ?? null },
  });
  const startupPromise = startServerOrMember(
    runServer,
    withLogFormat(loadedConfig),
    { log, onCreate, onMemoryCheck: (core) => onMemoryCheck?.(core) },
    () => loadCommandConfig(command).then(withLogFormat),
  );
  const shutdownHandlers = installShutdownHandlers(startupPromise, log);
  try {
    const server = await Promise.race([startupPromise, shutdownHandlers.startupAborted]);
    if (server === null) return ExitCode.EXECUTION_FINISHED;
    onStarted();
    deferIncrementalMarking();
    const gcTuners = [keepYoungGenerationSmall(), growHeapForLargeValues()];
    onMemoryCheck = (core) => gcTuners.forEach((tune) => tune(core));
    void notifySystemd(log);
    const { exitCode } = await server.closed;
    return exitCode;
  } catch (error) {
    // A ZabraError is self-explanatory. Only unexpected errors need a stack trace.
    const logFields = error instanceof ZabraError ? { code: error.code } : { err: error };
    log.fatal(
      logFields,
      `the server could not start: ${getErrorMessage(error)}${await getStartupHint(error, doctorHint)}`,
    );
    return getExitCode(error, ExitCode.UNEXPECTED_ERROR);
  } finally {
    shutdownHandlers.dispose();
    removeErrorHandlers();
  }
}

/** Starts a standalone server, which exits after a disk failure, or a member, which restarts. */
async function startServerOrMember(
  runServer: ServerModule["runServer"],
  config: ServerConfig,
  deps: ServerDeps,
  reloadConfig: () => Promise<ServerConfig>,
): Promise<RunningServer> {
  if (config.ensemble === null) return runServer(config, deps, reloadConfig);
  const { RestartingMember } = await import("./diskFailureRestart.ts");
  // A restart reloads the configuration, because the member list may have changed since the first startup.
  const member = new RestartingMember(config, deps.log, async (isRestart, onRestartable) =>
    runServer(isRestart ? await reloadConfig() : config, { ...deps, onRestartable }, reloadConfig),
  );
  await member.started;
  return member;
}

/**
 * Optional subcommands that start a server, as in `zabra start zoo.cfg`. They are accepted because users
 * often type them.
 */
const startAliases: ReadonlySet<string> = new Set(["start", "serve"]);

function stripStartAlias(positional: readonly string[]): readonly string[] {
  return startAliases.has(positional[0]) ? positional.slice(1) : positional;
}

/** Returns an error message if the first argument is neither a command nor a file. Otherwise returns null. */
function describeUnknownCommand([firstArg = ""]: readonly string[]): string | null {
  if (!/^[a-z][a-z-]*$/i.test(firstArg) || existsSync(firstArg)) return null;
  const hint =
    firstArg === "stop" || firstArg === "restart"
      ? "to stop a server, press Ctrl-C or send SIGTERM; if it was started with zkServer.sh, run " +
        `zkServer.sh ${firstArg}`
      : "run zabra --help to list the commands, or zabra <zoo.cfg> to start a server";
  return `${firstArg} is neither a command nor a file; ${hint}`;
}

/**
 * Returns the hint to append to a startup error: a `zabra doctor` command for the same configuration file or
 * data directory. Returns an empty string if the server uses neither.
 *
 * @param dataDir The data directory from the configuration, if the configuration could be loaded.
 */
function formatDoctorHint({ positional, options }: ServeCommand, dataDir = ""): string {
  const [firstArg, secondArg] = positional;
  const target = positional.length === 1 ? firstArg : (options.dataDir ?? secondArg ?? dataDir);
  if (target === "" || options.memory === true) return "";
  return `; for details, run: zabra doctor ${quoteShellArg(target)}`;
}
