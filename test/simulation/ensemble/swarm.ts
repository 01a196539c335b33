import { SeededRandom } from "../random.ts";
import { workloads, type WorkloadName } from "./workloads/workloads.ts";

/** What a client does outside of workloads, each with its weight. */
const weights = {
  ephemeral: 2,
  create: 2,
  delete: 1,
  both: 1,
  set: 3,
  setShared: 2,
  look: 2,
  get: 1,
  sync: 2,
};
export type Operation = keyof typeof weights;

/** Shares of the faults, operations and workloads that a seed leaves out. */
const sharesLeftOut = [0, 0.3, 0.6, 0.85];
/** Simulated seconds under faults. They are 30 on average. */
const lengths = [6, 12, 18, 24, 30, 30, 45, 75];

const serverCounts = [3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 5, 5, 5, 4, 4, 2, 1];
const thinkTimesMs = [20, 60, 60, 250, 250, 1500];

/**
 * What one seed does and what it leaves out. Few kinds come often in a run that leaves out many, so that rare ones meet.
 * Faults and requests are as frequent as in a run with all kinds.
 */
export class Swarm {
  readonly seconds: number;
  /** Each as often as its weight. "set" is always there: the others check what it writes. */
  readonly operations: readonly Operation[];
  readonly workloads: readonly WorkloadName[];
  readonly serverCount: number;
  /** Longest time between a reply and a client's next request. */
  readonly thinkMsMax: number;
  readonly #random: SeededRandom;

  constructor(seed: number) {
    // Not the stream of the run, which begins with the seed itself.
    const random = new SeededRandom(~seed);
    this.#random = random;
    this.seconds = lengths[random.below(lengths.length)];
    this.serverCount = serverCounts[random.below(serverCounts.length)];
    this.thinkMsMax = thinkTimesMs[random.below(thinkTimesMs.length)];
    const kept = this.keepSome(Object.keys(weights) as Operation[]);
    this.operations = [...new Set<Operation>(["set", ...kept])].flatMap((name) =>
      Array.from({ length: weights[name] }, () => name),
    );
    this.workloads = this.keepSome(Object.keys(workloads) as WorkloadName[]);
  }

  /** Returns at least one of them. */
  keepSome<T>(all: readonly T[]): T[] {
    const random = this.#random;
    const share = sharesLeftOut[random.below(sharesLeftOut.length)];
    const sure = random.below(all.length);
    return all.filter((_, index) => index === sure || !random.chance(share));
  }
}
