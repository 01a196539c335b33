import { expect } from "chai";
import fc from "fast-check";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { vector } from "../../../../protocol/jute/schema.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { AclEntry, SnapshotSession } from "../../../../protocol/records/snapshot.ts";
import { TreeLoader } from "../../../../src/core/requests/maintenance/treeAndSessionRecovery.ts";
import { SnapshotNode } from "../../../../src/core/storage/snapshotFormat.ts";
import type { SnapshotSource } from "../../../../src/core/storage/types.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { defaultPrepOptions } from "../../../harness/coreHarness.ts";
import { RandomClients } from "../../../harness/randomClients.ts";
import { scaleDown } from "../../../harness/sampling.ts";
import { dumpTree, findTreeViolations, listAllPaths } from "../../../harness/treeDump.ts";

const treeOptions = { ...defaultPrepOptions, extendedTypesEnabled: true };

/** A snapshot in progress, written a few nodes at a time while the tree keeps changing. */
class IncrementalSnapshot {
  readonly source: SnapshotSource;
  readonly #headerWriter = new JuteWriter();
  readonly #nodeWriter = new JuteWriter();
  #hasMoreNodes = true;

  constructor(source: SnapshotSource) {
    this.source = source;
    source.writeSessions(this.#headerWriter);
    source.writeAcls(this.#headerWriter);
  }

  writeSlice(maxNodes: number): void {
    if (this.#hasMoreNodes) this.#hasMoreNodes = this.source.writeNodes(this.#nodeWriter, 1 << 20, maxNodes);
  }

  finish(): void {
    while (this.#hasMoreNodes) this.writeSlice(1);
  }

  loadInto(loader: TreeLoader): void {
    loader.reset();
    const headerReader = new JuteReader(this.#headerWriter.copy());
    for (const { sessionId, timeout } of vector(SnapshotSession).read(headerReader) ?? [])
      loader.addSession(sessionId, timeout);
    for (const { id, acl } of vector(AclEntry).read(headerReader) ?? []) loader.addAcl(id, acl);
    const nodeReader = new JuteReader(this.#nodeWriter.copy());
    const node = new SnapshotNode();
    while (nodeReader.remaining > 0 && node.read(nodeReader)) loader.addNode(node);
    const { zxid, digest } = this.source.getFinalDigest();
    loader.setDigest(zxid, 2, digest);
    loader.finishSnapshot(this.source.zxid);
  }
}

function createLoader(shouldDeferDigests = false): {
  tree: DataTree;
  loader: TreeLoader;
  timeouts: Map<bigint, number>;
  reports: string[];
} {
  const tree = new DataTree(treeOptions);
  const timeouts = new Map<bigint, number>();
  const reports: string[] = [];
  const report = ({ message, details }: { message: string; details?: object }): void => {
    reports.push(`${message} ${JSON.stringify(details)}`);
  };
  const loader = new TreeLoader(tree, timeouts, true, 1 << 20, report);
  loader.shouldDeferDigests = shouldDeferDigests;
  return { tree, timeouts, reports, loader };
}

/** Runs a random workload and takes an incremental snapshot partway through, while writes continue. */
function generateHistory(seed: number): {
  clients: RandomClients;
  snapshot: IncrementalSnapshot;
  treeAtSnapshot: unknown;
} {
  const workload = new RandomClients(seed);
  const { harness, random } = workload;
  for (let i = 20 + random.nextInt(80); i > 0; i--) workload.step();
  const snapshot = new IncrementalSnapshot(harness.server.createSnapshotSource());
  const treeAtSnapshot = dumpTree(harness.server.tree);
  for (let i = 40; i > 0; i--) {
    workload.step();
    if (random.chance(0.4)) snapshot.writeSlice(2);
  }
  snapshot.finish();
  for (let i = random.nextInt(20); i > 0; i--) workload.step();
  harness.settle();
  return { clients: workload, snapshot, treeAtSnapshot };
}

describe("replay", () => {
  it("rebuilds the same nodes, digests and sessions from the full log", () => {
    fc.assert(
      fc.property(fc.integer(), (seed) => {
        const { clients: workload } = generateHistory(seed);
        const { server, log } = workload.harness;
        const { tree, loader, timeouts } = createLoader();
        for (const { body } of log) loader.applyTxn(body, 0, body.length);
        expect(loader.mismatchCount).to.equal(0);
        expect(loader.lastZxid).to.equal(server.lastProcessedZxid);
        expect(dumpTree(tree)).to.deep.equal(dumpTree(server.tree));
        expect(timeouts).to.deep.equal(server.timeouts);
        expect(findTreeViolations(tree)).to.deep.equal([]);
        expect(findTreeViolations(server.tree)).to.deep.equal([]);
      }),
      { numRuns: scaleDown(60) },
    );
  });

  it("restores the exact state from a snapshot taken during concurrent writes", () => {
    fc.assert(
      fc.property(fc.integer(), fc.boolean(), (seed, shouldDeferDigests) => {
        const { snapshot, treeAtSnapshot } = generateHistory(seed);
        const { tree, loader, reports } = createLoader(shouldDeferDigests);
        snapshot.loadInto(loader);
        expect(dumpTree(tree)).to.deep.equal(treeAtSnapshot);
        expect(findTreeViolations(tree)).to.deep.equal([]);
        expect(reports).to.deep.equal([]);
      }),
      { numRuns: scaleDown(300) },
    );
  });

  it("yields the same tree when it starts at or before a snapshot's zxid", () => {
    fc.assert(
      fc.property(fc.integer(), fc.nat(30), fc.boolean(), (seed, overlapCount, shouldDeferDigests) => {
        const { clients: workload, snapshot } = generateHistory(seed);
        const { server, log } = workload.harness;
        for (const startZxid of [snapshot.source.zxid, snapshot.source.zxid - BigInt(overlapCount)]) {
          const { tree, loader, reports } = createLoader(shouldDeferDigests);
          snapshot.loadInto(loader);
          for (const { zxid, body } of log) if (zxid > startZxid) loader.applyTxn(body, 0, body.length);
          expect(dumpTree(tree)).to.deep.equal(dumpTree(server.tree));
          expect(findTreeViolations(tree)).to.deep.equal([]);
          if (startZxid === snapshot.source.zxid) expect(reports).to.deep.equal([]);
        }
      }),
      { numRuns: scaleDown(150) },
    );
  });

  it("removes a deleted node's descendants, even if they are newer than the delete", () => {
    const tree = new DataTree(treeOptions);
    const create = (path: string, zxid: bigint): unknown => tree.create(path, null, null, 0n, -1, zxid, 1n);
    create("/a", 5n);
    create("/a/newer", 10n);
    create("/a/newer/still", 11n);
    create("/b", 12n);
    const snapshot = new IncrementalSnapshot(tree.createSnapshot(12n, []));
    tree.delete("/a", 8n);
    const listUserPaths = (source: DataTree): string[] =>
      listAllPaths(source).filter((path) => !path.startsWith("/zookeeper"));
    expect(listUserPaths(tree)).to.deep.equal(["", "/b"]);
    expect(findTreeViolations(tree)).to.deep.equal([]);
    // The snapshot started before the delete, so it must still contain the deleted subtree.
    snapshot.finish();
    const { tree: loadedTree, loader } = createLoader();
    snapshot.loadInto(loader);
    expect(listUserPaths(loadedTree)).to.deep.equal(["", "/a", "/a/newer", "/a/newer/still", "/b"]);
  });

  it("produces the same digests with deferred and immediate digest computation", () => {
    fc.assert(
      fc.property(fc.integer(), fc.integer({ min: 1, max: 9 }), (seed, batchSize) => {
        const { clients: workload, snapshot } = generateHistory(seed);
        const { server, log } = workload.harness;
        const { tree, loader } = createLoader(true);
        snapshot.loadInto(loader);
        expect(tree.hasDeferredDigests).to.equal(true);
        for (const { zxid, body } of log) {
          if (zxid > snapshot.source.zxid) loader.applyTxn(body, 0, body.length);
          expect(tree.computeDeferredDigests(zxid % 2n === 0n ? batchSize : 0)).to.equal(null);
        }
        while (tree.hasDeferredDigests) expect(tree.computeDeferredDigests(batchSize)).to.equal(null);
        expect(findTreeViolations(tree)).to.deep.equal([]);
        for (const path of listAllPaths(tree)) {
          const [ref, serverRef] = [tree.find(path), server.tree.find(path)];
          expect([tree.getContentDigest(ref), tree.getNodeDigest(ref)], path).to.deep.equal([
            server.tree.getContentDigest(serverRef),
            server.tree.getNodeDigest(serverRef),
          ]);
        }
      }),
      { numRuns: scaleDown(100) },
    );
  });

  it("leaves the tree unchanged for transactions that were already applied", () => {
    fc.assert(
      fc.property(fc.integer(), fc.nat(60), (seed, count) => {
        const { clients: workload } = generateHistory(seed);
        const { server, log } = workload.harness;
        const { tree, loader } = createLoader();
        for (const { body } of log) loader.applyTxn(body, 0, body.length);
        for (const { body } of log.slice(-count - 1)) loader.applyTxn(body, 0, body.length);
        expect(dumpTree(tree)).to.deep.equal(dumpTree(server.tree));
        expect(findTreeViolations(tree)).to.deep.equal([]);
      }),
      { numRuns: scaleDown(60) },
    );
  });
});
