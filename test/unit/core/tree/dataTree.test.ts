import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { Stat, type ACL } from "../../../../protocol/records/client.ts";
import { SnapshotAbortedError } from "../../../../src/core/storage/errors.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { containerOwner, encodeTtlOwner } from "../../../../src/core/tree/znode/ephemeralOwner.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import { findTreeViolations, getChildNames, recomputeDigest } from "../../../harness/treeDump.ts";

const defaultOptions = { extendedTypesEnabled: false, emulate353TTLNodes: false, digestEnabled: true };
const extendedOptions = { ...defaultOptions, extendedTypesEnabled: true };
const toBytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/**
 * Wraps a `DataTree` and gives each change a new zxid and timestamp, so that tests can tell which change set
 * a stat field.
 */
class TreeFixture {
  readonly tree: DataTree;
  zxid = 0n;

  constructor(options = defaultOptions) {
    this.tree = new DataTree(options);
  }

  get time(): bigint {
    return this.zxid * 1000n;
  }

  create(path: string, owner = 0n, data: Uint8Array | null = null, acl: ACL[] = openAcl): number {
    this.zxid++;
    return this.tree.create(path, data, acl, owner, -1, this.zxid, this.time);
  }

  delete(path: string): number {
    return this.tree.delete(path, ++this.zxid);
  }

  setData(path: string, data: Uint8Array | null, version: number): number {
    this.zxid++;
    return this.tree.setData(path, data, version, this.zxid, this.time);
  }

  getStat(path: string): Stat {
    const writer = new JuteWriter();
    this.tree.writeStat(this.tree.find(path), writer);
    expect(writer.length).to.equal(68);
    return Stat.decode(writer.view());
  }

  listChildren(path: string): string[] {
    const writer = new JuteWriter();
    this.tree.writeChildren(this.tree.find(path), writer);
    const reader = new JuteReader(writer.view());
    return Array.from({ length: reader.readInt() }, () => reader.readString() ?? "");
  }
}

describe("DataTree", () => {
  it("starts with the same nodes, stats and digest as ZooKeeper", () => {
    const fixture = new TreeFixture();
    const { tree } = fixture;
    expect(tree.getDigest()).to.equal(0x51c6d660n);
    expect(tree.nodeCount).to.equal(5);
    expect(tree.approximateDataSize).to.equal(1 + "/zookeeper/zookeeper/quota/zookeeper/config".length);
    const zeroStat = {
      czxid: 0n,
      mzxid: 0n,
      ctime: 0n,
      mtime: 0n,
      version: 0,
      ephemeralOwner: 0n,
      pzxid: 0n,
    };
    const initialStat = { ...zeroStat, aversion: 0, dataLength: 0 };
    expect(fixture.getStat("/")).to.deep.equal({ ...initialStat, cversion: -1, numChildren: 1 });
    expect(fixture.getStat("/zookeeper")).to.deep.equal({ ...initialStat, cversion: -2, numChildren: 2 });
    expect(fixture.getStat("/zookeeper/quota")).to.deep.equal({
      ...initialStat,
      cversion: 0,
      numChildren: 0,
    });
    const configStat = { ...initialStat, aversion: -1, cversion: 0, numChildren: 0 };
    expect(fixture.getStat("/zookeeper/config")).to.deep.equal(configStat);
    expect(tree.getAcl(tree.find("/zookeeper/config"))).to.deep.equal([
      { perms: 1, id: { scheme: "world", id: "anyone" } },
    ]);
  });

  it("maintains a node's stat throughout its lifecycle", () => {
    const fixture = new TreeFixture();
    fixture.create("/a", 0n, toBytes("xyz"));
    const createdStat = { czxid: 1n, mzxid: 1n, ctime: 1000n, mtime: 1000n, pzxid: 1n, ephemeralOwner: 0n };
    const versions = { version: 0, cversion: 0, aversion: 0 };
    expect(fixture.getStat("/a")).to.deep.equal({
      ...createdStat,
      ...versions,
      dataLength: 3,
      numChildren: 0,
    });
    fixture.setData("/a", toBytes("longer"), 1);
    const statAfterSetData = { ...createdStat, mzxid: 2n, mtime: 2000n };
    expect(fixture.getStat("/a")).to.deep.equal({
      ...statAfterSetData,
      ...versions,
      version: 1,
      dataLength: 6,
      numChildren: 0,
    });
    fixture.tree.setAcl("/a", openAcl, 7);
    const statAfterSetAcl = { ...statAfterSetData, ...versions, version: 1, aversion: 7, dataLength: 6 };
    expect(fixture.getStat("/a")).to.deep.equal({ ...statAfterSetAcl, numChildren: 0 });
    fixture.create("/a/b");
    expect(fixture.getStat("/a")).to.deep.equal({
      ...statAfterSetAcl,
      cversion: 1,
      pzxid: 3n,
      numChildren: 1,
    });
    fixture.delete("/a/b");
    // The create and the delete each increment cversion, which is computed as 2 * creates - numChildren.
    expect(fixture.getStat("/a")).to.deep.equal({
      ...statAfterSetAcl,
      cversion: 2,
      pzxid: 4n,
      numChildren: 0,
    });
    fixture.delete("/a");
    expect(fixture.tree.find("/a")).to.equal(-1);
    expect(fixture.tree.nodeCount).to.equal(5);
    expect(fixture.tree.acls.size).to.equal(1);
  });

  it("returns NONODE or NODEEXISTS without modifying the tree", () => {
    const fixture = new TreeFixture();
    expect(fixture.create("/a/b")).to.equal(ErrorCode.NONODE);
    expect(fixture.delete("/a")).to.equal(ErrorCode.NONODE);
    expect(fixture.delete("/a/b")).to.equal(ErrorCode.NONODE);
    expect(fixture.setData("/a", null, 1)).to.equal(ErrorCode.NONODE);
    expect(fixture.tree.setAcl("/a", openAcl, 1)).to.equal(ErrorCode.NONODE);
    expect(fixture.tree.advanceCVersion("/a", 5, 9n)).to.equal(ErrorCode.NONODE);
    fixture.create("/a");
    expect(fixture.create("/a")).to.equal(ErrorCode.NODEEXISTS);
    expect(fixture.getStat("/a").czxid).to.equal(5n);
    expect(findTreeViolations(fixture.tree)).to.deep.equal([]);
  });

  it("never decreases a parent's cversion or pzxid", () => {
    const { tree } = new TreeFixture();
    tree.create("/a", null, openAcl, 0n, 1, 1n, 0n);
    tree.create("/a/new", null, openAcl, 0n, 5, 20n, 0n);
    const digest = tree.getDigest();
    tree.advanceCVersion("/a", 4, 30n);
    tree.advanceCVersion("/a", 5, 30n);
    expect(tree.getDigest(), "an older or equal cversion").to.equal(digest);
    expect(tree.getPzxid(tree.find("/a"))).to.equal(20n);
    tree.create("/a/old", null, openAcl, 0n, 2, 10n, 0n);
    expect(tree.getPzxid(tree.find("/a")), "an older create").to.equal(20n);
    tree.delete("/a/old", 15n);
    expect(tree.getPzxid(tree.find("/a")), "an older delete").to.equal(20n);
    tree.advanceCVersion("/a", 6, 40n);
    expect(tree.getPzxid(tree.find("/a")), "a newer cversion").to.equal(40n);
    tree.delete("/a/gone", 50n);
    expect(tree.getPzxid(tree.find("/a")), "a delete of a missing child").to.equal(50n);
    expect(tree.getDigest()).to.equal(recomputeDigest(tree));
  });

  it("interprets ephemeralOwner according to extendedTypesEnabled and emulate353TTLNodes", () => {
    const sessionId = 0x1000_0000_0000_0001n;
    const legacyTtlOwner = containerOwner | 5000n;
    const owners: [bigint, string, string, string][] = [
      // Columns: the owner, then the expected kind with default options, with extendedTypesEnabled, and with
      // emulate353TTLNodes.
      [0n, "void", "void", "void"],
      [sessionId, "normal", "normal", "normal"],
      [containerOwner, "container", "container", "container"],
      [encodeTtlOwner(1n), "normal", "ttl", "ttl"],
      [encodeTtlOwner(0xff_ffff_ffffn), "normal", "ttl", "ttl"],
      [legacyTtlOwner, "normal", "normal", "ttl"],
      [-0x00ff_ff00_0000_0000n, "normal", "normal", "ttl"],
    ];
    const optionSets = [defaultOptions, extendedOptions, { ...extendedOptions, emulate353TTLNodes: true }];
    for (const [owner, ...kinds] of owners) {
      optionSets.forEach((options, i) => {
        const fixture = new TreeFixture(options);
        fixture.create("/n", owner);
        const { tree } = fixture;
        const ref = tree.find("/n");
        expect(tree.getOwnerKind(ref), `owner ${owner} with option set ${i}`).to.equal(kinds[i]);
        const expectedOwner = kinds[i] === "container" || kinds[i] === "ttl" ? 0n : owner;
        expect(
          fixture.getStat("/n").ephemeralOwner,
          `ephemeralOwner for ${owner} with option set ${i}`,
        ).to.equal(expectedOwner);
        expect(tree.getEphemerals(owner)).to.deep.equal(kinds[i] === "normal" ? ["/n"] : []);
        expect(tree.ephemeralsCount).to.equal(kinds[i] === "normal" ? 1 : 0);
        fixture.delete("/n");
        expect([...tree.getEphemeralOwners()]).to.deep.equal([]);
        expect(tree.ephemeralsCount).to.equal(0);
        expect(tree.findExpiredContainers(Number.MAX_SAFE_INTEGER, 1)).to.deep.equal([]);
      });
    }
  });

  it("finds expired containers and TTL nodes in HashSet order", () => {
    const fixture = new TreeFixture(extendedOptions);
    const { tree } = fixture;
    fixture.create("/unused", containerOwner); // mtime 1000
    fixture.create("/used", containerOwner); // mtime 2000
    fixture.create("/used/child"); // mtime 3000
    fixture.create("/ttl", encodeTtlOwner(5000n)); // mtime 4000
    fixture.create("/parent", encodeTtlOwner(1n)); // mtime 5000
    fixture.create("/parent/child"); // mtime 6000
    expect(tree.findExpiredContainers(9000, 0), "not expired after exactly 5000 ms").to.deep.equal([]);
    expect(tree.findExpiredContainers(9001, 0)).to.deep.equal(["/ttl"]);
    fixture.delete("/used/child");
    fixture.delete("/parent/child");
    expect(tree.findExpiredContainers(9001, 0)).to.deep.equal(["/used", "/parent", "/ttl"]);
    expect(tree.findExpiredContainers(9001, 8001), "8001 ms unused").to.not.include("/unused");
    expect(tree.findExpiredContainers(9002, 8001), "8002 ms unused").to.include("/unused");
    fixture.setData("/ttl", null, 1); // mtime 9000
    expect(tree.findExpiredContainers(9001, 0), "setData restarts the TTL").to.not.include("/ttl");
  });

  it("computes approximateDataSize and getAllChildrenNumber() like ZooKeeper", () => {
    const fixture = new TreeFixture();
    const { tree } = fixture;
    const initialSize = tree.approximateDataSize;
    fixture.create("/a", 0n, toBytes("12345"));
    fixture.create("/a/b", 0n, null);
    fixture.create("/a/b/c", 0n, toBytes("1"));
    fixture.create("/ab");
    expect(tree.approximateDataSize - initialSize).to.equal(2 + 5 + 4 + 6 + 1 + 3);
    fixture.setData("/a", toBytes("1"), 1);
    expect(tree.approximateDataSize - initialSize).to.equal(2 + 1 + 4 + 6 + 1 + 3);
    expect(tree.getAllChildrenNumber("/a")).to.equal(2);
    expect(tree.getAllChildrenNumber("/a/b/c")).to.equal(0);
    expect(tree.getAllChildrenNumber("/")).to.equal(7);
    expect(tree.getAllChildrenNumber(""), "the root alias also counts the root").to.equal(8);
    for (const path of ["/a/b/c", "/a/b", "/a", "/ab"]) fixture.delete(path);
    expect(tree.approximateDataSize).to.equal(initialSize);
  });

  it("distinguishes null data from empty data", () => {
    const fixture = new TreeFixture();
    fixture.create("/null", 0n, null);
    fixture.create("/empty", 0n, new Uint8Array(0));
    const readDataLength = (path: string): number => {
      const writer = new JuteWriter();
      fixture.tree.writeData(fixture.tree.find(path), writer);
      return new JuteReader(writer.view()).readInt();
    };
    expect([readDataLength("/null"), readDataLength("/empty")]).to.deep.equal([-1, 0]);
  });

  it("lists children in Java HashSet order", () => {
    const fixture = new TreeFixture();
    fixture.create("/p");
    for (const name of ["c", "b", "a"]) fixture.create(`/p/${name}`);
    expect(fixture.listChildren("/p")).to.deep.equal(["a", "b", "c"]);
    // With 8 buckets, "h" and "p" share bucket 0 and keep their insertion order. With 16 buckets, "p" (bucket
    // 0) precedes "h" (bucket 8).
    fixture.create("/q");
    for (const name of ["h", "p"]) fixture.create(`/q/${name}`);
    expect(fixture.listChildren("/q")).to.deep.equal(["h", "p"]);
    for (let i = 0; i < 8; i++) fixture.create(`/q/${i}`);
    for (let i = 0; i < 8; i++) fixture.delete(`/q/${i}`);
    expect(getChildNames(fixture.tree, "/q")).to.deep.equal(["h", "p"]);
    expect(fixture.listChildren("/q")).to.deep.equal(["p", "h"]);
  });

  it("reuses the slot of a deleted node without leaking its state", () => {
    const fixture = new TreeFixture();
    fixture.create("/a", 5n, toBytes("old"), [{ perms: 1, id: { scheme: "ip", id: "1.2.3.4" } }]);
    fixture.create("/keep");
    fixture.delete("/a");
    fixture.create("/b");
    expect(fixture.getStat("/b")).to.deep.include({
      czxid: 4n,
      version: 0,
      ephemeralOwner: 0n,
      dataLength: 0,
    });
    expect(fixture.tree.getAcl(fixture.tree.find("/b"))).to.deep.equal(openAcl);
    expect(findTreeViolations(fixture.tree)).to.deep.equal([]);
  });

  it("stores any 64-bit value in a stat's zxid and time fields", () => {
    for (const value of [1n << 31n, 1n << 32n, (1n << 53n) + 1n, (1n << 63n) - 1n, -1n, -(1n << 63n)]) {
      const fixture = new TreeFixture();
      fixture.tree.create("/n", null, openAcl, 0n, -1, value, value);
      fixture.tree.setData("/n", null, 3, value, value);
      expect(fixture.getStat("/n")).to.deep.include({
        czxid: value,
        mzxid: value,
        ctime: value,
        mtime: value,
      });
    }
  });

  it("compares zxids as signed 64-bit values when advancing pzxid", () => {
    const fixture = new TreeFixture();
    const { tree } = fixture;
    tree.create("/n", null, openAcl, 0n, -1, 0x1_ffff_ffffn, 0n);
    tree.delete("/n/x", 0x2_0000_0000n);
    expect(tree.getPzxid(tree.find("/n"))).to.equal(0x2_0000_0000n);
    tree.delete("/n/x", 0x1_ffff_ffffn);
    expect(tree.getPzxid(tree.find("/n"))).to.equal(0x2_0000_0000n);
    tree.delete("/n/x", 0x2_8000_0000n);
    expect(tree.getPzxid(tree.find("/n"))).to.equal(0x2_8000_0000n);
    tree.delete("/n/x", 0x2_7fff_ffffn);
    expect(tree.getPzxid(tree.find("/n"))).to.equal(0x2_8000_0000n);
  });

  it("compacts incrementally while writes and a snapshot are in progress", () => {
    const fixture = new TreeFixture();
    const { tree } = fixture;
    const createData = (i: number): Uint8Array => new Uint8Array(1000).fill(i);
    for (let i = 0; i < 3000; i++) fixture.create(`/n${i}`, 0n, createData(i));
    for (let i = 0; i < 3000; i++) if (i % 4 !== 0) fixture.delete(`/n${i}`);
    const snapshot = tree.createSnapshot(fixture.zxid, new Map());
    const compaction = tree.compact(true);
    let [step, count] = [compaction.next(), 0];
    for (; step.done !== true; step = compaction.next()) {
      expect(fixture.setData(`/n${count * 4}`, createData(count), -1)).to.equal(0);
      expect(fixture.create(`/new${count}`, 0n, createData(count))).to.equal(0);
      expect(fixture.delete(`/n${2996 - count * 4}`)).to.equal(0);
      count++;
    }
    expect(count).to.be.greaterThan(5);
    expect(step.value).to.be.greaterThan(30);
    expect(findTreeViolations(tree)).to.deep.equal([]);
    for (let i = 0; i < 2900; i += 4)
      expect(tree.getData(tree.find(`/n${i}`)), `/n${i}`).to.deep.equal(
        createData(i / 4 < count ? i / 4 : i),
      );
    const writer = new JuteWriter();
    while (snapshot.writeNodes(writer, 1 << 20, 1000));
    expect(writer.length).to.be.within(750 * 1000, 750 * 1200);
    snapshot.end();
    expect(tree.compact(true).next()).to.deep.equal({ value: 0, done: true });
  });

  it("reclaims the space that growing values leave behind without being low on memory", () => {
    const fixture = new TreeFixture();
    const { tree } = fixture;
    for (let i = 0; i < 4000; i++) fixture.create(`/n${i}`);
    // In each round, a few values in every block stop growing.
    for (let round = 0; round < 10; round++) {
      const data = new Uint8Array(1000 * 1.15 ** round);
      for (let i = 0; i < 4000; i++) if (i % 15 >= round) fixture.setData(`/n${i}`, data, -1);
    }
    const getOverhead = (): number => (tree.nodes.data.blockCount * 65_536) / tree.approximateDataSize;
    expect(getOverhead()).to.be.above(4);
    Array.from(tree.compact(false));
    expect(getOverhead()).to.be.below(1.2);
    expect(findTreeViolations(tree)).to.deep.equal([]);
  });

  it("reclaims a small amount of space only if memory is low", () => {
    const fixture = new TreeFixture();
    for (let i = 0; i < 3000; i++) fixture.create(`/n${i}`, 0n, new Uint8Array(1000));
    for (let i = 0; i < 3000; i += 2) fixture.delete(`/n${i}`);
    expect(fixture.tree.compact(false).next()).to.deep.equal({ value: 0, done: true });
    expect(fixture.tree.compact(true).next().done).to.equal(false);
  });

  it("keeps snapshot chunks small even if most znodes are deleted during the snapshot", () => {
    const fixture = new TreeFixture();
    const nodeCount = 100;
    const dataBytes = 50_000;
    for (let i = 0; i < nodeCount; i++) fixture.create(`/n${i}`, 0n, new Uint8Array(dataBytes).fill(i));
    const snapshot = fixture.tree.createSnapshot(fixture.zxid, new Map());
    for (let i = nodeCount - 1; i > 0; i--) fixture.delete(`/n${i}`);
    const maxChunkBytes = 128 * 1024;
    const writer = new JuteWriter();
    let totalBytes = 0;
    for (let hasMore = true; hasMore; totalBytes += writer.length) {
      writer.clear();
      hasMore = snapshot.writeNodes(writer, maxChunkBytes, 10);
      expect(writer.length).to.be.at.most(maxChunkBytes + 2 * dataBytes);
    }
    snapshot.end();
    expect(totalBytes).to.be.within(nodeCount * dataBytes, nodeCount * (dataBytes + 200));
  });

  it("aborts only deferrable snapshots when the snapshot memory budget is exceeded", () => {
    const fixture = new TreeFixture();
    const { tree } = fixture;
    for (let i = 0; i < 100; i++) fixture.create(`/n${i}`, 0n, new Uint8Array(10_000).fill(i));
    const deferrableSnapshot = tree.createSnapshot(fixture.zxid, new Map(), true);
    const awaitedSnapshot = tree.createSnapshot(fixture.zxid, new Map());
    const referenceOutput = new JuteWriter();
    const referenceSnapshot = tree.createSnapshot(fixture.zxid, new Map());
    while (referenceSnapshot.writeNodes(referenceOutput, 1 << 20, 1000));
    referenceSnapshot.end();
    tree.setSnapshotBudget(200_000);
    for (let i = 99; i >= 0; i--) fixture.delete(`/n${i}`);
    expect(() => deferrableSnapshot.writeNodes(new JuteWriter(), 1 << 20, 1000)).to.throw(
      SnapshotAbortedError,
    );
    const writer = new JuteWriter();
    while (awaitedSnapshot.writeNodes(writer, 1 << 20, 1000));
    expect(writer.length).to.equal(referenceOutput.length);
    deferrableSnapshot.end();
    awaitedSnapshot.end();
  });
});

describe("the origin of a DataTree", () => {
  it("is the creation of its oldest znode that is not ephemeral", () => {
    const fixture = new TreeFixture();
    fixture.create("/ephemeral", 7n);
    expect(fixture.tree.findFirstCreationMs()).to.equal(0);
    fixture.create("/container", containerOwner);
    fixture.create("/container/persistent");
    const times = [undefined, 3000, 2999].map((timeMs) => fixture.tree.findFirstCreationMs(timeMs));
    expect(times).to.deep.equal([2000, 3000, 0]);
  });

  it("does not move to a later znode from a leader whose clock is behind", () => {
    const { tree } = new TreeFixture();
    tree.create("/first", null, openAcl, 0n, -1, 1n, 5000n);
    tree.create("/later", null, openAcl, 0n, -1, 2n, 4000n);
    expect(tree.findFirstCreationMs()).to.equal(5000);
  });
});
