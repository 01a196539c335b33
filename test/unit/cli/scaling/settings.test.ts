import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { addScalingFinding } from "../../../../src/cli/doctor/configChecks.ts";
import { SizeTracker } from "../../../../src/cli/scaling/membershipReconciler.ts";
import { createSourceOutageProblem } from "../../../../src/cli/scaling/problemMessages.ts";
import { ProblemReporter } from "../../../../src/cli/scaling/problemReporter.ts";
import { readScalingSettings, type ScalingSettings } from "../../../../src/cli/scaling/settings.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import { join } from "../../../harness/portablePaths.ts";

describe("automatic scaling", () => {
  let dir = "";
  beforeEach(() => (dir = mkdtempSync(join(tmpdir(), "zabra-scaling-"))));
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  const requiredSettings = ["reconfigEnabled=true", "standaloneEnabled=false", "db.autocreate=false"];
  const servers = [1, 2, 3].map((id) => `server.${id}=zoo${id}:2888:3888;2181`);

  function loadScalingSettings(
    envOverrides: Record<string, string> = {},
    settings = requiredSettings,
  ): ScalingSettings {
    const file = join(dir, "zoo.cfg");
    writeFileSync(join(dir, "myid"), "1");
    writeFileSync(file, [`dataDir=${dir}`, "initLimit=5", "syncLimit=2", ...servers, ...settings].join("\n"));
    const env = {
      ZABRA_MEMBER_ADDRESS: "zoo{id}:2888:3888;2181",
      ZABRA_REPLICAS_FILE: join(dir, "replicas"),
      ZOO_SERVERS: servers.join(" "),
      ...envOverrides,
    };
    return readScalingSettings(loadConfig({ file, env }).config, env);
  }

  it("requires reconfigEnabled=true, standaloneEnabled=false and db.autocreate=false", () => {
    for (const setting of requiredSettings)
      expect(() =>
        loadScalingSettings(
          {},
          requiredSettings.filter((candidate) => candidate !== setting),
        ),
      ).to.throw(setting);
  });

  it("rejects skipACL=yes, which would let any client reconfigure the ensemble", () => {
    expect(() => loadScalingSettings({}, [...requiredSettings, "skipACL=yes"])).to.throw("skipACL");
  });

  it("rejects invalid ZABRA_MEMBER_ADDRESS and ZABRA_STATEFULSET values", () => {
    expect(() => loadScalingSettings({ ZABRA_MEMBER_ADDRESS: "zoo:2888:3888" })).to.throw(
      "all servers would have the same address",
    );
    expect(() => loadScalingSettings({ ZABRA_MEMBER_ADDRESS: "zoo{id}:2888:3888:observer" })).to.throw(
      "remove :observer",
    );
    expect(() => loadScalingSettings({ ZABRA_STATEFULSET: "zoo" })).to.throw("set either");
    expect(() => loadScalingSettings({ ZABRA_STATEFULSET: "../zoo", ZABRA_REPLICAS_FILE: "" })).to.throw(
      "is not a valid Kubernetes name",
    );
  });

  it("prefers the dynamic configuration in dataDir over the member list in zoo.cfg", () => {
    writeFileSync(join(dir, "zoo.cfg.dynamic.100000005"), `# instead of the list of old\n${servers[0]}\n`);
    expect([...loadScalingSettings().ensemble.config.votingMembers]).to.deep.equal([1n]);
  });

  it("does not scale down if the replicas file is missing or empty", async () => {
    const { source } = loadScalingSettings();
    expect([await source.getReplicas([1n]), await source.getReplicas([1n, 5n])]).to.deep.equal([3, 5]);
    writeFileSync(source.name, "");
    expect(await source.getReplicas([1n]).catch(String)).to.include("is not a valid number of servers");
    writeFileSync(source.name, "1\n");
    expect(await source.getReplicas([1n, 5n])).to.equal(1);
  });

  const envWithoutApi = { ZABRA_REPLICAS_FILE: "", ZABRA_STATEFULSET: "zoo" };

  it("reads the replica count from ZABRA_SIZE_DIR if the API server is unavailable", async () => {
    const { source } = loadScalingSettings({ ...envWithoutApi, ZABRA_SIZE_DIR: dir });
    const sizeTracker = new SizeTracker(source);
    expect(await sizeTracker.read([])).to.include({ replicas: null, joinLimit: 255 });
    expect(await source.estimateHighestSidWithVolume("zoo1")).to.equal(3);
    writeFileSync(join(dir, "replicas"), "1");
    expect(await sizeTracker.read([])).to.include({ replicas: 1, joinLimit: 1 });
    expect(await source.estimateHighestSidWithVolume("zoo1")).to.equal(1);
    writeFileSync(join(dir, "volumes"), "5");
    expect(await source.estimateHighestSidWithVolume("zoo1")).to.equal(5);
  });

  it("adds no servers immediately after a failure to read the replica count", async () => {
    const { source } = loadScalingSettings();
    const sizeTracker = new SizeTracker(source);
    writeFileSync(source.name, "3");
    expect(await sizeTracker.read([])).to.deep.equal({ error: null, replicas: 3 });
    writeFileSync(source.name, "");
    expect(await sizeTracker.read([])).to.include({ replicas: 3, joinLimit: 0 });
  });

  it("logs an API server outage only once, at the info level", () => {
    const lines: string[] = [];
    const reporter = new ProblemReporter(
      dir,
      { info: () => void lines.push("info"), warn: () => void lines.push("warn") },
      0,
    );
    for (const reason of ["timeout", "refused"])
      reporter.update(createSourceOutageProblem(new ZabraError(reason, "", { code: "NOT_NOW" })));
    expect(lines).to.deep.equal(["info"]);
    expect(addScalingFinding([], dir).map(({ weight }) => weight)).to.deep.equal(["note"]);
  });

  it("overrides the data loss estimate in zabra doctor findings", () => {
    const log = { info: () => undefined, warn: () => undefined };
    new ProblemReporter(dir, log, 0).update({
      reason: "volumes are lost",
      hint: "decide",
      loss: "unknown",
    });
    const finding = { kind: "server", weight: "refused", cause: "", loss: "none", next: null } as const;
    expect(addScalingFinding([finding], dir)[0]).to.include({ loss: "unknown" });
  });

  it("reports a persistent problem in zabra doctor until the problem is resolved", () => {
    const warnings: unknown[] = [];
    const log = { info: () => undefined, warn: (text: unknown) => void warnings.push(text) };
    const problem = { reason: "it is stuck", hint: "push it" };
    new ProblemReporter(dir, log, 3_600_000).update(problem);
    expect(addScalingFinding([], dir)).to.deep.equal([]);
    const reporter = new ProblemReporter(dir, log, 0);
    reporter.update(problem);
    reporter.update(problem);
    expect(warnings).to.deep.equal(["it is stuck; push it"]);
    expect(addScalingFinding([], dir)[0]).to.include({
      cause: "it is stuck",
      next: "push it",
      weight: "todo",
    });
    reporter.update(null);
    expect(addScalingFinding([], dir)).to.deep.equal([]);
  });
});
