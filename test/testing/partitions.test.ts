import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { until } from "../../src/testing/engine/until.ts";
import {
  startTestServer,
  type TestServer,
  type TestServerMember,
} from "../../src/testing/startTestServer.ts";
import { createBody } from "../support/rawClient.ts";
import { EngineClient, Op } from "./engine/engineClient.ts";

/** The leader comes first. */
const byRank = ({ servers }: TestServer): TestServerMember[] =>
  servers.toSorted((one, other) => Number(other.isLeader) - Number(one.isLeader));

/** With it, no member notices a silence while a test runs. */
const patient = { servers: 3, config: { syncLimit: 6000 } };

const post = async (server: TestServer, path: string): Promise<unknown> =>
  (await fetch(server.control + path, { method: "POST", headers: { connection: "close" } })).json();

describe("a silent partition", () => {
  it("leaves a follower with old data and open connections, until it rejoins", async () => {
    await using server = await startTestServer(patient);
    const [leader, follower] = byRank(server);
    const client = await EngineClient.connect(follower.connectString);
    expect(await post(server, `/servers/${follower.id}/isolate?silent=true`)).to.deep.equal({});
    client.send(Op.create, createBody("/held"));
    await using zk = await connect(leader.connectString);
    await zk.create("/new");
    expect(await zk.exists("/held")).to.equal(null);
    expect(follower.isServing).to.equal(true);
    await follower.rejoin();
    expect((await client.raw.next())?.err).to.equal(0);
    expect(await client.has("/new")).to.equal(true);
    client.close();
  });

  it("costs a leader its followers once they have waited long enough, and a reset heals it", async () => {
    await using server = await startTestServer({ servers: 3, config: { syncLimit: 5 } });
    const [leader, ...others] = byRank(server);
    await leader.isolate({ silent: true });
    await until(() => others.some(({ isLeader }) => isLeader) && !leader.isServing);
    await server.load({ "/without": "" });
    await server.reset();
    expect(leader.isServing).to.equal(true);
    expect(await server.tree()).to.deep.equal({});
  });

  it("hides the end of a member until it is over", async () => {
    await using server = await startTestServer(patient);
    const [leader, follower] = byRank(server);
    await leader.isolate({ silent: true });
    await leader.stop();
    expect(follower.isServing).to.equal(true);
    await leader.rejoin();
    await until(() => server.servers.some(({ isLeader }) => isLeader));
  });
});

describe("a cut line", () => {
  it("parts two members only, and either of them mends it", async () => {
    await using server = await startTestServer(patient);
    const [leader, follower, third] = byRank(server);
    expect(await post(server, `/servers/${leader.id}/cut?from=${follower.id}`)).to.deep.equal({});
    await until(() => !follower.isServing);
    await using zk = await connect(third.connectString);
    await zk.create("/a");
    await follower.stop();
    await follower.start();
    expect([leader.isLeader, follower.isServing]).to.deep.equal([true, false]);
    await follower.rejoin();
    await until(() => follower.isServing);

    const client = await EngineClient.connect(follower.connectString);
    await follower.cut(leader.id, { silent: true });
    await zk.create("/b");
    expect([await client.has("/a"), await client.has("/b")]).to.deep.equal([true, false]);
    client.close();
  });

  it("is refused with what to write instead", async () => {
    await using server = await startTestServer();
    const said = await Promise.all(
      ["cut?from=1", "cut?from=4", "cut", "isolate?silent=yes"].map((act) =>
        post(server, `/servers/1/${act}`),
      ),
    );
    expect(said).to.deep.equal([
      { error: "server 1 has no line to itself; write the id of another one" },
      { error: "there is no server 4, only 1" },
      { error: "from is missing; write a whole number" },
      { error: 'silent is "yes"; write true or false' },
    ]);
    const misspelt = server.server(1).isolate(JSON.parse('{"silently":true}'));
    expect(await misspelt.catch(String)).to.contain("isolate has no option silently; write silent");
  });
});
