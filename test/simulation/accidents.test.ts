import { AccidentExercise } from "./ensemble/accidentExercise.ts";

describe("a simulated accident", function () {
  this.timeout(60_000);
  const seedCount = Number(process.env["SEEDS"] ?? 2) * 6;

  for (let seed = 0; seed < seedCount; seed++)
    it(`loses no acknowledged write with seed ${seed}`, () => new AccidentExercise(seed).run());
});
