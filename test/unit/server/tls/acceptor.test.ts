import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectPlain, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { connect as connectTls, type ConnectionOptions, type TLSSocket } from "node:tls";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { getDefaultTlsSettings } from "../../../../src/server/config/tlsConfig.ts";
import {
  TlsAcceptor,
  type AcceptedSocket,
  type TlsAcceptorOptions,
} from "../../../../src/server/tls/acceptor.ts";
import { buildSecureContextOptions } from "../../../../src/server/tls/secureContext.ts";
import type { TlsSettings } from "../../../../src/server/tls/settings.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";

const fixturesDir = fileURLToPath(new URL("../../../fixtures/tls/", import.meta.url));
const clientSubject = "CN=zk client,1.2.840.113549.1.9.1=#1603614062,OU=Ops+UID=u1,O=Zabra\\, Inc.,C=DE";

function readPem(name: string): string {
  return readFileSync(fixturesDir + name, "utf8");
}

/**
 * Returns options for a client that presents the named fixture's certificate, or no certificate if `name` is
 * omitted.
 */
function createClientOptions(name?: string): ConnectionOptions {
  const credentials = name === undefined ? {} : { key: readPem(name), cert: readPem(name) };
  return { ca: readPem("ca.pem"), ...credentials };
}

const baseSettings: TlsSettings = {
  ...getDefaultTlsSettings("ssl."),
  keyStore: { location: `${fixturesDir}server.pem` },
  trustStore: { location: `${fixturesDir}ca.pem` },
};

type Outcome = { accepted: AcceptedSocket } | { error: ZabraError };

/** A loopback server that reports the outcome of each connection, in the order in which handshakes finish. */
class AcceptorFixture {
  readonly log: string[] = [];
  readonly acceptor: TlsAcceptor;
  readonly #server: Server;
  readonly #outcomes: Outcome[] = [];
  readonly #waiters: ((outcome: Outcome) => void)[] = [];
  readonly #sockets: Socket[] = [];

  constructor(
    settings: Partial<TlsSettings>,
    isUnified = false,
    overrides: Partial<TlsAcceptorOptions> = {},
  ) {
    const mergedSettings = { ...baseSettings, ...settings };
    const write = (message: string): void => void this.log.push(message);
    this.acceptor = new TlsAcceptor({
      server: buildSecureContextOptions(mergedSettings, (path) => readFileSync(path)),
      settings: mergedSettings,
      outstandingHandshakeLimit: -1,
      log: { warn: write },
      ...overrides,
    });
    this.#server = createServer((socket) => {
      this.#sockets.push(socket);
      const onReady = (acceptedSocket: AcceptedSocket): void => {
        // Echo all data back to the client.
        acceptedSocket.socket.on("error", () => undefined);
        acceptedSocket.socket.on("data", (data) => acceptedSocket.socket.write(data));
        this.#recordOutcome({ accepted: acceptedSocket });
      };
      const onError = (error: ZabraError): void => this.#recordOutcome({ error });
      if (isUnified) this.acceptor.acceptUnified(socket, onReady, onError);
      else this.acceptor.acceptTls(socket, onReady, onError);
    });
  }

  async listen(): Promise<this> {
    this.#server.listen(0, "127.0.0.1");
    await once(this.#server, "listening");
    return this;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  connectTls(options: ConnectionOptions): TLSSocket {
    const socket = connectTls({ host: "127.0.0.1", port: this.port, ...options });
    this.#sockets.push(socket);
    socket.on("error", () => undefined);
    return socket;
  }

  connectPlain(): Socket {
    const socket = connectPlain(this.port, "127.0.0.1");
    this.#sockets.push(socket);
    socket.on("error", () => undefined);
    return socket;
  }

  nextOutcome(): Promise<Outcome> {
    const outcome = this.#outcomes.shift();
    return outcome === undefined
      ? new Promise((resolve) => this.#waiters.push(resolve))
      : Promise.resolve(outcome);
  }

  async expectAccepted(): Promise<AcceptedSocket> {
    const outcome = await this.nextOutcome();
    if ("error" in outcome) throw outcome.error;
    return outcome.accepted;
  }

  async expectRejected(): Promise<ZabraError> {
    const outcome = await this.nextOutcome();
    if ("accepted" in outcome) throw new Error("expected the connection to be rejected");
    return outcome.error;
  }

  close(): void {
    this.acceptor.close();
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }

  #recordOutcome(outcome: Outcome): void {
    const waiter = this.#waiters.shift();
    if (waiter === undefined) this.#outcomes.push(outcome);
    else waiter(outcome);
  }
}

async function echo(socket: Socket, text: string): Promise<string> {
  socket.write(text);
  let received = "";
  while (received.length < text.length) received += String((await once(socket, "data"))[0]);
  return received;
}

describe("TlsAcceptor", () => {
  let fixture: AcceptorFixture;
  const start = async (...args: ConstructorParameters<typeof AcceptorFixture>): Promise<AcceptorFixture> => {
    fixture = await new AcceptorFixture(...args).listen();
    return fixture;
  };
  afterEach(() => fixture.close());

  const issuerCases: [string, string, RegExp][] = [
    ["accepts a client whose issuers are not revoked", "root.crl", /^$/],
    [
      "rejects a client whose issuer is revoked",
      "root-revoked.crl",
      /CN=inter,O=Zabra was revoked at .* \(cACompromise\)/,
    ],
  ];
  for (const [title, file, expected] of issuerCases) {
    it(`${title}, according to the root CA's CRL`, async () => {
      const crlFiles: Record<string, string> = { root: file, inter: "inter.crl" };
      const fetchUrl = async (url: string): Promise<Uint8Array> => {
        const name = /^http.*\/(\w+)\.crl$/.exec(url)?.[1];
        if (name === undefined) throw new Error("only HTTP URLs are supported");
        return readFileSync(`${fixturesDir}revocation/${crlFiles[name]}`);
      };
      const trustStore = { location: `${fixturesDir}revocation/root.pem` };
      await start({ crl: true, trustStore }, false, { revocation: { fetchUrl } });
      fixture.connectTls(createClientOptions("revocation/good-chain.pem"));
      const outcome = await fixture.nextOutcome();
      expect("error" in outcome ? outcome.error.message : "").to.match(expected);
    });
  }

  it("accepts a client certificate and reports its subject as the identity", async () => {
    await start({});
    const client = fixture.connectTls(createClientOptions("client.pem"));
    const acceptedSocket = await fixture.expectAccepted();
    expect(acceptedSocket.isSecure).to.equal(true);
    expect(acceptedSocket.identities).to.deep.equal([{ scheme: "x509", id: clientSubject }]);
    expect(acceptedSocket.certificates?.chain[0].raw).to.deep.equal(client.getX509Certificate()?.raw);
    expect(acceptedSocket.socket.remoteAddress).to.equal("127.0.0.1");
    expect(await echo(client, "hello")).to.equal("hello");
    expect(client.getProtocol()).to.equal("TLSv1.3");
    expect(fixture.acceptor.outstandingHandshakes).to.equal(0);
    expect(fixture.acceptor.unsuccessfulHandshakes).to.equal(0);
    expect(fixture.log).to.deep.equal([]);
  });

  it("adds the super identity if the certificate subject matches superUser", async () => {
    await start({ superUser: clientSubject });
    fixture.connectTls(createClientOptions("client.pem"));
    expect((await fixture.expectAccepted()).identities.map(({ scheme }) => scheme)).to.deep.equal([
      "super",
      "x509",
    ]);
  });

  it("restores the client identity for a resumed TLS session", async () => {
    await start({ enabledProtocols: "TLSv1.2" });
    const firstClient = fixture.connectTls(createClientOptions("client.pem"));
    const [session] = (await once(firstClient, "session")) as [Buffer];
    await fixture.expectAccepted();
    const secondClient = fixture.connectTls({ ...createClientOptions("client.pem"), session });
    const secureConnectPromise = once(secondClient, "secureConnect");
    expect((await fixture.expectAccepted()).identities).to.deep.equal([
      { scheme: "x509", id: clientSubject },
    ]);
    await secureConnectPromise;
    expect(secondClient.isSessionReused()).to.equal(true);
  });

  it("does not resume a TLS session after the trust store changes", async () => {
    await start({ enabledProtocols: "TLSv1.2" });
    const firstClient = fixture.connectTls(createClientOptions("client.pem"));
    const [session] = (await once(firstClient, "session")) as [Buffer];
    await fixture.expectAccepted();
    const settings = {
      ...baseSettings,
      enabledProtocols: "TLSv1.2",
      trustStore: { location: `${fixturesDir}stranger.pem` },
    };
    fixture.acceptor.setContext(buildSecureContextOptions(settings, (path) => readFileSync(path)));
    fixture.connectTls({ ...createClientOptions("client.pem"), session });
    expect((await fixture.expectRejected()).code).to.equal("ERR_TLS_PEER");
    expect(await echo(firstClient, "still there")).to.equal("still there");
  });

  const rejectionCases: [string, Partial<TlsSettings>, ConnectionOptions, string][] = [
    ["no certificate under NEED", {}, createClientOptions(), "peer did not return a certificate"],
    [
      "an untrusted certificate under NEED",
      {},
      createClientOptions("stranger.pem"),
      "DEPTH_ZERO_SELF_SIGNED_CERT",
    ],
    [
      "an untrusted certificate if clientAuth is WANT",
      { clientAuth: "want" },
      createClientOptions("stranger.pem"),
      "not trusted",
    ],
    [
      "a client certificate if no trust store is configured",
      { trustStore: undefined },
      createClientOptions("client.pem"),
      "not trusted",
    ],
    [
      "TLSv1.2 if it is disabled",
      { protocol: "TLSv1.3" },
      { ...createClientOptions("client.pem"), maxVersion: "TLSv1.2" },
      "unsupported protocol",
    ],
    [
      "a certificate that does not match the client's address",
      { clientHostnameVerification: true },
      createClientOptions("elsewhere.pem"),
      "not valid for 127.0.0.1",
    ],
  ];
  for (const [description, settings, options, text] of rejectionCases) {
    it(`rejects ${description}`, async () => {
      await start(settings);
      fixture.connectTls(options);
      const error = await fixture.expectRejected();
      expect(error.message).to.include(text);
      expect(fixture.log).to.deep.equal([`rejected TLS connection from 127.0.0.1: ${error.message}`]);
      expect(fixture.log[0].replace(/ \(subject .*/, "").length).to.be.lessThan(250);
      expect(fixture.acceptor.unsuccessfulHandshakes).to.equal(1);
      expect(fixture.acceptor.outstandingHandshakes).to.equal(0);
      fixture.acceptor.setContext(
        buildSecureContextOptions({ ...baseSettings, enabledProtocols: "TLSv1.2,TLSv1.3" }, (path) =>
          readFileSync(path),
        ),
      );
      fixture.connectTls(createClientOptions("client.pem"));
      await fixture.expectAccepted();
    });
  }

  it("does not advise making certificates optional on a quorum port", async () => {
    await start({ prefix: "ssl.quorum." });
    fixture.connectTls(createClientOptions());
    expect((await fixture.expectRejected()).message).to.match(
      /did not present a certificate .* whose issuer is in ssl\.quorum\.trustStore$/,
    );
  });

  const acceptanceCases: [string, Partial<TlsSettings>, ConnectionOptions, number][] = [
    [
      "a client without a certificate if clientAuth is WANT",
      { clientAuth: "WANT" },
      createClientOptions(),
      0,
    ],
    [
      "a client without a certificate if clientAuth is NONE",
      { clientAuth: "NONE" },
      createClientOptions(),
      0,
    ],
    [
      "a client with an untrusted certificate if clientAuth is NONE",
      { clientAuth: "NONE" },
      createClientOptions("stranger.pem"),
      0,
    ],
    [
      "a trusted certificate if clientAuth is WANT",
      { clientAuth: "WANT" },
      createClientOptions("client.pem"),
      1,
    ],
    [
      "a certificate that matches the client's address",
      { clientHostnameVerification: true },
      createClientOptions("client.pem"),
      1,
    ],
    [
      "a certificate for another address if host name verification is disabled",
      { clientHostnameVerification: true, hostnameVerification: false },
      createClientOptions("elsewhere.pem"),
      1,
    ],
    [
      "a self-signed certificate that is in the trust store",
      { trustStore: { location: `${fixturesDir}stranger.pem` } },
      createClientOptions("stranger.pem"),
      1,
    ],
    [
      "a leaf certificate in the trust store whose issuer is not trusted",
      { trustStore: { location: `${fixturesDir}elsewhere.pem` } },
      createClientOptions("elsewhere.pem"),
      1,
    ],
    [
      "a certificate issued by a trusted intermediate CA whose root is not trusted",
      { trustStore: { location: `${fixturesDir}inter.pem` } },
      createClientOptions("renewed.pem"),
      1,
    ],
    [
      "a TLSv1.2 client if ciphersuites is set to a Java cipher suite name",
      { enabledProtocols: "TLSv1.2", ciphersuites: "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA384" },
      createClientOptions("client.pem"),
      1,
    ],
  ];
  for (const [description, settings, options, identityCount] of acceptanceCases) {
    it(`accepts ${description}`, async () => {
      await start(settings);
      const client = fixture.connectTls(options);
      expect((await fixture.expectAccepted()).identities).to.have.length(identityCount);
      expect(await echo(client, "x")).to.equal("x");
    });
  }

  describe("if Node's private _parent and _sharedCreds fields are unavailable", () => {
    const { get } = Reflect;
    beforeEach(() => {
      const getPublicProperty = (target: object, name: PropertyKey): unknown =>
        name === "_parent" || name === "_sharedCreds" ? undefined : get(target, name);
      Object.assign(Reflect, { get: getPublicProperty });
    });
    afterEach(() => Object.assign(Reflect, { get }));

    it("associates concurrent handshakes with the correct sockets", async () => {
      await start({});
      const idleSocket = fixture.connectPlain();
      await once(idleSocket, "connect");
      const client = fixture.connectTls(createClientOptions("client.pem"));
      expect((await fixture.expectAccepted()).identities).to.have.length(1);
      expect(await echo(client, "x")).to.equal("x");
      expect(fixture.acceptor.outstandingHandshakes).to.equal(1);
      idleSocket.destroy();
      await fixture.expectRejected();
      expect(await echo(client, "y")).to.equal("y");
    });

    it("rejects a client without a certificate", async () => {
      await start({});
      fixture.connectTls(createClientOptions());
      expect((await fixture.expectRejected()).code).to.equal("ERR_TLS_HANDSHAKE");
    });

    it("trusts an intermediate CA in the trust store without trusting its root", async () => {
      await start({ trustStore: { location: `${fixturesDir}inter.pem` } });
      fixture.connectTls(createClientOptions("renewed.pem"));
      expect((await fixture.expectAccepted()).identities).to.have.length(1);
      fixture.connectTls(createClientOptions("client.pem"));
      await fixture.expectRejected();
    });
  });

  it("skips the reverse DNS lookup in fips-mode, except for quorum connections", async () => {
    const lookups: string[] = [];
    const reverseLookup = (address: string): Promise<string> => {
      lookups.push(address);
      return Promise.resolve("elsewhere.invalid");
    };
    const verificationSettings = { clientHostnameVerification: true, allowReverseDnsLookup: true };
    await start({ ...verificationSettings, fipsMode: false }, false, { reverseLookup });
    fixture.connectTls(createClientOptions("elsewhere.pem"));
    await fixture.expectAccepted();
    expect(lookups).to.deep.equal(["127.0.0.1"]);
    fixture.close();
    await start({ ...verificationSettings, fipsMode: true }, false, { reverseLookup });
    fixture.connectTls(createClientOptions("elsewhere.pem"));
    expect((await fixture.expectRejected()).code).to.equal("ERR_TLS_PEER");
    expect(lookups).to.have.length(1);
    fixture.close();
    // Quorum connections use the reverse lookup regardless of fips-mode.
    await start({ ...verificationSettings, prefix: "ssl.quorum.", fipsMode: true }, false, { reverseLookup });
    fixture.connectTls(createClientOptions("elsewhere.pem"));
    await fixture.expectAccepted();
    expect(lookups).to.have.length(2);
  });

  it("verifies the client certificate against the host names that lookupNames returns", async () => {
    const lookupNames = (address: string): Promise<readonly string[]> =>
      Promise.resolve(address === "127.0.0.1" ? ["other.invalid", "elsewhere.invalid"] : []);
    await start({ clientHostnameVerification: true, allowReverseDnsLookup: false }, false, {
      lookupNames,
    });
    fixture.connectTls(createClientOptions("elsewhere.pem"));
    await fixture.expectAccepted();
  });

  it("rejects connections that do not use TLS", async () => {
    await start({});
    fixture.connectPlain().write("stat\r\n");
    expect((await fixture.expectRejected()).message).to.match(/wrong version number|packet length/);
    fixture.connectPlain().end();
    expect((await fixture.expectRejected()).message).to.include("closed before the handshake completed");
    expect(fixture.acceptor.unsuccessfulHandshakes).to.equal(2);
    expect(fixture.log).to.have.length(2);
  });

  it("closes an idle connection after the handshake timeout", async () => {
    await start({}, false, { handshakeTimeoutMs: 20 });
    fixture.connectPlain();
    expect((await fixture.expectRejected()).message).to.equal("handshake timed out");
  });

  it("limits the number of outstanding handshakes", async () => {
    await start({}, false, { outstandingHandshakeLimit: 2 });
    const firstClient = fixture.connectPlain();
    await once(firstClient, "connect");
    const secondClient = fixture.connectPlain();
    await once(secondClient, "connect");
    fixture.connectPlain();
    expect((await fixture.expectRejected()).code).to.equal("ERR_TLS_HANDSHAKE_LIMIT");
    expect(fixture.acceptor.handshakesExceeded).to.equal(1);
    expect(fixture.acceptor.outstandingHandshakes).to.equal(2);
    firstClient.destroy();
    await fixture.expectRejected();
    const client = fixture.connectTls(createClientOptions("client.pem"));
    await fixture.expectAccepted();
    expect(await echo(client, "x")).to.equal("x");
    expect(fixture.acceptor.outstandingHandshakes).to.equal(1);
  });

  describe("with port unification", () => {
    it("accepts both TLS and plaintext connections", async () => {
      await start({}, true);
      const tlsClient = fixture.connectTls(createClientOptions("client.pem"));
      expect((await fixture.expectAccepted()).isSecure).to.equal(true);
      expect(await echo(tlsClient, "a")).to.equal("a");
      const plainClient = fixture.connectPlain();
      plainClient.write("ruok");
      const acceptedSocket = await fixture.expectAccepted();
      expect(acceptedSocket.isSecure).to.equal(false);
      expect(acceptedSocket.certificates).to.equal(undefined);
      expect(String((await once(plainClient, "data"))[0])).to.equal("ruok");
      const longText = "x".repeat(300_000);
      expect(await echo(plainClient, longText)).to.equal(longText);
      expect(acceptedSocket.socket.listenerCount("readable")).to.equal(0);
      expect(acceptedSocket.socket.listenerCount("close")).to.be.lessThan(2);
    });

    it("accepts a handshake that arrives byte by byte", async () => {
      await start({}, true);
      const slowClient = fixture.connectPlain();
      slowClient.setNoDelay(true);
      const helloBytes = await captureClientHello();
      for (const byte of helloBytes.subarray(0, 8)) {
        slowClient.write(Uint8Array.of(byte));
        await new Promise((resolve) => setImmediate(resolve));
      }
      slowClient.write(helloBytes.subarray(8));
      const [response] = (await once(slowClient, "data")) as [Buffer];
      expect(response[0]).to.equal(0x16);
      expect(fixture.acceptor.outstandingHandshakes).to.equal(1);
    });

    it("treats an idle connection as plaintext after the detection timeout", async () => {
      await start({ handshakeDetectionTimeoutMs: 20 }, true);
      const client = fixture.connectPlain();
      expect((await fixture.expectAccepted()).isSecure).to.equal(false);
      expect(await echo(client, "late")).to.equal("late");
      expect(fixture.acceptor.outstandingHandshakes).to.equal(0);
    });

    it("silently drops a connection that closes before sending any data", async () => {
      await start({}, true);
      fixture.connectPlain().end();
      expect((await fixture.expectRejected()).code).to.equal("ERR_TLS_GONE");
      const resetClient = fixture.connectPlain();
      await once(resetClient, "connect");
      resetClient.resetAndDestroy();
      expect((await fixture.expectRejected()).code).to.equal("ERR_TLS_GONE");
      expect(fixture.log).to.deep.equal([]);
      expect(fixture.acceptor.unsuccessfulHandshakes).to.equal(0);
    });
  });
});

/** Captures the first TLS record that a client sends (the ClientHello). */
async function captureClientHello(): Promise<Buffer> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connectTls({ host: "127.0.0.1", port: (server.address() as AddressInfo).port });
  client.on("error", () => undefined);
  const [socket] = (await once(server, "connection")) as [Socket];
  const [helloBytes] = (await once(socket, "data")) as [Buffer];
  socket.destroy();
  client.destroy();
  server.close();
  return helloBytes;
}
