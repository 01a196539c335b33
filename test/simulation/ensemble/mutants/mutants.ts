import { absenceMutants } from "./absenceMutants.ts";
import { diskMutants } from "./diskMutants.ts";
import { electionMutants } from "./electionMutants.ts";
import { freshnessMutants } from "./freshnessMutants.ts";
import { guaranteeMutants } from "./guaranteeMutants.ts";
import type { Mutants } from "./mutant.ts";
import { reconfigurationMutants } from "./reconfigurationMutants.ts";
import { repairMutants } from "./repairMutants.ts";
import { serviceMutants } from "./serviceMutants.ts";
import { syncMutants } from "./syncMutants.ts";
import { workloadMutants } from "./workloadMutants.ts";

/** All mutants, keyed by a description of their bug. */
export const mutants: Mutants = {
  ...absenceMutants,
  ...diskMutants,
  ...electionMutants,
  ...freshnessMutants,
  ...guaranteeMutants,
  ...reconfigurationMutants,
  ...repairMutants,
  ...serviceMutants,
  ...syncMutants,
  ...workloadMutants,
};
