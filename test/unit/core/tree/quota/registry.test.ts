import { expect } from "chai";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../../protocol/jute/writer.ts";
import { SnapshotNode } from "../../../../../src/core/storage/snapshotFormat.ts";
import { DataTree } from "../../../../../src/core/tree/dataTree.ts";
import { statBytes } from "../../../../../src/core/tree/znode/statLayout.ts";
import { openAcl } from "../../../../harness/coreClient.ts";
import { defaultPrepOptions } from "../../../../harness/coreHarness.ts";
import { listAllPaths, recomputeDigest } from "../../../../harness/treeDump.ts";

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

class QuotaFixture {
  readonly tree = new DataTree(defaultPrepOptions);
  #zxid = 0n;

  create(path: string, data = ""): void {
    expect(this.tree.create(path, encode(data), openAcl, 0n, -1, ++this.#zxid, 0n)).to.equal(0);
  }

  setData(path: string, data: string): void {
    this.tree.setData(path, encode(data), 1, ++this.#zxid, 0n);
  }

  delete(path: string): void {
    this.tree.delete(path, ++this.#zxid);
  }

  setQuota(path: string, text: string, shouldCreateStats = true): void {
    let quotaPath = "/zookeeper/quota";
    for (const name of path.split("/").slice(1)) {
      quotaPath += `/${name}`;
      if (this.tree.find(quotaPath) < 0) this.create(quotaPath);
    }
    this.create(`${quotaPath}/zookeeper_limits`, text);
    if (shouldCreateStats) this.create(`${quotaPath}/zookeeper_stats`, "count=0,bytes=0");
  }

  readStats(path: string): string {
    const data = this.tree.getData(this.tree.find(`/zookeeper/quota${path}/zookeeper_stats`));
    return new TextDecoder().decode(data ?? undefined);
  }
}

describe("QuotaRegistry", () => {
  it("counts the existing nodes and bytes when the stats node is created", () => {
    const fixture = new QuotaFixture();
    fixture.create("/a", "12");
    fixture.create("/a/b", "345");
    fixture.create("/ab", "678910");
    fixture.setQuota("/a", "count=5,bytes=100");
    expect(fixture.readStats("/a")).to.equal("count=2,bytes=5");
  });

  it("follows each change to the quota znodes between two writes", () => {
    const fixture = new QuotaFixture();
    const statsPath = "/zookeeper/quota/a/zookeeper_stats";
    fixture.create("/a");
    fixture.setQuota("/a", "count=5,bytes=100");
    fixture.setData("/a", "1");
    fixture.setData("/zookeeper/quota/a/zookeeper_limits", "count=7");
    expect(fixture.tree.getQuota("/a")?.limits.count).to.equal(7n);
    fixture.setData(statsPath, "count=40,bytes=50");
    fixture.create("/a/b", "xyz");
    expect(fixture.readStats("/a")).to.equal("count=41,bytes=53");
    fixture.delete(statsPath);
    // This znode takes the slot of the deleted one.
    fixture.create("/a/c", "own");
    expect(fixture.tree.getData(fixture.tree.find("/a/c"))).to.deep.equal(encode("own"));
    fixture.create(statsPath);
    fixture.delete("/a/b");
    expect(fixture.readStats("/a")).to.equal("count=2,bytes=4");
  });

  it("updates usage on each write without changing the stats node's mzxid", () => {
    const fixture = new QuotaFixture();
    fixture.create("/a");
    fixture.setQuota("/a", "count=5,bytes=100");
    const { tree } = fixture;
    const stats = tree.find("/zookeeper/quota/a/zookeeper_stats");
    const mzxid = tree.getMzxid(stats);
    fixture.create("/a/b", "xyz");
    expect(fixture.readStats("/a")).to.equal("count=2,bytes=3");
    fixture.setData("/a", "12345");
    expect(fixture.readStats("/a")).to.equal("count=2,bytes=8");
    fixture.setData("/a", "1");
    expect(fixture.readStats("/a")).to.equal("count=2,bytes=4");
    fixture.delete("/a/b");
    expect(fixture.readStats("/a")).to.equal("count=1,bytes=1");
    fixture.create("/other", "x");
    expect(fixture.readStats("/a")).to.equal("count=1,bytes=1");
    expect(tree.getMzxid(stats)).to.equal(mzxid);
    expect(tree.getDigest()).to.equal(recomputeDigest(tree));
  });

  it("keeps counting after a client overwrites the stats with invalid data", () => {
    const fixture = new QuotaFixture();
    fixture.create("/a");
    fixture.setQuota("/a", "count=9,bytes=9");
    for (const [invalidData, expected] of [
      ["\u00e9\u0000", "count=0,bytes=2"],
      ["count=", "count=0,bytes=2"],
      ["count=5,bytes=x", "count=6,bytes=2"],
    ]) {
      fixture.setData("/zookeeper/quota/a/zookeeper_stats", invalidData);
      fixture.create("/a/b", "xyz");
      expect(fixture.readStats("/a")).to.equal(expected);
      fixture.delete("/a/b");
    }
  });

  it("counts a write only against the quota with the longest matching prefix", () => {
    const fixture = new QuotaFixture();
    for (const path of ["/a", "/a/b", "/a/b/c"]) fixture.create(path);
    fixture.setQuota("/a", "count=9,bytes=9");
    fixture.setQuota("/a/b/c", "count=9,bytes=9");
    fixture.create("/a/b/c/d", "1");
    expect([fixture.readStats("/a"), fixture.readStats("/a/b/c")]).to.deep.equal([
      "count=3,bytes=0",
      "count=2,bytes=1",
    ]);
    fixture.create("/a/b/e", "1");
    expect([fixture.readStats("/a"), fixture.readStats("/a/b/c")]).to.deep.equal([
      "count=4,bytes=1",
      "count=2,bytes=1",
    ]);
    expect(fixture.tree.findQuotaPrefix("/a/b/c/d/e")).to.equal("/a/b/c");
    expect(fixture.tree.findQuotaPrefix("/x")).to.equal(null);
  });

  it("stops counting when the limits node is deleted", () => {
    const fixture = new QuotaFixture();
    fixture.create("/a");
    fixture.setQuota("/a", "count=9,bytes=9");
    fixture.delete("/zookeeper/quota/a/zookeeper_limits");
    fixture.create("/a/b");
    expect(fixture.readStats("/a")).to.equal("count=1,bytes=0");
    expect(fixture.tree.findQuotaPrefix("/a/b")).to.equal(null);
  });

  it("keeps a quota when a zookeeper_limits znode outside /zookeeper/quota is deleted", () => {
    const fixture = new QuotaFixture();
    fixture.create("/a");
    fixture.setQuota("/a", "count=9,bytes=9");
    // The first path is as long as /zookeeper/quota.
    for (const path of ["/zookeeper-other", "/zookeeper-other/a", "/zookeeper-other/a/zookeeper_limits"])
      fixture.create(path);
    fixture.delete("/zookeeper-other/a/zookeeper_limits");
    expect(fixture.tree.findQuotaPrefix("/a/b")).to.equal("/a");
  });

  it("ignores quota znodes directly under /zookeeper/quota", () => {
    const fixture = new QuotaFixture();
    fixture.setQuota("", "count=9,bytes=9");
    expect([fixture.tree.findQuotaPrefix("/a"), fixture.readStats("")]).to.deep.equal([
      null,
      "count=0,bytes=0",
    ]);
  });

  it("returns the limits and usage from getQuota()", () => {
    const fixture = new QuotaFixture();
    fixture.create("/a");
    fixture.setQuota("/a", "count=3,bytes=-1=;countHardLimit=7;byteHardLimit=8", false);
    expect(fixture.tree.getQuota("/a")?.stats).to.equal(null);
    expect(fixture.tree.getQuota("/b")).to.equal(null);
    fixture.create("/zookeeper/quota/a/zookeeper_stats");
    const quota = fixture.tree.getQuota("/a");
    const { limits, stats } = quota ?? {};
    expect([limits?.count, limits?.bytes, limits?.countHardLimit, limits?.byteHardLimit]).to.deep.equal([
      3n,
      -1n,
      7n,
      8n,
    ]);
    expect([stats?.count, stats?.bytes]).to.deep.equal([1n, 0n]);
  });

  it("recomputes quota usage after loading a snapshot", () => {
    const fixture = new QuotaFixture();
    fixture.create("/a", "12");
    fixture.create("/a/b", "3");
    fixture.setQuota("/a", "count=9,bytes=9");
    const loadedTree = new DataTree(defaultPrepOptions);
    loadedTree.clear();
    // Load in path order so that parents precede their children.
    for (const path of listAllPaths(fixture.tree)) {
      const { nodes } = fixture.tree;
      const slot = nodes.find(path);
      const data = path.endsWith("zookeeper_stats") ? encode("count=77,bytes=77") : nodes.data.get(slot);
      expect(
        loadedTree.load(
          createSnapshotNode(path, data, nodes.getStatBytes(slot).subarray(nodes.getStatOffset(slot))),
        ),
        path,
      ).to.equal(true);
    }
    loadedTree.finishLoad();
    const stats = loadedTree.getQuota("/a")?.stats;
    expect([stats?.count, stats?.bytes]).to.deep.equal([2n, 3n]);
    expect(loadedTree.findQuotaPrefix("/a/b")).to.equal("/a");
    expect(loadedTree.getDigest()).to.equal(fixture.tree.getDigest());
    expect(loadedTree.approximateDataSize).to.be.greaterThan(0);
  });
});

/** Builds a node as it would be stored in a snapshot. */
function createSnapshotNode(path: string, data: Uint8Array | null, stat: Uint8Array): SnapshotNode {
  const writer = new JuteWriter();
  writer.writeString(path);
  writer.writeBuffer(data);
  writer.writeLong(-1n);
  writer.writeBytes(stat.subarray(0, statBytes));
  const node = new SnapshotNode();
  node.read(new JuteReader(writer.copy()));
  return node;
}
