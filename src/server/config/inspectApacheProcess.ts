import { spawnSync } from "node:child_process";
import { lstatSync, readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import { parsePositionalArgs } from "./defaultsAndOverrides.ts";
import {
  collectSystemProperties,
  expandArgumentFiles,
  parseArgumentFile,
  type JvmOptionSource,
} from "./jvmOptions.ts";
import { parseJavaProperties, standardJvmProperties } from "./propertiesFileParser.ts";
import { ConfigNotices, Settings, type SourcedValue } from "./settingsStore.ts";
import { findSettingSpec, getPropertyName, getSettingSpec } from "./settingsTable.ts";
import { parseHeapLimit } from "./xmxOption.ts";

const probeTimeoutMs = 20_000;

/**
 * Returns the default charset of a running JVM, or null if it cannot be determined. Runs the same `java`
 * binary with the same locale variables, because the variables alone are unreliable: the locale may not be
 * installed, and Java 18 and later default to UTF-8.
 *
 * @param environment The JVM's environment variables, as `name=value`.
 * @param options `-Dfile.encoding=COMPAT`, if the JVM was started with that option.
 */
function probeJvmCharset(
  pid: string,
  environment: readonly string[],
  options: readonly string[],
): string | null {
  const procDir = `/proc/${pid}`;
  try {
    const javaPath = readlinkSync(`${procDir}/exe`);
    // Never run another user's binary. Also skip a JVM in a container, whose binary and locales differ from
    // those visible to this process.
    const canProbe =
      statSync(procDir).uid === process.getuid?.() &&
      [0, process.getuid()].includes(statSync(javaPath).uid) &&
      // Check again to avoid a race in which the process changes its user and executable.
      readlinkSync(`${procDir}/exe`) === javaPath &&
      ["ns/mnt", "root"].every(
        (name) => readlinkSync(`${procDir}/${name}`) === readlinkSync(`/proc/self/${name}`),
      );
    // If the executable has been replaced, its name ends in " (deleted)".
    if (!canProbe || basename(javaPath) !== "java") return null;
    const localeVariables = environment.flatMap((entry) => {
      const match = /^(LANG|LC_\w+|LOCPATH)=(.*)$/s.exec(entry);
      return match === null ? [] : [[match[1], match[2]] as const];
    });
    const { stderr } = spawnSync(
      javaPath,
      ["-Xmx32m", "-XX:-UsePerfData", ...options, "-XshowSettings:properties", "-version"],
      { env: Object.fromEntries(localeVariables), encoding: "latin1", timeout: probeTimeoutMs },
    );
    return /^\s*file\.encoding = (\S+)$/m.exec(stderr)?.[1] ?? null;
  } catch {
    return null;
  }
}

/** The configuration that a running Apache ZooKeeper server was started with. */
export interface ApacheServer {
  readonly settings: Settings;
  /** Base directory for relative paths in the settings. */
  readonly workingDirectory: string;
  readonly jvmOptions: readonly string[];
  readonly heapBytes: number | null;
  /** The JVM's default charset, or null if it cannot be determined. */
  readonly charset: string | null;
  /** Values of the system properties referenced by the JAAS file or its path. May include secrets. */
  readonly jaasProperties: ReadonlyMap<string, string | undefined>;
  /** Where the settings were read from, such as the command line or a file path. */
  readonly sources: readonly string[];
  /**
   * Problems encountered while reading the settings. If any is an error, `settings` may not match the running
   * server.
   */
  readonly notices: readonly Notice[];
}

const MAIN_CLASS_PATTERN = /^org\.apache\.zookeeper\.server\.(quorum\.QuorumPeerMain|ZooKeeperServerMain)$/;
/** Properties that ZooKeeper itself sets for `secureClientPort`, `ssl.crl` and `ssl.ocsp`. */
const DERIVED_PROPERTY_PATTERN =
  /^zookeeper\.authProvider\.x509$|\.(checkRevocation|enableCRLDP|enableStatusRequestExtension)$/;
const APACHE_3_10_JAR_PATTERN = /\bzookeeper-3\.10\.[^/:]*\.jar/;
/** Defaults that changed in ZooKeeper 3.10. Zabra keeps the 3.9 defaults. */
const APACHE_3_10_DEFAULTS = {
  "multiRead.maxOps": "1000",
  "multiRead.maxResponseBytes": "67108864",
  "znode.container.maxNeverUsedIntervalMs": "300000",
  "admin.enableServer": "false",
  "ssl.quorum.allowReverseDnsLookup": "false",
};
const adminRequestTimeoutMs = 5000;
/** Maximum number of symbolic links that Linux follows when resolving a path. */
const maxSymlinks = 40;
/** USER_HZ, the unit of times in /proc on every Linux architecture that Node supports. */
const clockTicksPerSecond = 100;

/** The placeholder that the AdminServer returns instead of a secret. */
export const REDACTED = "***";

/**
 * Reads the settings of a local JVM from /proc, from the files that the JVM was started with, and from its
 * AdminServer, without signaling or modifying the process. Throws {@link ZabraError} if the process cannot be
 * inspected or is not a ZooKeeper server.
 */
export async function inspectApacheProcess(pid: string): Promise<ApacheServer> {
  const jvm = new JvmProcess(pid);
  const commandLine = expandArgumentFiles(jvm.readProcList("cmdline").slice(1), (file) =>
    jvm.readStartupFile(file),
  );
  const mainClassIndex = commandLine.findIndex((arg) => MAIN_CLASS_PATTERN.test(arg));
  if (mainClassIndex === -1)
    throw new ZabraError(
      `--compare ${pid}: this process is not an Apache ZooKeeper server`,
      "pass the PID of a running JVM whose main class is QuorumPeerMain or ZooKeeperServerMain",
    );
  const optionSources: JvmOptionSource[] = [
    jvm.readOptions("JAVA_TOOL_OPTIONS"),
    jvm.readOptions("JDK_JAVA_OPTIONS"),
    { origin: "the command line", args: commandLine.slice(0, mainClassIndex) },
    jvm.readOptions("_JAVA_OPTIONS"),
  ];
  // Notices about how Zabra treats JVM options do not apply to the inspected JVM, so they are discarded.
  const discardedNotices = new ConfigNotices();
  const settings = new Settings(collectSystemProperties(optionSources, discardedNotices), discardedNotices);
  const args = commandLine.slice(mainClassIndex + 1);
  if (args.length === 1) applyConfigFile(settings, args[0], jvm.readStartupFile(args[0], "latin1"));
  else for (const { key, ...setting } of parsePositionalArgs(args)) settings.byName.set(key, setting);
  const sources = ["command line", "environment", ...jvm.startupFiles];
  // A wildcard classpath does not include the JAR's name, but the JVM keeps the JAR open.
  const isVersion310 = [...commandLine, ...jvm.listOpenFiles()].some((text) =>
    APACHE_3_10_JAR_PATTERN.test(text),
  );
  if (
    settings.getBoolean("admin.enableServer", !isVersion310) &&
    (await applyAdminProperties(settings, commandLine.slice(mainClassIndex).join(" "), jvm.notices))
  )
    sources.push("AdminServer");
  if (isVersion310) applyVersion310Defaults(settings);
  const jaasProperties = readJaasProperties(jvm, settings);
  const encoding = settings.properties.get("file.encoding")?.value;
  // With COMPAT, Java 18 and later take the charset from the locale.
  const compatOptions = encoding === "COMPAT" ? ["-Dfile.encoding=COMPAT"] : [];
  const hasExplicitEncoding = encoding !== undefined && compatOptions.length === 0;
  return {
    settings,
    charset: hasExplicitEncoding
      ? encoding
      : probeJvmCharset(pid, jvm.readProcList("environ"), compatOptions),
    workingDirectory: jvm.workingDirectory,
    jvmOptions: optionSources.flatMap(({ args: jvmArgs }) => jvmArgs),
    heapBytes: parseHeapLimit(optionSources, discardedNotices)?.bytes ?? null,
    jaasProperties,
    sources,
    notices: jvm.notices.getAll(),
  };
}

/** Strips the `=` and `file:` prefixes that Java allows in the path of a JAAS file. */
export function stripPathPrefix(value: string): string {
  return value.replace(/^=?(file:(\/\/)?)?/, "");
}

function readJaasProperties(jvm: JvmProcess, settings: Settings): Map<string, string | undefined> {
  const usedProperties = new Map<string, string | undefined>();
  const expand = (text: string): string =>
    text.replace(/\$\{([^${}]+)\}/g, (reference, name: string) => {
      if (name === "/") return name;
      // This command runs as the same user as the JVM, so built-in properties other than user.dir have the
      // same values in both processes.
      const builtInValue = name === "user.dir" ? jvm.workingDirectory : standardJvmProperties.get(name)?.();
      usedProperties.set(name, settings.properties.get(name)?.value ?? builtInValue);
      return usedProperties.get(name) ?? reference;
    });
  const file = settings.getNonEmptyString("java.security.auth.login.config");
  if (file !== undefined) expand(jvm.readStartupFile(stripPathPrefix(expand(file))));
  return usedProperties;
}

function applyVersion310Defaults(settings: Settings): void {
  const hasQuorumTls = settings.find("ssl.quorum.keyStore.location") !== undefined;
  for (const [name, value] of Object.entries(APACHE_3_10_DEFAULTS))
    if (settings.find(name) === undefined && (hasQuorumTls || !name.startsWith("ssl.")))
      settings.properties.set(getPropertyName(getSettingSpec(name)), { value, origin: "the 3.10 default" });
}

/**
 * Applies zoo.cfg exactly as `QuorumPeerConfig.parseProperties` does, without Zabra's automatic fixes for
 * common mistakes.
 */
function applyConfigFile(settings: Settings, file: string, text: string): void {
  for (const entry of parseJavaProperties(text)) {
    const key = entry.key.trim();
    const setting = { value: entry.value.trim(), origin: `${file} line ${entry.line}` };
    if (findSettingSpec(key)?.kind.startsWith("cfg") === true) settings.byName.set(key, setting);
    else settings.properties.set(`zookeeper.${key}`, setting);
  }
}

/**
 * Replaces the system properties with those reported by the AdminServer, which include properties set
 * programmatically. Returns false if the AdminServer is unavailable.
 */
async function applyAdminProperties(
  settings: Settings,
  javaCommand: string,
  notices: ConfigNotices,
): Promise<boolean> {
  const address = settings
    .getString("admin.serverAddress", "0.0.0.0")
    .replace(/^(0\.0\.0\.0|::|)$/, "127.0.0.1");
  const host = /^[^[].*:|^:/.test(address) ? `[${address}]` : address;
  const path = settings.getString("admin.commandURL", "/commands");
  const url = `http://${host}:${settings.getInt("admin.serverPort")}${path}/system_properties`;
  let reportedProperties: Map<string, unknown>;
  try {
    const response = await fetch(url, {
      redirect: "error",
      signal: AbortSignal.timeout(adminRequestTimeoutMs),
    });
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    reportedProperties = new Map(Object.entries(Object(await response.json().catch(() => null))));
    if (reportedProperties.get("sun.java.command") !== javaCommand)
      throw new Error("the response came from a different process");
  } catch (error) {
    const cause = getErrorMessage(Object(error).cause ?? error);
    notices.warn(`cannot read ${url} (${cause}), so properties set by Java code are not compared`);
    return false;
  }
  const optionProperties = new Map<string, SourcedValue>(settings.properties);
  settings.properties.clear();
  for (const [name, value] of reportedProperties) {
    const existingSetting = optionProperties.get(name);
    if (typeof value !== "string" || (existingSetting === undefined && DERIVED_PROPERTY_PATTERN.test(name)))
      continue;
    const isConfirmed =
      existingSetting !== undefined && (value === existingSetting.value || value === REDACTED);
    settings.properties.set(name, isConfirmed ? existingSetting : { value, origin: "system_properties" });
  }
  return true;
}

/**
 * Inspects a process through /proc. Files are read through `/proc/<pid>/root`, so processes in containers are
 * supported.
 */
class JvmProcess {
  readonly notices = new ConfigNotices();
  /** Files that {@link readStartupFile} has read. */
  readonly startupFiles: string[] = [];
  readonly workingDirectory: string;
  readonly #pid: string;
  readonly #startTimeMs: number;

  constructor(pid: string) {
    if (!/^\d+$/.test(pid))
      throw new ZabraError(
        `--compare: ${JSON.stringify(pid)} is not a process ID`,
        "pass the PID of a running Apache ZooKeeper server (to list them, run pgrep -af QuorumPeerMain)",
      );
    if (process.platform !== "linux")
      throw new ZabraError(
        "--compare requires Linux because it reads the JVM's options from /proc; nothing was compared",
        "manually compare the output of zabra --print-config with zoo.cfg and with the output of jcmd " +
          `${pid} VM.system_properties`,
      );
    this.#pid = pid;
    this.workingDirectory = this.#accessProcEntry("cwd", (path) => readlinkSync(path));
    const startTicks = Number(this.#readProcFile("stat").split(") ").at(-1)?.split(" ")[19]);
    const bootTimeSeconds = Number(/^btime (\d+)/m.exec(readFileSync("/proc/stat", "utf8"))?.[1]);
    // /proc/stat rounds the boot time down to a whole second, so add one second to get an upper bound.
    this.#startTimeMs = (bootTimeSeconds + 1 + startTicks / clockTicksPerSecond) * 1000;
  }

  readProcList(name: "cmdline" | "environ"): string[] {
    return this.#readProcFile(name).replace(/\0$/, "").split("\0");
  }

  listOpenFiles(): string[] {
    const directory = `/proc/${this.#pid}/fd`;
    return readdirSync(directory).flatMap((fd) => {
      try {
        return [readlinkSync(`${directory}/${fd}`)];
      } catch {
        // The descriptor was closed after the directory was listed.
        return [];
      }
    });
  }

  /** Returns the options from an environment variable that the JVM reads automatically. */
  readOptions(variable: string): JvmOptionSource {
    const entry = this.readProcList("environ").find((candidate) => candidate.startsWith(`${variable}=`));
    // Quotes work as in an argument file, but backslashes and # are ordinary characters.
    const text = (entry?.slice(variable.length + 1) ?? "").replace(/"[^"]*"|'[^']*'|#/g, (part) =>
      part === "#" ? '"#"' : part.replaceAll("\\", "\\\\"),
    );
    const args = expandArgumentFiles(parseArgumentFile(text), (file) => this.readStartupFile(file));
    return { origin: variable, args };
  }

  /** Reads a file that the JVM read at startup. Records an error if the file may have changed since then. */
  readStartupFile(name: string, encoding: BufferEncoding = "utf8"): string {
    const file = resolve(this.workingDirectory, name);
    const hint = "restart Apache ZooKeeper and compare again";
    try {
      const path = this.#resolvePath(
        isAbsolute(name) ? name : `${this.workingDirectory}/${name}`,
        (changedPath) =>
          this.notices.error(
            `${changedPath} changed after the JVM started, so the values in use are unknown`,
            hint,
          ),
      );
      this.startupFiles.push(file);
      return readFileSync(path, encoding);
    } catch (error) {
      throw new ZabraError(
        `--compare ${this.#pid}: cannot read ${file}, which the process was started with ` +
          `(${getErrorCode(error)})`,
        `restore the file, or ${hint}`,
      );
    }
  }

  /**
   * Resolves a path as the process would, and returns its location under /proc. Calls `onChanged` for each
   * path component (file, directory or symbolic link) that was modified or replaced after the process
   * started.
   */
  #resolvePath(path: string, onChanged: (path: string) => void): string {
    const root = `/proc/${this.#pid}/root`;
    const segments = path.split("/");
    let currentPath = "/";
    let linkCount = 0;
    for (let segment = segments.shift(); segment !== undefined; segment = segments.shift()) {
      currentPath = join(currentPath, segment);
      if (/^\.{0,2}$/.test(segment)) continue;
      const stats = lstatSync(root + currentPath);
      // Adding an entry updates both a directory's mtime and its ctime. Moving the directory updates only its
      // ctime.
      const isEntryChange =
        stats.isDirectory() &&
        (stats.ctimeMs <= stats.mtimeMs ||
          statSync(root + dirname(currentPath)).mtimeMs <= this.#startTimeMs);
      // Unlike mtime, ctime also detects a file that was moved into place.
      if (!(stats.ctimeMs <= this.#startTimeMs) && !isEntryChange) onChanged(currentPath);
      if (!stats.isSymbolicLink()) continue;
      if (++linkCount > maxSymlinks)
        throw Object.assign(new Error("too many symbolic links"), { code: "ELOOP" });
      const target = readlinkSync(root + currentPath);
      segments.unshift(...target.split("/"));
      currentPath = isAbsolute(target) ? "/" : dirname(currentPath);
    }
    return root + currentPath;
  }

  #readProcFile(name: string): string {
    return this.#accessProcEntry(name, (path) => readFileSync(path, "utf8"));
  }

  #accessProcEntry(name: string, read: (path: string) => string): string {
    try {
      return read(`/proc/${this.#pid}/${name}`);
    } catch (error) {
      const code = getErrorCode(error);
      throw code === "ENOENT" || code === "ESRCH"
        ? new ZabraError(
            `--compare ${this.#pid}: no such process`,
            "run --compare while Apache ZooKeeper is running",
          )
        : new ZabraError(
            `--compare ${this.#pid}: cannot inspect the process (${code})`,
            "run this command as the user that runs Apache ZooKeeper",
          );
    }
  }
}
