import { diskFaults } from "./diskFaults.ts";
import type { Faults } from "./fault.ts";
import { networkFaults } from "./networkFaults.ts";
import { operationFaults } from "./operationFaults.ts";
import { processFaults } from "./processFaults.ts";

/** The rows of the matrix, in order. The first row is a baseline with no fault. */
export const allFaults: Faults = {
  none: { inject: ({ waitFaultDuration }) => waitFaultDuration().then(() => "") },
  ...processFaults,
  ...networkFaults,
  ...diskFaults,
  ...operationFaults,
};
