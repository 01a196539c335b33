import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { pollUntil } from "../../src/testing/cluster/polling.ts";
import {
  startTestServer,
  type TestServer,
  type TestServerMember,
} from "../../src/testing/startTestServer.ts";
import { encodeCreateBody } from "../harness/rawClient.ts";
import { ClusterClient, Op } from "./cluster/clusterClient.ts";

/** Returns the servers with the leader first. */
const sortLeaderFirst = ({ servers }: TestServer): TestServerMember[] =>
  servers.toSorted((a, b) => Number(b.isLeader) - Number(a.isLeader));

/**
 * Test server options with a syncLimit high enough that no member times out on an unresponsive peer during a
 * test.
 */
const longSyncLimitOptions = { servers: 3, config: { syncLimit: 6000 } };

const post = async (server: TestServer, path: string): Promise<unknown> =>
  (await fetch(server.control + path, { method: "POST", headers: { connection: "close" } })).json();

describe("an election in a test server", () => {
  for (const [behavior, config, expectedError] of [
    ["disconnects the clients of followers by default", {}, undefined],
    ["keeps them with zabra.keepConnections", { "zabra.keepConnections": true }, 0],
  ] as const)
    it(behavior, async () => {
      await using server = await startTestServer({ servers: 3, config });
      const [leader, follower] = sortLeaderFirst(server);
      const client = await ClusterClient.connect(follower.connectString);
      await leader.stop();
      expect((await client.create("/after"))?.err).to.equal(expectedError);
      client.close();
    });
});

describe("a silent network partition", () => {
  it("buffers an isolated follower's traffic until the follower rejoins", async () => {
    await using server = await startTestServer(longSyncLimitOptions);
    const [leader, follower] = sortLeaderFirst(server);
    const client = await ClusterClient.connect(follower.connectString);
    expect(await post(server, `/servers/${follower.id}/isolate?silent=true`)).to.deep.equal({});
    client.send(Op.create, encodeCreateBody("/held"));
    await using zk = await connect(leader.connectString);
    await zk.create("/new");
    expect(await zk.exists("/held")).to.equal(null);
    expect(follower.isServing).to.equal(true);
    await follower.rejoin();
    expect((await client.raw.next())?.err).to.equal(0);
    expect(await client.exists("/new")).to.equal(true);
    client.close();
  });

  it("makes the followers elect a new leader after syncLimit", async () => {
    await using server = await startTestServer({ servers: 3, config: { syncLimit: 5 } });
    const [leader, ...followers] = sortLeaderFirst(server);
    await leader.isolate({ silent: true });
    await pollUntil(() => followers.some(({ isLeader }) => isLeader) && !leader.isServing);
    await server.load({ "/without": "" });
    await server.reset();
    expect(leader.isServing).to.equal(true);
    expect(await server.tree()).to.deep.equal({});
  });

  it("prevents peers from detecting a member's shutdown until the partition heals", async () => {
    await using server = await startTestServer(longSyncLimitOptions);
    const [leader, follower] = sortLeaderFirst(server);
    await leader.isolate({ silent: true });
    await leader.stop();
    expect(follower.isServing).to.equal(true);
    await leader.rejoin();
    await pollUntil(() => server.servers.some(({ isLeader }) => isLeader));
  });
});

describe("a partition between two members", () => {
  it("does not affect the links to the third member", async () => {
    await using server = await startTestServer(longSyncLimitOptions);
    const [leader, follower, otherFollower] = sortLeaderFirst(server);
    expect(await post(server, `/servers/${leader.id}/cut?from=${follower.id}`)).to.deep.equal({});
    await pollUntil(() => !follower.isServing);
    await using zk = await connect(otherFollower.connectString);
    await zk.create("/a");
    await follower.stop();
    await follower.start();
    expect([leader.isLeader, follower.isServing]).to.deep.equal([true, false]);
    await follower.rejoin();
    await pollUntil(() => follower.isServing);

    const client = await ClusterClient.connect(follower.connectString);
    await follower.cut(leader.id, { silent: true });
    await zk.create("/b");
    expect([await client.exists("/a"), await client.exists("/b")]).to.deep.equal([true, false]);
    client.close();
  });

  it("is rejected with a descriptive error if the arguments are invalid", async () => {
    await using server = await startTestServer();
    const responses = await Promise.all(
      ["cut?from=1", "cut?from=4", "cut", "isolate?silent=yes"].map((action) =>
        post(server, `/servers/1/${action}`),
      ),
    );
    expect(responses).to.deep.equal([
      { error: "cannot partition server 1 from itself; pass the ID of another server" },
      { error: "unknown server 4; valid IDs are 1" },
      { error: "invalid from: missing; expected a non-negative integer" },
      { error: 'invalid value for query parameter "silent": "yes"; expected true or false' },
    ]);
    const misspelledCall = server.server(1).isolate(JSON.parse('{"silently":true}'));
    expect(await misspelledCall.catch(String)).to.contain("isolate has no option silently; use silent");
  });
});
