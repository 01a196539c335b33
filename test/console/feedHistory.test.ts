import { expect } from "chai";
import type { TransactionsQuery, TxnEvent } from "../../src/console/messages/feed.ts";
import { encodeCreateBody, encodeInt, encodeString, RawClient } from "../harness/rawClient.ts";
import { AdminTestServer } from "../unit/server/admin/adminServer.ts";
import { FeedReader } from "./feedReader.ts";
import { waitForCloseCode } from "./webSocketClient.ts";

const OpCode = { create: 1, delete: 2, auth: 100 };
/** An ACL that grants access only to bob:secret. */
const bobOnlyAcl = [
  encodeInt(1),
  encodeInt(31),
  encodeString("digest"),
  encodeString("bob:fyVmFCwVbTJYrznoSu1koqYEYF0="),
];

describe("the console feed history", () => {
  let server: AdminTestServer;
  let bobClient: RawClient;
  const readers: FeedReader[] = [];

  beforeEach(async () => {
    server = await AdminTestServer.start(["zabra.console=true"]);
    bobClient = await RawClient.open(server.port);
    await bobClient.connect();
    await bobClient.request(
      -4,
      OpCode.auth,
      encodeInt(0),
      encodeString("digest"),
      encodeString("bob:secret"),
    );
  });
  afterEach(async () => {
    for (const { ws } of readers.splice(0)) ws.terminate();
    bobClient.close();
    await server.stop();
  });

  async function waitForFeed(readerPromise: Promise<FeedReader>): Promise<FeedReader> {
    const reader = await readerPromise;
    readers.push(reader);
    await reader.waitForEvent("server");
    return reader;
  }
  async function fetchTxns(
    feed: FeedReader,
    range: Omit<TransactionsQuery, "ask" | "what">,
  ): Promise<readonly TxnEvent[]> {
    const response = await feed.query({ what: "transactions", ...range });
    if (!("txns" in response)) throw new Error(JSON.stringify(response));
    return response.txns;
  }
  /**
   * Writes enough transactions to exceed the trace sampling rate, so that the most recent transactions are
   * available only from the log.
   */
  async function fillLog(): Promise<void> {
    for (let xid = 1; xid <= 300; xid++) bobClient.send(xid, OpCode.create, encodeCreateBody(`/n${xid}`));
    for (let xid = 1; xid <= 300; xid++) await bobClient.next();
  }

  it("returns transactions from the log if they were not sampled", async () => {
    await fillLog();
    const feed = await waitForFeed(FeedReader.openAnonymous(server.adminPort));
    const recentTxns = await fetchTxns(feed, { count: 1000 });
    expect(recentTxns.map(({ path }) => path)).to.deep.equal(
      Array.from({ length: 100 }, (_, i) => `/n${201 + i}`),
    );
    expect(recentTxns[99]).to.deep.include({ type: "create", isLogged: true, steps: [] });
    const [firstTxn] = await fetchTxns(feed, { count: 1, after: "0x1" });
    expect([firstTxn.path, ...firstTxn.steps.map(({ step }) => step)]).to.deep.equal([
      "/n1",
      "proposal",
      "ack",
      "commit",
    ]);
    await feed.waitForEvent("figures");
    const metricsResponse = await feed.query({ what: "figures" });
    expect(
      "figures" in metricsResponse &&
        metricsResponse.figures.some(({ writesPerSecond }) => writesPerSecond > 20),
    ).to.equal(true);
    expect(
      feed.events.filter(({ kind }) => kind === "txn"),
      "past transactions must not be sent as live events",
    ).to.deep.equal([]);
  });

  it("hides paths that the console's user is not authorized to read", async () => {
    const encodeProtectedCreate = (path: string): Buffer =>
      Buffer.concat([encodeString(path), encodeInt(0), ...bobOnlyAcl, encodeInt(0)]);
    await bobClient.request(1, OpCode.create, encodeProtectedCreate("/secret-kept"));
    await fillLog();
    bobClient.send(1, OpCode.create, encodeProtectedCreate("/secret"));
    bobClient.send(2, OpCode.create, encodeCreateBody("/secret/open"));
    bobClient.send(3, OpCode.create, encodeProtectedCreate("/n1/secret"));
    bobClient.send(4, OpCode.delete, encodeString("/n1/secret"), encodeInt(-1));
    for (let xid = 1; xid <= 4; xid++) await bobClient.next();
    const getVisiblePaths = async (feed: FeedReader): Promise<(string | undefined)[]> =>
      [...(await fetchTxns(feed, { count: 1, until: "0x2" })), ...(await fetchTxns(feed, { count: 4 }))].map(
        ({ path }) => path,
      );
    const anonymousFeed = await waitForFeed(FeedReader.openAnonymous(server.adminPort));
    expect(await getVisiblePaths(anonymousFeed)).to.deep.equal(Array(5).fill(undefined));
    expect(JSON.stringify(await fetchTxns(anonymousFeed, { count: 100 }))).not.to.contain("secret");
    const bobPaths = await getVisiblePaths(
      await waitForFeed(FeedReader.open(server.adminPort, bobClient, { digest: "bob:secret" })),
    );
    expect(bobPaths.slice(0, 3)).to.deep.equal(["/secret-kept", "/secret", "/secret/open"]);
  });

  it("requires AdminServer credentials for transaction queries from remote clients", async () => {
    const remoteFeed = await waitForFeed(
      FeedReader.open(server.adminPort, bobClient, {}, { "x-forwarded-for": "10.9.8.7" }),
    );
    expect(await remoteFeed.query({ what: "transactions", count: 1 })).to.have.property("error");
    expect(await remoteFeed.query({ what: "figures" })).to.have.property("figures");
    void remoteFeed.query({ what: "transactions", count: 1, until: "yesterday" });
    expect(await waitForCloseCode(remoteFeed.ws)).to.equal(1008);
  });
});
