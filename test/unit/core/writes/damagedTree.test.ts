import { expect } from "chai";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { StoredNode } from "../../../../src/core/storage/storedNode.ts";
import { statBytes } from "../../../../src/core/znode/statLayout.ts";
import { openAcl } from "../../../support/coreClient.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";

/** Builds a znode as it would be stored in a snapshot, with no data and the open ACL. */
function stored(path: string): StoredNode {
  const writer = new JuteWriter(256);
  writer.writeString(path);
  writer.writeBuffer(null);
  writer.writeLong(-1n);
  writer.writeBytes(new Uint8Array(statBytes));
  const node = new StoredNode();
  node.read(new JuteReader(writer.copy()));
  return node;
}

describe("a tree loaded from a corrupt snapshot", () => {
  it("keeps serving writes if the snapshot contains duplicate znodes", () => {
    const harness = new CoreHarness();
    const client = harness.session();
    const other = harness.session();
    client.create("/a");
    client.create("/a/x");
    client.create("/a/mine", null, 1);
    for (const path of ["/a", "/a/x", "/a/mine"])
      expect(harness.server.tree.load(stored(path)), path).to.equal(true);
    // Each znode exists twice, so the second delete also finds a node.
    const paths = ["/a/x", "/a/x", "/a/mine", "/a/mine", "/a", "/a"];
    const deletions = paths.map((path) => other.send(OpCode.delete, { path, version: -1 }));
    client.send(OpCode.closeSession, {});
    harness.settle();
    expect(other.takeReply(deletions[0]).err).to.equal(0);
    const create = { path: "/after", data: null, acl: openAcl, flags: 0 };
    const creation = other.send(OpCode.create, create);
    harness.settle();
    expect(other.takeReply(creation).err).to.equal(0);
  });
});
