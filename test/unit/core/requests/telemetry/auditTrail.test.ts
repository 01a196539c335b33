import { expect } from "chai";
import { CreateMode } from "../../../../../protocol/flags.ts";
import { JuteWriter } from "../../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import type { Role } from "../../../../../src/core/requests/serverRole.ts";
import { openAcl } from "../../../../harness/coreClient.ts";
import { CoreHarness, type HarnessOptions } from "../../../../harness/coreHarness.ts";
import { createLeaderRole } from "../../../../harness/leaderRole.ts";

/** Creates a server with audit logging enabled. `lines` collects the audit log output. */
function createAuditedServer(options: HarnessOptions = {}): { harness: CoreHarness; lines: string[] } {
  const lines: string[] = [];
  const auditLog = { serverUser: "zk", backlogBytes: 0, write: (line: string) => void lines.push(line) };
  return { harness: new CoreHarness({ ...options, auditLog }), lines };
}

/** Extracts the operation, path and result from an audit log line. */
const summarizeLine = (line: string): string =>
  ["operation", "znode", "result"].map((key) => new RegExp(`\\b${key}=([^\\t]*)`).exec(line)?.[1]).join(" ");

const deleteOperation = "ephemeralZNodeDeletionOnSessionCloseOrExpire";
const createEphemeralRequest = (path: string) => ({
  path,
  data: null,
  acl: openAcl,
  flags: CreateMode.EPHEMERAL,
});

describe("the audit log", () => {
  it("records every deletion when a session with thousands of ephemeral nodes closes", () => {
    const { harness, lines } = createAuditedServer();
    const client = harness.createSession();
    const sessionPrefix = `session=0x${client.sessionId.toString(16)}\tuser=zk\toperation=${deleteOperation}`;
    const paths = Array.from({ length: 4500 }, (_, i) => `/e${i}`);
    for (const path of paths) client.callOk(OpCode.create, createEphemeralRequest(path));
    lines.length = 0;
    client.call(OpCode.closeSession, {});
    harness.settle();
    expect(lines.every((line) => line.startsWith(sessionPrefix))).to.equal(true);
    expect(lines.map(summarizeLine).toSorted()).to.deep.equal(
      paths.map((path) => `${deleteOperation} ${path} success`).toSorted(),
    );
  });

  it("names a user who authenticates between two writes", () => {
    const { harness, lines } = createAuditedServer();
    const client = harness.createSession();
    client.callOk(OpCode.create, createEphemeralRequest("/a"));
    client.callOk(OpCode.auth, { type: 0, scheme: "digest", auth: new TextEncoder().encode("bob:pw") });
    client.callOk(OpCode.create, createEphemeralRequest("/b"));
    expect(lines.map((line) => /\tuser=[^\t]*bob/.test(line))).to.deep.equal([false, true]);
  });

  it("records pipelined writes in order, including a malformed write", () => {
    const { harness, lines } = createAuditedServer();
    const client = harness.createSession();
    client.send(OpCode.create, createEphemeralRequest("/a"));
    client.send(OpCode.delete, { path: "/missing", version: -1 });
    client.send(OpCode.setData, { path: "/a", data: null, version: -1 });
    client.send(OpCode.getData, { path: "/a", watch: false });
    harness.settle();
    const truncatedBody = new JuteWriter();
    truncatedBody.writeString("/cut");
    client.sendRaw(OpCode.setData, truncatedBody.copy());
    harness.settle();
    client.send(OpCode.delete, { path: "/a", version: -1 });
    harness.settle();
    expect(lines.map(summarizeLine)).to.deep.equal([
      "create /a success",
      "delete /missing failure",
      "setData /a success",
      "setData /cut failure",
      "delete /a success",
    ]);
  });

  it("does not attribute a learner's write to a local client with the same xid", () => {
    const { harness, lines } = createAuditedServer({ role: createLeaderRole() });
    const client = harness.createSession();
    const request = { sessionId: client.sessionId, cxid: 1, type: OpCode.delete, body: new Uint8Array(8) };
    harness.server.leaderWrites?.handleLearnerRequest({}, request, []);
    client.create("/a");
    expect(lines.map(summarizeLine)).to.deep.equal(["create /a success"]);
  });

  it("records a forwarded write on a learner only after the leader commits it", () => {
    const forwardedCxids: number[] = [];
    const role: Role = {
      kind: "learner",
      leader: {
        forwardRequest: (_sessionId, cxid) => void forwardedCxids.push(cxid),
        revalidate: () => undefined,
      },
    };
    const { harness, lines } = createAuditedServer({ role });
    const commit = (zxid: bigint, clientId: bigint, cxid: number, type: "session" | "delete"): void => {
      const op =
        type === "session"
          ? { type: OpCode.createSession, record: { timeOut: 10_000 } }
          : { type: OpCode.delete, record: { path: "/n8" } };
      const header = { clientId, cxid, zxid, time: 5n, type: op.type };
      harness.server.asLearner.writes.onCommit({ header, op, digest: null });
      harness.pump();
    };
    const client = harness.accept();
    client.connect();
    const { sessionId } = client.connection;
    commit(1n, sessionId, 0, "session");
    client.getConnectResponse();
    client.sendRaw(OpCode.delete, new Uint8Array(2), 7);
    client.send(OpCode.delete, { path: "/n8", version: -1 }, 8);
    expect(forwardedCxids).to.have.length(3);
    // The client disconnects before the reply.
    client.disconnect();
    expect(lines).to.deep.equal([]);
    commit(2n, sessionId, forwardedCxids[2], "delete");
    commit(3n, 99n, forwardedCxids[2], "delete");
    expect(lines.map(summarizeLine)).to.deep.equal(["delete /n8 success"]);
  });
});
