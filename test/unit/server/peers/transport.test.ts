import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { expect } from "chai";
import { setMemberRegistry } from "../../../../src/server/peers/hostResolver.ts";
import { PeerTransport } from "../../../../src/server/peers/transport.ts";
import { stubDnsLookup } from "../../../harness/dnsStub.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { waitFor } from "../../../harness/poll.ts";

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

describe("PeerTransport.dial with a member that connects from another address", () => {
  before(function () {
    skipUnless(this, "loopbackRange");
  });

  for (const [title, intervalMs, result] of [
    ["waits for DNS while the connection is new", undefined, "EAI_AGAIN"],
    ["uses the address that DNS has last confirmed during the connection", 5, "127.0.0.3"],
  ] as const)
    it(title, async () => {
      const host = `translated${intervalMs}.test`;
      let [current, lookupCount] = [["127.0.0.2"], 0];
      const addresses = Object.defineProperty({}, host, {
        get: () => (lookupCount++, current),
        enumerable: true,
      });
      const dnsStub = stubDnsLookup(addresses, "EAI_AGAIN");
      const transport = new PeerTransport(null, null, false, () => [host]);
      const server = createServer((socket) => socket.on("error", () => undefined)).listen(0, "0.0.0.0");
      await once(server, "listening");
      const target = { host, port: (server.address() as AddressInfo).port };
      const memberSocket = connect(target.port, "127.0.0.1");
      const waitForLookups = async (count: number): Promise<void> => {
        const minCount = lookupCount + count;
        await waitFor("lookups", () => lookupCount >= minCount, { timeoutMs: 10_000, intervalMs: 1 });
      };
      try {
        await once(memberSocket, "connect");
        const firstLookup = waitForLookups(1);
        transport.verifyPeer(memberSocket, { onReady: () => undefined, onError: expect.fail });
        transport.trackAddresses(memberSocket, [target], intervalMs);
        await firstLookup;
        current = ["127.0.0.3"];
        if (intervalMs !== undefined) await waitForLookups(4);
        current = [];
        const outcome = await new Promise((resolve) => {
          const onReady = (socket: Socket): void => {
            resolve(socket.remoteAddress);
            socket.destroy();
          };
          transport.dial(target, 5000, { onReady, onError: resolve });
        });
        expect(outcome).to.include(result);
      } finally {
        memberSocket.destroy();
        dnsStub.restore();
        server.close();
      }
    });
});
