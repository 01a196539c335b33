import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { isLoopback, isWildcard } from "../../shell/config/listenAddress.ts";

/** The highest id that fits into the id of a session beside those of TTL nodes. */
const idMax = 254n;

/**
 * Returns the id of a guest: the highest free one up to 254. It has to be above those of all voters, so that
 * none of them dials back. If that leaves none, it is the next one above all members.
 */
export function guestId(members: readonly QuorumServer[]): bigint {
  const highest = (servers: readonly QuorumServer[]): bigint =>
    servers.reduce((most, { sid }) => (sid > most ? sid : most), 0n);
  const taken = new Set(members.map(({ sid }) => sid));
  const voterMax = highest(members.filter(({ isParticipant }) => isParticipant));
  for (let id = idMax; id > voterMax; id--) if (!taken.has(id)) return id;
  return highest(members) + 1n;
}

/** Whether a host means "this machine" to whoever has written it. */
function isOwnMachine(host: string): boolean {
  return isWildcard(host) || isLoopback(host);
}

/** Returns a member of the list that the machine `host` has sent, as it is reached from here. */
export function reachedAt(server: QuorumServer, host: string): QuorumServer {
  const addresses = server.addresses.map((address) => {
    const isMeant = isWildcard(address.host) || (isLoopback(address.host) && !isLoopback(host));
    return isMeant ? { ...address, host } : address;
  });
  return { ...server, addresses };
}

/** The list that a guest goes by: the members, and its own line. */
export class MemberList {
  readonly sid: bigint;
  /** Members that the user has named. Their addresses count more than those of any list. */
  readonly #named: readonly QuorumServer[];
  #config: QuorumConfig;

  /** Throws a `ZabraError` if the user has chosen an id that would disturb a member. */
  constructor(members: readonly QuorumServer[], named: readonly QuorumServer[], id: bigint | null = null) {
    const sid = id ?? guestId(members);
    const rival = members.find((member) => member.sid === sid || (member.isParticipant && member.sid > sid));
    if (rival !== undefined)
      throw new ZabraError(
        `--id ${sid} is not above that of member ${rival.sid}`,
        `write ${guestId(members)}`,
      );
    this.sid = sid;
    this.#named = named;
    this.#config = new QuorumConfig([...members, this.#own], 0n);
  }

  /** Its version is 0, so that no voter takes it for a newer one. */
  get config(): QuorumConfig {
    return this.#config;
  }

  get voters(): readonly QuorumServer[] {
    return [...this.#config.servers.values()].filter(({ isParticipant }) => isParticipant);
  }

  /** A line needs two ports. Nothing listens on these, and nobody calls them. */
  get #own(): QuorumServer {
    const addresses = [{ host: "127.0.0.1", quorumPort: 1, electionPort: 2 }];
    return { sid: this.sid, addresses, isParticipant: false, clientAddress: null };
  }

  /**
   * Takes over a list of the ensemble.
   *
   * @param host The machine that has sent it; null if that is unknown.
   */
  take({ servers, hierarchy }: QuorumConfig, host: string | null): QuorumConfig {
    const members = [...servers.values()]
      .filter(({ sid }) => sid !== this.sid)
      .map((server) => {
        const named = this.#named.find(({ sid }) => sid === server.sid);
        if (named !== undefined) return { ...server, addresses: named.addresses };
        if (!server.addresses.some((address) => isOwnMachine(address.host))) return server;
        const known = this.#config.servers.get(server.sid)?.addresses[0].host ?? host;
        return known === null ? server : reachedAt(server, known);
      });
    const config = new QuorumConfig([...members, this.#own], 0n, hierarchy);
    if (config.fileText !== this.#config.fileText) this.#config = config;
    return this.#config;
  }
}
