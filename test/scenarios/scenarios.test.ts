import { readdirSync } from "node:fs";
import { expect } from "chai";
import { checkScenario } from "./scenarioFile.ts";
import { ScenarioRunner } from "./scenarioRunner.ts";

const directory = new URL("./", import.meta.url);

describe("scenario runner", () => {
  const files = readdirSync(directory).filter((name) => name.endsWith(".txt"));

  it("finds the scenario files", () => expect(files).to.include("sessions.txt"));

  for (const file of files) {
    it(file, () => {
      const runner = new ScenarioRunner();
      return checkScenario(new URL(file, directory), (command) => runner.run(command));
    });
  }
});
