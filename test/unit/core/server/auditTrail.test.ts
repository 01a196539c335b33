import { expect } from "chai";
import { CreateMode } from "../../../../protocol/flags.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Role } from "../../../../src/core/server/role.ts";
import { openAcl } from "../../../support/coreClient.ts";
import { CoreHarness, type HarnessOptions } from "../../../support/coreHarness.ts";
import { leaderRole } from "../../../support/leaderRole.ts";

/** Returns a server with audit logging enabled, and the array that collects the log lines. */
function audited(options: HarnessOptions = {}): { harness: CoreHarness; lines: string[] } {
  const lines: string[] = [];
  const auditLog = { serverUser: "zk", write: (line: string) => void lines.push(line) };
  return { harness: new CoreHarness({ ...options, auditLog }), lines };
}

/** Extracts the operation, path and result from an audit log line. */
const short = (line: string): string =>
  ["operation", "znode", "result"].map((key) => new RegExp(`\\b${key}=([^\\t]*)`).exec(line)?.[1]).join(" ");

const deletion = "ephemeralZNodeDeletionOnSessionCloseOrExpire";
const ephemeral = (path: string) => ({ path, data: null, acl: openAcl, flags: CreateMode.EPHEMERAL });

describe("the audit trail", () => {
  it("records every ephemeral node when closing a session takes several transactions", () => {
    const { harness, lines } = audited();
    const client = harness.session();
    const session = `session=0x${client.sessionId.toString(16)}\tuser=zk\toperation=${deletion}`;
    const paths = Array.from({ length: 4500 }, (_, i) => `/e${i}`);
    for (const path of paths) client.ok(OpCode.create, ephemeral(path));
    lines.length = 0;
    client.call(OpCode.closeSession, {});
    harness.settle();
    expect(lines.every((line) => line.startsWith(session))).to.equal(true);
    expect(lines.map(short).toSorted()).to.deep.equal(
      paths.map((path) => `${deletion} ${path} success`).toSorted(),
    );
  });

  it("records pipelined writes in order, including one that cannot be decoded", () => {
    const { harness, lines } = audited();
    const client = harness.session();
    client.send(OpCode.create, ephemeral("/a"));
    client.send(OpCode.delete, { path: "/missing", version: -1 });
    client.send(OpCode.setData, { path: "/a", data: null, version: -1 });
    client.send(OpCode.getData, { path: "/a", watch: false });
    harness.settle();
    const cut = new JuteWriter();
    cut.writeString("/cut");
    client.sendRaw(OpCode.setData, cut.copy());
    harness.settle();
    client.send(OpCode.delete, { path: "/a", version: -1 });
    harness.settle();
    expect(lines.map(short)).to.deep.equal([
      "create /a success",
      "delete /missing failure",
      "setData /a success",
      "setData /cut failure",
      "delete /a success",
    ]);
  });

  it("does not attribute a learner's write to a local client with the same xid", () => {
    const { harness, lines } = audited({ role: leaderRole() });
    const client = harness.session();
    const request = { sessionId: client.sessionId, cxid: 1, type: OpCode.delete, body: new Uint8Array(8) };
    harness.server.leaderWrites?.fromLearner({}, request, []);
    client.create("/a");
    expect(lines.map(short)).to.deep.equal(["create /a success"]);
  });

  it("waits for the leader's result on a learner and skips requests that the leader never answers", () => {
    const asked: number[] = [];
    const role: Role = {
      kind: "learner",
      leader: {
        request: (_session, cxid) => void asked.push(cxid),
        revalidate: () => undefined,
      },
    };
    const { harness, lines } = audited({ role });
    const commit = (zxid: bigint, clientId: bigint, cxid: number, type: "session" | "delete"): void => {
      const op =
        type === "session"
          ? { type: OpCode.createSession, record: { timeOut: 10_000 } }
          : { type: OpCode.delete, record: { path: "/n8" } };
      const header = { clientId, cxid, zxid, time: 5n, type: op.type };
      harness.server.learnerWrites?.committed({ header, op, digest: null });
      harness.pump();
    };
    const client = harness.accept();
    client.connect();
    const { sessionId } = client.connection;
    commit(1n, sessionId, 0, "session");
    client.connected();
    client.sendRaw(OpCode.delete, new Uint8Array(2), 7);
    client.send(OpCode.delete, { path: "/n8", version: -1 }, 8);
    expect(asked).to.have.length(3);
    // The client disconnects before the reply.
    client.disconnect();
    expect(lines).to.deep.equal([]);
    commit(2n, sessionId, asked[2], "delete");
    commit(3n, 99n, asked[2], "delete");
    expect(lines.map(short)).to.deep.equal(["delete /n8 success"]);
  });
});
