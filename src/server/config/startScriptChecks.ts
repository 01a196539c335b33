import { statSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { createFileError, isPresent, readUserFile } from "../../node/textFile.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import type { LoadedConfig } from "./loadConfig.ts";
import { optionsFileNames } from "./optionsFiles.ts";
import type { Environment } from "./settingsStore.ts";
import { findSettingSpec, isServerProperty } from "./settingsTable.ts";
import { isSecuritySetting } from "./unknownSettings.ts";

/** Matches script lines that cannot pass options to the server: comments, help text and client options. */
const IRRELEVANT_LINE = /^(#|echo\b|(export\s+)?(CLIENT_JVMFLAGS|ZOO_DATADIR_AUTOCREATE)=)/;
const ASSIGNMENT_PATTERN = /^(?:(?:export|readonly|declare(?:\s+-\w+)?)\s+)?(\w+)\+?=(.*)/;
const SOURCED_FILE = /(?:^|[;&|{]|\b(?:then|else|do))\s*(?:\.|source)\s+((?:"[^"]*"|[^\s;&|"]){1,999})/g;
const ARGUMENT_FILE = /(?:(?<=^|[\s"'=(])@|-XX:VMOptionsFile=)([^\s;&|)`]+)/g;
const SUBSTITUTED_FILE = /(?:\$\(|`)(?:cat\s|<)\s*([^\s;&|)`]+)/g;

/** Matches `$NAME`, `${NAME}` and the start of other variable expansions. */
const VARIABLE_REFERENCE = /\$\{?([A-Za-z_]\w*)/g;

/** The parts of a shell script line that can pass JVM options to the server. */
interface ScriptLine {
  readonly line: number;
  /** The server's system properties that the line sets with `-D`. */
  readonly properties: readonly string[];
  /** Variables that the line expands. */
  readonly variables: readonly string[];
  /** Sourced scripts and option files, as written but with quotes removed. */
  readonly files: readonly string[];
  readonly assignment: { readonly name: string; readonly value: string } | null;
}

/** Scans a shell script without running it. */
export function parseScript(text: string): ScriptLine[] {
  const lines: ScriptLine[] = [];
  let isSkipped = false;
  for (const [index, rawLine] of text.split("\n").entries()) {
    const line = rawLine.trim();
    isSkipped ||= IRRELEVANT_LINE.test(line);
    if (!isSkipped) lines.push(parseLine(line.split(/\s#/)[0], index + 1));
    isSkipped &&= line.endsWith("\\") && !line.startsWith("#");
  }
  return lines;
}

function parseLine(code: string, line: number): ScriptLine {
  const findAll = (pattern: RegExp): string[] => Array.from(code.matchAll(pattern), ([, capture]) => capture);
  const unquote = (text: string): string => text.replace(/["']/g, "");
  const assignment = ASSIGNMENT_PATTERN.exec(code);
  // Check only lines that mention options, because ZooKeeper's scripts also use cat to read the PID file and
  // myid.
  const substitutedFiles = /FLAGS|OPT|ARGS/.test(code) ? findAll(SUBSTITUTED_FILE) : [];
  return {
    line,
    properties: findAll(/(?<![\w-])-D([\w.-]+)/g).filter(isServerProperty),
    variables: findAll(VARIABLE_REFERENCE),
    files: [...findAll(SOURCED_FILE), ...findAll(ARGUMENT_FILE), ...substitutedFiles].map(unquote),
    assignment: assignment === null ? null : { name: assignment[1], value: unquote(assignment[2]) },
  };
}

/**
 * Paths of ZooKeeper's start scripts relative to `bin`, including the rollback copy recommended in the manual
 * and the original zkServer.sh as renamed by the Debian package.
 */
const START_SCRIPT_PATHS = [
  "zkEnv.sh",
  "../libexec/zkEnv.sh",
  "zkServer.sh",
  "../bin-apache/zkServer.sh",
  "zkServer.sh.apache",
];

/** Variables that Zabra reads directly or that apply only to clients. */
const HANDLED_VARIABLE = /^(SERVER_|CLIENT_)?JVMFLAGS$|^ZOO_DATADIR_AUTOCREATE$/;
const maxPathLength = 4096;

/** A system property and the script location that passes it to the server. */
interface ScriptProperty {
  readonly property: string;
  readonly origin: string;
}

/**
 * Finds options that customized ZooKeeper start scripts set but this server does not receive. Throws {@link
 * ZabraError} for security-related options, and returns warnings for other options. A property that is
 * already configured is not reported, even with a different value, because the script may set it
 * conditionally.
 */
export function checkStartScripts(
  { config, properties, fileVariables }: LoadedConfig,
  env: Environment,
): Notice[] {
  const { file } = config.source;
  if (file === null) return [];
  const directory = resolve(env["ZABRA_SCRIPT_DIR"] ?? join(dirname(file), "..", "bin"));
  const hint = `set the same options in SERVER_JVMFLAGS in ${join(dirname(file), "java.env")}, or remove them from the script`;
  const scanner = new ScriptScanner(directory, resolve(dirname(file)), { ...env, ...fileVariables }, hint);
  for (const name of START_SCRIPT_PATHS) {
    const script = join(directory, name);
    const hasScriptRun = name.endsWith("zkEnv.sh") && Boolean(env["ZABRA_ZKENV"]);
    const unappliedProperties = (hasScriptRun ? scanner.scanExports(script) : scanner.scan(script)).filter(
      ({ property }) =>
        !properties.has(property) &&
        findSettingSpec(property.replace(/^zookeeper\./, ""))?.support === "supported",
    );
    if (unappliedProperties.length === 0) continue;
    const options = [...new Set(unappliedProperties.map(({ property }) => `-D${property}`))];
    const securityProperty = unappliedProperties.find(({ property }) => isSecuritySetting(property));
    const cause = hasScriptRun
      ? "this variable is not passed to the server"
      : "Zabra does not run this script";
    const reason =
      `${(securityProperty ?? unappliedProperties[0]).origin}: ${cause}, so the server would start without ` +
      `${options.join(" ")}`;
    if (securityProperty !== undefined) throw new ZabraError(reason, hint);
    scanner.notices.push(new Notice("warn", reason, hint));
  }
  return scanner.notices;
}

/** Traces the variables and files through which scripts pass options to the server. */
class ScriptScanner {
  readonly notices: Notice[] = [];
  readonly #env: Environment;
  readonly #hint: string;
  /** Unexpanded values that the scripts assign, by variable name. Environment variables take precedence. */
  readonly #assignedValues = new Map<string, string[]>();
  readonly #visited = new Set<string>();

  constructor(scriptDirectory: string, configDirectory: string, env: Environment, hint: string) {
    this.#env = { ZOOCFGDIR: configDirectory, ...env, ZOOBIN: scriptDirectory, ZOOBINDIR: scriptDirectory };
    this.#hint = hint;
  }

  /** Returns the properties that a script would set if it were executed. */
  scan(script: string): ScriptProperty[] {
    return this.#readScript(script).flatMap((line) => this.#scanLine(line, `${script} line ${line.line}`));
  }

  /** Returns the properties in the variables that a script has exported, excluding client properties. */
  scanExports(script: string): ScriptProperty[] {
    const clientProperties = parseScript(this.#env["CLIENT_JVMFLAGS"] ?? "").flatMap(
      ({ properties }) => properties,
    );
    return this.#readScript(script).flatMap(({ assignment, files, line }) => {
      // The shell continues after a file that it cannot read.
      for (const file of files) this.#readScript(this.#expandPath(file));
      if (assignment === null || HANDLED_VARIABLE.test(assignment.name)) return [];
      return parseScript(this.#env[assignment.name] ?? "")
        .flatMap(({ properties }) => properties)
        .filter((property) => !clientProperties.includes(property))
        .map((property) => ({ property, origin: `${script} line ${line}` }));
    });
  }

  #scanLine({ properties, variables, files }: ScriptLine, origin: string): ScriptProperty[] {
    return [
      ...properties.map((property) => ({ property, origin })),
      ...variables.flatMap((name) => this.#scanVariable(name, origin)),
      ...files.flatMap((file) => this.#scanFile(file, origin)),
    ];
  }

  #scanVariable(name: string, origin: string): ScriptProperty[] {
    if (HANDLED_VARIABLE.test(name) || !this.#markVisited(`$${name}`)) return [];
    return parseScript(this.#getVariableValues(name).join("\n")).flatMap((line) =>
      this.#scanLine(line, origin),
    );
  }

  #scanFile(rawPath: string, origin: string): ScriptProperty[] {
    const path = this.#expandPath(rawPath);
    // Skip the environment files and zkEnv.sh, which are handled separately.
    const isEnvFile = optionsFileNames.some((name) => path === this.#expandPath(`$ZOOCFGDIR/${name}`));
    if (isEnvFile || basename(path) === "zkEnv.sh") return [];
    if (isAbsolute(path) && !/[$`*]/.test(path)) return this.scan(resolve(path));
    const reason = `${origin}: cannot check the file referenced on this line for JVM options`;
    this.notices.push(new Notice("warn", reason, `if the file contains JVM options, ${this.#hint}`));
    return [];
  }

  #expandPath(rawPath: string): string {
    let path = rawPath;
    for (let depth = 0; depth < 5 && path.length < maxPathLength; depth++)
      path = path.replace(
        /\$(\w+)|\$\{(\w+)\}/g,
        (reference, bareName?: string, bracedName?: string) =>
          this.#getVariableValues(bareName ?? bracedName ?? "").at(-1) ?? reference,
      );
    return path;
  }

  #getVariableValues(name: string): readonly string[] {
    return Object.hasOwn(this.#env, name) ? [this.#env[name] ?? ""] : (this.#assignedValues.get(name) ?? []);
  }

  /** Marks a file or variable as visited. Returns false if it was already visited. */
  #markVisited(key: string): boolean {
    if (this.#visited.has(key)) return false;
    this.#visited.add(key);
    return true;
  }

  /** Parses a script and records its assignments. Returns no lines if the script was already read. */
  #readScript(script: string): ScriptLine[] {
    if (!this.#markVisited(script)) return [];
    let text = "";
    try {
      if (statSync(script).isFile()) text = readUserFile(script).toString("latin1");
    } catch (error) {
      if (isPresent(script))
        throw createFileError(`${script} may set JVM options, but cannot be read`, error);
      const code = getErrorCode(error);
      if (code !== "ENOENT" && code !== "ENOTDIR")
        this.notices.push(new Notice("warn", `cannot check ${script} for JVM options (${code})`));
    }
    // Skip Zabra's own zkServer.sh, which replaces ZooKeeper's.
    if (basename(script) === "zkServer.sh" && text.includes("$ZABRA_PROGRAM")) return [];
    const lines = parseScript(text);
    for (const { assignment } of lines) {
      if (assignment === null) continue;
      const values = this.#assignedValues.get(assignment.name) ?? [];
      values.push(assignment.value);
      this.#assignedValues.set(assignment.name, values);
    }
    return lines;
  }
}
