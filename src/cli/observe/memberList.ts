import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { isLoopback, isWildcard } from "../../server/config/listenAddress.ts";

/** The highest server ID whose session IDs cannot be confused with TTL node owners. */
const idMax = 254n;

/**
 * Chooses the observer's ID: the highest unused ID up to 254. The ID must be higher than every voter's so
 * that no voter dials back. If no such ID is free, returns the highest member ID plus one.
 */
export function guestId(members: readonly QuorumServer[]): bigint {
  const highest = (servers: readonly QuorumServer[]): bigint =>
    servers.reduce((most, { sid }) => (sid > most ? sid : most), 0n);
  const taken = new Set(members.map(({ sid }) => sid));
  const voterMax = highest(members.filter(({ isParticipant }) => isParticipant));
  for (let id = idMax; id > voterMax; id--) if (!taken.has(id)) return id;
  return highest(members) + 1n;
}

/**
 * Returns whether a host is a wildcard or loopback address, which is only meaningful on the machine that uses
 * it.
 */
function isOwnMachine(host: string): boolean {
  return isWildcard(host) || isLoopback(host);
}

/**
 * Rewrites the wildcard and loopback addresses of a member reported by `host` so that they are reachable from
 * this machine.
 */
export function reachedAt(server: QuorumServer, host: string): QuorumServer {
  const addresses = server.addresses.map((address) => {
    const isMeant = isWildcard(address.host) || (isLoopback(address.host) && !isLoopback(host));
    return isMeant ? { ...address, host } : address;
  });
  return { ...server, addresses };
}

/** The observer's view of the membership: the ensemble's members plus an entry for the observer itself. */
export class MemberList {
  readonly sid: bigint;
  /** Members specified by the user. Their addresses take precedence over those that the ensemble reports. */
  readonly #named: readonly QuorumServer[];
  #config: QuorumConfig;

  /** Throws a `ZabraError` if the user chose an ID that would interfere with a member. */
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

  /** The version is always 0 so that no voter mistakes this for a newer configuration. */
  get config(): QuorumConfig {
    return this.#config;
  }

  get voters(): readonly QuorumServer[] {
    return [...this.#config.servers.values()].filter(({ isParticipant }) => isParticipant);
  }

  /** The observer's own entry. The two required ports are placeholders that are never bound or dialed. */
  get #own(): QuorumServer {
    const addresses = [{ host: "127.0.0.1", quorumPort: 1, electionPort: 2 }];
    return { sid: this.sid, addresses, isParticipant: false, clientAddress: null };
  }

  /**
   * Adopts a configuration received from the ensemble.
   *
   * @param host The host that sent the configuration, or null if unknown.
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
