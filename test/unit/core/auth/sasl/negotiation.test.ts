import { expect } from "chai";
import { computeDigestResponse, type DigestMd5Server } from "../../../../../src/core/auth/sasl/digestMd5.ts";
import {
  getEffectivePasswords,
  SaslNegotiation,
  type SaslDecision,
  type SaslOptions,
} from "../../../../../src/core/auth/sasl/negotiation.ts";
import { nodeHashFunctions } from "../testHashFunctions.ts";

const passwords = new Map([
  ["bob", "bobsecret"],
  ["b\u00e4r", "p\u00e4ss"],
  ["\u4e2d", "\u6587"],
  ["a@b@c", "x"],
  ["eve@REALM", "x"],
  ["", "x"],
]);
const emptyToken = new Uint8Array(0);

function createNegotiation(options: Partial<SaslOptions> = {}): SaslNegotiation {
  return new SaslNegotiation({
    passwords,
    superUsers: [],
    allowFailedClients: false,
    isRequired: false,
    hashFunctions: nodeHashFunctions,
    nextNonce: () => "N",
    ...options,
  });
}

function startExchange(negotiation: SaslNegotiation): DigestMd5Server {
  const { state } = negotiation.handleToken(null, emptyToken);
  if (state === null) throw new Error("the SASL exchange did not start");
  return state;
}

/** Builds a valid DIGEST-MD5 response and applies `transform` to its text. */
function createResponse(
  user: string,
  transform: (text: string) => string = (text) => text,
  authzid?: string,
): Uint8Array {
  const input = {
    user,
    realm: "zk-sasl-md5",
    password: passwords.get(user) ?? "other",
    nonce: Buffer.from("N"),
    cnonce: Buffer.from("C"),
    digestUri: "zookeeper/zk-sasl-md5",
    authzid: authzid === undefined ? null : Buffer.from(authzid),
  };
  const hash = computeDigestResponse(nodeHashFunctions, "AUTHENTICATE", input);
  const text =
    `charset=utf-8,username="${user}",realm="zk-sasl-md5",nonce="N",nc=00000001,cnonce="C",` +
    `digest-uri="zookeeper/zk-sasl-md5",maxbuf=65536,response=${hash},qop=auth`;
  return Buffer.from(transform(text));
}

function toOutcome({ err, token, shouldClose, isSilent }: SaslDecision): unknown {
  return {
    err,
    token: token === null ? null : Buffer.from(token).toString().slice(0, 8),
    close: shouldClose,
    silent: isSilent,
  };
}
const acceptedOutcome = { err: 0, token: "rspauth=", close: false, silent: false };
const failedOutcome = { err: -115, token: null, close: true, silent: false };
const droppedOutcome = { err: 0, token: null, close: true, silent: true };
const ignoredOutcome = { err: 0, token: null, close: false, silent: false };

describe("SaslNegotiation", () => {
  it("responds to any initial token of up to 4096 bytes with a challenge", () => {
    for (const token of [emptyToken, Buffer.from("garbage"), new Uint8Array(4096)]) {
      const decision = createNegotiation().handleToken(null, token);
      expect(Buffer.from(decision.token ?? emptyToken).toString()).to.equal(
        'realm="zk-sasl-md5",nonce="N",charset=utf-8,algorithm=md5-sess',
      );
      expect(decision.state).to.not.equal(null);
    }
    expect(toOutcome(createNegotiation().handleToken(null, new Uint8Array(4097)))).to.deep.equal(
      failedOutcome,
    );
  });

  it("reports that Kerberos is not configured if a client sends a Kerberos token", () => {
    for (const size of [100, 10_000])
      expect(createNegotiation().handleToken(null, Buffer.alloc(size, 0x60)).reason).to.match(
        /tried to authenticate with Kerberos.*DigestLoginModule/,
      );
    const noUsersDecision = createNegotiation({ passwords: null }).handleToken(null, Buffer.of(0x60, 0));
    expect(noUsersDecision.reason).to.match(/with Kerberos, which is not configured/);
  });

  it("ignores non-null tokens if no users are configured", () => {
    expect(createNegotiation({ passwords: null }).handleToken(null, emptyToken).reason).to.match(
      /no users are configured.*sasl\.user/,
    );
    expect(toOutcome(createNegotiation().handleToken(null, null))).to.deep.equal(droppedOutcome);
    expect(toOutcome(createNegotiation({ passwords: null }).handleToken(null, null))).to.deep.equal(
      droppedOutcome,
    );
    expect(
      toOutcome(createNegotiation({ passwords: null }).handleToken(null, Buffer.from("x"))),
    ).to.deep.equal(ignoredOutcome);
  });

  it("disconnects on authentication failure unless allowFailedClients is set and SASL is optional", () => {
    const invalidResponse = createResponse("nobody");
    const negotiate = (options: Partial<SaslOptions>): unknown => {
      const negotiation = createNegotiation(options);
      return toOutcome(negotiation.handleToken(startExchange(negotiation), invalidResponse));
    };
    expect(negotiate({})).to.deep.equal(failedOutcome);
    expect(negotiate({ isRequired: true })).to.deep.equal({ ...failedOutcome, err: -124 });
    expect(negotiate({ allowFailedClients: true })).to.deep.equal(ignoredOutcome);
    expect(negotiate({ allowFailedClients: true, isRequired: true })).to.deep.equal({
      ...failedOutcome,
      err: -124,
    });
  });

  it("does not let a user with a realm act as another user", () => {
    const negotiation = createNegotiation();
    const token = createResponse("eve@REALM", (text) => `${text},authzid="super"`, "super");
    const decision = negotiation.handleToken(startExchange(negotiation), token);
    expect(toOutcome(decision)).to.deep.equal(acceptedOutcome);
    expect(decision.addedIds).to.deep.equal([{ scheme: "sasl", id: "eve@REALM" }]);
  });

  it("accepts only one response per exchange", () => {
    const negotiation = createNegotiation();
    const state = startExchange(negotiation);
    expect(toOutcome(negotiation.handleToken(state, createResponse("bob")))).to.deep.equal(acceptedOutcome);
    expect(toOutcome(negotiation.handleToken(state, createResponse("bob")))).to.deep.equal(failedOutcome);
    const lenientNegotiation = createNegotiation({ allowFailedClients: true });
    const failedExchange = startExchange(lenientNegotiation);
    expect(toOutcome(lenientNegotiation.handleToken(failedExchange, emptyToken))).to.deep.equal(
      ignoredOutcome,
    );
    expect(toOutcome(lenientNegotiation.handleToken(failedExchange, createResponse("bob")))).to.deep.equal(
      ignoredOutcome,
    );
  });

  it("adds the super identity only for users listed in superUsers", () => {
    const getAddedIds = (superUsers: string[]): unknown => {
      const negotiation = createNegotiation({ superUsers });
      return negotiation.handleToken(startExchange(negotiation), createResponse("bob")).addedIds;
    };
    expect(getAddedIds(["al"])).to.deep.equal([{ scheme: "sasl", id: "bob" }]);
    expect(getAddedIds(["al", "bob"])).to.deep.equal([
      { scheme: "sasl", id: "bob" },
      { scheme: "super", id: "" },
    ]);
  });

  // The expected outcomes were recorded by sending the same tokens to the JDK's SASL server (Java 17) with
  // ZooKeeper's callback handler.
  const createReplacer =
    (from: string, to: string) =>
    (text: string): string =>
      text.replace(from, to);
  const cases: [string, Uint8Array, unknown][] = [
    ["a Latin-1 user", createResponse("b\u00e4r"), acceptedOutcome],
    ["a non-Latin-1 user", createResponse("\u4e2d"), acceptedOutcome],
    [
      "an arbitrary nc value",
      createResponse("bob", createReplacer("nc=00000001", "nc=zz,nc=2")),
      acceptedOutcome,
    ],
    ["a wrong nonce-count", createResponse("bob", (text) => `${text},nonce-count=2`), failedOutcome],
    ["a non-numeric nonce-count", createResponse("bob", (text) => `${text},nonce-count=zz`), droppedOutcome],
    ["a non-numeric maxbuf", createResponse("bob", createReplacer("65536", "x")), droppedOutcome],
    ["a malformed principal", createResponse("a@b@c"), droppedOutcome],
    ["an empty user", createResponse(""), droppedOutcome],
    ["an uppercase charset", createResponse("bob", createReplacer("utf-8", "UTF-8")), failedOutcome],
    ["a missing charset", createResponse("bob", createReplacer("charset=utf-8,", "")), acceptedOutcome],
    ["a missing qop", createResponse("bob", createReplacer(",qop=auth", "")), acceptedOutcome],
    ["qop auth-int", createResponse("bob", createReplacer("qop=auth", "qop=auth-int")), failedOutcome],
    [
      "a backslash escape in a quoted value",
      createResponse("bob", createReplacer("qop=auth", 'qop="au\\th"')),
      acceptedOutcome,
    ],
    [
      "whitespace around commas",
      createResponse("bob", (text) => text.replaceAll(",", " , \t")),
      acceptedOutcome,
    ],
    [
      "text after a closing quote",
      createResponse("bob", createReplacer('nonce="N"', 'nonce="N"x')),
      failedOutcome,
    ],
    ["an unterminated quote", createResponse("bob", (text) => `${text},x="a`), failedOutcome],
    [
      "a trailing unknown key without an equals sign",
      createResponse("bob", (text) => `${text},x`),
      acceptedOutcome,
    ],
    [
      "a trailing known key without an equals sign",
      createResponse("bob", (text) => `${text},authzid`),
      failedOutcome,
    ],
    [
      "a duplicate known key without a value",
      createResponse("bob", (text) => `${text},charset`),
      failedOutcome,
    ],
    ["a leading key without an equals sign", createResponse("bob", (text) => `x,${text}`), failedOutcome],
    [
      "a key followed by a space instead of an equals sign",
      createResponse("bob", (text) => `${text},x `),
      failedOutcome,
    ],
    ["a key with an empty value", createResponse("bob", (text) => `${text},x=`), failedOutcome],
    ["a duplicate directive", createResponse("bob", (text) => `${text},qop=auth`), failedOutcome],
    ["a duplicate unknown directive", createResponse("bob", (text) => `${text},x=1,x=2`), acceptedOutcome],
    ["an uppercase directive name", createResponse("bob", createReplacer("qop=", "QOP=")), acceptedOutcome],
    [
      "a digest-uri with different capitalization",
      createResponse("bob", createReplacer("zookeeper/zk", "ZooKeeper/zk")),
      failedOutcome,
    ],
    [
      "a different digest-uri",
      createResponse("bob", createReplacer("zookeeper/zk", "other/zk")),
      failedOutcome,
    ],
    ["a missing realm", createResponse("bob", createReplacer('realm="zk-sasl-md5",', "")), failedOutcome],
    ["a different nonce", createResponse("bob", createReplacer('nonce="N"', 'nonce="M"')), failedOutcome],
    ["a missing cnonce", createResponse("bob", createReplacer('cnonce="C",', "")), failedOutcome],
    [
      "an incorrect response hash",
      createResponse("bob", createReplacer("response=", "response=0")),
      failedOutcome,
    ],
    ["an empty token", emptyToken, failedOutcome],
    ["a token above the size limit", createResponse("bob", (text) => text.padEnd(4097)), failedOutcome],
    [
      "a token exactly at the size limit",
      createResponse("bob", (text) => text.padEnd(4096)),
      acceptedOutcome,
    ],
  ];
  for (const [title, token, expected] of cases) {
    it(`matches ZooKeeper's outcome for ${title}`, () => {
      const negotiation = createNegotiation();
      expect(toOutcome(negotiation.handleToken(startExchange(negotiation), token))).to.deep.equal(expected);
    });
  }
});

describe("getEffectivePasswords", () => {
  it("overrides the super user's password only if that user is configured", () => {
    expect(getEffectivePasswords(new Map([["super", "a"]]), "b").get("super")).to.equal("b");
    expect(getEffectivePasswords(new Map([["super", "a"]]), null).get("super")).to.equal("a");
    expect(getEffectivePasswords(new Map([["bob", "a"]]), "b").has("super")).to.equal(false);
  });
});
