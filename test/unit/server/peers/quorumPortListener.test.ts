import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { expect } from "chai";
import { shareOrCopy } from "../../../../protocol/immutableBytes.ts";
import { LearnerHandler } from "../../../../src/core/zab/leader/learnerHandler.ts";
import { ServerMetrics } from "../../../../src/core/metrics/serverMetrics.ts";
import { getMaxLearnerQueueBytes, LearnerAcceptor } from "../../../../src/server/peers/quorumPortListener.ts";
import { UnidentifiedConnections } from "../../../../src/server/peers/unidentifiedConnections.ts";

const mebibyte = 2 ** 20;

describe("getMaxLearnerQueueBytes", () => {
  const getLimit = (memory: number, memberCount: number, heap = Infinity) =>
    getMaxLearnerQueueBytes(memory * mebibyte, heap * mebibyte, memberCount) / mebibyte;

  it("grows with the memory, from 256 MiB to 1 GiB", () => {
    expect([512, 2048, 6144, 65_536].map((size) => getLimit(size, 3))).to.deep.equal([256, 256, 768, 1024]);
  });

  it("allows at most a quarter of -Xmx", () => {
    expect([512, 2048, 8192].map((heap) => getLimit(6144, 3, heap))).to.deep.equal([256, 512, 768]);
  });

  it("divides a quarter of the memory among the other members", () => {
    expect([1, 3, 5, 11].map((count) => getLimit(6144, count))).to.deep.equal([768, 768, 384, 256]);
  });
});

describe("LearnerAcceptor", () => {
  let acceptor: LearnerAcceptor;
  let handler: LearnerHandler;
  let learnerSocket: Socket;

  beforeEach(async () => {
    const events = new EventTarget();
    const noop = () => undefined;
    const server = createServer();
    const pass = (socket: Socket, { onReady }: { onReady(socket: Socket): void }) => onReady(socket);
    const transport = {
      createServer: (onSocket: (socket: Socket) => void): Server => server.on("connection", onSocket),
      accept: pass,
      verifyPeer: pass,
    };
    handler = new LearnerHandler("learner", Infinity);
    const accept = () => {
      events.dispatchEvent(new Event("accept"));
      return handler;
    };
    acceptor = new LearnerAcceptor(
      { ensemble: {}, transport, maxJuteLength: 1000, metrics: new ServerMetrics() } as never,
      {
        clock: { monotonicMs: 0 },
        electionHistory: { recordConnectionLoss: noop },
        updateClock: noop,
        requestFlush: () => setImmediate(() => acceptor.flush()),
      } as never,
      { addresses: [{ host: "127.0.0.1", quorumPort: 0 }], peer: { accept }, handleInput: noop } as never,
      new UnidentifiedConnections(() => true),
      null as never,
    );
    acceptor.listen("quorum");
    await once(server, "listening");
    learnerSocket = connect((server.address() as AddressInfo).port, "127.0.0.1");
    await once(events, "accept");
  });

  afterEach(() => {
    learnerSocket.destroy();
    acceptor.stopListening();
  });

  it("keeps the queue of a paused learner in small buffers, and then sends it in order", async () => {
    const values = Array.from({ length: 2000 }, (_, i) =>
      Buffer.alloc(i % 7 === 0 ? 50_000 : 30_000, `${i},`),
    );
    const expected = Buffer.concat(values);
    for (const value of values) {
      handler.out.writeOrShare(shareOrCopy(value));
      if (!handler.isFlushing) acceptor.flushToLearner(handler);
      handler.isFlushing = true;
      acceptor.flush();
    }
    expect(handler.out.totalBytes).to.be.above(32 * mebibyte);
    expect(handler.out.capacity).to.be.at.most(4 * mebibyte);

    let receivedBytes = 0;
    const chunks: Buffer[] = [];
    for await (const chunk of learnerSocket as AsyncIterable<Buffer>) {
      chunks.push(chunk);
      receivedBytes += chunk.length;
      if (receivedBytes === expected.length) acceptor.closeLearner(handler);
    }
    expect(Buffer.concat(chunks).equals(expected)).to.equal(true);
    expect(handler.isFlushing).to.equal(false);
  });
});
