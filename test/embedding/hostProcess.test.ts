import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect } from "chai";

const hostProgramPath = fileURLToPath(new URL("hostProgram.ts", import.meta.url));

interface HostResult {
  readonly code: number | null;
  readonly signal: string | null;
  readonly lines: readonly string[];
  readonly stderr: string;
}

/** Runs a scenario of the host program and waits for the process to exit on its own. */
async function runScenario(scenario: string): Promise<HostResult> {
  const child = spawn(process.execPath, ["--import", "tsx", hostProgramPath, scenario], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  let stdout = "";
  let stderr = "";
  child.stdout.on("data", (chunk: Buffer) => (stdout += chunk.toString()));
  child.stderr.on("data", (chunk: Buffer) => (stderr += chunk.toString()));
  const [code, signal] = (await once(child, "close")) as [number | null, string | null];
  return { code, signal, lines: stdout.trimEnd().split("\n"), stderr };
}

describe("a program that embeds servers", () => {
  const testCases: [string, string, string[]][] = [
    [
      "exits on its own after stopping its servers",
      "usedAndStopped",
      ["served true", "served true", "served true", "TLS true", "closed 0", "closed 0", "closed 0", "done"],
    ],
    [
      "is not kept alive by servers that failed to start",
      "refused",
      ["rejected true", "rejected true", "rejected true", "served true", "done"],
    ],
    [
      "keeps a second server running when the first server's disk fails",
      "diskFailed",
      ["connected false", "closed 20", "served true", "done"],
    ],
    [
      "does not share ports between node:cluster workers",
      "clusterWorkers",
      ["distinct ports 10", "shared listeners 0", "done"],
    ],
  ];
  for (const [title, scenario, lines] of testCases) {
    it(title, async () => {
      expect(await runScenario(scenario)).to.deep.equal({ code: 0, signal: null, lines, stderr: "" });
    });
  }
});
