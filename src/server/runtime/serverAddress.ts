/**
 * The addresses that a running server listens on. Ports are the bound ones, even if 0 was configured. -1
 * means that the port is not open.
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
export function addressText({ host, port, securePort }: ServerAddress): string {
  const shownPort = port === -1 ? securePort : port;
  if (shownPort === -1) return "no port";
  return hostAndPort(host, shownPort);
}

/** Returns `host:port`, with brackets around an IPv6 address. */
export function hostAndPort(host: string, port: number): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}
