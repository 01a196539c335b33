import { expect } from "chai";
import { GssapiClient } from "../../../../../src/core/auth/sasl/gssapiClient.ts";
import { GssapiServer } from "../../../../../src/core/auth/sasl/gssapiServer.ts";
import type { GssMove, GssResult } from "../../../../../src/core/auth/sasl/gssStep.ts";

const bytes = (...values: number[]): Uint8Array => new Uint8Array(values);
const empty = bytes();
const made = (token: Uint8Array, peer: string | null = null): GssResult => ({ ok: true, bytes: token, peer });
const server = (): GssapiServer =>
  new GssapiServer((principal, requested) => ({ user: `${principal}=${requested}` }));

/**
 * Runs the GSSAPI calls for either side against a fake Kerberos. The fake signs a message by prepending the
 * byte 9, and identifies both peers within two tokens.
 */
function carryOut(move: GssMove, go: (result: GssResult) => GssMove, isMutual: boolean): GssMove {
  if (move.kind !== "call") return move;
  const { call, bytes: token } = move.step;
  const result = {
    initiate: made(token.length === 0 ? bytes(1) : empty, token.length === 0 && isMutual ? null : "zk@R"),
    accept: made(isMutual ? bytes(2) : empty, "bob@R"),
    wrap: made(bytes(9, ...token)),
    unwrap: made(token.subarray(1)),
  }[call];
  return carryOut(go(result), go, isMutual);
}

describe("SASL GSSAPI authentication", () => {
  for (const isMutual of [true, false]) {
    it(`completes on both sides ${isMutual ? "with" : "without"} mutual authentication`, () => {
      const client = new GssapiClient("bob@R");
      const other = server();
      let user: string | null = null;
      let token = empty;
      for (let round = 0; user === null && round < 5; round++) {
        const asked = carryOut(client.take(token), (result) => client.done(result), isMutual);
        if (asked.kind !== "answer") throw new Error(JSON.stringify(asked));
        const sent = asked.token ?? empty;
        const answered = carryOut(other.take(sent), (result) => other.done(result), isMutual);
        if (answered.kind !== "answer") throw new Error(JSON.stringify(answered));
        ({ user } = answered);
        token = answered.token ?? empty;
      }
      expect(user).to.equal("bob@R=bob@R");
    });
  }

  function offered(): GssapiServer {
    const exchange = server();
    exchange.take(bytes(1));
    exchange.done(made(empty, "bob@R"));
    exchange.done(made(bytes(9)));
    exchange.take(bytes(9));
    return exchange;
  }

  for (const [name, token] of [
    ["DIGEST-MD5", empty],
    ["PLAIN", Buffer.from("\0bob\0secret")],
  ] as const)
    it(`reports the mechanism mismatch if a client uses ${name}`, () => {
      const move = server().take(token);
      expect(move)
        .to.have.property("reason")
        .that.matches(new RegExp(`password \\(${name}\\)`));
    });

  it("offers no security layer and a maximum buffer size of 0", () => {
    const exchange = server();
    exchange.take(bytes(1));
    expect(exchange.done(made(empty, "bob@R"))).to.deep.equal({
      kind: "call",
      step: { call: "wrap", bytes: bytes(1, 0, 0, 0) },
    });
  });

  it("passes a requested authorization ID to the name mapping rules", () => {
    expect(offered().done(made(bytes(1, 0, 0, 0, 0x61)))).to.deep.equal({
      kind: "answer",
      token: null,
      user: "bob@R=a",
    });
  });

  for (const [name, choice] of [
    ["wants its requests signed", bytes(2, 1, 0, 0)],
    ["chooses in too few bytes", bytes(1)],
  ] as const)
    it(`fails if the client ${name}`, () =>
      expect(offered().done(made(choice)))
        .to.have.property("reason")
        .that.matches(/security layer/));

  it("fails if a token arrives too early or too late", () => {
    const early = server();
    early.take(bytes(1));
    early.done(made(bytes(2), "bob@R"));
    expect(early.take(bytes(3)).kind).to.equal("failure");
    const late = offered();
    late.done(made(bytes(1, 0, 0, 0)));
    expect(late.take(bytes(3)).kind).to.equal("failure");
  });

  it("fails if the server requires a security layer", () => {
    const client = new GssapiClient("bob@R");
    client.take(empty);
    client.done(made(bytes(1), "zk@R"));
    client.take(bytes(9));
    expect(client.done(made(bytes(6, 1, 0, 0))).kind).to.equal("failure");
  });
});
