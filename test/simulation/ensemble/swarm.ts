import { SeededRandom } from "../random.ts";
import { workloads, type WorkloadName } from "./workloads/workloads.ts";

/** Client operations outside of workloads, with their weights. */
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

/** Possible fractions of the faults, operations and workloads that a seed disables. */
const sharesLeftOut = [0, 0.3, 0.6, 0.85];
/** Possible durations of the fault injection phase, in simulated seconds. The average is 30. */
const lengths = [6, 12, 18, 24, 30, 30, 45, 75];

const serverCounts = [3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 5, 5, 5, 4, 4, 2, 1];
const thinkTimesMs = [20, 60, 60, 250, 250, 1500];

/**
 * The features that one seed enables and disables (swarm testing). When many kinds are disabled, the
 * remaining ones occur more often, which makes rare combinations likely. The overall fault and request rates
 * are the same as with all kinds enabled.
 */
export class Swarm {
  readonly seconds: number;
  /**
   * Each operation is repeated according to its weight. "set" is always included because the other operations
   * check what it writes.
   */
  readonly operations: readonly Operation[];
  readonly workloads: readonly WorkloadName[];
  readonly serverCount: number;
  /** Maximum time between a reply and the client's next request. */
  readonly thinkMsMax: number;
  readonly #random: SeededRandom;

  constructor(seed: number) {
    // Use a different random stream than the run, which starts from the unmodified seed.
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

  /** Returns a random, non-empty subset. */
  keepSome<T>(all: readonly T[]): T[] {
    const random = this.#random;
    const share = sharesLeftOut[random.below(sharesLeftOut.length)];
    const sure = random.below(all.length);
    return all.filter((_, index) => index === sure || !random.chance(share));
  }
}
