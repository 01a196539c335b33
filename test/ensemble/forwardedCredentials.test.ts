import { expect } from "chai";
import { ErrorCode } from "../../protocol/errorCodes.ts";
import { encodeAcl, RawClient, requests } from "../harness/rawClient.ts";
import { TestEnsemble } from "./testEnsemble.ts";

describe("writes that a follower forwards", function () {
  this.timeout(60_000);

  // Requests of equal size put their identities at the same offset in the leader's read buffer.
  it("are each checked against their own client's credentials", async () => {
    const ensemble = await TestEnsemble.create(3);
    const clients: RawClient[] = [];
    try {
      await ensemble.start();
      const [follower] = await ensemble.getFollowers();
      for (const credentials of ["alice:secret", "bobby:secret"]) {
        clients.push(await RawClient.openSession(follower.port));
        await clients[clients.length - 1].addAuth("digest", credentials);
      }
      await clients[0].execute(requests.create("/private", "", 0, encodeAcl([31, "auth", ""])));
      for (let round = 0; round < 10; round++) {
        const errors = [];
        for (const client of clients) errors.push((await client.call(requests.setData("/private", "x"))).err);
        expect(errors).to.deep.equal([0, ErrorCode.NOAUTH]);
      }
    } finally {
      for (const client of clients) client.close();
      await ensemble.close();
    }
  });
});
