import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { expect } from "chai";
import { ClientConnection } from "../../../../src/core/requests/clients/clientConnection.ts";
import { ClientSocket, type ClientSocketDeps } from "../../../../src/server/net/clientSocket.ts";
import { StuckClientDetector } from "../../../../src/server/net/stuckClientDetector.ts";

const megabyte = 1024 * 1024;

describe("StuckClientDetector", () => {
  const runChecks = <T>(check: () => T, count: number): T[] => Array.from({ length: count }, check);

  it("reports a client with a large send backlog after ten checks without progress", () => {
    const detector = new StuckClientDetector();
    const stalledClient = { unsentBytes: 2 * megabyte, sentBytes: 5 };
    const idleClient = { unsentBytes: 1000, sentBytes: 5 };
    const slowClient = { unsentBytes: 50 * megabyte, sentBytes: 0 };
    const results = runChecks(() => {
      slowClient.sentBytes += 1000;
      return detector.find([stalledClient, idleClient, slowClient]);
    }, 11);
    expect(results.slice(0, 10).flat()).to.deep.equal([]);
    expect(results[10]).to.deep.equal([stalledClient]);
  });

  it("resets the stall counter when the client reads data", () => {
    const detector = new StuckClientDetector();
    const client = { unsentBytes: 2 * megabyte, sentBytes: 0 };
    runChecks(() => detector.find([client]), 9);
    client.sentBytes = 1;
    expect(runChecks(() => detector.find([client]), 10).flat()).to.deep.equal([]);
  });

  it("detects a stuck client on a real socket", async () => {
    const server = createServer().listen(0, "127.0.0.1");
    const connectionPromise = once(server, "connection") as Promise<[Socket]>;
    await once(server, "listening");
    const reader = connect((server.address() as AddressInfo).port, "127.0.0.1").pause();
    const [socket] = await connectionPromise;
    // A stub server whose methods all do nothing.
    const noopProxy = new Proxy(() => undefined, { get: () => () => undefined });
    const deps = new Proxy({} as ClientSocketDeps, {
      get: (_, name) => (name === "maxOutboundBytes" ? 64 * megabyte : noopProxy),
    });
    const origin = { remoteAddress: "127.0.0.1", remotePort: 1, secure: false, authIds: [] };
    const connection = new ClientConnection(origin, 0);
    const client = new ClientSocket(socket, connection, deps, false);
    connection.out.writeBytes(new Uint8Array(32 * megabyte));
    client.flush();
    const detector = new StuckClientDetector<ClientSocket>();
    expect(runChecks(() => detector.find([client]), 11).flat()).to.deep.equal([client]);
    const drainPromise = once(socket, "drain");
    reader.resume();
    await drainPromise;
    expect([client.unsentBytes, client.sentBytes]).to.deep.equal([0, 32 * megabyte]);
    reader.destroy();
    socket.destroy();
    server.close();
  });
});
