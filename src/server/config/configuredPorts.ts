import type { ServerConfig } from "./serverConfig.ts";
import type { SettingName } from "./settingsTable.ts";

/** The purpose of a port: plaintext clients, TLS clients, peers, observers, metrics, or the AdminServer. */
export type PortKind = "plain" | "tls" | "peers" | "observers" | "admin" | "metrics";

/** A port that this server is configured to listen on. */
export interface PortClaim {
  readonly kind: PortKind;
  /** Host name or address, or null for all interfaces. */
  readonly host: string | null;
  readonly port: number;
  /** The setting that specifies the port, such as `zoo.cfg line 3: clientPort=2181`. */
  readonly setting: string;
  /** The setting that specifies the host. Same as `setting` if the address comes from a server.N line. */
  readonly hostSetting: string;
  /** True if this server's server.N line specifies the port. */
  readonly isFromServerLine?: boolean;
}

/**
 * Returns the ports that a configuration requires. Excludes ephemeral ports (port 0), and the AdminServer
 * port if the AdminServer may fall back to another port.
 */
export function getPortClaims(config: ServerConfig): readonly PortClaim[] {
  const claims = [
    ...getClientClaims(config),
    ...getPeerClaims(config),
    ...getMetricsClaims(config),
    ...(config.admin?.canUseFallbackPort === true ? [] : getAdminClaims(config)),
  ];
  return claims.filter(({ port }) => port !== 0);
}

/** Returns the plaintext and TLS client ports. */
export function getClientClaims(config: ServerConfig): readonly PortClaim[] {
  const { clientAddress, secureClientAddress } = config.network;
  const claims: PortClaim[] = [];
  for (const [kind, portKey, address] of [
    ["plain", "clientPort", clientAddress],
    ["tls", "secureClientPort", secureClientAddress],
  ] as const) {
    if (address === null) continue;
    const setting = formatSetting(config, portKey);
    const isFromServerLine = config.source.effective.get(portKey)?.serverKey !== undefined;
    const hostSetting = isFromServerLine ? setting : formatSetting(config, `${portKey}Address`);
    claims.push({ kind, ...address, setting, hostSetting, isFromServerLine });
  }
  return claims;
}

/**
 * Returns the ports for server-to-server traffic. An observer never leads, so it does not open its quorum
 * port. A server listens on the quorum port only while leading and on observerMasterPort only while
 * following, so the two can share a port number.
 */
function getPeerClaims(config: ServerConfig): readonly PortClaim[] {
  const { ensemble } = config;
  if (ensemble === null) return [];
  const claims = getElectionClaims(config);
  if (!ensemble.isParticipant) return claims;
  const serverLine = formatServerLine(config, `server.${ensemble.sid}`);
  for (const { host, quorumPort } of ensemble.addresses) {
    const bindHost = ensemble.listenOnAllIps ? null : host;
    const setting = `${serverLine} (quorum port)`;
    claims.push({
      kind: "peers",
      host: bindHost,
      port: quorumPort,
      setting,
      hostSetting: serverLine,
      isFromServerLine: true,
    });
    const { observerMasterPort: port } = ensemble;
    if (port !== null && port !== quorumPort)
      claims.push({
        kind: "observers",
        host: bindHost,
        port,
        setting: formatSetting(config, "observerMasterPort"),
        hostSetting: serverLine,
      });
  }
  return claims;
}

/** Returns the election port on each of this server's addresses. */
export function getElectionClaims({ ensemble, source }: ServerConfig): PortClaim[] {
  if (ensemble === null) return [];
  const hostSetting = formatServerLine({ source }, `server.${ensemble.sid}`);
  return ensemble.addresses.map(({ host, electionPort }) => ({
    kind: "peers",
    host: ensemble.listenOnAllIps ? null : host,
    port: electionPort,
    setting: `${hostSetting} (election port)`,
    hostSetting,
    isFromServerLine: true,
  }));
}

/** Returns the AdminServer port, if the AdminServer is enabled. */
export function getAdminClaims(config: ServerConfig): readonly PortClaim[] {
  if (config.admin === null) return [];
  const setting = formatSetting(config, "admin.serverPort");
  const hostSetting = formatSetting(config, "admin.serverAddress");
  return [{ kind: "admin", ...config.admin.address, setting, hostSetting }];
}

/** Returns the Prometheus exporter's ports, if the exporter is enabled. */
export function getMetricsClaims(config: ServerConfig): readonly PortClaim[] {
  if (config.metrics === null) return [];
  const hostSetting = formatSetting(config, "metricsProvider.httpHost");
  return config.metrics.ports.map(({ key, address }) => ({
    kind: "metrics",
    ...address,
    setting: formatSetting(config, key),
    hostSetting,
  }));
}

/**
 * Formats a setting as `origin: name=value`. If a client port comes from a server.N line, formats that line
 * instead.
 */
function formatSetting({ source }: Pick<ServerConfig, "source">, name: SettingName): string {
  const setting = source.effective.get(name);
  if (setting === undefined) return name;
  if (setting.serverKey !== undefined)
    return `${formatServerLine({ source }, setting.serverKey)} (client port)`;
  return `${setting.origin}: ${name}=${setting.value}`;
}

/**
 * Formats a server.N line with its source. If the line is not available, includes only the file name and key.
 */
function formatServerLine({ source }: Pick<ServerConfig, "source">, name: SettingName): string {
  const setting = source.effective.get(name);
  if (setting !== undefined) return `${setting.origin}: ${name}=${setting.value}`;
  const file = source.effective.get("dynamicConfigFile")?.value;
  return file === undefined ? name : `${file}: ${name}`;
}
