import type { Notification } from "../../../../protocol/records/election.ts";
import { PacketType } from "../../../../protocol/records/quorum.ts";
import { CommittedLog, type CommittedProposal } from "../../../../src/core/storage/committedLog.ts";
import { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import { overrideFileSystem, replaceMethod, type Mutants } from "./mutant.ts";

/** Treats any single server as a quorum. */
class SingleServerQuorumConfig extends QuorumConfig {
  override containsQuorum(sids: ReadonlySet<bigint>): boolean {
    return sids.size > 0;
  }
}

/** Accepts half of the voters, rounded down, as a quorum, which allows two leaders at the same time. */
class MinorityQuorumConfig extends QuorumConfig {
  override containsQuorum(sids: ReadonlySet<bigint>): boolean {
    return [...this.votingMembers].filter((sid) => sids.has(sid)).length * 2 >= this.votingMembers.size - 1;
  }
}

/** Mutants that send incorrect votes or let a server lead without a quorum. */
export const electionMutants: Mutants = {
  "a vote omits the server's zxid and epoch": {
    overrideCalls: (calls) => ({
      notify: (sid, notification: Notification) =>
        calls.notify(sid, { ...notification, zxid: 0n, peerEpoch: 0n }),
    }),
  },
  "a vote omits the server's epoch": {
    overrideCalls: (calls) => ({
      notify: (sid, notification: Notification) => calls.notify(sid, { ...notification, peerEpoch: 0n }),
    }),
  },
  "any single server counts as a quorum": {
    patchConfig: ({ servers, version }) => new SingleServerQuorumConfig(servers.values(), version),
  },
  "a minority counts as a quorum": {
    patchConfig: ({ servers, version }) => new MinorityQuorumConfig(servers.values(), version),
  },
  "a leader does not step down after losing its followers": {
    faultKinds: ["isolateLeader", "cutFromLeader", "pauseLeader"],
    patchPeer: (peer) => {
      const originalTick = peer.tick.bind(peer);
      replaceMethod(peer, "tick", () => {
        if (peer.leader === null) originalTick();
      });
    },
  },
};

/** Mutants that mishandle a reconfiguration interrupted by a crash of all servers. */
export const reconfigurationMutants: Mutants = {
  "a pending configuration is ignored": {
    faultKinds: ["interruptChange"],
    patchLastSeenConfig: () => null,
  },
  "a vote in a pending configuration counts only if the server is already a voter": {
    faultKinds: ["interruptChange"],
    patchPeer: (peer, { schedule }) => {
      const originalHandler = peer.handleLearnerPacket.bind(peer);
      replaceMethod(peer, "handleLearnerPacket", (handler, packet) => {
        if (packet.type !== PacketType.OBSERVERINFO || peer.leader?.server !== null)
          return originalHandler(handler, packet);
        // Defer an observer's packet until the leader is established without that observer.
        schedule(() => peer.handleLearnerPacket(handler, packet), 100);
      });
    },
  },
};

/** A committed log that accepts every newer proposal, even after a gap. */
class GapTolerantLog extends CommittedLog {
  readonly #proposals: CommittedProposal[] = [];

  override get size(): number {
    return this.#proposals.length;
  }

  override get minZxid(): bigint | null {
    return this.#proposals.at(0)?.zxid ?? null;
  }

  override get maxZxid(): bigint | null {
    return this.#proposals.at(-1)?.zxid ?? null;
  }

  override add(proposal: CommittedProposal): void {
    if (proposal.zxid > (this.maxZxid ?? -1n)) this.#proposals.push(proposal);
  }

  override clear(): void {
    this.#proposals.length = 0;
  }

  override *[Symbol.iterator](): Iterator<CommittedProposal> {
    yield* this.#proposals;
  }
}

/** Mutants that leave stale or incomplete state behind after synchronization. */
export const syncMutants: Mutants = {
  // ZOOKEEPER-4837. Like ZooKeeper, the mutant takes a snapshot when it starts leading, so that snapshots can
  // contain uncommitted transactions.
  "a snapshot newer than the truncation point is not deleted": {
    faultKinds: ["falseStart"],
    overrideCalls: (calls, { data }) => ({
      listen: (port) => {
        calls.listen(port);
        if (port === "quorum") calls.saveSnapshot(data.lastZxid, () => undefined);
      },
    }),
    wrapDisk: (disk) =>
      overrideFileSystem(disk, {
        remove: (path) => (path.includes("/snapshot.") ? Promise.resolve() : disk.remove(path)),
      }),
  },
  // ZOOKEEPER-5094. The mutant delays NEWLEADER so that commits can precede it, as they can with a ZooKeeper
  // leader.
  "commits between TRUNC and NEWLEADER are applied only in memory": {
    faultKinds: ["falseStart", "connectionsLost"],
    patchPeer: (peer, { data, schedule }) => {
      const originalHandler = peer.handleLeaderPacket.bind(peer);
      let pendingProposals: CommittedProposal[] | null = null;
      replaceMethod(peer, "handleLeaderPacket", (learner, packet) => {
        const { type, zxid } = packet;
        const bytes = packet.data ?? new Uint8Array(0);
        if (type === PacketType.TRUNC) pendingProposals = [];
        if (pendingProposals !== null && type === PacketType.NEWLEADER)
          return schedule(() => {
            pendingProposals = null;
            originalHandler(learner, packet);
          }, 3000);
        if (type === PacketType.PROPOSAL) pendingProposals?.push({ zxid, data: bytes });
        const committedProposal = type === PacketType.COMMIT ? pendingProposals?.shift() : undefined;
        if (committedProposal !== undefined) data.apply(committedProposal);
        originalHandler(learner, packet);
      });
    },
  },
  // ZOOKEEPER-4352: the leader sends an incomplete DIFF when the learner needs a snapshot.
  "the committed log claims to contain the entire history": {
    faultKinds: ["wipe"],
    overrideCalls: (_, { data }) => {
      Reflect.defineProperty(data.committedLog, "minZxid", { get: () => 0n });
      return {};
    },
  },
  // Reproduces ZOOKEEPER-4925.
  "synchronized transactions are missing from the committed log": {
    overrideCalls: (_, { data }) => {
      // The tree loader still appends to the original committed log, so the replacement log misses the
      // transactions received during synchronization.
      Reflect.set(data, "committedLog", new GapTolerantLog());
      return {};
    },
  },
  "catching up: the broadcast takes over while part of the backlog is only in the log": {
    settings: {
      "storage/committedLog.ts:minCommitLogCount": 1,
      "zab/leader/learnerBacklog.ts:maxCachedBytes": 300,
      snapshotSizeFactor: 100,
    },
    patches: [
      { file: "zab/leader/learnerSyncer.ts", before: "backlog.getLogRange() !== null || ", after: "" },
    ],
  },
  "general: lagging learners receive the previous shared packet again": {
    patches: [{ file: "zab/leader/sharedPackets.ts", before: " || zxid !== this.#lastZxid", after: "" }],
  },
  "catching up: a DIFF from the log continues after a transaction that the leader does not have": {
    faultKinds: ["falseStart", "isolateLeader"],
    settings: { "storage/committedLog.ts:minCommitLogCount": 1, snapshotSizeFactor: 100 },
    patches: [{ file: "storage/catchUpReader.ts", before: "!isInHistory || ", after: "" }],
  },
  // Reproduces ZOOKEEPER-3642.
  "a partially received snapshot is kept as the tree": {
    faultKinds: ["brokenSnapshots", "wipe"],
    overrideCalls: (calls, { schedule }) => {
      let snapshotZxid = -1n;
      return {
        receiveSnapshot: (zxid, stream, done) => {
          snapshotZxid = zxid;
          calls.receiveSnapshot(zxid, stream, done);
        },
        reload: (done) => (snapshotZxid < 0n ? calls.reload(done) : schedule(() => done(snapshotZxid))),
      };
    },
  },
};
