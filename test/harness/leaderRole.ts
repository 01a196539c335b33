import type { LeaderRole } from "../../src/core/requests/serverRole.ts";
import { MajorityQuorum, QuorumConfig } from "../../src/core/zab/quorum/quorumConfig.ts";

/** Returns a `LeaderRole` for an ensemble in which the leader is the only voter. */
export function createLeaderRole(epochZxid = 1n << 32n): LeaderRole {
  const noop = (): void => undefined;
  const learners = {
    onPropose: noop,
    onCommit: noop,
    onEpochExhausted: noop,
    onReconfig: noop,
    onLongTask: noop,
  };
  const config = QuorumConfig.fromEntries([["server.1", "127.0.0.1:1:2"]]);
  const ensemble = { committed: config, lastSeen: config, minVoters: 1, hasSyncedQuorum: () => true };
  return {
    kind: "leader",
    sid: 1n,
    quorum: new MajorityQuorum([1n]),
    epochZxid,
    learners,
    ensemble,
    readBarrier: { requestTicket: () => 0, completedTicket: 0 },
  };
}
