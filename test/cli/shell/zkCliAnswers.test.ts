import { readFileSync } from "node:fs";
import { expect } from "chai";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { comparable, runShellHere, type ShellRun } from "../../support/shellRuns.ts";

const golden = new URL("../../golden/shell/answers.json", import.meta.url);

/**
 * Type guard for the recorded responses of ZooKeeper's zkCli 3.9.6 to the commands in
 * compat/shell/commands.txt, run in order.
 */
function isRuns(value: unknown): value is ShellRun[] {
  return Array.isArray(value);
}

describe("one-shot zabra shell commands", () => {
  let server: StartedServer;
  before(async () => {
    server = await startServer({ config: { maxClientCnxns: 0, extendedTypesEnabled: true } });
  });
  after(() => server.stop());

  const runs: unknown = JSON.parse(readFileSync(golden, "utf8"));
  if (!isRuns(runs)) throw new Error(`${golden.pathname} has no answers`);

  it("accept exit, as zkCli 3.10 does", async () => {
    const { code, err } = await runShellHere(["-waitforconnection", "-server", server.connectString, "exit"]);
    expect({ code, err }).to.deep.equal({ code: 0, err: "" });
  });

  it("match zkCli's output and exit codes", async () => {
    for (const run of runs) {
      const before = ["-waitforconnection", "-server", server.connectString];
      const here = await runShellHere([...before, ...run.words]);
      expect({ ...comparable(here), words: run.words }, run.words.join(" ")).to.deep.equal(run);
    }
  });
});
