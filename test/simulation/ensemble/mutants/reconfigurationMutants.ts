import { PacketType } from "../../../../protocol/records/quorum.ts";
import { copyOf } from "../../../../src/core/copyBytes.ts";
import { replace, type Mutants } from "./mutant.ts";

/** Mutants that mishandle a reconfiguration interrupted by a crash of all servers. */
export const reconfigurationMutants: Mutants = {
  "a pending configuration is not counted": {
    kinds: ["interruptChange"],
    lastSeen: () => null,
  },
  "a vote in the pending configuration counts only where the server has that role already": {
    kinds: ["interruptChange"],
    peer: (peer, { soon }) => {
      const take = peer.learnerPacket.bind(peer);
      replace(peer, "learnerPacket", (handler, packet) => {
        if (packet.type !== PacketType.OBSERVERINFO || peer.leader?.server !== null)
          return take(handler, packet);
        // Defer an observer's packet until the leader is established without that observer.
        const kept = { ...packet, data: copyOf(packet.data ?? new Uint8Array(0)) };
        soon(() => peer.learnerPacket(handler, kept), 100);
      });
    },
  },
};
