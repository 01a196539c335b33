import { rmSync } from "node:fs";
import { expect } from "chai";
import { TestEnsemble } from "../ensemble/testEnsemble.ts";
import {
  createZnodes,
  expectRecovered,
  expectZnodes,
  getStartError,
  moveFiles,
  readAdvice,
  write,
} from "./helpers.ts";

describe("advice for a standalone server on a member's data", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;

  const getDirs = ({ dir }: { dir: string }) => ({ dataDir: dir, dataLogDir: dir });

  beforeEach(async () => {
    ensemble = await TestEnsemble.create(3, [], { preAllocSize: 64 });
    await ensemble.start();
    await createZnodes(ensemble.member(1).connectString, ["/a"]);
    await ensemble.member(1).stop();
  });
  afterEach(() => ensemble.close());

  it("rejoins the ensemble once the server.N lines are back", async () => {
    const member = ensemble.member(1);
    expect(await getStartError(getDirs(member))).to.include("add the ensemble's server.N lines");
    await ensemble.start([member]);
    await expectZnodes(member.connectString, ["/a"]);
  });

  it("does not start as the only voter of a list", async () => {
    const { dir, config } = ensemble.member(1);
    const settings = { standaloneEnabled: false, initLimit: 5, syncLimit: 5, "server.1": config["server.1"] };
    expect(await getStartError(getDirs({ dir }), settings)).to.include("as the only voter");
  });

  it("serves a member's data alone after the printed file is deleted", async () => {
    const dirs = getDirs(ensemble.member(1));
    rmSync(readAdvice(await getStartError(dirs), /leave the ensemble, delete (\S+)/)[0]);
    await write(dirs, ["/b"]);
    await expectRecovered(dirs, ["/a", "/b"]);
  });

  it("needs no step after the snapshots and logs are removed", async () => {
    const { dir } = ensemble.member(1);
    for (const prefix of ["log.", "snapshot."]) moveFiles(`${dir}/version-2`, `${dir}/old`, prefix);
    await write(getDirs({ dir }), ["/b"]);
    await write(getDirs({ dir }), []);
  });
});
