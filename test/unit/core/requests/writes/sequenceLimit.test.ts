import { expect } from "chai";
import { ErrorCode } from "../../../../../protocol/errorCodes.ts";
import { CreateMode } from "../../../../../protocol/flags.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { highSequence, maxSequence } from "../../../../../src/core/requests/writes/sequenceLimit.ts";
import { StatOffset } from "../../../../../src/core/tree/znode/statLayout.ts";
import { openAcl } from "../../../../harness/coreClient.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";

describe("a high sequence counter", () => {
  const sequential = { path: "/lock/n", data: null, acl: openAcl, flags: CreateMode.PERSISTENT_SEQUENTIAL };

  function createParent(counter: number) {
    const harness = new CoreHarness();
    const client = harness.createSession();
    client.create("/lock");
    const { tree, prep } = harness.server;
    const ref = tree.find("/lock");
    tree.getStatBlock(ref).setInt(tree.getStatOffset(ref) + StatOffset.cversion, counter);
    return { harness, client, limit: prep.sequenceLimit };
  }

  it("rejects sequential creates once it is exhausted, and accepts other creates", () => {
    const { client } = createParent(maxSequence - 1);
    expect(client.callOk(OpCode.create, sequential).path).to.equal("/lock/n2147483646");
    expect(client.call(OpCode.create, sequential).err).to.equal(ErrorCode.BADARGUMENTS);
    client.create("/lock/plain");
  });

  it("rejects a sequential create behind a pending create that has overflowed the counter", () => {
    const { client } = createParent(maxSequence);
    const results = client.callOk(OpCode.multi, [
      { type: OpCode.create, record: { ...sequential, flags: CreateMode.PERSISTENT } },
      { type: OpCode.create, record: sequential },
    ]);
    expect(results[1].record).to.deep.equal({ err: ErrorCode.BADARGUMENTS });
  });

  it("is logged once, and reported until its znode is recreated", () => {
    const { harness, client, limit } = createParent(highSequence - 1);
    const create = (): string => client.callOk(OpCode.create, sequential).path ?? "";
    const paths = [create()];
    expect(limit.findHighestCounter()).to.equal(null);
    paths.push(create(), create());
    expect(limit.findHighestCounter()).to.equal(highSequence + 2);
    const reports = harness.effects.filter(
      (effect) => effect.tag === "report" && effect.message.includes("/lock"),
    );
    expect(reports).to.have.length(1);
    for (const path of [...paths, "/lock"]) client.callOk(OpCode.delete, { path, version: -1 });
    client.create("/lock");
    expect(limit.findHighestCounter()).to.equal(null);
  });
});
