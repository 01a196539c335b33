import { once } from "node:events";
import { connect } from "node:net";
import { expect } from "chai";
import { encodeInt, encodeLong, encodeString } from "../harness/rawClient.ts";
import { CanaryServer, openSession, waitUntil } from "./canaryServer.ts";

const setWatchesOpCode = 101;
const pathsPerRequest = 900;
const requestCount = 30;
/** Enough watches for a `wchc` or `wchp` response to exceed the socket buffers. */
const watchCount = pathsPerRequest * requestCount;

/** Returns the server's connection count, including the connection used for the query. */
async function getConnectionCount(port: number): Promise<number> {
  return Number(/^Connections: (\d+)$/m.exec(await sendCommand(port, "srvr"))?.[1]);
}

async function sendCommand(port: number, command: string): Promise<string> {
  // Half-close the connection after sending the command.
  const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  socket.end(command);
  await once(socket, "end");
  return Buffer.concat(chunks).toString("latin1");
}

describe("a large response to a four-letter command", () => {
  let fixture: CanaryServer;

  beforeEach(async () => {
    const config = { tickTime: 100, maxSessionTimeout: 60_000, "nio.sessionlessCnxnTimeout": 300 };
    fixture = await CanaryServer.start({ config });
    const watcher = await openSession(fixture.server);
    const emptyList = encodeInt(0);
    for (let requestIndex = 0; requestIndex < requestCount; requestIndex++) {
      const paths = Array.from({ length: pathsPerRequest }, (_, i) =>
        encodeString(`/${"x".repeat(1000)}-${requestIndex}-${i}`),
      );
      const existsWatches = Buffer.concat([encodeInt(paths.length), ...paths]);
      expect(
        (await watcher.request(-8, setWatchesOpCode, encodeLong(0n), emptyList, existsWatches, emptyList))
          .err,
      ).to.equal(0);
    }
  });

  afterEach(async () => {
    await fixture.expectHealthy();
    await fixture.stop();
  });

  for (const command of ["wchc", "wchp"])
    it(`is delivered in full after the client sends ${command} and half-closes the connection`, async () => {
      const response = await sendCommand(fixture.port, command);
      expect(new Set(response.match(/x-\d+-\d+$/gm)).size).to.equal(watchCount);
      expect(response.endsWith("\n\n")).to.equal(true);
      expect(await getConnectionCount(fixture.port)).to.equal(3);
    });

  it("is aborted if the client never reads it", async () => {
    const idleSocket = connect(fixture.port, "127.0.0.1").pause();
    idleSocket.on("error", () => undefined);
    idleSocket.write("wchc");
    await waitUntil(
      async () => (await getConnectionCount(fixture.port)) === 4,
      "the server accepts the connection",
    );
    await waitUntil(
      async () => (await getConnectionCount(fixture.port)) === 3,
      "the server closes the connection",
    );
    idleSocket.destroy();
  });

  it("is aborted if the client disconnects in the middle of the response", async () => {
    const socket = connect(fixture.port, "127.0.0.1");
    socket.write("wchp");
    await once(socket, "data");
    socket.destroy();
    await waitUntil(
      async () => (await getConnectionCount(fixture.port)) === 3,
      "the server removes the connection",
    );
  });
});
