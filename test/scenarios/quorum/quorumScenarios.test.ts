import { readdirSync } from "node:fs";
import { expect } from "chai";
import { checkScenario } from "../scenarioFile.ts";
import { LearnerRunner } from "./learnerRunner.ts";
import { SyncPlanRunner } from "./syncPlanRunner.ts";

const directory = new URL("./", import.meta.url);
const runnerFactories = {
  choice: () => new SyncPlanRunner(),
  learner: () => new LearnerRunner(),
} as const;

describe("quorum scenario runner", () => {
  const files = readdirSync(directory).filter((name) => name.endsWith(".txt"));

  it("finds the scenario files", () => expect(files).to.include.members(["choice.txt", "learner-trunc.txt"]));

  for (const file of files) {
    it(file, () => {
      const kind = Object.keys(runnerFactories).find((name): name is keyof typeof runnerFactories =>
        file.startsWith(name),
      );
      if (kind === undefined)
        throw new Error(
          `the name of ${file} must start with one of: ${Object.keys(runnerFactories).join(", ")}`,
        );
      const runner = runnerFactories[kind]();
      return checkScenario(new URL(file, directory), (command) => runner.run(command.split(" ")).join("\n"));
    });
  }
});
