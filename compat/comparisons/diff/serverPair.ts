import { compareEndState, type EndStateOptions } from "../../harness/compareTrees.ts";
import { findFirstDifference, type Difference } from "./compare.ts";
import { crossOpen, type CrossOpenResult } from "./crossOpen.ts";
import { DiffServer } from "./diffServer.ts";
import { normalizeTrace, type StepLines } from "./normalize.ts";
import { getQuotaPath, SequenceRunner } from "./sequenceRunner.ts";
import type { Step } from "./steps.ts";

/** Maps zoo.cfg setting names to their values. */
export type Settings = Readonly<Record<string, string>>;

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

/** Returns true if the servers' replies or final trees differ, or if the sequence could not be completed. */
export function hasDifference(outcome: Outcome): boolean {
  return outcome.difference !== null || outcome.endState.length > 0 || outcome.failure !== null;
}

/**
 * Returns a signature that identifies the kind of difference, so that equivalent differences compare equal.
 */
export function getDifferenceSignature({ difference, endState, failure }: Outcome): string {
  if (failure !== null) return "failure";
  const prefixes = difference?.lines.map(
    (lines) => (lines[difference.lineIndex] ?? "nothing").split(" xid=")[0],
  );
  return prefixes?.join(" / ") ?? (endState.length > 0 ? "end state" : "no difference");
}

/**
 * The two servers under comparison. They are reused for many sequences, each of which has its own root znode.
 */
export class ServerPair {
  readonly servers: readonly [DiffServer, DiffServer];
  readonly settings: Settings;
  #sequenceCount = 0;
  /**
   * Whether the servers have restarted. After a restart, the order of existing children depends on how they
   * were loaded.
   */
  #hasRestarted = false;

  private constructor(servers: readonly [DiffServer, DiffServer], settings: Settings) {
    this.servers = servers;
    this.settings = settings;
  }

  /**
   * Starts ZooKeeper and the server under test, with fresh directories under `parentDir`. If `command` is
   * null, the server under test is Zabra.
   */
  static async start(
    parentDir: string,
    command: readonly string[] | null,
    settings: Settings,
  ): Promise<ServerPair> {
    const servers = await Promise.all([
      DiffServer.start("apache", parentDir, settings),
      DiffServer.start("zabra", parentDir, settings, command ?? undefined),
    ]);
    return new ServerPair(servers, settings);
  }

  /**
   * Runs the steps on both servers independently, under a new root znode. All roots with the same
   * `rootPrefix` have the same Java hash code.
   */
  async run(steps: readonly Step[], rootPrefix: string): Promise<Outcome> {
    try {
      return await this.#run(steps, `/${rootPrefix}${createCollidingName(this.#sequenceCount++)}`);
    } catch (error) {
      const logTails = this.servers.map(
        (server) => `${server.kind}: ${server.process.isRunning ? "running" : server.process.tail()}`,
      );
      const failure = `${String(error)}\n${logTails.join("\n")}`;
      return { steps, lines: [[], []], difference: null, endState: [], failure };
    }
  }

  async #run(steps: readonly Step[], basePath: string): Promise<Outcome> {
    const [apache, zabra] = this.servers;
    const wasRestarted = this.#hasRestarted;
    const hasRestartStep = steps.some(({ kind }) => kind === "restart");
    this.#hasRestarted ||= hasRestartStep;
    const traces = await Promise.all([
      new SequenceRunner(apache, basePath).run(steps),
      new SequenceRunner(zabra, basePath).run(steps),
    ]);
    const lines = [
      normalizeTrace(traces[0], basePath, wasRestarted),
      normalizeTrace(traces[1], basePath, wasRestarted),
    ] as const;
    const difference = findFirstDifference(lines[0], lines[1]);
    const outcome = { steps: traces[0].map(({ step }) => step), lines, difference, failure: null };
    if (difference !== null) return { ...outcome, endState: [] };
    return { ...outcome, endState: await this.#compareTrees(basePath, hasRestartStep) };
  }

  async #compareTrees(basePath: string, childrenAsSets: boolean): Promise<string[]> {
    const ports = [this.servers[0].port, this.servers[1].port] as const;
    const options = {
      names: ["apache", "zabra"],
      childrenAsSets,
      data: createDataNormalizer(childrenAsSets),
    } as const;
    const quotaDifferences = await compareEndState(ports, getQuotaPath(basePath), options);
    return [...(await compareEndState(ports, basePath, options)), ...quotaDifferences];
  }

  /**
   * Compares the entire trees, then checks that both implementations load the same state from each data
   * directory. Returns the differences.
   */
  async compareFullState(): Promise<CrossOpenResult> {
    const names = ["apache", "zabra"] as const;
    const ports = [this.servers[0].port, this.servers[1].port] as const;
    const childrenAsSets = this.#hasRestarted;
    const options = { names, childrenAsSets, data: createDataNormalizer(childrenAsSets) };
    const treeDifferences = await compareEndState(ports, "/", options);
    const dataDirs = this.servers.map((server, i) => ({
      name: names[i],
      dataDir: server.dataDir,
      dataLogDir: server.dataDir,
      stop: () => server.kill(),
    }));
    const { differences, excused: appliedExclusions } = await crossOpen(dataDirs, {
      enforceQuota: "true",
      ...this.settings,
    });
    return { differences: [...treeDifferences, ...differences], excused: appliedExclusions };
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.kill()));
  }
}

/**
 * Returns the function that normalizes znode data for comparison. After a restart, quota stats are ignored
 * because they depend on when each server wrote its snapshots: a server recounts the usage under each quota
 * from the snapshot that it loads, and counts usage under nested quotas twice.
 */
function createDataNormalizer(hasRestarted: boolean): NonNullable<EndStateOptions["data"]> {
  return (_, path, data) => (hasRestarted && path.endsWith("/zookeeper_stats") ? null : data);
}

/**
 * Generates names of equal length that all have the same Java hash code. Any ordering based on path hashes is
 * identical under each of these names, so a sequence can be replayed under a different root.
 */
function createCollidingName(index: number): string {
  return index.toString(2).padStart(14, "0").replaceAll("0", "Aa").replaceAll("1", "BB");
}
