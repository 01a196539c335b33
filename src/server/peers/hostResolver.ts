import { isIP, type LookupFunction } from "node:net";
import { clearInterval, delay, setInterval } from "../../node/realTime.ts";
import { toError } from "../../util/errorInspection.ts";
import { addressCache } from "../net/addresses.ts";
import { lookupGraceMs, type LookupResult } from "../net/lookupCache.ts";

/** A source of member addresses that is more up to date than DNS. Its methods never reject. */
export interface MemberRegistry {
  /**
   * Returns the host names of the servers that should be running, including those that have not joined yet.
   */
  listHosts(): Promise<readonly string[]>;
  /** Returns the addresses of a host, or an empty array to fall back to DNS. */
  resolve(host: string): Promise<readonly string[]>;
}

/** Lookups are retried, because a server may connect shortly before the registry learns its address. */
const maxRegistryRetries = 8;
const registryRetryDelayMs = 250;

let registry: MemberRegistry | null = null;

/** Sets the registry. It is process-wide, like the DNS resolver that it overrides. */
export function setMemberRegistry(newRegistry: MemberRegistry | null): void {
  registry = newRegistry;
}

/** Resolves a member's host name: with the registry if possible, otherwise with DNS. */
async function resolveMember(host: string): Promise<LookupResult<readonly string[]>> {
  const addresses = (await registry?.resolve(host)) ?? [];
  if (addresses.length === 0) return addressCache.resolve(host);
  const value = addresses.toSorted((a, b) => isIP(a) - isIP(b));
  addressCache.set(host, value);
  return { value, currentLookup: null };
}

/** Resolves host names in the background, so that their addresses are known if DNS fails later. */
export function prefetchAddresses(hosts: Iterable<string>): void {
  for (const host of hosts) if (isIP(host) === 0) resolveMember(host).catch(() => undefined);
}

/** Resolves a host name without falling back to its last known addresses. Never rejects. */
export async function resolveCurrentAddresses(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host];
  return resolveMember(host)
    .then(({ value, currentLookup }) => currentLookup ?? value)
    .catch(() => []);
}

/**
 * Returns the configured and registered host names that resolve to `address`. Uses forward lookups only, so
 * reverse DNS is not required.
 *
 * @param isWanted Selects the names that are worth waiting for. The first such name that matches is returned
 * alone, because the lookup of a failed member's name may hang.
 */
export async function findHostsByAddress(
  address: string,
  configuredHosts: Iterable<string>,
  isWanted: (host: string) => boolean,
): Promise<string[]> {
  const configuredNames = [...configuredHosts].filter((host) => isIP(host) === 0);
  for (let retryCount = 0; ; retryCount++) {
    const registeredHosts = (await registry?.listHosts()) ?? [];
    const hosts = [...new Set([...configuredNames, ...registeredHosts])];
    const matches = await matchHosts(hosts, address, isWanted);
    if (matches.length > 0 || registeredHosts.length === 0 || retryCount === maxRegistryRetries)
      return matches;
    await delay(registryRetryDelayMs, undefined, { ref: false });
  }
}

function matchHosts(
  hosts: readonly string[],
  address: string,
  isWanted: (host: string) => boolean,
): Promise<string[]> {
  return new Promise((resolve, reject) => {
    const checks = hosts.map(async (host) => {
      const isMatch = resolveMember(host).then(
        ({ value }) => value.includes(address),
        () => false,
      );
      if (!isWanted(host)) return Promise.race([isMatch, delay(lookupGraceMs, false, { ref: false })]);
      if (await isMatch) resolve([host]);
      return isMatch;
    });
    Promise.all(checks).then((matches) => resolve(hosts.filter((_, i) => matches[i])), reject);
  });
}

const lookupIntervalMs = 500;

/**
 * Resolves a host name for a connection attempt, and repeats the lookup every half second until the attempt
 * ends. After a container restart, DNS may return a stale address that silently drops packets, which would
 * stall the attempt until it times out.
 */
export class AddressWatcher {
  readonly #hostname: string;
  readonly #onChange: () => void;
  readonly #isConnected: (address: string) => boolean;
  #timer: NodeJS.Timeout | null = null;
  /** The addresses that the current attempt is using. */
  #addresses: readonly string[] = [];

  /**
   * @param onChange Called when the name no longer resolves to any of the original addresses. The caller
   * should then restart the connection attempt.
   * @param isConnected Returns whether this server has an open connection to a member at an address.
   */
  constructor(hostname: string, onChange: () => void, isConnected: (address: string) => boolean) {
    this.#isConnected = isConnected;
    this.#hostname = hostname;
    this.#onChange = onChange;
    if (isIP(hostname) === 0) this.#timer = setInterval(() => void this.#refresh(), lookupIntervalMs);
  }

  /** Whether the host name has not resolved to any address yet. */
  get isUnresolved(): boolean {
    return this.#addresses.length === 0 && isIP(this.#hostname) === 0;
  }

  /** The `lookup` option for `connect`. */
  readonly lookup: LookupFunction = (_hostname, options, callback) => {
    this.#resolve().then(
      (addresses) => {
        this.#addresses = addresses;
        const results = addresses.map((address) => ({ address, family: isIP(address) }));
        if (options.all === true) callback(null, results);
        else callback(null, results[0].address, results[0].family);
      },
      (error: unknown) => callback(toError(error), []),
    );
  };

  /**
   * Returns the current addresses, or the last known addresses while DNS is down.
   *
   * DIFFERS: ZooKeeper always dials the last known address. Kubernetes reuses a pod's address, possibly in
   * another ensemble, whose data could then replace this one's. Zabra dials such an address only while an
   * open connection shows that the member is still there.
   */
  async #resolve(): Promise<readonly string[]> {
    const { value: addresses, currentLookup } = await resolveMember(this.#hostname);
    if (currentLookup === null) return addresses;
    const connectedAddresses = addresses.filter(this.#isConnected);
    return connectedAddresses.length > 0 ? connectedAddresses : currentLookup;
  }

  stop(): void {
    clearInterval(this.#timer ?? undefined);
    this.#timer = null;
  }

  async #refresh(): Promise<void> {
    if (this.#addresses.length === 0) return;
    const addresses = await this.#resolve().catch(() => null);
    if (addresses === null || this.#timer === null) return;
    if (!addresses.some((address) => this.#addresses.includes(address))) this.#onChange();
  }
}
