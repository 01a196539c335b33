import { expect } from "chai";
import { CreateMode } from "../../../../../protocol/flags.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import {
  ContainerCleaner,
  maxScansPerTick,
} from "../../../../../src/core/requests/maintenance/containerAndTtlCleaner.ts";
import { DataTree } from "../../../../../src/core/tree/dataTree.ts";
import { containerOwner, encodeTtlOwner } from "../../../../../src/core/tree/znode/ephemeralOwner.ts";
import { openAcl, type CoreClient } from "../../../../harness/coreClient.ts";
import { CoreHarness, defaultPrepOptions } from "../../../../harness/coreHarness.ts";

const options = {
  containerCheckIntervalMs: 60_000,
  maxContainersPerMinute: -1,
  containerMaxNeverUsedMs: 0,
};

/** Creates a tree with `count` container nodes and a `ContainerCleaner` that is due for its first scan. */
function createFixture(count: number) {
  const tree = new DataTree({ ...defaultPrepOptions, extendedTypesEnabled: true, digestEnabled: false });
  let zxid = 1n;
  const create = (path: string, owner = 0n): unknown =>
    tree.create(path, null, openAcl, owner, -1, ++zxid, 0n);
  for (let i = 0; i < count; i++) create(`/c${i}`, containerOwner);
  /** Marks a container as used by creating and deleting a child. */
  const markUsed = (path: string): void => {
    create(`${path}/child`);
    tree.delete(`${path}/child`, ++zxid);
  };
  const clock = { monotonicMs: 0, wallMs: 0 };
  const removedPaths: string[] = [];
  const cleaner = new ContainerCleaner(tree, options, clock, (path) => {
    removedPaths.push(path);
    tree.delete(path, ++zxid);
  });
  clock.monotonicMs = clock.wallMs = 60_000;
  return { tree, create, markUsed, clock, removedPaths, cleaner };
}

describe("ContainerCleaner", () => {
  it("scans containers in batches while containers are being created and deleted", () => {
    const lastIndex = 2 * maxScansPerTick;
    const { create, markUsed, clock, removedPaths, cleaner, tree } = createFixture(lastIndex + 1);
    markUsed("/c0");
    markUsed(`/c${lastIndex}`);
    cleaner.tick();
    expect(removedPaths, "the scan yields before it is complete").to.deep.equal([]);
    expect(cleaner.nextDueMs).to.be.at.most(clock.monotonicMs);
    tree.delete("/c1", 1_000_000n);
    tree.delete(`/c${lastIndex - 1}`, 1_000_001n);
    create("/new", containerOwner);
    markUsed("/new");
    cleaner.tick();
    expect(removedPaths).to.deep.equal([]);
    cleaner.tick();
    expect(removedPaths.toSorted()).to.deep.equal(["/c0", `/c${lastIndex}`, "/new"]);
    expect(cleaner.nextDueMs).to.equal(120_000);
  });

  it("honors a node's TTL when the wall clock jumps forward or backward", () => {
    const { create, clock, removedPaths, cleaner } = createFixture(0);
    /** Advances time by one check interval, during which the wall clock jumps by `jumpMs`. */
    const advanceInterval = (jumpMs: number): void => {
      clock.monotonicMs += 60_000;
      clock.wallMs += 60_000 + jumpMs;
      cleaner.tick();
    };
    cleaner.tick();
    create("/ttl", encodeTtlOwner(150_000n));
    const hourMs = 3_600_000;
    advanceInterval(hourMs);
    expect(removedPaths).to.deep.equal([]);
    advanceInterval(0);
    expect(removedPaths).to.deep.equal(["/ttl"]);
    create("/other", encodeTtlOwner(250_000n));
    advanceInterval(-hourMs);
    expect(removedPaths).to.deep.equal(["/ttl"]);
    advanceInterval(0);
    expect(removedPaths).to.deep.equal(["/ttl", "/other"]);
  });

  it("removes a large number of containers in batches", () => {
    const count = 1200;
    const { markUsed, removedPaths, cleaner, clock } = createFixture(count);
    for (let i = 0; i < count; i++) markUsed(`/c${i}`);
    cleaner.tick();
    expect(removedPaths.length).to.be.within(1, count / 2);
    for (let tickCount = 0; cleaner.nextDueMs <= clock.monotonicMs; tickCount++) {
      expect(tickCount).to.be.below(count);
      cleaner.tick();
    }
    expect(removedPaths).to.have.length(count);
  });
});

describe("an expired znode that is queued for removal", () => {
  const paths = ["/a", "/b", "/c"];
  const createFields = { data: null, acl: openAcl };
  const changes = {
    renewed: (client: CoreClient, path: string) =>
      client.send(OpCode.setData, { path, data: null, version: -1 }),
    "replaced by a persistent znode": (client: CoreClient, path: string) => {
      client.send(OpCode.delete, { path, version: -1 });
      client.send(OpCode.create, { path, ...createFields, flags: CreateMode.PERSISTENT });
    },
  };

  for (const [title, applyChange] of Object.entries(changes))
    for (const isCommitted of [true, false])
      it(`is not deleted if it is ${title} in ${isCommitted ? "a committed" : "an in-flight"} write`, () => {
        const harness = new CoreHarness({
          prep: { extendedTypesEnabled: true },
          containerCheckIntervalMs: 2000,
          maxContainersPerMinute: 600,
        });
        const client = harness.createSession();
        const getExistingPaths = (): string[] =>
          paths.filter((path) => client.call(OpCode.exists, { path, watch: false }).err === 0);
        for (const path of paths)
          client.callOk(OpCode.createTTL, {
            path,
            ...createFields,
            flags: CreateMode.PERSISTENT_WITH_TTL,
            ttl: 1000n,
          });
        harness.advance(2000);
        harness.settle();
        expect(getExistingPaths()).to.deep.equal(["/b", "/c"]);
        applyChange(client, "/b");
        if (isCommitted) harness.settle();
        else harness.pump();
        harness.advance(300);
        harness.settle();
        client.received.length = 0;
        expect(getExistingPaths()).to.deep.equal(["/b"]);
      });
});
