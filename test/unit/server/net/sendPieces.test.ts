import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { expect } from "chai";
import { sendPieces } from "../../../../src/server/net/sendPieces.ts";

const piece = "x".repeat(64 * 1024);

describe("sendPieces", () => {
  let server: Server;
  let client: Socket;
  let socket: Socket;
  let made: number;
  let ended: Promise<void>;

  beforeEach(async () => {
    made = 0;
    server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    client = connect({
      port: (server.address() as AddressInfo).port,
      host: "127.0.0.1",
      allowHalfOpen: true,
    });
    [socket] = (await once(server, "connection")) as [Socket];
    client.on("error", () => undefined);
    socket.on("error", () => undefined);
    socket.resume();
  });

  afterEach(() => {
    client.destroy();
    socket.destroy();
    server.close();
  });

  /** Returns a generator of chunks that resolves `ended` when it finishes or is closed. */
  function pieces(count: number): Generator<string, string> {
    let end: () => void = () => undefined;
    ended = new Promise((resolve) => (end = resolve));
    return (function* () {
      try {
        for (; made < count; made++) yield piece;
        return "end";
      } finally {
        end();
      }
    })();
  }

  async function received(): Promise<number> {
    let bytes = 0;
    client.on("data", (chunk: Buffer) => (bytes += chunk.length));
    await once(client, "end");
    return bytes;
  }

  it("writes a short response immediately", () => {
    let isSent = false;
    sendPieces(socket, pieces(0), () => (isSent = true));
    expect(isSent).to.equal(true);
    expect(socket.bytesWritten).to.equal("end".length);
  });

  it("yields to the event loop after each chunk", async () => {
    const whole = received();
    let turns = 0;
    let isSent = false;
    sendPieces(socket, pieces(50), () => {
      isSent = true;
      socket.end();
    });
    while (!isSent) {
      const before = made;
      await new Promise((resolve) => setImmediate(resolve));
      expect(made - before).to.be.within(0, 1);
      turns++;
    }
    expect(turns).to.be.greaterThan(49);
    expect(await whole).to.equal(50 * piece.length + "end".length);
  });

  it("generates one chunk per event-loop iteration, regardless of the number of clients", async () => {
    const others: Socket[] = [];
    for (let count = 0; count < 8; count++) {
      const other = connect((server.address() as AddressInfo).port, "127.0.0.1").resume();
      const [accepted] = (await once(server, "connection")) as [Socket];
      others.push(other, accepted);
      accepted.resume();
    }
    client.resume();
    let left = 9;
    const count = 20;
    const answered = (each: Socket) => (): void => {
      left--;
      each.end();
    };
    for (const each of [socket, ...others.filter((_, i) => i % 2 === 1)]) {
      const answer = (function* () {
        for (let own = 0; own < count; own++) {
          made++;
          yield piece;
        }
        return "end";
      })();
      sendPieces(each, answer, answered(each));
    }
    expect(made).to.equal(1);
    while (left > 0) {
      const before = made;
      await new Promise((resolve) => setImmediate(resolve));
      expect(made - before).to.be.within(0, 1);
    }
    expect(made).to.equal(9 * count);
    for (const each of others) each.destroy();
  });

  it("responds to a client that has half-closed the connection", async () => {
    const whole = received();
    sendPieces(socket, pieces(200), () => socket.end());
    client.end();
    expect(await whole).to.equal(200 * piece.length + "end".length);
  });

  it("generates chunks only as fast as the client reads, and stops when it disconnects", async () => {
    let isSent = false;
    const count = 10_000;
    sendPieces(socket, pieces(count), () => (isSent = true));
    // The OS buffers a few megabytes. The socket is full once an iteration produces no chunk.
    while (!socket.writableNeedDrain || made === 0) await new Promise((resolve) => setImmediate(resolve));
    client.destroy();
    await ended;
    expect(made).to.be.lessThan(count / 2);
    expect(isSent).to.equal(false);
  });

  it("stops when the server closes the connection", async () => {
    let isSent = false;
    sendPieces(socket, pieces(10_000), () => (isSent = true));
    socket.destroySoon();
    client.resume();
    await ended;
    expect(isSent).to.equal(false);
  });
});
