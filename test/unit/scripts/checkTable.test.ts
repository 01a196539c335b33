import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect } from "chai";
import { parse } from "yaml";
import { findMissingFile } from "../../../scripts/checks/runCheck.mjs";
import { listChecks } from "../../../scripts/checks/table.mjs";
import { getTool } from "../../../scripts/checks/tools.mjs";

describe("the table of checks", () => {
  const checks = listChecks();
  const names = checks.map(({ name }) => name);

  it("names each check once", () => {
    expect(names).to.deep.equal([...new Set(names)]);
  });

  it("names only files and npm scripts that exist", () => {
    expect(checks.flatMap(({ command }) => findMissingFile(command) ?? [])).to.deep.equal([]);
  });

  it("names only known tools", () => {
    for (const need of checks.flatMap(({ needs }) => needs)) expect(() => getTool(need)).to.not.throw();
    expect(() => getTool("jaav")).to.throw('a check needs "jaav"');
  });

  it("scales the nightly's loops, but never to nothing", () => {
    const getCommand = (name: string, env: NodeJS.ProcessEnv) =>
      listChecks(env).find((check) => check.name === name)?.command;
    expect(getCommand("kill/loop", {})).to.match(/--seconds 60$/);
    expect(getCommand("kill/loop", { SHARE: "1000" })).to.match(/--seconds 600$/);
    expect(getCommand("kill/loop", { SHARE: "0.01" })).to.match(/--seconds 1$/);
    expect(() => listChecks({ SHARE: "0" })).to.throw("SHARE=0 is invalid");
  });

  it("gives the scheduled workflow every check but the release groups once, in jobs that end within the job's timeout", () => {
    const args = ["scripts/checks/main.mjs", "nightly", "--jobs", "1", "2", "3", "4", "5", "*"];
    const { stdout } = spawnSync(process.execPath, args, { encoding: "utf8", env: {} });
    const jobs = (JSON.parse(stdout) as { checks: string }[]).map((job) => job.checks.split(" "));
    expect(jobs.flat()).to.deep.equal(
      checks.flatMap(({ name, schedule }) => (schedule === "release" ? [] : name)),
    );
    const workflow = parse(readFileSync(".github/workflows/nightly.yml", "utf8"));
    for (const job of jobs) {
      const limits = checks.filter(({ name }) => job.includes(name)).map(({ limitMinutes }) => limitMinutes);
      expect(limits.reduce((sum, limit) => sum + limit)).to.be.below(workflow.jobs.checks["timeout-minutes"]);
    }
  });
});
