import { once } from "node:events";
import { createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { expect } from "chai";
import { setMemberRegistry } from "../../../../src/server/peers/hostResolver.ts";
import { PeerTransport } from "../../../../src/server/peers/transport.ts";
import { stubDnsLookup } from "../../../harness/dnsStub.ts";
import { skipUnless } from "../../../harness/platform.ts";

describe("PeerTransport.dial with a dual-stack host name", () => {
  let dnsStub: { restore(): void };
  const servers: Server[] = [];

  before(function () {
    skipUnless(this, "ipv6");
  });
  beforeEach(() => (dnsStub = stubDnsLookup({ "both.test": ["::1", "127.0.0.1"] })));
  afterEach(() => {
    dnsStub.restore();
    for (const server of servers.splice(0)) server.close();
  });

  async function listen(host: string, port = 0): Promise<number> {
    const server = createServer((socket) => socket.destroy()).listen({ host, port });
    servers.push(server);
    await once(server, "listening");
    return (server.address() as AddressInfo).port;
  }

  function dial(port: number): Promise<string> {
    return new Promise((resolve) => {
      new PeerTransport(null, null).dial({ host: "both.test", port }, 5000, {
        onReady: (socket: Socket) => {
          resolve(socket.remoteAddress ?? "");
          socket.on("error", () => undefined).destroy();
        },
        onError: resolve,
      });
    });
  }

  it("prefers IPv4 if the server listens on both addresses", async () => {
    const port = await listen("127.0.0.1");
    await listen("::1", port);
    expect(await dial(port)).to.equal("127.0.0.1");
  });

  it("falls back to IPv6 if the IPv4 connection is refused", async () => {
    expect(await dial(await listen("::1"))).to.equal("::1");
  });

  it("reports the error for each address if all connections fail", async () => {
    const port = await listen("127.0.0.1");
    servers.splice(0)[0].close();
    expect(await dial(port)).to.match(/ECONNREFUSED 127\.0\.0\.1.*ECONNREFUSED ::1/);
  });
});

describe("PeerTransport.dial with a host name that no longer resolves", () => {
  it("names the lookup as the cause of a timeout", async () => {
    setMemberRegistry({ listHosts: () => Promise.resolve([]), resolve: () => new Promise(() => undefined) });
    const failure = await new Promise((resolve) => {
      new PeerTransport(null, null).dial({ host: "hanging.test", port: 1 }, 1, {
        onReady: resolve,
        onError: (...args) => resolve(args),
      });
    });
    setMemberRegistry(null);
    expect(failure).to.deep.equal(["DNS lookup timed out", "info", "unresolved"]);
  });

  for (const code of ["ENOTFOUND", "EAI_AGAIN"])
    it(`uses the last known address after ${code} only while a connection to it is open`, async () => {
      const addresses = { "removed.test": ["127.0.0.1"] };
      const dnsStub = stubDnsLookup(addresses, code);
      const transport = new PeerTransport(null, null);
      const server = createServer((socket) => socket.on("error", () => undefined)).listen(0, "127.0.0.1");
      await once(server, "listening");
      const { port } = server.address() as AddressInfo;
      const sockets: Socket[] = [];
      const dial = (): Promise<string> =>
        new Promise((resolve) => {
          const onReady = (socket: Socket): void => {
            sockets.push(socket);
            transport.authenticate(socket, { onReady: () => resolve("connected"), onError: resolve });
          };
          transport.dial({ host: "removed.test", port }, 5000, { onReady, onError: resolve });
        });
      try {
        expect(await dial()).to.equal("connected");
        addresses["removed.test"] = [];
        expect(await dial()).to.equal("connected");
        await Promise.all(sockets.map((socket) => once(socket.destroy(), "close")));
        expect(await dial()).to.include(code);
      } finally {
        for (const socket of sockets) socket.destroy();
        dnsStub.restore();
        transport.close();
        server.close();
      }
    });
});
