import { expect } from "chai";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { TxnDigest, txnDigestVersion } from "../../../../../protocol/records/txn.ts";
import { TreeLoader } from "../../../../../src/core/requests/maintenance/treeAndSessionRecovery.ts";
import { readTxn } from "../../../../../src/core/requests/writes/txnOp.ts";
import { SnapshotNode } from "../../../../../src/core/storage/snapshotFormat.ts";
import { DataTree } from "../../../../../src/core/tree/dataTree.ts";
import { openAcl } from "../../../../harness/coreClient.ts";
import { CoreHarness, defaultPrepOptions } from "../../../../harness/coreHarness.ts";
import { recomputeDigest } from "../../../../harness/treeDump.ts";

/**
 * Starts a server with deferred verification of the snapshot digest. `digestOffset` is added to the stored
 * digest to simulate a mismatch.
 */
function startWithDeferredDigest(digestOffset: bigint): CoreHarness {
  const previousHarness = new CoreHarness();
  const client = previousHarness.createSession();
  for (let i = 0; i < 5000; i++) client.create(`/n${i}`);
  previousHarness.settle();
  const source = previousHarness.server.createSnapshotSource();
  const nodeWriter = new JuteWriter();
  while (source.writeNodes(nodeWriter, 1 << 20, 1000));
  const tree = new DataTree(defaultPrepOptions);
  const loader = new TreeLoader(tree, new Map(), true, 1 << 20, () => undefined);
  loader.shouldDeferDigests = true;
  loader.reset();
  const reader = new JuteReader(nodeWriter.copy());
  for (const node = new SnapshotNode(); reader.remaining > 0 && node.read(reader);) loader.addNode(node);
  loader.setDigest(source.zxid, 2, source.getFinalDigest().digest + digestOffset);
  loader.finishSnapshot(source.zxid);
  return new CoreHarness({ state: { tree, lastZxid: source.zxid } });
}

const getWarnings = ({ effects }: CoreHarness): unknown[] =>
  effects.flatMap((effect) => (effect.tag === "report" ? [effect.message] : []));

describe("deferred snapshot digest verification", () => {
  it("reports nothing if the digest is correct", () => {
    const harness = startWithDeferredDigest(0n);
    const { server } = harness;
    const digest = server.tree.getDigest();
    expect(server.tree.hasDeferredDigests).to.equal(true);
    while (server.tree.hasDeferredDigests) harness.advance(server.nextDueMs - harness.clock.monotonicMs);
    expect(server.tree.getDigest()).to.equal(digest).and.to.equal(recomputeDigest(server.tree));
    expect(getWarnings(harness)).to.deep.equal([]);
    expect(server.metrics.counters.digestMismatchesCount.value).to.equal(0);
  });

  it("corrects the tree digest after a mismatch, even with writes in flight", () => {
    const harness = startWithDeferredDigest(5n);
    const { server, log } = harness;
    const client = harness.createSession();
    const create = (path: string): number =>
      client.send(OpCode.create, { path, data: null, acl: openAcl, flags: 0 });
    create("/under-way");
    while (server.tree.hasDeferredDigests) harness.advance(20);
    create("/behind-it");
    harness.settle();
    expect(getWarnings(harness)).to.deep.equal(["tree digest differs from the one on disk"]);
    expect(server.metrics.counters.digestMismatchesCount.value).to.equal(1);
    const lastTxn = log.at(-1)?.body ?? new Uint8Array(0);
    expect(readTxn(new JuteReader(lastTxn)).digest).to.equal(recomputeDigest(server.tree));
  });
});

describe("a mismatch between a logged digest and the tree digest", () => {
  const wrongDigest = TxnDigest.encode({ version: txnDigestVersion, treeDigest: 12_345n });

  /** Replays a server's log after replacing the last transaction's digest with `wrongDigest`. */
  function replayLog(writeLastTxn: (harness: CoreHarness) => void): {
    loader: TreeLoader;
    messages: string[];
  } {
    const harness = new CoreHarness();
    harness.createSession().create("/a");
    writeLastTxn(harness);
    harness.settle();
    const messages: string[] = [];
    const tree = new DataTree(defaultPrepOptions);
    const loader = new TreeLoader(
      tree,
      new Map(),
      true,
      1 << 20,
      ({ message }) => void messages.push(message),
    );
    for (const { body } of harness.log.slice(0, -1)) loader.applyTxn(body, 0, body.length);
    const lastTxn = harness.log.at(-1)?.body ?? new Uint8Array(0);
    const { op, digest } = readTxn(new JuteReader(lastTxn));
    expect(op.type === OpCode.error).to.equal(digest === null);
    const corruptTxn = Buffer.concat([
      lastTxn.subarray(0, lastTxn.length - (digest === null ? 0 : 12)),
      wrongDigest,
    ]);
    loader.applyTxn(corruptTxn, 0, corruptTxn.length);
    return { loader, messages };
  }

  it("marks the tree digest as invalid", () => {
    const { loader, messages } = replayLog((harness) => harness.createSession().create("/b"));
    expect(messages).to.deep.equal(["tree digest differs from the one on disk"]);
    expect([loader.mismatchCount, loader.isDigestValid]).to.deep.equal([1, false]);
  });

  it("is also reported for a rejected write but does not mark the tree as untrusted", () => {
    const { loader, messages } = replayLog((harness) => {
      harness.createSession().send(OpCode.delete, { path: "/missing", version: -1 });
    });
    expect(messages).to.deep.equal(["tree digest differs from the one on disk"]);
    expect([loader.mismatchCount, loader.isDigestValid]).to.deep.equal([1, true]);
  });
});
