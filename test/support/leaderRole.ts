import { QuorumConfig } from "../../src/core/quorum/quorumConfig.ts";
import { MajorityQuorum } from "../../src/core/quorum/quorumVerifier.ts";
import type { LeaderRole } from "../../src/core/server/role.ts";

/** Returns the role of a leader that is the only voter. */
export function leaderRole(epochZxid = 1n << 32n): LeaderRole {
  const nothing = (): void => undefined;
  const learners = { proposed: nothing, committed: nothing, exhausted: nothing, reconfiguring: nothing };
  const config = QuorumConfig.fromEntries([["server.1", "127.0.0.1:1:2"]]);
  const ensemble = { committed: config, lastSeen: config, votersMin: 1, isSynced: () => true };
  return {
    kind: "leader",
    sid: 1n,
    quorum: new MajorityQuorum([1n]),
    epochZxid,
    learners,
    ensemble,
    proofs: { ask: () => 0, proven: 0 },
  };
}
