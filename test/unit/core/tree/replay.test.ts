import { expect } from "chai";
import fc from "fast-check";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { AclEntry, SnapshotSession } from "../../../../protocol/records/snapshot.ts";
import { vector } from "../../../../protocol/jute/schema.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { TreeLoader } from "../../../../src/core/server/upkeep/treeLoader.ts";
import type { SnapshotSource } from "../../../../src/core/storage/storageInterfaces.ts";
import { StoredNode } from "../../../../src/core/storage/storedNode.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { plainPrep } from "../../../support/coreHarness.ts";
import { RandomClients } from "../../../support/randomClients.ts";
import { slice } from "../../../support/slice.ts";
import { allPaths, dumpTree, treeFaults } from "../../../support/treeDump.ts";

const rules = { ...plainPrep, extendedTypesEnabled: true };

/** A snapshot in progress, written a few nodes at a time while the tree keeps changing. */
class SlowSnapshot {
  readonly source: SnapshotSource;
  readonly #head = new JuteWriter();
  readonly #nodes = new JuteWriter();
  #more = true;

  constructor(source: SnapshotSource) {
    this.source = source;
    source.writeSessions(this.#head);
    source.writeAcls(this.#head);
  }

  slice(maxNodes: number): void {
    if (this.#more) this.#more = this.source.writeNodes(this.#nodes, 1 << 20, maxNodes);
  }

  finish(): void {
    while (this.#more) this.slice(1);
  }

  loadInto(loader: TreeLoader): void {
    loader.reset();
    const head = new JuteReader(this.#head.copy());
    for (const { sessionId, timeout } of vector(SnapshotSession).read(head) ?? [])
      loader.session(sessionId, timeout);
    for (const { id, acl } of vector(AclEntry).read(head) ?? []) loader.acl(id, acl);
    const nodes = new JuteReader(this.#nodes.copy());
    const node = new StoredNode();
    while (nodes.remaining > 0 && node.read(nodes)) loader.node(node);
    const { zxid, digest } = this.source.digestAtEnd();
    loader.digest(zxid, 2, digest);
    loader.snapshotLoaded(this.source.zxid);
  }
}

function newLoader(sumsLate = false): {
  tree: DataTree;
  loader: TreeLoader;
  timeouts: Map<bigint, number>;
  reports: string[];
} {
  const tree = new DataTree(rules);
  const timeouts = new Map<bigint, number>();
  const reports: string[] = [];
  const report = ({ message, details }: { message: string; details?: object }): void => {
    reports.push(`${message} ${JSON.stringify(details)}`);
  };
  const loader = new TreeLoader(tree, timeouts, true, 1 << 20, report);
  loader.sumsLate = sumsLate;
  return { tree, timeouts, reports, loader };
}

/** Generates a random history, with a snapshot written in small slices partway through. */
function history(seed: number): { clients: RandomClients; snapshot: SlowSnapshot; atBegin: unknown } {
  const clients = new RandomClients(seed);
  const { harness, random } = clients;
  for (let i = 20 + random.below(80); i > 0; i--) clients.step();
  const snapshot = new SlowSnapshot(harness.server.snapshotSource());
  const atBegin = dumpTree(harness.server.tree);
  for (let i = 40; i > 0; i--) {
    clients.step();
    if (random.chance(0.4)) snapshot.slice(2);
  }
  snapshot.finish();
  for (let i = random.below(20); i > 0; i--) clients.step();
  harness.settle();
  return { clients, snapshot, atBegin };
}

describe("replay", () => {
  it("of the full log yields a consistent tree with the same nodes, digests and sessions", () => {
    fc.assert(
      fc.property(fc.integer(), (seed) => {
        const { clients } = history(seed);
        const { server, log } = clients.harness;
        const { tree, loader, timeouts } = newLoader();
        for (const { body } of log) loader.txn(body, 0, body.length);
        expect(loader.mismatchCount).to.equal(0);
        expect(loader.lastZxid).to.equal(server.lastProcessedZxid);
        expect(dumpTree(tree)).to.deep.equal(dumpTree(server.tree));
        expect(timeouts).to.deep.equal(server.timeouts);
        expect(treeFaults(tree)).to.deep.equal([]);
        expect(treeFaults(server.tree)).to.deep.equal([]);
      }),
      { numRuns: slice(60) },
    );
  });

  it("is not needed to restore a snapshot's exact state, despite concurrent changes", () => {
    fc.assert(
      fc.property(fc.integer(), fc.boolean(), (seed, sumsLate) => {
        const { snapshot, atBegin } = history(seed);
        const { tree, loader, reports } = newLoader(sumsLate);
        snapshot.loadInto(loader);
        expect(dumpTree(tree)).to.deep.equal(atBegin);
        expect(treeFaults(tree)).to.deep.equal([]);
        expect(reports).to.deep.equal([]);
      }),
      { numRuns: slice(300) },
    );
  });

  it("on top of a snapshot yields the same tree, starting from its zxid or any earlier one", () => {
    fc.assert(
      fc.property(fc.integer(), fc.nat(30), fc.boolean(), (seed, overlap, sumsLate) => {
        const { clients, snapshot } = history(seed);
        const { server, log } = clients.harness;
        for (const from of [snapshot.source.zxid, snapshot.source.zxid - BigInt(overlap)]) {
          const { tree, loader, reports } = newLoader(sumsLate);
          snapshot.loadInto(loader);
          for (const { zxid, body } of log) if (zxid > from) loader.txn(body, 0, body.length);
          expect(dumpTree(tree)).to.deep.equal(dumpTree(server.tree));
          expect(treeFaults(tree)).to.deep.equal([]);
          if (from === snapshot.source.zxid) expect(reports).to.deep.equal([]);
        }
      }),
      { numRuns: slice(150) },
    );
  });

  it("deletes newer children with their parent, since a snapshot with orphans could not be loaded", () => {
    const tree = new DataTree(rules);
    const create = (path: string, zxid: bigint): unknown => tree.create(path, null, null, 0n, -1, zxid, 1n);
    create("/a", 5n);
    create("/a/newer", 10n);
    create("/a/newer/still", 11n);
    create("/b", 12n);
    const snapshot = new SlowSnapshot(tree.snapshot(12n, []));
    tree.delete("/a", 8n);
    const left = (of: DataTree): string[] => allPaths(of).filter((path) => !path.startsWith("/zookeeper"));
    expect(left(tree)).to.deep.equal(["", "/b"]);
    expect(treeFaults(tree)).to.deep.equal([]);
    // The snapshot started before the delete.
    snapshot.finish();
    const { tree: loaded, loader } = newLoader();
    snapshot.loadInto(loader);
    expect(left(loaded)).to.deep.equal(["", "/a", "/a/newer", "/a/newer/still", "/b"]);
  });

  it("yields the same digests whether they are computed lazily or immediately", () => {
    fc.assert(
      fc.property(fc.integer(), fc.integer({ min: 1, max: 9 }), (seed, nodesAtOnce) => {
        const { clients, snapshot } = history(seed);
        const { server, log } = clients.harness;
        const { tree, loader } = newLoader(true);
        snapshot.loadInto(loader);
        expect(tree.owesDigests).to.equal(true);
        for (const { zxid, body } of log) {
          if (zxid > snapshot.source.zxid) loader.txn(body, 0, body.length);
          expect(tree.sumLate(zxid % 2n === 0n ? nodesAtOnce : 0)).to.equal(null);
        }
        while (tree.owesDigests) expect(tree.sumLate(nodesAtOnce)).to.equal(null);
        expect(treeFaults(tree)).to.deep.equal([]);
        for (const path of allPaths(tree)) {
          const [ref, other] = [tree.find(path), server.tree.find(path)];
          expect([tree.content(ref), tree.nodeDigest(ref)], path).to.deep.equal([
            server.tree.content(other),
            server.tree.nodeDigest(other),
          ]);
        }
      }),
      { numRuns: slice(100) },
    );
  });

  it("of transactions that were already applied changes nothing", () => {
    fc.assert(
      fc.property(fc.integer(), fc.nat(60), (seed, count) => {
        const { clients } = history(seed);
        const { server, log } = clients.harness;
        const { tree, loader } = newLoader();
        for (const { body } of log) loader.txn(body, 0, body.length);
        for (const { body } of log.slice(-count - 1)) loader.txn(body, 0, body.length);
        expect(dumpTree(tree)).to.deep.equal(dumpTree(server.tree));
        expect(treeFaults(tree)).to.deep.equal([]);
      }),
      { numRuns: slice(60) },
    );
  });
});
