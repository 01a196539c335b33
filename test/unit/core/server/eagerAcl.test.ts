import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { Role } from "../../../../src/core/server/role.ts";
import { openAcl, type CoreClient } from "../../../support/coreClient.ts";
import { CoreHarness, type HarnessOptions } from "../../../support/coreHarness.ts";
import { leaderRole } from "../../../support/leaderRole.ts";

const data = new Uint8Array(0);
const readable: ACL[] = [{ perms: Perms.READ, id: { scheme: "world", id: "anyone" } }];
const unknown: ACL[] = [{ perms: Perms.ALL, id: { scheme: "none", id: "x" } }];
const eager: HarnessOptions = { enableEagerAclCheck: true };

/** Returns a leader with a read-only znode /closed, and a connected client. */
function withClosed(options: HarnessOptions): { harness: CoreHarness; client: CoreClient } {
  const harness = new CoreHarness({ role: leaderRole(), ...options });
  const client = harness.session();
  client.ok(OpCode.create, { path: "/closed", data, acl: readable, flags: 0 });
  return { harness, client };
}

/**
 * Sends requests that ZooKeeper rejects in its eager ACL check. Returns the error code and zxid of each
 * reply.
 */
function refused(client: CoreClient): unknown[] {
  const path = "/closed";
  return [
    client.call(OpCode.create, { path: "/closed/x", data, acl: openAcl, flags: 0 }),
    // The ACL is checked before the flags.
    client.call(OpCode.create2, { path: "/closed/x", data, acl: openAcl, flags: 99 }),
    client.call(OpCode.delete, { path: "/closed/x", version: -1 }),
    client.call(OpCode.setData, { path, data, version: -1 }),
    client.call(OpCode.setACL, { path, acl: openAcl, version: -1 }),
    client.call(OpCode.create, { path: "/missing/x", data, acl: unknown, flags: 0 }),
    client.call(OpCode.setACL, { path: "/missing", acl: [], version: -1 }),
  ].map(({ err, zxid }) => [err, zxid]);
}

const noAuth = [ErrorCode.NOAUTH, 0n];
const invalidAcl = [ErrorCode.INVALIDACL, 0n];
const early = [noAuth, noAuth, noAuth, noAuth, noAuth, invalidAcl, invalidAcl];

describe("ZooKeeperServer: enableEagerACLCheck", () => {
  it("rejects writes denied by an ACL with zxid 0 and logs no transaction", () => {
    const { harness, client } = withClosed(eager);
    const { lastAppendedZxid } = harness;
    expect(refused(client)).to.deep.equal(early);
    expect(harness.lastAppendedZxid).to.equal(lastAppendedZxid);
    expect(harness.server.outstanding.inProcess).to.equal(0);
  });

  it("leaves createContainer, missing znodes and invalid paths to the leader", () => {
    const { harness, client } = withClosed(eager);
    const first = harness.lastAppendedZxid;
    const replies = [
      client.call(OpCode.createContainer, { path: "/closed/x", data, acl: openAcl, flags: 4 }),
      client.call(OpCode.setData, { path: "/missing", data, version: -1 }),
      client.call(OpCode.delete, { path: "/zookeeper", version: -1 }),
    ];
    expect(replies.map(({ err, zxid }) => [err, zxid - first])).to.deep.equal([
      [ErrorCode.NOAUTH, 1n],
      [ErrorCode.NONODE, 2n],
      [ErrorCode.BADARGUMENTS, 3n],
    ]);
  });

  it("sends the rejection in request order", () => {
    const { harness, client } = withClosed(eager);
    const good = client.send(OpCode.create, { path: "/good", data, acl: openAcl, flags: 0 });
    const bad = client.send(OpCode.create, { path: "/closed/x", data, acl: openAcl, flags: 0 });
    expect(client.received).to.deep.equal([]);
    harness.settle();
    expect(client.received.map((one) => (one.kind === "reply" ? one.xid : null))).to.deep.equal([good, bad]);
  });

  it("does not forward rejected writes from a learner to the leader", () => {
    const asked: number[] = [];
    const request = (_id: bigint, _cxid: number, type: number): void => void asked.push(type);
    const role: Role = {
      kind: "learner",
      leader: { request, revalidate: () => undefined },
    };
    const options = { ...eager, localSessionsEnabled: true, localSessionsUpgradingEnabled: true };
    const client = new CoreHarness({ ...options, role }).session();
    const path = "/zookeeper/config";
    const replies = [
      client.call(OpCode.setData, { path, data, version: -1 }),
      // The session is still upgraded to a global session.
      client.call(OpCode.create, { path: `${path}/x`, data, acl: openAcl, flags: 1 }),
    ];
    expect(replies.map(({ err, zxid }) => [err, zxid])).to.deep.equal([noAuth, noAuth]);
    expect(asked).to.deep.equal([OpCode.createSession]);
  });

  it("has no effect on a standalone server", () => {
    const { client } = withClosed({ ...eager, role: { kind: "alone" } });
    for (const reply of refused(client)) expect(reply).not.to.include(0n);
  });
});
