import { expect } from "chai";
import { startEngine, type TestEngine } from "../../../src/testing/cluster/testEngine.ts";
import { createBody, RawClient, text } from "../../support/rawClient.ts";

const create = 1;
const getData = 4;

describe("a test cluster", () => {
  let engine: TestEngine;

  afterEach(() => engine.stop());

  it("serves a write as soon as it has started", async () => {
    engine = await startEngine();
    const client = await RawClient.open(Number(engine.connectString.split(":")[1]));
    await client.connect();
    expect((await client.ask(1, create, createBody("/a"))).err).to.equal(0);
    client.close();
  });

  it("keeps its data and port across a restart", async () => {
    engine = await startEngine();
    const { connectString, members } = engine;
    const port = Number(connectString.split(":")[1]);
    const before = await RawClient.open(port);
    await before.connect();
    const { zxid } = await before.ask(1, create, createBody("/a", Buffer.from("kept")));
    await members[0].stop();
    expect(members[0].isServing).to.equal(false);
    await members[0].start();
    expect(engine.connectString).to.equal(connectString);
    const after = await RawClient.open(port);
    await after.connect();
    const reply = await after.ask(1, getData, text("/a"), Buffer.from([0]));
    expect(reply.err).to.equal(0);
    expect(reply.body.subarray(4, 8).toString()).to.equal("kept");
    expect(reply.zxid > zxid).to.equal(true);
    after.close();
  });
});
