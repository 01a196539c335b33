import { expect } from "chai";
import { execFile } from "node:child_process";
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startServer } from "../../../src/index.ts";
import { programWords } from "../../support/programWords.ts";
import { ObservedEnsemble } from "./observedEnsemble.ts";
import { skipUnless } from "../../support/platform.ts";

function run(...args: string[]): Promise<{ code: unknown; stderr: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [...programWords, ...args], (error, _stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stderr }),
    ),
  );
}

describe("the observer's data directory", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "signals");
  });
  let setup: ObservedEnsemble;
  beforeEach(async () => (setup = await ObservedEnsemble.start()));
  afterEach(() => setup.end());

  it("is rejected once a member has taken it over, even if an earlier release created it", async () => {
    const observer = setup.observe();
    await observer.line();
    await observer.stop();
    const [myid, notes] = ["myid", "observe.json"].map((name) => join(setup.dataDir, name));
    // Server 4 is a voter that has not been added yet.
    for (const [id, content] of [
      ["4", readFileSync(notes, "utf8")],
      ["3", "{}"],
      ["4", "{}"],
    ]) {
      writeFileSync(myid, id);
      writeFileSync(notes, content);
      const { code, stderr } = await setup.observe().ended;
      expect(stderr).to.include("belongs to a server");
      expect([code, readFileSync(myid, "utf8"), readFileSync(notes, "utf8")]).to.deep.equal([1, id, content]);
    }
  });

  it("writes no heartbeat and displaces no backup until the observer has synchronized", async () => {
    const backups = join(setup.scratch, "backups");
    for (let i = 0; i < 2; i++) {
      const observer = setup.observe();
      await observer.line();
      await observer.stop();
      const data = join(setup.dataDir, "version-2");
      for (const name of readdirSync(data)) if (/^(snapshot|log)\./.test(name)) rmSync(join(data, name));
    }
    // The third start waits for a snapshot.
    await setup.observe().complains;
    expect(readdirSync(setup.dataDir)).not.to.include("observe.heartbeat");
    const { code, stderr } = await run("backup", backups, "--from", setup.dataDir, "--keep", "1");
    expect(stderr).to.include("has not synchronized with a leader");
    expect(code).to.equal(1);
  });

  it("can be backed up with --keep while a server with the same ID runs on it", async () => {
    const observer = setup.observe();
    await observer.line();
    await observer.stop();
    const server = await startServer({ dataDir: setup.dataDir });
    try {
      const backups = join(setup.scratch, "backups");
      const result = await run("backup", backups, "--from", setup.dataDir, "--quiet", "--keep", "1");
      expect(result).to.deep.equal({ code: 0, stderr: "" });
    } finally {
      await server.stop();
    }
  });

  it("is backed up with private permissions, and displaces no backup once the observer is down", async () => {
    const backups = join(setup.scratch, "backups");
    mkdirSync(backups);
    chmodSync(backups, 0o755);
    const backUp = (...args: string[]): ReturnType<typeof run> =>
      run("backup", backups, "--from", setup.dataDir, "--quiet", ...args);
    const observer = setup.observe();
    await observer.line();
    expect(await backUp("--keep", "1")).to.deep.equal({ code: 0, stderr: "" });
    const good = readdirSync(backups);
    const exported = join(backups, "..", "export.jsonl");
    await run("export", setup.dataDir, "--output", exported);
    expect([join(backups, good[0]), exported].map((path) => statSync(path).mode & 0o077)).to.deep.equal([
      0, 0,
    ]);
    await observer.stop();
    const rejected = await backUp("--keep", "1");
    expect(rejected.stderr).to.match(/observer .* is not running/);
    expect([rejected.code, readdirSync(backups)]).to.deep.equal([1, good]);
    expect((await backUp()).stderr).to.include("may be stale");
    expect(readdirSync(backups)).to.have.length(2);
  });
});
