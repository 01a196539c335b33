import { PacketType } from "../../../../protocol/records/quorum.ts";
import { copyOf } from "../../../../src/core/copyBytes.ts";
import { CommittedLog, type CommittedProposal } from "../../../../src/core/storage/committedLog.ts";
import { changed, replace, type Mutants } from "./mutant.ts";

/** A committed log that accepts every newer proposal, even after a gap. */
class HoleyLog extends CommittedLog {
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
  // ZOOKEEPER-4837. A snapshot contains uncommitted transactions only if the server writes it when it starts
  // leading, as ZooKeeper does.
  "a snapshot newer than the cut stays": {
    kinds: ["falseStart"],
    effects: (effects, { data }) => ({
      listen: (port) => {
        effects.listen(port);
        if (port === "quorum") effects.saveSnapshot(data.lastZxid, () => undefined);
      },
    }),
    disk: (disk) =>
      changed(disk, {
        remove: (path) => (path.includes("/snapshot.") ? Promise.resolve() : disk.remove(path)),
      }),
  },
  // ZOOKEEPER-5094. ZooKeeper's leader may send NEWLEADER slightly later than Zabra's, so commits can precede
  // it.
  "what is committed between TRUNC and NEWLEADER is in memory alone": {
    kinds: ["falseStart", "connectionsLost"],
    peer: (peer, { data, soon }) => {
      const take = peer.leaderPacket.bind(peer);
      let proposed: CommittedProposal[] | null = null;
      replace(peer, "leaderPacket", (learner, packet) => {
        const { type, zxid } = packet;
        const bytes = copyOf(packet.data ?? new Uint8Array(0));
        if (type === PacketType.TRUNC) proposed = [];
        if (proposed !== null && type === PacketType.NEWLEADER)
          return soon(() => {
            proposed = null;
            take(learner, { ...packet, data: bytes });
          }, 3000);
        if (type === PacketType.PROPOSAL) proposed?.push({ zxid, data: bytes });
        const committed = type === PacketType.COMMIT ? proposed?.shift() : undefined;
        if (committed !== undefined) data.apply(committed);
        take(learner, packet);
      });
    },
  },
  // ZOOKEEPER-4352: the leader sends a DIFF when only a snapshot would be complete.
  "the committed log seems to reach back to the begin": {
    kinds: ["wipe"],
    effects: (_, { data }) => {
      Reflect.defineProperty(data.committedLog, "minZxid", { get: () => 0n });
      return {};
    },
  },
  // ZOOKEEPER-4925.
  "what a synchronisation brings is missing in the committed log": {
    effects: (_, { data }) => {
      // The tree loader keeps writing to the original log, so this one misses its transactions.
      Reflect.set(data, "committedLog", new HoleyLog());
      return {};
    },
  },
  // ZOOKEEPER-3642.
  "half a snapshot of the leader is kept as a tree": {
    kinds: ["brokenSnapshots", "wipe"],
    effects: (effects, { soon }) => {
      let snapshotZxid = -1n;
      return {
        receiveSnapshot: (zxid, stream, done) => {
          snapshotZxid = zxid;
          effects.receiveSnapshot(zxid, stream, done);
        },
        reload: (done) => (snapshotZxid < 0n ? effects.reload(done) : soon(() => done(snapshotZxid))),
      };
    },
  },
};
