import { basename, dirname, join } from "node:path";
import { readTextFile } from "../../node/textFile.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConfigInput } from "./defaultsAndOverrides.ts";
import {
  type JvmOptionSource,
  splitShellArgs,
  splitOptions,
  isServerProperty,
  isMemoryOption,
  expandArgumentFiles,
  parsePropertyName,
} from "./jvmOptions.ts";
import type { ConfigNotices } from "./settingsStore.ts";
import {
  readAssignments,
  restoreOriginalText,
  unevaluatedMarker,
  type Assignment,
  type ParsedScript,
} from "./shellScriptParser.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Environment variables shared with other Java programs: Kafka's heap options, and three that the JVM itself
 * reads.
 */
const JVM_VARIABLES = ["KAFKA_HEAP_OPTS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];
/** Variables that zkServer.sh passes to the server, in this order. */
const SERVER_VARIABLES = ["SERVER_JVMFLAGS", "JVMFLAGS"];
/** Variables that the start scripts convert to -Xmx, in MB. */
const HEAP_VARIABLES = ["ZK_SERVER_HEAP", "ZOO_HEAP_SIZE"];
/** Files next to zoo.cfg that zkEnv.sh sources, in this order. */
const SHELL_FILES = ["zookeeper-env.sh", "java.env"];
/** Variables that apply only to clients. */
const CLIENT_VARIABLES = new Set(["CLIENT_JVMFLAGS", "ZK_CLIENT_HEAP", "NODE_OPTIONS"]);

/**
 * Returns all sources of -D options, from lowest to highest precedence:
 *
 * - variables read by every JVM
 * - the variables that the start scripts convert to -Xmx
 * - the files that zkServer.sh sources (if it has already sourced them, their variables are in the
 *   environment)
 * - the zkServer.sh variables
 * - the command-line arguments
 *
 * Warns about options in variables that no script passes to the server, and suggests where to put them.
 */
export function collectOptionSources(
  { file, env = {}, defines = [] }: ConfigInput,
  notices: ConfigNotices,
): JvmOptionSource[] {
  const sharedSources = getSharedVariables(file).map((name) => {
    const { args } = createOptionSource(name, env[name]);
    // Drop memory options meant for other programs, as ZooKeeper's scripts would override them with their own
    // -Xmx.
    const isForServer = name.startsWith("KAFKA_") && isKafkaConfig(file);
    const retainedArgs = isForServer ? args : args.filter((arg) => !isMemoryOption(arg));
    return { origin: name, args: retainedArgs, isShared: true };
  });
  const sources = [
    ...sharedSources,
    ...HEAP_VARIABLES.flatMap((name) => getHeapSources(env[name], name)),
    ...(file === undefined || env["ZABRA_ENV_FILES"] !== undefined
      ? []
      : SHELL_FILES.flatMap((name) => readShellFileSources(join(dirname(file), name), env, notices))),
    ...getAutocreateSources(env["ZOO_DATADIR_AUTOCREATE_DISABLE"], "ZOO_DATADIR_AUTOCREATE_DISABLE"),
    ...SERVER_VARIABLES.map((name) => createOptionSource(name, env[name])),
    { origin: "the arguments", args: defines },
  ].map((source: JvmOptionSource) => expandSourceArgumentFiles(source, notices));
  warnAboutIgnoredVariables(env, sources, notices);
  return sources.map((source) =>
    isNodeHeapSizeSet(env) ? { ...source, args: source.args.filter((arg) => !isMemoryOption(arg)) } : source,
  );
}

/**
 * Expands `@file` arguments. An unreadable file aborts startup, or only causes a warning if the source is
 * shared with other Java programs.
 */
function expandSourceArgumentFiles(source: JvmOptionSource, notices: ConfigNotices): JvmOptionSource {
  const args = expandArgumentFiles(source.args, (file) => {
    try {
      return readTextFile(file);
    } catch (error) {
      if (!(error instanceof ZabraError)) throw error;
      const prefixedError = error.withPrefix(`${source.origin}: the argument file ${file} `);
      if (source.isShared !== true) throw prefixedError;
      notices.warn(prefixedError.message);
      return "";
    }
  });
  const isForOtherProgram = (arg: string): boolean =>
    source.isShared === true && isMemoryOption(arg) && !source.args.includes(arg);
  return { ...source, args: args.filter((arg) => !isForOtherProgram(arg)) };
}

/**
 * Returns the variables shared by Java programs. Kafka's start script also passes KAFKA_OPTS to the ZooKeeper
 * server that it starts with zookeeper.properties.
 */
export function getSharedVariables(file: string | undefined): readonly string[] {
  return isKafkaConfig(file) ? [...JVM_VARIABLES, "KAFKA_OPTS"] : JVM_VARIABLES;
}

function isKafkaConfig(file: string | undefined): boolean {
  return file !== undefined && basename(file) === "zookeeper.properties";
}

/** Returns true if NODE_OPTIONS sets the heap size, in which case Java heap options have no effect. */
function isNodeHeapSizeSet(env: Environment): boolean {
  return /max[-_](old[-_]space|heap)[-_]size/.test(env["NODE_OPTIONS"] ?? "");
}

function createOptionSource(origin: string, text: string | undefined): JvmOptionSource {
  return { origin, args: splitOptions(text ?? "") };
}

/** Converts ZOO_DATADIR_AUTOCREATE_DISABLE to a system property, as ZooKeeper's start script does. */
function getAutocreateSources(value: string | undefined, origin: string): JvmOptionSource[] {
  return value ? [{ origin, args: ["-Dzookeeper.datadir.autocreate=false"] }] : [];
}

/**
 * Returns the -Xmx option that the start script derives from a size in MB. A size with an explicit unit is
 * also accepted.
 */
function getHeapSources(value: string | undefined, origin: string): JvmOptionSource[] {
  if (!value) return [];
  const size = value.trim().replace(/^-Xmx/, "");
  return [{ origin, args: [/^\d+$/.test(size) && size === value.trim() ? `-Xmx${size}m` : `-Xmx${size}`] }];
}

/**
 * Reads the JVM options that a shell script sets. Variables such as `$JVMFLAGS` are not expanded from the
 * environment, because those options are collected separately.
 */
function readShellFileSources(file: string, env: Environment, notices: ConfigNotices): JvmOptionSource[] {
  const text = readShellFile(file, notices);
  if (text === null) return [];
  const optionVariables = new Set([...JVM_VARIABLES, ...SERVER_VARIABLES]);
  const { variables, skippedCommands } = readFileAssignments(file, text, (name) =>
    optionVariables.has(name) ? undefined : (env[name] ?? (name === "ZOOCFGDIR" ? dirname(file) : undefined)),
  );
  if (skippedCommands.length > 0) {
    const lines = skippedCommands.map(({ line, text: command }) => `line ${line}: ${command}`).join("; ");
    notices.warn(
      `${file}: Zabra does not run this file in a shell, so only plain assignments are applied`,
      `skipped: ${lines}`,
    );
  }
  const autocreateAssignment = variables.get("ZOO_DATADIR_AUTOCREATE_DISABLE");
  const heapSources = HEAP_VARIABLES.flatMap((name) => {
    const heapAssignment = variables.get(name);
    return getHeapSources(heapAssignment?.value, `${file} line ${heapAssignment?.line}`);
  });
  const sources = [...optionVariables].flatMap((name) => {
    const assignment = variables.get(name);
    return assignment === undefined
      ? []
      : [dropUnevaluatedOptions(`${file} line ${assignment.line}`, assignment, notices)];
  });
  return [
    ...heapSources,
    ...getAutocreateSources(autocreateAssignment?.value, `${file} line ${autocreateAssignment?.line}`),
    ...sources,
  ];
}

function readFileAssignments(file: string, ...args: Parameters<typeof readAssignments>): ParsedScript {
  try {
    return readAssignments(...args);
  } catch (error) {
    throw error instanceof ZabraError ? error.withPrefix(`${file} `) : error;
  }
}

function readShellFile(file: string, notices: ConfigNotices): string | null {
  try {
    return readTextFile(file);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const isMissing = getErrorCode(error.cause) === "ENOENT";
    if (!isMissing) notices.warn(`${file}: ${error.message}`, "ignoring the options in this file");
    return null;
  }
}

/** Drops options that only a real shell could evaluate, with a warning. */
function dropUnevaluatedOptions(
  origin: string,
  { value }: Assignment,
  notices: ConfigNotices,
): JvmOptionSource {
  const args = splitOptions(value);
  for (const arg of args.filter((candidate) => candidate.includes(unevaluatedMarker)))
    notices.warn(
      `${origin}: ${restoreOriginalText(arg)} has no effect because only a shell can evaluate it`,
      "use a literal value",
    );
  return { origin, args: args.filter((arg) => !arg.includes(unevaluatedMarker)) };
}

/**
 * Warns about server options in variables that belong to other products and container images, such as
 * SOLR_OPTS. ZooKeeper's scripts do not read those variables, but the options may be intended for this
 * server.
 */
function warnAboutIgnoredVariables(
  env: Environment,
  sources: readonly JvmOptionSource[],
  notices: ConfigNotices,
): void {
  const usedVariables = new Set(sources.map(({ origin }) => origin));
  const definedProperties = new Set(sources.flatMap(({ args }) => args.map(parsePropertyName)));
  for (const [variable, text = ""] of Object.entries(env)) {
    if (!/OPT|FLAGS|ARGS/.test(variable) || usedVariables.has(variable) || CLIENT_VARIABLES.has(variable))
      continue;
    const names = splitShellArgs(text)
      .map(parsePropertyName)
      .filter((name) => name !== "" && isServerProperty(name) && !definedProperties.has(name));
    if (names.length === 0) continue;
    notices.warn(
      `the server does not read ${variable}, so ${names.map((name) => `-D${name}`).join(" ")} has no effect`,
      "if the option is intended for this server, move it to SERVER_JVMFLAGS",
    );
  }
}
