import { expect } from "chai";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { inPiecesMin } from "../../../../src/core/tree/childLists.ts";
import { noNode } from "../../../../src/core/tree/nodeRef.ts";
import { NodeTable } from "../../../../src/core/tree/nodeTable.ts";

const acl = -1;

/**
 * Returns the child names of `path`. They are written after other data in the same buffer, as happens when
 * several replies follow each other.
 */
function ask(table: NodeTable, path: string): string[] {
  const writer = new JuteWriter();
  writer.writeInt(7);
  const nameLength = table.writeChildren(table.find(path), writer);
  const reader = new JuteReader(writer.view(4));
  const names = Array.from({ length: reader.readInt() }, () => reader.readString() ?? "");
  expect(reader.remaining, "nothing behind the last name").to.equal(0);
  expect(nameLength).to.equal(names.join("").length);
  return names;
}

function namesNow(table: NodeTable, path: string): string[] {
  const names: string[] = [];
  table.forEachChild(table.find(path), (child) => void names.push(table.names.nameOf(child)));
  return names;
}

describe("ChildLists", () => {
  it("returns the current names of many children and re-encodes only a few after a change", () => {
    const table = new NodeTable();
    table.add("", noNode, null, acl);
    const parents = ["/one", "/other"];
    for (const path of parents) table.add(path, table.find(""), null, acl);
    const add = (path: string, name: string): unknown =>
      table.add(`${path}/${name}`, table.find(path), null, acl);
    // The last additions make the table double in size.
    for (let i = 0; i < 2 * inPiecesMin; i++) for (const path of parents) add(path, `ä${i}`);
    let written = 0;
    const { names } = table;
    const writeName = names.writeName.bind(names);
    names.writeName = (slot, writer): void => {
      written++;
      writeName(slot, writer);
    };
    const askAll = (): number => {
      written = 0;
      for (const path of parents) expect(ask(table, path), path).to.deep.equal(namesNow(table, path));
      return written;
    };
    expect([askAll(), askAll(), askAll()]).to.deep.equal([4 * inPiecesMin, 4 * inPiecesMin, 0]);
    for (let i = 0; i < 5; i++) {
      add("/one", `new-${i}`);
      table.remove(table.find(`/other/ä${i}`));
      table.remove(table.find(`/one/ä${i}`));
      add("/one", `ä${i}`);
      expect(askAll()).to.be.within(2, inPiecesMin);
    }
    for (let i = 0; i < 2 * inPiecesMin; i++) add("/one", `more-${i}`);
    askAll();
    for (const path of parents)
      for (const name of namesNow(table, path).slice(3)) table.remove(table.find(`${path}/${name}`));
    for (let times = 0; times < 3; times++) askAll();
    add("/one", "last");
    askAll();
  });

  it("caches lists of a thousand long names and evicts the oldest when there are too many", () => {
    const table = new NodeTable();
    table.add("", noNode, null, acl);
    const parents = Array.from({ length: 10 }, (_, i) => `/p${i}`);
    for (const path of parents) {
      table.add(path, table.find(""), null, acl);
      for (let i = 0; i < 1000; i++)
        table.add(`${path}/${String(i).padStart(900, "n")}`, table.find(path), null, acl);
      for (let times = 0; times < 2; times++) ask(table, path);
    }
    let written = 0;
    const writeName = table.names.writeName.bind(table.names);
    table.names.writeName = (slot, writer): void => {
      written++;
      writeName(slot, writer);
    };
    ask(table, "/p9");
    expect(written).to.equal(0);
    ask(table, "/p0");
    expect(written).to.equal(1000);
  });

  it("returns the current names even if the list was requested many times before a change", () => {
    const table = new NodeTable();
    table.add("", noNode, null, acl);
    const parents = Array.from({ length: 300 }, (_, i) => `/p${i}`);
    for (const path of parents) table.add(path, table.find(""), null, acl);
    const askAll = (): void => {
      for (let times = 0; times < 4; times++)
        for (const path of parents) expect(ask(table, path), path).to.deep.equal(namesNow(table, path));
    };
    askAll();
    for (const name of ["b", "ä", "x".repeat(20_000), "y".repeat(20_000), "a"]) {
      for (const path of parents.slice(0, 150)) table.add(`${path}/${name}`, table.find(path), null, acl);
      askAll();
    }
    for (const path of parents.slice(0, 140)) table.remove(table.find(`${path}/b`));
    askAll();
    expect(ask(table, "/p0")).to.have.members(["a", "ä", "x".repeat(20_000), "y".repeat(20_000)]);
  });
});
