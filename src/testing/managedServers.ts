/*
 * Implements `zabra dev --managed`, which runs the servers of the Java classes in integrations/java/curator.
 * They are ordinary servers with real sockets and files, and share only this process. The protocol is private
 * to the two sides:
 *
 * - The first line of output is `{}`.
 * - A request is a line of URL-encoded form fields. `id=1&operation=start` takes the fields `config:<name>`
 *   for zoo.cfg settings and `property:<name>` for the JVM's system properties. `id=2&operation=stop` takes
 *   the field `server`.
 * - A reply is the line `<id> <ok|bind|error> <URL-encoded text>`. After a start, the text is
 *   `<server> <port>`.
 * - Any other line is a log message.
 */
import { createInterface } from "node:readline";
import { clearInterval, setInterval } from "../node/realTime.ts";
import { findProviderScheme } from "../server/config/authConfig.ts";
import { loadConfig, type LoadedConfig } from "../server/config/loadConfig.ts";
import { findSettingSpec, isServerProperty } from "../server/config/settingsTable.ts";
import * as diskBackend from "../server/disk/diskBackend.ts";
import { createDelegatingLog } from "../server/log/embeddedLogger.ts";
import { LOG_LEVELS, parseLogLevel } from "../server/log/levels.ts";
import type { Log } from "../server/log/logger.ts";
import { isTlsEnabled } from "../server/net/clientTlsStores.ts";
import { Server } from "../server/server.ts";
import { getErrorCode, getErrorMessage, isError } from "../util/errorInspection.ts";
import { escapeInvisible } from "../util/escapeInvisible.ts";
import { ExitCode } from "../util/exitCodes.ts";
import { ZabraError } from "../util/zabraError.ts";

const ELECTION_CHECK_INTERVAL_MS = 1000;
const MAX_PRINTED_WARNINGS = 1000;

/** The settings warnings that this process has printed, since a suite starts many servers with one setup. */
const printedWarnings = new Set<string>();

/** Serves requests until standard input closes. The caller must then exit, which ends any running servers. */
export async function runManagedServers(): Promise<ExitCode> {
  // Ctrl+C reaches the whole process group, but the JVM's shutdown hooks may still need their servers.
  process.on("SIGINT", () => undefined);
  // A write fails only if the JVM has exited, and then standard input closes too.
  process.stdout.on("error", () => undefined);
  const serverById = new Map<string, Server>();
  process.stdout.write("{}\n");
  for await (const line of createInterface({ input: process.stdin })) {
    const request = new URLSearchParams(line);
    const reply = (status: string, text: string): void =>
      void process.stdout.write(`${request.get("id")} ${status} ${encodeURIComponent(text)}\n`);
    handleRequest(request, serverById).then(
      (text) => reply("ok", text),
      (error: unknown) =>
        reply(isBindError(error) ? "bind" : "error", hideJaasCopy(getErrorMessage(error), request)),
    );
  }
  return ExitCode.EXECUTION_FINISHED;
}

/** Replaces the path of the temporary copy of the JAAS sections, which the user does not know. */
function hideJaasCopy(message: string, request: URLSearchParams): string {
  const file = request.get("property:java.security.auth.login.config");
  return file === null ? message : message.replaceAll(file, "the JVM's JAAS configuration");
}

async function handleRequest(request: URLSearchParams, serverById: Map<string, Server>): Promise<string> {
  if (request.get("operation") === "stop") {
    const id = request.get("server") ?? "";
    const server = serverById.get(id);
    serverById.delete(id);
    // A failed shutdown is logged, and still releases the server's resources.
    await server?.stop().catch(() => server.closed);
    return "";
  }
  const [settings, properties] = [readFields(request, "config:"), readFields(request, "property:")];
  // Clients read the same revocation properties, so these apply only to a server with a TLS port.
  const plaintextProperties = [...properties].filter(([key]) => !/^zookeeper\.ssl\.(crl|ocsp)$/.test(key));
  let loaded = loadJvmConfig(settings, new Map(plaintextProperties));
  if (isTlsEnabled(loaded.config)) loaded = loadJvmConfig(settings, properties);
  let name = "zabra";
  const printMessage = (level: string, message: string): void =>
    void process.stdout.write(`${name}: ${level}: ${escapeInvisible(message)}\n`);
  const warnOnce = (text: string): void => {
    if (printedWarnings.has(text)) return;
    if (printedWarnings.size >= MAX_PRINTED_WARNINGS) printedWarnings.clear();
    printedWarnings.add(text);
    printMessage("warn", text);
  };
  for (const warning of loaded.warnings) warnOnce(hideJaasCopy(warning, request));
  const level = parseLogLevel(loaded.properties.get("zookeeper.log.level")?.value ?? "error") ?? "error";
  const { audit } = loaded.config;
  const isAuditHidden =
    audit.enabled && audit.file === null && LOG_LEVELS.indexOf(level) > LOG_LEVELS.indexOf("info");
  if (isAuditHidden)
    warnOnce("audit.enable: successful writes are not shown; set zookeeper.log.level=info or audit.file");
  // If the audit log can read the level, it repeats that warning at each start.
  const log = createLog(level, printMessage, isAuditHidden ? null : { level });
  const server = new Server(loaded.config, diskBackend, { log });
  await server.start();
  name = `zabra (port ${server.address.port})`;
  // At the more verbose levels, the server logs the reason itself.
  if (level === "error") watchElections(server, (reason) => printMessage("warn", reason));
  const id = request.get("id") ?? "";
  serverById.set(id, server);
  return `${id} ${server.address.port}`;
}

/**
 * Reports once for each outage why a member withholds its vote although a quorum is running. ZooKeeper would
 * elect a leader then, so the test does not expect the outage.
 */
function watchElections(server: Server, report: (reason: string) => void): void {
  const { config, stateMachines } = server.context;
  if (config.ensemble === null) return;
  const members = config.ensemble.config;
  let blockedChecks = 0;
  const timer = setInterval(() => {
    const connectivity = stateMachines.peer?.getConnectivity();
    if (connectivity?.state !== "looking") {
      blockedChecks = 0;
      return;
    }
    const { waitReason, isLeaderReported, unresponsiveSids } = connectivity;
    const runningSids = new Set([...members.votingMembers].filter((sid) => !unresponsiveSids.includes(sid)));
    if (!waitReason || isLeaderReported === true || !members.containsQuorum(runningSids)) blockedChecks = 0;
    // A single check can fall inside an ordinary election.
    else if (++blockedChecks === 2) report(`no leader: ${waitReason}`);
  }, ELECTION_CHECK_INTERVAL_MS);
  const stop = (): void => clearInterval(timer);
  server.closed.then(stop, stop);
}

function readFields(request: URLSearchParams, prefix: string): Map<string, string> {
  const fields = [...request].filter(([name]) => name.startsWith(prefix));
  return new Map(fields.map(([name, value]) => [name.slice(prefix.length), value]));
}

/** Loads the configuration that ZooKeeper would have inside a JVM with these system properties. */
function loadJvmConfig(
  settings: ReadonlyMap<string, string>,
  properties: ReadonlyMap<string, string>,
): LoadedConfig {
  const loaded = loadConfig({
    // With arguments, ZooKeeper's defaults apply instead of those for running without a zoo.cfg.
    args: ["0", ""],
    entries: Array.from(settings, ([key, value]) => ({
      key: key.trim(),
      value: value.trim(),
      origin: "InstanceSpec",
    })),
    defines: [...properties]
      .filter(([name]) => canAffectServer(name))
      .map(([name, value]) => `-D${name}=${value}`),
    definesOrigin: "the system properties",
    // A property that is not a server setting belongs to the client, the application or the JVM.
    listUsedProperties: () => properties.keys(),
    // Like ZooKeeper, start despite an unknown setting, even if its name suggests security.
    isReadOnly: true,
  });
  rejectCustomClasses(loaded);
  return loaded;
}

/** Checking all of a JVM's properties for misspellings would take longer than starting the server. */
function canAffectServer(name: string): boolean {
  // Curator's own servers set this property for the whole JVM.
  if (!/^[^=]+$/.test(name) || name === "zookeeper.jmx.log4j.disable") return false;
  if (name.startsWith("com.sun.management.")) return false;
  // JaasSections.java escapes `${` with this property.
  if (name === "zabra.dollar") return true;
  return name.startsWith("zookeeper.") || name === "file.encoding" || isServerProperty(name);
}

/** Throws if a setting names a Java class that ZooKeeper would load from the test's class path. */
function rejectCustomClasses({ byName, properties }: LoadedConfig): void {
  for (const [name, { value, origin }] of [...byName, ...properties]) {
    const spec = findSettingSpec(name.replace(/^zookeeper\./, ""));
    if (spec?.type !== "class" || value === "" || !(byName.has(name) || name.startsWith("zookeeper.")))
      continue;
    const isBuiltIn =
      spec.name === "authProvider.X"
        ? findProviderScheme(value) !== undefined
        : value.startsWith("org.apache.zookeeper.");
    if (!isBuiltIn)
      throw new ZabraError(
        `${origin}: ${name}=${value}: Zabra cannot load Java classes`,
        "remove the setting, or keep this test on Curator's server",
      );
  }
}

function createLog(
  minLevel: (typeof LOG_LEVELS)[number],
  printMessage: (level: string, message: string) => void,
  levelSource: Pick<Log, "level"> | null,
): Log {
  return createDelegatingLog((level, fieldsOrMessage, message = "") => {
    if (LOG_LEVELS.indexOf(level) < LOG_LEVELS.indexOf(minLevel)) return;
    printMessage(level, typeof fieldsOrMessage === "string" ? fieldsOrMessage : message);
  }, levelSource);
}

/** Whether Java would report the error as a BindException. */
function isBindError(error: unknown): boolean {
  if (!isError(error)) return false;
  const isListenError = "syscall" in error && error.syscall === "listen";
  return isListenError || getErrorCode(error) === "EADDRINUSE" || isBindError(error.cause);
}
