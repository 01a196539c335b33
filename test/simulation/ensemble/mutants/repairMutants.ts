import { replace, type Mutants } from "./mutant.ts";

/** Damaged servers that do not keep to the rules of a repair. */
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
      // The member decides when it first looks for a leader.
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
