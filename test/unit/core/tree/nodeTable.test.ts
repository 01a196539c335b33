import { readFileSync } from "node:fs";
import { expect } from "chai";
import fc from "fast-check";
import { crc32 } from "../../../../protocol/checksums.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { JavaHashSet } from "../../../../src/core/java/javaHashSet.ts";
import { noNode, type NodeRef } from "../../../../src/core/tree/nodeRef.ts";
import { NodeTable } from "../../../../src/core/tree/nodeTable.ts";

const acl = -1;

function newTable(seed = 0): NodeTable {
  const table = new NodeTable(seed);
  table.add("", noNode, null, acl);
  return table;
}

function add(table: NodeTable, path: string): NodeRef {
  return table.add(path, table.find(path, path.lastIndexOf("/")), null, acl);
}

function childNames(table: NodeTable, path: string): string[] {
  const names: string[] = [];
  table.forEachChild(table.find(path), (child) => void names.push(table.names.nameOf(child)));
  return names;
}

/** Generates short names, arbitrary Unicode names, and names too long for a storage slot. */
const name = fc.oneof(
  fc.nat(9).map(String),
  fc.string({ unit: "binary" }).map((text) => text.replaceAll("/", "")),
  fc.constantFrom("ä", "äö", "\u00ff", "\ud83d\ude00", "x".repeat(300), "y".repeat(5000), "é".repeat(3000)),
);

describe("NodeTable", () => {
  it("maps paths to znodes and back, for any names and seed", () => {
    fc.assert(
      fc.property(fc.integer(), fc.array(fc.tuple(fc.nat(), name), { maxLength: 60 }), (seed, steps) => {
        const table = newTable(seed);
        const plain = new Map([["", table.find("")]]);
        for (const [pick, one] of steps) {
          const above = [...plain.keys()][pick % plain.size];
          const path = `${above}/${one}`;
          const slot = table.find(path);
          expect(slot).to.equal(plain.get(path) ?? noNode);
          if (slot === noNode) {
            plain.set(path, add(table, path));
          } else if (table.childCount(slot) === 0) {
            table.remove(slot);
            plain.delete(path);
          }
          expect(table.size).to.equal(plain.size);
        }
        for (const [path, slot] of plain) {
          expect(table.find(path)).to.equal(slot);
          expect(table.find(`${path}/more`, path.length)).to.equal(slot);
          expect(table.names.pathOf(slot)).to.equal(path);
          expect(table.names.isUsed(slot)).to.equal(true);
          expect(table.names.nameLengthOf(slot)).to.equal(path.length - path.lastIndexOf("/") - 1);
          const below = [...plain.keys()].filter((other) => other.slice(0, other.lastIndexOf("/")) === path);
          const names = below.filter((other) => other !== "").map((other) => other.slice(path.length + 1));
          expect(childNames(table, path).sort()).to.deep.equal(names.sort());
          const allBelow = [...plain.keys()].filter((other) => other.startsWith(`${path}/`));
          expect(table.countBelow(slot)).to.equal(allBelow.length);
        }
      }),
    );
  });

  it("counts the descendants of a znode without visiting them", () => {
    class CountingTable extends NodeTable {
      looks = 0;
      override childCount(slot: NodeRef): number {
        this.looks++;
        return super.childCount(slot);
      }
    }
    const table = new CountingTable();
    table.add("", noNode, null, acl);
    for (const parent of ["/a", "/b"]) {
      add(table, parent);
      for (let i = 0; i < 1000; i++) add(table, `${parent}/${i}`);
    }
    table.looks = 0;
    expect(table.countBelow(table.find(""))).to.equal(2002);
    expect(table.looks).to.be.at.most(4);
  });

  it("writes names and paths as jute strings and checksums paths as text", () => {
    const table = newTable();
    for (const path of ["/a", "/a/b", "/ä", "/ä/b", "/ä/\u20ac", "/a/b/\ud83d\ude00"]) {
      const slot = add(table, path);
      const [written, expected] = [new JuteWriter(), new JuteWriter()];
      table.names.writePath(slot, written);
      table.names.writeName(slot, written);
      expected.writeString(path);
      expected.writeString(path.slice(path.lastIndexOf("/") + 1));
      expect(written.copy(), path).to.deep.equal(expected.copy());
      const text = new JuteWriter();
      text.writeText(path);
      expect(table.names.crcOfPath(slot) >>> 0, path).to.equal(crc32(text.view(), 0, text.length));
    }
  });

  it("returns the path of a deeply nested znode", () => {
    const table = newTable();
    let path = "";
    for (let i = 0; i < 3000; i++) add(table, (path += `/${i}`));
    expect(table.names.pathOf(table.find(path))).to.equal(path);
  });

  it("finds every path after growing over several blocks and replacing half of the znodes", () => {
    const count = 30_000;
    const table = newTable(7);
    const slots = Array.from({ length: count }, (_, i) => {
      // Mix the size hints: far above the current size, slightly above it, and below an earlier hint.
      if (i % 5000 === 0) table.expect(i === 5000 ? 17_000 : i + 1000);
      return add(table, `/n${i}`);
    });
    for (let i = 0; i < count; i += 2) table.remove(slots[i]);
    for (let i = 0; i < count; i += 2) slots[i] = add(table, `/other${i}`);
    const wrong: string[] = [];
    for (let i = 0; i < count; i++) {
      const [here, gone] = i % 2 === 0 ? [`/other${i}`, `/n${i}`] : [`/n${i}`, `/other${i}`];
      if (table.find(here) !== slots[i] || table.find(gone) !== noNode) wrong.push(here);
    }
    expect(wrong).to.deep.equal([]);
    expect(table.size).to.equal(count + 1);
  });

  it("does not return a stale slot for a frequently used path that is deleted and recreated", () => {
    const table = newTable();
    const paths = Array.from({ length: 10_000 }, (_, i) => `/hot/${i}`);
    add(table, "/hot");
    const slots = paths.map((path) => add(table, path));
    const find = (path: string): NodeRef[] => [1, 2, 3].map(() => table.find(path));
    paths.forEach((path, i) => expect(find(path)).to.deep.equal([slots[i], slots[i], slots[i]]));
    for (const slot of slots.slice(5000)) table.remove(slot);
    // The freed slots are reused by other znodes.
    const others = paths.slice(5000).map((path) => add(table, `${path}-other`));
    paths.slice(5000).forEach((path, i) => {
      expect(find(path)).to.deep.equal([noNode, noNode, noNode]);
      const hash = table.hashOf(path, path.length);
      expect(table.look(path, path.length)).to.deep.equal({ slot: noNode, hash, crc: undefined });
      expect(table.find(`${path}-other`)).to.equal(others[i]);
    });
    const again = add(table, paths[9999]);
    expect(find(paths[9999])).to.deep.equal([again, again, again]);
  });

  it("hashes paths that differ in one bit differently, so that clients cannot flood a bucket", () => {
    for (const bit of [0x8000, 0x4000, 0x80, 0x40, 0x20, 1]) {
      for (const [seed, begin] of [0, 1, 0x12345678].flatMap((one) =>
        ["/", "/x"].map((two) => [one, two] as const),
      )) {
        const table = newTable(seed);
        const hashes = new Set<number>();
        for (let i = 0; i < 1 << 13; i++) {
          let path = begin;
          for (let j = 0; j < 13; j++) path += `x${String.fromCharCode(0x11 ^ ((i >> j) & 1 ? bit : 0))}`;
          hashes.add(table.hashOf(path, path.length));
        }
        expect(hashes.size, `${bit}, ${seed}, ${begin}`).to.be.above(8180);
      }
    }
  });
});

describe("the children of a znode", () => {
  interface Recording {
    capacity: number;
    names: string[];
    steps: number[];
    orders: [step: number, names: number[], namesOfClone: number[]][];
  }
  const file = new URL("../java/hashOrders.json", import.meta.url);
  const recordings = (JSON.parse(readFileSync(file, "utf8")) as Recording[]).filter(
    (one) => one.capacity === 8,
  );

  for (const { names, steps, orders } of recordings) {
    it(`match the JVM's recorded order: ${names.length} names starting with ${names[0]}`, () => {
      const table = newTable();
      const recorded = new Map(orders.map(([i, order]) => [i, order.map((n) => names[n])]));
      for (const [i, step] of steps.entries()) {
        const path = `/${names[Math.abs(step) - 1]}`;
        const slot = table.find(path);
        if (step > 0 && slot === noNode) add(table, path);
        else if (step < 0 && slot !== noNode) table.remove(slot);
        const order = recorded.get(i + 1);
        if (order !== undefined) expect(childNames(table, "")).to.deep.equal(order);
      }
    });
  }

  it("match the order of a HashSet with the same peak size", () => {
    for (const count of [6, 7, 4096, 4097, 6000]) {
      const table = newTable();
      const set = new JavaHashSet(8);
      for (let i = 0; i < count; i++) set.add(`n${i}`);
      for (let i = 0; i < count; i++) add(table, `/n${i}`);
      for (let i = 3; i < count; i++) set.delete(`n${i}`);
      for (let i = 3; i < count; i++) table.remove(table.find(`/n${i}`));
      for (const one of ["a", "h", "n90", "n1000", "q"]) {
        set.add(one);
        add(table, `/${one}`);
      }
      expect(childNames(table, ""), String(count)).to.deep.equal(set.toArray());
    }
  });

  it("match the order of a HashSet after any adds and deletes", () => {
    const child = fc.oneof(fc.stringMatching(/^(Aa|BB){4}$/), fc.integer({ min: 0, max: 300 }).map(String));
    fc.assert(
      fc.property(fc.array(fc.tuple(fc.boolean(), child), { maxLength: 400 }), (steps) => {
        const table = newTable();
        const set = new JavaHashSet(8);
        for (const [isNew, one] of steps) {
          const slot = table.find(`/${one}`);
          if (isNew && set.add(one)) add(table, `/${one}`);
          if (!isNew && set.delete(one)) table.remove(slot);
        }
        expect(childNames(table, "")).to.deep.equal(set.toArray());
        expect(table.childCount(table.find(""))).to.equal(set.size);
      }),
    );
  });
});
