import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { ZabraError } from "../../../../src/core/zabraError.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { DesiredSize } from "../../../../src/cli/scaling/desiredSize.ts";
import { describeOutage } from "../../../../src/cli/scaling/memberTroubles.ts";
import { readScaling, type Scaling } from "../../../../src/cli/scaling/scalingSettings.ts";
import { TroubleNote } from "../../../../src/cli/scaling/troubleNote.ts";
import { withScalingFinding } from "../../../../src/cli/doctor/scalingFindings.ts";
import { join } from "../../../support/portablePaths.ts";

describe("membership that follows a replica count", () => {
  let folder = "";
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), "zabra-scaling-"))));
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const needed = ["reconfigEnabled=true", "standaloneEnabled=false", "db.autocreate=false"];
  const servers = [1, 2, 3].map((id) => `server.${id}=zoo${id}:2888:3888;2181`);

  function read(variables: Record<string, string> = {}, keys = needed): Scaling {
    const file = join(folder, "zoo.cfg");
    writeFileSync(join(folder, "myid"), "1");
    writeFileSync(file, [`dataDir=${folder}`, "initLimit=5", "syncLimit=2", ...servers, ...keys].join("\n"));
    const env = {
      ZABRA_MEMBER_ADDRESS: "zoo{id}:2888:3888;2181",
      ZABRA_REPLICAS_FILE: join(folder, "replicas"),
      ZOO_SERVERS: servers.join(" "),
      ...variables,
    };
    return readScaling(loadConfig({ file, env }).config, env);
  }

  it("is rejected if any of the settings that make it safe is missing", () => {
    for (const key of needed)
      expect(() =>
        read(
          {},
          needed.filter((each) => each !== key),
        ),
      ).to.throw(key);
  });

  it("is rejected if any client could change the members", () => {
    expect(() => read({}, [...needed, "skipACL=yes"])).to.throw("skipACL");
  });

  it("is rejected if its environment variables are invalid", () => {
    expect(() => read({ ZABRA_MEMBER_ADDRESS: "zoo:2888:3888" })).to.throw("is the same for all servers");
    expect(() => read({ ZABRA_MEMBER_ADDRESS: "zoo{id}:2888:3888:observer" })).to.throw("remove :observer");
    expect(() => read({ ZABRA_STATEFULSET: "zoo" })).to.throw("set either");
    expect(() => read({ ZABRA_STATEFULSET: "../zoo", ZABRA_REPLICAS_FILE: "" })).to.throw("is no name");
  });

  it("uses the member list in dataDir, regardless of the list in zoo.cfg", () => {
    writeFileSync(join(folder, "zoo.cfg.dynamic.100000005"), `# instead of the list of old\n${servers[0]}\n`);
    expect([...read().ensemble.config.votingMembers]).to.deep.equal([1n]);
  });

  it("removes no members if the replicas file is missing or contains no number", async () => {
    const { source } = read();
    expect([await source.replicas([1n]), await source.replicas([1n, 5n])]).to.deep.equal([3, 5]);
    writeFileSync(source.name, "");
    expect(await source.replicas([1n]).catch(String)).to.include("is no number of servers");
    writeFileSync(source.name, "1\n");
    expect(await source.replicas([1n, 5n])).to.equal(1);
  });

  const withoutApi = { ZABRA_REPLICAS_FILE: "", ZABRA_STATEFULSET: "zoo" };

  it("follows the chart's size while the API server cannot be queried", async () => {
    const { source } = read({ ...withoutApi, ZABRA_SIZE_DIR: folder });
    const size = new DesiredSize(source);
    expect(await size.read([])).to.include({ replicas: null, joinLimit: 255 });
    expect(await source.estimateHighestWithVolume("zoo1")).to.equal(3);
    writeFileSync(join(folder, "replicas"), "1");
    expect(await size.read([])).to.include({ replicas: 1, joinLimit: 1 });
    expect(await source.estimateHighestWithVolume("zoo1")).to.equal(1);
    writeFileSync(join(folder, "volumes"), "5");
    expect(await source.estimateHighestWithVolume("zoo1")).to.equal(5);
  });

  it("adds no server right after the source has failed, because a scale-down may be in progress", async () => {
    const { source } = read();
    const size = new DesiredSize(source);
    writeFileSync(source.name, "3");
    expect(await size.read([])).to.deep.equal({ error: null, replicas: 3 });
    writeFileSync(source.name, "");
    expect(await size.read([])).to.include({ replicas: 3, joinLimit: 0 });
  });

  it("reports missing API access once, at the info level", () => {
    const lines: string[] = [];
    const note = new TroubleNote(
      folder,
      { info: () => void lines.push("info"), warn: () => void lines.push("warn") },
      0,
    );
    for (const reason of ["timeout", "refused"])
      note.set(describeOutage(new ZabraError(reason, "", { code: "NOT_NOW" })));
    expect(lines).to.deep.equal(["info"]);
    expect(withScalingFinding([], folder).map(({ weight }) => weight)).to.deep.equal(["note"]);
  });

  it("overrides the doctor's estimate of what was lost", () => {
    const log = { info: () => undefined, warn: () => undefined };
    new TroubleNote(folder, log, 0).set({ reason: "volumes are lost", advice: "decide", loss: "not known" });
    const guess = { kind: "server", weight: "refused", cause: "", loss: "nothing", next: null } as const;
    expect(withScalingFinding([guess], folder)[0]).to.include({ loss: "not known" });
  });

  it("logs a persistent problem once and reports it to the doctor until it is resolved", () => {
    const warnings: unknown[] = [];
    const log = { info: () => undefined, warn: (text: unknown) => void warnings.push(text) };
    const trouble = { reason: "it is stuck", advice: "push it" };
    new TroubleNote(folder, log, 3_600_000).set(trouble);
    expect(withScalingFinding([], folder)).to.deep.equal([]);
    const note = new TroubleNote(folder, log, 0);
    note.set(trouble);
    note.set(trouble);
    expect(warnings).to.deep.equal(["it is stuck; push it"]);
    expect(withScalingFinding([], folder)[0]).to.include({
      cause: "it is stuck",
      next: "push it",
      weight: "todo",
    });
    note.set(null);
    expect(withScalingFinding([], folder)).to.deep.equal([]);
  });
});
