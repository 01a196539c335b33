import { expect } from "chai";
import { findFirstDifference } from "../../../compat/comparisons/diff/compare.ts";
import { encodeBody } from "../../../compat/comparisons/diff/encodeRequest.ts";
import { findDigestExclusion, findExclusion } from "../../../compat/comparisons/diff/exclusions.ts";
import { generateSequence } from "../../../compat/comparisons/diff/generator/generate.ts";
import { normalizeTrace, type StepLines } from "../../../compat/comparisons/diff/normalize.ts";
import { shrink } from "../../../compat/comparisons/diff/shrink.ts";
import type { Request, Step } from "../../../compat/comparisons/diff/steps.ts";
import type { ReceivedItem, StepTrace } from "../../../compat/comparisons/diff/trace.ts";
import { encodeInt, encodeLong, encodeString } from "../../harness/rawClient.ts";

const existsRequest: Request = { op: "exists", path: "$R", watch: false };

function createReply(zxid: bigint, err = 0, body: Buffer = Buffer.alloc(0)): ReceivedItem {
  return {
    kind: "reply",
    request: existsRequest,
    bytes: Buffer.concat([encodeInt(1), encodeLong(zxid), encodeInt(err), body]),
  };
}

function encodeStat(mzxid: bigint, mtimeMs: bigint): Buffer {
  const leadingFields = [1n, mzxid, 1000n, mtimeMs].map(encodeLong);
  return Buffer.concat([
    ...leadingFields,
    encodeInt(1),
    encodeInt(0),
    encodeInt(0),
    encodeLong(0n),
    encodeInt(0),
    encodeInt(0),
    encodeLong(1n),
  ]);
}

/** Builds a normalized trace with one 100 ms step per received item, starting at `startMs`. */
function buildStepLines(received: readonly ReceivedItem[], startMs = 1000): StepLines[] {
  const step: Step = { kind: "send", conn: 1, requests: [] };
  const trace: StepTrace[] = received.map((item, i) => ({
    step,
    byConn: new Map([[1, [item]]]),
    startMs: startMs + i * 100,
    endMs: startMs + i * 100 + 99,
  }));
  return normalizeTrace(trace, "/base");
}

describe("compat:diff", () => {
  it("generates the same sequence for the same seed", () => {
    expect(generateSequence(5, true).steps).to.deep.equal(generateSequence(5, true).steps);
    expect(generateSequence(5, true).steps).not.to.deep.equal(generateSequence(6, true).steps);
  });

  it("generates edge cases such as maximum-size frames and requests pipelined after auth", () => {
    const batches = Array.from({ length: 300 }, (_, seed) => generateSequence(seed, false).steps).flatMap(
      (steps) => steps.flatMap((step) => (step.kind === "send" ? [step.requests] : [])),
    );
    const frameLengths = batches.flatMap((requests) => requests.flatMap(({ frame }) => frame ?? []));
    expect(Math.max(...frameLengths)).to.be.greaterThan(0xffffe);
    const firstOps = batches.filter(({ length }) => length > 1).map(([{ op }]) => op);
    expect(firstOps).to.include("auth").and.not.to.include("closeSession");
  });

  it("pads data to reach the requested frame length", () => {
    const context = { root: "/root", resolveZxid: () => 0n };
    for (const frame of [100, 0xfffff]) {
      const request: Request = { op: "setData", path: "$R", data: "x", version: -1, frame };
      expect(encodeBody(request, context).length + 8).to.equal(frame);
    }
  });

  it("compares zxids by relative order rather than by value", () => {
    const baseline = buildStepLines([createReply(5n), createReply(6n, -101), createReply(8n)]);
    expect(
      findFirstDifference(
        baseline,
        buildStepLines([createReply(105n), createReply(107n, -101), createReply(108n)]),
      ),
    ).to.equal(null);
    const difference = findFirstDifference(
      baseline,
      buildStepLines([createReply(5n), createReply(5n, -101), createReply(8n)]),
    );
    expect([difference?.step, difference?.conn, difference?.lineIndex]).to.deep.equal([1, 1, 0]);
  });

  it("treats timestamps as equal if both were taken during the same test step", () => {
    const baseline = buildStepLines([createReply(1n), createReply(2n, 0, encodeStat(2n, 1150n))]);
    expect(
      findFirstDifference(
        baseline,
        buildStepLines([createReply(1n), createReply(2n, 0, encodeStat(2n, 1199n))]),
      ),
    ).to.equal(null);
    expect(
      findFirstDifference(
        baseline,
        buildStepLines([createReply(1n), createReply(2n, 0, encodeStat(2n, 1000n))]),
      ),
    ).not.to.equal(null);
  });

  it("reports trailing bytes or a closed connection as a difference", () => {
    const baseline = buildStepLines([createReply(1n)]);
    expect(findFirstDifference(baseline, buildStepLines([createReply(1n, 0, Buffer.of(0))]))).not.to.equal(
      null,
    );
    expect(findFirstDifference(baseline, buildStepLines([{ kind: "closed" }]))).not.to.equal(null);
  });

  it("ignores the order of children for a znode that existed before a restart", () => {
    const formatChildren = (
      path: string,
      wasRestarted: boolean,
      steps: Step["kind"][],
      ...childNames: string[]
    ): string => {
      const body = Buffer.concat([encodeInt(childNames.length), ...childNames.map(encodeString)]);
      const bytes = Buffer.concat([encodeInt(1), encodeLong(1n), encodeInt(0), body]);
      const received: ReceivedItem = {
        kind: "reply",
        request: { op: "getChildren", path, watch: false },
        bytes,
      };
      const trace = steps.map((kind, i): StepTrace => {
        const step: Step = kind === "restart" ? { kind, signal: "SIGKILL" } : { kind: "drop", conn: 1 };
        return {
          step,
          byConn: new Map(i === steps.length - 1 ? [[1, [received]]] : []),
          startMs: 0,
          endMs: 1,
        };
      });
      return normalizeTrace(trace, "/base", wasRestarted).at(-1)?.get(1)?.join() ?? "";
    };
    const isComparedAsSet = (path: string, wasRestarted: boolean, ...steps: Step["kind"][]): boolean =>
      formatChildren(path, wasRestarted, steps, "b", "a") ===
      formatChildren(path, wasRestarted, steps, "a", "b");
    expect(isComparedAsSet("$R", false, "drop")).to.equal(false);
    expect(isComparedAsSet("$R", true, "drop")).to.equal(false);
    expect(isComparedAsSet("/", true, "drop")).to.equal(true);
    expect(isComparedAsSet("$R", false, "restart", "drop")).to.equal(true);
  });

  it("shrinks a failing sequence to the operations that reproduce the difference", async () => {
    const buildDeleteRequest = (path: string): Request => ({ op: "delete", path, version: -1 });
    const multi: Request = {
      op: "multi",
      ops: [{ op: "delete", path: "/needed", version: -1 }, { op: "whoAmI" }],
    };
    const buildSendStep = (...requests: Request[]): Step => ({ kind: "send", conn: 1, requests });
    const steps = [
      buildSendStep(existsRequest),
      buildSendStep(existsRequest, multi, existsRequest),
      { kind: "pause", ms: 1 } as const,
      buildSendStep(buildDeleteRequest("/x")),
    ];
    const hasDifference = (candidateSteps: readonly Step[]): Promise<boolean> =>
      Promise.resolve(JSON.stringify(candidateSteps).includes("/needed"));
    const minimalSteps = await shrink(steps, hasDifference, Infinity);
    expect(minimalSteps).to.deep.equal([
      buildSendStep({ op: "multi", ops: [{ op: "delete", path: "/needed", version: -1 }] }),
    ]);
  });

  it("excludes a write pipelined after a request that creates a quota on its path", () => {
    const buildCreateRequest = (path: string): Request => ({
      op: "create",
      path,
      data: "",
      acl: null,
      flags: 0,
    });
    const limitsRequest = buildCreateRequest("/zookeeper/quota$R/zookeeper_limits");
    expect(findExclusion(buildCreateRequest("$R/a"), [limitsRequest])).to.equal(
      "requests below a quota in one write",
    );
    expect(findExclusion(buildCreateRequest("/zookeeper/quota$R/zookeeper_stats"), [limitsRequest])).to.equal(
      null,
    );
    expect(findExclusion(buildCreateRequest("$R/a"), [buildCreateRequest("$R/b")])).to.equal(null);
  });

  it("excludes the creation of a quota znode with null data", () => {
    const findCreateExclusion = (path: string, data: string | null): unknown =>
      findExclusion({ op: "create", path, data, acl: null, flags: 0 }, []);
    expect(findCreateExclusion("/zookeeper/quota$R/zookeeper_stats", null)).to.equal(
      "quota znode without data",
    );
    expect(findCreateExclusion("/zookeeper/quota$R/zookeeper_stats", "x")).to.equal(null);
    expect(findCreateExclusion("$R/zookeeper_limits", null)).to.equal(null);
  });

  it("tolerates a digest warning only if a known ZooKeeper bug explains it", () => {
    const warnings = [
      "apache reports: WARN Message:Digests are not matching. Value is Zxid. Value:8023",
      'zabra reports: {"level":"warn","zxid":"0x1f57","msg":"tree digest differs from the one on disk"}',
    ];
    const files = ["log.1f59", "snapshot.1f3d", "snapshot.1f57"];
    const findToleranceReason = (
      owner: string,
      warningLines: (string | null)[],
      fileNames: string[],
      errorZxids: bigint[] = [],
    ): unknown => findDigestExclusion(owner, warningLines, fileNames, new Set(errorZxids));
    expect(findToleranceReason("apache", warnings, files)).to.equal("digest of a fuzzy snapshot");
    expect(findToleranceReason("zabra", warnings, files)).to.equal(null);
    expect(findToleranceReason("apache", [warnings[0], null], files)).to.equal(null);
    expect(findToleranceReason("apache", warnings, ["snapshot.1f58"])).to.equal(null);
    expect(findToleranceReason("apache", warnings, [], [8023n])).to.equal(
      "digest of a multi that breaks off",
    );
    expect(findToleranceReason("apache", warnings, [], [8024n])).to.equal(null);
    expect(findToleranceReason("zabra", warnings, [], [8023n])).to.equal(null);
  });
});
