import { lookup } from "node:dns/promises";
import type { ServerAddress } from "../../client/clientWorld.ts";
import { parseQuorumServer, type QuorumServer } from "../../core/quorum/quorumServer.ts";
import { isWildcard } from "../../shell/config/listenAddress.ts";

/** A server to ask, and its line of /zookeeper/config if that is known. */
export interface Target {
  readonly server: ServerAddress;
  readonly member: QuorumServer | undefined;
}

/** Reads the lines `server.N=…`. One that this program does not understand is left out. */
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
 * Returns the named servers, then the other members that have a port for clients. Those are added only if
 * each named one is found at its own address. Behind a tunnel or a balancer, the addresses of the
 * configuration lead elsewhere, and one server would count twice.
 */
export async function matchMembers(
  named: readonly ServerAddress[],
  members: readonly QuorumServer[],
): Promise<Target[]> {
  const places = await Promise.all(
    members.map(async (member) => ({
      member,
      ips: await ipsOf(hostOf(member)),
      port: member.clientAddress?.port,
    })),
  );
  const found = await Promise.all(
    named.map(async (server) => {
      const ips = await ipsOf(server.host);
      const here = places.filter((place) => place.ips.some((ip) => ips.includes(ip)));
      // A line need not have the port for clients, and never has that for TLS.
      const exact = here.find(({ port }) => port === server.port);
      const match = exact ?? (here.length === 1 ? here[0] : undefined);
      return { server, member: match?.member, isExact: exact !== undefined };
    }),
  );
  if (!found.every(({ isExact }) => isExact)) return found;
  const others = places.flatMap(({ member, port }) =>
    port === undefined || found.some((each) => each.member === member)
      ? []
      : [{ server: { host: hostOf(member), port }, member }],
  );
  return [...found, ...others];
}

function hostOf({ clientAddress, addresses }: QuorumServer): string {
  return clientAddress === null || isWildcard(clientAddress.host) ? addresses[0].host : clientAddress.host;
}

/** Returns a name in lower case, and the addresses that it has. */
async function ipsOf(host: string): Promise<string[]> {
  const found = await lookup(host, { all: true }).catch(() => []);
  return [host.toLowerCase(), ...found.map(({ address }) => address)];
}
