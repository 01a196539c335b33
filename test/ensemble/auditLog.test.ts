import { expect } from "chai";
import { createBody, RawClient } from "../support/rawClient.ts";
import { synced, TestEnsemble, type TestMember } from "./testEnsemble.ts";

const type = { create: 1, setData: 5, close: -11 };
const ephemeral = 1;

describe("audit log in an ensemble", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;

  before(async () => {
    ensemble = await TestEnsemble.make(3, [], { "audit.enable": true });
    await ensemble.start();
  });

  after(() => ensemble.end());

  /** Returns the operation, path and result of each audit line for one of `paths`. */
  function linesOf(member: TestMember, ...paths: string[]): string[] {
    return member.lines.flatMap((line) => {
      const [, operation, path, result] =
        /\toperation=(\S+)\tznode=(\S+)(?:\t\S+)*\tresult=(\w+)$/.exec(line) ?? [];
      return paths.includes(path) ? [`${operation} ${path} ${result}`] : [];
    });
  }

  it("records writes on the client's server only, and session cleanup on every member", async () => {
    const [follower] = await ensemble.followers();
    const client = await RawClient.open(follower.port);
    await client.connect();
    await client.ask(1, type.create, createBody("/e", undefined, ephemeral));
    await client.ask(2, type.create, createBody("/e", undefined, ephemeral));
    await client.ask(3, type.close);
    client.close();
    const deleted = "ephemeralZNodeDeletionOnSessionCloseOrExpire /e success";
    for (const member of ensemble.members) {
      await synced(member);
      const own = member === follower ? ["create /e success", "create /e failure"] : [];
      expect(linesOf(member, "/e"), `server ${member.sid}`).to.deep.equal([...own, deleted]);
    }
  });

  it("records a write whose client disconnects before the reply", async () => {
    const [follower] = await ensemble.followers();
    const client = await RawClient.open(follower.port);
    await client.connect();
    client.send(1, type.create, createBody("/left"));
    const logged = follower.says(/znode=\/left\t/);
    client.socket.end();
    expect(await logged).to.match(/operation=create\tznode=\/left\tznode_type=persistent\tresult=success$/);
  });
});
