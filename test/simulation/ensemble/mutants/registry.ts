import { availabilityMutants } from "./availability.ts";
import { electionAndDiscoveryMutants } from "./electionAndDiscovery.ts";
import { failoverMutants } from "./failover.ts";
import { invariantMutants } from "./invariants.ts";
import type { Mutants } from "./mutant.ts";
import { electionMutants, reconfigurationMutants, syncMutants } from "./quorum.ts";
import { recoveryMutants } from "./recovery.ts";
import { regressionMutants } from "./regressions.ts";
import { serviceMutants, staleReadMutants } from "./service.ts";
import { sessionMutants } from "./sessions.ts";
import { diskMutants, unreadableFileMutants, repairMutants } from "./storage.ts";
import { workloadMutants } from "./workloads.ts";

/** All mutants, keyed by a description of their bug. */
export const mutants: Mutants = {
  ...unreadableFileMutants,
  ...diskMutants,
  ...electionMutants,
  ...electionAndDiscoveryMutants,
  ...staleReadMutants,
  ...regressionMutants,
  ...failoverMutants,
  ...invariantMutants,
  ...reconfigurationMutants,
  ...recoveryMutants,
  ...repairMutants,
  ...serviceMutants,
  ...sessionMutants,
  ...syncMutants,
  ...workloadMutants,
  ...availabilityMutants,
};
