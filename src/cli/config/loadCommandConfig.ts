import { splitShellArgs } from "../../node/shellQuote.ts";
import type { ConfigInput } from "../../server/config/defaultsAndOverrides.ts";
import { getSharedVariables } from "../../server/config/jvmOptionsAndEnv.ts";
import { loadConfig, type LoadedConfig } from "../../server/config/loadConfig.ts";
import { isRequiredOption } from "../../server/config/securityValues.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import type { Environment } from "../../server/config/settingsStore.ts";
import { isServerProperty } from "../../server/config/settingsTable.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import type { Command } from "../parsedCommand.ts";
import { applyLogback, listLogbackProperties } from "./logbackXml.ts";

type ServeCommand = Extract<Command, { kind: "serve" }> & Pick<ConfigInput, "isReadOnly" | "isMonitoring">;

/** Checks a configuration, and rejects with the error that server startup would report. */
type PreflightCheck = (config: ServerConfig) => Promise<unknown>;

/** Imports the preflight checks lazily, because most startups do not need them. */
const lazyPreflightCheck: PreflightCheck = async (config) =>
  (await import("./preflightChecks.ts")).runPreflightChecks(config);

/**
 * Loads the configuration specified by the command line and the environment. Rejects with a `ZabraError` if
 * it is invalid. Options in shared variables such as JAVA_TOOL_OPTIONS may be intended for other Java
 * programs, so they are ignored if they alone would cause startup to fail, unless they secure the server.
 */
export async function loadCommandConfig(
  { positional, options, defines, isReadOnly, isMonitoring }: ServeCommand,
  env: Environment = process.env,
  preflightCheck: PreflightCheck = lazyPreflightCheck,
): Promise<LoadedConfig> {
  const input: ConfigInput = {
    file: positional.length === 1 ? positional[0] : undefined,
    args: positional.length > 1 ? positional : undefined,
    overrides: { port: options.port, host: options.host, dataDir: options.dataDir, memory: options.memory },
    defines,
    env,
    isReadOnly,
    isMonitoring,
    listUsedProperties: listLogbackProperties,
  };
  const sharedVariableNames = getSharedVariables(input.file).filter(
    (name) => env[name]?.includes("-D") === true,
  );
  return sharedVariableNames.length === 0
    ? loadWithLogback(input)
    : loadIgnoringInvalidOptions(input, sharedVariableNames, preflightCheck);
}

function loadWithLogback(input: ConfigInput): LoadedConfig {
  return applyLogback(loadConfig(input), input.env ?? {});
}

/**
 * Loads the configuration. Options in shared variables, such as JAVA_TOOL_OPTIONS, that would cause startup
 * to fail are ignored and reported.
 */
async function loadIgnoringInvalidOptions(
  input: ConfigInput,
  sharedVariableNames: readonly string[],
  preflightCheck: PreflightCheck,
): Promise<LoadedConfig> {
  const baselineAttempt = await tryLoadConfig(
    { ...input, env: omitProperties(input.env, sharedVariableNames, () => true) },
    preflightCheck,
  );
  const ignoredOptionNotices: Notice[] = [];
  let { env } = input;
  for (;;) {
    const attempt = await tryLoadConfig({ ...input, env }, preflightCheck);
    const { startupError } = attempt;
    if (startupError === null || startupError.message === baselineAttempt.startupError?.message) {
      const loadedConfig = attempt.load();
      return {
        ...loadedConfig,
        notices: [...ignoredOptionNotices, ...loadedConfig.notices],
        warnings: [...ignoredOptionNotices.map(String), ...loadedConfig.warnings],
      };
    }
    const propertyNames = sharedVariableNames.flatMap((variableName) =>
      parsePropertyNames(env?.[variableName]),
    );
    const offendingNames: string[] = [];
    for (const name of propertyNames) {
      const reducedEnv = omitProperties(env, sharedVariableNames, (propertyName) => propertyName === name);
      const reducedAttempt = await tryLoadConfig({ ...input, env: reducedEnv }, preflightCheck);
      if (reducedAttempt.startupError?.message !== startupError.message) offendingNames.push(name);
    }
    const namesToIgnore = offendingNames.length > 0 ? offendingNames : propertyNames;
    env = omitProperties(env, sharedVariableNames, (name) => namesToIgnore.includes(name));
    const reason =
      `${namesToIgnore.map((name) => `-D${name}`).join(" ")} in ${sharedVariableNames.join(", ")} is ignored because it ` +
      `would cause startup to fail: ${startupError.message}`;
    const hint = "If the option is intended for this server, correct it and move it to SERVER_JVMFLAGS";
    ignoredOptionNotices.push(new Notice("error", reason, hint));
  }
}

function omitProperties(
  env: ConfigInput["env"],
  variableNames: readonly string[],
  shouldOmit: (name: string) => boolean,
): ConfigInput["env"] {
  const result: Record<string, string | undefined> = { ...env };
  for (const variableName of variableNames) {
    const remainingArgs = splitShellArgs(env?.[variableName] ?? "").filter(
      (arg) => !parsePropertyNames(arg).some(shouldOmit),
    );
    result[variableName] = remainingArgs.map((arg) => `"${arg.replace(/["\\]/g, "\\$&")}"`).join(" ");
  }
  return result;
}

/** Returns the names of the -D options that apply to a server, and that the server may ignore. */
function parsePropertyNames(text = ""): string[] {
  const propertyNames = splitShellArgs(text)
    .filter((arg) => !isRequiredOption(arg))
    .map((arg) => /^-D([^=]+)/.exec(arg)?.[1] ?? "");
  return propertyNames.filter((name) => name !== "" && isServerProperty(name));
}

interface LoadAttempt {
  /** The error that startup would fail with, or null. */
  readonly startupError: ZabraError | null;
  /** Returns the configuration, or throws if it cannot be loaded. */
  load(): LoadedConfig;
}

async function tryLoadConfig(input: ConfigInput, preflightCheck: PreflightCheck): Promise<LoadAttempt> {
  let loadedConfig: LoadedConfig | null = null;
  const load = (): LoadedConfig => loadedConfig ?? loadWithLogback(input);
  try {
    loadedConfig = loadWithLogback(input);
    await preflightCheck(loadedConfig.config);
    return { startupError: null, load };
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    return { startupError: error, load };
  }
}
