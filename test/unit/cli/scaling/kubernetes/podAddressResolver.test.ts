import { expect } from "chai";
import { PodRegistry, type PodSource } from "../../../../../src/cli/scaling/kubernetes/podRegistry.ts";
import { parseQuorumServer } from "../../../../../src/core/zab/quorum/quorumServer.ts";

const getHostName = (ordinal: number | bigint): string => `zk-${ordinal}.zk-members.prod.svc.cluster.local`;

function createRegistry(getPodAddresses: PodSource["getPodAddresses"]): PodRegistry {
  return new PodRegistry({ getReplicas: async () => 2, getPodAddresses }, (sid) =>
    parseQuorumServer(sid, `${getHostName(sid - 1n)}:2888:3888`),
  );
}

describe("PodRegistry", () => {
  it("lists a host for each replica", async () => {
    expect(await createRegistry(async () => []).listHosts()).to.deep.equal([getHostName(0), getHostName(1)]);
  });

  it("resolves only the hosts of its own StatefulSet", async () => {
    const registry = createRegistry(async (sid) => [`10.0.0.${sid}`]);
    expect(await registry.resolve(getHostName(4))).to.deep.equal(["10.0.0.5"]);
    expect(await registry.resolve(getHostName(4).replace("prod", "staging"))).to.deep.equal([]);
    expect(await registry.resolve("example.com")).to.deep.equal([]);
  });

  it("does not query the API server again after a 403 response", async () => {
    let queryCount = 0;
    const registry = createRegistry(() => Promise.reject(new Error(`403, query ${++queryCount}`)));
    expect(await registry.resolve(getHostName(0))).to.deep.equal([]);
    expect(await registry.resolve(getHostName(0))).to.deep.equal([]);
    expect(queryCount).to.equal(1);
  });

  it("resumes using the API server after a query times out", async () => {
    const registry = createRegistry((sid) =>
      sid === 1n ? new Promise(() => undefined) : Promise.resolve([`10.0.0.${sid}`]),
    );
    expect(await registry.resolve(getHostName(0))).to.deep.equal([]);
    expect(await registry.resolve(getHostName(1))).to.deep.equal([]);
    expect(await registry.resolve(getHostName(1))).to.deep.equal(["10.0.0.2"]);
  });
});
