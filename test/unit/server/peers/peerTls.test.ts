import { once } from "node:events";
import { copyFile, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls, TLSSocket } from "node:tls";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { setMemberRegistry } from "../../../../src/server/peers/memberLookup.ts";
import { PeerTls } from "../../../../src/server/peers/peerTls.ts";
import { PeerTransport } from "../../../../src/server/peers/peerTransport.ts";
import { defaultTlsSettings, type TlsSettings } from "../../../../src/server/tls/tlsDefaults.ts";
import { makeCertificate } from "../../../support/certificates.ts";
import { nameAddresses } from "../../../support/names.ts";

const stores = fileURLToPath(new URL("../../../fixtures/tls/", import.meta.url));
const own: TlsSettings = {
  ...defaultTlsSettings("ssl.quorum."),
  keyStore: { location: `${stores}server.pem` },
  trustStore: { location: `${stores}ca.pem` },
};

describe("TLS between servers", () => {
  const sockets: Socket[] = [];
  const diallers = new Set<Socket>();
  const servers: Server[] = [];
  const transports: PeerTransport[] = [];
  const lines: string[] = [];
  let onLine: () => void = () => undefined;

  afterEach(async () => {
    for (const transport of transports.splice(0)) transport.close();
    for (const socket of sockets.splice(0)) socket.destroy();
    await Promise.all(
      servers.splice(0).map((server) => {
        server.close();
        return once(server, "close");
      }),
    );
    lines.splice(0);
  });

  function transport(
    settings: Partial<TlsSettings> = {},
    flags: { dials?: boolean; takesPlain?: boolean; reload?: boolean } = {},
    knownHosts: readonly string[] = [],
  ): PeerTransport {
    const write = (text: string): void => {
      lines.push(text);
      onLine();
    };
    const config = {
      dials: true,
      takesPlain: false,
      reload: false,
      ...flags,
      settings: { ...own, ...settings },
    };
    const tls = new PeerTls(config, { info: write, warn: write, error: write }, () => knownHosts);
    const made = new PeerTransport(tls, null);
    transports.push(made);
    return made;
  }

  async function listen(onSocket: (socket: Socket) => void): Promise<number> {
    const server = createServer((socket) => {
      sockets.push(socket);
      socket.on("error", () => undefined);
      onSocket(socket);
    });
    servers.push(server);
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    return (server.address() as AddressInfo).port;
  }

  /** Opens an echo server and records the outcome of each incoming connection. */
  async function port(by: PeerTransport): Promise<{ readonly port: number; readonly outcomes: string[] }> {
    const outcomes: string[] = [];
    const bound = await listen((raw) =>
      by.accept(raw, {
        ready: (socket) => {
          sockets.push(socket);
          outcomes.push(socket instanceof TLSSocket ? "TLS" : "plain");
          socket.on("error", () => undefined);
          socket.on("data", (chunk: Buffer) => socket.write(chunk));
        },
        failed: (reason) => outcomes.push(reason),
      }),
    );
    return { port: bound, outcomes };
  }

  function dial(
    by: PeerTransport,
    at: number,
    host = "127.0.0.1",
    patienceMs = 20_000,
  ): Promise<string | Socket> {
    return new Promise((resolve) => {
      by.dial({ host, port: at }, patienceMs, {
        ready: (socket) => {
          sockets.push(socket);
          diallers.add(socket);
          socket.on("error", () => undefined);
          resolve(socket);
        },
        failed: (reason, level) => resolve(`${level} ${reason}`),
      });
    });
  }

  /** Asserts that data written to the socket is echoed back. */
  async function echo(socket: string | Socket): Promise<Socket> {
    if (typeof socket === "string") throw new Error(socket);
    const answered = once(socket, "data");
    socket.write("x");
    expect(String((await answered)[0])).to.equal("x");
    return socket;
  }

  /** Returns the subject of the certificate that the server presents. */
  async function nameShown(at: number): Promise<string | undefined> {
    const [key, ca] = await Promise.all([readFile(`${stores}server.pem`), readFile(`${stores}ca.pem`)]);
    const socket = connectTls({ port: at, host: "127.0.0.1", key, cert: key, ca });
    sockets.push(socket);
    await once(socket, "secureConnect");
    return socket.getPeerX509Certificate()?.subject;
  }

  /** Returns the subject of the certificate that the most recent client presented. */
  function callerShown(): string | undefined {
    const accepted = sockets.findLast((socket) => socket instanceof TLSSocket && !diallers.has(socket));
    return accepted instanceof TLSSocket ? accepted.getPeerX509Certificate()?.subject : undefined;
  }

  it("is used by the dialing server and accepted by the listening server", async () => {
    const server = await port(transport());
    await echo(await dial(transport(), server.port));
    expect(server.outcomes).to.deep.equal(["TLS"]);
  });

  it("rejects a peer on either side if its revocation status cannot be determined", async () => {
    const unlisted = /ssl\.quorum\.crl=true: nobody can tell whether CN=.* names no revocation list/;
    const server = await port(transport());
    expect(await dial(transport({ crl: true }), server.port)).to.match(unlisted);
    const strict = await port(transport({ crl: true }));
    const socket = await dial(transport(), strict.port);
    if (typeof socket !== "string" && !socket.destroyed) await once(socket, "close");
    expect(strict.outcomes.join()).to.match(unlisted);
  });

  it("is not used for dialing by a server that only accepts it", async () => {
    const server = await port(transport({}, { takesPlain: true }));
    await echo(await dial(transport({}, { dials: false, takesPlain: true }), server.port));
    await echo(await dial(transport(), server.port));
    expect(server.outcomes).to.deep.equal(["plain", "TLS"]);
  });

  it("must start within handshakeDetectionTimeoutMillis if plaintext is also accepted", async () => {
    const server = await port(transport({ handshakeDetectionTimeoutMs: 1 }, { takesPlain: true }));
    const silent = connect(server.port, "127.0.0.1");
    sockets.push(silent);
    await once(silent, "connect");
    while (server.outcomes.length === 0) await new Promise(setImmediate);
    await echo(silent);
    expect(server.outcomes).to.deep.equal(["plain"]);
  });

  it("reports the host that a certificate does not cover and the relevant setting, on both sides", async () => {
    const elsewhere = { keyStore: { location: `${stores}elsewhere.pem` } };
    const server = await port(transport(elsewhere));
    expect(await dial(transport(), server.port, "localhost")).to.match(
      /^warn TLS: its certificate is not for 127\.0\.0\.1.* nor for localhost \(ssl\.quorum\.hostnameVerification\)$/,
    );
    const strict = await port(transport());
    const refused = await dial(transport(elsewhere), strict.port);
    if (typeof refused !== "string") await once(refused.resume(), "close");
    expect(strict.outcomes.join()).to.match(
      /TLS: its certificate is not for 127\.0\.0\.1.* \(ssl\.quorum\.clientHostnameVerification\)$/,
    );
  });

  describe("with a stale DNS record", () => {
    const host = "zk-0.members.test";
    let directory: string;
    let dns: { forget(): void };
    let settings: Partial<TlsSettings>;

    beforeEach(async () => {
      directory = await mkdtemp(join(tmpdir(), "zabra-stale-"));
      const issuer = makeCertificate({ name: "ca", isCa: true });
      const [keys, ca] = [join(directory, "keys.pem"), join(directory, "ca.pem")];
      await writeFile(keys, makeCertificate({ issuer, hosts: ["*.members.test"] }).pem);
      await writeFile(ca, issuer.certPem);
      settings = { keyStore: { location: keys }, trustStore: { location: ca } };
      dns = nameAddresses({ [host]: ["127.0.0.9"], "zk-1.members.test": ["127.0.0.1"] });
    });

    afterEach(async () => {
      dns.forget();
      setMemberRegistry(null);
      await rm(directory, { recursive: true });
    });

    async function connectRejected(): Promise<string> {
      const server = await port(transport(settings, {}, [host]));
      const rejected = await dial(transport(settings), server.port, "zk-1.members.test");
      if (typeof rejected !== "string") await once(rejected.resume(), "close");
      return server.outcomes.join();
    }

    it("rejects a valid certificate with a message that points to DNS", async () => {
      expect(await connectRejected()).to.include(
        `its certificate is valid for ${host}, but no such name resolves to its address 127.0.0.1`,
      );
    });

    it("connects by name and by address to a server that only the registry knows", async () => {
      setMemberRegistry({ listHosts: async () => [host], resolve: async () => ["127.0.0.1"] });
      const server = await port(transport(settings));
      await echo(await dial(transport(settings), server.port, host));
      await echo(await dial(transport(settings), server.port));
    });

    it("waits for the registry to learn the address of a new server", async () => {
      const responses: string[][] = [[], []];
      const resolve = async (name: string): Promise<string[]> =>
        name === host ? (responses.shift() ?? ["127.0.0.1"]) : [];
      setMemberRegistry({ listHosts: async () => [host], resolve });
      const server = await port(transport(settings, {}, [host]));
      await echo(await dial(transport(settings), server.port, "zk-1.members.test"));
    });

    it("rejects a valid certificate from an address that the registry does not list", async () => {
      const resolve = async (name: string): Promise<string[]> => (name === host ? ["127.0.0.8"] : []);
      setMemberRegistry({ listHosts: async () => [host], resolve });
      expect(await connectRejected()).to.include("no such name resolves to its address 127.0.0.1");
    });
  });

  it("skips host name verification if it is disabled", async () => {
    const loose = { keyStore: { location: `${stores}elsewhere.pem` }, hostnameVerification: false };
    const server = await port(transport(loose));
    await echo(await dial(transport(loose), server.port));
  });

  it("rejects an untrusted certificate", async () => {
    const server = await port(transport({ keyStore: { location: `${stores}stranger.pem` } }));
    expect(await dial(transport(), server.port)).to.match(/^warn TLS: its certificate is not trusted/);
  });

  it("reports that the other server rejected this server's certificate, even if the alert is late", async () => {
    const server = await port(transport());
    const socket = await echo(await dial(transport(), server.port));
    const ended = new Promise<Error>((resolve) => socket.on("error", resolve));
    // Simulate OpenSSL's error for the alert, because Node does not send such an alert over the wire.
    socket.destroy(Object.assign(new Error("0A000418:SSL routines"), { reason: "tlsv1 alert unknown ca" }));
    expect((await ended).message).to.match(
      /^the other server refuses this server's certificate \(unknown ca\)/,
    );
  });

  it("points to the other server's log if that server closes the connection", async () => {
    const closing = await listen((socket) => socket.once("data", () => socket.destroy()));
    expect(await dial(transport(), closing)).to.match(
      /^warn TLS: closed before the handshake ended; if it refuses this server's certificate, its own log/,
    );
  });

  it("reports that the other side does not use TLS", async () => {
    const plain = await listen((socket) => socket.end("no TLS here"));
    expect(await dial(transport(), plain)).to.match(/^warn TLS: it speaks no TLS/);
    const server = await port(transport());
    const caller = connect(server.port, "127.0.0.1");
    sockets.push(caller);
    caller.on("error", () => undefined);
    caller.write(Buffer.alloc(64, 0xff));
    caller.resume();
    await once(caller, "close");
    expect(server.outcomes).to.deep.equal(["TLS: it speaks no TLS: sslQuorum asks for it"]);
  });

  it("times out if a server accepts the connection but never responds", async () => {
    const silent = await listen(() => undefined);
    expect(await dial(transport(), silent, "127.0.0.1", 50)).to.equal("warn TLS: no handshake in time");
  });

  it("can be aborted during the handshake, after which it reports nothing", async () => {
    const outcomes: string[] = [];
    let giveUp = (): void => undefined;
    const closed = new Promise((resolve) => {
      void listen((socket) => {
        socket.once("data", () => giveUp());
        socket.once("close", resolve);
      }).then((at) => {
        giveUp = transport().dial({ host: "127.0.0.1", port: at }, 20_000, {
          ready: () => outcomes.push("ready"),
          failed: (reason) => outcomes.push(reason),
        });
      });
    });
    await closed;
    await new Promise(setImmediate);
    expect(outcomes).to.deep.equal([]);
  });

  it("picks the valid key for its side of the connection if a store has several", async () => {
    const folder = await mkdtemp(join(tmpdir(), "zabra-peer-keys-"));
    const issuer = makeCertificate({ name: "CA", isCa: true });
    const hosts = ["127.0.0.1"];
    const keys = [
      makeCertificate({ name: "old", issuer, hosts, until: "2021" }),
      makeCertificate({ name: "for dialling", issuer, hosts, extendedKeyUsage: ["clientAuth"] }),
      makeCertificate({ name: "for serving", issuer, hosts, extendedKeyUsage: ["serverAuth"] }),
    ];
    try {
      const [own, trust] = [join(folder, "own.pem"), join(folder, "trust.pem")];
      await writeFile(own, keys.map(({ pem }) => pem).join(""));
      await writeFile(trust, issuer.certPem);
      const settings = { keyStore: { location: own }, trustStore: { location: trust } };
      const server = await port(transport(settings));
      await echo(await dial(transport(settings), server.port));
      expect(callerShown()).to.equal("CN=for dialling");
      const asking = connectTls({ port: server.port, host: "127.0.0.1", rejectUnauthorized: false });
      sockets.push(asking);
      asking.on("error", () => undefined);
      await once(asking, "secureConnect");
      expect(asking.getPeerX509Certificate()?.subject).to.equal("CN=for serving");
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });

  it("picks up changes to the store files on both sides", async () => {
    const folder = await mkdtemp(join(tmpdir(), "zabra-peer-tls-"));
    try {
      const [mine, yours] = [join(folder, "mine.pem"), join(folder, "yours.pem")];
      await copyFile(`${stores}server.pem`, mine);
      await copyFile(`${stores}server.pem`, yours);
      const acceptor = transport({ keyStore: { location: yours } }, { reload: true });
      const server = await port(acceptor);
      const dialler = transport({ keyStore: { location: mine } }, { reload: true });
      const before = await echo(await dial(dialler, server.port));
      expect(callerShown()).to.match(/CN=localhost/);
      const reloaded = new Promise<void>((resolve) => {
        onLine = () => {
          if (lines.filter((line) => line.includes("read again")).length === 2) resolve();
        };
      });
      await copyFile(`${stores}renewed.pem`, yours);
      await copyFile(`${stores}renewed.pem`, mine);
      await reloaded;
      await echo(await dial(dialler, server.port));
      expect(callerShown()).to.match(/CN=renewed/);
      expect(await nameShown(server.port)).to.match(/CN=renewed/);
      await echo(before);
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });
});
