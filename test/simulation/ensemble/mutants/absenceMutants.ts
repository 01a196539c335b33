import { SimulatedDisk } from "../../simulatedDisk.ts";
import type { Mutants } from "./mutant.ts";

/** Mutants that make a server overlook files that exist on its disk. */
export const absenceMutants: Mutants = {
  "an error counts as absence": {
    kinds: ["unseenFiles", "unseenFiles", "killAll"],
    disk: (disk) => {
      if (disk instanceof SimulatedDisk) disk.takesErrorsForAbsence = true;
      return disk;
    },
  },
};
