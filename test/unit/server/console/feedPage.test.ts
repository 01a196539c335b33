import { EventEmitter } from "node:events";
import { expect } from "chai";
import type { WebSocket } from "ws";
import type { FeedEvent } from "../../../../src/core/stats/feedForm.ts";
import { sessionPassword } from "../../../../src/core/java/javaRandom.ts";
import { FeedPage, type FeedHost } from "../../../../src/server/console/feedPage.ts";

/** A fake console socket whose backpressure is controlled by the test. */
class SlowSocket extends EventEmitter {
  readonly OPEN = 1;
  readonly readyState = 1;
  bufferedAmount = 0;
  readonly sent: FeedEvent[][] = [];

  send(text: string): void {
    this.sent.push(JSON.parse(text) as FeedEvent[]);
  }
}

describe("a console page that authenticates", () => {
  const core = { timeouts: new Map([[7n, 4000]]), sessions: new Map() };
  const password = Buffer.from(sessionPassword(7n)).toString("hex");
  let closed: number[];
  let joinedCount: number;
  let judged: (error: string | null) => void;

  function open(): EventEmitter & { bufferedAmount: number; readyState: number } {
    closed = [];
    joinedCount = 0;
    const web = Object.assign(new EventEmitter(), {
      OPEN: 1,
      readyState: 1,
      bufferedAmount: 0,
      send: () => undefined,
      close: (code: number) => void closed.push(code),
    });
    const judge = (): Promise<string | null> => new Promise((resolve) => (judged = resolve));
    const host = { source: { machines: { core } }, isFree: false, judge, joined: () => joinedCount++ };
    new FeedPage(web as unknown as WebSocket, host as unknown as FeedHost);
    return web;
  }
  const say = (web: EventEmitter, message: object): unknown =>
    web.emit("message", Buffer.from(JSON.stringify(message)), false);

  it("is not added to the feed if it disconnects while authentication is pending", async () => {
    const web = open();
    say(web, { session: "0x7", password, login: "digest super:test" });
    web.readyState = 3;
    web.emit("close");
    judged(null);
    await new Promise(setImmediate);
    expect(joinedCount).to.equal(0);
  });

  it("is disconnected if it does not read its authentication responses", () => {
    const web = open();
    say(web, { session: "0x7", password });
    web.bufferedAmount = 1024 * 1024;
    say(web, { login: "digest super:test" });
    expect(closed).to.deep.equal([1013]);
    web.emit("close");
  });
});

describe("a console page that stops reading", () => {
  it("receives no events until it catches up, and then the number of missed events", () => {
    const web = new SlowSocket();
    const source = { machines: { core: null } };
    const page = new FeedPage(web as unknown as WebSocket, { source, isFree: true } as unknown as FeedHost);
    const counted: FeedEvent = { kind: "counted", at: 1, txns: 5 };
    page.tell([counted], []);
    web.bufferedAmount = 1024 * 1024;
    for (let i = 0; i < 1000; i++) page.tell([counted, counted], []);
    expect(web.sent).to.deep.equal([[counted]]);
    web.bufferedAmount = 0;
    page.tell([counted], []);
    expect(web.sent).to.have.lengthOf(2);
    expect(web.sent[1][1]).to.include({ kind: "missed", events: 2000 });
    web.emit("close");
  });
});
