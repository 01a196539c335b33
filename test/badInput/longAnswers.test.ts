import { once } from "node:events";
import { connect } from "node:net";
import { expect } from "chai";
import { int, long, text } from "../support/rawClient.ts";
import { session, until, Witnessed } from "./witness.ts";

const setWatchesType = 101;
const pathsPerRequest = 900;
const requests = 30;
/** Enough watches for the response to exceed the socket buffers. */
const watchCount = pathsPerRequest * requests;

/** Returns the server's connection count, including the connection used for the query. */
async function connectionCount(port: number): Promise<number> {
  return Number(/^Connections: (\d+)$/m.exec(await answerTo(port, "srvr"))?.[1]);
}

async function answerTo(port: number, word: string): Promise<string> {
  // Half-close the connection after sending the command.
  const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  socket.end(word);
  await once(socket, "end");
  return Buffer.concat(chunks).toString("latin1");
}

describe("a large response to a four-letter command", () => {
  let witnessed: Witnessed;

  beforeEach(async () => {
    const config = { tickTime: 100, maxSessionTimeout: 60_000, "nio.sessionlessCnxnTimeout": 300 };
    witnessed = await Witnessed.start({ config });
    const watcher = await session(witnessed.server);
    const none = int(0);
    for (let request = 0; request < requests; request++) {
      const paths = Array.from({ length: pathsPerRequest }, (_, i) =>
        text(`/${"x".repeat(1000)}/${request}/${i}`),
      );
      const exists = Buffer.concat([int(paths.length), ...paths]);
      expect((await watcher.ask(-8, setWatchesType, long(0n), none, exists, none)).err).to.equal(0);
    }
  });

  afterEach(async () => {
    await witnessed.noticesNothing();
    await witnessed.stop();
  });

  for (const word of ["wchc", "wchp"])
    it(`is delivered in full for ${word} to a client that has half-closed the connection`, async () => {
      const answer = await answerTo(witnessed.port, word);
      expect(new Set(answer.match(/x\/\d+\/\d+$/gm)).size).to.equal(watchCount);
      expect(answer.endsWith("\n\n")).to.equal(true);
      expect(await connectionCount(witnessed.port)).to.equal(3);
    });

  it("is aborted if the client never reads it", async () => {
    const idle = connect(witnessed.port, "127.0.0.1").pause();
    idle.on("error", () => undefined);
    idle.write("wchc");
    await until(async () => (await connectionCount(witnessed.port)) === 4, "it is asked");
    await until(async () => (await connectionCount(witnessed.port)) === 3, "it is closed");
    idle.destroy();
  });

  it("is aborted if the client disconnects partway through", async () => {
    const leaving = connect(witnessed.port, "127.0.0.1");
    leaving.write("wchp");
    await once(leaving, "data");
    leaving.destroy();
    await until(async () => (await connectionCount(witnessed.port)) === 3, "it is gone");
  });
});
