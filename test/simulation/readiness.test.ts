import { expect } from "chai";
import { getHealthReasons } from "../../src/core/metrics/healthChecks.ts";
import { IdleEnsemble, tickTimeMs } from "./ensemble/idleEnsemble.ts";
import type { SimulatedProcess } from "./ensemble/simulatedProcess.ts";

/** Returns the comma-separated codes that explain why a server is not ready, or "" if the server is ready. */
function getReasonCodes(process: SimulatedProcess): string {
  let codes = "";
  // Run inside `handleInput`, which updates the process's clock.
  process.handleInput(() => {
    const { core, peer } = process;
    const reasons = getHealthReasons({
      lifecycleState: peer === null ? "starting" : "serving",
      tickTimeMs,
      loadProgress: null,
      connectivity: peer?.getConnectivity() ?? null,
      uncommittedMs: core?.uncommittedMs ?? 0,
      pendingFsyncMs: 0,
      memoryLevel: "enough",
      isReadOnly: false,
      isServingClients: true,
      expiredCertificates: [],
    });
    codes = reasons.map(({ code }) => code).join();
  });
  return codes;
}

/** Returns the not-ready reason codes of all servers, keyed by server ID. */
function getReasonCodesByServer({ processes }: IdleEnsemble): Record<string, string> {
  return Object.fromEntries([...processes].map(([sid, process]) => [sid, getReasonCodes(process)]));
}

describe("getHealthReasons in an ensemble", () => {
  it("reports no_quorum on a partitioned leader within two ticks", async () => {
    const ensemble = new IdleEnsemble(1, { leaderTimeoutMs: 0 });
    while (Object.values(getReasonCodesByServer(ensemble)).includes("starting")) await ensemble.advance(1);
    expect(getReasonCodesByServer(ensemble)).to.deep.equal({
      1: "no_leader",
      2: "no_leader",
      3: "no_leader",
    });
    await ensemble.advance(5000);
    const leaderSid = ensemble.leader?.sid ?? 0n;
    const allReady = { 1: "", 2: "", 3: "" };
    for (let i = 0; i < 40; i++) {
      expect(getReasonCodesByServer(ensemble)).to.deep.equal(allReady);
      await ensemble.advance(tickTimeMs / 8);
    }

    ensemble.isolate(leaderSid);
    await ensemble.advance(2 * tickTimeMs);
    expect(ensemble.leader?.sid).to.equal(leaderSid);
    const partitionedReasons = {
      1: "leader_silent",
      2: "leader_silent",
      3: "leader_silent",
      [String(leaderSid)]: "no_quorum",
    };
    expect(getReasonCodesByServer(ensemble)).to.deep.equal(partitionedReasons);

    ensemble.network.healAll();
    await ensemble.advance(10_000);
    expect(getReasonCodesByServer(ensemble)).to.deep.equal(allReady);
  });
});
