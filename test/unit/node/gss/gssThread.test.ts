import { expect } from "chai";
import { errorText } from "../../../../src/core/thrown.ts";
import { GssLogins } from "../../../../src/node/gss/gssLogins.ts";
import { GssThread, waitingCallsMax, type GssOutcome } from "../../../../src/node/gss/gssThread.ts";
import { withPlatform } from "../../../support/platform.ts";

describe("the GSSAPI worker thread", () => {
  it("fails a queued call whose client has disconnected, so that the server can release the client", async () => {
    const thread = new GssThread({});
    // This call fails if Kerberos is not installed. Either way, it is first in the queue.
    const first = thread.ask({ call: "release", login: 1 });
    const outcome = await new Promise<GssOutcome>((resolve) =>
      thread.run({ call: "release", login: 2 }, resolve, () => false),
    );
    expect(outcome).to.deep.equal({ ok: false, reason: "the other end has left" });
    await first;
    thread.close();
  });

  it("fails at startup on a platform other than Linux", async () => {
    const login = {
      principal: "zookeeper/zk1",
      usesKeyTab: true,
      keyTab: "zabra.keytab",
      usesTicketCache: false,
      ticketCache: null,
    };
    const error = await withPlatform("darwin", () => GssLogins.open("accept", login, {})).catch(errorText);
    expect(error).to.include("Kerberos is supported only on Linux, with the MIT Kerberos library");
  });

  it("rejects calls when the queue is full, but still releases finished logins", async () => {
    const thread = new GssThread({});
    for (let i = 0; i <= waitingCallsMax; i++)
      thread.run(
        { call: "defaultRealm" },
        () => undefined,
        () => i === 0,
      );
    const [refused, released] = await Promise.all([
      thread.ask({ call: "defaultRealm" }),
      thread.ask({ call: "release", login: 1 }),
    ]);
    expect(refused).to.have.property("reason", "20000 logins wait already");
    expect(JSON.stringify(released)).not.to.contain("wait already");
    thread.close();
  });
});
