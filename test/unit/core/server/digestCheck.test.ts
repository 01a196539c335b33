import { expect } from "chai";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { readTxn } from "../../../../src/core/writes/txnOp.ts";
import { StoredNode } from "../../../../src/core/storage/storedNode.ts";
import { TreeLoader } from "../../../../src/core/server/upkeep/treeLoader.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { CoreHarness, plainPrep } from "../../../support/coreHarness.ts";
import { TxnDigest, txnDigestVersion } from "../../../../protocol/records/txn.ts";
import { openAcl } from "../../../support/coreClient.ts";
import { digestFromScratch } from "../../../support/treeDump.ts";

/**
 * Starts a server that accepts its snapshot's digest without verifying it yet. The stored digest is too high
 * by `error`.
 */
function startLate(error: bigint): CoreHarness {
  const before = new CoreHarness();
  const client = before.session();
  for (let i = 0; i < 5000; i++) client.create(`/n${i}`);
  before.settle();
  const source = before.server.snapshotSource();
  const nodes = new JuteWriter();
  while (source.writeNodes(nodes, 1 << 20, 1000));
  const tree = new DataTree(plainPrep);
  const loader = new TreeLoader(tree, new Map(), true, 1 << 20, () => undefined);
  loader.sumsLate = true;
  loader.reset();
  const reader = new JuteReader(nodes.copy());
  for (const node = new StoredNode(); reader.remaining > 0 && node.read(reader);) loader.node(node);
  loader.digest(source.zxid, 2, source.digestAtEnd().digest + error);
  loader.snapshotLoaded(source.zxid);
  return new CoreHarness({ state: { tree, lastZxid: source.zxid } });
}

const warnings = ({ effects }: CoreHarness): unknown[] =>
  effects.flatMap((effect) => (effect.tag === "report" ? [effect.message] : []));

describe("deferred verification of the snapshot digest after startup", () => {
  it("reports nothing if the digest is correct", () => {
    const harness = startLate(0n);
    const { server } = harness;
    const digest = server.tree.digest();
    expect(server.tree.owesDigests).to.equal(true);
    while (server.tree.owesDigests) harness.advance(server.nextDueMs - harness.clock.monotonicMs);
    expect(server.tree.digest()).to.equal(digest).and.to.equal(digestFromScratch(server.tree));
    expect(warnings(harness)).to.deep.equal([]);
    expect(server.metrics.counters.digestMismatchesCount.value).to.equal(0);
  });

  it("reports a mismatch and corrects the digest, including for writes in flight", () => {
    const harness = startLate(5n);
    const { server, log } = harness;
    const client = harness.session();
    const create = (path: string): number =>
      client.send(OpCode.create, { path, data: null, acl: openAcl, flags: 0 });
    create("/under-way");
    while (server.tree.owesDigests) harness.advance(20);
    create("/behind-it");
    harness.settle();
    expect(warnings(harness)).to.deep.equal(["tree digest differs from the one on disk"]);
    expect(server.metrics.counters.digestMismatchesCount.value).to.equal(1);
    const last = log.at(-1)?.body ?? new Uint8Array(0);
    expect(readTxn(new JuteReader(last)).digest).to.equal(digestFromScratch(server.tree));
  });
});

describe("a mismatch between a logged digest and the tree digest", () => {
  const falseDigest = TxnDigest.encode({ version: txnDigestVersion, treeDigest: 12_345n });

  /** Replays a server's log with the wrong digest substituted into the last transaction. */
  function load(end: (harness: CoreHarness) => void): { loader: TreeLoader; told: string[] } {
    const harness = new CoreHarness();
    harness.session().create("/a");
    end(harness);
    harness.settle();
    const told: string[] = [];
    const tree = new DataTree(plainPrep);
    const loader = new TreeLoader(tree, new Map(), true, 1 << 20, ({ message }) => void told.push(message));
    for (const { body } of harness.log.slice(0, -1)) loader.txn(body, 0, body.length);
    const last = harness.log.at(-1)?.body ?? new Uint8Array(0);
    const { op, digest } = readTxn(new JuteReader(last));
    expect(op.type === OpCode.error).to.equal(digest === null);
    const bytes = Buffer.concat([last.subarray(0, last.length - (digest === null ? 0 : 12)), falseDigest]);
    loader.txn(bytes, 0, bytes.length);
    return { loader, told };
  }

  it("is reported and marks the tree as untrusted", () => {
    const { loader, told } = load((harness) => harness.session().create("/b"));
    expect(told).to.deep.equal(["tree digest differs from the one on disk"]);
    expect([loader.mismatchCount, loader.fitsDigest]).to.deep.equal([1, false]);
  });

  it("is also reported for a rejected write but does not mark the tree as untrusted", () => {
    const { loader, told } = load((harness) => {
      harness.session().send(OpCode.delete, { path: "/missing", version: -1 });
    });
    expect(told).to.deep.equal(["tree digest differs from the one on disk"]);
    expect([loader.mismatchCount, loader.fitsDigest]).to.deep.equal([1, true]);
  });
});
