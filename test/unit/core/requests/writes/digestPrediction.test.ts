import { expect } from "chai";
import fc from "fast-check";
import { ErrorCode } from "../../../../../protocol/errorCodes.ts";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import type { CreateRequest } from "../../../../../protocol/records/client.ts";
import { applyTxn } from "../../../../../src/core/requests/writes/applyTxn.ts";
import { readTxn } from "../../../../../src/core/requests/writes/txnOp.ts";
import { DataTree } from "../../../../../src/core/tree/dataTree.ts";
import { openAcl, type CoreClient } from "../../../../harness/coreClient.ts";
import { CoreHarness, defaultPrepOptions } from "../../../../harness/coreHarness.ts";
import { RandomClients } from "../../../../harness/randomClients.ts";
import { dumpTree, recomputeDigest } from "../../../../harness/treeDump.ts";

/**
 * Replays the log onto an empty tree and asserts that each record's digest matches the tree's digest after
 * that record.
 */
function verifyLoggedDigests(
  { log, server }: CoreHarness,
  treeOptions = { ...defaultPrepOptions, extendedTypesEnabled: true },
): DataTree {
  const tree = new DataTree(treeOptions);
  for (const { zxid, body } of log) {
    const { header, op, digest } = readTxn(new JuteReader(new Uint8Array(body)));
    expect(header.zxid).to.equal(zxid);
    applyTxn(tree, header, op, null);
    if (op.type === OpCode.error) expect(digest).to.equal(null);
    else expect(digest, `zxid ${zxid}, type ${op.type}`).to.equal(tree.getDigest());
  }
  expect(dumpTree(tree)).to.deep.equal(dumpTree(server.tree));
  return tree;
}

describe("digest prediction", () => {
  it("matches the tree digest after each transaction under random workloads", () => {
    fc.assert(
      fc.property(fc.integer(), fc.boolean(), (seed, closeSessionTxnEnabled) => {
        const workload = new RandomClients(seed, { prep: { closeSessionTxnEnabled } });
        for (let i = 0; i < 120; i++) workload.step();
        workload.harness.settle();
        const tree = verifyLoggedDigests(workload.harness);
        expect(tree.getDigest()).to.equal(recomputeDigest(tree));
      }),
      { numRuns: 100 },
    );
  });

  it("accounts for ephemeral creates that are in flight when their session closes", () => {
    for (const closeSessionTxnEnabled of [true, false]) {
      const harness = new CoreHarness({ prep: { closeSessionTxnEnabled } });
      const client = harness.createSession();
      const otherClient = harness.createSession();
      client.create("/dir");
      client.create("/empty-soon");
      client.create("/empty-soon/last", null, 1);
      client.create("/dir/applied", null, 1);
      client.create("/dir/gone", null, 1);
      client.send(OpCode.create, { path: "/dir/under-way", data: null, acl: openAcl, flags: 1 });
      client.send(OpCode.delete, { path: "/dir/gone", version: -1 });
      client.send(OpCode.create, { path: "/dir/plain", data: null, acl: openAcl, flags: 0 });
      client.send(OpCode.closeSession, {});
      // The server processes these requests before the writes above are applied to the tree, so it must use
      // the pending changes to see that the ephemeral node is gone and /empty-soon has no children.
      const recreateXid = otherClient.send(OpCode.create, {
        path: "/dir/under-way",
        data: null,
        acl: openAcl,
        flags: 1,
      });
      const deleteParentXid = otherClient.send(OpCode.delete, { path: "/empty-soon", version: -1 });
      harness.settle();
      expect(otherClient.takeReply(recreateXid).err).to.equal(0);
      expect(
        otherClient.takeReply(deleteParentXid).err,
        "the parent of the last ephemeral can be deleted",
      ).to.equal(0);
      expect(dumpTree(harness.server.tree)).to.include.keys("/dir/plain", "/dir/under-way");
      expect(harness.server.tree.getEphemerals(client.sessionId)).to.deep.equal([]);
      expect(harness.server.tree.getEphemerals(otherClient.sessionId)).to.deep.equal(["/dir/under-way"]);
      verifyLoggedDigests(harness, defaultPrepOptions);
      const [closeRecord] = harness.log.flatMap(({ body }) => {
        const { op } = readTxn(new JuteReader(new Uint8Array(body)));
        return op.type === OpCode.closeSession ? [op.record] : [];
      });
      const paths = closeRecord?.paths2Delete?.slice().sort() ?? null;
      expect(paths).to.deep.equal(
        closeSessionTxnEnabled ? ["/dir/applied", "/dir/under-way", "/empty-soon/last"] : null,
      );
    }
  });

  it("treats committed ephemeral nodes as deleted while their session's close is in flight", () => {
    const harness = new CoreHarness();
    const owner = harness.createSession();
    const other = harness.createSession();
    for (const path of ["/changed", "/recreated", "/unchanged"]) owner.create(path, null, 1);
    other.create("/other", null, 1);
    const set = (path: string): number => other.send(OpCode.setData, { path, data: null, version: -1 });
    const xids = [set("/changed")];
    owner.send(OpCode.closeSession, {});
    xids.push(set("/changed"), set("/unchanged"), set("/other"));
    xids.push(other.send(OpCode.create, { path: "/recreated", data: null, acl: openAcl, flags: 1 }));
    expect(harness.server.prep.changes.getEphemerals(owner.sessionId)).to.deep.equal([]);
    harness.settle();
    const { OK, NONODE } = ErrorCode;
    expect(xids.map((xid) => other.takeReply(xid).err)).to.deep.equal([OK, NONODE, NONODE, OK, OK]);
    expect(harness.server.tree.getEphemerals(other.sessionId)).to.have.members(["/other", "/recreated"]);
    verifyLoggedDigests(harness, defaultPrepOptions);
  });

  it("lists a recreated node in closeSession in the same order as ZooKeeper", () => {
    // Both paths have the same Java hash code.
    const [firstPath, secondPath] = ["/Aa", "/BB"];
    const createEphemeralRequest = (path: string): CreateRequest => ({
      path,
      data: null,
      acl: openAcl,
      flags: 1,
    });
    const getCloseSessionRecord = (
      sendInFlightWrites: (client: CoreClient) => void,
      existingPaths: readonly string[],
    ): unknown => {
      const harness = new CoreHarness();
      const client = harness.createSession();
      for (const path of existingPaths) client.create(path, null, 1);
      sendInFlightWrites(client);
      client.send(OpCode.closeSession, {});
      harness.settle();
      const lastTxn = harness.log.at(-1);
      return lastTxn && readTxn(new JuteReader(lastTxn.body)).op.record;
    };
    const paths2Delete = [secondPath, firstPath];
    const recordAfterDelete = getCloseSessionRecord(
      (client) => {
        client.send(OpCode.delete, { path: firstPath, version: -1 });
        client.send(OpCode.create, createEphemeralRequest(firstPath));
      },
      [firstPath, secondPath],
    );
    expect(recordAfterDelete).to.deep.equal({ paths2Delete });
    const recordAfterRejectedMulti = getCloseSessionRecord((client) => {
      const failingCheckOp = { type: OpCode.check, record: { path: "/missing", version: -1 } };
      client.send(OpCode.multi, [
        { type: OpCode.create, record: createEphemeralRequest(firstPath) },
        failingCheckOp,
      ]);
      client.send(OpCode.create, createEphemeralRequest(secondPath));
      client.send(OpCode.create, createEphemeralRequest(firstPath));
    }, []);
    expect(recordAfterRejectedMulti).to.deep.equal({ paths2Delete });
  });

  it("stays correct if the tree treats an ephemeral node as a TTL node", () => {
    // With emulate353TTLNodes, a session ID issued by a server with a high ID is mistaken for a TTL, as in
    // ZooKeeper 3.5.3.
    const emulate353TTLNodes = true;
    const prep = { extendedTypesEnabled: true, emulate353TTLNodes, closeSessionTxnEnabled: false };
    const harness = new CoreHarness({ sessionServerId: 200, emulate353TTLNodes, prep });
    const client = harness.createSession();
    const otherClient = harness.createSession();
    client.send(OpCode.create, { path: "/e", data: null, acl: openAcl, flags: 1 });
    client.send(OpCode.closeSession, {});
    otherClient.send(OpCode.create, { path: "/e", data: null, acl: openAcl, flags: 0 });
    harness.settle();
    const getChildren = (): unknown => otherClient.call(OpCode.getChildren, { path: "/", watch: false }).body;
    expect(getChildren()).to.deep.equal({ children: ["zookeeper", "e"] });
    expect(otherClient.call(OpCode.delete, { path: "/e", version: -1 }).err).to.equal(0);
    expect(getChildren()).to.deep.equal({ children: ["zookeeper"] });
  });

  it("stays correct if a closeSession is too large to list every ephemeral node", () => {
    // Each encoded path has a 4-byte length prefix, a slash and ten 2-byte letters.
    const pathBytes = 4 + 1 + 20;
    for (const [count, listedCount] of [
      [16, 16],
      [17, 1],
    ]) {
      const harness = new CoreHarness({ prep: { maxTxnBytes: 16 * pathBytes } });
      const client = harness.createSession();
      const otherClient = harness.createSession();
      for (let i = 0; i < count; i++)
        client.create(`/${"ä".repeat(9)}${String.fromCharCode(0xe0 + i)}`, null, 1);
      const closeXid = client.send(OpCode.closeSession, {});
      const createXid = otherClient.send(OpCode.create, { path: "/a", data: null, acl: openAcl, flags: 0 });
      harness.settle();
      expect([client.takeReply(closeXid).err, otherClient.takeReply(createXid).err]).to.deep.equal([0, 0]);
      expect(harness.server.tree.ephemeralsCount).to.equal(0);
      verifyLoggedDigests(harness, defaultPrepOptions);
      const ops = harness.log.map(({ body }) => readTxn(new JuteReader(new Uint8Array(body))).op);
      const listedPaths = ops.flatMap((op) =>
        op.type === OpCode.closeSession ? (op.record?.paths2Delete ?? []) : [],
      );
      expect(listedPaths).to.have.length(listedCount);
    }
  });

  it("accounts for recreating an ephemeral node omitted from an oversized closeSession", () => {
    const harness = new CoreHarness({ prep: { maxTxnBytes: 48 } });
    const [client, otherClient] = [harness.createSession(), harness.createSession()];
    const paths = Array.from({ length: 9 }, (_, i) => `/${i}`);
    for (const path of paths) client.create(path, null, 1);
    client.send(OpCode.closeSession, {});
    const [recreatedPath, deletedPath] = paths;
    for (const path of [recreatedPath, deletedPath]) otherClient.send(OpCode.delete, { path, version: -1 });
    otherClient.send(OpCode.create, { path: recreatedPath, data: null, acl: openAcl, flags: 0 });
    harness.settle();
    expect(paths.filter((path) => harness.server.tree.find(path) >= 0)).to.deep.equal([recreatedPath]);
    verifyLoggedDigests(harness, defaultPrepOptions);
  });

  it("accounts for an ephemeral node recreated by another session before closeSession", () => {
    const harness = new CoreHarness();
    const [client, otherClient] = [harness.createSession(), harness.createSession()];
    const createEphemeralRequest = (path: string) => ({ path, data: null, acl: openAcl, flags: 1 });
    for (const path of ["/theirs", "/ours", "/gone"]) client.create(path, null, 1);
    for (const path of ["/theirs", "/ours", "/gone"]) otherClient.send(OpCode.delete, { path, version: -1 });
    otherClient.send(OpCode.create, createEphemeralRequest("/theirs"));
    client.send(OpCode.create, createEphemeralRequest("/ours"));
    client.send(OpCode.setData, { path: "/ours", data: null, version: -1 });
    otherClient.send(OpCode.multi, [
      { type: OpCode.create, record: createEphemeralRequest("/taken-back") },
      { type: OpCode.check, record: { path: "/none", version: -1 } },
    ]);
    client.send(OpCode.closeSession, {});
    harness.settle();
    const { tree } = harness.server;
    expect(["/theirs", "/ours", "/gone"].map((path) => tree.find(path) >= 0)).to.deep.equal([
      true,
      false,
      false,
    ]);
    expect(tree.getEphemerals(otherClient.sessionId)).to.deep.equal(["/theirs"]);
    verifyLoggedDigests(harness, defaultPrepOptions);
  });

  it("logs no digest when digests are disabled", () => {
    const harness = new CoreHarness({ prep: { digestEnabled: false } });
    harness.createSession().create("/a");
    for (const { body } of harness.log)
      expect(readTxn(new JuteReader(new Uint8Array(body))).digest).to.equal(null);
  });

  it("derives ephemeralOwner from the opcode, not from the create flags", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    client.callOk(OpCode.createContainer, { path: "/container", data: null, acl: openAcl, flags: 0 });
    client.create("/plain", null, 4);
    client.callOk(OpCode.createContainer, { path: "/odd", data: null, acl: openAcl, flags: 1 });
    const { tree } = harness.server;
    const ownerKinds = ["/container", "/plain", "/odd"].map((path) => tree.getOwnerKind(tree.find(path)));
    expect(ownerKinds).to.deep.equal(["container", "void", "container"]);
    verifyLoggedDigests(harness, defaultPrepOptions);
  });
});
