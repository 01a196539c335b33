import { expect } from "chai";
import zookeeper from "node-zookeeper-client";
import { codeOf, connectClient, long, type NodeClient } from "../client/nodeClient.ts";
import { StartedDev } from "./startedDev.ts";

const ephemeral = 1;
const connectionLoss = -4;

/** An event returned by `GET /events`. */
interface SeenEvent {
  readonly n: number;
  readonly what: string;
  readonly session?: string;
  readonly path?: string;
}

describe("the zabra dev control API", () => {
  let dev: StartedDev;
  const clients: NodeClient[] = [];

  before(async () => {
    dev = await StartedDev.start();
  });

  afterEach(async () => {
    await dev.ask("DELETE", "/faults");
    await Promise.all(clients.splice(0).map((client) => client.close()));
    await dev.ask("POST", "/reset");
  });

  after(() => dev.kill());

  const connect = async (at = dev): Promise<{ client: NodeClient; id: string }> => {
    const client = await connectClient(at.at.connectString, { sessionTimeout: 10_000 });
    clients.push(client);
    return { client, id: `0x${client.sessionId.toString(16)}` };
  };

  it("lists sessions", async () => {
    const { client, id } = await connect();
    await client.create("/a", "", ephemeral);
    await client.watchData("/a");
    const [session] = (await dev.ask("GET", "/sessions")) as Record<string, unknown>[];
    expect(session).to.include({ id, server: 1, connected: true, timeoutMs: 10_000, watches: 1 });
    expect(session["address"]).to.match(/^127\.0\.0\.1:\d+$/);
    expect(session["silentMs"]).to.be.a("number");
    expect(session["ephemerals"]).to.deep.equal(["/a"]);
  });

  it("expires a session, deleting its ephemeral nodes and notifying watchers and the owner", async () => {
    const { client, id } = await connect();
    const { client: other } = await connect();
    await client.create("/a", "", ephemeral);
    const { event } = await other.watchExists("/a");
    const expired = client.until("expired");
    expect(await dev.call("POST", `/sessions/${id}/expire`)).to.deep.equal({ status: 200, body: {} });
    expect((await event).name).to.equal("NODE_DELETED");
    await expired;
    expect(await dev.ask("GET", "/sessions")).to.have.lengthOf(1);
    await dev.ask("POST", "/sessions/all/expire");
    expect(await dev.ask("GET", "/sessions")).to.deep.equal([]);
  });

  it("drops a connection without ending its session", async () => {
    const { client } = await connect();
    await client.create("/a", "", ephemeral);
    const { sessionId } = client;
    const isBack = client.until("disconnected").then(() => client.until("connected"));
    await dev.ask("POST", "/sessions/all/disconnect");
    await isBack;
    expect(client.sessionId).to.equal(sessionId);
    expect(long((await client.getData("/a")).stat.ephemeralOwner)).to.equal(sessionId);
  });

  it("drops the reply to a successful create and reports the affected session", async () => {
    const { client, id } = await connect();
    const fault = { do: "lose-reply", on: { op: "create", path: "/locks/**" } };
    await client.create("/locks");
    expect(await dev.ask("POST", "/faults", fault)).to.deep.equal({ id: "1" });
    expect(await codeOf(client.create("/locks/a"))).to.equal(connectionLoss);
    expect(await dev.ask("GET", "/tree")).to.deep.equal({ "/locks": "", "/locks/a": "" });
    const [listed] = (await dev.ask("GET", "/faults")) as { id: string; hits: Record<string, unknown>[] }[];
    expect(listed.id).to.equal("1");
    expect(listed.hits).to.have.lengthOf(1);
    expect(listed.hits[0]).to.include({ session: id, op: "create", path: "/locks/a" });
    expect(listed.hits[0]["atMs"]).to.be.a("number");
    await dev.ask("DELETE", "/faults/1");
    expect(await dev.ask("GET", "/faults")).to.deep.equal([]);
  });

  it("reads, writes and resets the tree", async () => {
    const tree = { "/a": "text", "/a/b": { base64: "//4=" } };
    expect(await dev.ask("PUT", "/tree", tree)).to.deep.equal({});
    expect(await dev.ask("GET", "/tree?path=/")).to.deep.equal(tree);
    expect(await dev.ask("GET", "/tree?path=%2Fa")).to.deep.equal({ "/a/b": { base64: "//4=" } });
    const { client } = await connect();
    const { event } = await client.watchData("/a");
    await dev.ask("POST", "/faults", { do: "lose-reply", times: 0 });
    await dev.ask("POST", "/reset");
    expect((await event).name).to.equal("NODE_DELETED");
    expect(client.client.getState()).to.equal(zookeeper.State.SYNC_CONNECTED);
    expect([await dev.ask("GET", "/tree"), await dev.ask("GET", "/faults")]).to.deep.equal([{}, []]);
  });

  it("rolls back to a checkpoint", async () => {
    await dev.ask("PUT", "/tree", { "/a": "text" });
    const { id } = (await dev.ask("POST", "/checkpoint")) as { id: string };
    await dev.ask("PUT", "/tree", { "/a": "other", "/b": "" });
    expect(await dev.ask("POST", `/rollback/${id}`)).to.deep.equal({});
    expect(await dev.ask("GET", "/tree")).to.deep.equal({ "/a": "text" });
  });

  it("lists events in the order in which they occurred", async () => {
    const before = ((await dev.ask("GET", "/events")) as SeenEvent[]).at(-1)?.n ?? 0;
    const { client, id } = await connect();
    const { event } = await client.watchExists("/a");
    await client.create("/a", "", ephemeral);
    await event;
    await client.setData("/a", "x");
    await dev.ask("POST", `/sessions/${id}/expire`);
    const events = (await dev.ask("GET", `/events?since=${before}`)) as SeenEvent[];
    expect(events.map(({ n }) => n)).to.deep.equal(events.map((_, index) => before + 1 + index));
    const told = events.map(({ what, path = "", session = "" }) => [what, path, session].filter(Boolean));
    expect(told).to.deep.include.ordered.members([
      ["connected", id],
      ["watch-set", "/a", id],
      ["created", "/a", id],
      ["watch-fired", "/a", id],
      ["changed", "/a", id],
    ]);
    expect(told).to.deep.include.members([
      ["expired", id],
      ["deleted", "/a", id],
    ]);
  });

  it("advances a virtual clock", async () => {
    const virtual = await StartedDev.start(["--clock", "virtual"]);
    try {
      const { client } = await connect(virtual);
      const { client: gone } = await connect(virtual);
      await gone.create("/a", "", ephemeral);
      const { event } = await client.watchExists("/a");
      gone.client.connectionManager.connect = () => {};
      gone.client.connectionManager.socket?.destroy();
      await gone.until("disconnected");
      expect(await virtual.ask("POST", "/clock/advance?ms=30000")).to.deep.equal({});
      expect((await event).name).to.equal("NODE_DELETED");
      expect(await virtual.ask("GET", "/sessions")).to.have.lengthOf(1);
    } finally {
      await virtual.kill();
    }
  });

  it("stops, starts, pauses, resumes, isolates and rejoins servers", async () => {
    const three = await StartedDev.start(["--servers", "3"]);
    try {
      expect(three.at.servers.map(({ id }) => id)).to.deep.equal([1, 2, 3]);
      expect(three.at.connectString.split(",")).to.have.lengthOf(3);
      await three.ask("PUT", "/tree", { "/a": "kept" });
      for (const [away, back] of [
        ["stop", "start"],
        ["pause", "resume"],
        ["isolate", "rejoin"],
      ]) {
        await three.ask("POST", `/servers/1/${away}`);
        await three.ask("PUT", "/tree", { "/a": away });
        await three.ask("POST", `/servers/1/${back}`);
      }
      await three.ask("POST", "/servers/2/stop");
      await three.ask("POST", "/reset");
      const servers = (await three.ask("GET", "/servers")) as { serving: boolean }[];
      expect(servers.map(({ serving }) => serving)).to.deep.equal([true, true, true]);
    } finally {
      await three.kill();
    }
  });

  it("suggests a correction for an invalid request", async () => {
    const wrong = async (method: string, path: string, body?: unknown): Promise<unknown> => {
      const answer = await dev.call(method, path, body);
      expect(answer.status).to.be.within(400, 499);
      return (answer.body as { error: string }).error;
    };
    expect(await wrong("GET", "/nothing")).to.match(/^there is no \/nothing; there are GET \/sessions, /);
    expect(await wrong("GET", "/reset")).to.equal("/reset does not take GET; write POST /reset");
    expect(await wrong("PUT", "/tree", "{")).to.match(/^the body is no JSON .*; write one such as \{"\/a"/);
    expect(await wrong("PUT", "/tree", { a: "" })).to.match(/^"a" is no path of a znode; write /);
    expect(await wrong("POST", "/faults", { do: "lose-reply", path: "/a" })).to.match(/path/);
    expect(await wrong("POST", "/faults", { do: "loose-reply" })).to.match(/lose-reply/);
    expect(await wrong("POST", "/reset", { path: "/a" })).to.equal("POST /reset takes no body; leave it out");
    expect(await wrong("GET", "/tree?pat=/a")).to.equal("there is no parameter pat; write GET /tree?path=/");
    expect(await wrong("POST", "/sessions/0x1234/expire")).to.match(/^there is no session 0x1234/);
    expect(await wrong("POST", "/rollback/99")).to.match(/^there is no checkpoint 99/);
    expect(await wrong("POST", "/servers/4/stop")).to.equal("there is no server 4, only 1");
    expect((await dev.call("POST", "/servers/abc/stop")).status).to.equal(400);
    expect(await wrong("POST", "/clock/advance?ms=1000")).to.match(/virtual/);
  });

  it("rejects foreign Host and Origin headers unless a token is used", async () => {
    const evil = { host: "evil.example:80" };
    const page = { origin: "http://evil.example" };
    expect((await dev.call("GET", "/tree", undefined, evil)).status).to.equal(403);
    expect((await dev.call("GET", "/tree", undefined, page)).status).to.equal(403);
    expect((await dev.call("GET", "/tree", undefined, { host: "localhost:1" })).status).to.equal(200);
    const open = await StartedDev.start(["--token", "secret"]);
    try {
      const status = async (headers: Record<string, string>): Promise<number> =>
        (await open.call("GET", "/tree", undefined, headers)).status;
      expect(await status({})).to.equal(401);
      expect(await status({ authorization: "Bearer secrets" })).to.equal(401);
      expect(await status({ authorization: "Bearer secret", ...evil })).to.equal(200);
    } finally {
      await open.kill();
    }
  });
});
