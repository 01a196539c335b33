import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { openAcl, type CoreClient } from "../../../support/coreClient.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";

describe("an authentication attempt that cannot succeed", () => {
  function lines(harness: CoreHarness): string[] {
    return harness.takeEffects().flatMap((one) => (one.tag === "report" ? [one.message] : []));
  }

  function tryTo(harness: CoreHarness, scheme: string): void {
    const body = { type: 0, scheme, auth: new Uint8Array(1) };
    expect(harness.session().call(OpCode.auth, body).err).to.equal(ErrorCode.AUTHFAILED);
  }

  it("is logged with the relevant setting, at most once per address every ten seconds", () => {
    const harness = new CoreHarness();
    for (let i = 0; i < 3; i++) tryTo(harness, "kerberos");
    const [line, ...more] = lines(harness);
    expect(line).to.match(
      /^authentication by scheme kerberos failed: there is no such scheme here; .*authProvider\.N/,
    );
    expect(more).to.deep.equal([]);
    harness.advance(10_000);
    tryTo(harness, "kerberos");
    expect(lines(harness).filter((text) => text.startsWith("authentication"))).to.have.length(1);
  });

  it("is also logged if no SASL users are configured, although the client stays connected", () => {
    const harness = new CoreHarness();
    const client = harness.session();
    expect(client.call(OpCode.sasl, { token: new Uint8Array(0) }).err).to.equal(ErrorCode.OK);
    expect(client.closed).to.equal(false);
    expect(lines(harness).join()).to.match(
      /^SASL: no user is known here.*java\.security\.auth\.login\.config/,
    );
  });
});

describe("attempts to guess the super user's password", () => {
  const auth = { superDigest: "super:D/InIHSb7yEEbrWz8b9l71RjZJU=" };
  const add = (client: CoreClient, text: string): number =>
    client.send(OpCode.auth, { type: 0, scheme: "digest", auth: new TextEncoder().encode(text) });

  it("get the same reply as any other user and are logged once per address every ten seconds", () => {
    const harness = new CoreHarness({ auth });
    const client = harness.session();
    harness.takeEffects();
    for (let i = 0; i < 3; i++) {
      const xid = add(client, `super:guess${i}`);
      expect(client.takeReply(xid).err).to.equal(ErrorCode.OK);
    }
    const lines = harness.takeEffects().flatMap((one) => (one.tag === "report" ? [one.message] : []));
    expect(lines).to.deep.equal(["the super user is named with a wrong password, which may be a guess"]);
    add(client, "bob:any");
    add(harness.session(), "super:test");
    expect(harness.takeEffects().filter(({ tag }) => tag === "report" || tag === "pause")).to.deep.equal([]);
  });

  it("are throttled to one reply per second after the third, on that connection only", () => {
    const harness = new CoreHarness({ auth });
    const [guesser, other] = [harness.session(), harness.session()];
    for (let i = 0; i < 10; i++) add(guesser, `super:guess${i}`);
    const answered = (): number => guesser.received.length;
    expect(answered()).to.equal(4);
    expect(harness.server.nextDueMs).to.equal(harness.clock.monotonicMs + 1000);
    expect(other.call(OpCode.exists, { path: "/", watch: false }).err).to.equal(ErrorCode.OK);
    harness.advance(999);
    expect(answered()).to.equal(4);
    harness.advance(1);
    expect(answered()).to.equal(5);
    harness.advance(1000);
    expect(answered()).to.equal(6);
  });

  it("are still throttled when the connection's earlier writes complete", () => {
    const harness = new CoreHarness({ auth });
    const client = harness.session();
    client.send(OpCode.create, { path: "/a", data: null, acl: openAcl, flags: 0 });
    for (let i = 0; i < 5; i++) add(client, `super:guess${i}`);
    harness.settle();
    expect(client.received).to.have.length(5);
    harness.advance(1000);
    expect(client.received).to.have.length(6);
  });
});
