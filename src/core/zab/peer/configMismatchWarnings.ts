import type { QuorumConfig } from "../quorum/quorumConfig.ts";

/**
 * A warning is logged after the leader closes this many consecutive connections without responding. A leader
 * without a quorum may legitimately close one or two connections.
 */
const earlyCloseWarningThreshold = 3;

/**
 * Detects that this server's configuration conflicts with the rest of the ensemble: its server list differs,
 * or another server has the same ID. Each problem is logged once.
 */
export class ConfigConflictDetector {
  readonly #sid: bigint;
  readonly #warn: (message: string) => void;
  #lastReportedMembers = "";
  #earlyCloseCount = 0;

  constructor(sid: bigint, warn: (message: string) => void) {
    this.#sid = sid;
    this.#warn = warn;
  }

  /**
   * Compares this server's configuration with the leader's. Only called when dynamic reconfiguration is
   * disabled.
   */
  checkLeaderConfig(leaderConfig: QuorumConfig, localConfig: QuorumConfig): void {
    const [leaderMembers, localMembers] = [formatMembers(leaderConfig), formatMembers(localConfig)];
    if (leaderMembers === localMembers || leaderMembers === this.#lastReportedMembers) return;
    this.#lastReportedMembers = leaderMembers;
    const noVoteSuffix = leaderConfig.servers.has(this.#sid)
      ? ""
      : `; this server (${this.#sid}) has no vote in the leader's configuration`;
    this.#warn(
      `the leader's configuration names the servers ${leaderMembers}, but the local configuration names ` +
        `${localMembers}${noVoteSuffix}. Use the same server.N entries on all servers`,
    );
  }

  /**
   * Records that the leader closed the connection.
   * @param hasResponded Whether the leader responded before closing it.
   */
  onLeaderDisconnect(leader: bigint, localConfig: QuorumConfig, hasResponded: boolean): void {
    this.#earlyCloseCount = hasResponded ? 0 : this.#earlyCloseCount + 1;
    if (this.#earlyCloseCount !== earlyCloseWarningThreshold) return;
    const [localAddress, leaderAddress] = [this.#sid, leader].map((sid) =>
      formatQuorumAddress(localConfig, sid),
    );
    this.#warn(
      `server ${leader} at ${leaderAddress} keeps rejecting this server (${this.#sid} at ${localAddress}); see the ` +
        `leader's log for the reason. If another server also has ID ${this.#sid}, give one of them a ` +
        "different myid and its own server.N entry. If that log shows no connection, check any proxy " +
        "between the two servers",
    );
  }
}

function formatMembers({ servers }: QuorumConfig): string {
  const sortedServers = Array.from(servers.values()).sort((a, b) => Number(a.sid - b.sid));
  return sortedServers
    .map(({ sid, isParticipant }) => `${sid}${isParticipant ? "" : " (observer)"}`)
    .join(", ");
}

function formatQuorumAddress({ servers }: QuorumConfig, sid: bigint): string {
  const address = servers.get(sid)?.addresses.at(0);
  return address === undefined ? "an unknown address" : `${address.host}:${address.quorumPort}`;
}
