import { expect } from "chai";
import type { ZnodeDump, ZnodeStat } from "../../../compat/harness/dumpTree.ts";
import { compareNodes } from "../../../compat/harness/compareTrees.ts";

const baseStat: ZnodeStat = {
  czxid: 2n,
  mzxid: 2n,
  ctime: 1000n,
  mtime: 1000n,
  version: 0,
  cversion: 0,
  aversion: 0,
  ephemeralOwner: 0n,
  dataLength: 1,
  numChildren: 0,
  pzxid: 2n,
};

function createNode(statOverrides: Partial<ZnodeStat> = {}, content: Partial<ZnodeDump> = {}): ZnodeDump {
  const stat = { ...baseStat, ...statOverrides };
  const bytes = Buffer.from("x");
  const { ephemeralOwner } = stat;
  return { data: "x", bytes, acl: Buffer.alloc(4), stat, children: [], ephemeralOwner, ...content };
}

const createTree = (nodes: Record<string, ZnodeDump>): Map<string, ZnodeDump> =>
  new Map(Object.entries(nodes));

describe("compareNodes", () => {
  it("ignores the absolute values of timestamps, session IDs and zxids", () => {
    const left = { czxid: 3n, mzxid: 7n, pzxid: 3n, version: 1 };
    const right = { czxid: 5n, mzxid: 8n, pzxid: 5n, version: 1, ctime: 5n, mtime: 7n };
    const trees = [
      createTree({ "/a": createNode(left), "/b": createNode({ ...baseStat, ephemeralOwner: 5n }) }),
      createTree({ "/a": createNode(right), "/b": createNode({ ...baseStat, ephemeralOwner: 9n }) }),
    ] as const;
    expect(compareNodes(trees)).to.deep.equal([]);
  });

  it("ignores a dataLength difference only if it results from ignored data", () => {
    const [shortDataNode, longDataNode] = ["count=9", "count=10"].map((text) =>
      createNode({ dataLength: text.length }, { bytes: Buffer.from(text) }),
    );
    const trees = [createTree({ "/a": shortDataNode }), createTree({ "/a": longDataNode })] as const;
    expect(compareNodes(trees, { data: () => null })).to.deep.equal([]);
    expect(compareNodes(trees).length).to.equal(2);
    const treesWithWrongLength = [
      createTree({ "/a": shortDataNode }),
      createTree({ "/a": createNode({ dataLength: 99 }, { bytes: shortDataNode.bytes }) }),
    ] as const;
    expect(compareNodes(treesWithWrongLength, { data: () => null }).join()).to.include("dataLength");
  });

  it("reports every field that differs", () => {
    const cases: [Partial<ZnodeDump>, Partial<ZnodeStat>, RegExp][] = [
      [{}, { mzxid: 9n }, /^\/a: mzxid is #0 at apache, #1 at zabra$/],
      [{}, { version: 1 }, /^\/a: version is 0 at apache, 1 at zabra$/],
      [{}, { cversion: 1 }, /cversion/],
      [{}, { aversion: 1 }, /aversion/],
      [{}, { mtime: 1001n }, /mtime is set at apache, after ctime at zabra/],
      [{}, { ctime: 0n }, /ctime/],
      [{}, { ephemeralOwner: 5n }, /ephemeralOwner is 0 at apache, the session of \/a at zabra/],
      [{}, { numChildren: 1 }, /numChildren/],
      [{}, { dataLength: 2 }, /dataLength/],
      [{ bytes: null }, {}, /data is "x" at apache, null at zabra/],
      [{ bytes: Buffer.alloc(0) }, {}, /data is "x" at apache, "" at zabra/],
      [{ acl: Buffer.alloc(5) }, {}, /acl/],
      [{ children: ["b"] }, {}, /children/],
    ];
    for (const [content, stat, expected] of cases) {
      const differences = compareNodes(
        [createTree({ "/a": createNode() }), createTree({ "/a": createNode(stat, content) })],
        {
          names: ["apache", "zabra"],
        },
      );
      expect(
        differences.some((line) => expected.test(line)),
        `expected ${expected} to match a line of:\n${differences.join("\n")}`,
      ).to.equal(true);
    }
  });

  it("reports a node that exists in only one tree as a single difference", () => {
    const treeWithExtraNode = createTree({
      "/a": createNode({ czxid: 4n, mzxid: 4n, pzxid: 4n }),
      "/extra": createNode(),
    });
    expect(compareNodes([treeWithExtraNode, createTree({ "/a": createNode() })])).to.deep.equal([
      "/extra: exists only on first",
    ]);
  });

  it("compares ephemeral owners by the nodes they own rather than by session ID", () => {
    const createOwnedTree = (a: bigint, b: bigint): Map<string, ZnodeDump> =>
      createTree({ "/a": createNode({ ephemeralOwner: a }), "/b": createNode({ ephemeralOwner: b }) });
    expect(compareNodes([createOwnedTree(1n, 1n), createOwnedTree(1n, 2n)])).to.deep.equal([
      "/b: ephemeralOwner is the session of /a at first, the session of /b at second",
    ]);
    const createTreeWithChildren = (...names: string[]): Map<string, ZnodeDump> =>
      createTree({ "/": createNode({}, { children: names }) });
    expect(
      compareNodes([createTreeWithChildren("a", "b"), createTreeWithChildren("b", "a")]),
    ).to.have.lengthOf(1);
    expect(
      compareNodes([createTreeWithChildren("a", "b"), createTreeWithChildren("b", "a")], {
        childrenAsSets: true,
      }),
    ).to.deep.equal([]);
  });

  it("ignores excluded paths and their descendants", () => {
    const trees = [
      createTree({ "/a": createNode(), "/q": createNode(), "/q/r": createNode() }),
      createTree({ "/a": createNode() }),
    ] as const;
    expect(compareNodes(trees, { exclude: (path) => path === "/q" })).to.deep.equal([]);
  });
});
