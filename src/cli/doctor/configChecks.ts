import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { getPortClaims } from "../../server/config/configuredPorts.ts";
import { checkWriteAccess } from "../../server/config/dataDirChecks.ts";
import { loadConfig, type LoadedConfig } from "../../server/config/loadConfig.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { getDefault } from "../../server/config/settingsTable.ts";
import { checkStartScripts } from "../../server/config/startScriptChecks.ts";
import { readPropertiesFile } from "../../server/config/zooCfgParser.ts";
import { resolveListenAddresses } from "../../server/net/addresses.ts";
import { checkPortOverlap } from "../../server/net/portListener.ts";
import { getErrorCode, isError } from "../../util/errorInspection.ts";
import { ZabraError, type Notice, type NoticeCode } from "../../util/zabraError.ts";
import { loadCommandConfig } from "../config/loadCommandConfig.ts";
import { runPreflightChecks } from "../config/preflightChecks.ts";
import { checkVolumes } from "../scaling/copiedVolumes.ts";
import { readProblem } from "../scaling/problemReporter.ts";
import { diagnoseData } from "./dataChecks.ts";
import {
  getLocationFromConfig,
  getLocationFromPath,
  getServerQueries,
  type DataLocation,
} from "./dataLocation.ts";
import type { ConditionCodes } from "./healthChecks.ts";
import { compareWithQuorum, findQuorumWithoutSelf } from "./peerChecks.ts";
import { checkMembership, checkQuorum, checkRunningServer } from "./quorumChecks.ts";
import { hasRemedyType } from "./remedy.ts";
import type { Diagnosis, Finding, FindingKind } from "./reportFormat.ts";

/**
 * Returns a finding for each configured port that another process is using. Call this only when the server is
 * not running.
 */
export async function checkPorts(config: ServerConfig): Promise<Finding[]> {
  const { ensemble, disk } = config;
  const findings: Finding[] = [];
  for (const { host, port, setting, isFromServerLine = false } of getPortClaims(config)) {
    const addresses = await resolveListenAddresses(host).catch(() => []);
    let isInUse = false;
    for (const address of addresses) isInUse ||= await isPortInUse(address, port);
    if (!isInUse) continue;
    findings.push({
      kind: "port",
      weight: "refused",
      cause: `${setting}: port ${port} is in use by another process`,
      loss: "none",
      next:
        `stop that process or choose another port. To find the process, run: ${formatFindListenerCommand(port)}` +
        (isFromServerLine && ensemble !== null
          ? `; if the process is another member, both servers have myid ${ensemble.sid}, so correct ${join(disk.dataDir, "myid")} on one of them`
          : ""),
    });
  }
  return findings;
}

/** Checks whether a port is in use by briefly listening on it, as the server would. */
async function isPortInUse(address: string | null, port: number): Promise<boolean> {
  const server = createServer((socket) => socket.destroy());
  try {
    await checkPortOverlap(address, port);
    await once(server.listen({ host: address ?? undefined, port, exclusive: true }), "listening");
  } catch (error) {
    return getErrorCode(error) === "EADDRINUSE";
  }
  await once(server.close(), "close");
  return false;
}

function formatFindListenerCommand(port: number): string {
  if (process.platform === "linux") return `ss -ltnp 'sport = :${port}'`;
  return process.platform === "win32"
    ? `netstat -ano | findstr :${port}`
    : `lsof -nP -iTCP:${port} -sTCP:LISTEN`;
}

/**
 * Adds a finding for the membership problem that the server recorded in dataDir, if any. If a "no leader"
 * finding already exists, updates it instead, because the recorded problem is more specific.
 */
export function addScalingFinding(findings: readonly Finding[], dataDir: string): Finding[] {
  const problem = readProblem(dataDir);
  if (problem === null || findings.some(({ next }) => hasRemedyType(next, "joinLeader")))
    return [...findings];
  const { reason: cause, hint: next, loss, isInformational = false } = problem;
  if (!isInformational && findings.some(({ kind }) => kind === "server"))
    return findings.map((finding) =>
      finding.kind === "server" ? { ...finding, cause, next, loss: loss ?? finding.loss } : finding,
    );
  const weight = isInformational ? "note" : "todo";
  return [...findings, { kind: "member", weight, cause, loss: loss ?? "none", next }];
}

/** The diagnosis for a zoo.cfg. `location` is null if the file specifies no data directory. */
interface ConfigDiagnosis extends Diagnosis {
  readonly location: DataLocation | null;
}

/**
 * Examines a server based on its zoo.cfg. Runs the startup configuration checks, and then checks the ports
 * and the data.
 */
export async function diagnoseConfig(file: string, defines: readonly string[]): Promise<ConfigDiagnosis> {
  const args = [...defines, file].map(quoteShellArg).join(" ");
  const { loadedConfig, findings, noticeCodes } = await loadAndValidateConfig(file, defines, args);
  const location =
    loadedConfig === null ? parseDataLocation(file, args) : getLocationFromConfig(loadedConfig.config, args);
  if (location === null || loadedConfig?.config.disk.memoryOnly === true)
    return { name: file, findings, state: null, lockOwner: null, repair: null, location: null };
  const dataDiagnosis = await diagnoseData(file, location);
  // An empty data directory is normal for a new server, so report it only as a note.
  const dataFindings = dataDiagnosis.findings.map((finding) =>
    dataDiagnosis.dryRun === null ? downgradeEmptyDirFinding(finding) : finding,
  );
  const configFindingIndex = findings.findIndex(isBlockingDataDirFinding);
  const dataFindingIndex = dataFindings.findIndex(({ weight }) => weight === "refused");
  // If the configuration check and the data check both report the data directory, keep the configuration
  // finding, which cites the line in zoo.cfg, and take the permissions advice from the data finding.
  if (configFindingIndex !== -1 && dataFindingIndex !== -1 && dataDiagnosis.dryRun === null) {
    const [{ next }] = dataFindings.splice(dataFindingIndex, 1);
    if (hasRemedyType(next, "runAsOwner", "chmod"))
      findings[configFindingIndex] = { ...findings[configFindingIndex], next };
  }
  // This runs beside the checks below, because each waits for an unresponsive peer.
  const quorumPromise =
    loadedConfig !== null && dataDiagnosis.dryRun !== null && hasOwnVolumes(loadedConfig.config)
      ? findQuorumWithoutSelf(loadedConfig.config)
      : null;
  const isRunning = dataDiagnosis.lockOwner !== null;
  if (isRunning) findings.splice(0, Infinity, ...qualifyForRunningServer(findings, file));
  if (loadedConfig !== null && !isRunning && hasOwnVolumes(loadedConfig.config))
    findings.push(...(await checkPorts(loadedConfig.config)));
  if (loadedConfig !== null)
    findings.push(...(await checkMembersAndHealth(loadedConfig.config, isRunning, findings, noticeCodes)));
  const { dryRun } = dataDiagnosis;
  if (loadedConfig !== null && dryRun !== null && dryRun.error === null)
    findings.push(...checkMembership(loadedConfig.config, dryRun.tree));
  const quorum = await quorumPromise;
  const allFindings = [...addScalingFinding(findings, location.dataDir), ...dataFindings];
  return {
    ...dataDiagnosis,
    findings:
      quorum === null ? allFindings : await compareWithQuorum(allFindings, quorum, location, dataDiagnosis),
    location,
  };
}

/**
 * Adjusts the findings about a configuration for a running server, whose command line may supply settings
 * that the file lacks.
 */
function qualifyForRunningServer(findings: readonly Finding[], file: string): Finding[] {
  const createNote = (problem: string): Finding => ({
    kind: "configuration",
    weight: "note",
    cause: `${problem}, but the doctor cannot see the running server's command line`,
    loss: "none",
    next: "if the server was started with -D options, pass the same options to zabra doctor",
  });
  return findings.flatMap((finding) => {
    const { next } = finding;
    if (next === null || typeof next === "string") return finding;
    if (next.type === "notice" && next.code === "NO_JAAS_FILE")
      return createNote(
        `${file} enables SASL authentication without users or java.security.auth.login.config`,
      );
    return next.type === "fixConfig"
      ? [finding, createNote(`the settings in ${file} were rejected`)]
      : finding;
  });
}

/** The conditions with which a running server reports the same problem as a startup warning. */
const conditionByNoticeCode: Readonly<Partial<Record<NoticeCode, ConditionCodes[number]>>> = {
  ENDING_CERTIFICATE: "certificate_expiring",
  OUTDATED_CERTIFICATE: "certificate_expired",
  REFUSED_MEMBER: "certificate_expired",
};

/** @param earlierFindings The findings about the configuration, which a running server may not use. */
async function checkMembersAndHealth(
  config: ServerConfig,
  isRunning: boolean,
  earlierFindings: readonly Finding[],
  noticeCodes: readonly NoticeCode[],
): Promise<Finding[]> {
  const countedCodes = noticeCodes.flatMap((code) => conditionByNoticeCode[code] ?? []);
  const checkServer = (): Promise<Finding[]> => checkRunningServer(config, countedCodes);
  if (config.ensemble === null) return isRunning ? checkServer() : [];
  if (!earlierFindings.some(({ weight }) => weight === "refused"))
    return checkQuorum(config, isRunning, countedCodes);
  // The invalid setting may also prevent connections to the other members.
  return isRunning ? checkQuorum(config, true, countedCodes).catch(checkServer) : [];
}

/** Returns false if the volumes may be a copy, whose member list has the ports of the original servers. */
function hasOwnVolumes(config: ServerConfig): boolean {
  try {
    return checkVolumes(config, process.env) === null;
  } catch {
    // The preflight checks report this error.
    return false;
  }
}

function downgradeEmptyDirFinding(finding: Finding): Finding {
  return finding.weight !== "todo" || finding.kind !== "folder" || hasRemedyType(finding.next, "shell")
    ? finding
    : {
        ...finding,
        weight: "note",
        next: {
          type: "mountData",
          hint: "if this server had data before, mount its disk or correct dataDir",
        },
      };
}

/** Returns whether the finding is about a data directory that prevents startup. */
function isBlockingDataDirFinding({ kind, weight }: Finding): boolean {
  return kind === "owner" && weight === "refused";
}

/**
 * Loads and validates a configuration. `loadedConfig` is null if the configuration is rejected before the
 * data directories are known.
 */
async function loadAndValidateConfig(
  file: string,
  defines: readonly string[],
  args: string,
): Promise<{ loadedConfig: LoadedConfig | null; findings: Finding[]; noticeCodes: NoticeCode[] }> {
  let loadedConfig: LoadedConfig | null = null;
  const findings: Finding[] = [];
  const noticeCodes: NoticeCode[] = [];
  try {
    loadedConfig = await loadCommandConfig({
      kind: "serve",
      positional: [file],
      options: {},
      defines,
      isMonitoring: true,
    });
    for (const notice of [...loadedConfig.notices, ...checkStartScripts(loadedConfig, process.env)])
      if (notice.level !== "info") findings.push(noticeToFinding(notice, args));
    checkWriteAccess(loadedConfig.config);
    const usesQuorumTls = loadedConfig.config.ensemble?.tls?.isOutboundTls === true;
    const fingerprints = new Set<string>();
    for (const notice of await runPreflightChecks(loadedConfig.config)) {
      const { code, fingerprint } = notice;
      const finding = noticeToFinding(notice, args);
      // A certificate that is in several stores is one problem.
      const isRepeated = fingerprint !== undefined && fingerprints.has(fingerprint);
      if (usesQuorumTls && code === "REFUSED_MEMBER")
        findings.push({ ...finding, weight: "refused", loss: peerRejectionLossMessage });
      else findings.push(isRepeated ? { ...finding, weight: "note" } : finding);
      if (fingerprint !== undefined) fingerprints.add(fingerprint);
      if (code !== null) noticeCodes.push(code);
    }
  } catch (error) {
    if (!isError(error)) throw error;
    findings.unshift(errorToFinding(error, args));
  }
  return { loadedConfig, findings, noticeCodes };
}

const peerRejectionLossMessage =
  "none, but this server cannot join a quorum because the other members reject it";

function getFindingKind({ code }: ZabraError): FindingKind {
  if (code.startsWith("ERR_TLS_")) return "certificate";
  if (code === "DATA_FOLDER") return "owner";
  return code === "MEMBERS" || code === "ELECTION_PORT" ? "member" : "configuration";
}

function errorToFinding(error: Error, args: string): Finding {
  const isZabraError = error instanceof ZabraError;
  const hint = (isZabraError && error.advice) || "fix the configuration";
  return {
    kind: isZabraError ? getFindingKind(error) : "configuration",
    weight: "refused",
    cause: isZabraError ? error.reason : error.message,
    loss: "none, because a server that starts now exits before loading any data",
    next: { type: "fixConfig", hint, args, hasPodHint: isZabraError && error.hasPodHint === true },
  };
}

const certificateNoticeCodes: readonly (NoticeCode | null)[] = [
  "ENDING_CERTIFICATE",
  "OUTDATED_CERTIFICATE",
  "REFUSED_MEMBER",
];

/**
 * Converts a startup warning to a finding. An expiring certificate requires action, because it must be
 * renewed in time.
 */
function noticeToFinding({ reason, hint, code }: Notice, args: string): Finding {
  if (!certificateNoticeCodes.includes(code))
    return {
      kind: "configuration",
      weight: "note",
      cause: reason,
      loss: "none",
      next: { type: "notice", hint, code },
    };
  return {
    kind: "certificate",
    weight: "todo",
    cause: reason,
    loss: "none, but TLS connections will fail once the certificate expires",
    next: hint === "" ? null : { type: "renewCertificate", hint, args },
  };
}

/** Extracts the data directories from a configuration file that failed to load. */
function parseDataLocation(file: string, args: string): DataLocation | null {
  try {
    const { entries } = readPropertiesFile(file, process.env, file);
    const getValue = (name: string): string | undefined => entries.findLast(({ key }) => key === name)?.value;
    const dataDir = getValue("dataDir");
    if (dataDir === undefined || dataDir === "") return null;
    const location = getLocationFromPath(dataDir, getValue("dataLogDir"));
    const hasPeers = entries.filter(({ key }) => key.startsWith("server.")).length > 1;
    return {
      ...location,
      isLogDirAssumed: false,
      isMember: location.isMember || hasPeers,
      doctorArgs: args,
      serverArgs: args,
      ...buildSuggestedCommands(entries),
    };
  } catch {
    return null;
  }
}

/**
 * Returns the commands that back up a running server and print its digest. Uses only the listener settings,
 * because the configuration file as a whole failed to load.
 */
function buildSuggestedCommands(
  entries: readonly { readonly key: string; readonly value: string }[],
): Partial<DataLocation> {
  const defaults = {
    "admin.enableServer": "true",
    "admin.serverPort": String(getDefault("admin.serverPort")),
  };
  const listenerEntries = entries.filter(({ key }) => /^(client|secureClient|admin\.|ssl\.)/.test(key));
  const settings = {
    ...defaults,
    ...Object.fromEntries(listenerEntries.map(({ key, value }) => [key, value])),
  };
  try {
    const { config } = loadConfig({ keys: settings, overrides: { memory: true } });
    return getServerQueries(config);
  } catch {
    return {};
  }
}
