import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { LoadedConfig } from "../config/loadConfig.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import { checkWriteAccess } from "../config/dataFolders.ts";
import { checkLastingFolders } from "../disk/lastingFolders.ts";
import { parseLogFormat, type LogFormat } from "../log/logFormat.ts";
import { parseLogLevel, type LogLevel } from "../log/logLevel.ts";
import type { ProgramLogOptions } from "../log/programLog.ts";
import { checkWritable } from "../log/writableFile.ts";
import type { Command } from "./commandLine.ts";
import { loadCommandConfig } from "./commandConfig.ts";
import { describeUnknownCommand, withoutStartAlias } from "./commandGuesses.ts";
import { doctorAdvice } from "./doctorAdvice.ts";
import { ExitCode, exitCodeOf } from "../exitCodes.ts";
import { stopOnSignals, type RunningServer } from "./signals.ts";
import { logProcessErrors } from "./uncaughtErrors.ts";
import type { RunHooks } from "../server/server.ts";
import { tellServiceManager } from "./systemdNotify.ts";
import { keepYoungGenerationSmall } from "./youngGeneration.ts";
import { setGcFlag } from "../../node/nodeInternals.ts";

type ServeCommand = Extract<Command, { kind: "serve" }>;

/** What a start needs of src/shell/server/server.ts, which is loaded once the configuration is checked. */
export interface ServerModule {
  runServer(
    config: ServerConfig,
    hooks: RunHooks,
    reloadConfig: () => Promise<ServerConfig>,
  ): Promise<RunningServer>;
}

/** Checks, prints or serves a configuration. Resolves with the exit code when everything is done. */
export async function serve(typed: ServeCommand, loadServer: () => Promise<ServerModule>): Promise<ExitCode> {
  const command = { ...typed, positional: withoutStartAlias(typed.positional) };
  const unknown = describeUnknownCommand(command.positional);
  if (unknown !== null) {
    process.stderr.write(`zabra: ${unknown}\n`);
    return ExitCode.INVALID_INVOCATION;
  }
  let loaded: LoadedConfig;
  let log: ProgramLogOptions;
  const { checkConfig, printConfig, compare, compareCharset } = command.options;
  try {
    if (compareCharset !== undefined && compare === undefined)
      throw new ZabraError("--compare-charset needs --compare", "add --compare <pid>");
    // The scripts use --print-config to find a server that is already running.
    const isReadOnly = printConfig === true && checkConfig !== true && compare === undefined;
    loaded = await loadCommandConfig({ ...command, isReadOnly });
    checkWriteAccess(loaded.config);
    // That a start begins with an empty tree is no remark on the configuration.
    const folders = checkLastingFolders(loaded.config).filter(
      ({ level }) => checkConfig !== true || level !== "info",
    );
    loaded = { ...loaded, notices: [...loaded.notices, ...folders] };
    log = {
      level: logLevel(command.options.logLevel, loaded),
      format: logFormat(command.options.logFormat, loaded),
      file: loaded.config.log.file,
    };
    if (log.file) checkWritable("log.file", log.file.path);
    if (!isReadOnly && loaded.config.source.file !== null) {
      const { checkStartScripts } = await import("../config/startScripts.ts");
      loaded = { ...loaded, notices: [...loaded.notices, ...checkStartScripts(loaded, process.env)] };
    }
    if (checkConfig === true) await check(loaded);
    if (compare !== undefined)
      await (await import("./compareConfig.ts")).compareConfig(compare, loaded, compareCharset);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const { printedNotices } = await import("./printConfig.ts");
    process.stderr.write(
      `${printedNotices(error.notices ?? [])}zabra: ${error.message}${compare === undefined ? await adviceFor(error, doctorAdvice(command)) : ""}\n`,
    );
    return error.exitCode;
  }
  if (printConfig === true) {
    const { printedConfig } = await import("./printConfig.ts");
    process.stdout.write(printedConfig(loaded));
  }
  if (checkConfig === true || printConfig === true) return ExitCode.EXECUTION_FINISHED;
  return runUntilClosed(command, loaded, log, loadServer);
}

/** Returns the text that follows a startup error. A Kubernetes pod needs other commands than `usual`. */
async function adviceFor(error: unknown, usual: string): Promise<string> {
  if (!process.env["ZABRA_STATEFULSET"]) return usual;
  return (await import("../scaling/podAdvice.ts")).startupAdviceForPod(error, process.env) ?? usual;
}

/** Prints the warnings that a start would log. Throws the ZabraError that it would end with. */
async function check({ config, notices }: LoadedConfig): Promise<void> {
  const [{ checkStart }, { printedNotices }] = await Promise.all([
    import("./checkStart.ts"),
    import("./printConfig.ts"),
  ]);
  process.stdout.write(printedNotices(notices));
  process.stdout.write(printedNotices(await checkStart(config)));
}

/**
 * Returns the log level from the option, the property zookeeper.log.level or LOG_LEVEL, in this order. The
 * default is that of a logback.xml whose file is used, or else info. An invalid name stops the start.
 */
function logLevel(option: string | undefined, { config, properties }: LoadedConfig): LogLevel {
  const places: readonly (readonly [string, string | undefined])[] = [
    ["--log-level", option],
    ["zookeeper.log.level", properties.get("zookeeper.log.level")?.value],
    ["LOG_LEVEL", process.env["LOG_LEVEL"]],
  ];
  for (const [place, text] of places) {
    if (text === undefined || text === "") continue;
    const level = parseLogLevel(text);
    if (level !== undefined) return level;
    throw new ZabraError(
      `${place}: ${text} is no level`,
      "write trace, debug, info, warn, error, fatal or silent",
    );
  }
  return config.log.level ?? "info";
}

/**
 * Returns the form from the option, the key log.format or ZABRA_LOG_FORMAT, in this order. Null: the default.
 */
function logFormat(option: string | undefined, { config }: LoadedConfig): LogFormat | null {
  for (const [place, text] of [
    ["--log-format", option],
    ["ZABRA_LOG_FORMAT", config.log.format === null ? process.env["ZABRA_LOG_FORMAT"] : undefined],
  ] as const) {
    if (text === undefined || text === "") continue;
    const format = parseLogFormat(text);
    if (format !== undefined) return format;
    throw new ZabraError(`${place}: ${text} is no form of the log`, "write json, text or apache");
  }
  return config.log.format;
}

async function runUntilClosed(
  command: ServeCommand,
  loaded: LoadedConfig,
  options: ProgramLogOptions,
  loadServer: () => Promise<ServerModule>,
): Promise<ExitCode> {
  const advice = doctorAdvice(command, loaded.config.disk.dataDir);
  const [{ programLog }, { runServer }] = await Promise.all([import("../log/programLog.ts"), loadServer()]);
  const pod = process.env["ZABRA_STATEFULSET"] ? await import("../scaling/podAdvice.ts") : null;
  const { log, started } = programLog(options);
  const forgetErrors = logProcessErrors(log);
  for (const { level, text } of loaded.notices)
    log[level](pod === null || level === "info" ? text : pod.adaptWarningToPod(text, process.env));
  let atWork: RunHooks["atWork"];
  // The format may also come from an option or a variable.
  const withFormat = ({ config }: LoadedConfig): ServerConfig => ({
    ...config,
    log: { ...config.log, format: options.format ?? null },
  });
  const starting = runServer(
    withFormat(loaded),
    { log, ownsProcess: true, atWork: (core) => atWork?.(core) },
    () => loadCommandConfig(command).then(withFormat),
  );
  const signals = stopOnSignals(starting, log);
  try {
    const server = await Promise.race([starting, signals.leaving]);
    if (server === null) return ExitCode.EXECUTION_FINISHED;
    started();
    collectLater();
    atWork = keepYoungGenerationSmall();
    void tellServiceManager(log);
    const { exitCode } = await server.closed;
    return exitCode;
  } catch (error) {
    // A ZabraError explains itself. Only an unexpected error needs its stack trace.
    const fields = error instanceof ZabraError ? { code: error.code } : { err: error };
    log.fatal(fields, `the server could not start: ${errorText(error)}${await adviceFor(error, advice)}`);
    return exitCodeOf(error, ExitCode.UNEXPECTED_ERROR);
  } finally {
    signals.forget();
    forgetErrors();
  }
}

/**
 * Makes V8 mark its whole heap less often. By default, it starts as soon as new objects might fill the rest
 * of its limit. With a small heap, that is six times a second when clients write znodes of a kilobyte. This
 * gains nothing, because those bytes are released with the new objects anyway. With these flags, marking
 * starts when nine tenths are used. They are set after the start, because the compiled code of the program
 * only fits the initial flags.
 */
function collectLater(): void {
  setGcFlag("incremental-marking-soft-trigger", 90);
  setGcFlag("incremental-marking-hard-trigger", 99);
}
