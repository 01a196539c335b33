import { expect } from "chai";
import fc from "fast-check";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import type { CreateRequest } from "../../../../protocol/records/client.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { applyTxn } from "../../../../src/core/writes/applyTxn.ts";
import { readTxn } from "../../../../src/core/writes/txnOp.ts";
import { openAcl, type CoreClient } from "../../../support/coreClient.ts";
import { CoreHarness, plainPrep } from "../../../support/coreHarness.ts";
import { RandomClients } from "../../../support/randomClients.ts";
import { digestFromScratch, dumpTree } from "../../../support/treeDump.ts";

/**
 * Replays the log onto an empty tree and asserts that each record's digest matches the tree's digest after
 * that record.
 */
function followDigests(
  { log, server }: CoreHarness,
  rules = { ...plainPrep, extendedTypesEnabled: true },
): DataTree {
  const tree = new DataTree(rules);
  for (const { zxid, body } of log) {
    const { header, op, digest } = readTxn(new JuteReader(new Uint8Array(body)));
    expect(header.zxid).to.equal(zxid);
    applyTxn(tree, header, op, null);
    if (op.type === OpCode.error) expect(digest).to.equal(null);
    else expect(digest, `zxid ${zxid}, type ${op.type}`).to.equal(tree.digest());
  }
  expect(dumpTree(tree)).to.deep.equal(dumpTree(server.tree));
  return tree;
}

describe("the digest predicted by the prep stage", () => {
  it("matches the tree after each transaction, with many writes in flight and some rejected", () => {
    fc.assert(
      fc.property(fc.integer(), fc.boolean(), (seed, closeSessionTxnEnabled) => {
        const clients = new RandomClients(seed, { prep: { closeSessionTxnEnabled } });
        for (let i = 0; i < 120; i++) clients.step();
        clients.harness.settle();
        const tree = followDigests(clients.harness);
        expect(tree.digest()).to.equal(digestFromScratch(tree));
      }),
      { numRuns: 100 },
    );
  });

  it("includes ephemerals whose creates are in flight when their session closes", () => {
    for (const closeSessionTxnEnabled of [true, false]) {
      const harness = new CoreHarness({ prep: { closeSessionTxnEnabled } });
      const client = harness.session();
      const other = harness.session();
      client.create("/dir");
      client.create("/empty-soon");
      client.create("/empty-soon/last", null, 1);
      client.create("/dir/applied", null, 1);
      client.create("/dir/gone", null, 1);
      client.send(OpCode.create, { path: "/dir/under-way", data: null, acl: openAcl, flags: 1 });
      client.send(OpCode.delete, { path: "/dir/gone", version: -1 });
      client.send(OpCode.create, { path: "/dir/plain", data: null, acl: openAcl, flags: 0 });
      client.send(OpCode.closeSession, {});
      // These requests follow immediately, before the tree has applied any of the writes above. They must
      // already see that the ephemeral path is free and that /empty-soon has no children.
      const again = other.send(OpCode.create, { path: "/dir/under-way", data: null, acl: openAcl, flags: 1 });
      const parent = other.send(OpCode.delete, { path: "/empty-soon", version: -1 });
      harness.settle();
      expect(other.takeReply(again).err).to.equal(0);
      expect(other.takeReply(parent).err, "the parent of the last ephemeral").to.equal(0);
      expect(dumpTree(harness.server.tree)).to.include.keys("/dir/plain", "/dir/under-way");
      expect(harness.server.tree.ephemeralsOf(client.sessionId)).to.deep.equal([]);
      expect(harness.server.tree.ephemeralsOf(other.sessionId)).to.deep.equal(["/dir/under-way"]);
      followDigests(harness, plainPrep);
      const [close] = harness.log.flatMap(({ body }) => {
        const { op } = readTxn(new JuteReader(new Uint8Array(body)));
        return op.type === OpCode.closeSession ? [op.record] : [];
      });
      const paths = close?.paths2Delete?.slice().sort() ?? null;
      expect(paths).to.deep.equal(
        closeSessionTxnEnabled ? ["/dir/applied", "/dir/under-way", "/empty-soon/last"] : null,
      );
    }
  });

  it("lists a closed session's paths in ZooKeeper's set order, with a recreated node last", () => {
    // Both paths have the same Java hash code.
    const [first, second] = ["/Aa", "/BB"];
    const made = (path: string): CreateRequest => ({ path, data: null, acl: openAcl, flags: 1 });
    const closed = (underWay: (client: CoreClient) => void, before: readonly string[]): unknown => {
      const harness = new CoreHarness();
      const client = harness.session();
      for (const path of before) client.create(path, null, 1);
      underWay(client);
      client.send(OpCode.closeSession, {});
      harness.settle();
      const last = harness.log.at(-1);
      return last && readTxn(new JuteReader(last.body)).op.record;
    };
    const paths2Delete = [second, first];
    const deleted = closed(
      (client) => {
        client.send(OpCode.delete, { path: first, version: -1 });
        client.send(OpCode.create, made(first));
      },
      [first, second],
    );
    expect(deleted).to.deep.equal({ paths2Delete });
    const refused = closed((client) => {
      const missing = { type: OpCode.check, record: { path: "/missing", version: -1 } };
      client.send(OpCode.multi, [{ type: OpCode.create, record: made(first) }, missing]);
      client.send(OpCode.create, made(second));
      client.send(OpCode.create, made(first));
    }, []);
    expect(refused).to.deep.equal({ paths2Delete });
  });

  it("stays correct if the tree treats an ephemeral node as a TTL node", () => {
    // As in ZooKeeper 3.5.3, session IDs from servers with a high ID look like TTL values.
    const emulate353TTLNodes = true;
    const prep = { extendedTypesEnabled: true, emulate353TTLNodes, closeSessionTxnEnabled: false };
    const harness = new CoreHarness({ sessionServerId: 200, emulate353TTLNodes, prep });
    const client = harness.session();
    const other = harness.session();
    client.send(OpCode.create, { path: "/e", data: null, acl: openAcl, flags: 1 });
    client.send(OpCode.closeSession, {});
    other.send(OpCode.create, { path: "/e", data: null, acl: openAcl, flags: 0 });
    harness.settle();
    const children = (): unknown => other.call(OpCode.getChildren, { path: "/", watch: false }).body;
    expect(children()).to.deep.equal({ children: ["zookeeper", "e"] });
    expect(other.call(OpCode.delete, { path: "/e", version: -1 }).err).to.equal(0);
    expect(children()).to.deep.equal({ children: ["zookeeper"] });
  });

  it("stays correct when a closeSession has too many ephemerals and lists only one per parent", () => {
    // Each path takes four bytes for its length, one for the slash, and two for each of its ten letters.
    const pathBytes = 4 + 1 + 20;
    for (const [count, listedCount] of [
      [16, 16],
      [17, 1],
    ]) {
      const harness = new CoreHarness({ prep: { txnBytesMax: 16 * pathBytes } });
      const client = harness.session();
      const other = harness.session();
      for (let i = 0; i < count; i++)
        client.create(`/${"ä".repeat(9)}${String.fromCharCode(0xe0 + i)}`, null, 1);
      const close = client.send(OpCode.closeSession, {});
      const create = other.send(OpCode.create, { path: "/a", data: null, acl: openAcl, flags: 0 });
      harness.settle();
      expect([client.takeReply(close).err, other.takeReply(create).err]).to.deep.equal([0, 0]);
      expect(harness.server.tree.ephemeralsCount).to.equal(0);
      followDigests(harness, plainPrep);
      const ops = harness.log.map(({ body }) => readTxn(new JuteReader(new Uint8Array(body))).op);
      const named = ops.flatMap((op) =>
        op.type === OpCode.closeSession ? (op.record?.paths2Delete ?? []) : [],
      );
      expect(named).to.have.length(listedCount);
    }
  });

  it("keeps nodes that other sessions recreate after a closeSession that does not list them", () => {
    const harness = new CoreHarness({ prep: { txnBytesMax: 48 } });
    const [client, other] = [harness.session(), harness.session()];
    const paths = Array.from({ length: 9 }, (_, i) => `/${i}`);
    for (const path of paths) client.create(path, null, 1);
    client.send(OpCode.closeSession, {});
    const [kept, gone] = paths;
    for (const path of [kept, gone]) other.send(OpCode.delete, { path, version: -1 });
    other.send(OpCode.create, { path: kept, data: null, acl: openAcl, flags: 0 });
    harness.settle();
    expect(paths.filter((path) => harness.server.tree.find(path) >= 0)).to.deep.equal([kept]);
    followDigests(harness, plainPrep);
  });

  it("keeps a node that another session recreated after an in-flight delete", () => {
    const harness = new CoreHarness();
    const [client, other] = [harness.session(), harness.session()];
    const ephemeral = (path: string) => ({ path, data: null, acl: openAcl, flags: 1 });
    for (const path of ["/theirs", "/ours", "/gone"]) client.create(path, null, 1);
    for (const path of ["/theirs", "/ours", "/gone"]) other.send(OpCode.delete, { path, version: -1 });
    other.send(OpCode.create, ephemeral("/theirs"));
    client.send(OpCode.create, ephemeral("/ours"));
    client.send(OpCode.setData, { path: "/ours", data: null, version: -1 });
    other.send(OpCode.multi, [
      { type: OpCode.create, record: ephemeral("/taken-back") },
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
    expect(tree.ephemeralsOf(other.sessionId)).to.deep.equal(["/theirs"]);
    followDigests(harness, plainPrep);
  });

  it("is omitted from the log when digests are disabled", () => {
    const harness = new CoreHarness({ prep: { digestEnabled: false } });
    harness.session().create("/a");
    for (const { body } of harness.log)
      expect(readTxn(new JuteReader(new Uint8Array(body))).digest).to.equal(null);
  });

  it("uses the stored owner for createContainer and for create with a container flag", () => {
    const harness = new CoreHarness();
    const client = harness.session();
    client.ok(OpCode.createContainer, { path: "/container", data: null, acl: openAcl, flags: 0 });
    client.create("/plain", null, 4);
    client.ok(OpCode.createContainer, { path: "/odd", data: null, acl: openAcl, flags: 1 });
    const { tree } = harness.server;
    const kinds = ["/container", "/plain", "/odd"].map((path) => tree.ownerKind(tree.find(path)));
    expect(kinds).to.deep.equal(["container", "void", "container"]);
    followDigests(harness, plainPrep);
  });
});
