import { readFileSync } from "node:fs";
import { expect } from "chai";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { normalizeShellResult, runShellInProcess, type ShellResult } from "../../harness/shellRunner.ts";

const goldenFile = new URL("../../golden/shell/answers.json", import.meta.url);

/**
 * Type guard for the golden file. The file holds the output of zkCli 3.9.7 for each command in
 * compat/comparisons/shell/commands.txt, in order.
 */
function isShellResultArray(value: unknown): value is ShellResult[] {
  return Array.isArray(value);
}

describe("zabra shell with a one-shot command", () => {
  let server: StartedServer;
  before(async () => {
    server = await startServer({ config: { maxClientCnxns: 0, extendedTypesEnabled: true } });
  });
  after(() => server.stop());

  const recordedRuns: unknown = JSON.parse(readFileSync(goldenFile, "utf8"));
  if (!isShellResultArray(recordedRuns))
    throw new Error(`${goldenFile.pathname} does not contain an array of recorded runs`);

  it("accepts the exit command, as zkCli 3.10 does", async () => {
    const { code, err } = await runShellInProcess([
      "-waitforconnection",
      "-server",
      server.connectString,
      "exit",
    ]);
    expect({ code, err }).to.deep.equal({ code: 0, err: "" });
  });

  it("matches zkCli's output and exit codes", async () => {
    for (const recordedRun of recordedRuns) {
      const connectionArgs = ["-waitforconnection", "-server", server.connectString];
      const actual = await runShellInProcess([...connectionArgs, ...recordedRun.words]);
      expect(
        { ...normalizeShellResult(actual), words: recordedRun.words },
        recordedRun.words.join(" "),
      ).to.deep.equal(recordedRun);
    }
  });
});
