import { expect } from "chai";
import { ErrorCode, errorCodeName } from "../../../../../protocol/errorCodes.ts";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import type { Infer } from "../../../../../protocol/jute/schema.ts";
import { JuteWriter } from "../../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import type { requestBodies } from "../../../../../protocol/records/bodiesByOpcode.ts";
import {
  DeleteContainerRequest,
  type ACL,
  type CreateRequest,
  type CreateTTLRequest,
} from "../../../../../protocol/records/client.ts";
import type { MultiRequestOp } from "../../../../../protocol/records/multiRecords.ts";
import { readTxn } from "../../../../../src/core/requests/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../../harness/coreClient.ts";
import { CoreHarness, type HarnessOptions } from "../../../../harness/coreHarness.ts";
import { createLeaderRole } from "../../../../harness/leaderRole.ts";

const readOnlyAcl: ACL[] = [{ perms: 1, id: { scheme: "world", id: "anyone" } }];
const otherAddressAcl: ACL[] = [{ perms: 31, id: { scheme: "ip", id: "10.9.9.9" } }];
const unknownSchemeAcl: ACL[] = [{ perms: 31, id: { scheme: "nonsense", id: "x" } }];
const nullIdAcl: ACL[] = [{ perms: 31, id: { scheme: "digest", id: null } }];
const twoByteData = new Uint8Array(2);

/**
 * Creates the following znodes:
 * - /plain, /plain/kid and the ephemeral /eph
 * - /locked, which is read-only for everyone, and /locked/kid
 * - /shut, which is accessible only from another address
 * - /full, which has reached its hard quota of one node and two bytes
 */
function createFixture(options: HarnessOptions = {}): { harness: CoreHarness; client: CoreClient } {
  const harness = new CoreHarness({ ...options, prep: { enforceQuota: true, ...options.prep } });
  const client = harness.createSession({ timeOut: 40_000 });
  for (const path of ["/plain", "/plain/kid", "/locked", "/locked/kid", "/shut"]) client.create(path);
  client.create("/eph", null, 1);
  client.create("/full", twoByteData);
  for (const path of ["/zookeeper/quota/full", "/zookeeper/quota/full/zookeeper_stats"]) client.create(path);
  const limits = new TextEncoder().encode("count=-1,bytes=-1=;byteHardLimit=2;countHardLimit=1");
  client.create("/zookeeper/quota/full/zookeeper_limits", limits);
  client.callOk(OpCode.setACL, { path: "/locked", acl: readOnlyAcl, version: -1 });
  client.callOk(OpCode.setACL, { path: "/shut", acl: otherAddressAcl, version: -1 });
  return { harness, client };
}

type ErrorCase<T> = [what: string, change: Partial<T>, err: keyof typeof ErrorCode];

function runErrorCases<K extends keyof typeof requestBodies>(
  client: CoreClient,
  type: K,
  validRequest: Infer<(typeof requestBodies)[K]>,
  cases: ErrorCase<Infer<(typeof requestBodies)[K]>>[],
): void {
  for (const [title, overrides, err] of cases) {
    const { zxid, body, ...reply } = client.call(type, Object.assign({}, validRequest, overrides));
    expect(errorCodeName(reply.err), title).to.equal(err);
    expect(zxid, `${title}: a rejected write consumes a zxid`).to.equal(
      client.harness.server.lastProcessedZxid,
    );
    if (err !== "OK") expect(body).to.equal(null);
  }
}

const createCases: ErrorCase<CreateRequest>[] = [
  ["flags are checked first", { flags: 7, path: null, acl: [] }, "BADARGUMENTS"],
  ["negative flags", { flags: -1 }, "BADARGUMENTS"],
  ["TTL flag with extended types disabled", { flags: 5, path: null, acl: [] }, "UNIMPLEMENTED"],
  ["null path before the ACL", { path: null, acl: [] }, "MARSHALLINGERROR"],
  ["no slash before the ACL", { path: "plain", acl: [] }, "BADARGUMENTS"],
  ["empty path", { path: "" }, "BADARGUMENTS"],
  ["NUL before the ACL", { path: "/a\0b", acl: [] }, "BADARGUMENTS"],
  ["ACL before the parent", { path: "/missing/x", acl: [] }, "INVALIDACL"],
  ["null ACL", { acl: null }, "INVALIDACL"],
  ["unknown scheme", { acl: unknownSchemeAcl }, "INVALIDACL"],
  ["null digest ID", { acl: nullIdAcl }, "MARSHALLINGERROR"],
  ["parent before path validation", { path: "/missing/.." }, "NONODE"],
  ["no leading slash", { path: "x/y" }, "NONODE"],
  ["permission before path validation", { path: "/locked/.." }, "NOAUTH"],
  ["permission before existence", { path: "/locked/kid" }, "NOAUTH"],
  ["path validation before existence", { path: "/plain/./kid" }, "NONODE"],
  ["invalid path", { path: "/plain/." }, "BADARGUMENTS"],
  ["trailing slash", { path: "/plain/" }, "BADARGUMENTS"],
  ["empty path component", { path: "//x" }, "BADARGUMENTS"],
  ["root", { path: "/" }, "NODEEXISTS"],
  ["existence before the quota", { path: "/full", data: new Uint8Array(9) }, "NODEEXISTS"],
  ["child of an ephemeral", { path: "/eph/x" }, "NOCHILDRENFOREPHEMERALS"],
  ["hard quota on the node count", { path: "/full/x" }, "QUOTAEXCEEDED"],
  ["valid request", {}, "OK"],
  ["repeated request", {}, "NODEEXISTS"],
];

describe("write validation", () => {
  it("applies ZooKeeper's error precedence to create, create2 and createContainer", () => {
    for (const type of [OpCode.create, OpCode.create2, OpCode.createContainer] as const) {
      const { client } = createFixture();
      runErrorCases(client, type, { path: "/new", data: null, acl: openAcl, flags: 0 }, createCases);
    }
  });

  it("createTTL with extended types enabled validates the TTL before the path", () => {
    const { client, harness } = createFixture({ prep: { extendedTypesEnabled: true } });
    const validRequest: CreateTTLRequest = { path: "/t", data: null, acl: openAcl, flags: 5, ttl: 1n };
    runErrorCases(client, OpCode.createTTL, validRequest, [
      ["ttl 0", { ttl: 0n, path: null }, "BADARGUMENTS"],
      ["ttl of 2^40", { ttl: 1n << 40n }, "BADARGUMENTS"],
      ["negative ttl", { ttl: -1n }, "BADARGUMENTS"],
      ["a ttl without a TTL flag", { flags: 0 }, "BADARGUMENTS"],
      ["the request that crashes ZooKeeper (client.md 21)", { flags: 0, ttl: -1n }, "BADARGUMENTS"],
      ["null path", { path: null }, "MARSHALLINGERROR"],
      ["maximum ttl", { path: "/long", ttl: (1n << 40n) - 1n }, "OK"],
      ["sequential", { path: "/s", flags: 6 }, "OK"],
      ["valid request", {}, "OK"],
    ]);
    runErrorCases(client, OpCode.create, { path: "/c", data: null, acl: openAcl, flags: 5 }, [
      ["a TTL flag without a ttl", {}, "BADARGUMENTS"],
    ]);
    expect(harness.server.tree.getOwnerKind(harness.server.tree.find("/long"))).to.equal("ttl");
  });

  it("returns UNIMPLEMENTED for createTTL with valid flags if extended types are disabled", () => {
    const { client } = createFixture();
    const validRequest: CreateTTLRequest = { path: "/t", data: null, acl: openAcl, flags: 5, ttl: 1n };
    runErrorCases(client, OpCode.createTTL, validRequest, [
      ["extended types disabled", { path: null }, "UNIMPLEMENTED"],
      ["flags are checked first", { flags: 9 }, "BADARGUMENTS"],
    ]);
  });

  it("applies ZooKeeper's error precedence to delete", () => {
    const { client } = createFixture();
    runErrorCases(client, OpCode.delete, { path: "/plain/kid", version: -1 }, [
      ["null path", { path: null }, "MARSHALLINGERROR"],
      ["no slash", { path: "plain" }, "BADARGUMENTS"],
      ["NUL", { path: "/pl\0ain" }, "BADARGUMENTS"],
      ["root", { path: "/" }, "BADARGUMENTS"],
      ["/zookeeper", { path: "/zookeeper" }, "BADARGUMENTS"],
      ["/zookeeper/quota", { path: "/zookeeper/quota" }, "BADARGUMENTS"],
      ["/zookeeper/config", { path: "/zookeeper/config" }, "BADARGUMENTS"],
      ["no parent", { path: "/missing/x" }, "NONODE"],
      ["permission before existence", { path: "/locked/missing" }, "NOAUTH"],
      ["permission before version", { path: "/locked/kid", version: 9 }, "NOAUTH"],
      ["missing", { path: "/plain/missing" }, "NONODE"],
      ["the path is not validated", { path: "/plain//a" }, "NONODE"],
      ["trailing slash", { path: "/plain/" }, "NONODE"],
      ["version before children", { path: "/plain", version: 5 }, "BADVERSION"],
      ["only -1 is a wildcard", { version: -2 }, "BADVERSION"],
      ["children", { path: "/plain" }, "NOTEMPTY"],
      ["the znode's own ACL is not checked", { path: "/shut" }, "OK"],
      ["valid request", { version: 0 }, "OK"],
      ["repeated request", {}, "NONODE"],
    ]);
  });

  it("applies ZooKeeper's error precedence to setData", () => {
    const { client } = createFixture();
    runErrorCases(client, OpCode.setData, { path: "/plain", data: twoByteData, version: -1 }, [
      ["null path", { path: null }, "BADARGUMENTS"],
      ["empty path", { path: "" }, "BADARGUMENTS"],
      ["path validation before existence", { path: "/missing/" }, "BADARGUMENTS"],
      ["missing", { path: "/missing" }, "NONODE"],
      ["permission before quota and version", { path: "/locked", version: 9 }, "NOAUTH"],
      ["quota before version", { path: "/full", data: new Uint8Array(3), version: 9 }, "QUOTAEXCEEDED"],
      ["the quota is not checked if the data does not grow", { path: "/full", version: 9 }, "BADVERSION"],
      ["version", { version: 7 }, "BADVERSION"],
      ["version -2", { version: -2 }, "BADVERSION"],
      ["shrinking", { path: "/full", data: null }, "OK"],
      ["root", { path: "/" }, "OK"],
      ["valid request", { version: 0 }, "OK"],
    ]);
  });

  it("applies ZooKeeper's error precedence to setACL", () => {
    const { client } = createFixture();
    runErrorCases(client, OpCode.setACL, { path: "/plain", acl: openAcl, version: -1 }, [
      ["path validation before the ACL", { path: "//", acl: [] }, "BADARGUMENTS"],
      ["null path", { path: null, acl: [] }, "BADARGUMENTS"],
      ["ACL validation before existence", { path: "/missing", acl: [] }, "INVALIDACL"],
      ["null ID", { path: "/missing", acl: nullIdAcl }, "MARSHALLINGERROR"],
      ["missing", { path: "/missing" }, "NONODE"],
      ["permission before version", { path: "/locked", version: 77 }, "NOAUTH"],
      ["aversion", { version: 1 }, "BADVERSION"],
      ["valid request", { version: 0 }, "OK"],
      ["stale aversion", { version: 0 }, "BADVERSION"],
    ]);
  });

  it("applies ZooKeeper's error precedence to a check operation in a multi", () => {
    const { client } = createFixture();
    const cases: [string, string, number, number][] = [
      ["invalid path", "/plain/", 0, ErrorCode.BADARGUMENTS],
      ["missing", "/missing", 0, ErrorCode.NONODE],
      ["permission before version", "/shut", 9, ErrorCode.NOAUTH],
      ["version", "/plain", 9, ErrorCode.BADVERSION],
      ["valid request", "/plain", 0, ErrorCode.OK],
    ];
    for (const [title, path, version, err] of cases) {
      const results = client.callOk(OpCode.multi, [{ type: OpCode.check, record: { path, version } }]);
      const expected =
        err === 0 ? { type: OpCode.check, record: {} } : { type: OpCode.error, record: { err } };
      expect(results, title).to.deep.equal([expected]);
    }
  });

  it("deleteContainer requires DELETE permission when a learner forwards it for a client", () => {
    const { harness, client } = createFixture({ role: createLeaderRole() });
    client.callOk(OpCode.createContainer, { path: "/box", data: null, acl: openAcl, flags: 4 });
    client.create("/box/x");
    const { sessionId } = client;
    const forwardDeleteContainer = (path: string): string => {
      const body = new JuteWriter(64);
      DeleteContainerRequest.write(body, { path });
      const request = { sessionId, cxid: 1, type: OpCode.deleteContainer, body: body.copy() };
      harness.server.leaderWrites?.handleLearnerRequest(harness.server, request, client.connection.authIds);
      harness.settle();
      const { op } = readTxn(new JuteReader(harness.log[harness.log.length - 1].body));
      return op.type === OpCode.error ? errorCodeName(op.record.err) : `done ${op.type}`;
    };
    for (const [path, expected] of [
      ["box", "BADARGUMENTS"],
      ["/zookeeper", "BADARGUMENTS"],
      ["/missing", "NONODE"],
      ["/missing/x", "NONODE"],
      ["/box", "NOTEMPTY"],
      ["/eph", "BADVERSION"],
      ["/locked/kid", "NOAUTH"],
      ["/plain/kid", `done ${OpCode.deleteContainer}`],
    ])
      expect(forwardDeleteContainer(path), path).to.equal(expected);
  });

  it("rejects reconfig on a standalone server with RECONFIGDISABLED or UNIMPLEMENTED", () => {
    const body = { joiningServers: null, leavingServers: "1", newMembers: null, curConfigId: -1n };
    const disabledClient = createFixture().client;
    expect(disabledClient.call(OpCode.reconfig, body).err).to.equal(ErrorCode.RECONFIGDISABLED);
    const enabledClient = createFixture({ prep: { reconfigEnabled: true } }).client;
    expect(enabledClient.call(OpCode.reconfig, body).err).to.equal(ErrorCode.UNIMPLEMENTED);
  });

  it("rejects only writes that grow the tree when memory is low", () => {
    const { client, harness } = createFixture({ prep: { enforceQuota: false } });
    harness.server.setMemoryState({ level: "short", spareBytes: 1e9 });
    const create = { path: "/new", data: null, acl: openAcl, flags: 0 };
    expect(client.call(OpCode.create, create).err).to.equal(ErrorCode.QUOTAEXCEEDED);
    expect(client.call(OpCode.setData, { path: "/plain", data: twoByteData, version: -1 }).err).to.equal(
      ErrorCode.QUOTAEXCEEDED,
    );
    expect(client.call(OpCode.setData, { path: "/full", data: null, version: -1 }).err).to.equal(0);
    expect(client.call(OpCode.delete, { path: "/plain/kid", version: -1 }).err).to.equal(0);
    harness.server.setMemoryState({ level: "enough", spareBytes: 1e9 });
    expect(client.call(OpCode.create, create).err).to.equal(0);
  });

  it("allows a write that exceeds a soft or unenforced quota", () => {
    const { client, harness } = createFixture();
    const softLimits = new TextEncoder().encode("count=1,bytes=2");
    client.callOk(OpCode.setData, {
      path: "/zookeeper/quota/full/zookeeper_limits",
      data: softLimits,
      version: -1,
    });
    harness.takeEffects();
    client.create("/full/more");
    const warnings = harness.takeEffects().filter((effect) => effect.tag === "report");
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.have.property("message").that.includes("/full").and.includes("soft limit is 1");
    const unenforcedFixture = createFixture({ prep: { enforceQuota: false } });
    unenforcedFixture.client.create("/full/more");
    expect(unenforcedFixture.harness.effects.filter((effect) => effect.tag === "report")).to.deep.equal([]);
  });

  describe("quota data", () => {
    const limitsPath = "/zookeeper/quota/full/zookeeper_limits";
    const statsPath = "/zookeeper/quota/full/zookeeper_stats";
    const malformedData = new TextEncoder().encode("count=,byteHardLimit=3");
    const restoreMarker = { type: OpCode.check, record: { path: "/zookeeper/quota", version: -1 } } as const;

    it("rejects malformed quota data before it checks the version", () => {
      const { client } = createFixture();
      for (const path of [limitsPath, statsPath]) {
        for (const data of [malformedData, new TextEncoder().encode("=5"), null])
          expect(client.call(OpCode.setData, { path, data, version: 9 }).err).to.equal(
            ErrorCode.BADARGUMENTS,
          );
        const createRequest = { path, data: malformedData, acl: openAcl, flags: 0 };
        expect(client.call(OpCode.create, createRequest).err).to.equal(ErrorCode.NODEEXISTS);
        client.callOk(OpCode.delete, { path, version: -1 });
        expect(client.call(OpCode.create, createRequest).err).to.equal(ErrorCode.BADARGUMENTS);
        const [result] = client.callOk(OpCode.multi, [{ type: OpCode.create, record: createRequest }]);
        expect(result.record).to.deep.equal({ err: ErrorCode.BADARGUMENTS });
      }
      client.create("/plain/zookeeper_limits", malformedData);
    });

    it("rejects a quota znode directly under /zookeeper/quota", () => {
      const { client } = createFixture();
      for (const path of ["/zookeeper/quota/zookeeper_limits", "/zookeeper/quota/zookeeper_stats"])
        for (const data of [new Uint8Array(0), null])
          expect(client.call(OpCode.create, { path, data, acl: openAcl, flags: 0 }).err).to.equal(
            ErrorCode.BADARGUMENTS,
          );
    });

    it("creates a quota znode with null data", () => {
      const { client } = createFixture();
      for (const path of [limitsPath, statsPath]) {
        client.callOk(OpCode.delete, { path, version: -1 });
        client.callOk(OpCode.create, { path, data: null, acl: openAcl, flags: 0 });
      }
      client.create("/full/more");
    });

    it("enforces the valid entries of malformed limits that a restore has written", () => {
      const { client } = createFixture();
      const record = { path: limitsPath, data: malformedData, version: -1 };
      client.callOk(OpCode.multi, [{ type: OpCode.setData, record }, restoreMarker]);
      const setDataBytes = (length: number): number =>
        client.call(OpCode.setData, { path: "/full", data: new Uint8Array(length), version: -1 }).err;
      expect([setDataBytes(4), setDataBytes(3)]).to.deep.equal([ErrorCode.QUOTAEXCEEDED, ErrorCode.OK]);
    });

    it("does not let a restore overwrite the usage with malformed data", () => {
      const { client } = createFixture();
      const record = { path: statsPath, data: malformedData, version: -1 };
      const [result] = client.callOk(OpCode.multi, [{ type: OpCode.setData, record }, restoreMarker]);
      expect(result.record).to.deep.equal({ err: ErrorCode.BADARGUMENTS });
    });
  });

  it("returns the Stat of a new zookeeper_stats node before filling in quota usage", () => {
    const { client } = createFixture();
    const path = "/zookeeper/quota/full/zookeeper_stats";
    const data = new TextEncoder().encode("count=0");
    client.callOk(OpCode.delete, { path, version: -1 });
    const singleResult = client.callOk(OpCode.create2, { path, data, acl: openAcl, flags: 0 });
    expect(singleResult.stat.dataLength).to.equal(data.length);
    expect(client.callOk(OpCode.exists, { path, watch: false }).stat.dataLength).to.be.above(data.length);
    const [, createResult] = client.callOk(OpCode.multi, [
      { type: OpCode.delete, record: { path, version: -1 } },
      { type: OpCode.create2, record: { path, data, acl: openAcl, flags: 0 } },
    ]);
    expect(createResult.record).to.have.nested.property("stat.dataLength", data.length);
  });

  it("requests that follow an in-flight setACL are checked against the new ACL", () => {
    const { client, harness } = createFixture();
    const setAclXid = client.send(OpCode.setACL, { path: "/plain", acl: readOnlyAcl, version: -1 });
    const createXid = client.send(OpCode.create, { path: "/plain/x", data: null, acl: openAcl, flags: 0 });
    harness.settle();
    expect(client.takeReply(setAclXid).err).to.equal(0);
    expect(client.takeReply(createXid).err).to.equal(ErrorCode.NOAUTH);
  });

  it("consumes a zxid for a malformed request only if the request is a multi", () => {
    const { client, harness } = createFixture();
    const { server } = harness;
    const previousZxid = server.lastProcessedZxid;
    for (const type of [1, 2, 5, 7, 15, 16, 19, 21]) {
      const xid = client.sendRaw(type, Uint8Array.of(0, 0, 0));
      expect(client.takeReply(xid)).to.deep.include({
        err: ErrorCode.MARSHALLINGERROR,
        zxid: previousZxid,
        body: null,
      });
    }
    expect(harness.lastAppendedZxid).to.equal(previousZxid);
    const xid = client.sendRaw(OpCode.multi, Uint8Array.of(0, 0, 0));
    harness.settle();
    expect(client.takeReply(xid)).to.deep.include({
      err: ErrorCode.MARSHALLINGERROR,
      zxid: previousZxid + 1n,
      body: null,
    });
  });
});

describe("multi", () => {
  const create = (path: string, flags = 0): MultiRequestOp => ({
    type: OpCode.create,
    record: { path, data: null, acl: openAcl, flags },
  });
  const createDeleteOp = (path: string): MultiRequestOp => ({
    type: OpCode.delete,
    record: { path, version: -1 },
  });
  const failingOp = createDeleteOp("/missing");

  it("reports OK for operations before the failed operation and RUNTIMEINCONSISTENCY for those after", () => {
    const { client, harness } = createFixture();
    const initialDigest = harness.server.tree.getDigest();
    const results = client.callOk(OpCode.multi, [
      create("/x"),
      create("/x/y"),
      failingOp,
      create("/z"),
      failingOp,
    ]);
    expect(results.map(({ type, record }) => [type, record])).to.deep.equal(
      [0, 0, ErrorCode.NONODE, -2, -2].map((err) => [OpCode.error, { err }]),
    );
    expect(harness.server.tree.getDigest()).to.equal(initialDigest);
    expect(harness.server.tree.find("/x")).to.equal(-1);
  });

  it("leaves no pending changes behind when it is rejected as a whole", () => {
    const { client, harness } = createFixture();
    client.callOk(OpCode.create, { path: "/bare", data: null, acl: openAcl, flags: 0 });
    const nullIdOp: MultiRequestOp = {
      type: OpCode.create,
      record: { path: "/bare/b", data: null, acl: nullIdAcl, flags: 0 },
    };
    const multiXid = client.send(OpCode.multi, [create("/bare/a"), nullIdOp]);
    const deleteXid = client.send(OpCode.delete, { path: "/bare", version: -1 });
    harness.settle();
    expect(client.takeReply(multiXid).err).to.equal(ErrorCode.MARSHALLINGERROR);
    expect(client.takeReply(deleteXid).err).to.equal(0);
    const loggedTxns = harness.log.slice(-2).map(({ body }) => readTxn(new JuteReader(body)));
    expect(loggedTxns.map(({ op }) => op.type)).to.deep.equal([OpCode.error, OpCode.delete]);
    expect(loggedTxns.map(({ digest }) => digest)).to.deep.equal([null, harness.server.tree.getDigest()]);
  });

  it("treats an ephemeral-flagged container as ephemeral only within the multi that creates it", () => {
    const { client } = createFixture();
    const containerOp: MultiRequestOp = {
      type: OpCode.createContainer,
      record: { path: "/odd", data: null, acl: openAcl, flags: 1 },
    };
    const results = client.callOk(OpCode.multi, [containerOp, create("/odd/kid")]);
    expect(results.map(({ record }) => record)).to.deep.equal([
      { err: 0 },
      { err: ErrorCode.NOCHILDRENFOREPHEMERALS },
    ]);
    client.callOk(OpCode.multi, [containerOp]);
    client.callOk(OpCode.multi, [create("/odd/kid")]);
  });

  it("checks permissions for every operation, regardless of its position", () => {
    const { client } = createFixture();
    const deniedOps = [create("/locked/x"), createDeleteOp("/locked/kid")];
    for (const [position, op] of [0, 1, 2, 3].flatMap((position) =>
      deniedOps.map((op) => [position, op] as const),
    )) {
      const ops = [create("/x"), create("/y"), create("/z")];
      const results = client.callOk(OpCode.multi, ops.toSpliced(position, 0, op));
      const expected = [0, 1, 2, 3].map((i) => (i < position ? 0 : i === position ? ErrorCode.NOAUTH : -2));
      expect(results.map(({ record }) => record)).to.deep.equal(expected.map((err) => ({ err })));
    }
  });

  it("rolls back sequence counters and versions on failure while other writes are in flight", () => {
    const { client, harness } = createFixture();
    client.create("/seq");
    const firstXid = client.send(OpCode.create, { path: "/seq/n-", data: null, acl: openAcl, flags: 2 });
    const failedXid = client.send(OpCode.multi, [
      create("/seq/n-", 2),
      { type: OpCode.setData, record: { path: "/seq", data: twoByteData, version: 0 } },
      createDeleteOp("/plain/kid"),
      create("/plain/kid"),
      failingOp,
    ]);
    const secondXid = client.send(OpCode.create, { path: "/seq/n-", data: null, acl: openAcl, flags: 2 });
    const setDataXid = client.send(OpCode.setData, { path: "/seq", data: null, version: 0 });
    harness.settle();
    expect(client.takeReply(firstXid).body).to.deep.equal({ path: "/seq/n-0000000000" });
    expect(client.takeReply(failedXid).err).to.equal(0);
    expect(client.takeReply(secondXid).body).to.deep.equal({ path: "/seq/n-0000000001" });
    expect(client.takeReply(setDataXid).err).to.equal(0);
  });

  it("applies each operation to the state left by the preceding operations", () => {
    const { client, harness } = createFixture();
    const createSetDataOp = (version: number): MultiRequestOp => ({
      type: OpCode.setData,
      record: { path: "/m", data: twoByteData, version },
    });
    const results = client.callOk(OpCode.multi, [
      create("/m"),
      createDeleteOp("/m"),
      { type: OpCode.create2, record: { path: "/m", data: null, acl: openAcl, flags: 0 } },
      createSetDataOp(0),
      create("/m/k-", 2),
      create("/m/k-", 2),
      createSetDataOp(1),
      { type: OpCode.check, record: { path: "/m", version: 2 } },
    ]);
    expect(results.map(({ type }) => type)).to.deep.equal([1, 2, 15, 5, 1, 1, 5, 13]);
    expect(results[4].record).to.deep.equal({ path: "/m/k-0000000000" });
    expect(results[5].record).to.deep.equal({ path: "/m/k-0000000001" });
    const zxid = harness.server.lastProcessedZxid;
    const stats = results.flatMap(({ record }) => ("stat" in record ? [record.stat] : []));
    expect(stats.map((stat) => [stat.version, stat.numChildren])).to.deep.equal([
      [0, 0],
      [1, 0],
      [2, 2],
    ]);
    for (const { czxid, mzxid } of stats) expect([czxid, mzxid]).to.deep.equal([zxid, zxid]);
  });

  it("is rejected as a whole if it contains an unsupported or malformed operation", () => {
    const { client } = createFixture();
    const readOp: MultiRequestOp = { type: OpCode.getData, record: { path: "/plain", watch: false } };
    const invalidCases: [string, MultiRequestOp[]][] = [
      ["a read", [readOp]],
      ["a read after a write", [create("/x"), readOp]],
      ["invalid flags", [create("/x"), create("/y", 7)]],
      ["a null path", [create("/x"), { type: OpCode.delete, record: { path: null, version: -1 } }]],
      [
        "a null ID in an ACL",
        [create("/x"), { type: OpCode.create, record: { path: "/y", data: null, acl: nullIdAcl, flags: 0 } }],
      ],
    ];
    for (const [title, ops] of invalidCases) {
      const reply = client.call(OpCode.multi, ops);
      expect([reply.err, reply.body], title).to.deep.equal([ErrorCode.MARSHALLINGERROR, null]);
      expect(client.call(OpCode.exists, { path: "/x", watch: false }).err, title).to.equal(ErrorCode.NONODE);
    }
  });

  it("derives the node type from the create mode, not the opcode", () => {
    const { client } = createFixture({ prep: { extendedTypesEnabled: true } });
    const createTtlOp = (path: string, flags: number): MultiRequestOp => ({
      type: OpCode.createTTL,
      record: { path, data: null, acl: openAcl, flags, ttl: -1n },
    });
    const results = client.callOk(OpCode.multi, [
      create("/c", 4),
      createTtlOp("/p", 0),
      createTtlOp("/t", 4),
      createTtlOp("/e", 1),
    ]);
    expect(results.map(({ type }) => type)).to.deep.equal([15, 1, 15, 1]);
    expect(client.callOk(OpCode.exists, { path: "/e", watch: false }).stat.ephemeralOwner).to.equal(
      client.sessionId,
    );
    const invalidResults = client.callOk(OpCode.multi, [create("/x"), createTtlOp("/y", 7), create("/z")]);
    expect(invalidResults.map(({ record }) => record)).to.deep.equal(
      [0, ErrorCode.BADARGUMENTS, -2].map((err) => ({ err })),
    );
  });

  it("consumes a zxid when rejected for a missing TTL, but not for a null ACL", () => {
    const { client, harness } = createFixture({ prep: { extendedTypesEnabled: true } });
    const previousZxid = harness.server.lastProcessedZxid;
    const expectedRejection = { err: ErrorCode.MARSHALLINGERROR, body: null };
    expect(client.call(OpCode.multi, [create("/t", 5)])).to.deep.include({
      ...expectedRejection,
      zxid: previousZxid + 1n,
    });
    const nullAclOp: MultiRequestOp = {
      type: OpCode.create2,
      record: { path: "/b", data: null, acl: null, flags: 0 },
    };
    expect(client.call(OpCode.multi, [nullAclOp])).to.deep.include({
      ...expectedRejection,
      zxid: previousZxid + 1n,
    });
    expect(client.call(OpCode.multi, [create("/n", 5), nullAclOp])).to.deep.include({
      ...expectedRejection,
      zxid: previousZxid + 2n,
    });
  });

  it("consumes a zxid even when it is empty", () => {
    const { client, harness } = createFixture();
    const previousZxid = harness.server.lastProcessedZxid;
    const reply = client.call(OpCode.multi, []);
    expect([reply.err, reply.zxid, reply.body]).to.deep.equal([0, previousZxid + 1n, []]);
  });

  it("checks quotas without counting earlier operations in the same multi", () => {
    const { client } = createFixture();
    const limits = new TextEncoder().encode("count=-1,bytes=-1=;countHardLimit=2");
    client.callOk(OpCode.setData, {
      path: "/zookeeper/quota/full/zookeeper_limits",
      data: limits,
      version: -1,
    });
    client.callOk(OpCode.multi, [create("/full/a"), create("/full/b")]);
    const thirdCreateRequest = { path: "/full/c", data: null, acl: openAcl, flags: 0 };
    expect(client.call(OpCode.create, thirdCreateRequest).err).to.equal(ErrorCode.QUOTAEXCEEDED);
  });
});
