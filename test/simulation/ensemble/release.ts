import { QuorumConfig } from "../../../src/core/quorum/quorumConfig.ts";
import type { Tree } from "../../../src/core/tree/tree.ts";
import { dumpTree } from "../../support/treeDump.ts";
import type { SeededRandom } from "../random.ts";
import type { SimulatedDisk } from "../simulatedDisk.ts";
import type { ProcessHost, ProcessOptions } from "./processHost.ts";
import { wrongCounts } from "./oracles/quotaCheck.ts";
import { SimulatedProcess } from "./simulatedProcess.ts";

/** A server version, together with the functions that inspect its trees. */
export interface Release {
  readonly name: string;
  newProcess(
    options: ProcessOptions,
    disk: SimulatedDisk,
    host: ProcessHost,
    random: SeededRandom,
  ): SimulatedProcess;
  parseConfig(text: string): QuorumConfig;
  dumpTree(tree: Tree): Record<string, string>;
  wrongCounts(tree: Tree): string[];
}

export const thisCode: Release = {
  name: "this code",
  newProcess: (...words) => new SimulatedProcess(...words),
  parseConfig: (text) => QuorumConfig.fromText(text),
  dumpTree,
  wrongCounts,
};
