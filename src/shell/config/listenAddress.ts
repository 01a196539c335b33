/** Address to listen on. A null `host` means all addresses, IPv4 and IPv6. Port 0 means any free port. */
export interface ListenAddress {
  readonly host: string | null;
  readonly port: number;
}

/** Whether a host stands for all addresses of the machine. Java listens on IPv4 and IPv6 for either form. */
export function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::" || host === "[::]";
}

/**
 * Returns the host to listen on, without brackets, or null for all addresses. As in
 * `InetAddress.getByName("")`, an empty host is the loopback: a template with an unset variable must not open
 * a port to the network.
 */
export function listenHost(host: string): string | null {
  if (host === "") return "127.0.0.1";
  return isWildcard(host) ? null : host.replace(/^\[(.*)\]$/, "$1");
}

/** Whether only this machine can reach an address. An empty host is the loopback, see `listenHost`. */
export function isLoopback(host: string): boolean {
  return ["", "localhost", "::1", "[::1]"].includes(host) || /^127(?:\.\d+){1,3}$/.test(host);
}
