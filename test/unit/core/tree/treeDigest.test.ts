import { expect } from "chai";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { createTree } from "../../../../src/cli/storedData/snapshotLoader.ts";
import { TreeLoader } from "../../../../src/core/requests/maintenance/treeAndSessionRecovery.ts";
import { SnapshotNode } from "../../../../src/core/storage/snapshotFormat.ts";
import type { Tree } from "../../../../src/core/tree/tree.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import { computeDigestWithEncoding } from "../../../harness/treeDump.ts";

const nonAsciiCharacters = "ü€ж日한";
/** The result of `String.getBytes()` for each character in `nonAsciiCharacters`, by charset, on Java 17. */
const javaHexByCharset = {
  "UTF-8": "c3bc e282ac d0b6 e697a5 ed959c",
  "US-ASCII": "3f 3f 3f 3f 3f",
  "ISO-8859-1": "fc 3f 3f 3f 3f",
  "ISO-8859-15": "fc a4 3f 3f 3f",
  "windows-1252": "fc 80 3f 3f 3f",
  "windows-1251": "3f 88 e6 3f 3f",
  "KOI8-R": "3f 3f d6 3f 3f",
  "x-mswin-936": "a8b9 80 a7d8 c8d5 3f",
  GB18030: "a8b9 a2e3 a7d8 c8d5 83368433",
  "windows-31j": "3f 3f 8477 93fa 3f",
  "EUC-JP": "8fabe4 3f a7d8 c6fc 3f",
};

function createEncoder(hex: string): (path: string) => Uint8Array {
  return (path) =>
    Buffer.concat(
      Array.from(path, (character) =>
        nonAsciiCharacters.includes(character)
          ? Buffer.from(hex.split(" ")[nonAsciiCharacters.indexOf(character)], "hex")
          : Buffer.from(character),
      ),
    );
}

const createNode = (tree: Tree, path: string, zxid: bigint): unknown =>
  tree.create(path, Buffer.from(path), openAcl, 0n, -1, zxid, 5n);

/**
 * Serializes `source` and loads the result as a snapshot that carries `digest`. Returns whether the digest
 * matched and the number of warnings.
 */
function loadSnapshot(source: Tree, digest: bigint): { fitsDigest: boolean; warnings: number } {
  const snapshot = source.createSnapshot(9n, []);
  const nodeWriter = new JuteWriter();
  while (snapshot.writeNodes(nodeWriter, 1 << 20, 1000));
  let warningCount = 0;
  const loader = new TreeLoader(createTree(), new Map(), true, 1 << 20, () => warningCount++);
  loader.shouldDeferDigests = true;
  loader.reset();
  const reader = new JuteReader(nodeWriter.copy());
  for (const node = new SnapshotNode(); reader.remaining > 0 && node.read(reader);) loader.addNode(node);
  loader.setDigest(9n, 2, digest);
  loader.finishSnapshot(9n);
  loader.verifyDeferredDigests();
  loader.finishReplay();
  return { fitsDigest: loader.isDigestValid, warnings: warningCount };
}

for (const [charset, hex] of Object.entries(javaHexByCharset))
  describe(`a digest from a JVM whose default charset is ${charset}`, () => {
    const encode = createEncoder(hex);

    it("matches the tree after every kind of change", () => {
      const tree = createTree();
      createNode(tree, "/zü", 1n);
      createNode(tree, "/zü/plain", 2n);
      const changes: ((zxid: bigint) => unknown)[] = [
        (zxid) => createNode(tree, "/zookeeper/quota/zü", zxid),
        (zxid) => createNode(tree, `/zü/plain/${nonAsciiCharacters}`, zxid),
        (zxid) => createNode(tree, "/zü/plain/b", zxid),
        (zxid) => tree.setData("/zü/plain", new Uint8Array(70_001).fill(7), 1, zxid, 6n),
        (zxid) => tree.setData("/zü", null, 1, zxid, 6n),
        () => tree.setAcl("/zü/plain/b", openAcl, 1),
        (zxid) => tree.delete("/zü/plain/b", zxid),
        (zxid) => createNode(tree, "/reused-slot", zxid),
        (zxid) => tree.delete("/zü", zxid),
      ];
      for (const [i, applyChange] of changes.entries()) {
        applyChange(BigInt(3 + i));
        const digest = computeDigestWithEncoding(tree, encode);
        expect(tree.matchesDigest(digest), `change ${i}`).to.equal(true);
        expect(tree.computeDigestDelta(digest + 1n), `change ${i}`).to.equal(1n);
      }
      expect(tree.hasNonAsciiPaths()).to.equal(false);
    });

    it("passes snapshot verification only if the znode data is intact", () => {
      const tree = createTree();
      createNode(tree, `/${nonAsciiCharacters}`, 1n);
      const digest = computeDigestWithEncoding(tree, encode);
      expect(loadSnapshot(tree, digest)).to.deep.equal({ fitsDigest: true, warnings: 0 });
      tree.setData(`/${nonAsciiCharacters}`, Buffer.from("corrupt"), 0, 1n, 5n);
      expect(loadSnapshot(tree, digest)).to.deep.equal({ fitsDigest: false, warnings: 1 });
    });
  });
