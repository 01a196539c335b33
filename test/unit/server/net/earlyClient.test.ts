import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { expect } from "chai";
import { EarlyClient } from "../../../../src/server/net/earlyClient.ts";

/** Each test has a client on one end of a connection and an EarlyClient on the other. */
describe("EarlyClient", () => {
  let server: Server;
  let early: EarlyClient;
  let gone: number;
  let refused: number;
  let client: Socket;

  beforeEach(async () => {
    gone = 0;
    server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    client = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const [socket] = (await once(server, "connection")) as [Socket];
    const origin = { remoteAddress: "127.0.0.1", remotePort: 1, secure: false, authIds: [] };
    refused = 0;
    const host = {
      refused: () => void refused++,
      extraBytes: (word: string) => (word === "stmk" ? 8 : 0),
      answer: (word: string, extra: Uint8Array) => `${word} ${extra.length}`,
    };
    early = new EarlyClient({ socket, secure: false, origin }, host, 10_000, () => gone++);
  });

  afterEach(() => {
    client.destroy();
    early.end();
    server.close();
  });

  async function said(): Promise<string> {
    let text = "";
    client.on("data", (chunk: Buffer) => (text += chunk.toString()));
    await once(client, "close");
    return text;
  }

  it("answers a four-letter command and closes the connection", async () => {
    client.write("srvr");
    expect(await said()).to.equal("srvr 0");
  });

  it("waits for the mask after stmk, even if the input is split across chunks", async () => {
    client.write("st");
    client.write(Buffer.concat([Buffer.from("mk"), Buffer.alloc(8)]));
    expect(await said()).to.equal("stmk 8");
  });

  it("closes silently on any other input, as ZooKeeper does on a ConnectRequest", async () => {
    client.write(Buffer.from([0, 0, 0, 45]));
    expect(await said()).to.equal("");
    expect(refused).to.equal(1);
    expect(early.handOver()).to.equal(null);
  });

  it("hands off a client that has not sent anything yet and keeps it connected", async () => {
    const accepted = early.handOver();
    expect(accepted).to.not.equal(null);
    client.write("late");
    accepted?.socket.resume();
    const [chunk] = (await once(accepted?.socket ?? client, "data")) as [Buffer];
    expect(chunk.toString()).to.equal("late");
    expect(gone).to.equal(0);
  });
});
