import { expect } from "chai";
import type { AskTransactions, TxnEvent } from "../../src/core/stats/feedForm.ts";
import { createBody, int, RawClient, text } from "../support/rawClient.ts";
import { AdminTestServer } from "../unit/server/admin/adminServer.ts";
import { FeedReader } from "./feedReader.ts";
import { closeCode } from "./webClient.ts";

const OpCode = { create: 1, delete: 2, auth: 100 };
/** An ACL that grants access only to bob:secret. */
const forBob = [int(1), int(31), text("digest"), text("bob:fyVmFCwVbTJYrznoSu1koqYEYF0=")];

describe("console feed history", () => {
  let server: AdminTestServer;
  let bob: RawClient;
  const readers: FeedReader[] = [];

  beforeEach(async () => {
    server = await AdminTestServer.start(["zabra.console=true"]);
    bob = await RawClient.open(server.port);
    await bob.connect();
    await bob.ask(-4, OpCode.auth, int(0), text("digest"), text("bob:secret"));
  });
  afterEach(async () => {
    for (const { web } of readers.splice(0)) web.terminate();
    bob.close();
    await server.stop();
  });

  async function look(opening: Promise<FeedReader>): Promise<FeedReader> {
    const reader = await opening;
    readers.push(reader);
    await reader.next("server");
    return reader;
  }
  async function txnsOf(
    feed: FeedReader,
    place: Omit<AskTransactions, "ask" | "what">,
  ): Promise<readonly TxnEvent[]> {
    const answer = await feed.ask({ what: "transactions", ...place });
    if (!("txns" in answer)) throw new Error(JSON.stringify(answer));
    return answer.txns;
  }
  /**
   * Writes more transactions than the server traces in several seconds, so that the last ones are available
   * only from the log.
   */
  async function fill(): Promise<void> {
    for (let xid = 1; xid <= 300; xid++) bob.send(xid, OpCode.create, createBody(`/n${xid}`));
    for (let xid = 1; xid <= 300; xid++) await bob.next();
  }

  it("returns past metrics, steps for sampled writes, and all writes from the log", async () => {
    await fill();
    const feed = await look(FeedReader.visit(server.adminPort));
    const last = await txnsOf(feed, { count: 1000 });
    expect(last.map(({ path }) => path)).to.deep.equal(Array.from({ length: 100 }, (_, i) => `/n${201 + i}`));
    expect(last[99]).to.deep.include({ type: "create", isLogged: true, steps: [] });
    const [first] = await txnsOf(feed, { count: 1, after: "0x1" });
    expect([first.path, ...first.steps.map(({ step }) => step)]).to.deep.equal([
      "/n1",
      "proposal",
      "ack",
      "commit",
    ]);
    await feed.next("figures");
    const kept = await feed.ask({ what: "figures" });
    expect("figures" in kept && kept.figures.some(({ writesPerSecond }) => writesPerSecond > 20)).to.equal(
      true,
    );
    expect(
      feed.events.filter(({ kind }) => kind === "txn"),
      "nothing of it comes as live",
    ).to.deep.equal([]);
  });

  it("hides paths that the reader cannot list and read, both in memory and in the log", async () => {
    const closed = (path: string): Buffer => Buffer.concat([text(path), int(0), ...forBob, int(0)]);
    await bob.ask(1, OpCode.create, closed("/secret-kept"));
    await fill();
    bob.send(1, OpCode.create, closed("/secret"));
    bob.send(2, OpCode.create, createBody("/secret/open"));
    bob.send(3, OpCode.create, closed("/n1/secret"));
    bob.send(4, OpCode.delete, text("/n1/secret"), int(-1));
    for (let xid = 1; xid <= 4; xid++) await bob.next();
    const seen = async (feed: FeedReader): Promise<(string | undefined)[]> =>
      [...(await txnsOf(feed, { count: 1, until: "0x2" })), ...(await txnsOf(feed, { count: 4 }))].map(
        ({ path }) => path,
      );
    const stranger = await look(FeedReader.visit(server.adminPort));
    expect(await seen(stranger)).to.deep.equal(Array(5).fill(undefined));
    expect(JSON.stringify(await txnsOf(stranger, { count: 100 }))).not.to.contain("secret");
    const his = await seen(await look(FeedReader.open(server.adminPort, bob)));
    expect(his.slice(0, 3)).to.deep.equal(["/secret-kept", "/secret", "/secret/open"]);
  });

  it("requires AdminServer credentials for transactions and closes on an invalid zxid", async () => {
    const outside = await look(FeedReader.open(server.adminPort, bob, {}, { "x-forwarded-for": "10.9.8.7" }));
    expect(await outside.ask({ what: "transactions", count: 1 })).to.have.property("error");
    expect(await outside.ask({ what: "figures" })).to.have.property("figures");
    void outside.ask({ what: "transactions", count: 1, until: "yesterday" });
    expect(await closeCode(outside.web)).to.equal(1008);
  });
});
