import type { Tree } from "../../../src/core/tree/tree.ts";
import { dumpTree } from "../../harness/treeDump.ts";
import type { SeededRandom } from "../random.ts";
import type { SimulatedDisk } from "../simulatedDisk.ts";
import { findQuotaMismatches } from "./oracles/quotaCheck.ts";
import type { ProcessDeps, ProcessOptions } from "./processInterfaces.ts";
import { SimulatedProcess } from "./simulatedProcess.ts";

/**
 * A version of the server, with version-specific functions for creating processes and inspecting their trees.
 */
export interface Release {
  readonly name: string;
  createProcess(
    options: ProcessOptions,
    disk: SimulatedDisk,
    deps: ProcessDeps,
    random: SeededRandom,
  ): SimulatedProcess;
  dumpTree(tree: Tree): Record<string, string>;
  findQuotaMismatches(tree: Tree): string[];
}

export const currentRelease: Release = {
  name: "the current code",
  createProcess: (...args) => new SimulatedProcess(...args),
  dumpTree,
  findQuotaMismatches,
};
