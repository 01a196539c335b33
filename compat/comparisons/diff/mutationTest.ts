/**
 * Mutation test for the fuzzer. The fuzzer runs against builds of Zabra that each contain one injected bug,
 * and must find every bug. First, a control run checks that the same sequences show no difference on the
 * unmodified server.
 *
 *   npm run compat:mutants -- [name…] [--sequences 500] [--seed N] [--no-control]
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { fail, pass, printTotals, report } from "../../../test/harness/results.ts";
import type { DifferenceMessage } from "./campaign.ts";
import { buildMutant, findMutant } from "./mutants/buildMutant.ts";
import { mutants } from "./mutants/mutants.ts";

const fuzzerPath = fileURLToPath(new URL("main.ts", import.meta.url));

interface FuzzResult {
  /** Time until the fuzzer found a difference, including server startup. Null if no difference was found. */
  readonly seconds: number | null;
  /** The difference, if it was reproduced. */
  readonly difference: string | null;
  readonly output: string;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  allowNegative: true,
  options: {
    // 500 sequences take about two minutes on an idle machine. The limit is a count rather than a duration,
    // because a busy machine is three times slower.
    sequences: { type: "string", default: "500" },
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    control: { type: "boolean", default: true },
  },
});

/**
 * Runs the fuzzer to compare ZooKeeper with `program`. If `program` is null, uses the unmodified Zabra
 * server.
 */
async function runFuzzer(program: string | null): Promise<FuzzResult> {
  // Skip the saved cases, which may already cover the bug, so that only the random sequences are tested.
  const limitArgs = ["--seed", values.seed, "--sequences", values.sequences, "--minutes", "60", "--first"];
  const args = [...limitArgs, "--no-cases", "--no-save", "--no-shrink"];
  const child = spawn(process.execPath, ["--import", "tsx", fuzzerPath, ...args], {
    stdio: ["ignore", "pipe", "inherit", "ipc"],
    env: { ...process.env, ...(program === null ? {} : { ZABRA_PROGRAM: program }) },
  });
  const startMs = Date.now();
  let output = "";
  let seconds: number | null = null;
  let difference: string | null = null;
  child.stdout?.on("data", (chunk: Buffer) => (output += String(chunk)));
  child.once("message", ({ summary, foundAtMs }: DifferenceMessage) => {
    seconds = (foundAtMs - startMs) / 1000;
    difference = summary;
  });
  await once(child, "close");
  return { seconds, difference, output };
}

const mutantNames = positionals.length > 0 ? positionals : mutants.map(({ name }) => name);
mutantNames.forEach(findMutant);
process.stdout.write(`seed ${values.seed}\n`);
if (values.control) {
  const { difference, output } = await runFuzzer(null);
  const hasPassed = /^\d+ passed, 0 failed$/m.test(output);
  report(
    hasPassed && difference === null,
    `control run: ${hasPassed ? "no difference found" : `\n${output}`}`,
  );
}
/** Builds and tests one mutant. Throws if its patches do not apply to the source. */
async function testMutant(name: string): Promise<void> {
  const { seconds, difference, output } = await runFuzzer(await buildMutant(name));
  if (difference !== null && seconds !== null)
    pass(`${name} detected after ${seconds.toFixed(0)} s: ${difference}`);
  else fail(`${name} not detected in ${values.sequences} sequences\n${output}`);
}

for (const name of mutantNames)
  await testMutant(name).catch((error: unknown) => fail(String(error), `${name} `));
process.exit(printTotals());
