import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ZooKeeperServer } from "../../../../src/core/server/zooKeeperServer.ts";
import { replace, type Mutants } from "./mutant.ts";

function readAtOnce({ freshReads }: ZooKeeperServer): void {
  if (freshReads !== null) replace(freshReads, "covers", (type) => type === OpCode.sync);
}

/** Mutants that reply without first confirming that their tree contains all acknowledged writes. */
export const freshnessMutants: Mutants = {
  // ZooKeeper's leader behaves this way.
  "a leader answers a sync without asking a quorum": {
    kinds: ["deposeLeader"],
    settings: { linearizableReads: false },
    served: ({ role }) => {
      if (role.kind === "leader") replace(role.proofs, "ask", () => role.proofs.proven);
    },
  },
  "a leader answers a linearizable read without asking a quorum": {
    kinds: ["deposeLeader"],
    settings: { linearizableReads: true },
    served: (server) => {
      if (server.role.kind === "leader") readAtOnce(server);
    },
  },
  "a learner answers a linearizable read without asking its leader": {
    settings: { linearizableReads: true },
    served: (server) => {
      if (server.role.kind === "learner") readAtOnce(server);
    },
  },
};
