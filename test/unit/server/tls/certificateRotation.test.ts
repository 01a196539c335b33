import { once } from "node:events";
import { createServer, createConnection, type AddressInfo, type Server, type Socket } from "node:net";
import { connect, type ConnectionOptions, type TLSSocket } from "node:tls";
import { expect } from "chai";
import { getDefaultTlsSettings } from "../../../../src/server/config/tlsConfig.ts";
import { TlsAcceptor } from "../../../../src/server/tls/acceptor.ts";
import { buildSecureContextOptions } from "../../../../src/server/tls/secureContext.ts";
import type { TlsSettings } from "../../../../src/server/tls/settings.ts";
import type { TlsServerOptions } from "../../../../src/server/tls/types.ts";
import { createCertificate, type TestCertificate } from "../../../harness/certificates.ts";

describe("TlsAcceptor certificate selection and expiration", () => {
  const ca = createCertificate({ name: "CA", isCa: true });
  const sockets: Socket[] = [];
  let nowMs = Date.parse("2030-06-01");
  let acceptor: TlsAcceptor;
  let server: Server;
  /** Outcome of the most recent connection: the client's identity, or the reason for the rejection. */
  let outcomePromise: Promise<string>;
  /** The most recent TLS session that a client can resume. */
  let sessionPromise: Promise<Buffer>;

  function buildOptions(
    keys: readonly TestCertificate[],
    overrides: Partial<TlsSettings> = {},
  ): TlsServerOptions {
    const files: Record<string, string> = { key: keys.map(({ pem }) => pem).join(""), trust: ca.certPem };
    const settings = {
      ...getDefaultTlsSettings("ssl."),
      keyStore: { location: "key", type: "PEM" },
      trustStore: { location: "trust", type: "PEM" },
      ...overrides,
    };
    return buildSecureContextOptions(settings, (path) => Buffer.from(files[path]), nowMs);
  }

  async function start(
    keys: readonly TestCertificate[],
    overrides: Partial<TlsSettings> = {},
  ): Promise<void> {
    const noop = (): void => undefined;
    acceptor = new TlsAcceptor({
      server: buildOptions(keys, overrides),
      settings: { ...getDefaultTlsSettings("ssl."), ...overrides },
      outstandingHandshakeLimit: -1,
      log: { warn: noop },
      now: () => nowMs,
    });
    server = createServer((rawSocket) => {
      sockets.push(rawSocket);
      outcomePromise = new Promise((resolve) => {
        const onReady = (acceptedSocket: { socket: Socket; identities: readonly { id: string }[] }): void => {
          acceptedSocket.socket.on("error", noop).resume();
          acceptedSocket.socket.write("welcome");
          resolve(acceptedSocket.identities.map(({ id }) => id).join());
        };
        acceptor.acceptTls(rawSocket, onReady, (error) => resolve(error.message));
      });
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
  }

  afterEach(() => {
    acceptor.close();
    for (const socket of sockets.splice(0)) socket.destroy();
    server.close();
  });

  async function dial(overrides: ConnectionOptions = {}): Promise<TLSSocket> {
    const socket = connect({
      host: "127.0.0.1",
      port: (server.address() as AddressInfo).port,
      rejectUnauthorized: false,
      ...overrides,
    });
    sockets.push(socket);
    socket.on("error", () => undefined);
    sessionPromise = new Promise((resolve) => socket.once("session", resolve));
    await once(socket, "secureConnect");
    return socket;
  }

  async function getServerCommonName(overrides?: ConnectionOptions): Promise<string | undefined> {
    return (await dial(overrides)).getPeerX509Certificate()?.subject.replace("CN=", "");
  }

  it("switches to the renewed certificate when the old one expires", async () => {
    nowMs = Date.parse("2030-06-01");
    const oldCert = createCertificate({ name: "old", notAfter: "2031" });
    const renewedCert = createCertificate({ name: "renewed", notBefore: "2030", notAfter: "2040" });
    await start([oldCert, renewedCert], { clientAuth: "none" });
    expect(await getServerCommonName()).to.equal("old");
    nowMs = Date.parse("2031-06-01");
    expect(await getServerCommonName()).to.equal("renewed");
    acceptor.setContext(
      buildOptions([oldCert, renewedCert, createCertificate({ name: "third", notAfter: "2050" })]),
    );
    expect(await getServerCommonName()).to.equal("renewed");
    nowMs = Date.parse("2041-06-01");
    expect(await getServerCommonName()).to.equal("third");
  });

  it("selects the certificate by SNI hostname in TLS 1.2 and 1.3", async () => {
    const hosts = ["zk1.example.test", "*.other.test"];
    const keys = hosts.map((host, index) =>
      createCertificate({ name: host, hosts: [host], keyType: index === 0 ? "rsa" : "ec" }),
    );
    await start(keys, { clientAuth: "none" });
    for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
      expect(await getServerCommonName({ maxVersion, servername: "zk1.example.test" })).to.equal(hosts[0]);
      expect(await getServerCommonName({ maxVersion, servername: "a.other.test" })).to.equal(hosts[1]);
    }
  });

  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    /** Connects, advances the clock to `resumeTimeMs`, and returns whether the TLS session is resumed. */
    const resumeSession = async (clientCert: TestCertificate, resumeTimeMs: number): Promise<boolean> => {
      const clientOptions = { key: clientCert.keyPem, cert: clientCert.pem, maxVersion };
      await dial(clientOptions);
      const firstSession = await sessionPromise;
      expect(await outcomePromise).to.equal("CN=client");
      nowMs = resumeTimeMs;
      const resumedSocket = await dial({ ...clientOptions, session: firstSession });
      // OpenSSL validates a full handshake with the real clock.
      expect(await outcomePromise).to.equal("CN=client");
      return resumedSocket.isSessionReused();
    };

    it(`allows session resumption only until the client certificate expires (${maxVersion})`, async () => {
      nowMs = Date.parse("2030-06-01");
      const clientCert = createCertificate({ name: "client", issuer: ca, notAfter: "2031" });
      await start([createCertificate()]);
      expect(await resumeSession(clientCert, Date.parse("2030-12-31"))).to.equal(true);
      expect(await resumeSession(clientCert, Date.parse("2031-01-02"))).to.equal(false);
    });

    it(`rejects a resumed session that expires during the handshake (${maxVersion})`, async () => {
      nowMs = Date.parse("2030-06-01");
      const { pem } = createCertificate({ name: "client", issuer: ca, notAfter: "2031" });
      await start([createCertificate()]);
      await dial({ key: pem, cert: pem, maxVersion });
      const session = await sessionPromise;
      await outcomePromise;
      const socket = createConnection((server.address() as AddressInfo).port, "127.0.0.1");
      await once(server, "connection");
      nowMs = Date.parse("2031-01-02");
      await dial({ socket, session, maxVersion });
      expect(await outcomePromise).to.include("expired during the handshake");
    });

    it(`requires a full handshake after the client certificate's issuer expires (${maxVersion})`, async () => {
      nowMs = Date.parse("2030-06-01");
      const intermediateCa = createCertificate({ name: "above", issuer: ca, isCa: true, notAfter: "2031" });
      await start([createCertificate()]);
      const clientCert = createCertificate({ name: "client", issuer: intermediateCa, notAfter: "2040" });
      expect(await resumeSession(clientCert, Date.parse("2031-01-02"))).to.equal(false);
    });
  }
});
