// Mutation testing: runs the simulator against mutants, which are servers with one injected bug each.
//   npm run simulate:mutants [-- --seeds 2000] [--seed 1] [--only text] [--part 1/6]
// Each mutant must be caught within the given number of seeds, and surviving mutants are listed. The last
// line of output is "N passed, N failed".
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { importBundled } from "./bundler.ts";
import type { Mutant } from "./mutants/mutant.ts";
import { mutants } from "./mutants/registry.ts";
import * as unpatched from "./simulation.ts";
import { installMemoryPool } from "./wasmMemoryPool.ts";

const { values } = parseArgs({
  options: {
    seeds: { type: "string", default: "2000" },
    seed: { type: "string", default: "1" },
    only: { type: "string", default: "" },
    part: { type: "string", default: "1/1" },
  },
});
const crashFaultKinds = [
  "killLeader",
  "killTwo",
  "killAll",
  "restartAllAtOnce",
  "powerLoss",
  "killTwice",
  "leapfrog",
  "falseStart",
];
const firstSeed = Number(values.seed);
const maxSeeds = Number(values.seeds);
const [part, partCount] = values.part.split("/").map(Number);
const selectedMutants = Object.entries(mutants)
  .filter(([name]) => name.includes(values.only))
  .filter((_, index) => index % partCount === part - 1);
if (selectedMutants.length === 0)
  throw new Error(`no mutant matches --only "${values.only}" --part ${values.part}`);
const resetMemoryPool = installMemoryPool();

/**
 * Returns a message with the first seed that exposes the mutant and the resulting violation, or null if no
 * seed does.
 */
async function findFailingSeed(name: string, mutant: Mutant): Promise<string | null> {
  const { patches } = mutant;
  const entry = resolve("test/simulation/ensemble/simulation.ts");
  const { EnsembleSimulation } =
    patches === undefined ? unpatched : await importBundled<typeof unpatched>(entry, patches);
  for (let seed = firstSeed; seed < firstSeed + maxSeeds; seed++) {
    resetMemoryPool();
    const seedCount = seed - firstSeed;
    if (seedCount > 0 && seedCount % 50 === 0) process.stdout.write(`${name}: ${seedCount} seeds so far\n`);
    // Most disk and log bugs only surface after a crash, so even-numbered seeds inject only crashes.
    const hasOnlyCrashes = seed % 2 === 0 && !name.startsWith("general:");
    const simulation = new EnsembleSimulation({
      seed,
      mutant,
      faultKinds: mutant.faultKinds ?? (hasOnlyCrashes ? crashFaultKinds : []),
    });
    try {
      const { violations } = await simulation.run();
      if (violations.length > 0) return `seed ${seed}: ${violations[0]}`;
    } catch (error) {
      // An uncaught exception also counts as detecting the mutant.
      return `seed ${seed}: ${String(error)}`;
    }
  }
  return null;
}

let killedCount = 0;
let brokenCount = 0;
const survivingMutants: string[] = [];
for (const [name, mutant] of selectedMutants) {
  const failure = await findFailingSeed(name, mutant);
  // A patch is not type-checked, so it can fail without injecting its bug.
  const isBroken = failure !== null && /ReferenceError|SyntaxError|is not a function/.test(failure);
  if (failure === null) survivingMutants.push(name);
  else if (isBroken) brokenCount++;
  else killedCount++;
  process.stdout.write(`${name}: ${isBroken ? "BROKEN MUTANT: " : ""}${failure ?? "SURVIVED"}\n`);
}
process.stdout.write(`mutants that survived ${maxSeeds} seeds: ${survivingMutants.join("; ") || "none"}\n`);
const failedCount = survivingMutants.length + brokenCount;
process.stdout.write(`${killedCount} passed, ${failedCount} failed\n`);
process.exit(failedCount === 0 ? 0 : 1);
