import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { hasQuorumAddressesOf, type QuorumServer } from "../../core/quorum/quorumServer.ts";
import type { Scaling } from "./scalingSettings.ts";

/** What a leader goes by. */
export interface LeaderSight {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  readonly replicas: number;
  /** The leader, and the followers that are up to date and in touch, with a vote or without one. */
  readonly following: ReadonlySet<bigint>;
  /** Servers whose container is gone, or told to end. */
  readonly going: ReadonlySet<bigint>;
}

/** One member more or less. */
export interface MemberStep {
  readonly kind: "add" | "remove";
  readonly sid: bigint;
  readonly config: QuorumConfig;
}

/** Returns the members that are containers of this ensemble. Others were added by hand, and stay. */
export function ownMembers({ servers }: QuorumConfig, serverOf: Scaling["serverOf"]): bigint[] {
  return [...servers.values()]
    .filter((server) => server.sid > 0n && hasQuorumAddressesOf(server, serverOf(server.sid)))
    .map(({ sid }) => sid);
}

/**
 * Returns the next change, or null if none is due or possible. Members that do not follow are removed first,
 * because that makes the majority safer. The leader is the last, so that the leader changes once at most.
 */
export function nextMembers(sight: LeaderSight, serverOf: Scaling["serverOf"]): MemberStep | null {
  const { sid: leader, config, replicas, following, going } = sight;
  if (replicas === 0) return null;
  const servers = [...config.servers.values()];
  const step = (kind: MemberStep["kind"], sid: bigint, next: readonly QuorumServer[]): MemberStep => ({
    kind,
    sid,
    config: new QuorumConfig(next, config.version),
  });
  const rankOf = (sid: bigint): number => (sid === leader ? 2 : following.has(sid) ? 1 : 0);
  const removals = ownMembers(config, serverOf)
    .filter((sid) => sid > replicas && going.has(sid))
    .sort((one, other) => rankOf(one) - rankOf(other) || Number(other - one))
    .map((sid) =>
      step(
        "remove",
        sid,
        servers.filter((server) => server.sid !== sid),
      ),
    );
  const additions = [...following]
    .filter((sid) => sid > 0n && sid <= replicas && !config.servers.has(sid))
    .sort((one, other) => Number(one - other))
    .map((sid) => step("add", sid, [...servers, serverOf(sid)]));
  // A server that stays may be needed for the majority without one that goes.
  const possible = [...removals, ...additions].filter((each) => each.config.containsQuorum(following));
  return possible.at(0) ?? null;
}
