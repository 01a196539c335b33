import { lstatSync, readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { errorCode, errorText } from "../../core/thrown.ts";
import { Notice, ZabraError } from "../../core/zabraError.ts";
import { expandArgumentFiles, parseArgumentFile } from "./argumentFiles.ts";
import { ConfigNotices } from "./configNotices.ts";
import { findKey, knownKey, propertyName } from "./findKey.ts";
import { javaProperties } from "./javaProperties.ts";
import { probeJvmCharset } from "./jvmCharsetProbe.ts";
import { collectSystemProperties, javaHeapLimit, type FlagWords } from "./jvmOptions.ts";
import { parseJavaProperties } from "./propertiesSyntax.ts";
import { argumentEntries } from "./startArguments.ts";
import { Settings, type OriginatedValue } from "./typedValues.ts";

/** The configuration that a running Apache ZooKeeper server was started with. */
export interface ApacheServer {
  readonly settings: Settings;
  /** Base directory for relative paths in the settings. */
  readonly workingDirectory: string;
  readonly jvmOptions: readonly string[];
  readonly heapBytes: number | null;
  /** The JVM's default charset, or null if it cannot be determined. */
  readonly charset: string | null;
  /** Properties that the JAAS file or its path refers to. Some are secret. */
  readonly jaasProperties: ReadonlyMap<string, string | undefined>;
  /** The sources that the settings were read from. */
  readonly sources: readonly string[];
  /**
   * Problems encountered while reading the settings. If any is an error, the settings may differ from those
   * actually in use.
   */
  readonly notices: readonly Notice[];
}

const MAIN_CLASS = /^org\.apache\.zookeeper\.server\.(quorum\.QuorumPeerMain|ZooKeeperServerMain)$/;
/** Properties that ZooKeeper itself sets for `secureClientPort`, `ssl.crl` and `ssl.ocsp`. */
const DERIVED =
  /^zookeeper\.authProvider\.x509$|\.(checkRevocation|enableCRLDP|enableStatusRequestExtension)$/;
const JAR_OF_3_10 = /\bzookeeper-3\.10\.[^/:]*\.jar/;
/** Defaults that changed in ZooKeeper 3.10. Zabra keeps the 3.9 defaults. */
const DEFAULTS_OF_3_10 = {
  "multiRead.maxOps": "1000",
  "multiRead.maxResponseBytes": "67108864",
  "znode.container.maxNeverUsedIntervalMs": "300000",
  "admin.enableServer": "false",
  "ssl.quorum.allowReverseDnsLookup": "false",
};
const adminTimeoutMs = 5000;
/** Maximum number of symbolic links that Linux follows when resolving a path. */
const linksMax = 40;
/** USER_HZ, the unit of times in /proc on every Linux architecture that Node supports. */
const ticksPerSecond = 100;

/** The placeholder that the AdminServer returns instead of a secret. */
export const REDACTED = "***";

/**
 * Reads the settings of a JVM on this machine from /proc, from the files that the JVM was started with, and
 * from its AdminServer. Sends no signal and changes nothing. Throws {@link ZabraError} if the process cannot
 * be inspected or is not a ZooKeeper server.
 */
export async function inspectApache(pid: string): Promise<ApacheServer> {
  const jvm = new JvmProcess(pid);
  const command = expandArgumentFiles(jvm.readList("cmdline").slice(1), (file) => jvm.readStartupFile(file));
  const main = command.findIndex((word) => MAIN_CLASS.test(word));
  if (main === -1)
    throw new ZabraError(
      `--compare ${pid}: this process is not an Apache ZooKeeper server`,
      "pass the PID of the JVM that runs QuorumPeerMain or ZooKeeperServerMain, before you stop it",
    );
  const places: FlagWords[] = [
    jvm.readOptions("JAVA_TOOL_OPTIONS"),
    jvm.readOptions("JDK_JAVA_OPTIONS"),
    { origin: "the command line", words: command.slice(0, main) },
    jvm.readOptions("_JAVA_OPTIONS"),
  ];
  // These notices describe how Zabra treats options, which is irrelevant for a JVM.
  const unused = new ConfigNotices();
  const settings = new Settings(collectSystemProperties(places, unused), unused);
  const args = command.slice(main + 1);
  if (args.length === 1) applyConfigFile(settings, args[0], jvm.readStartupFile(args[0], "latin1"));
  else for (const { key, ...value } of argumentEntries(args)) settings.byName.set(key, value);
  const sources = ["command line", "environment", ...jvm.files];
  // A wildcard classpath does not include the JAR's name, but the JVM keeps the JAR open.
  const is310 = [...command, ...jvm.openFiles()].some((text) => JAR_OF_3_10.test(text));
  if (
    settings.boolean("admin.enableServer", !is310) &&
    (await applyAdminProperties(settings, command.slice(main).join(" "), jvm.notices))
  )
    sources.push("AdminServer");
  if (is310) applyDefaultsOf310(settings);
  const jaasProperties = readJaasProperties(jvm, settings);
  const encoding = settings.properties.get("file.encoding")?.value;
  // With COMPAT, Java 18 and later take the charset from the locale.
  const compat = encoding === "COMPAT" ? ["-Dfile.encoding=COMPAT"] : [];
  const isNamed = encoding !== undefined && compat.length === 0;
  return {
    settings,
    charset: isNamed ? encoding : probeJvmCharset(pid, jvm.readList("environ"), compat),
    workingDirectory: jvm.workingDirectory,
    jvmOptions: places.flatMap(({ words }) => words),
    heapBytes: javaHeapLimit(places, unused)?.bytes ?? null,
    jaasProperties,
    sources,
    notices: jvm.notices.all(),
  };
}

/** Removes the prefixes that Java allows before the path of a JAAS file. */
export function stripPathPrefix(value: string): string {
  return value.replace(/^=?(file:(\/\/)?)?/, "");
}

function readJaasProperties(jvm: JvmProcess, settings: Settings): Map<string, string | undefined> {
  const used = new Map<string, string | undefined>();
  const expand = (text: string): string =>
    text.replace(/\$\{([^${}]+)\}/g, (reference, name: string) => {
      if (name === "/") return name;
      // The comparison runs as the JVM's user, so the other built-in properties have the same values in this
      // process.
      const builtIn = name === "user.dir" ? jvm.workingDirectory : javaProperties.get(name)?.();
      used.set(name, settings.properties.get(name)?.value ?? builtIn);
      return used.get(name) ?? reference;
    });
  const file = settings.nonEmpty("java.security.auth.login.config");
  if (file !== undefined) expand(jvm.readStartupFile(stripPathPrefix(expand(file))));
  return used;
}

function applyDefaultsOf310(settings: Settings): void {
  const hasQuorumTls = settings.find("ssl.quorum.keyStore.location") !== undefined;
  for (const [name, value] of Object.entries(DEFAULTS_OF_3_10))
    if (settings.find(name) === undefined && (hasQuorumTls || !name.startsWith("ssl.")))
      settings.properties.set(propertyName(knownKey(name)), { value, origin: "the default of 3.10" });
}

/** Applies zoo.cfg literally, as `QuorumPeerConfig.parseProperties` does, without Zabra's corrections. */
function applyConfigFile(settings: Settings, file: string, text: string): void {
  for (const entry of parseJavaProperties(text)) {
    const key = entry.key.trim();
    const value = { value: entry.value.trim(), origin: `${file} line ${entry.line}` };
    if (findKey(key)?.kind.startsWith("cfg") === true) settings.byName.set(key, value);
    else settings.properties.set(`zookeeper.${key}`, value);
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
  const address = settings.text("admin.serverAddress", "0.0.0.0").replace(/^(0\.0\.0\.0|::|)$/, "127.0.0.1");
  const host = /^[^[].*:|^:/.test(address) ? `[${address}]` : address;
  const path = settings.text("admin.commandURL", "/commands");
  const url = `http://${host}:${settings.int("admin.serverPort")}${path}/system_properties`;
  let reported: Map<string, unknown>;
  try {
    const response = await fetch(url, { redirect: "error", signal: AbortSignal.timeout(adminTimeoutMs) });
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    reported = new Map(Object.entries(Object(await response.json().catch(() => null))));
    if (reported.get("sun.java.command") !== javaCommand) throw new Error("another program replies there");
  } catch (error) {
    const cause = errorText(Object(error).cause ?? error);
    notices.warn(`cannot read ${url} (${cause}), so properties that were set by Java code are not compared`);
    return false;
  }
  const fromOptions = new Map<string, OriginatedValue>(settings.properties);
  settings.properties.clear();
  for (const [name, value] of reported) {
    const known = fromOptions.get(name);
    if (typeof value !== "string" || (known === undefined && DERIVED.test(name))) continue;
    const isConfirmed = known !== undefined && (value === known.value || value === REDACTED);
    settings.properties.set(name, isConfirmed ? known : { value, origin: "system_properties" });
  }
  return true;
}

/**
 * Inspects a process through /proc. Files are read through the process's own root directory, so it can be
 * running in a container.
 */
class JvmProcess {
  readonly notices = new ConfigNotices();
  /** Files that {@link readStartupFile} has read. */
  readonly files: string[] = [];
  readonly workingDirectory: string;
  readonly #pid: string;
  readonly #startedMs: number;

  constructor(pid: string) {
    if (!/^\d+$/.test(pid))
      throw new ZabraError(
        `--compare: ${JSON.stringify(pid)} is not a process ID`,
        "pass the PID of one running Apache ZooKeeper server; pgrep -af QuorumPeerMain lists them",
      );
    if (process.platform !== "linux")
      throw new ZabraError(
        "--compare needs Linux, because it reads the JVM's options from /proc; nothing was compared",
        `compare the output of zabra --print-config with that of jcmd ${pid} VM.system_properties and with zoo.cfg`,
      );
    this.#pid = pid;
    this.workingDirectory = this.#access("cwd", (path) => readlinkSync(path));
    const ticks = Number(this.#read("stat").split(") ").at(-1)?.split(" ")[19]);
    const bootSeconds = Number(/^btime (\d+)/m.exec(readFileSync("/proc/stat", "utf8"))?.[1]);
    // The boot time is rounded down to a second.
    this.#startedMs = (bootSeconds + 1 + ticks / ticksPerSecond) * 1000;
  }

  readList(name: "cmdline" | "environ"): string[] {
    return this.#read(name).replace(/\0$/, "").split("\0");
  }

  openFiles(): string[] {
    const directory = `/proc/${this.#pid}/fd`;
    return readdirSync(directory).flatMap((fd) => {
      try {
        return [readlinkSync(`${directory}/${fd}`)];
      } catch {
        // The descriptor was closed in the meantime.
        return [];
      }
    });
  }

  /** Returns the options from an environment variable that the JVM reads automatically. */
  readOptions(variable: string): FlagWords {
    const entry = this.readList("environ").find((each) => each.startsWith(`${variable}=`));
    // Quotes work as in an argument file, but backslashes and # are ordinary characters.
    const text = (entry?.slice(variable.length + 1) ?? "").replace(/"[^"]*"|'[^']*'|#/g, (part) =>
      part === "#" ? '"#"' : part.replaceAll("\\", "\\\\"),
    );
    const words = expandArgumentFiles(parseArgumentFile(text), (file) => this.readStartupFile(file));
    return { origin: variable, words };
  }

  /** Reads a file that the JVM read at startup. Records an error if the file may have changed since then. */
  readStartupFile(name: string, encoding: BufferEncoding = "utf8"): string {
    const file = resolve(this.workingDirectory, name);
    const advice = "restart Apache ZooKeeper and compare again";
    try {
      const path = this.#follow(isAbsolute(name) ? name : `${this.workingDirectory}/${name}`, (changed) =>
        this.notices.error(
          `${changed} changed after the JVM started, so the values in use are unknown`,
          advice,
        ),
      );
      this.files.push(file);
      return readFileSync(path, encoding);
    } catch (error) {
      throw new ZabraError(
        `--compare ${this.#pid}: the process was started with ${file}, which cannot be read (${errorCode(error)})`,
        `restore the file, ${advice}`,
      );
    }
  }

  /**
   * Resolves a path as the process would, and returns its location under /proc. Calls `onChanged` for the
   * file, and for each symbolic link or directory along the path, that was modified or replaced after the
   * process started.
   */
  #follow(path: string, onChanged: (path: string) => void): string {
    const root = `/proc/${this.#pid}/root`;
    const names = path.split("/");
    let current = "/";
    let linkCount = 0;
    for (let name = names.shift(); name !== undefined; name = names.shift()) {
      current = join(current, name);
      if (/^\.{0,2}$/.test(name)) continue;
      const stats = lstatSync(root + current);
      // Adding an entry updates both a directory's mtime and its ctime. Moving the directory updates only its
      // ctime.
      const isEntryChange =
        stats.isDirectory() &&
        (stats.ctimeMs <= stats.mtimeMs || statSync(root + dirname(current)).mtimeMs <= this.#startedMs);
      // Unlike mtime, ctime also detects a file that was moved into place.
      if (!(stats.ctimeMs <= this.#startedMs) && !isEntryChange) onChanged(current);
      if (!stats.isSymbolicLink()) continue;
      if (++linkCount > linksMax) throw Object.assign(new Error("too many links"), { code: "ELOOP" });
      const target = readlinkSync(root + current);
      names.unshift(...target.split("/"));
      current = isAbsolute(target) ? "/" : dirname(current);
    }
    return root + current;
  }

  #read(name: string): string {
    return this.#access(name, (path) => readFileSync(path, "utf8"));
  }

  #access(name: string, read: (path: string) => string): string {
    try {
      return read(`/proc/${this.#pid}/${name}`);
    } catch (error) {
      const code = errorCode(error);
      throw code === "ENOENT" || code === "ESRCH"
        ? new ZabraError(
            `--compare ${this.#pid}: no such process`,
            "compare while Apache ZooKeeper is running",
          )
        : new ZabraError(
            `--compare ${this.#pid}: cannot inspect the process (${code})`,
            "run this command as the user that runs Apache ZooKeeper",
          );
    }
  }
}
