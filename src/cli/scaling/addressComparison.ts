import { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { readSystemFile } from "../../node/fileQueries.ts";
import type { ScalingSettings } from "./settings.ts";

/*
 * Decides whether two `server.N` lines name the same server. DNS is not consulted: it may be down, and a
 * cached record may point to an address that now belongs to a pod of another ensemble.
 */

let cachedDomain: string | null = null;

/**
 * Returns the DNS domain of this pod's namespace, such as `prod.svc.cluster.local`, or "" outside
 * Kubernetes.
 */
export function getNamespaceDomain(): string {
  return (cachedDomain ??= parseNamespaceDomain(readSystemFile("/etc/resolv.conf")));
}

/**
 * Returns the namespace domain from resolv.conf, where the kubelet puts it first in the search list. The
 * other search domains are ignored because they may change.
 */
export function parseNamespaceDomain(resolvConf: string): string {
  return normalizeHost(/^search[ \t]+([^.\s]+\.svc\.\S+)/m.exec(resolvConf)?.[1] ?? "");
}

/** Whether both servers have the same quorum addresses, treating equivalent host names as equal. */
export function hasSameAddresses(
  { addresses }: QuorumServer,
  { addresses: otherAddresses }: QuorumServer,
  domain = getNamespaceDomain(),
): boolean {
  return (
    addresses.length === otherAddresses.length &&
    addresses.every(({ host, quorumPort }) =>
      otherAddresses.some(
        (otherAddress) =>
          otherAddress.quorumPort === quorumPort && isSameHost(host, otherAddress.host, domain),
      ),
    )
  );
}

function isSameHost(hostA: string, hostB: string, domain: string): boolean {
  const labels = domain === "" ? [] : domain.split(".");
  // A pod's DNS search list contains its namespace domain, and that domain with the first one or two labels
  // removed.
  const suffixes = ["", ...labels.slice(0, 3).map((_, index) => `.${labels.slice(index).join(".")}`)];
  const [shorterHost, longerHost] = [hostA, hostB].map(normalizeHost).sort((a, b) => a.length - b.length);
  return suffixes.some((suffix) => shorterHost + suffix === longerHost);
}

function normalizeHost(host: string): string {
  return host
    .toLowerCase()
    .replace(/\.$/, "")
    .replace(/^localhost$/, "127.0.0.1");
}

/**
 * Returns the members that run in this deployment's containers. Any other members were added manually and are
 * never removed automatically.
 */
export function getManagedMembers(
  { servers }: QuorumConfig,
  getServer: ScalingSettings["getServer"],
): bigint[] {
  return [...servers.values()]
    .filter((server) => server.sid > 0n && hasSameAddresses(server, getServer(server.sid)))
    .map(({ sid }) => sid);
}
