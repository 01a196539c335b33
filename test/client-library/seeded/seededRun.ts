import "../../../src/core/disposeSymbol.ts";
import { ConnectionLossError, SessionExpiredError, type ZooKeeper } from "../../../src/client/clientNames.ts";
import type * as recipes from "../../../src/client/recipes.ts";
import { SeededRandom } from "../../simulation/random.ts";
import { dumpTree } from "../../support/treeDump.ts";
import { ClientMachine, sessionTimeoutMs } from "./clientMachine.ts";
import { VirtualEnsemble } from "./virtualEnsemble.ts";

export type Recipes = typeof recipes;

/** What clients do with a recipe, and what must hold. Resolves with the znodes that may stay. */
export type Story = (run: SeededRun, library: Recipes) => Promise<readonly string[]>;

/** How long faults come, and how long the story may take after that, in virtual ms. */
const faultsMs = 6000;
const endMs = 60_000;

const impatience = new Error("the caller has given up");

/** One story on a virtual clock: all that happens follows from the seed. */
export class SeededRun {
  readonly random: SeededRandom;
  readonly machines: readonly ClientMachine[];
  /** How often the cases have come that the story is about. */
  readonly met = { successes: 0, expiries: 0, lostAnswers: 0 };
  /** True when no more faults begin. */
  isOver = false;
  readonly #ensemble: VirtualEnsemble;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
    this.#ensemble = new VirtualEnsemble(this.random);
    this.machines = Array.from({ length: 4 }, () => new ClientMachine(this.#ensemble, this.random));
  }

  check(holds: boolean, otherwise: string): void {
    if (!holds) this.#ensemble.violated(otherwise);
  }

  /** Resolves with a session that stays open until the znodes that are left have been counted. */
  async connect(machine = new ClientMachine(this.#ensemble, this.random)): Promise<ZooKeeper> {
    for (;;) {
      try {
        const zk = await machine.connect();
        zk.on("expired", () => this.met.expiries++);
        return zk;
      } catch (error) {
        if (!(error instanceof ConnectionLossError || error instanceof SessionExpiredError)) throw error;
      }
    }
  }

  /** Returns a signal, of which some fire soon. */
  signal(machine: ClientMachine): AbortSignal {
    const controller = new AbortController();
    if (this.random.chance(0.2))
      machine.after(this.random.next() ** 3 * 300, () => controller.abort(impatience));
    return controller.signal;
  }

  /** Tells whether an error is one that the faults or `signal` explain. */
  isExpected(error: unknown): boolean {
    return error === impatience || error instanceof SessionExpiredError;
  }

  /** Lets some machines take a step again and again, in one session after the other, until it is over. */
  async repeat(
    step: (zk: ZooKeeper, machine: ClientMachine) => Promise<void>,
    machines = this.machines,
    isOver = (): boolean => this.isOver,
  ): Promise<void> {
    const work = async (machine: ClientMachine): Promise<void> => {
      let zk = await this.connect(machine);
      // Two tasks share each session.
      let renewed: Promise<ZooKeeper> | null = null;
      const task = async (): Promise<void> => {
        while (!isOver()) {
          await step(zk, machine).catch((error: unknown) => {
            if (!this.isExpected(error)) throw error;
          });
          await machine.rest(300);
          if (zk.session.state !== "expired") continue;
          zk = await (renewed ??= this.connect(machine));
          renewed = null;
        }
      };
      await Promise.all(machine === this.machines[0] ? [task(), task()] : [task()]);
    };
    await Promise.all(machines.map(work));
  }

  /** Resolves with what has gone wrong. */
  async play(story: Story, library: Recipes): Promise<readonly string[]> {
    const { time, violations } = this.#ensemble;
    await time.runUntil(time.nowMs + 600);
    let mayStay = null as readonly string[] | null;
    story(this, library).then(
      (paths) => (mayStay = paths),
      (error: unknown) => this.check(false, error instanceof Error ? `${error.stack}` : String(error)),
    );
    const lossRate = [0.03, 0.1, 0.25][this.random.below(3)];
    for (const machine of this.machines) machine.lossRate = lossRate;
    for (const untilMs = time.nowMs + faultsMs; time.nowMs < untilMs; this.#fault())
      await time.runUntil(time.nowMs + this.random.below(1600));
    for (const machine of this.machines) machine.lossRate = 0;
    this.isOver = true;
    await this.#until(() => mayStay !== null, "the story does not end");
    const left = (): string[] => this.#left().filter((each) => mayStay?.includes(each) !== true);
    await this.#until(() => left().length === 0, "something is left", left);
    for (const { lostAnswers } of this.machines) this.met.lostAnswers += lostAnswers;
    return violations;
  }

  async #until(
    holds: () => boolean,
    otherwise: string,
    details = (): string[] => this.#left(),
  ): Promise<void> {
    const { time, violations } = this.#ensemble;
    for (const untilMs = time.nowMs + endMs; violations.length === 0 && !holds();) {
      if (time.nowMs > untilMs) this.check(false, `${otherwise}: ${details().join(", ")}`);
      await time.runUntil(time.nowMs + 250);
    }
  }

  /** Returns the znodes and the watches that the servers have. */
  #left(): string[] {
    const tree = this.#ensemble.leader?.core?.tree;
    if (tree === undefined) return ["no leader"];
    const paths = Object.keys(dumpTree(tree)).filter((path) => /^\/(?!$|zookeeper)/.test(path));
    const isWatched = this.#ensemble.processes.some(({ core }) => (core?.watches.watchCount ?? 0) > 0);
    return isWatched ? [...paths, "a watch"] : paths;
  }

  #fault(): void {
    const machine = this.machines[this.random.below(this.machines.length)];
    const ms = this.random.below(2.5 * sessionTimeoutMs);
    const untilMs = machine.nowMs() + ms;
    const kind = this.random.below(8);
    if (kind < 2) machine.pausedUntilMs = untilMs;
    else if (kind < 4) machine.silentUntilMs = untilMs;
    else if (kind < 6) this.#ensemble.isolateOne(ms);
    else if (kind === 6) machine.cutOff(ms / 4);
    else this.#ensemble.killOne(ms / 4);
  }
}
