import { EventEmitter } from "node:events";
import { expect } from "chai";
import type { WebSocket } from "ws";
import { FeedConnection, type FeedConnectionDeps } from "../../../../src/console/feed/feedConnections.ts";
import type { FeedEvent } from "../../../../src/console/messages/feed.ts";
import { generateSessionPassword } from "../../../../src/core/jvm/sessionPassword.ts";
import { createServerOptions } from "../../../harness/coreHarness.ts";

/** A fake console socket whose backpressure is controlled by the test. */
class SlowSocket extends EventEmitter {
  readonly OPEN = 1;
  readonly readyState = 1;
  bufferedAmount = 0;
  readonly sentBatches: FeedEvent[][] = [];

  send(text: string): void {
    this.sentBatches.push(JSON.parse(text) as FeedEvent[]);
  }
}

describe("FeedConnection during authentication", () => {
  const core = { timeouts: new Map([[7n, 4000]]), sessions: new Map(), options: createServerOptions({}) };
  const password = Buffer.from(generateSessionPassword(7n)).toString("hex");
  let closeCodes: number[];
  let joinedCount: number;
  let resolveAuth: (error: string | null) => void;

  function openConnection(): EventEmitter & { bufferedAmount: number; readyState: number } {
    closeCodes = [];
    joinedCount = 0;
    const socket = Object.assign(new EventEmitter(), {
      OPEN: 1,
      readyState: 1,
      bufferedAmount: 0,
      send: () => undefined,
      close: (code: number) => void closeCodes.push(code),
    });
    const authenticate = (): Promise<string | null> => new Promise((resolve) => (resolveAuth = resolve));
    const deps = {
      context: { stateMachines: { core } },
      access: { adminState: "needed", refreshAdminState: () => false, authenticateAdmin: authenticate },
      onHandshake: () => joinedCount++,
    };
    new FeedConnection(socket as unknown as WebSocket, deps as unknown as FeedConnectionDeps);
    return socket;
  }
  const sendMessage = (socket: EventEmitter, message: object): unknown =>
    socket.emit("message", Buffer.from(JSON.stringify(message)), false);

  it("does not join the feed if the client disconnects before authentication completes", async () => {
    const socket = openConnection();
    sendMessage(socket, { session: "0x7", password, login: "digest super:test" });
    socket.readyState = 3;
    socket.emit("close");
    resolveAuth(null);
    await new Promise(setImmediate);
    expect(joinedCount).to.equal(0);
  });

  it("closes the socket if the client does not read its authentication responses", () => {
    const socket = openConnection();
    sendMessage(socket, { session: "0x7", password });
    socket.bufferedAmount = 1024 * 1024;
    sendMessage(socket, { login: "digest super:test" });
    expect(closeCodes).to.deep.equal([1013]);
    socket.emit("close");
  });
});

describe("FeedConnection with a slow client", () => {
  it("reports the number of dropped events after the client catches up", () => {
    const socket = new SlowSocket();
    const context = { stateMachines: { core: null } };
    const access = { adminState: "free", refreshAdminState: () => false };
    const connection = new FeedConnection(
      socket as unknown as WebSocket,
      { context, access, recorder: { aclSource: null } } as unknown as FeedConnectionDeps,
    );
    const countEvent: FeedEvent = { kind: "counted", at: 1, txns: 5 };
    connection.sendEvents([countEvent], []);
    socket.bufferedAmount = 1024 * 1024;
    for (let i = 0; i < 1000; i++) connection.sendEvents([countEvent, countEvent], []);
    expect(socket.sentBatches).to.deep.equal([[countEvent]]);
    socket.bufferedAmount = 0;
    connection.sendEvents([countEvent], []);
    expect(socket.sentBatches).to.have.lengthOf(2);
    expect(socket.sentBatches[1][1]).to.include({ kind: "missed", events: 2000 });
    socket.emit("close");
  });
});
