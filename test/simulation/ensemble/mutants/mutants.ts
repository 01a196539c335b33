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

/** All of them, by what is wrong with them. */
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
