import { replace, type Mutants } from "./mutant.ts";

/** Mutants in which a server with corrupt data violates the repair protocol. */
export const repairMutants: Mutants = {
  "a damaged member votes with an empty history": {
    kinds: ["corruptSeveral"],
    effects: (_, { data }) => {
      if (data.damage !== null) Object.assign(data, { damage: null, lastZxid: 0n });
      return {};
    },
  },
  "a damaged member never connects to its leader": {
    kinds: ["corruptOne"],
    effects: (effects, { data }) => ({
      dial: (...words) => {
        if (data.damage === null) effects.dial(...words);
      },
    }),
  },
  "a damaged member does not pause between two repairs": {
    kinds: ["corruptOne"],
    peer: (peer, { data }) => {
      // The peer makes this decision when it starts its first election.
      const begin = peer.begin.bind(peer);
      replace(peer, "begin", () => {
        const { repairsMs } = data;
        data.repairsMs = [];
        begin();
        data.repairsMs = repairsMs;
      });
    },
  },
};
