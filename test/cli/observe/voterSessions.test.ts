import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { expect } from "chai";
import { startServer } from "../../../src/index.ts";
import { VoterSessions } from "../../../src/cli/observe/voterSessions.ts";

describe("the observer's sessions with the voters", () => {
  it("do not delay shutdown while a connection to a hung voter times out", async function () {
    this.timeout(60_000);
    const server = await startServer();
    const sockets: Socket[] = [];
    const proxy = createServer((client) => {
      const upstream = connect(server.port, "127.0.0.1");
      sockets.push(...[client, upstream].map((socket) => socket.on("error", () => undefined)));
      client.pipe(upstream).pipe(client);
    }).listen(0, "127.0.0.1");
    await once(proxy, "listening");
    const stop = new AbortController();
    const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const sessions = new VoterSessions([address], {}, stop.signal, () => undefined);
    await sessions.started;
    const [{ zk }] = sessions.connected;
    try {
      for (const socket of sockets) socket.unpipe();
      stop.abort();
      const first = await Promise.race([zk.closed.then(() => "timeout"), sessions.closed.then(() => "stop")]);
      expect(first).to.equal("stop");
    } finally {
      proxy.close();
      for (const socket of sockets) socket.destroy();
      await zk.close();
      await server.stop();
    }
  });
});
