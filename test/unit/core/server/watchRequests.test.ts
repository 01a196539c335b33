import { expect } from "chai";
import { EventType } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";

const own: ACL[] = [{ perms: 31, id: { scheme: "ip", id: "10.9.9.9" } }];

describe("missed events delivered by setWatches", () => {
  it("cover only deleted nodes and nodes that the client is allowed to read", () => {
    const harness = new CoreHarness();
    const writer = harness.session({}, { remoteAddress: "10.9.9.9" });
    writer.create("/open");
    writer.create("/shut");
    writer.ok(OpCode.setACL, { path: "/shut", acl: own, version: -1 });
    const paths = ["/open", "/shut", "/gone"];
    const { NodeCreated, NodeDeleted, NodeDataChanged, NodeChildrenChanged } = EventType;
    const open = [
      [NodeDataChanged, "/open"],
      [NodeDeleted, "/gone"],
      [NodeCreated, "/open"],
      [NodeChildrenChanged, "/open"],
      [NodeDeleted, "/gone"],
    ];
    const all = [
      [NodeDataChanged, "/open"],
      [NodeDataChanged, "/shut"],
      [NodeDeleted, "/gone"],
      [NodeCreated, "/open"],
      [NodeCreated, "/shut"],
      [NodeChildrenChanged, "/open"],
      [NodeChildrenChanged, "/shut"],
      [NodeDeleted, "/gone"],
    ];
    for (const [remoteAddress, expected] of [
      ["10.0.0.1", open],
      ["10.9.9.9", all],
    ] as const) {
      for (const type of [OpCode.setWatches, OpCode.setWatches2] as const) {
        const client = harness.session({}, { remoteAddress });
        client.send(type, {
          relativeZxid: 0n,
          dataWatches: paths,
          existWatches: paths,
          childWatches: paths,
          persistentWatches: [],
          persistentRecursiveWatches: [],
        });
        const heard = client.take().flatMap((one) => (one.kind === "event" ? [[one.type, one.path]] : []));
        expect(heard, remoteAddress).to.deep.equal(expected);
      }
    }
  });
});
