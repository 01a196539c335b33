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
  const [plain, secure] = await Promise.all(
    [false, true].map((isSecure) => matchAddresses(named, members, isSecure)),
  );
  // The named ports tell whether the user connects with TLS.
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
      // A line need not name the client port.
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

/** Returns a name in lower case, and the addresses that it has. */
async function ipsOf(host: string): Promise<string[]> {
  const found = await lookup(host, { all: true }).catch(() => []);
  return [host.toLowerCase(), ...found.map(({ address }) => address)];
}
