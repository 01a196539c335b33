import { expect } from "chai";
import { LimitedProgram } from "../support/program.ts";
import { createBody, frame, int, RawClient, text } from "../support/rawClient.ts";
import { hasFeature } from "../support/platform.ts";

const heapMegabytes = 192;
/** One long path uses as much heap as a hundred short ones. */
const longName = "x".repeat(10_000);
const quotaExceeded = -125;
const noNode = -101;
const createType = 1;
const deleteType = 2;
const existsType = 3;
const atOnce = 100;

describe("watches that fill the heap", function () {
  this.timeout(120_000);
  let program: LimitedProgram;
  let clients: RawClient[] = [];

  beforeEach(() => void (program = new LimitedProgram(["--memory", "--port", "0"], { heap: heapMegabytes })));

  afterEach(async () => {
    for (const client of clients) client.close();
    clients = [];
    await program.stop();
  });

  async function session(port: number): Promise<RawClient> {
    const client = await RawClient.open(port);
    clients.push(client);
    expect(await client.connect()).to.equal(true);
    return client;
  }

  const exists = (path: string, watch: boolean): [number, Buffer, Buffer] => [
    existsType,
    text(path),
    Buffer.of(watch ? 1 : 0),
  ];

  /** Sets watches until one is rejected. Returns the number of watches that were set. */
  async function fill(client: RawClient): Promise<number> {
    for (let count = 0; ; count += atOnce) {
      const requests = Array.from({ length: atOnce }, (_, i) => {
        const [type, ...body] = exists(`/${longName}/${count + i}`, true);
        return frame(int(i + 1), int(type), ...body);
      });
      client.socket.write(Buffer.concat(requests));
      for (let i = 0; i < atOnce; i++) {
        const reply = await client.next();
        if (reply === null) throw new Error("the client was disconnected");
        if (reply.err === quotaExceeded) return count + i;
        expect(reply.err).to.equal(noNode);
      }
    }
  }

  it("are rejected without affecting other requests, and accepted again after their clients leave", async () => {
    const port = await program.ready;
    const other = await session(port);
    await other.ask(1, createType, createBody("/a"));
    expect((await other.ask(2, ...exists("/a", true))).err).to.equal(0);

    const greedy = await session(port);
    expect(await fill(greedy)).to.be.greaterThan(5000);
    expect(program.lines.some((line) => line.includes("new watches are refused"))).to.equal(true);
    expect((await other.ask(3, ...exists("/new", true))).err, "a new watch").to.equal(quotaExceeded);
    expect((await other.ask(4, ...exists("/new", false))).err, "a read").to.equal(noNode);
    expect((await other.ask(5, ...exists("/a", true))).err, "a watch that is set").to.equal(0);
    await session(port);
    const fired = other.ask(6, deleteType, text("/a"), int(-1));
    expect((await fired).xid, "the event").to.equal(-1);
    expect((await other.next())?.err, "a delete").to.equal(0);

    greedy.close();
    let err = quotaExceeded;
    for (let xid = 7; err === quotaExceeded; xid++) ({ err } = await other.ask(xid, ...exists("/new", true)));
    expect(err).to.equal(noNode);
    if (hasFeature("signals")) expect(await program.stop()).to.equal(0);
    else expect(program.isRunning).to.equal(true);
  });
});
