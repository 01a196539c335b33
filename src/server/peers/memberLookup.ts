import { isIP, type LookupFunction } from "node:net";
import { delay } from "../../node/realTime.ts";
import { lookupIpv4First } from "../net/hostAddresses.ts";

/** A source of member addresses that is more up to date than DNS. Its methods never reject. */
export interface MemberRegistry {
  /**
   * Returns the host names of the servers that should be running, including those that have not joined yet.
   */
  listHosts(): Promise<readonly string[]>;
  /** Returns the addresses of a host, or an empty array to fall back to DNS. */
  resolve(host: string): Promise<readonly string[]>;
}

/** A server may connect shortly before the registry learns its address. */
const registryRetries = 8;
const registryRetryMs = 250;

let registry: MemberRegistry | null = null;

/** Sets the registry. It is process-wide, like the DNS resolver that it overrides. */
export function setMemberRegistry(next: MemberRegistry | null): void {
  registry = next;
}

/** Resolves a member's host name for `net.connect`: with the registry if possible, otherwise with DNS. */
export const lookupMember: LookupFunction = (host, options, done) => {
  if (registry === null) return lookupIpv4First(host, options, done);
  void registry.resolve(host).then((addresses) => {
    const found = addresses.map((address) => ({ address, family: isIP(address) }));
    found.sort((a, b) => a.family - b.family);
    if (found.length === 0) lookupIpv4First(host, options, done);
    else if (options.all === true) done(null, found);
    else done(null, found[0].address, found[0].family);
  });
};

/** Returns the configured and registered host names that resolve to an address. Needs no reverse DNS. */
export async function findHostsAt(address: string, configured: Iterable<string>): Promise<string[]> {
  const known = [...configured].filter((host) => isIP(host) === 0);
  for (let retries = 0; ; retries++) {
    const registered = (await registry?.listHosts()) ?? [];
    const hosts = [...new Set([...known, ...registered])];
    const matches = await Promise.all(hosts.map((host) => resolvesTo(host, address)));
    if (matches.includes(true) || registered.length === 0 || retries === registryRetries)
      return hosts.filter((_, i) => matches[i]);
    await delay(registryRetryMs, undefined, { ref: false });
  }
}

function resolvesTo(host: string, address: string): Promise<boolean> {
  return new Promise((resolve) => {
    lookupMember(host, { all: true }, (error, found) =>
      resolve(error === null && typeof found !== "string" && found.some((each) => each.address === address)),
    );
  });
}
