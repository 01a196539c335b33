import { expect } from "chai";
import { CreateMode } from "../../../../protocol/flags.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Role } from "../../../../src/core/server/role.ts";
import { openAcl } from "../../../support/coreClient.ts";
import { CoreHarness, type HarnessOptions } from "../../../support/coreHarness.ts";
import { leaderRole } from "../../../support/leaderRole.ts";

/** A server with an audit log, and the lines of it. */
function audited(options: HarnessOptions = {}): { harness: CoreHarness; lines: string[] } {
  const lines: string[] = [];
  const auditLog = { serverUser: "zk", write: (line: string) => void lines.push(line) };
  return { harness: new CoreHarness({ ...options, auditLog }), lines };
}

/** Operation, path and result of a line. */
const short = (line: string): string =>
  ["operation", "znode", "result"].map((key) => new RegExp(`\\b${key}=([^\\t]*)`).exec(line)?.[1]).join(" ");

const deletion = "ephemeralZNodeDeletionOnSessionCloseOrExpire";
const ephemeral = (path: string) => ({ path, data: null, acl: openAcl, flags: CreateMode.EPHEMERAL });

describe("the audit trail", () => {
  it("has each ephemeral node of a session that ends in several transactions", () => {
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

  it("has pipelined writes in their order, also one that cannot be decoded", () => {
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

  it("does not log a learner's write as that of a local client with the same xid", () => {
    const { harness, lines } = audited({ role: leaderRole() });
    const client = harness.session();
    const request = { sessionId: client.sessionId, cxid: 1, type: OpCode.delete, body: new Uint8Array(8) };
    harness.server.leaderWrites?.fromLearner({}, request, []);
    client.create("/a");
    expect(lines.map(short)).to.deep.equal(["create /a success"]);
  });

  it("waits on a learner for what the leader decides, and not for what it will not answer", () => {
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
    // The client leaves before the answer.
    client.disconnect();
    expect(lines).to.deep.equal([]);
    commit(2n, sessionId, asked[2], "delete");
    commit(3n, 99n, asked[2], "delete");
    expect(lines.map(short)).to.deep.equal(["delete /n8 success"]);
  });
});
