import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { expect } from "chai";
import { ClientConnection } from "../../../../src/core/server/clients/clientConnection.ts";
import { ClientSocket, type SocketHost } from "../../../../src/server/net/clientSocket.ts";
import { StuckClients } from "../../../../src/server/net/stuckClients.ts";

const megabyte = 1024 * 1024;

describe("StuckClients", () => {
  const looks = <T>(find: () => T, count: number): T[] => Array.from({ length: count }, find);

  it("finds clients that have read nothing for ten checks while megabytes are queued for them", () => {
    const clients = new StuckClients();
    const stuck = { unsentBytes: 2 * megabyte, sentBytes: 5 };
    const idle = { unsentBytes: 1000, sentBytes: 5 };
    const slow = { unsentBytes: 50 * megabyte, sentBytes: 0 };
    const found = looks(() => {
      slow.sentBytes += 1000;
      return clients.find([stuck, idle, slow]);
    }, 11);
    expect(found.slice(0, 10).flat()).to.deep.equal([]);
    expect(found[10]).to.deep.equal([stuck]);
  });

  it("resets the count after a client reads something", () => {
    const clients = new StuckClients();
    const client = { unsentBytes: 2 * megabyte, sentBytes: 0 };
    looks(() => clients.find([client]), 9);
    client.sentBytes = 1;
    expect(looks(() => clients.find([client]), 10).flat()).to.deep.equal([]);
  });

  it("uses the socket to determine how much the client has read", async () => {
    const server = createServer().listen(0, "127.0.0.1");
    const accepted = once(server, "connection") as Promise<[Socket]>;
    await once(server, "listening");
    const reader = connect((server.address() as AddressInfo).port, "127.0.0.1").pause();
    const [socket] = await accepted;
    // A stub server whose methods all do nothing.
    const nothing = new Proxy(() => undefined, { get: () => () => undefined });
    const host = new Proxy({} as SocketHost, {
      get: (_, name) => (name === "outboundBytesMax" ? 64 * megabyte : nothing),
    });
    const origin = { remoteAddress: "127.0.0.1", remotePort: 1, secure: false, authIds: [] };
    const connection = new ClientConnection(origin, 0);
    const client = new ClientSocket(socket, connection, host, false);
    connection.out.writeBytes(new Uint8Array(32 * megabyte));
    client.flush();
    const clients = new StuckClients<ClientSocket>();
    expect(looks(() => clients.find([client]), 11).flat()).to.deep.equal([client]);
    const drained = once(socket, "drain");
    reader.resume();
    await drained;
    expect([client.unsentBytes, client.sentBytes]).to.deep.equal([0, 32 * megabyte]);
    reader.destroy();
    socket.destroy();
    server.close();
  });
});
