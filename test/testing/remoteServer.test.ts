import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { startTestServer, testServerAt, type TestServer } from "../../src/testing/startTestServer.ts";
import { connectClient } from "../client/nodeClient.ts";
import { EngineClient } from "./cluster/engineClient.ts";

const refusal = (act: Promise<unknown>): Promise<string> =>
  act.then(
    () => "resolved",
    (error: Error) => error.message,
  );

describe("a test server accessed through its control API", () => {
  const token = "secret";
  let server: TestServer;

  before(async () => {
    server = await startTestServer({ token, clock: "virtual" });
  });

  after(() => server.stop());

  const call = async (method: string, url: string, body?: string): Promise<unknown> => {
    const headers = { authorization: `Bearer ${token}`, connection: "close" };
    return (await fetch(url, { method, headers, ...(body && { body }) })).json();
  };

  it("supports all operations on spaces", async () => {
    const remote = await testServerAt(server.control, { token });
    expect(remote.connectString).to.equal(server.connectString);
    await using space = await remote.space();
    const { id, connectString, root, control } = space;
    expect(await call("GET", `${server.control}/spaces`)).to.deep.equal([
      { id, connectString, root, control },
    ]);
    await using zk = await connect(connectString);
    await space.load({ "/a b": "one" });
    const kept = await space.checkpoint();
    const lost = await space.fault({ do: "lose-reply", on: { op: "exists", session: zk.session.id } });
    await zk.exists("/a b");
    expect((await lost.hits).map(({ path }) => path)).to.deep.equal(["/a b"]);
    await lost.lift();
    expect(await space.faults()).to.deep.equal([]);
    await space.reset();
    expect(await space.tree()).to.deep.equal({});
    await space.rollback(kept);
    expect(await space.tree()).to.deep.equal({ "/a b": "one" });
    await space.disconnect(zk.session.id);
    await space.expire(zk.session.id);
    expect(await zk.closed).to.include({ reason: "expired" });
    expect((await space.events(1)).map(({ what }) => what)).to.include("expired");
    await space.remove();
    expect(await refusal(space.tree())).to.equal(`there is no space ${id}; POST /spaces makes one`);
    expect(await remote.tree()).to.deep.equal({});
  });

  it("reports descriptive errors", async () => {
    const remote = await testServerAt(server.control, { token });
    await using space = await remote.space();
    for (const act of [space.advance(1), space.server(1).stop(), space.fault({ do: "slow-disk", ms: 1 })].map(
      refusal,
    ))
      expect(await act).to.contain("which all spaces share");
    expect(await refusal(space.load(new Map() as never))).to.contain("a tree is an object");
    expect(await refusal(remote.server(1).cut(2, { silent: true }))).to.equal("there is no server 2, only 1");
    expect(await refusal(testServerAt(server.control))).to.contain("the token is missing");
    expect(await refusal(testServerAt(undefined))).to.match(/^the control is missing; write /);
  });

  it("accepts a session ID in every client format without confusing it with an adjacent ID", async () => {
    const neighbour = await EngineClient.connect(server.connectString);
    const client = await connectClient(server.connectString);
    const id = client.sessionId;
    const hex = id.toString(16);
    const bytes = Buffer.from(hex.padStart(16, "0"), "hex");
    const remote = await testServerAt(server.control, { token });
    for (const form of [id, bytes, hex, `0x${hex}`, `0X${hex.toUpperCase()}`, String(id)])
      for (const acts of [server, remote])
        expect((await acts.sessions(form)).map((each) => each.id)).to.deep.equal([`0x${hex}`]);
    expect(await refusal(remote.expire(Number(id)))).to.contain("has lost digits");

    // Python, Java and Go write the ID as a JSON integer. At least one of two consecutive IDs cannot be
    // represented as a double.
    for (const each of [neighbour.raw.sessionId, id])
      for (const json of [`${each}`, `[${each}, "password"]`]) {
        await call("POST", `${server.control}/faults`, `{"do":"reset","on":{"session": ${json}}}`);
        expect((await remote.faults())[0].on).to.deep.equal({ session: `0x${each.toString(16)}` });
        await remote.liftFault();
      }
    const rounded = await call(
      "POST",
      `${server.control}/faults`,
      `{"do":"reset","on":{"session":${id + 99n}}}`,
    );
    expect(rounded).to.have.property("error").that.contains("has lost digits");
    const text = `{"session":${id}}`;
    await call("PUT", `${server.control}/tree`, `{"/a":{"data":${JSON.stringify(text)},"ephemeral":${id}}}`);
    expect(await server.tree()).to.deep.equal({ "/a": { data: text, ephemeral: `0x${hex}` } });
    neighbour.close();
    await client.close();
  });
});
