import { basename, dirname, join } from "node:path";
import { errorCode } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { readTextFile } from "../../node/textFile.ts";
import { expandArgumentFiles } from "./argumentFiles.ts";
import type { ConfigInput } from "./startArguments.ts";
import { concernsServer, setsMemory, splitOptions, splitShellWords, type FlagWords } from "./jvmOptions.ts";
import type { ConfigNotices } from "./configNotices.ts";
import { readAssignments, unknownMark, writtenText, type Assignment, type Assignments } from "./javaEnv.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** Environment variables shared with other Java programs. All but the first are read by every JVM. */
const JVM_VARIABLES = ["KAFKA_HEAP_OPTS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];
/** Variables that zkServer.sh passes to the server, in this order. */
const SERVER_VARIABLES = ["SERVER_JVMFLAGS", "JVMFLAGS"];
/** Variables that the start scripts convert to -Xmx, in MB. */
const HEAP_VARIABLES = ["ZK_SERVER_HEAP", "ZOO_HEAP_SIZE"];
/** Files next to zoo.cfg that zkEnv.sh sources, in this order. */
const SHELL_FILES = ["zookeeper-env.sh", "java.env"];
/** Variables that apply only to clients. */
const OF_CLIENTS = new Set(["CLIENT_JVMFLAGS", "ZK_CLIENT_HEAP", "NODE_OPTIONS"]);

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
export function optionPlaces(
  { file, env = {}, defines = [] }: ConfigInput,
  notices: ConfigNotices,
): FlagWords[] {
  const shared = sharedVariables(file).map((name) => {
    const { words } = placeOf(name, env[name]);
    // ZooKeeper's scripts always pass their own -Xmx, so a value intended for other programs never applies.
    const isOfServer = name.startsWith("KAFKA_") && isOfKafka(file);
    const kept = isOfServer ? words : words.filter((word) => !setsMemory(word));
    return { origin: name, words: kept, isShared: true };
  });
  const places = [
    ...shared,
    ...HEAP_VARIABLES.flatMap((name) => heapPlaces(env[name], name)),
    ...(file === undefined || env["ZABRA_ENV_FILES"] !== undefined
      ? []
      : SHELL_FILES.flatMap((name) => filePlaces(join(dirname(file), name), env, notices))),
    ...autocreatePlaces(env["ZOO_DATADIR_AUTOCREATE_DISABLE"], "ZOO_DATADIR_AUTOCREATE_DISABLE"),
    ...SERVER_VARIABLES.map((name) => placeOf(name, env[name])),
    { origin: "the arguments", words: defines },
  ].map((source: FlagWords) => withArgumentFiles(source, notices));
  warnUnreadVariables(env, places, notices);
  return places.map((place) =>
    isHeapSet(env) ? { ...place, words: place.words.filter((word) => !setsMemory(word)) } : place,
  );
}

/**
 * Expands `@file` arguments. An unreadable file aborts startup unless it may be intended for another program.
 */
function withArgumentFiles(place: FlagWords, notices: ConfigNotices): FlagWords {
  const words = expandArgumentFiles(place.words, (file) => {
    try {
      return readTextFile(file);
    } catch (error) {
      if (!(error instanceof ZabraError)) throw error;
      const failure = error.after(`${place.origin}: the argument file ${file} `);
      if (place.isShared !== true) throw failure;
      notices.warn(failure.message);
      return "";
    }
  });
  const isOfOthers = (word: string): boolean =>
    place.isShared === true && setsMemory(word) && !place.words.includes(word);
  return { ...place, words: words.filter((word) => !isOfOthers(word)) };
}

/**
 * Returns the variables shared by Java programs. Kafka's start script also passes KAFKA_OPTS to the ZooKeeper
 * server that it starts with zookeeper.properties.
 */
export function sharedVariables(file: string | undefined): readonly string[] {
  return isOfKafka(file) ? [...JVM_VARIABLES, "KAFKA_OPTS"] : JVM_VARIABLES;
}

function isOfKafka(file: string | undefined): boolean {
  return file !== undefined && basename(file) === "zookeeper.properties";
}

/** Returns true if Node's heap size is set, in which case Java heap options have no effect. */
function isHeapSet(env: Environment): boolean {
  return /max[-_](old[-_]space|heap)[-_]size/.test(env["NODE_OPTIONS"] ?? "");
}

function placeOf(origin: string, text: string | undefined): FlagWords {
  return { origin, words: splitOptions(text ?? "") };
}

/** Returns the property that the start script derives from this variable. */
function autocreatePlaces(value: string | undefined, origin: string): FlagWords[] {
  return value ? [{ origin, words: ["-Dzookeeper.datadir.autocreate=false"] }] : [];
}

/**
 * Returns the -Xmx option that the start script derives from a size in MB. A size with an explicit unit is
 * also accepted.
 */
function heapPlaces(value: string | undefined, origin: string): FlagWords[] {
  if (!value) return [];
  const size = value.trim().replace(/^-Xmx/, "");
  return [{ origin, words: [/^\d+$/.test(size) && size === value.trim() ? `-Xmx${size}m` : `-Xmx${size}`] }];
}

/**
 * Reads the options from a shell script. `$JVMFLAGS` expands to an empty string because that variable is read
 * separately.
 */
function filePlaces(file: string, env: Environment, notices: ConfigNotices): FlagWords[] {
  const text = readShellFile(file, notices);
  if (text === null) return [];
  const own = new Set([...JVM_VARIABLES, ...SERVER_VARIABLES]);
  const { variables, unread } = readFileAssignments(file, text, (name) =>
    own.has(name) ? undefined : (env[name] ?? (name === "ZOOCFGDIR" ? dirname(file) : undefined)),
  );
  if (unread.length > 0) {
    const lines = unread.map(({ line, text: command }) => `line ${line}: ${command}`).join("; ");
    notices.warn(
      `${file}: no shell runs it here, so that only plain assignments count`,
      `not read: ${lines}`,
    );
  }
  const autocreate = variables.get("ZOO_DATADIR_AUTOCREATE_DISABLE");
  const heaps = HEAP_VARIABLES.flatMap((name) => {
    const heap = variables.get(name);
    return heapPlaces(heap?.value, `${file} line ${heap?.line}`);
  });
  const places = [...own].flatMap((name) => {
    const found = variables.get(name);
    return found === undefined ? [] : [knownWords(`${file} line ${found.line}`, found, notices)];
  });
  return [...heaps, ...autocreatePlaces(autocreate?.value, `${file} line ${autocreate?.line}`), ...places];
}

function readFileAssignments(file: string, ...input: Parameters<typeof readAssignments>): Assignments {
  try {
    return readAssignments(...input);
  } catch (error) {
    throw error instanceof ZabraError ? error.after(`${file} `) : error;
  }
}

function readShellFile(file: string, notices: ConfigNotices): string | null {
  try {
    return readTextFile(file);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const isMissing = errorCode(error.cause) === "ENOENT";
    if (!isMissing) notices.warn(`${file}: ${error.message}`, "its options have no effect");
    return null;
  }
}

/** Drops options that only a real shell could evaluate, with a warning. */
function knownWords(origin: string, { value }: Assignment, notices: ConfigNotices): FlagWords {
  const words = splitOptions(value);
  for (const word of words.filter((one) => one.includes(unknownMark)))
    notices.warn(
      `${origin}: ${writtenText(word)} has no effect, since no shell runs here`,
      "write the value itself",
    );
  return { origin, words: words.filter((word) => !word.includes(unknownMark)) };
}

/**
 * Warns about server options in variables that belong to other products and images, such as SOLR_OPTS.
 * ZooKeeper's scripts do not read those variables, but the options may be intended for this server.
 */
function warnUnreadVariables(env: Environment, places: readonly FlagWords[], notices: ConfigNotices): void {
  const read = new Set(places.map(({ origin }) => origin));
  const set = new Set(places.flatMap(({ words }) => words.map(nameOf)));
  for (const [variable, text = ""] of Object.entries(env)) {
    if (!/OPT|FLAGS|ARGS/.test(variable) || read.has(variable) || OF_CLIENTS.has(variable)) continue;
    const names = splitShellWords(text)
      .map(nameOf)
      .filter((name) => name !== "" && concernsServer(name) && !set.has(name));
    if (names.length === 0) continue;
    notices.warn(
      `${variable} is not read here: ${names.map((name) => `-D${name}`).join(" ")} has no effect`,
      "if it is meant for this server, write it into SERVER_JVMFLAGS",
    );
  }
}

function nameOf(word: string): string {
  return /^-D([^=]+)/.exec(word)?.[1] ?? "";
}
