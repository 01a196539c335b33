import { expect } from "chai";
import { formatSizeScanPath } from "../../../../protocol/records/sizeScan.ts";
import type { HttpResponse } from "../../../harness/httpClient.ts";
import { CreateFlags, encodeCreateBody, RawClient } from "../../../harness/rawClient.ts";
import { AdminTestServer } from "./adminServer.ts";

const createOpCode = 1;
const authOptions = { headers: { authorization: "digest operator:x" } };

describe("AdminServer commands not in ZooKeeper 3.9", () => {
  let server: AdminTestServer;
  before(async () => {
    server = await AdminTestServer.start();
  });
  after(() => server.stop());

  const post = (path: string, body = ""): Promise<HttpResponse> =>
    server.request(`/commands/${path}`, { method: "POST", body, ...authOptions });
  const readJson = async (response: Promise<HttpResponse>): Promise<unknown> =>
    JSON.parse((await response).body);

  async function connectClients(count: number): Promise<RawClient[]> {
    const clients = await Promise.all(Array.from({ length: count }, () => RawClient.open(server.port)));
    for (const client of clients) await client.connect();
    return clients;
  }

  it("disconnect a percentage of clients on shed_connections without closing their sessions", async () => {
    const clients = await connectClients(4);
    expect(await readJson(post("shed_connections", '{"percentage": 50}'))).to.deep.equal({
      connections_shed: 2,
      percentage_requested: 50,
      command: "shed_connections",
      error: null,
    });
    expect(await readJson(post("shed", '{"percentage": 100}'))).to.include({ connections_shed: 2 });
    for (const client of clients) expect(await client.nextFrame()).to.equal(null);
    const reconnectedClient = await RawClient.open(server.port);
    expect(await reconnectedClient.connect(30_000, clients[0].sessionId, clients[0].password)).to.equal(true);
    expect(reconnectedClient.sessionId).to.equal(clients[0].sessionId);
    reconnectedClient.close();
  });

  it("reject a missing or invalid shed_connections percentage with status 400", async () => {
    const invalidCases = [
      ["", "Request body is required"],
      ["{", 'Invalid JSON; send a body such as {"percentage": 50}'],
      ["{}", "Missing required field: percentage"],
      ["null", "Missing required field: percentage"],
      ['{"percentage": 101}', "Percentage must be between 0 and 100"],
      ['{"percentage": "all"}', "Percentage must be between 0 and 100"],
      [" ".repeat(10_001), "Request body exceeds 10000 bytes"],
    ] as const;
    for (const [body, error] of invalidCases) {
      const response = await post("shed_connections", body);
      expect([response.status, JSON.parse(response.body)]).to.deep.equal([
        400,
        { error, command: "shed_connections" },
      ]);
    }
  });

  it("report load by path in hot_paths and by client address in top_clients", async () => {
    const [client] = await connectClients(1);
    for (let i = 0; i < 50; i++) await client.request(i + 1, createOpCode, encodeCreateBody(`/hot${i}`));
    client.close();
    expect(await readJson(server.request("/commands/hot_paths"))).to.include.keys(
      "paths",
      "subtrees",
      "seconds",
    );
    const clients = (await readJson(server.request("/commands/top_clients"))) as {
      addresses: { address: string }[];
    };
    expect(clients.addresses.map(({ address }) => address)).to.deep.equal(["127.0.0.1"]);
  });

  it("report the clients with the most connections and watches in top_clients", async () => {
    const [idleClient, watcher] = await connectClients(2);
    for (const path of ["/a", "/b", "/c"]) await watcher.exists(`/unwatched${path}`, true);
    const response = (await readJson(server.request("/commands/top_clients"))) as {
      most_connections: { connections: number }[];
      most_watches: unknown[];
    };
    expect(response.most_connections[0].connections).to.be.at.least(2);
    expect(response.most_watches).to.deep.equal([
      { session: `0x${watcher.sessionId.toString(16)}`, address: "127.0.0.1", watches: 3 },
    ]);
    for (const client of [idleClient, watcher]) client.close();
  });

  it("report the owners of the most ephemerals in top_clients", async () => {
    const [owner, leaker] = await connectClients(2);
    await owner.create("/owned", "", CreateFlags.ephemeral);
    for (const path of ["/leak1", "/leak2"]) await leaker.create(path, "", CreateFlags.ephemeral);
    leaker.close();
    expect(await readJson(server.request("/commands/top_clients"))).to.deep.include({
      most_ephemerals: [
        { session: `0x${leaker.sessionId.toString(16)}`, address: "127.0.0.1", ephemerals: 2 },
        { session: `0x${owner.sessionId.toString(16)}`, address: "127.0.0.1", ephemerals: 1 },
      ],
    });
    owner.close();
  });

  it("do not count size scans as load", async () => {
    const [operator] = await connectClients(1);
    for (let i = 0; i < 200; i++) await operator.getData(formatSizeScanPath({ root: "/", cursor: 0 }));
    operator.close();
    const { sessions } = (await readJson(server.request("/commands/top_clients"))) as { sessions: unknown[] };
    expect(JSON.stringify(sessions)).not.to.include(operator.sessionId.toString(16));
    expect((await server.request("/commands/hot_paths")).body).not.to.include("zabra:sizes");
  });

  it("require authentication to set, but not to read, log_level", async () => {
    expect(await readJson(server.request("/commands/log_level"))).to.include({ level: "info", error: null });
    expect((await server.request("/commands/log_level?level=error", { method: "POST" })).status).to.equal(
      401,
    );
    expect((await post("log_level?level=loud")).status).to.equal(400);
    expect((await post("log_level")).status).to.equal(400);
    expect(await readJson(post("log_level?level=error"))).to.include({ level: "error" });
    expect(await readJson(server.request("/commands/log_level"))).to.include({ level: "error" });
  });
});
