import { fileURLToPath } from "node:url";
import { compareEndState, type EndStateOptions } from "./endState.ts";
import { crossOpen, type CrossOpened } from "./crossOpen.ts";
import { firstDifference, type Difference } from "./compare.ts";
import { DiffServer } from "./diffServer.ts";
import { normalise, type StepLines } from "./normalise.ts";
import { Player, quotaOf } from "./player.ts";
import type { Step } from "./steps.ts";

const launcher = (name: string): string[] => [fileURLToPath(new URL(`../launch/${name}`, import.meta.url))];

/** zoo.cfg settings. */
export type Keys = Readonly<Record<string, string>>;

/** The result of running a sequence on both servers. */
export interface Outcome {
  readonly steps: readonly Step[];
  readonly lines: readonly [readonly StepLines[], readonly StepLines[]];
  readonly difference: Difference | null;
  /** Per-field differences between the trees at the end of the sequence. */
  readonly endState: readonly string[];
  /** Why the sequence could not be completed, usually because a server crashed. */
  readonly failure: string | null;
}

/** Checks whether the servers behaved differently in a way that is not allowed. */
export function differs(outcome: Outcome): boolean {
  return outcome.difference !== null || outcome.endState.length > 0 || outcome.failure !== null;
}

/** Returns a signature that is equal for outcomes that differ in the same way. */
export function kindOf({ difference, endState, failure }: Outcome): string {
  if (failure !== null) return "failure";
  const words = difference?.lines.map((lines) => (lines[difference.place] ?? "nothing").split(" xid=")[0]);
  return words?.join(" / ") ?? (endState.length > 0 ? "end state" : "no difference");
}

/**
 * The two servers under comparison. They are reused for many sequences, each of which has its own root znode.
 */
export class Duel {
  readonly servers: readonly [DiffServer, DiffServer];
  readonly keys: Keys;
  #sequences = 0;
  /** After a restart, the order of existing children depends on how they were loaded. */
  #restarted = false;

  private constructor(servers: readonly [DiffServer, DiffServer], keys: Keys) {
    this.servers = servers;
    this.keys = keys;
  }

  /**
   * Starts ZooKeeper and either the command line `against` or Zabra, with fresh directories under `parent`.
   */
  static async start(parent: string, against: readonly string[] | null, keys: Keys): Promise<Duel> {
    const servers = await Promise.all([
      DiffServer.start("apache", launcher("apache"), parent, keys),
      DiffServer.start("zabra", against ?? launcher("zabra"), parent, keys),
    ]);
    return new Duel(servers, keys);
  }

  /**
   * Runs the steps on both servers independently, under a root whose name has the same hash code as all other
   * roots in `family`.
   */
  async play(steps: readonly Step[], family: string): Promise<Outcome> {
    try {
      return await this.#play(steps, `/${family}${sameHash(this.#sequences++)}`);
    } catch (error) {
      const tails = this.servers.map(
        (server) => `${server.name}: ${server.running ? "runs" : server.logTail()}`,
      );
      const failure = `${String(error)}\n${tails.join("\n")}`;
      return { steps, lines: [[], []], difference: null, endState: [], failure };
    }
  }

  async #play(steps: readonly Step[], base: string): Promise<Outcome> {
    const [one, other] = this.servers;
    const before = this.#restarted;
    const restarts = steps.some(({ kind }) => kind === "restart");
    this.#restarted ||= restarts;
    const traces = await Promise.all([
      new Player(one, base).play(steps),
      new Player(other, base).play(steps),
    ]);
    const lines = [normalise(traces[0], base, before), normalise(traces[1], base, before)] as const;
    const difference = firstDifference(lines[0], lines[1]);
    const played = { steps: traces[0].map(({ step }) => step), lines, difference, failure: null };
    if (difference !== null) return { ...played, endState: [] };
    return { ...played, endState: await this.#compareTrees(base, restarts) };
  }

  async #compareTrees(base: string, childrenAsSets: boolean): Promise<string[]> {
    const ports = [this.servers[0].port, this.servers[1].port] as const;
    const options = { names: ["apache", "zabra"], childrenAsSets, data: dataOf(childrenAsSets) } as const;
    const quotas = await compareEndState(ports, quotaOf(base), options);
    return [...(await compareEndState(ports, base, options)), ...quotas];
  }

  /**
   * Compares the entire trees, and opens each data directory with the other implementation. Returns the
   * differences.
   */
  async compareWhole(): Promise<CrossOpened> {
    const names = ["apache", "zabra"] as const;
    const ports = [this.servers[0].port, this.servers[1].port] as const;
    const childrenAsSets = this.#restarted;
    const options = { names, childrenAsSets, data: dataOf(childrenAsSets) };
    const trees = await compareEndState(ports, "/", options);
    const folders = this.servers.map((server, i) => ({
      name: names[i],
      dataDir: server.dataFolder,
      dataLogDir: server.dataFolder,
      stop: () => server.kill("SIGKILL"),
    }));
    const { differences, excused } = await crossOpen(folders, { enforceQuota: "true", ...this.keys });
    return { differences: [...trees, ...differences], excused };
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.kill()));
  }
}

/**
 * Returns the function that normalizes znode data for comparison. After a restart, quota stats are ignored:
 * at startup, a server recounts the usage under each quota from the snapshot it loads, and usage already
 * counted separately by nested quotas is counted twice. The result therefore depends on when each server
 * happened to write its snapshots.
 */
function dataOf(restarted: boolean): NonNullable<EndStateOptions["data"]> {
  return (_, path, data) => (restarted && path.endsWith("/zookeeper_stats") ? null : data);
}

/**
 * Generates names of equal length that all have the same Java hash code. Any ordering based on path hashes is
 * identical under each of these names, so a sequence can be replayed under a different root.
 */
function sameHash(count: number): string {
  return count.toString(2).padStart(14, "0").replaceAll("0", "Aa").replaceAll("1", "BB");
}
