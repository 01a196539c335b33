import { zxidOf } from "../../../protocol/longs.ts";
import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import { hasSameAddresses } from "./memberAddresses.ts";
import type { Scaling } from "./scalingSettings.ts";

/** The inputs that the leader uses to choose the next membership change. */
export interface LeaderSight {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  readonly replicas: number;
  /** The leader and all followers, voting or not, that are synchronized and reachable. */
  readonly following: ReadonlySet<bigint>;
  /** Servers whose container has exited or is terminating. */
  readonly going: ReadonlySet<bigint>;
}

/** A membership change that adds one member or removes one or more members. */
export interface MemberStep {
  readonly kind: "add" | "remove";
  readonly sids: readonly bigint[];
  readonly config: QuorumConfig;
}

/**
 * Returns the members that run in this deployment's containers. Any other members were added manually and are
 * never removed automatically.
 */
export function ownMembers({ servers }: QuorumConfig, serverOf: Scaling["serverOf"]): bigint[] {
  return [...servers.values()]
    .filter((server) => server.sid > 0n && hasSameAddresses(server, serverOf(server.sid)))
    .map(({ sid }) => sid);
}

/**
 * Returns the next membership change, or null if none is needed or possible. All surplus members are removed
 * in one reconfiguration, because an intermediate configuration could make a terminating server essential to
 * the quorum, like server 2 in 3 → 2 → 1. If too few of the remaining members are following the leader for
 * that, members are removed one at a time, starting with those that are not following and ending with the
 * leader.
 */
export function nextMembers(sight: LeaderSight, serverOf: Scaling["serverOf"]): MemberStep | null {
  const { sid: leader, config, replicas, following, going } = sight;
  if (replicas === 0) return null;
  const servers = [...config.servers.values()];
  const step = (kind: MemberStep["kind"], sids: bigint[], next: readonly QuorumServer[]): MemberStep => ({
    kind,
    sids,
    config: new QuorumConfig(next, config.version),
  });
  const remove = (sids: bigint[]): MemberStep =>
    step(
      "remove",
      sids,
      servers.filter(({ sid }) => !sids.includes(sid)),
    );
  const rankOf = (sid: bigint): number => (sid === leader ? 2 : following.has(sid) ? 1 : 0);
  const surplus = ownMembers(config, serverOf).filter((sid) => sid > replicas);
  const terminating = surplus
    .filter((sid) => going.has(sid))
    .sort((one, other) => rankOf(one) - rankOf(other) || Number(other - one));
  const removals = terminating.length === 0 ? [] : [surplus, ...terminating.map((sid) => [sid])].map(remove);
  const additions = [...following]
    .filter((sid) => sid > 0n && sid <= replicas && !config.servers.has(sid))
    .sort((one, other) => Number(one - other))
    .map((sid) => step("add", [sid], [...servers, serverOf(sid)]));
  // The new configuration may need another server to join before it has a quorum.
  return [...removals, ...additions].find((each) => each.config.containsQuorum(following)) ?? null;
}

/** The state of a server that has no leader. */
export interface SurvivorState {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  readonly replicas: number;
  readonly currentEpoch: number;
  /** See `PeerHistory.servedConfigVersion`. */
  readonly servedConfigVersion: bigint | null;
  /** False if the server's data is missing, corrupt or unverified. */
  readonly isIntact: boolean;
  /** The members of the last proposed configuration, or of `config` if none is pending. */
  readonly lastSeen: readonly bigint[];
}

/**
 * Returns the configuration that lets server 1 complete a scale-down from 2 servers to 1 without the other
 * voter, or null if that is unnecessary or unsafe. Every quorum of two voters includes server 1. Server 1 has
 * therefore logged every acknowledged write and every configuration that can be active, and the other voter
 * cannot commit without it. The returned version is higher than any version that the other voter can have,
 * and lower than any future zxid.
 */
export function soleSurvivorConfig(state: SurvivorState, serverOf: Scaling["serverOf"]): QuorumConfig | null {
  const { sid, config, replicas, currentEpoch, servedConfigVersion, isIntact, lastSeen } = state;
  const own = ownMembers(config, serverOf);
  const isPair = config.servers.size === 2 && own.length === 2 && config.votingMembers.has(sid);
  const isSettled = lastSeen.includes(sid) && lastSeen.every((member) => own.includes(member));
  // The files on disk are not sufficient evidence: they may have been repaired or restored from an older copy
  // before startup.
  const hasSynced = config.version > 0n && servedConfigVersion === config.version;
  if (sid !== 1n || replicas !== 1 || !isPair || !isSettled || !isIntact || !hasSynced) return null;
  return new QuorumConfig([serverOf(sid)], zxidOf(currentEpoch + 1, 0));
}
