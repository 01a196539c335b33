import type { Cluster } from "../cluster.ts";
import type { RareState } from "../processHost.ts";

/** How long an armed fault waits for its target state. */
const armedMsMax = 15_000;

/** A fault that targets the server that has just entered a state, or its peers. */
export type Strike = (sid: bigint) => void;

interface Armed {
  readonly state: RareState;
  readonly untilMs: number;
  /** Number of occurrences of the state to skip before triggering. */
  skipCount: number;
}

/**
 * Waits for a server to enter a state that lasts only milliseconds, then immediately injects up to three
 * faults.
 */
export class AimedFaults {
  readonly #cluster: Cluster;
  readonly #strikes: Readonly<Record<string, Strike>>;
  #armed: Armed[] = [];

  constructor(cluster: Cluster, strikes: Readonly<Record<string, Strike>>) {
    this.#cluster = cluster;
    this.#strikes = strikes;
  }

  arm(state: RareState): void {
    const { time, random } = this.#cluster;
    const skipCount = state === "learnerSyncing" ? random.below(4) : 0;
    this.#armed.push({ state, untilMs: time.nowMs + armedMsMax, skipCount });
  }

  disarm(): void {
    this.#armed = [];
  }

  onRareState(sid: bigint, state: RareState): void {
    const cluster = this.#cluster;
    const { random, time } = cluster;
    const armed = this.#armed.find((each) => each.state === state && each.untilMs > time.nowMs);
    if (armed === undefined || armed.skipCount-- > 0) return;
    this.#armed = this.#armed.filter((each) => each !== armed);
    cluster.verdicts.met(`faults aimed at ${state}`);
    const names = Object.keys(this.#strikes);
    for (let count = 1 + random.below(3); count > 0; count--) {
      const name = names[random.below(names.length)];
      // A round trip, including the disk write, takes about 5 ms.
      cluster.later(random.chance(0.4) ? 0 : random.next() * 10, () => {
        cluster.trace(sid, `is hit in the state ${state}: ${name}`);
        this.#strikes[name](sid);
      });
    }
  }
}
