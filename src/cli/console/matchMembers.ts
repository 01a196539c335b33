import { lookup } from "node:dns/promises";
import type { ServerAddress } from "../../client/clientWorld.ts";
import { parseQuorumServer, type QuorumServer } from "../../core/quorum/quorumServer.ts";
import { isWildcard } from "../../server/config/listenAddress.ts";

/** A server to probe, and its entry in /zookeeper/config, if known. */
export interface Target {
  readonly server: ServerAddress;
  readonly member: QuorumServer | undefined;
}

/** Parses `server.N=…` lines, skipping any that are invalid. */
export function membersOf(lines: readonly string[]): QuorumServer[] {
  return lines.flatMap((line) => {
    const [, sid = "", text = ""] = /^server\.(\d+)=(.*)$/.exec(line) ?? [];
    try {
      return [parseQuorumServer(BigInt(sid), text)];
    } catch {
      return [];
    }
  });
}

/**
 * Returns the servers from the connect string, followed by the other members that have a client port. The
 * other members are added only if every given server matches a configured address exactly. Behind a tunnel or
 * a load balancer, the configured addresses differ from the given ones, and a server would be counted twice.
 */
export async function matchMembers(
  named: readonly ServerAddress[],
  members: readonly QuorumServer[],
): Promise<Target[]> {
  const [plain, secure] = await Promise.all(
    [false, true].map((isSecure) => matchAddresses(named, members, isSecure)),
  );
  // Infer from the given ports whether the user connects with TLS.
  return (secure.exactCount > plain.exactCount ? secure : plain).targets;
}

async function matchAddresses(
  named: readonly ServerAddress[],
  members: readonly QuorumServer[],
  isSecure: boolean,
): Promise<{ targets: Target[]; exactCount: number }> {
  const places = await Promise.all(
    members.map(async (member) => {
      const address = isSecure ? member.secureClientAddress : member.clientAddress;
      const host = !address || isWildcard(address.host) ? member.addresses[0].host : address.host;
      return { member, host, ips: await ipsOf(host), port: address?.port };
    }),
  );
  const found = await Promise.all(
    named.map(async (server) => {
      const ips = await ipsOf(server.host);
      const here = places.filter((place) => place.ips.some((ip) => ips.includes(ip)));
      // The client port is optional in a `server.N` line.
      const exact = here.find(({ port }) => port === server.port);
      const match = exact ?? (here.length === 1 ? here[0] : undefined);
      return { server, member: match?.member, isExact: exact !== undefined };
    }),
  );
  const exactCount = found.filter(({ isExact }) => isExact).length;
  if (exactCount < found.length) return { targets: found, exactCount };
  const others = places.flatMap(({ member, host, port }) =>
    port === undefined || found.some((each) => each.member === member)
      ? []
      : [{ server: { host, port }, member }],
  );
  return { targets: [...found, ...others], exactCount };
}

/** Returns the lowercase hostname, followed by the IP addresses that it resolves to. */
async function ipsOf(host: string): Promise<string[]> {
  const found = await lookup(host, { all: true }).catch(() => []);
  return [host.toLowerCase(), ...found.map(({ address }) => address)];
}
