import { once } from "node:events";
import { createServer } from "node:net";
import type { AddressInfo, Server, Socket } from "node:net";
import { connect } from "node:tls";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import type { TlsServerOptions } from "../../../../src/server/tls/tlsServerOptions.ts";

import { expect } from "chai";

import { buildSecureContextOptions } from "../../../../src/server/tls/secureContext.ts";
import { TlsAcceptor } from "../../../../src/server/tls/tlsAcceptor.ts";
import { defaultTlsSettings } from "../../../../src/server/tls/tlsDefaults.ts";
import type { TlsSettings } from "../../../../src/server/tls/tlsDefaults.ts";
import { makeCertificate } from "../../../support/certificates.ts";
import type { TestCertificate } from "../../../support/certificates.ts";

describe("certificates that become valid or expire while the server is running", () => {
  const ca = makeCertificate({ name: "CA", isCa: true });
  const sockets: Socket[] = [];
  let nowMs = Date.parse("2030-06-01");
  let acceptor: TlsAcceptor;
  let server: Server;
  /** Outcome of the most recent connection: the client's identity, or the reason for the rejection. */
  let outcome: Promise<string>;
  /** The most recent TLS session that a client can resume. */
  let session: Promise<Buffer>;

  function options(keys: readonly TestCertificate[], rest: Partial<TlsSettings> = {}): TlsServerOptions {
    const files: Record<string, string> = { key: keys.map(({ pem }) => pem).join(""), trust: ca.certPem };
    const settings = {
      ...defaultTlsSettings("ssl."),
      keyStore: { location: "key", type: "PEM" },
      trustStore: { location: "trust", type: "PEM" },
      ...rest,
    };
    return buildSecureContextOptions(settings, (path) => Buffer.from(files[path]), nowMs);
  }

  async function start(keys: readonly TestCertificate[], rest: Partial<TlsSettings> = {}): Promise<void> {
    const ignore = (): void => undefined;
    acceptor = new TlsAcceptor({
      server: options(keys, rest),
      settings: { ...defaultTlsSettings("ssl."), ...rest },
      outstandingHandshakeLimit: -1,
      log: { warn: ignore },
      now: () => nowMs,
    });
    server = createServer((raw) => {
      sockets.push(raw);
      outcome = new Promise((resolve) => {
        const ready = (accepted: { socket: Socket; identities: readonly { id: string }[] }): void => {
          accepted.socket.on("error", ignore).resume();
          accepted.socket.write("welcome");
          resolve(accepted.identities.map(({ id }) => id).join());
        };
        acceptor.acceptTls(raw, ready, (error) => resolve(error.message));
      });
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
  }

  afterEach(() => {
    acceptor.close();
    for (const socket of sockets.splice(0)) socket.destroy();
    server.close();
  });

  async function dial(rest: ConnectionOptions = {}): Promise<TLSSocket> {
    const socket = connect({
      host: "127.0.0.1",
      port: (server.address() as AddressInfo).port,
      rejectUnauthorized: false,
      ...rest,
    });
    sockets.push(socket);
    socket.on("error", () => undefined);
    session = new Promise((resolve) => socket.once("session", resolve));
    await once(socket, "secureConnect");
    return socket;
  }

  async function shown(rest?: ConnectionOptions): Promise<string | undefined> {
    return (await dial(rest)).getPeerX509Certificate()?.subject.replace("CN=", "");
  }

  it("switches to the renewed certificate when the old one expires", async () => {
    nowMs = Date.parse("2030-06-01");
    const old = makeCertificate({ name: "old", until: "2031" });
    const renewed = makeCertificate({ name: "renewed", from: "2030", until: "2040" });
    await start([old, renewed], { clientAuth: "none" });
    expect(await shown()).to.equal("old");
    nowMs = Date.parse("2031-06-01");
    expect(await shown()).to.equal("renewed");
    acceptor.setContext(options([old, renewed, makeCertificate({ name: "third", until: "2050" })]));
    expect(await shown()).to.equal("renewed");
    nowMs = Date.parse("2041-06-01");
    expect(await shown()).to.equal("third");
  });

  it("selects the certificate by SNI hostname in TLS 1.2 and 1.3", async () => {
    const hosts = ["zk1.example.test", "*.other.test"];
    const keys = hosts.map((host, index) =>
      makeCertificate({ name: host, hosts: [host], kind: index === 0 ? "rsa" : "ec" }),
    );
    await start(keys, { clientAuth: "none" });
    for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
      expect(await shown({ maxVersion, servername: "zk1.example.test" })).to.equal(hosts[0]);
      expect(await shown({ maxVersion, servername: "a.other.test" })).to.equal(hosts[1]);
    }
  });

  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    /** Connects, advances the clock to `laterMs`, and reconnects by resuming the first TLS session. */
    const resume = async (client: TestCertificate, laterMs: number): Promise<string> => {
      const own = { key: client.keyPem, cert: client.pem, maxVersion };
      await dial(own);
      const begun = await session;
      expect(await outcome).to.equal("CN=client");
      nowMs = laterMs;
      const second = await dial({ ...own, session: begun });
      expect(second.isSessionReused()).to.equal(true);
      return outcome;
    };

    it(`allows session resumption only until the client certificate expires (${maxVersion})`, async () => {
      nowMs = Date.parse("2030-06-01");
      const client = makeCertificate({ name: "client", issuer: ca, until: "2031" });
      await start([makeCertificate()]);
      expect(await resume(client, Date.parse("2030-12-31"))).to.equal("CN=client");
      expect(await resume(client, Date.parse("2031-01-02"))).to.include("CERT_HAS_EXPIRED");
    });

    it(`rejects a resumed session after the client certificate's issuer expires (${maxVersion})`, async () => {
      nowMs = Date.parse("2030-06-01");
      const above = makeCertificate({ name: "above", issuer: ca, isCa: true, until: "2031" });
      await start([makeCertificate()]);
      const client = makeCertificate({ name: "client", issuer: above, until: "2040" });
      expect(await resume(client, Date.parse("2031-01-02"))).to.include("CERT_HAS_EXPIRED");
    });
  }
});
