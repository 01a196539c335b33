import { expect } from "chai";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { openAcl } from "../../../support/coreClient.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";

describe("deleteContainer sent by a client", () => {
  const bodyOf = (path: string): Uint8Array => {
    const writer = new JuteWriter(64);
    writer.writeString(path);
    return writer.copy();
  };

  for (const [what, body] of [
    ["of a container", bodyOf("/box")],
    ["of nothing", bodyOf("/none")],
    ["that cannot be read", new Uint8Array(0)],
  ] as const) {
    it(`${what} closes the connection and has no other effect`, () => {
      const harness = new CoreHarness();
      const client = harness.session();
      client.ok(OpCode.createContainer, { path: "/box", data: null, acl: openAcl, flags: 4 });
      const logged = harness.log.length;
      client.sendRaw(OpCode.deleteContainer, body);
      client.sendRaw(OpCode.deleteContainer, body);
      harness.settle();
      expect([client.closed, client.received, harness.log.length]).to.deep.equal([true, [], logged]);

      const again = harness.accept();
      again.connect({ sessionId: client.sessionId, passwd: client.passwd });
      expect(again.connected().sessionId, "the session lives on").to.equal(client.sessionId);
      expect(again.call(OpCode.exists, { path: "/box", watch: false }).err).to.equal(0);
    });
  }

  it("is logged with the session ID, subject to a ten-second rate limit", () => {
    const harness = new CoreHarness();
    const sessions = Array.from({ length: 3 }, () => {
      const client = harness.session();
      client.sendRaw(OpCode.deleteContainer, bodyOf("/"));
      return formatHex(client.sessionId);
    });
    const lines = harness.takeEffects().flatMap((one) => (one.tag === "report" ? [one] : []));
    expect(lines).to.have.length(1);
    expect(lines[0].level).to.equal("warn");
    expect(lines[0].message).to.match(/^session 0x[0-9a-f]+ has sent deleteContainer/);
    expect(lines[0].message).to.include(sessions[0]);
  });
});
