import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect } from "chai";
import { QuorumAuthPacket } from "../../../../../protocol/records/quorum.ts";
import type { HashFunctions } from "../../../../../src/core/auth/hashFunctions.ts";
import { DigestMd5Client, DigestMd5Server } from "../../../../../src/core/auth/sasl/digestMd5.ts";

const hashFunctions: HashFunctions = {
  digest: (algorithm, bytes) => createHash(algorithm.toLowerCase()).update(bytes).digest(),
};
const baseOptions = { protocol: "zookeeper-quorum", serverName: "zk-quorum-sasl-md5", hashFunctions };

/** Returns the tokens of each authentication exchange recorded between ZooKeeper servers. */
function loadRecordedExchanges(): string[][] {
  const file = new URL("../../../../golden/peer/quorum_sasl_digest.jsonl", import.meta.url);
  const tokens = new Map<number, string[]>();
  for (const line of readFileSync(file, "utf8").split("\n").slice(1)) {
    if (line === "") continue;
    const { type, conn, hex } = JSON.parse(line) as { type: string; conn: number; hex: string };
    if (type !== "QUORUMAUTH") continue;
    const { token } = QuorumAuthPacket.decode(Buffer.from(hex, "hex"));
    tokens.set(conn, [...(tokens.get(conn) ?? []), Buffer.from(token ?? []).toString()]);
  }
  return [...tokens.values()].filter(({ length }) => length === 4);
}

const toBytes = (text: string): Uint8Array => Buffer.from(text);

function createClient(password: string, cnonce = "c"): DigestMd5Client {
  return new DigestMd5Client({ ...baseOptions, user: "test", password, cnonce });
}

describe("quorum DIGEST-MD5 authentication", () => {
  const exchanges = loadRecordedExchanges();

  it("loads more than five complete exchanges from the ZooKeeper recording", () => {
    expect(exchanges).to.have.length.above(5);
  });

  it("sends the same response as a ZooKeeper learner", () => {
    for (const [, challenge, response, rspauth] of exchanges) {
      const learner = createClient("mypassword", /cnonce="([^"]*)"/.exec(response)?.[1]);
      expect(Buffer.from(learner.respond(toBytes(challenge)) ?? []).toString()).to.equal(response);
      expect(learner.verifyServer(toBytes(rspauth))).to.equal(true);
      expect(learner.verifyServer(toBytes("rspauth=00000000000000000000000000000000"))).to.equal(false);
    }
  });

  it("sends the same challenge and rspauth as a ZooKeeper leader", () => {
    for (const [, challenge, response, rspauth] of exchanges) {
      const nonce = /nonce="([^"]*)"/.exec(challenge)?.[1] ?? "";
      const passwords = new Map([["test", "mypassword"]]);
      const leader = new DigestMd5Server({ ...baseOptions, passwords, nonce });
      expect(Buffer.from(leader.createChallenge()).toString()).to.equal(challenge);
      const result = leader.respond(toBytes(response));
      expect(result.ok && Buffer.from(result.token).toString()).to.equal(rspauth);
    }
  });

  it("rejects an rspauth computed with the wrong password", () => {
    const learner = createClient("mypassword");
    const challenge = exchanges[0][1];
    learner.respond(toBytes(challenge));
    const wrongPasswordClient = createClient("guessed");
    wrongPasswordClient.respond(toBytes(challenge));
    const nonce = /nonce="([^"]*)"/.exec(challenge)?.[1] ?? "";
    const leader = new DigestMd5Server({ ...baseOptions, passwords: new Map([["test", "guessed"]]), nonce });
    const result = leader.respond(wrongPasswordClient.respond(toBytes(challenge)) ?? new Uint8Array(0));
    expect(result.ok).to.equal(true);
    expect(result.ok && learner.verifyServer(result.token)).to.equal(false);
  });

  it("does not respond to an invalid challenge", () => {
    for (const text of ["", "realm=x", 'nonce="a"x'])
      expect(createClient("p").respond(toBytes(text)), text).to.equal(null);
  });

  it("escapes quotes and backslashes in a user name", () => {
    const learner = new DigestMd5Client({ ...baseOptions, user: 'a"b\\c', password: "p", cnonce: "c" });
    const response = learner.respond(toBytes('realm="zk-quorum-sasl-md5",nonce="n"')) ?? new Uint8Array(0);
    const passwords = new Map([['a"b\\c', "p"]]);
    const result = new DigestMd5Server({ ...baseOptions, passwords, nonce: "n" }).respond(response);
    expect(result.ok && result.user).to.equal('a"b\\c');
  });
});
