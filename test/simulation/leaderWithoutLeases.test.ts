import { expect } from "chai";
import { PacketType } from "../../protocol/records/quorum.ts";
import { replaceMethod, type Mutant } from "./ensemble/mutants/mutant.ts";
import { EnsembleSimulation } from "./ensemble/simulation.ts";

/** Removes the data from the leader's PINGs, so that learners treat it like a ZooKeeper leader. */
const plainPings: Mutant = {
  patchPeer(peer) {
    const handlePacket = peer.handleLeaderPacket.bind(peer);
    replaceMethod(peer, "handleLeaderPacket", (learner, packet) =>
      handlePacket(learner, packet.type === PacketType.PING ? { ...packet, data: null } : packet),
    );
  },
};

describe("simulated learners of a leader that announces no leases", function () {
  this.timeout(120_000);

  for (const seed of [1, 2])
    it(`keep all guarantees while clients move and members restart (seed ${seed})`, async () => {
      const { violations, caseCounts } = await new EnsembleSimulation({
        seed,
        servers: 3,
        seconds: 8,
        mutant: plainPings,
        faultKinds: ["moveClients", "flapClients", "killOne", "isolateClient"],
        workloads: [],
        settings: { variationRate: 0 },
      }).run();
      expect(violations).to.deep.equal([]);
      expect(caseCounts.get("sessions resumed")).to.be.above(0);
    });
});
