// Servers with one fault each, in the simulator: npm run simulate:mutants [-- --seeds 200] [--only word]
// Each must be caught within so many seeds. Those that are not are listed. Ends with "N passed, N failed".
import { parseArgs } from "node:util";
import { deaths, EnsembleRun } from "./ensembleRun.ts";
import type { Mutant } from "./mutants/mutant.ts";
import { mutants } from "./mutants/mutants.ts";
import { reuseMemories } from "./reusedMemory.ts";

const { values } = parseArgs({
  options: {
    seeds: { type: "string", default: "200" },
    only: { type: "string", default: "" },
  },
});
const seedsMax = Number(values.seeds);
const takeMemoriesBack = reuseMemories();

/** Returns the first seed that shows the fault, and how; null if none does. */
async function find(mutant: Mutant): Promise<string | null> {
  for (let seed = 1; seed <= seedsMax; seed++) {
    takeMemoriesBack();
    // Every other seed keeps to sudden death, which most of them need.
    const kinds = mutant.kinds ?? (seed % 2 === 0 ? deaths : []);
    const run = new EnsembleRun({ seed, seconds: 20, mutant, kinds });
    try {
      const { violations } = await run.run();
      if (violations.length > 0) return `seed ${seed}: ${violations[0]}`;
    } catch (error) {
      // A server that fails over its own fault has shown it.
      return `seed ${seed}: ${String(error)}`;
    }
  }
  return null;
}

let passed = 0;
const notFound: string[] = [];
for (const [name, mutant] of Object.entries(mutants)) {
  if (!name.includes(values.only)) continue;
  const found = await find(mutant);
  if (found === null) notFound.push(name);
  else passed++;
  process.stdout.write(`${name}: ${found ?? "NOT FOUND"}\n`);
}
process.stdout.write(`not found within ${seedsMax} seeds: ${notFound.join("; ") || "none"}\n`);
process.stdout.write(`${passed} passed, ${notFound.length} failed\n`);
process.exit(notFound.length === 0 ? 0 : 1);
