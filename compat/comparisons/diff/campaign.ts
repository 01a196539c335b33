import { join } from "node:path";
import { readCases, saveCase } from "./cases.ts";
import { exclusions, findDataDirExclusion, type ExclusionName } from "./exclusions.ts";
import { generateSequence } from "./generator/generate.ts";
import type { Options } from "./options.ts";
import { profiles } from "./profiles.ts";
import { formatReport } from "./report.ts";
import {
  getDifferenceSignature,
  hasDifference,
  ServerPair,
  type Outcome,
  type Settings,
} from "./serverPair.ts";
import { shrink } from "./shrink.ts";
import type { Step } from "./steps.ts";

/** Number of sequences after which both servers get fresh data directories, to keep trees and logs small. */
const sequencesPerServerPair = 250;
const maxShrinkMs = 90_000;
const maxReplayAttempts = 3;
const seedStride = 1_000_000;

/** A confirmed difference, which the fuzzer sends to its parent process if there is an IPC channel. */
export interface DifferenceMessage {
  readonly summary: string;
  /** When the difference first appeared, before it was reproduced and shrunk. */
  readonly foundAtMs: number;
}

function notifyParent(message: DifferenceMessage): void {
  process.send?.(message);
}

/** A named test sequence. `family` is the name prefix of the root znode under which the sequence runs. */
interface NamedSequence {
  readonly name: string;
  readonly family: string;
  readonly settings: Settings;
  readonly steps: readonly Step[];
}

/**
 * A differential test run: replays the saved cases, then runs sequences generated from the seed. Each
 * difference is shrunk, reported and saved.
 */
export class Campaign {
  passed = 0;
  failed = 0;
  /** Number of sequences whose difference could not be reproduced. */
  unconfirmed = 0;
  requestCount = 0;
  readonly exclusionCounts = new Map<ExclusionName, number>();
  readonly #options: Options;
  readonly #dir: string;
  readonly #print: (text: string) => void;
  #pair: ServerPair | null = null;
  #pairCount = 0;
  #isTainted = false;

  constructor(options: Options, dir: string, print: (text: string) => void) {
    this.#options = options;
    this.#dir = dir;
    this.#print = print;
  }

  async run(): Promise<void> {
    const cases = this.#options.replayCases ? readCases() : [];
    for (const { name, steps, family, keys: settings = {} } of cases)
      await this.#checkSequence({ name: `case ${name}`, steps, family, settings });
    if (!this.#options.casesOnly) await this.#runGeneratedSequences();
    await this.#stopServers();
    this.#checkExclusions();
  }

  async #runGeneratedSequences(): Promise<void> {
    const { seed, minutes, sequences: maxSequences, stopAtFirst } = this.#options;
    const deadlineMs = Date.now() + minutes * 60_000;
    for (let i = 0; i < maxSequences && Date.now() < deadlineMs; i++) {
      const { settings, unusualContainers } =
        profiles[Math.floor(i / sequencesPerServerPair) % profiles.length];
      if (i % sequencesPerServerPair === 0) await this.#compareFullState();
      const sequence = generateSequence(seed * seedStride + i, unusualContainers);
      for (const name of sequence.appliedExclusions) this.#recordExclusion(name);
      const name = `seed ${seed} sequence ${i}`;
      await this.#checkSequence({ name, steps: sequence.steps, family: `s${seed}-${i}-`, settings });
      if (stopAtFirst && this.failed > 0) return;
    }
    await this.#compareFullState();
  }

  /**
   * Checks that both servers have identical trees, and that each implementation can read the other's data
   * directory.
   */
  async #compareFullState(): Promise<void> {
    const pair = this.#pair;
    this.#pair = null;
    if (pair === null) return;
    const { differences, excused: appliedExclusions } = this.#isTainted
      ? { differences: [], excused: [] }
      : await pair.compareFullState();
    for (const name of appliedExclusions) this.#recordExclusion(name);
    await pair.stop();
    this.#isTainted = false;
    if (differences.length === 0) return;
    this.failed++;
    notifyParent({ summary: differences[0], foundAtMs: Date.now() });
    this.#print(`trees or data directories differ:\n${differences.join("\n")}`);
  }

  async #checkSequence(sequence: NamedSequence): Promise<void> {
    const outcome = await this.#runSequence(sequence);
    this.requestCount += countRequests(sequence.steps);
    for (const request of sequence.steps.flatMap((step) => (step.kind === "send" ? step.requests : []))) {
      const name = findDataDirExclusion(request);
      if (name === null) continue;
      this.#recordExclusion(name);
      this.#isTainted = true;
    }
    if (!hasDifference(outcome)) this.passed++;
    else await this.#handleDifference(sequence, outcome);
  }

  async #runSequence({ steps, family, settings }: NamedSequence): Promise<Outcome> {
    return (await this.#ensureServers(settings)).run(steps, family);
  }

  async #ensureServers(settings: Settings): Promise<ServerPair> {
    if (JSON.stringify(this.#pair?.settings) !== JSON.stringify(settings)) await this.#stopServers();
    this.#pair ??= await ServerPair.start(
      join(this.#dir, String(this.#pairCount++)),
      this.#options.against,
      settings,
    );
    return this.#pair;
  }

  async #stopServers(): Promise<void> {
    await this.#pair?.stop();
    this.#pair = null;
    this.#isTainted = false;
  }

  /**
   * Replays a sequence on fresh servers to confirm that the servers differ on it. A difference that does not
   * reproduce is reported but not counted as a failure.
   */
  async #handleDifference(sequence: NamedSequence, firstOutcome: Outcome): Promise<void> {
    const { name } = sequence;
    const foundAtMs = Date.now();
    this.#print(`${name}: the servers differ`);
    const replayOutcome = await this.#reproduce(sequence);
    if (replayOutcome === null) {
      this.unconfirmed++;
      this.#print(`${formatReport(firstOutcome)}\n${name}: not reproduced in ${maxReplayAttempts} replays`);
    } else if (await this.#reportDifference(sequence, replayOutcome)) {
      this.failed++;
      notifyParent({ summary: summarizeOutcome(replayOutcome), foundAtMs });
    } else this.unconfirmed++;
    await this.#stopServers();
  }

  /**
   * Replays the sequence on fresh servers up to `maxReplayAttempts` times. Returns the first outcome in which
   * the servers differ, or null if there is none.
   */
  async #reproduce(sequence: NamedSequence): Promise<Outcome | null> {
    for (let i = 0; i < maxReplayAttempts; i++) {
      await this.#stopServers();
      const outcome = await this.#runSequence(sequence);
      if (hasDifference(outcome)) return outcome;
    }
    return null;
  }

  /**
   * Shrinks, reports and saves a sequence on which the servers differ. Returns false if the difference stops
   * reproducing, which happens when it depends on timing.
   */
  async #reportDifference(sequence: NamedSequence, replayOutcome: Outcome): Promise<boolean> {
    const { name, family, settings, steps } = sequence;
    const signature = getDifferenceSignature(replayOutcome);
    const deadlineMs = Date.now() + maxShrinkMs;
    const isStillDifferent = (candidate: readonly Step[]): Promise<boolean> =>
      this.#hasSameDifference({ name, family, settings, steps: candidate }, signature);
    const shrunkSteps = this.#options.shrink ? await shrink(steps, isStillDifferent, deadlineMs) : steps;
    await this.#stopServers();
    const shrunkOutcome = await this.#runSequence({ name, family, settings, steps: shrunkSteps });
    const outcome = hasDifference(shrunkOutcome) ? shrunkOutcome : await this.#reproduce(sequence);
    if (outcome === null) {
      this.#print(
        `${formatReport(replayOutcome)}\n${name}: differed twice, but was not reproduced in ${maxReplayAttempts + 1} ` +
          "more replays",
      );
      return false;
    }
    const reason = summarizeOutcome(outcome);
    this.#print(`${formatReport(outcome)}\n${name}: ${reason}`);
    const savedCase = {
      name: name.replaceAll(" ", "-"),
      why: reason,
      family,
      keys: settings,
      steps: outcome === shrunkOutcome ? shrunkSteps : steps,
    };
    if (this.#options.save && !name.startsWith("case ")) this.#print(`saved as ${saveCase(savedCase)}`);
    else this.#print(JSON.stringify(savedCase));
    return true;
  }

  /**
   * Checks whether the sequence reproduces the original difference. Compares signatures because state left
   * behind by an earlier sequence can cause unrelated differences.
   */
  async #hasSameDifference(sequence: NamedSequence, signature: string): Promise<boolean> {
    const outcome = await this.#runSequence(sequence);
    if (outcome.failure !== null) await this.#stopServers();
    return getDifferenceSignature(outcome) === signature;
  }

  #recordExclusion(name: ExclusionName): void {
    this.exclusionCounts.set(name, (this.exclusionCounts.get(name) ?? 0) + 1);
  }

  #checkExclusions(): void {
    for (const [name, { minPerSequences }] of Object.entries(exclusions)) {
      const count = [...this.exclusionCounts].find(([exclusionName]) => exclusionName === name)?.[1] ?? 0;
      this.#print(`exclusion "${name}": ${count} times`);
      if (count > 0 || this.passed < minPerSequences) continue;
      this.failed++;
      this.#print(`exclusion "${name}" was never used`);
    }
  }
}

function countRequests(steps: readonly Step[]): number {
  return steps.reduce((sum, step) => sum + (step.kind === "send" ? step.requests.length : 1), 0);
}

/** Returns a one-line summary that shows the first pair of differing lines. */
function summarizeOutcome({ difference, endState, failure }: Outcome): string {
  if (failure !== null) return failure.split("\n")[0];
  if (difference === null) return endState[0] ?? "no difference";
  const [a, b] = difference.lines.map((lines) => lines[difference.lineIndex] ?? "nothing");
  return `apache: ${a}; zabra: ${b}`;
}
