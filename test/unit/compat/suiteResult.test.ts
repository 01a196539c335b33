import { expect } from "chai";
import { countOutcomes, parseSuiteOutput } from "../../../compat/clients/suiteResult.ts";
import { formatSuiteTable } from "../../../compat/clients/suiteTables.ts";

const completeOutput = `ok znodes.crud 12
FAIL watches.data 30: no event
skip auth.sasl: the library has none
1 passed, 1 failed
`;

describe("client suite reporting", () => {
  it("parses one scenario result per output line", () => {
    const result = parseSuiteOutput(completeOutput, "1", 5);
    expect(result.problems).to.deep.equal([]);
    expect(result.scenarios).to.deep.equal([
      { scenario: "znodes.crud", outcome: "ok", durationMs: 12, reason: "" },
      { scenario: "watches.data", outcome: "FAIL", durationMs: 30, reason: "no event" },
      { scenario: "auth.sasl", outcome: "skip", durationMs: null, reason: "the library has none" },
    ]);
    expect(countOutcomes(result)).to.deep.equal({ ok: 1, FAIL: 1, skip: 1 });
  });

  for (const [description, output, exitStatus] of [
    ["exits before printing a summary", "ok znodes.crud 12\n", "0"],
    ["prints a summary that does not match its results", "ok znodes.crud 12\n2 passed, 0 failed\n", "0"],
    ["is killed by a signal", "ok znodes.crud 12\n1 passed, 0 failed\n", "SIGKILL"],
    ["exits with code 0 despite a failure", completeOutput, "0"],
    ["runs no scenarios", "0 passed, 0 failed\n", "0"],
    ["prints nothing", "", "0"],
  ]) {
    it(`reports a failure if the suite ${description}`, () => {
      expect(countOutcomes(parseSuiteOutput(output, exitStatus, 0)).FAIL).to.be.greaterThan(0);
    });
  }

  it("reports a suite as skipped if its toolchain is missing", () => {
    const result = parseSuiteOutput("skipped: no go on this machine\n", "0", 0);
    expect([result.skipReason, countOutcomes(result)]).to.deep.equal([
      "no go on this machine",
      { ok: 0, FAIL: 0, skip: 0 },
    ]);
  });

  it("formats the results for two servers side by side in a Markdown table", () => {
    const results = new Map([
      ["apache", parseSuiteOutput("ok a 1\n1 passed, 0 failed\n", "0", 0)],
      ["zabra", parseSuiteOutput("FAIL a 2: one | other\n0 passed, 1 failed\n", "1", 0)],
    ]);
    const lines = formatSuiteTable({ suite: { name: "x", dir: "x", library: "lib" }, results }).split("\n");
    expect(lines).to.deep.equal([
      "| x: lib | apache | zabra |",
      "|---|---|---|",
      "| a | 1 ms | **failed**: one \\| other |",
    ]);
  });
});
