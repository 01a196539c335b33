// Set SEEDS=100 to run 100 seeds per recipe, and FIRST_SEED=7 to start at seed 7.
import { expect } from "chai";
import { ConnectionLossError, type ZooKeeper } from "../../src/client/clientNames.ts";
import * as recipes from "../../src/client/recipes.ts";
import { barrierStories } from "./seeded/barrierStories.ts";
import { dataStories } from "./seeded/dataStories.ts";
import { holderStories } from "./seeded/holderStories.ts";
import { outages, SeededRun, type Recipes } from "./seeded/seededRun.ts";

const seeds = Number(process.env["SEEDS"] ?? 1);
const firstSeed = Number(process.env["FIRST_SEED"] ?? 1);
const stories = { ...holderStories, ...barrierStories, ...dataStories };

describe("recipes under lost replies, expirations, pauses, partitions, closes, long outages and data loss", () => {
  for (const [index, [name, story]] of Object.entries(stories).entries())
    it(`stay safe, recover in bounded time and leak no znodes: ${name}`, async () => {
      const met = { successes: 0, expiries: 0, lostAnswers: 0 };
      for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
        const outage = outages[(seed + index) % outages.length];
        const run = new SeededRun(seed, outage);
        expect((await run.play(story, recipes)).join("\n"), `seed ${seed}, ${outage}`).to.equal("");
        for (const key of ["successes", "expiries", "lostAnswers"] as const) met[key] += run.met[key];
      }
      expect(met.successes).to.be.above(seeds);
      if (seeds < 20) return;
      process.stdout.write(`${name}, ${seeds} seeds: ${JSON.stringify(met)}\n`);
      expect(Math.min(met.expiries, met.lostAnswers)).to.be.above(seeds / 4);
      // The runner's watchdog reads the timeout before the test starts.
    }).timeout(20_000 + 2000 * seeds);

  const repeatBlindly: Recipes["writeOnce"] = (zk: ZooKeeper, ops) =>
    zk.multi(ops).catch((error: unknown) => {
      if (error instanceof ConnectionLossError) return repeatBlindly(zk, ops);
      throw error;
    });
  const broken: readonly (readonly [string, Partial<Recipes>, RegExp])[] = [
    ["read/write lock", { writeLock: recipes.readLock }, /too many hold it/],
    ["writeOnce", { writeOnce: repeatBlindly }, /a write is done twice/],
  ];
  for (const [name, change, finding] of broken)
    it(`fail the checks when deliberately broken: ${name}`, async () => {
      const found = await new SeededRun(1, "no outage").play(stories[name], { ...recipes, ...change });
      expect(found.join("\n")).to.match(finding);
    });
});
