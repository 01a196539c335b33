import { mock } from "node:test";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { createBody, RawClient } from "../support/rawClient.ts";

const createType = 1;
const create2Type = 15;
const ephemeral = 1;

describe("a test runner's fake timers", () => {
  const { now } = Date;

  beforeEach(() =>
    mock.timers.enable({ apis: ["setTimeout", "setInterval", "setImmediate", "Date"], now: 0 }),
  );

  afterEach(() => mock.timers.reset());

  it("do not affect startup, writes or session expiration", async () => {
    const startedMs = now();
    const server = await startServer({ config: { tickTime: 100 } });
    const silent = await RawClient.open(server.port);
    await silent.connect(200);
    const created = await silent.ask(1, create2Type, createBody("/a", Buffer.alloc(0), ephemeral));
    // ctime follows the path and two zxids.
    const ctimeMs = created.body.readBigInt64BE(4 + "/a".length + 16);
    expect(Number(ctimeMs), "time of the znode").to.be.at.least(startedMs);
    expect(await silent.next(), "the connection of the expired session").to.equal(null);
    const other = await RawClient.open(server.port);
    await other.connect();
    expect(await other.ask(1, createType, createBody("/a"))).to.include({ err: 0 });
    other.close();
    await server.stop();
  });
});
