import { dirname, join } from "node:path";
import { checkCanLockDirectories } from "../../node/abstractSockets.ts";
import { isWritable, tryReadDir } from "../../node/fileQueries.ts";
import { readUserFile } from "../../node/textFile.ts";
import { checkIdentityTrustStore } from "../../server/admin/certificateAuth.ts";
import {
  getAdminClaims,
  getClientClaims,
  getElectionClaims,
  getMetricsClaims,
} from "../../server/config/configuredPorts.ts";
import { loadClientKerberosOptions } from "../../server/config/saslAndJaasConfig.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { buildAuthOptions } from "../../server/coreOptions.ts";
import { checkWritable } from "../../server/log/writePermissionCheck.ts";
import { isTlsEnabled, openClientStores } from "../../server/net/clientTlsStores.ts";
import { checkPortConflicts } from "../../server/net/conflictingPortSettings.ts";
import { probeAddress } from "../../server/net/listenAddressChecks.ts";
import { createElectionListenError, createListenError } from "../../server/net/listenErrors.ts";
import { createTransport } from "../../server/peers/transport.ts";
import { buildSecureContextOptions } from "../../server/tls/secureContext.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import { checkVolumes } from "../scaling/copiedVolumes.ts";

/**
 * Checks everything that could prevent startup, except for the data itself: key and trust stores, their
 * passwords, the JAAS file, conflicting port settings, and unusable addresses. Throws the same error that
 * startup would throw, and returns the warnings that it would log. Does not check whether other processes are
 * using the ports, and writes nothing.
 */
export async function runPreflightChecks(config: ServerConfig): Promise<readonly Notice[]> {
  if (!config.disk.memoryOnly) checkCanLockDirectories();
  checkVolumes(config, process.env);
  const warnings = [...(await checkQuorumTls(config)), ...(await checkPortConflicts(config))];
  if (isTlsEnabled(config)) warnings.push(...(await openClientStores(config)).warnings);
  for (const binding of getClientClaims(config)) {
    await probeAddress(binding).catch((error: unknown) => {
      throw createListenError(binding, error);
    });
  }
  warnings.push(
    ...checkAdminTls(config),
    ...checkIdentityTrustStore(config),
    ...(await checkHttpAddresses(config)),
    ...checkConfigDirWritable(config),
  );
  buildAuthOptions(config);
  await checkKerberos(config);
  if (config.audit.enabled && config.audit.file !== null) checkWritable("audit.file", config.audit.file);
  checkDatabaseExists(config);
  await checkElectionPort(config);
  // The quorum ports and the AdminServer share their stores.
  return warnings.filter(({ text }, index) => warnings.findIndex((other) => other.text === text) === index);
}

/**
 * If clients authenticate with Kerberos, checks that the Kerberos library and the server's keys are
 * available.
 */
async function checkKerberos(config: ServerConfig): Promise<void> {
  if (loadClientKerberosOptions(config.sasl) === null) return;
  const { KerberosAuthenticator } = await import("../../server/kerberos/authenticator.ts");
  (await KerberosAuthenticator.open(config))?.close();
}

/**
 * Checks the AdminServer's HTTPS key and trust stores. Unusable stores only cause a warning, because the
 * server still starts without the AdminServer.
 */
function checkAdminTls({ admin }: ServerConfig): readonly Notice[] {
  if (admin === null || admin.tls === null) return [];
  try {
    return buildSecureContextOptions(admin.tls.settings, readUserFile).warnings;
  } catch (error) {
    return [toWarning("the AdminServer is disabled because it has no usable certificate: ", error)];
  }
}

function toWarning(prefix: string, error: unknown): Notice {
  const { reason, advice: hint } =
    error instanceof ZabraError ? error : { reason: getErrorMessage(error), advice: "" };
  return new Notice("warn", `${prefix}${reason}`, hint);
}

/**
 * Returns a warning for each AdminServer or metrics address that cannot be bound. Such an address does not
 * prevent startup.
 */
async function checkHttpAddresses(config: ServerConfig): Promise<readonly Notice[]> {
  const bindings = [...getAdminClaims(config), ...getMetricsClaims(config)];
  const warnings = bindings.map(async (binding) => {
    const consequence =
      binding.kind === "admin" ? "the AdminServer is disabled" : "Prometheus metrics are disabled";
    return probeAddress(binding).then(
      () => [],
      (error: unknown) => [toWarning(`${consequence}: `, createListenError(binding, error))],
    );
  });
  return (await Promise.all(warnings)).flat();
}

/**
 * If the directory containing zoo.cfg is not writable, returns a warning that says where a reconfiguration
 * will store the membership instead.
 */
function checkConfigDirWritable({ disk, ensemble }: ServerConfig): readonly Notice[] {
  if (ensemble === null || !ensemble.reconfigEnabled || ensemble.configFile === null) return [];
  const dir = dirname(ensemble.configFile);
  if (isWritable(dir)) return [];
  return [
    new Notice(
      "warn",
      `${dir} is not writable, so a reconfiguration will store the membership in ${disk.dataDir}`,
    ),
  ];
}

/**
 * Throws if a standalone server with db.autocreate=false has neither an existing database nor the
 * `initialize` marker file that permits creating an empty database. Checks only file names.
 */
function checkDatabaseExists({ disk, ensemble }: ServerConfig): void {
  if (ensemble !== null || disk.memoryOnly || disk.dbAutocreate) return;
  const dirs = [disk.dataDir, disk.dataLogDir];
  const hasDatabase = dirs.some(
    (dir) =>
      tryReadDir(dir).includes("initialize") ||
      tryReadDir(join(dir, "version-2")).some((name) => /^(snapshot|log)\./.test(name)),
  );
  if (hasDatabase) return;
  throw new ZabraError(
    `no database in ${join(disk.dataDir, "version-2")}, and db.autocreate is false`,
    `to start with an empty database, create the file ${join(disk.dataDir, "initialize")} or set ` +
      "db.autocreate=true",
    { code: "FAILED" },
  );
}

/**
 * Checks that the election port can be bound on at least one address. With electionPortBindRetry=0, startup
 * waits for the port instead of failing.
 */
async function checkElectionPort(config: ServerConfig): Promise<void> {
  if (config.ensemble === null || config.ensemble.electionPortBindRetry === 0) return;
  const bindings = getElectionClaims(config);
  const probeResults = await Promise.allSettled(bindings.map(probeAddress));
  const [firstProbe] = probeResults;
  if (firstProbe.status === "rejected" && probeResults.every(({ status }) => status === "rejected"))
    throw createElectionListenError(bindings[0], firstProbe.reason);
}

/** Checks that the key and trust stores for quorum TLS can be opened, and returns any warnings. */
async function checkQuorumTls({ ensemble, disk }: ServerConfig): Promise<Notice[]> {
  if (ensemble === null) return [];
  const warnings: Notice[] = [];
  const log = {
    info: () => undefined,
    warn: (text: string, notice = new Notice("warn", text)) => void warnings.push(notice),
    error: (text: string) => void warnings.push(new Notice("warn", text)),
  };
  (await createTransport(ensemble, log, () => [], disk)).close();
  return warnings;
}
