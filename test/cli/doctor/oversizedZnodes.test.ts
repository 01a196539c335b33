import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { startServer } from "../../../src/index.ts";
import { logBy } from "../../../src/server/log/serverLog.ts";
import { runTool } from "../toolProgram.ts";
import { join } from "../../support/portablePaths.ts";

describe("znodes that are larger than jute.maxbuffer", () => {
  const warning =
    /2 znodes are larger than jute\.maxbuffer \(2000 bytes\); the largest is \/b with 4000 bytes/;
  let directory: string;
  let dataDir: string;

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), "zabra-oversized-"));
    dataDir = join(directory, "data");
    const server = await startServer({ dataDir });
    const zk = await connect(server.connectString);
    for (const [path, bytes] of Object.entries({ "/a": 3000, "/b": 4000, "/c": 2000, "/deleted": 9000 }))
      await zk.create(path, "x".repeat(bytes));
    await zk.delete("/deleted");
    await zk.close();
    await server.stop();
  });
  after(() => rmSync(directory, { recursive: true }));

  async function startupWarnings(maxBuffer: number): Promise<string> {
    const warnings: unknown[] = [];
    const log = logBy((level, first) => void (level === "warn" && warnings.push(first)), null);
    await (await startServer({ dataDir, config: { "jute.maxbuffer": maxBuffer }, log })).stop();
    return JSON.stringify(warnings);
  }

  async function doctorOutput(maxBuffer: number): Promise<string> {
    const file = join(directory, "zoo.cfg");
    writeFileSync(file, `dataDir=${dataDir}\nclientPort=0\nadmin.enableServer=false\n`);
    return (await runTool("doctor", file, `-Djute.maxbuffer=${maxBuffer}`, "--json")).stdout;
  }

  it("are reported at startup", async () => {
    expect(await startupWarnings(2000)).to.match(warning);
    expect(await startupWarnings(5000)).not.to.include("jute.maxbuffer");
  });

  it("are reported by the doctor", async () => {
    expect(await doctorOutput(2000))
      .to.match(warning)
      .and.include('"todo"');
    expect(await doctorOutput(5000))
      .to.include("znodes")
      .and.not.include("larger than");
  });
});
