import { readFileSync, statSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { errorCode } from "../../core/thrown.ts";
import { Notice, ZabraError } from "../../core/zabraError.ts";
import { findKey } from "./findKey.ts";
import type { Environment } from "./jvmOptionPlaces.ts";
import type { LoadedConfig } from "./loadConfig.ts";
import { parseScript, type ScriptLine } from "./scriptSyntax.ts";
import { isSecuritySetting } from "./securitySettings.ts";

/**
 * Paths to ZooKeeper's scripts, relative to the `bin` directory: the original locations, the backup copy that
 * the manual recommends for rollback, and the name that the Debian package moves the script to.
 */
const SCRIPTS = [
  "zkEnv.sh",
  "../libexec/zkEnv.sh",
  "zkServer.sh",
  "../bin-apache/zkServer.sh",
  "zkServer.sh.apache",
];

/** Files in the configuration directory that Zabra or its scripts read. */
const ENV_FILES = ["zookeeper-env.sh", "java.env"];
/** Variables that Zabra reads directly or that apply only to clients. */
const HANDLED_VARIABLE = /^(SERVER_|CLIENT_)?JVMFLAGS$|^ZOO_DATADIR_AUTOCREATE$/;
const pathLengthMax = 4096;

/** A system property and the script location that passes it to the server. */
interface ScriptProperty {
  readonly property: string;
  readonly origin: string;
}

/**
 * Finds options that were added to ZooKeeper's start scripts but do not reach this server. Throws
 * {@link ZabraError} if any of them is security-related, and returns warnings for the rest. Any explicitly
 * configured value is accepted as the operator's choice, because the script's own value may be conditional.
 */
export function checkStartScripts({ config, properties }: LoadedConfig, env: Environment): Notice[] {
  const { file } = config.source;
  if (file === null) return [];
  const directory = resolve(env["ZABRA_SCRIPT_DIR"] ?? join(dirname(file), "..", "bin"));
  const advice = `set the same options in SERVER_JVMFLAGS in ${join(dirname(file), "java.env")}, or remove them from the script`;
  const scanner = new ScriptScanner(directory, resolve(dirname(file)), env, advice);
  for (const name of SCRIPTS) {
    const script = join(directory, name);
    const hasRun = name.endsWith("zkEnv.sh") && Boolean(env["ZABRA_ZKENV"]);
    const lost = (hasRun ? scanner.scanExports(script) : scanner.scan(script)).filter(
      ({ property }) =>
        !properties.has(property) && findKey(property.replace(/^zookeeper\./, ""))?.keyClass === "H",
    );
    if (lost.length === 0) continue;
    const options = [...new Set(lost.map(({ property }) => `-D${property}`))];
    const unsafe = lost.find(({ property }) => isSecuritySetting(property));
    const cause = hasRun ? "this variable is not passed on" : "this script is not run";
    const reason = `${(unsafe ?? lost[0]).origin}: ${cause}, so the server would lose ${options.join(" ")}`;
    if (unsafe !== undefined) throw new ZabraError(reason, advice);
    scanner.notices.push(new Notice("warn", reason, advice));
  }
  return scanner.notices;
}

/** Traces the variables and files through which scripts pass options to the server. */
class ScriptScanner {
  readonly notices: Notice[] = [];
  readonly #env: Environment;
  readonly #advice: string;
  /** Unexpanded values assigned by scripts. The environment takes precedence. */
  readonly #assigned = new Map<string, string[]>();
  readonly #visited = new Set<string>();

  constructor(scriptDirectory: string, configDirectory: string, env: Environment, advice: string) {
    this.#env = { ZOOCFGDIR: configDirectory, ...env, ZOOBIN: scriptDirectory, ZOOBINDIR: scriptDirectory };
    this.#advice = advice;
    // Only the assignments in these files matter here. Any problems with them were reported when the
    // configuration was loaded.
    for (const name of ENV_FILES) this.#read(join(configDirectory, name));
    this.notices.length = 0;
  }

  /** Returns the properties set by a script that is not executed. */
  scan(script: string): ScriptProperty[] {
    return this.#read(script).flatMap((line) => this.#scanLine(line, `${script} line ${line.line}`));
  }

  /** Returns the properties in the variables that a script has exported, excluding client properties. */
  scanExports(script: string): ScriptProperty[] {
    const ofClients = parseScript(this.#env["CLIENT_JVMFLAGS"] ?? "").flatMap(({ properties }) => properties);
    return this.#read(script).flatMap(({ assignment, line }) => {
      if (assignment === null || HANDLED_VARIABLE.test(assignment.name)) return [];
      return parseScript(this.#env[assignment.name] ?? "")
        .flatMap(({ properties }) => properties)
        .filter((property) => !ofClients.includes(property))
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
    if (HANDLED_VARIABLE.test(name) || !this.#visit(`$${name}`)) return [];
    return parseScript(this.#valuesOf(name).join("\n")).flatMap((line) => this.#scanLine(line, origin));
  }

  #scanFile(written: string, origin: string): ScriptProperty[] {
    const path = this.#expand(written);
    // These are checked or read separately.
    const isEnvFile = ENV_FILES.some((name) => path === this.#expand(`$ZOOCFGDIR/${name}`));
    if (isEnvFile || basename(path) === "zkEnv.sh") return [];
    if (isAbsolute(path) && !/[$`*]/.test(path)) return this.scan(resolve(path));
    const reason = `${origin}: the file that this line reads cannot be checked for JVM options`;
    this.notices.push(new Notice("warn", reason, `if it has any, ${this.#advice}`));
    return [];
  }

  #expand(written: string): string {
    let path = written;
    for (let depth = 0; depth < 5 && path.length < pathLengthMax; depth++)
      path = path.replace(
        /\$(\w+)|\$\{(\w+)\}/g,
        (reference, bare?: string, braced?: string) =>
          this.#valuesOf(bare ?? braced ?? "").at(-1) ?? reference,
      );
    return path;
  }

  #valuesOf(name: string): readonly string[] {
    return Object.hasOwn(this.#env, name) ? [this.#env[name] ?? ""] : (this.#assigned.get(name) ?? []);
  }

  /** Marks a file or variable as visited. Returns false if it was already visited. */
  #visit(key: string): boolean {
    if (this.#visited.has(key)) return false;
    this.#visited.add(key);
    return true;
  }

  /** Parses a file once, and records its assignments. */
  #read(script: string): ScriptLine[] {
    if (!this.#visit(script)) return [];
    let text = "";
    try {
      if (statSync(script).isFile()) text = readFileSync(script, "latin1");
    } catch (error) {
      const code = errorCode(error);
      if (code !== "ENOENT" && code !== "ENOTDIR")
        this.notices.push(new Notice("warn", `${script} cannot be checked for JVM options (${code})`));
    }
    // Skip Zabra's own zkServer.sh, which replaces ZooKeeper's.
    if (basename(script) === "zkServer.sh" && text.includes("$ZABRA_PROGRAM")) return [];
    const lines = parseScript(text);
    for (const { assignment } of lines) {
      if (assignment === null) continue;
      const values = this.#assigned.get(assignment.name) ?? [];
      values.push(assignment.value);
      this.#assigned.set(assignment.name, values);
    }
    return lines;
  }
}
