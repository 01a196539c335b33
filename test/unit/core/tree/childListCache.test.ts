import { expect } from "chai";
import fc from "fast-check";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { noNode } from "../../../../src/core/tree/nodeRef.ts";
import { NodeTable } from "../../../../src/core/tree/nodeTable.ts";

const aclId = -1;
const childCount = 1000;

/**
 * Serializes and parses the child list of `path`. The list is written at a nonzero offset, as it is when
 * several replies share a buffer.
 */
function readChildren(table: NodeTable, path: string): string[] {
  const writer = new JuteWriter();
  writer.shareFromBytes = 1;
  writer.writeInt(7);
  const nameLength = table.writeChildren(table.find(path), writer);
  const reader = new JuteReader(writer.copy(), 4);
  const names = Array.from({ length: reader.readInt() }, () => reader.readString() ?? "");
  expect(reader.remaining, "no bytes follow the last name").to.equal(0);
  expect(nameLength).to.equal(names.join("").length);
  return names;
}

function listCurrentNames(table: NodeTable, path: string): string[] {
  const names: string[] = [];
  table.forEachChild(table.find(path), (child) => void names.push(table.names.getName(child)));
  return names;
}

describe("ChildListCache", () => {
  it("re-encodes only part of a large child list after a change", () => {
    const table = new NodeTable();
    table.add("", noNode, null, aclId);
    const parents = ["/one", "/other"];
    for (const path of parents) table.add(path, table.find(""), null, aclId);
    const addChild = (path: string, name: string): unknown =>
      table.add(`${path}/${name}`, table.find(path), null, aclId);
    // Add enough children that the hash table doubles in size near the end.
    for (let i = 0; i < childCount; i++) for (const path of parents) addChild(path, `ä${i}`);
    let writeCount = 0;
    const { names } = table;
    const writeName = names.writeName.bind(names);
    names.writeName = (slot, writer): void => {
      writeCount++;
      writeName(slot, writer);
    };
    const checkAllParents = (): number => {
      writeCount = 0;
      for (const path of parents)
        expect(readChildren(table, path), path).to.deep.equal(listCurrentNames(table, path));
      return writeCount;
    };
    expect([checkAllParents(), checkAllParents(), checkAllParents()]).to.deep.equal([
      2 * childCount,
      2 * childCount,
      0,
    ]);
    for (let i = 0; i < 5; i++) {
      addChild("/one", `new-${i}`);
      table.remove(table.find(`/other/ä${i}`));
      table.remove(table.find(`/one/ä${i}`));
      addChild("/one", `ä${i}`);
      expect(checkAllParents()).to.be.within(2, childCount / 2);
    }
    for (let i = 0; i < childCount; i++) addChild("/one", `more-${i}`);
    checkAllParents();
    for (const path of parents)
      for (const name of listCurrentNames(table, path).slice(3)) table.remove(table.find(`${path}/${name}`));
    for (let round = 0; round < 3; round++) checkAllParents();
    addChild("/one", "last");
    checkAllParents();
  });

  it("evicts the oldest unused list when the cache is full", () => {
    const table = new NodeTable();
    table.add("", noNode, null, aclId);
    const parents = Array.from({ length: 1100 }, (_, i) => `/p${i}`);
    for (const path of parents) {
      table.add(path, table.find(""), null, aclId);
      for (let i = 0; i < 10; i++) table.add(`${path}/n${i}`, table.find(path), null, aclId);
      for (let round = 0; round < 2; round++) readChildren(table, path);
      readChildren(table, "/p0");
    }
    let writeCount = 0;
    const writeName = table.names.writeName.bind(table.names);
    table.names.writeName = (slot, writer): void => {
      writeCount++;
      writeName(slot, writer);
    };
    for (const path of ["/p0", ...parents.slice(-500)]) readChildren(table, path);
    expect(writeCount).to.equal(0);
    readChildren(table, "/p1");
    expect(writeCount).to.equal(10);
  });

  it("frees a list when its children are deleted, or when memory gets low", () => {
    const table = new NodeTable();
    const cache = table.childListCache;
    table.add("", noNode, null, aclId);
    const paths = Array.from({ length: 100 }, (_, i) => `/n${i}`);
    const deleteAll = (): void => paths.forEach((path) => table.remove(table.find(path)));
    for (const release of [deleteAll, () => cache.setBudget(0)]) {
      for (const path of paths) table.add(path, table.find(""), null, aclId);
      for (let round = 0; round < 3; round++) readChildren(table, "");
      expect(cache.cachedBytes).to.be.above(0);
      release();
      expect(cache.cachedBytes).to.equal(0);
      expect(readChildren(table, "")).to.deep.equal(listCurrentNames(table, ""));
    }
  });

  it("matches the children after any sequence of changes", () => {
    // "Aa" and "BB" have the same hash code, so some names fill a tree bin.
    const toName = (id: number): string =>
      id % 2 === 0 ? `n${id}` : id.toString(2).replace(/./g, (bit) => (bit === "0" ? "Aa" : "BB"));
    const steps = fc.array(fc.tuple(fc.nat(200), fc.nat(2)), { maxLength: 400, size: "max" });
    fc.assert(
      fc.property(steps, (changes) => {
        const table = new NodeTable();
        table.add("", noNode, null, aclId);
        for (const [id, readCount] of changes) {
          const path = `/${toName(id)}`;
          if (table.find(path) === noNode) table.add(path, table.find(""), null, aclId);
          else table.remove(table.find(path));
          for (let i = 0; i < readCount; i++)
            expect(readChildren(table, "").join()).to.equal(listCurrentNames(table, "").join());
        }
      }),
      { numRuns: 20 },
    );
  });

  it("invalidates a cached list when the children change", () => {
    const table = new NodeTable();
    table.add("", noNode, null, aclId);
    const parents = Array.from({ length: 300 }, (_, i) => `/p${i}`);
    for (const path of parents) table.add(path, table.find(""), null, aclId);
    const checkAllParents = (): void => {
      for (let round = 0; round < 4; round++)
        for (const path of parents)
          expect(readChildren(table, path), path).to.deep.equal(listCurrentNames(table, path));
    };
    checkAllParents();
    for (const name of ["b", "ä", "x".repeat(20_000), "y".repeat(40_000), "a"]) {
      for (const path of parents.slice(0, 150)) table.add(`${path}/${name}`, table.find(path), null, aclId);
      checkAllParents();
    }
    for (const path of parents.slice(0, 140)) table.remove(table.find(`${path}/b`));
    checkAllParents();
    expect(readChildren(table, "/p0")).to.have.members(["a", "ä", "x".repeat(20_000), "y".repeat(40_000)]);
  });
});
