import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { ObserverFixture } from "../cli/observe/observerFixture.ts";
import { skipUnless } from "../harness/platform.ts";
import { createZnodes, expectZnodes, readAdvice, runCommand } from "./helpers.ts";

describe("advice from zabra observe", function () {
  // Each test starts several processes, so only the nightly run has these tests.
  if (process.env["WHOLE"] !== "1") return;
  this.timeout(120_000);
  const paths = ["/a", "/b"];
  let fixture: ObserverFixture;

  async function observeUntilSynced(): Promise<void> {
    const observer = fixture.observe();
    await observer.waitForLine();
    expect((await observer.stop()).code).to.equal(0);
  }

  async function expectRecovered(): Promise<void> {
    for (let round = 0; round < 3; round++) await observeUntilSynced();
    const znodes = await runCommand(`zabra export ${fixture.dataDir}`);
    for (const path of paths) expect(znodes).to.include(`"${path}"`);
    for (const { connectString } of fixture.ensemble.members) await expectZnodes(connectString, paths);
  }

  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(async () => {
    fixture = await ObserverFixture.start();
    await createZnodes(fixture.ensemble.member(1).connectString, paths);
    await observeUntilSynced();
  });
  afterEach(() => fixture.close());

  it("keeps the observer's data after its corrupt state file is replaced", async () => {
    writeFileSync(join(fixture.dataDir, "observe.json"), "{");
    const { stderr } = await fixture.observe().exited;
    const [file, contents] = readAdvice(stderr, /cannot read (\S+) .*replace its contents with (\S+),/s);
    writeFileSync(file, contents);
    await expectRecovered();
  });

  it("keeps the observer's data after the myid file of a former member is deleted", async () => {
    writeFileSync(join(fixture.dataDir, "myid"), "4");
    const { stderr } = await fixture.observe().exited;
    rmSync(join(...readAdvice(stderr, /the directory (\S+) belongs to a server.*delete its (\w+) file/s)));
    await expectRecovered();
  });
});
