import type { ServerConfig } from "./serverConfig.ts";

/** Purpose of a port: clients without or with TLS, other servers, observers, metrics, or the AdminServer. */
export type PortKind = "plain" | "tls" | "peers" | "observers" | "admin" | "metrics";

/** A port that a setting asks this server to listen on. */
export interface PortClaim {
  readonly kind: PortKind;
  /** Host name or address, or null for all addresses of the machine. */
  readonly host: string | null;
  readonly port: number;
  /** Setting that contains the port, such as `zoo.cfg line 3: clientPort=2181`. */
  readonly setting: string;
  /** Setting that contains the host. Equal to `setting` for a part of server.N. */
  readonly hostSetting: string;
}

/**
 * Returns the ports that a configuration asks for. Port 0 is left out, as any free port satisfies it. So is
 * the port of an AdminServer that may take the next one.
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

/** Returns the ports for clients, without and with TLS. */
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
 * Returns the ports for other servers. An observer never leads, so its quorum port stays closed. The quorum
 * port is open while a server leads, and observerMasterPort while it follows. So both may have the same
 * number.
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

/** Returns the port of the AdminServer, if it is on. */
export function adminClaims(config: ServerConfig): readonly PortClaim[] {
  if (config.admin === null) return [];
  const setting = settingOf(config, "admin.serverPort");
  const hostSetting = settingOf(config, "admin.serverAddress");
  return [{ kind: "admin", ...config.admin.address, setting, hostSetting }];
}

/** Returns the ports of the Prometheus exporter, if it is on. */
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

/** Describes a key with its place. clientPort may come from the client part of this server's own line. */
function settingOf({ source }: Pick<ServerConfig, "source">, name: string): string {
  const found = source.effective.get(name);
  if (found === undefined) return name;
  if (found.origin.startsWith("server.")) return `${serverLine({ source }, found.origin)} (its client port)`;
  return `${found.origin}: ${name}=${found.value}`;
}

/** Describes a line server.N with its place, or only its file if the line is missing. */
function serverLine({ source }: Pick<ServerConfig, "source">, name: string): string {
  const found = source.effective.get(name);
  if (found !== undefined) return `${found.origin}: ${name}=${found.value}`;
  const file = source.effective.get("dynamicConfigFile")?.value;
  return file === undefined ? name : `${file}: ${name}`;
}
