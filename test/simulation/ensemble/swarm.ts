import { SeededRandom } from "../random.ts";
import { workloads, type WorkloadName } from "./workloads/registry.ts";

/** Relative weights of the basic client operations, which run alongside the workloads. */
const operationWeights = {
  ephemeral: 2,
  create: 2,
  delete: 1,
  multi: 1,
  set: 3,
  setShared: 2,
  setAcl: 1,
  watch: 2,
  get: 1,
  sync: 2,
};
export type Operation = keyof typeof operationWeights;

/** Candidate values for the fraction of faults, operations and workloads that a seed disables. */
const disabledFractions = [0, 0.3, 0.6, 0.85];
/** Possible durations of the fault injection phase, in simulated seconds. The average is 30. */
const faultPhaseDurationsSeconds = [6, 12, 18, 24, 30, 30, 45, 75];

const serverCounts = [3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 5, 5, 5, 4, 4, 2, 1];
const thinkTimesMs = [20, 60, 60, 250, 250, 1500];

/**
 * The features that one seed enables (swarm testing). Disabling many kinds of faults, operations and
 * workloads makes the remaining kinds more frequent, so rare combinations become likely. The total fault and
 * request rates do not change.
 */
export class Swarm {
  readonly seconds: number;
  /**
   * The enabled operations, each repeated according to its weight. "set" is always included, because other
   * operations depend on its writes.
   */
  readonly operations: readonly Operation[];
  readonly workloads: readonly WorkloadName[];
  readonly serverCount: number;
  /** Maximum think time between a reply and the client's next request. */
  readonly maxThinkMs: number;
  readonly #random: SeededRandom;

  constructor(seed: number) {
    // Invert the seed to get a random sequence independent of the simulation's.
    const random = new SeededRandom(~seed);
    this.#random = random;
    this.seconds = faultPhaseDurationsSeconds[random.nextInt(faultPhaseDurationsSeconds.length)];
    this.serverCount = serverCounts[random.nextInt(serverCounts.length)];
    this.maxThinkMs = thinkTimesMs[random.nextInt(thinkTimesMs.length)];
    const enabledOperations = this.pickSubset(Object.keys(operationWeights) as Operation[]);
    this.operations = [...new Set<Operation>(["set", ...enabledOperations])].flatMap((name) =>
      Array.from({ length: operationWeights[name] }, () => name),
    );
    this.workloads = this.pickSubset(Object.keys(workloads) as WorkloadName[]);
  }

  /** Returns a random, non-empty subset. */
  pickSubset<T>(items: readonly T[]): T[] {
    const random = this.#random;
    const disabledFraction = disabledFractions[random.nextInt(disabledFractions.length)];
    const requiredIndex = random.nextInt(items.length);
    return items.filter((_, index) => index === requiredIndex || !random.chance(disabledFraction));
  }
}
