import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { expect } from "chai";
import { VoterSessions } from "../../../src/cli/observe/compareZnodes.ts";
import { startServer } from "../../../src/index.ts";

describe("VoterSessions", () => {
  it("closes without waiting for the connection to an unresponsive voter to time out", async function () {
    this.timeout(60_000);
    const server = await startServer();
    const sockets: Socket[] = [];
    const proxy = createServer((client) => {
      const upstream = connect(server.port, "127.0.0.1");
      sockets.push(...[client, upstream].map((socket) => socket.on("error", () => undefined)));
      client.pipe(upstream).pipe(client);
    }).listen(0, "127.0.0.1");
    await once(proxy, "listening");
    const abortController = new AbortController();
    const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const sessions = new VoterSessions([address], {}, abortController.signal, () => undefined);
    await sessions.started;
    const [{ zk }] = sessions.connectedSessions;
    try {
      for (const socket of sockets) socket.unpipe();
      abortController.abort();
      const winner = await Promise.race([
        zk.closed.then(() => "timeout"),
        sessions.closed.then(() => "stop"),
      ]);
      expect(winner).to.equal("stop");
    } finally {
      proxy.close();
      for (const socket of sockets) socket.destroy();
      await zk.close();
      await server.stop();
    }
  });
});
