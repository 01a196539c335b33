import { expect } from "chai";
import { ErrorCode } from "../../../../../protocol/errorCodes.ts";
import { AddWatchMode } from "../../../../../protocol/flags.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import type { ACL } from "../../../../../protocol/records/client.ts";
import { openAcl, type CoreClient } from "../../../../harness/coreClient.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";

const adminOnlyAcl: ACL[] = [{ perms: 16, id: { scheme: "world", id: "anyone" } }];
const writeOnlyAcl: ACL[] = [{ perms: 2, id: { scheme: "world", id: "anyone" } }];

/**
 * Creates the znodes /open and /open/kid (open ACL), /secret (WRITE permission only) and /admin (ADMIN
 * permission only).
 */
function createFixture(): { harness: CoreHarness; client: CoreClient } {
  const harness = new CoreHarness();
  const client = harness.createSession();
  for (const path of ["/open", "/open/kid", "/secret", "/admin"]) client.create(path);
  client.callOk(OpCode.setACL, { path: "/secret", acl: writeOnlyAcl, version: -1 });
  client.callOk(OpCode.setACL, { path: "/admin", acl: adminOnlyAcl, version: -1 });
  return { harness, client };
}

/**
 * Runs exists, getData, getChildren, getChildren2, getACL and getAllChildrenNumber on a path and returns the
 * error codes.
 */
function runAllReads(client: CoreClient, path: string | null): number[] {
  return [
    client.call(OpCode.exists, { path, watch: false }),
    client.call(OpCode.getData, { path, watch: false }),
    client.call(OpCode.getChildren, { path, watch: false }),
    client.call(OpCode.getChildren2, { path, watch: false }),
    client.call(OpCode.getACL, { path }),
    client.call(OpCode.getAllChildrenNumber, { path }),
  ].map(({ err, body }) => {
    expect(body === null, "an error reply has no body").to.equal(err !== 0);
    return err;
  });
}

describe("read request handling", () => {
  it("returns the same error codes as ZooKeeper for missing, malformed and unreadable paths", () => {
    const { client } = createFixture();
    const { NONODE, NOAUTH, MARSHALLINGERROR, BADARGUMENTS } = ErrorCode;
    const repeatForAllReads = (code: number): number[] => Array.from({ length: 6 }, () => code);
    const cases: [string | null, number[]][] = [
      ["/open", repeatForAllReads(0)],
      ["/", repeatForAllReads(0)],
      ["", repeatForAllReads(0)],
      ["/missing", repeatForAllReads(NONODE)],
      ["open", repeatForAllReads(NONODE)],
      ["/open/", repeatForAllReads(NONODE)],
      ["/open/../open", repeatForAllReads(NONODE)],
      [null, repeatForAllReads(MARSHALLINGERROR)],
      // Only exists() checks for NUL characters. Only getACL() accepts ADMIN permission instead of READ.
      ["/a\0b", [BADARGUMENTS, ...repeatForAllReads(NONODE).slice(1)]],
      ["/secret", repeatForAllReads(NOAUTH)],
      ["/admin", [NOAUTH, NOAUTH, NOAUTH, NOAUTH, 0, NOAUTH]],
    ];
    for (const [path, errorCodes] of cases)
      expect(runAllReads(client, path), String(path)).to.deep.equal(errorCodes);
  });

  it("sets a watch on a missing node only for an exists request", () => {
    const { client, harness } = createFixture();
    const { watches } = harness.server;
    client.call(OpCode.getData, { path: "/missing", watch: true });
    client.call(OpCode.getChildren, { path: "/secret", watch: true });
    client.call(OpCode.exists, { path: "/secret", watch: true });
    expect(watches.watchCount).to.equal(0);
    client.call(OpCode.exists, { path: "/missing", watch: true });
    client.call(OpCode.getData, { path: "/open", watch: true });
    client.call(OpCode.getChildren, { path: "/open", watch: true });
    expect(watches.watchCount).to.equal(3);
    client.create("/missing");
    client.callOk(OpCode.setData, { path: "/open", data: null, version: -1 });
    client.create("/open/other");
    const events = client
      .takeReceived()
      .flatMap((message) => (message.kind === "event" ? [[message.type, message.path]] : []));
    expect(events).to.deep.equal([
      [1, "/missing"],
      [3, "/open"],
      [4, "/open"],
    ]);
  });

  it("masks digests in getACL replies for clients without ADMIN permission", () => {
    const { client } = createFixture();
    const digestEntry = { perms: 31, id: { scheme: "digest", id: "bob:secret=" } };
    const readableEntry = { perms: 1, id: { scheme: "world", id: "anyone" } };
    client.create("/d");
    client.callOk(OpCode.setACL, { path: "/d", acl: [digestEntry, readableEntry], version: -1 });
    const visibleIds = client.callOk(OpCode.getACL, { path: "/d" }).acl?.map(({ id }) => id.id);
    expect(visibleIds).to.deep.equal(["bob:x", "anyone"]);
  });

  it("filters getEphemerals results by session and path prefix", () => {
    const { client, harness } = createFixture();
    const otherClient = harness.createSession();
    for (const path of ["/ea", "/eab", "/open/e"]) client.create(path, null, 1);
    otherClient.create("/other", null, 1);
    const listEphemerals = (prefixPath: string | null) =>
      client.callOk(OpCode.getEphemerals, { prefixPath }).ephemerals?.slice().sort();
    expect(listEphemerals("/ea")).to.deep.equal(["/ea", "/eab"]);
    expect(listEphemerals("/o")).to.deep.equal(["/open/e"]);
    for (const prefix of [null, "", " ", "/", "/\t"])
      expect(listEphemerals(prefix)).to.deep.equal(["/ea", "/eab", "/open/e"]);
  });

  it("lists and deletes ephemeral nodes in the order of a cloned Java HashSet", () => {
    const { client, harness } = createFixture();
    for (const path of ["/s0", "/s0/r"]) client.create(path);
    // The session's set of ephemeral paths has a larger capacity than its clone, so iterating over the
    // original would yield the longer path first.
    const paths = ["/s0/r/a", "/s0/r/ab0000000000"];
    for (const path of paths.toReversed()) client.create(path, null, 1);
    expect(client.callOk(OpCode.getEphemerals, { prefixPath: "/" }).ephemerals).to.deep.equal(paths);
    const watcher = harness.createSession();
    watcher.callOk(OpCode.addWatch, { path: "/s0/r", mode: AddWatchMode.PERSISTENT_RECURSIVE });
    client.callOk(OpCode.closeSession, {});
    const deletedPaths = watcher
      .takeReceived()
      .flatMap((message) => (message.kind === "event" && message.type === 2 ? [message.path] : []));
    expect(deletedPaths).to.deep.equal(paths);
  });

  it('returns a getAllChildrenNumber count that is one higher for "" than for "/"', () => {
    const { client } = createFixture();
    const countChildren = (path: string) => client.callOk(OpCode.getAllChildrenNumber, { path }).totalNumber;
    expect([
      countChildren("/"),
      countChildren(""),
      countChildren("/open"),
      countChildren("/open/kid"),
    ]).to.deep.equal([7, 8, 1, 0]);
  });

  it("echoes the path of a sync request without validating it", () => {
    const { client } = createFixture();
    for (const path of [null, "", "no path", "/"])
      expect(client.callOk(OpCode.sync, { path }).path).to.equal(path);
  });

  it("returns the user name of each identity for whoAmI", () => {
    const { client } = createFixture();
    client.callOk(OpCode.auth, { type: 0, scheme: "digest", auth: new TextEncoder().encode("bob:pw") });
    expect(client.callOk(OpCode.whoAmI, {}).clientInfo).to.have.deep.members([
      { authScheme: "ip", user: "127.0.0.1" },
      { authScheme: "digest", user: "bob" },
    ]);
  });

  it("echoes the request's xid, but always replies to a ping with xid -2", () => {
    const { client } = createFixture();
    for (const xid of [0, -1, 7, 7, 0x7fffffff, -0x80000000]) {
      client.send(OpCode.exists, { path: "/", watch: false }, xid);
      expect(client.takeReply(xid).err).to.equal(0);
    }
    client.send(OpCode.ping, {}, 99);
    expect(client.takeReply(-2).body).to.equal(null);
  });

  it("returns MARSHALLINGERROR for a malformed body without closing the connection", () => {
    const { client } = createFixture();
    for (const type of [3, 4, 6, 8, 9, 12, 17, 18, 22, 101, 103, 104, 105, 106]) {
      const xid = client.sendRaw(type, Uint8Array.of(0, 0));
      expect(client.takeReply(xid), `opcode ${type}`).to.deep.include({
        err: ErrorCode.MARSHALLINGERROR,
        body: null,
      });
    }
    expect(client.isClosed).to.equal(false);
  });

  it("returns UNIMPLEMENTED and disconnects for an unknown opcode or a check outside a multi", () => {
    for (const type of [0, 10, OpCode.check, 23, 99, 108, -1, -12]) {
      const { client } = createFixture();
      const xid = client.sendRaw(type);
      expect(client.takeReply(xid)).to.deep.include({ err: ErrorCode.UNIMPLEMENTED, zxid: -1n, body: null });
      expect(client.isClosed).to.equal(true);
    }
  });

  it("does not validate the path in addWatch, checkWatches or removeWatches", () => {
    const { client } = createFixture();
    for (const path of [null, "nonsense", "/secret"]) {
      expect(client.callOk(OpCode.addWatch, { path, mode: 0 })).to.deep.equal({ err: 0 });
      expect(
        client.call(OpCode.removeWatches, { path, type: 2 }).err,
        "applies only to standard watches",
      ).to.equal(ErrorCode.NOWATCHER);
      expect(client.call(OpCode.checkWatches, { path, type: 4 })).to.deep.include({ err: 0, body: null });
      expect(client.call(OpCode.removeWatches, { path, type: 3 })).to.deep.include({ err: 0, body: null });
    }
    expect(client.call(OpCode.addWatch, { path: "/", mode: 2 }).err).to.equal(ErrorCode.MARSHALLINGERROR);
    expect(client.call(OpCode.removeWatches, { path: "/", type: 6 }).err).to.equal(
      ErrorCode.MARSHALLINGERROR,
    );
  });

  it("rejects a multiRead that exceeds multiRead.maxOps or multiRead.maxResponseBytes", () => {
    const client = new CoreHarness({ multiReadMaxOps: 3, multiReadMaxResponseBytes: 15 }).createSession();
    client.callOk(OpCode.create, { path: "/a", data: new Uint8Array(8), acl: openAcl, flags: 0 });
    client.create("/a/kid");
    const getDataOp = { type: OpCode.getData, record: { path: "/a", watch: false } } as const;
    const getChildrenOp = { type: OpCode.getChildren, record: getDataOp.record } as const;
    const missingNodeOp = { type: OpCode.getData, record: { path: "/missing", watch: false } } as const;
    const errorCodes = [
      [getDataOp, getChildrenOp, missingNodeOp],
      [missingNodeOp, missingNodeOp, missingNodeOp, missingNodeOp],
      [getDataOp, getDataOp],
      [getChildrenOp, getChildrenOp, getChildrenOp],
    ].map((ops) => client.call(OpCode.multiRead, ops).err);
    const { OK, BADARGUMENTS } = ErrorCode;
    expect(errorCodes).to.deep.equal([OK, BADARGUMENTS, BADARGUMENTS, BADARGUMENTS]);
  });

  it("limits a multiRead to 1000 operations by default, as ZooKeeper 3.9.7 does", () => {
    const client = new CoreHarness().createSession();
    const op = { type: OpCode.getData, record: { path: "/", watch: false } } as const;
    const errorCodes = [1000, 1001].map(
      (length) =>
        client.call(
          OpCode.multiRead,
          Array.from({ length }, () => op),
        ).err,
    );
    expect(errorCodes).to.deep.equal([ErrorCode.OK, ErrorCode.BADARGUMENTS]);
  });

  it("limits the reply to a multiRead even without the configured limits", () => {
    const options = { multiReadMaxOps: 0, multiReadMaxResponseBytes: 0, maxOutboundBytes: 10_000 };
    const client = new CoreHarness(options).createSession();
    const op = { type: OpCode.getData, record: { path: "/", watch: false } } as const;
    const errorCodes = [100, 200].map(
      (length) =>
        client.call(
          OpCode.multiRead,
          Array.from({ length }, () => op),
        ).err,
    );
    expect(errorCodes).to.deep.equal([ErrorCode.OK, ErrorCode.BADARGUMENTS]);
  });

  it("continues a multiRead after a failed read but stops at an invalid operation", () => {
    const { client } = createFixture();
    const createGetDataOp = (path: string | null) =>
      ({ type: OpCode.getData, record: { path, watch: true } }) as const;
    const results = client.callOk(OpCode.multiRead, [
      createGetDataOp("/missing"),
      createGetDataOp("/open"),
      createGetDataOp("/secret"),
    ]);
    expect(results.map(({ type }) => type)).to.deep.equal([-1, 4, -1]);
    expect([results[0].record, results[2].record]).to.deep.equal([
      { err: ErrorCode.NONODE },
      { err: ErrorCode.NOAUTH },
    ]);
    const nullPathReply = client.call(OpCode.multiRead, [createGetDataOp("/open"), createGetDataOp(null)]);
    expect(nullPathReply.err).to.equal(ErrorCode.MARSHALLINGERROR);
    expect(nullPathReply.body).to.have.length(1);
    const writeOp = {
      type: OpCode.create,
      record: { path: "/x", data: null, acl: openAcl, flags: 0 },
    } as const;
    const writeOnlyReply = client.call(OpCode.multiRead, [writeOp]);
    expect([writeOnlyReply.err, writeOnlyReply.body]).to.deep.equal([ErrorCode.MARSHALLINGERROR, []]);
    const mixedReply = client.call(OpCode.multiRead, [createGetDataOp("/open"), writeOp]);
    expect([mixedReply.err, mixedReply.body]).to.deep.equal([ErrorCode.MARSHALLINGERROR, null]);
  });

  it("closes the connection but keeps the session after an unsupported auth scheme", () => {
    for (const scheme of ["world", "auth", "super", "sasl", "nonsense", null]) {
      const { client, harness } = createFixture();
      const xid = client.send(OpCode.auth, { type: 0, scheme, auth: new Uint8Array(0) }, -4);
      expect(client.takeReply(xid)).to.deep.include({ err: ErrorCode.AUTHFAILED, zxid: 0n });
      expect(client.isClosed).to.equal(true);
      expect(harness.server.sessions.count).to.equal(1);
    }
  });

  it("accepts a sasl request with a non-null token if no SASL users are configured", () => {
    const { client } = createFixture();
    expect(client.call(OpCode.sasl, { token: new Uint8Array(0) })).to.deep.include({ err: 0, zxid: 0n });
    client.send(OpCode.sasl, { token: null });
    expect([client.isClosed, client.received]).to.deep.equal([true, []]);
  });
});
