import { expect } from "chai";
import { healthReasons } from "../../src/core/stats/healthReasons.ts";
import { QuietEnsemble, tickTimeMs } from "./ensemble/quietEnsemble.ts";
import type { SimulatedProcess } from "./ensemble/simulatedProcess.ts";

/** Returns the reason codes for why a server is not ready, or an empty string if it is ready. */
function reasonsOf(process: SimulatedProcess): string {
  let codes = "";
  // Run inside `input`, which updates the process's clock.
  process.input(() => {
    const { core, peer } = process;
    const why = healthReasons({
      life: peer === null ? "starting" : "serving",
      tickTimeMs,
      loading: null,
      contact: peer?.contact() ?? null,
      uncommittedMs: core?.uncommittedMs ?? 0,
      syncingMs: 0,
      memory: "enough",
      isReadOnly: false,
      servesClients: true,
      expiredFor: [],
    });
    codes = why.map(({ code }) => code).join();
  });
  return codes;
}

/** Returns the reason codes for each server. */
function reasonsIn({ processes }: QuietEnsemble): Record<string, string> {
  return Object.fromEntries([...processes].map(([sid, process]) => [sid, reasonsOf(process)]));
}

describe("readiness in an ensemble", () => {
  it("is lost within two ticks on a partitioned leader, before it steps down", async () => {
    const ensemble = new QuietEnsemble(1);
    while (Object.values(reasonsIn(ensemble)).includes("starting")) await ensemble.pass(1);
    expect(reasonsIn(ensemble)).to.deep.equal({ 1: "no_leader", 2: "no_leader", 3: "no_leader" });
    await ensemble.pass(5000);
    const leader = ensemble.leader?.sid ?? 0n;
    const ready = { 1: "", 2: "", 3: "" };
    for (let i = 0; i < 40; i++) {
      expect(reasonsIn(ensemble)).to.deep.equal(ready);
      await ensemble.pass(tickTimeMs / 8);
    }

    ensemble.isolate(leader);
    await ensemble.pass(2 * tickTimeMs);
    expect(ensemble.leader?.sid).to.equal(leader);
    const alone = {
      1: "leader_silent",
      2: "leader_silent",
      3: "leader_silent",
      [String(leader)]: "no_quorum",
    };
    expect(reasonsIn(ensemble)).to.deep.equal(alone);

    ensemble.network.healAll();
    await ensemble.pass(10_000);
    expect(reasonsIn(ensemble)).to.deep.equal(ready);
  });
});
