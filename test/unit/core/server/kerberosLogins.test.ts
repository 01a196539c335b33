import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { GssResult } from "../../../../src/core/auth/sasl/gssStep.ts";
import { AuthToLocal } from "../../../../src/core/auth/sasl/authToLocal.ts";
import type { CoreClient } from "../../../support/coreClient.ts";
import { CoreHarness, type Effect } from "../../../support/coreHarness.ts";

const kerberos = new AuthToLocal({
  authToLocal: "DEFAULT",
  defaultRealm: "R",
  removesHost: false,
  removesRealm: false,
});
const empty = new Uint8Array(0);
const bytes = (...values: number[]): Uint8Array => new Uint8Array(values);

function start(): { harness: CoreHarness; client: CoreClient } {
  const harness = new CoreHarness({ kerberos });
  const client = harness.session();
  harness.takeEffects();
  return { harness, client };
}

function calls(harness: CoreHarness): string[] {
  return harness
    .takeEffects()
    .flatMap((one: Effect) =>
      one.tag === "login" ? [`${one.call} ${Buffer.from(one.bytes).toString("hex")}`] : [],
    );
}

function finish(harness: CoreHarness, client: CoreClient, result: GssResult): void {
  harness.server.loginStep(client.connection, result);
  harness.settle();
}

const known = (token: Uint8Array): GssResult => ({ ok: true, bytes: token, peer: "bob/h@R" });
const made = (token: Uint8Array): GssResult => ({ ok: true, bytes: token, peer: null });

/** Completes the security layer negotiation that follows once Kerberos has authenticated the client. */
function choose(harness: CoreHarness, client: CoreClient): void {
  finish(harness, client, made(bytes(7)));
  client.send(OpCode.sasl, { token: bytes(8) });
  expect(calls(harness)).to.deep.equal(["wrap 01000000", "unwrap 08"]);
  finish(harness, client, made(bytes(1, 1, 0, 0)));
}

describe("a client that authenticates with Kerberos", () => {
  it("receives a reply for each GSSAPI call and gains its identity at the end", () => {
    const { harness, client } = start();
    const first = client.send(OpCode.sasl, { token: bytes(1) });
    expect(calls(harness)).to.deep.equal(["accept 01"]);
    expect(client.received).to.deep.equal([]);
    finish(harness, client, known(bytes(2)));
    expect(client.takeReply(first)).to.deep.include({ err: 0, zxid: 0n, body: { token: bytes(2) } });
    client.send(OpCode.sasl, { token: empty });
    choose(harness, client);
    expect(client.connection.authIds).to.deep.include({ scheme: "sasl", id: "bob/h@R" });
  });

  it("needs no further token if it did not request mutual authentication", () => {
    const { harness, client } = start();
    client.send(OpCode.sasl, { token: bytes(1) });
    expect(calls(harness)).to.deep.equal(["accept 01"]);
    finish(harness, client, known(empty));
    choose(harness, client);
    expect(client.connection.authIds).to.deep.include({ scheme: "sasl", id: "bob/h@R" });
  });

  it("cannot assume another identity if it is from a different realm", () => {
    const { harness, client } = start();
    client.send(OpCode.sasl, { token: bytes(1) });
    finish(harness, client, { ok: true, bytes: empty, peer: "eve@ELSEWHERE" });
    finish(harness, client, made(bytes(7)));
    client.send(OpCode.sasl, { token: bytes(8) });
    finish(harness, client, made(Buffer.from("\x01\x01\0\0admin@R")));
    const ids = client.connection.authIds.filter(({ scheme }) => scheme === "sasl");
    expect(ids).to.deep.equal([{ scheme: "sasl", id: "eve@ELSEWHERE" }]);
  });

  it("has its later requests held during a GSSAPI call while other clients are served", () => {
    const { harness, client } = start();
    const other = harness.session();
    const read = { path: "/", watch: false };
    client.send(OpCode.sasl, { token: bytes(1) });
    const xid = client.send(OpCode.exists, read);
    expect(other.call(OpCode.exists, read).err).to.equal(0);
    expect(client.received).to.deep.equal([]);
    finish(harness, client, known(bytes(2)));
    expect(client.takeReply(xid).err).to.equal(0);
  });

  it("gets AUTHFAILED and is disconnected if a GSSAPI call fails, and the cause is logged", () => {
    const { harness, client } = start();
    const xid = client.send(OpCode.sasl, { token: bytes(1) });
    finish(harness, client, { ok: false, reason: "Clock skew too great" });
    expect(client.takeReply(xid)).to.deep.include({ err: ErrorCode.AUTHFAILED });
    expect(client.closed).to.equal(true);
    const reports = harness.takeEffects().flatMap((one) => (one.tag === "report" ? [one.message] : []));
    expect(reports).to.deep.equal(["SASL: Clock skew too great"]);
  });

  it("can disconnect while a GSSAPI call is in progress", () => {
    const { harness, client } = start();
    client.send(OpCode.sasl, { token: bytes(1) });
    client.disconnect();
    finish(harness, client, known(empty));
    expect(calls(harness)).to.deep.equal(["accept 01"]);
  });
});
