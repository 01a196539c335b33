import type { Notification } from "../../../../protocol/records/election.ts";
import { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import { replace, type Mutants } from "./mutant.ts";

/** Treats any single server as a quorum. */
class LooseConfig extends QuorumConfig {
  override containsQuorum(sids: ReadonlySet<bigint>): boolean {
    return sids.size > 0;
  }
}

/** Accepts half of the voters, rounded down, as a quorum, which allows two leaders at the same time. */
class HalfConfig extends QuorumConfig {
  override containsQuorum(sids: ReadonlySet<bigint>): boolean {
    return [...this.votingMembers].filter((sid) => sids.has(sid)).length * 2 >= this.votingMembers.size - 1;
  }
}

/** Mutants that send incorrect votes or let a server lead without a quorum. */
export const electionMutants: Mutants = {
  "a vote forgets what its server has": {
    effects: (effects) => ({
      notify: (sid, notification: Notification) =>
        effects.notify(sid, { ...notification, zxid: 0n, peerEpoch: 0n }),
    }),
  },
  "a vote forgets its epoch": {
    effects: (effects) => ({
      notify: (sid, notification: Notification) => effects.notify(sid, { ...notification, peerEpoch: 0n }),
    }),
  },
  "any server alone elects itself": {
    config: ({ servers, version }) => new LooseConfig(servers.values(), version),
  },
  "a minority decides": {
    config: ({ servers, version }) => new HalfConfig(servers.values(), version),
  },
  "an old leader goes on without followers": {
    kinds: ["isolateLeader", "cutFromLeader", "pauseLeader"],
    peer: (peer) => {
      const tick = peer.tick.bind(peer);
      replace(peer, "tick", () => {
        if (peer.leader === null) tick();
      });
    },
  },
};
