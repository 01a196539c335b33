import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { join } from "../../../harness/portablePaths.ts";

describe("ensemble-only settings", () => {
  let dir: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-ensemble-keys-"));
    writeFileSync(join(dir, "myid"), "1");
  });

  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  function load(voterCount: number, text: string): LoadedConfig {
    const file = join(dir, "zoo.cfg");
    const lines = Array.from(
      { length: voterCount },
      (_, i) => `server.${i + 1}=127.0.0.1:${2 * i + 1}:${2 * i + 2}`,
    );
    const baseSettings = [`dataDir=${dir}`, "clientPort=2181", "initLimit=5", "syncLimit=5"];
    writeFileSync(file, [...baseSettings, ...lines, text].join("\n"));
    return loadConfig({ file });
  }

  it("include observerMasterPort, which is disabled if set to 0", () => {
    const { ensemble } = load(3, "observerMasterPort=2191").config;
    expect([ensemble?.observerMasterPort, ensemble?.observerReconnectDelayMs]).to.deep.equal([2191, 0]);
    expect(load(3, "observerMasterPort=0").config.ensemble?.observerMasterPort).to.equal(null);
  });

  it("replace a silent leader early by default, unless that would end local sessions", () => {
    const texts = [
      "",
      "zabra.leaderTimeoutMs=0",
      "localSessionsEnabled=true",
      "localSessionsEnabled=true\nzabra.leaderTimeoutMs=900",
      "zabra.protectSessions=false",
    ];
    expect(texts.map((text) => load(3, text).config.ensemble?.leaderTimeoutMs)).to.deep.equal([
      3500, 0, 0, 900, 1800,
    ]);
  });

  it("wait for syncLimit if the leader timeout looks like seconds", () => {
    expect(load(3, "zabra.leaderTimeoutMs=5").config.ensemble?.leaderTimeoutMs).to.equal(0);
  });

  it("limit concurrent SNAP and DIFF syncs", () => {
    const loadLimits = (text: string): unknown => load(3, text).config.ensemble?.maxConcurrentSyncs;
    expect(loadLimits("")).to.deep.equal({ SNAP: 10, DIFF: 100 });
    expect(loadLimits("leader.maxConcurrentSnapSyncs=3\nmaxConcurrentDiffSyncs=0")).to.deep.equal({
      SNAP: 3,
      DIFF: 1,
    });
  });

  it("configure the timeout and retry delay for a learner's connection to the leader", () => {
    const loadLimits = (text: string): unknown[] => {
      const { ensemble } = load(3, text).config;
      return [ensemble?.connectLimit, ensemble?.connectDelayMs];
    };
    expect(loadLimits("")).to.deep.equal([5, 100]);
    expect(loadLimits("connectToLearnerMasterLimit=2\nleaderConnectDelayDuringRetryMs=30")).to.deep.equal([
      2, 30,
    ]);
  });

  it("cause a warning if oraclePath is set with more than two voters", () => {
    const isOracleWarning = (text: string): boolean => /oraclePath has no effect with 3 voters/.test(text);
    const twoVoterResult = load(2, "oraclePath=/o");
    expect(twoVoterResult.config.ensemble?.oraclePath).to.equal("/o");
    expect(twoVoterResult.warnings.filter(isOracleWarning)).to.deep.equal([]);
    expect(load(3, "oraclePath=/o").warnings.filter(isOracleWarning)).to.have.length(1);
    expect(load(2, "").config.ensemble?.oraclePath).to.equal(null);
  });

  it("cause a warning if the ensemble cannot tolerate any failure", () => {
    expect(load(1, "standaloneEnabled=false").warnings.join()).to.include(
      "an ensemble with one voter cannot tolerate any failure",
    );
    expect(load(2, "").warnings.join()).to.include("an ensemble with two voters cannot tolerate any failure");
  });

  it("reject a negative weight, which would allow two disjoint quorums", () => {
    expect(() => load(3, "group.1=1:2:3\nweight.1=-1")).to.throw(/weight\.1 is negative/);
  });

  it("reject all-zero weights, with which no leader could be elected", () => {
    expect(() => load(2, "group.1=1:2\nweight.1=0\nweight.2=0")).to.throw(/all voters have weight 0/);
  });

  it("reject an oracle combined with groups, which it would override", () => {
    expect(() => load(2, "oraclePath=/o\ngroup.1=1:2")).to.throw(
      /oraclePath=\/o.* cannot be combined with group\.N/,
    );
  });
});
