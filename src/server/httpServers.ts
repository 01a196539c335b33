import { getRecorder } from "../console/feed/historyRecorder.ts";
import { findSessionRejection } from "../console/feed/feedAccess.ts";
import { addConsoleRoutes } from "../console/feed/staticFiles.ts";
import { UpgradeGuard } from "../console/feed/webSocketOriginGuard.ts";
import { getErrorCode, getErrorMessage } from "../util/errorInspection.ts";
import { AccessGuard } from "./admin/auth.ts";
import { addCommandRoutes } from "./admin/commandRoutes.ts";
import { addHealthRoutes } from "./admin/healthRoutes.ts";
import { createHostCheck } from "./admin/hostAndOriginChecks.ts";
import type { AdminContext } from "./admin/http/context.ts";
import { HttpPort } from "./admin/http/httpServer.ts";
import { HttpRouter } from "./admin/http/router.ts";
import { addMetricsRoute, startMetricsExporter, type MetricsExporter } from "./admin/prometheus/exporter.ts";
import { AdminTls } from "./admin/tls.ts";
import { getAdminClaims, getPortClaims } from "./config/configuredPorts.ts";
import { isWildcardHost } from "./config/hostNames.ts";
import type { AdminConfig, ServerConfig } from "./config/serverConfig.ts";
import { defaultOrigin } from "./config/settingsStore.ts";
import type { Log } from "./log/logger.ts";
import { isAdminPortClaimed } from "./net/conflictingPortSettings.ts";
import { createListenError } from "./net/listenErrors.ts";
import { formatHostPort } from "./runtime/serverAddress.ts";
import { logAdminServerStarted } from "./runtime/zooKeeperLogLines.ts";

/** Maximum number of fallback ports that the AdminServer tries if its default port is in use. */
const maxFallbackPorts = 100;

/**
 * Starts the AdminServer. Returns null if it is disabled or its port cannot be opened, and logs a warning in
 * the latter case.
 */
async function startAdminServer(context: AdminContext): Promise<HttpPort | null> {
  const { config, log } = context;
  const { admin } = config;
  // If another setting claims this port, leave it free for that listener, which may open later. The conflict
  // was already logged at startup.
  if (admin === null || (await isAdminPortClaimed(config))) return null;
  const httpPort = createAdminPort(admin, context);
  if (httpPort === null) return null;
  try {
    await listenWithFallback(httpPort, admin, config);
  } catch (error) {
    log.warn(`the AdminServer is disabled: ${describeListenError(config, error)}`);
    await httpPort.close();
    return null;
  }
  // Start recording now, so that an operator who opens the console later can see earlier events.
  if (admin.isConsoleEnabled) getRecorder(context);
  const url = getBaseUrl(admin, httpPort.port);
  const interfacesNote = admin.address.host === null ? " (listening on all interfaces)" : "";
  log.info(`AdminServer: ${url}${admin.commandUrl}${interfacesNote}`);
  if (admin.isConsoleEnabled) log.info(`console: ${url}${getConsolePath(admin)}${interfacesNote}`);
  logAdminServerStarted(context, admin, httpPort.port);
  return httpPort;
}

/** Listens on the admin port. If that port is in use and was not set explicitly, uses the next free port. */
async function listenWithFallback(
  httpPort: HttpPort,
  { address, canUseFallbackPort }: AdminConfig,
  config: ServerConfig,
): Promise<void> {
  const claimedPorts = new Set(getPortClaims(config).map((claim) => claim.port));
  const lastPort = canUseFallbackPort ? address.port + maxFallbackPorts : address.port;
  for (let candidatePort = address.port; ; candidatePort++) {
    if (candidatePort < lastPort && claimedPorts.has(candidatePort)) continue;
    try {
      return await httpPort.open({ ...address, port: candidatePort });
    } catch (error) {
      if (candidatePort >= lastPort || getErrorCode(error) !== "EADDRINUSE") throw error;
    }
  }
}

function createAdminPort(admin: AdminConfig, context: AdminContext): HttpPort | null {
  const { descriptors, log, stateMachines } = context;
  const router = new HttpRouter(log, createHostCheck(context, admin.address.host));
  addHealthRoutes(router, context);
  const guard = new AccessGuard(context, admin.openToAnyone);
  addCommandRoutes(router, admin, context, guard);
  if (context.unlistedObserver !== undefined) addMetricsRoute(router, context, null);
  if (admin.isConsoleEnabled)
    addConsoleRoutes(router, getConsolePath(admin), admin, context.getFaultControllerUrl?.(), (exchange) =>
      findSessionRejection(context, guard, exchange),
    );
  const tls = createAdminTls(admin, log);
  if (tls === undefined) return null;
  guard.certificateAuthenticator.start();
  const options = {
    name: "AdminServer",
    idleTimeoutMs: admin.idleTimeoutMs,
    tls,
    allowsPlaintext: admin.tls?.allowsPlaintext ?? true,
    webSockets: admin.isConsoleEnabled ? new UpgradeGuard(context, guard, router.checkHost) : null,
    onClose: () => guard.certificateAuthenticator.close(),
    onPlaintextConnection: () => stateMachines.core?.metrics.counters.insecureAdminCount.add(1),
  };
  return new HttpPort(router, descriptors, options, (message) => log.warn(message));
}

/** Returns the console's URL path: `/`, or `/console` if the admin commands are served at `/`. */
function getConsolePath({ commandUrl }: AdminConfig): string {
  return commandUrl === "" ? "/console" : "/";
}

/**
 * Returns the AdminServer's TLS context, or null for plain HTTP. Returns undefined if the key store or trust
 * store is unusable, in which case the port stays closed.
 */
function createAdminTls({ tls }: AdminConfig, log: Log): AdminTls | null | undefined {
  if (tls === null) return null;
  try {
    return new AdminTls(tls, log);
  } catch (error) {
    log.warn(`the AdminServer is disabled because it has no usable certificate: ${getErrorMessage(error)}`);
    return undefined;
  }
}

function describeListenError(config: ServerConfig, error: unknown): string {
  const [claim] = getAdminClaims(config);
  const isDefaultPort = config.source.effective.get("admin.serverPort")?.origin === defaultOrigin;
  // Two servers on the same machine usually conflict because both use the default port.
  if (isDefaultPort && getErrorCode(error) === "EADDRINUSE")
    return `port ${claim.port} is already in use; set admin.serverPort to a free port`;
  return getErrorMessage(createListenError(claim, error));
}

/** Returns the base URL of the AdminServer, without a trailing slash. */
function getBaseUrl({ address: { host }, tls }: AdminConfig, port: number): string {
  const displayHost = host === null || isWildcardHost(host) ? "localhost" : host;
  return `${tls === null ? "http" : "https"}://${formatHostPort(displayHost, port)}`;
}

/** The HTTP ports of a server. A field is null if that port is disabled or could not be opened. */
export interface HttpServers {
  readonly admin: HttpPort | null;
  readonly metrics: MetricsExporter | null;
}

/**
 * Opens the configured HTTP ports, and logs a warning for any port that cannot be opened. This module and the
 * modules that only it imports are bundled separately (scripts/bundleModules.mjs), so that a server without
 * HTTP ports never compiles them.
 */
export async function startHttpServers(context: AdminContext): Promise<HttpServers> {
  const [admin, metrics] = await Promise.all([startAdminServer(context), startMetricsExporter(context)]);
  return { admin, metrics };
}
