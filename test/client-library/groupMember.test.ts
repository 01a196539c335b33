import { once } from "node:events";
import { expect } from "chai";
import {
  connect,
  joinGroup,
  keepSession,
  type HeldLock,
  type ZooKeeper,
} from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { waitFor } from "../harness/poll.ts";

const pollOptions = { timeoutMs: 10_000, intervalMs: 5 };

describe("a deleted group member", () => {
  let server: TestServer;
  let zk: ZooKeeper;
  let other: ZooKeeper;

  beforeEach(async () => {
    server = await startTestServer();
    [zk, other] = await Promise.all([connect(server.connectString), connect(server.connectString)]);
  });

  afterEach(async () => {
    await Promise.all([zk.close(), other.close()]);
    await server.stop();
  });

  it("returns with its last data, its ACL and a higher token after each deletion", async () => {
    const acl = [{ scheme: "world", id: "anyone", perms: "cdrw" }];
    const member = await joinGroup(zk, "/group", { data: "first", acl });
    await zk.set(member.path, "second");
    // The member reads its new data before the response to this request.
    await zk.sync();
    for (let i = 0; i < 2; i++) {
      const { token } = member;
      await other.delete(member.path);
      await waitFor("the member's reaction", () => member.token > token, pollOptions);
      const { data, stat } = await other.get(member.path);
      expect([String(data), stat.czxid, stat.ephemeralOwner]).to.deep.equal([
        "second",
        member.token,
        zk.session.id,
      ]);
      expect((await other.getAcl(member.path)).acl).to.deep.equal(acl);
    }
    expect(member.lost.aborted).to.equal(false);
    await member.release();
    expect(await zk.ephemerals()).to.deep.equal([]);
  });

  it("is lost instead of exposing data that was written after setAcl", async () => {
    const member = await joinGroup(zk, "/group");
    await zk.setAcl(member.path, [{ scheme: "ip", id: "127.0.0.1", perms: "cdrwa" }]);
    await zk.set(member.path, "secret");
    await zk.sync();
    await other.delete(member.path);
    await waitFor("the member's reaction", () => member.lost.aborted, pollOptions);
    expect(member.lost.reason.message).to.include("would lack the ACL from setAcl");
    expect(await zk.ephemerals()).to.deep.equal([]);
  });

  for (const paths of [["/app/group"], ["/app/group", "/app"]])
    it(`is lost, and recreates nothing, if ${paths.join(" and ")} is deleted`, async () => {
      const members: HeldLock[] = [];
      const errors: unknown[] = [];
      await using sessions = keepSession(() => connect(server.connectString), {
        setup: async (client) => members.push(await joinGroup(client, "/app/group")),
        onError: (error) => errors.push(error),
      });
      const session = await sessions.session();
      const [{ path: memberPath, lost }] = members;
      await other.multi([memberPath, ...paths].map((path) => ({ delete: path })));
      await waitFor("the member's reaction", () => lost.aborted, pollOptions);
      expect(String(lost.reason)).to.include("its parent znode was deleted");
      expect(await sessions.session()).to.equal(session);
      for (const path of paths) expect(await session.exists(path)).to.equal(null);
      expect(errors).to.deep.equal([lost.reason]);
    });

  it("returns without replacing the session of keepSession", async () => {
    await using sessions = keepSession(() => connect(server.connectString), {
      setup: (client) => joinGroup(client, "/group", { id: "a" }),
    });
    const { id } = (await sessions.session()).session;
    await other.delete("/group/a");
    await waitFor(
      "the member's reaction",
      async () => (await other.exists("/group/a"))?.ephemeralOwner === id,
      pollOptions,
    );
  });

  it("stays away if it is released while its create is in flight", async () => {
    const member = await joinGroup(zk, "/group");
    const multi = zk.multi.bind(zk);
    const releasePromise = new Promise<void>((resolve) => {
      zk.multi = (...args) => {
        zk.multi = multi;
        const reply = multi(...args);
        resolve(member.release());
        return reply;
      };
    });
    await other.delete(member.path);
    await releasePromise;
    expect(await zk.ephemerals()).to.deep.equal([]);
  });

  it("is lost, and leaves the other znode alone, if another session has taken its ID", async () => {
    const member = await joinGroup(zk, "/group", { id: "a" });
    const lostPromise = once(member.lost, "abort");
    await other.multi([{ delete: member.path }, { create: member.path, mode: "ephemeral" }]);
    await lostPromise;
    await member.release();
    expect(await other.ephemerals()).to.deep.equal([member.path]);
  });

  it("reports to onError if it may not create its znode again", async () => {
    const errors: unknown[] = [];
    await using sessions = keepSession(() => connect(server.connectString), {
      setup: (client) => errors.length === 0 && joinGroup(client, "/group", { id: "a" }),
      onError: (error) => errors.push(error),
    });
    await sessions.session();
    await other.setAcl("/group", [{ scheme: "world", id: "anyone", perms: "rd" }]);
    await other.delete("/group/a");
    await waitFor("the member's reaction", () => errors.length > 0, pollOptions);
    expect(String(errors[0])).to.match(/member \/group\/a was lost: .*permission denied/);
  });
});
