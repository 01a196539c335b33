import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { expect } from "chai";
import { EarlyClient } from "../../../../src/server/net/connectionsDuringStartup.ts";

/**
 * Each test uses a TCP connection with a raw socket on the client side and an EarlyClient on the server side.
 */
describe("EarlyClient", () => {
  let server: Server;
  let earlyClient: EarlyClient;
  let closeCount: number;
  let rejectedCount: number;
  let client: Socket;

  beforeEach(async () => {
    closeCount = 0;
    server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    client = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const [socket] = (await once(server, "connection")) as [Socket];
    const origin = { remoteAddress: "127.0.0.1", remotePort: 1, secure: false, authIds: [] };
    rejectedCount = 0;
    const deps = {
      onReject: () => void rejectedCount++,
      getArgumentBytes: (command: string) => (command === "stmk" ? 8 : 0),
      runCommand: (command: string, argumentBytes: Uint8Array) => `${command} ${argumentBytes.length}`,
    };
    earlyClient = new EarlyClient({ socket, secure: false, origin }, deps, 10_000, () => closeCount++);
  });

  afterEach(() => {
    client.destroy();
    earlyClient.end();
    server.close();
  });

  async function readResponse(): Promise<string> {
    let text = "";
    client.on("data", (chunk: Buffer) => (text += chunk.toString()));
    await once(client, "close");
    return text;
  }

  it("responds to a four-letter command and closes the connection", async () => {
    client.write("srvr");
    expect(await readResponse()).to.equal("srvr 0");
  });

  it("waits for the 8-byte stmk argument if the input arrives in several chunks", async () => {
    client.write("st");
    client.write(Buffer.concat([Buffer.from("mk"), Buffer.alloc(8)]));
    expect(await readResponse()).to.equal("stmk 8");
  });

  it("closes the connection without a response if the input is not a four-letter command", async () => {
    client.write(Buffer.from([0, 0, 0, 45]));
    expect(await readResponse()).to.equal("");
    expect(rejectedCount).to.equal(1);
    expect(earlyClient.detach()).to.equal(null);
  });

  it("returns the open socket from detach() if the client has not sent any data", async () => {
    const detachedClient = earlyClient.detach();
    expect(detachedClient).to.not.equal(null);
    client.write("late");
    detachedClient?.socket.resume();
    const [chunk] = (await once(detachedClient?.socket ?? client, "data")) as [Buffer];
    expect(chunk.toString()).to.equal("late");
    expect(closeCount).to.equal(0);
  });
});
