import { rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import Mocha from "mocha";
import { getLoadFactor } from "../../harness/loadFactor.ts";
import { bundle, createScratchDirectory } from "../ensemble/bundler.ts";
import { Instrumenter, type Mutant, type Target } from "./instrumenter.ts";

export interface TestRun {
  readonly test: Mocha.Test;
  /** The first failure, or null if the test has passed. */
  readonly error: Error | null;
  readonly durationMs: number;
  readonly evaluationCount: number;
  /** The values that each condition had: bit 0 for false, and bit 1 for true. */
  readonly seenValues: Uint8Array;
}

const maxConditions = 2 ** 13;
/** Ends a test that waits for an event that the mutant prevents. */
const testTimeoutMs = 5000;

let activeMutant: Mutant | null = null;
let seenValues = new Uint8Array(maxConditions);
let evaluationCount = 0;
let maxEvaluations = Infinity;

function countEvaluation(): void {
  if (++evaluationCount > maxEvaluations) throw new Error("the mutant causes an endless loop");
}

function evaluateCondition(conditionId: number, value: unknown): unknown {
  countEvaluation();
  seenValues[conditionId] |= value ? 2 : 1;
  if (conditionId !== activeMutant?.conditionId || Boolean(value) === activeMutant.value) return value;
  // `||` also selects among numbers, whose type must not change.
  return typeof value === "number" ? Number(activeMutant.value) : activeMutant.value;
}

/** Returns whether the mutant would change the value of its condition at least once in this run. */
export function isCoveredBy({ conditionId, value }: Mutant, run: TestRun): boolean {
  return (run.seenValues[conditionId] & (value ? 1 : 2)) !== 0;
}

/** Bundles the test files with the instrumented targets, and loads the bundle. */
export async function loadTests(
  testFiles: readonly string[],
  targets: readonly Target[],
): Promise<{ tests: Mocha.Test[]; mutants: Mutant[] }> {
  const instrumenter = new Instrumenter();
  const transform = (source: string, path: string): string => {
    const target = targets.find(({ file }) => resolve(file) === path);
    if (target !== undefined) return instrumenter.instrument(target, source);
    // A mutant can also make a loop in another file endless, such as one that waits for a state.
    return source
      .replaceAll("while (", "while (countEvaluation(), ")
      .replaceAll("import.meta.url", JSON.stringify(pathToFileURL(path).href));
  };
  Object.assign(globalThis, { countEvaluation, evaluateCondition });
  const directory = createScratchDirectory();
  const mocha = new Mocha();
  try {
    const [entry, outfile] = [join(directory, "entry.ts"), join(directory, "bundle.mjs")];
    const files = [...targets.map(({ file }) => file), ...testFiles];
    writeFileSync(entry, files.map((file) => `import ${JSON.stringify(resolve(file))};\n`).join(""));
    const external = (id: string): boolean => /^[@a-z][^:]*$/.test(id);
    await bundle(entry, outfile, { input: { external, plugins: [{ name: "conditions", transform }] } });
    await mocha.addFile(outfile).loadFilesAsync();
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  const tests: Mocha.Test[] = [];
  mocha.suite.eachTest((test) => tests.push(test));
  return { tests, mutants: instrumenter.mutants };
}

/** Runs one test with its hooks. The test fails if it evaluates more than `evaluationLimit` conditions. */
export async function runTest(
  test: Mocha.Test,
  mutant: Mutant | null = null,
  evaluationLimit = Infinity,
): Promise<TestRun> {
  // Detach all other tests, which is much faster than filtering them by title.
  let root = Object.assign(test.parent ?? new Mocha.Suite(""), {
    tests: [test],
    suites: [] as Mocha.Suite[],
  });
  while (root.parent !== undefined) root = Object.assign(root.parent, { tests: [], suites: [root] });
  // Mocha's type declarations omit this method.
  (root as unknown as { reset(): void }).reset();
  test.timeout(testTimeoutMs * getLoadFactor());
  [activeMutant, maxEvaluations, evaluationCount] = [mutant, evaluationLimit, 0];
  seenValues = new Uint8Array(maxConditions);
  let error: Error | null = null;
  const runner = new Mocha.Runner(root, { cleanReferencesAfterRun: false });
  runner.on("fail", (_, failure: Error) => (error ??= failure));
  const startMs = performance.now();
  await new Promise((onEnd) => runner.run(onEnd));
  runner.dispose();
  return { test, error, durationMs: performance.now() - startMs, evaluationCount, seenValues };
}
