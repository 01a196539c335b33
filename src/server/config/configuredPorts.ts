import type { ServerConfig } from "./serverConfig.ts";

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
}

/**
 * Returns the ports that a configuration requires. Excludes port 0, which any free port satisfies, and the
 * AdminServer port if the AdminServer may fall back to another port.
 */
export function portClaims(config: ServerConfig): readonly PortClaim[] {
  const claims = [
    ...clientClaims(config),
    ...memberClaims(config),
    ...metricsClaims(config),
    ...(config.admin?.mayMove === true ? [] : adminClaims(config)),
  ];
  return claims.filter(({ port }) => port !== 0);
}

/** Returns the plaintext and TLS client ports. */
export function clientClaims(config: ServerConfig): readonly PortClaim[] {
  const { clientAddress, secureClientAddress } = config.network;
  const claims: PortClaim[] = [];
  for (const [kind, portKey, address] of [
    ["plain", "clientPort", clientAddress],
    ["tls", "secureClientPort", secureClientAddress],
  ] as const) {
    if (address === null) continue;
    const setting = settingOf(config, portKey);
    const isOfLine = config.source.effective.get(portKey)?.origin.startsWith("server.") === true;
    const hostSetting = isOfLine ? setting : settingOf(config, `${portKey}Address`);
    claims.push({ kind, ...address, setting, hostSetting });
  }
  return claims;
}

/**
 * Returns the ports for server-to-server traffic. An observer never leads, so it does not open its quorum
 * port. A server listens on the quorum port only while leading and on observerMasterPort only while
 * following, so the two can share a port number.
 */
function memberClaims(config: ServerConfig): readonly PortClaim[] {
  const { ensemble } = config;
  if (ensemble === null) return [];
  const claims = electionClaims(config);
  if (!ensemble.isParticipant) return claims;
  const line = serverLine(config, `server.${ensemble.sid}`);
  for (const { host, quorumPort } of ensemble.addresses) {
    const bound = ensemble.listenOnAllIps ? null : host;
    const setting = `${line} (its quorum port)`;
    claims.push({ kind: "peers", host: bound, port: quorumPort, setting, hostSetting: line });
    const { observerMasterPort: port } = ensemble;
    if (port !== null && port !== quorumPort)
      claims.push({
        kind: "observers",
        host: bound,
        port,
        setting: settingOf(config, "observerMasterPort"),
        hostSetting: line,
      });
  }
  return claims;
}

/** Returns the election port on each of this server's addresses. */
export function electionClaims({ ensemble, source }: ServerConfig): PortClaim[] {
  if (ensemble === null) return [];
  const hostSetting = serverLine({ source }, `server.${ensemble.sid}`);
  return ensemble.addresses.map(({ host, electionPort }) => ({
    kind: "peers",
    host: ensemble.listenOnAllIps ? null : host,
    port: electionPort,
    setting: `${hostSetting} (its election port)`,
    hostSetting,
  }));
}

/** Returns the AdminServer port, if the AdminServer is enabled. */
export function adminClaims(config: ServerConfig): readonly PortClaim[] {
  if (config.admin === null) return [];
  const setting = settingOf(config, "admin.serverPort");
  const hostSetting = settingOf(config, "admin.serverAddress");
  return [{ kind: "admin", ...config.admin.address, setting, hostSetting }];
}

/** Returns the Prometheus exporter's ports, if the exporter is enabled. */
export function metricsClaims(config: ServerConfig): readonly PortClaim[] {
  if (config.metrics === null) return [];
  const hostSetting = settingOf(config, "metricsProvider.httpHost");
  return config.metrics.ports.map(({ key, address }) => ({
    kind: "metrics",
    ...address,
    setting: settingOf(config, key),
    hostSetting,
  }));
}

/**
 * Formats a setting with its source. clientPort may come from the client address in this server's server.N
 * line.
 */
function settingOf({ source }: Pick<ServerConfig, "source">, name: string): string {
  const found = source.effective.get(name);
  if (found === undefined) return name;
  if (found.origin.startsWith("server.")) return `${serverLine({ source }, found.origin)} (its client port)`;
  return `${found.origin}: ${name}=${found.value}`;
}

/**
 * Formats a server.N line with its source. If the line is not available, includes only the file name and key.
 */
function serverLine({ source }: Pick<ServerConfig, "source">, name: string): string {
  const found = source.effective.get(name);
  if (found !== undefined) return `${found.origin}: ${name}=${found.value}`;
  const file = source.effective.get("dynamicConfigFile")?.value;
  return file === undefined ? name : `${file}: ${name}`;
}
