import { expect } from "chai";
import type { OperationsSource } from "../../../../src/server/http/operationsSource.ts";
import { serverPicture } from "../../../../src/server/console/serverPicture.ts";

/** Fakes a server that has opened its HTTP port but has not loaded its data yet. */
function starting(): OperationsSource {
  const machines = { core: null, peer: null, metrics: null };
  const clock = { wallMs: 1_700_000_000_000, enter: () => undefined };
  const config = { ensemble: null, network: { clientAddress: null }, sessions: { tickTimeMs: 2000 } };
  const context = { clock, config, machines, life: { state: "starting" } };
  const health = {
    context,
    clients: { address: { port: 2181, securePort: -1 } },
    disk: { syncingMs: 0 },
    memory: { state: { level: "enough" } },
    certificateEnds: () => ({ clients: Infinity, "other servers": Infinity }),
    loading: () => ({ nodes: 5, expectedNodes: 0, transactions: null }),
  };
  return { ...context, view: () => null, health: () => health } as unknown as OperationsSource;
}

describe("the server status shown in the console", () => {
  it("reports that data is loading and omits the last transaction until it is loaded", () => {
    const picture = serverPicture(starting(), "1.0.0");
    expect(picture.concerns).to.deep.equal(["loading data: 5 znodes of the snapshot so far"]);
    expect(picture.members[0].isStalled).to.equal(true);
    expect(picture).not.to.have.any.keys("zxid", "epoch");
    expect(picture.members[0]).not.to.have.any.keys("zxid", "epoch");
  });
});
