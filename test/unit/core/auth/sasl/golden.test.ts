import { expect } from "chai";
import { AuthEnforcement } from "../../../../../src/core/auth/authEnforcement.ts";
import type { AuthId } from "../../../../../src/core/auth/authId.ts";
import type { DigestMd5Server } from "../../../../../src/core/auth/sasl/digestMd5.ts";
import { SaslNegotiation, type SaslDecision } from "../../../../../src/core/auth/sasl/negotiation.ts";
import { defaultAuthSettings } from "../../../../harness/defaultOptions.ts";
import { readGoldenText } from "../../../../harness/golden.ts";
import { nodeHashFunctions } from "../testHashFunctions.ts";

interface Packet {
  readonly conn: number;
  readonly dir: "c2s" | "s2c";
  readonly hex: string;
  readonly note: string;
}

function loadPackets(name: string): Packet[] {
  const lines = readGoldenText(`wire/${name}.jsonl`).trim().split("\n");
  return lines.map((line) => JSON.parse(line) as Packet);
}

/** Reads a length-prefixed buffer at `offset`. Returns null if the length is negative. */
function readBufferAt(frame: Buffer, offset: number): Buffer | null {
  const length = frame.readInt32BE(offset);
  return length < 0 ? null : frame.subarray(offset + 4, offset + 4 + length);
}

function findReply(packets: readonly Packet[], requestIndex: number): Buffer {
  const { conn } = packets[requestIndex];
  const replyPacket = packets
    .slice(requestIndex + 1)
    .find((packet) => packet.conn === conn && packet.dir === "s2c");
  return Buffer.from(replyPacket?.hex ?? "", "hex");
}

/**
 * Replays the recorded SASL requests through `SaslNegotiation` and compares each response with ZooKeeper's.
 */
function replayRecording(
  name: string,
  passwords: ReadonlyMap<string, string> | null,
  isRequired = false,
): SaslDecision[] {
  const packets = loadPackets(name);
  const stateByConnection = new Map<number, DigestMd5Server | null>();
  const decisions: SaslDecision[] = [];
  for (const [i, packet] of packets.entries()) {
    const request = Buffer.from(packet.hex, "hex");
    if (packet.dir !== "c2s" || request.length < 16 || request.readInt32BE(8) !== 102) continue;
    const reply = findReply(packets, i);
    const nonce = /nonce="([^"]*)"/.exec(reply.toString("latin1"))?.[1] ?? "none";
    const negotiation = new SaslNegotiation({
      passwords,
      superUsers: [],
      allowFailedClients: false,
      isRequired,
      hashFunctions: nodeHashFunctions,
      nextNonce: () => nonce,
    });
    const decision = negotiation.handleToken(
      stateByConnection.get(packet.conn) ?? null,
      readBufferAt(request, 12),
    );
    stateByConnection.set(packet.conn, decision.state);
    decisions.push(decision);
    if (decision.isSilent) {
      expect(reply.length, packet.note).to.equal(0);
      continue;
    }
    expect(decision.err, packet.note).to.equal(reply.readInt32BE(16));
    const token = readBufferAt(reply, 20);
    expect(decision.token && Buffer.from(decision.token).toString(), packet.note).to.equal(
      token && token.toString(),
    );
  }
  return decisions;
}

describe("SaslNegotiation with recorded ZooKeeper exchanges", () => {
  const passwords = new Map([
    ["bob", "bobsecret"],
    ["alice", "alicesecret"],
    ["super", "supersecret"],
  ]);

  it("authenticates a valid user (sasl_digest_md5)", () => {
    const decisions = replayRecording("sasl_digest_md5", passwords);
    const addedIds = decisions.flatMap(({ addedIds }) => addedIds);
    expect(addedIds).to.deep.include({ scheme: "sasl", id: "bob" });
    expect(decisions.every(({ shouldClose }) => !shouldClose)).to.equal(true);
  });

  it("rejects wrong passwords, unknown users and invalid tokens (sasl_failures)", () => {
    const decisions = replayRecording("sasl_failures", passwords);
    expect(decisions.map(({ shouldClose }) => shouldClose)).to.deep.equal([
      false,
      true,
      false,
      true,
      false,
      false,
      true,
    ]);
    expect(decisions.flatMap(({ addedIds }) => addedIds)).to.deep.equal([]);
  });

  it("responds without a token if no users are configured (sasl_not_configured)", () => {
    expect(replayRecording("sasl_not_configured", null)).to.not.have.length(0);
  });

  it("rejects requests from clients that have not authenticated (enforce_auth)", () => {
    const decisions = replayRecording("enforce_auth", passwords, true);
    expect(decisions.map(({ err }) => err)).to.deep.equal([0, -124, 0, 0]);
    const settings = { ...defaultAuthSettings, sessionRequireClientSASLAuth: true };
    const enforcer = new AuthEnforcement(settings, () => true);
    const packets = loadPackets("enforce_auth");
    const idsByConnection = new Map<number, AuthId[]>();
    let comparedCount = 0;
    for (const [i, packet] of packets.entries()) {
      const request = Buffer.from(packet.hex, "hex");
      if (packet.dir !== "c2s" || packet.note === "ConnectRequest" || request.length < 12) continue;
      const reply = findReply(packets, i);
      const type = request.readInt32BE(8);
      if (type === 100) idsByConnection.set(packet.conn, [{ scheme: "digest", id: "a:b" }]);
      if (type === 102 && reply.includes("rspauth="))
        idsByConnection.set(packet.conn, [{ scheme: "sasl", id: "bob" }]);
      if (type === 100 || type === 102 || reply.length < 20) continue;
      const isRejected = enforcer.shouldReject(type, [
        { scheme: "ip", id: "127.0.0.1" },
        ...(idsByConnection.get(packet.conn) ?? []),
      ]);
      expect(isRejected, packet.note).to.equal(reply.readInt32BE(16) === -124);
      comparedCount++;
    }
    expect(comparedCount).to.equal(8);
  });
});
