import { expect } from "chai";
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { ContainerCleaner, lookedAtPerTick } from "../../../../src/core/server/upkeep/containerCleaner.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { containerOwner, ttlOwner } from "../../../../src/core/znode/ephemeralOwner.ts";
import { openAcl, type CoreClient } from "../../../support/coreClient.ts";
import { CoreHarness, plainPrep } from "../../../support/coreHarness.ts";

const options = {
  containerCheckIntervalMs: 60_000,
  containersPerMinuteMax: -1,
  containerMaxNeverUsedMs: 0,
};

/** Returns a tree with `count` containers and a cleaner whose first scan is due. */
function containers(count: number) {
  const tree = new DataTree({ ...plainPrep, extendedTypesEnabled: true, digestEnabled: false });
  let zxid = 1n;
  const create = (path: string, owner = 0n): unknown =>
    tree.create(path, null, openAcl, owner, -1, ++zxid, 0n);
  for (let i = 0; i < count; i++) create(`/c${i}`, containerOwner);
  /** Marks a container as used by creating and deleting a child. */
  const use = (path: string): void => {
    create(`${path}/child`);
    tree.delete(`${path}/child`, ++zxid);
  };
  const clock = { monotonicMs: 0, wallMs: 0 };
  const removed: string[] = [];
  const cleaner = new ContainerCleaner(tree, options, clock, (path) => {
    removed.push(path);
    tree.delete(path, ++zxid);
  });
  clock.monotonicMs = clock.wallMs = 60_000;
  return { tree, create, use, clock, removed, cleaner };
}

describe("ContainerCleaner", () => {
  it("scans many containers in batches while containers are created and deleted", () => {
    const last = 2 * lookedAtPerTick;
    const { create, use, clock, removed, cleaner, tree } = containers(last + 1);
    use("/c0");
    use(`/c${last}`);
    cleaner.tick();
    expect(removed, "others are served before the look is over").to.deep.equal([]);
    expect(cleaner.nextDueMs).to.be.at.most(clock.monotonicMs);
    tree.delete("/c1", 1_000_000n);
    tree.delete(`/c${last - 1}`, 1_000_001n);
    create("/new", containerOwner);
    use("/new");
    cleaner.tick();
    expect(removed).to.deep.equal([]);
    cleaner.tick();
    expect(removed.toSorted()).to.deep.equal(["/c0", `/c${last}`, "/new"]);
    expect(cleaner.nextDueMs).to.equal(120_000);
  });

  it("honors a node's TTL when the wall clock jumps forward or backward", () => {
    const { create, clock, removed, cleaner } = containers(0);
    /** Advances time by one check interval, during which the wall clock jumps by `jumpMs`. */
    const pass = (jumpMs: number): void => {
      clock.monotonicMs += 60_000;
      clock.wallMs += 60_000 + jumpMs;
      cleaner.tick();
    };
    cleaner.tick();
    create("/ttl", ttlOwner(150_000n));
    const hour = 3_600_000;
    pass(hour);
    expect(removed).to.deep.equal([]);
    pass(0);
    expect(removed).to.deep.equal(["/ttl"]);
    create("/other", ttlOwner(250_000n));
    pass(-hour);
    expect(removed).to.deep.equal(["/ttl"]);
    pass(0);
    expect(removed).to.deep.equal(["/ttl", "/other"]);
  });

  it("removes a large number of containers in batches", () => {
    const count = 1200;
    const { use, removed, cleaner, clock } = containers(count);
    for (let i = 0; i < count; i++) use(`/c${i}`);
    cleaner.tick();
    expect(removed.length).to.be.within(1, count / 2);
    for (let ticks = 0; cleaner.nextDueMs <= clock.monotonicMs; ticks++) {
      expect(ticks).to.be.below(count);
      cleaner.tick();
    }
    expect(removed).to.have.length(count);
  });
});

describe("an expired znode that is queued for removal", () => {
  const paths = ["/a", "/b", "/c"];
  const fields = { data: null, acl: openAcl };
  const changes = {
    renewed: (client: CoreClient, path: string) =>
      client.send(OpCode.setData, { path, data: null, version: -1 }),
    "replaced by a persistent znode": (client: CoreClient, path: string) => {
      client.send(OpCode.delete, { path, version: -1 });
      client.send(OpCode.create, { path, ...fields, flags: CreateMode.PERSISTENT });
    },
  };

  for (const [what, change] of Object.entries(changes))
    for (const isCommitted of [true, false])
      it(`survives if it is ${what} by a write that is ${isCommitted ? "committed" : "in flight"}`, () => {
        const harness = new CoreHarness({
          prep: { extendedTypesEnabled: true },
          containerCheckIntervalMs: 2000,
          containersPerMinuteMax: 600,
        });
        const client = harness.session();
        const existing = (): string[] =>
          paths.filter((path) => client.call(OpCode.exists, { path, watch: false }).err === 0);
        for (const path of paths)
          client.ok(OpCode.createTTL, { path, ...fields, flags: CreateMode.PERSISTENT_WITH_TTL, ttl: 1000n });
        harness.advance(2000);
        harness.settle();
        expect(existing()).to.deep.equal(["/b", "/c"]);
        change(client, "/b");
        if (isCommitted) harness.settle();
        else harness.pump();
        harness.advance(300);
        harness.settle();
        client.received.length = 0;
        expect(existing()).to.deep.equal(["/b"]);
      });
});
