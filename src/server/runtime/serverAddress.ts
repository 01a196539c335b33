import { formatHost } from "../../core/zab/quorum/quorumServer.ts";

/**
 * The addresses that a running server listens on. A port configured as 0 is reported as the actual bound
 * port. -1 means that the port is not open.
 */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
  readonly securePort: number;
}

/**
 * Formats the address as `host:port` for display, using the TLS port if there is no plaintext port. Returns
 * "no port" if there is neither.
 */
export function formatServerAddress({ host, port, securePort }: ServerAddress): string {
  const displayPort = port === -1 ? securePort : port;
  if (displayPort === -1) return "no port";
  return formatHostPort(host, displayPort);
}

/** Returns `host:port`, with brackets around an IPv6 address. */
export function formatHostPort(host: string, port: number): string {
  return `${formatHost(host)}:${port}`;
}

/** Like `formatHostPort`, for an address object. */
export function formatAddress({ host, port }: Pick<ServerAddress, "host" | "port">): string {
  return formatHostPort(host, port);
}
