import { expect } from "chai";
import type { Measurement } from "../../../compat/faults/matrix/availability/runs.ts";
import { listFailedMetrics } from "../../../compat/faults/matrix/availability/verdict.ts";

function createMeasurement(overrides: Partial<Measurement> = {}): Measurement {
  return {
    evidence: "",
    lostSessions: [],
    disconnectedClients: [],
    outages: { writeMs: 0, readMs: 0, clients: [{ name: "kazoo-30s-writing-leader", ms: 0 }] },
    operatorSteps: [],
    electionCount: 0,
    directories: [],
    ...overrides,
  };
}

function createDisconnects(count: number, timeoutSeconds = 30): Measurement {
  const createName = (_: unknown, i: number): string => `java${i}-${timeoutSeconds}s-writing-leader`;
  return createMeasurement({ disconnectedClients: Array.from({ length: count }, createName) });
}

describe("the verdict of the availability comparison", () => {
  const shortFault = { name: "pause", durationMs: 5000 };
  const longFault = { name: "pause", durationMs: 8000 };
  const unaffected = createMeasurement();

  it("allows two more disconnected clients than ZooKeeper has, but not three", () => {
    expect(listFailedMetrics(shortFault, createDisconnects(20), createDisconnects(18))).to.deep.equal([]);
    expect(listFailedMetrics(shortFault, createDisconnects(21), createDisconnects(18))).to.deep.equal([
      "disconnects of 30 s sessions",
    ]);
  });

  it("judges the disconnects of shorter sessions only under a stall", () => {
    expect(
      listFailedMetrics({ ...longFault, name: "bulkLoad" }, createDisconnects(3, 4), unaffected),
    ).to.deep.equal(["disconnects of 4 s sessions"]);
    expect(listFailedMetrics(shortFault, createDisconnects(9, 10), unaffected)).to.deep.equal([]);
  });

  it("does not judge disconnects under a longer fault", () => {
    expect(listFailedMetrics(longFault, createDisconnects(9), unaffected)).to.deep.equal([]);
  });

  it("judges lost sessions under a longer fault", () => {
    const zabra = createMeasurement({ lostSessions: ["kazoo-4s-idle-leader", "kazoo-6s-idle-leader"] });
    expect(listFailedMetrics(longFault, zabra, unaffected)).to.deep.equal(["lost sessions", "lost by kazoo"]);
  });

  it("limits the exemption for a CPU limit of 100m to Curator's short sessions and twice the outage", () => {
    const createRun = (writeMs: number, client: string): Measurement =>
      createMeasurement({
        outages: { ...unaffected.outages, writeMs },
        lostSessions: [`${client}-idle-leader`, `${client}-reading-leader`],
      });
    const judge = (name: string, zabra: Measurement): string[] =>
      listFailedMetrics({ ...longFault, name }, zabra, { ...createRun(5000, ""), lostSessions: [] });
    const allMetrics = ["lost sessions", "lost by Curator on the leader", "write outage"];
    expect(judge("largeMulti100m", createRun(11_000, "curator-6s"))).to.deep.equal([]);
    expect(judge("largeMulti100m", createRun(11_001, "curator-10s"))).to.deep.equal(allMetrics);
    expect(judge("largeMulti500m", createRun(11_000, "curator-6s"))).to.deep.equal(allMetrics);
  });

  it("fails only for more elections than both the fault's limit and ZooKeeper's count", () => {
    const fault = { ...longFault, maxElections: 3 };
    const [three, four] = [3, 4].map((electionCount) => createMeasurement({ electionCount }));
    expect(listFailedMetrics(fault, four, unaffected)).to.deep.equal(["elections"]);
    expect(listFailedMetrics(fault, three, unaffected)).to.deep.equal([]);
    expect(listFailedMetrics(fault, four, four)).to.deep.equal([]);
    expect(listFailedMetrics(longFault, four, unaffected)).to.deep.equal([]);
  });
});
