import { expect } from "chai";
import type { HttpAnswer } from "../../../support/askHttp.ts";
import { createBody, RawClient } from "../../../support/rawClient.ts";
import { AdminTestServer } from "./adminServer.ts";

const create = 1;
const login = { headers: { authorization: "digest operator:x" } };

describe("commands that ZooKeeper 3.9 does not have", () => {
  let server: AdminTestServer;
  before(async () => {
    server = await AdminTestServer.start();
  });
  after(() => server.stop());

  const post = (path: string, body = ""): Promise<HttpAnswer> =>
    server.ask(`/commands/${path}`, { method: "POST", body, ...login });
  const parsed = async (answer: Promise<HttpAnswer>): Promise<unknown> => JSON.parse((await answer).body);

  async function sessions(count: number): Promise<RawClient[]> {
    const clients = await Promise.all(Array.from({ length: count }, () => RawClient.open(server.port)));
    for (const client of clients) await client.connect();
    return clients;
  }

  it("shed_connections disconnects the requested percentage of clients but keeps their sessions", async () => {
    const clients = await sessions(4);
    expect(await parsed(post("shed_connections", '{"percentage": 50}'))).to.deep.equal({
      connections_shed: 2,
      percentage_requested: 50,
      command: "shed_connections",
      error: null,
    });
    expect(await parsed(post("shed", '{"percentage": 100}'))).to.include({ connections_shed: 2 });
    for (const client of clients) expect(await client.nextFrame()).to.equal(null);
    const again = await RawClient.open(server.port);
    expect(await again.connect(30_000, clients[0].sessionId, clients[0].password)).to.equal(true);
    expect(again.sessionId).to.equal(clients[0].sessionId);
    again.close();
  });

  it("shed_connections rejects anything but a valid percentage with a descriptive error", async () => {
    const refusals = [
      ["", "Request body is required"],
      ["{", 'Invalid JSON; send a body such as {"percentage": 50}'],
      ["{}", "Missing required field: percentage"],
      ["null", "Missing required field: percentage"],
      ['{"percentage": 101}', "Percentage must be between 0 and 100"],
      ['{"percentage": "all"}', "Percentage must be between 0 and 100"],
      [" ".repeat(10_001), "The request body is longer than 10000 bytes"],
    ] as const;
    for (const [body, error] of refusals) {
      const answer = await post("shed_connections", body);
      expect([answer.status, JSON.parse(answer.body)]).to.deep.equal([
        400,
        { error, command: "shed_connections" },
      ]);
    }
  });

  it("hot_paths and top_clients show the source of the load", async () => {
    const [client] = await sessions(1);
    for (let i = 0; i < 50; i++) await client.ask(i + 1, create, createBody(`/hot${i}`));
    client.close();
    expect(await parsed(server.ask("/commands/hot_paths"))).to.include.keys("paths", "subtrees", "seconds");
    const clients = (await parsed(server.ask("/commands/top_clients"))) as {
      addresses: { address: string }[];
    };
    expect(clients.addresses.map(({ address }) => address)).to.deep.equal(["127.0.0.1"]);
  });

  it("log_level shows the level to anyone but requires authentication to change it", async () => {
    expect(await parsed(server.ask("/commands/log_level"))).to.include({ level: "info", error: null });
    expect((await server.ask("/commands/log_level?level=error", { method: "POST" })).status).to.equal(401);
    expect((await post("log_level?level=loud")).status).to.equal(400);
    expect((await post("log_level")).status).to.equal(400);
    expect(await parsed(post("log_level?level=error"))).to.include({ level: "error" });
    expect(await parsed(server.ask("/commands/log_level"))).to.include({ level: "error" });
  });
});
