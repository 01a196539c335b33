import { rejects } from "node:assert/strict";
import { generateKeyPairSync, X509Certificate, type KeyObject } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Duplex } from "node:stream";
import { text as readText } from "node:stream/consumers";
import tls, { connect as connectTls, type ConnectionOptions } from "node:tls";
import { expect } from "chai";
import { connect as connectClient } from "../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../src/index.ts";
import { makeCertificate, type TestCertificate } from "../support/certificates.ts";
import { logTo } from "../support/logTo.ts";

/**
 * Tests the log messages that help diagnose TLS failures: which side rejected the connection, why, and which
 * setting fixes it.
 */
describe("TLS log messages", () => {
  const ca = makeCertificate({ name: "CA", isCa: true });
  const client = makeCertificate({ name: "client", issuer: ca });
  let folder: string;
  let server: StartedServer;
  let onLine: () => void = () => undefined;
  const lines: string[] = [];

  before(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-tls-lines-"));
    writeFileSync(join(folder, "ca.pem"), ca.certPem);
  });
  after(() => rmSync(folder, { recursive: true }));
  afterEach(() => server.stop());

  async function start(own: TestCertificate, config: Record<string, string> = {}): Promise<void> {
    lines.splice(0);
    writeFileSync(join(folder, "own.pem"), own.pem);
    const keep = logTo(lines);
    const tell = (first: unknown, second?: unknown): void => {
      lines.push(String(second ?? first));
      onLine();
    };
    server = await startServer({
      log: { ...keep, warn: tell, error: tell },
      config: {
        secureClientPort: 0,
        "ssl.keyStore.location": join(folder, "own.pem"),
        "ssl.trustStore.location": join(folder, "ca.pem"),
        ...config,
      },
    });
  }

  async function line(expected: RegExp): Promise<string> {
    for (;;) {
      const found = lines.find((text) => expected.test(text));
      if (found !== undefined) return found;
      await new Promise<void>((resolve) => (onLine = resolve));
    }
  }

  /** Opens a TLS connection to a port and waits for it to close. */
  async function dial(port: number, options: ConnectionOptions = {}): Promise<void> {
    const own = { key: client.keyPem, cert: client.certPem };
    const socket = connectTls({ port, host: "127.0.0.1", rejectUnauthorized: false, ...own, ...options });
    socket.on("error", () => undefined).resume();
    await new Promise((resolve) => socket.on("close", resolve));
  }

  async function say(port: number, text: string): Promise<void> {
    const socket = connect(port, "127.0.0.1");
    socket.on("error", () => undefined).resume();
    socket.write(text);
    await once(socket, "close");
  }

  it("name the side that rejected the handshake and the setting that fixes it", async () => {
    await start(makeCertificate());
    const refused = "TLS connection from 127.0.0.1 refused: ";
    const cases: [ConnectionOptions, RegExp][] = [
      [{ key: undefined, cert: undefined }, /the client shows no certificate .*ssl\.clientAuth=none/],
      [
        { maxVersion: "TLSv1.1", minVersion: "TLSv1", ciphers: "DEFAULT:@SECLEVEL=0" },
        /ssl\.enabledProtocols/,
      ],
      [{ maxVersion: "TLSv1.2", ciphers: "AES128-SHA" }, /no shared cipher.*ssl\.ciphersuites/],
    ];
    for (const [options, expected] of cases) {
      await dial(server.securePort, options);
      expect(await line(expected)).to.include(refused);
    }
    const stranger = makeCertificate();
    await dial(server.securePort, { key: stranger.keyPem, cert: stranger.certPem });
    await line(
      /its certificate is not trusted \(DEPTH_ZERO_SELF_SIGNED_CERT\): ssl\.trustStore does not hold/,
    );
    const ended = makeCertificate({ issuer: ca, until: "2021" });
    await dial(server.securePort, { key: ended.keyPem, cert: ended.certPem });
    await line(/its certificate is not trusted \(CERT_HAS_EXPIRED\): renew it/);
  });

  const alerts: [number, RegExp][] = [
    [
      46,
      /the client refuses this server's certificate \(certificate unknown\): its trust store lacks .*ssl\.keyStore/,
    ],
    [45, /the client refuses this server's certificate \(certificate expired\): renew it in ssl\.keyStore/],
    [44, /\(certificate revoked\): its authority has revoked it; put a new one into ssl\.keyStore$/],
    [48, /\(unknown ca\): its trust store lacks the issuer of ssl\.keyStore/],
    [70, /the client refuses the versions of TLS .*ssl\.enabledProtocols/],
  ];
  for (const [code, expected] of alerts) {
    it(`identify the sender of alert ${code}`, async () => {
      await start(makeCertificate());
      const raw = connect(server.securePort, "127.0.0.1");
      raw.on("error", () => undefined);
      // Send a real ClientHello, then write the alert manually, because Node would not send one.
      const write = (chunk: Buffer, _: unknown, done: () => void): void => void raw.write(chunk, done);
      const hello = connectTls({
        socket: new Duplex({ read: () => undefined, write }),
        maxVersion: "TLSv1.2",
      });
      hello.on("error", () => undefined);
      raw.once("data", () => raw.write(Buffer.of(0x15, 3, 3, 0, 2, 2, code)));
      await line(expected);
      hello.destroy();
      raw.destroy();
    });
  }

  it("report TLS or HTTP on the plaintext port, and plaintext on the TLS port", async () => {
    await start(makeCertificate());
    await dial(server.port);
    await line(/a client speaks TLS on the port without TLS; .*secureClientPort/);
    await say(server.securePort, "srvr\n");
    await line(/the client speaks no TLS .*zookeeper\.client\.secure=true/);
    await server.stop();
    await start(makeCertificate());
    await say(server.port, "GET / HTTP/1.1\r\n\r\n");
    await line(/a client speaks HTTP, which this port does not serve/);
    expect(lines.join()).to.not.include("jute.maxbuffer");
  });

  it("advise disabling the PROXY protocol, on both ports", async () => {
    for (const header of ["PROXY TCP4 192.0.2.1 192.0.2.2 56324 2181\r\n", "\r\n\r\n\0\r\nQUIT\n!\u0011"]) {
      await start(makeCertificate());
      await say(server.port, header);
      await line(/PROXY protocol, .*; remove send-proxy/);
      await say(server.securePort, header);
      await line(/speaks no TLS .*; a proxy .* must not send the PROXY protocol/);
      await server.stop();
    }
  });

  it("are rate-limited when a client keeps retrying", async () => {
    await start(makeCertificate());
    for (let tries = 0; tries < 5; tries++) {
      await dial(server.port);
      await say(server.securePort, "srvr\n");
    }
    expect(lines.filter((text) => text.includes("speaks"))).to.have.length(2);
  });

  it("identify an expired certificate", async () => {
    await start(makeCertificate({ until: "2021" }));
    await line(/ssl\.keyStore\.location=.*own\.pem: key "key": its certificate has expired on 2021-01-01/);
  });

  it("report that changed stores require a restart or client.certReload", async () => {
    await start(makeCertificate());
    writeFileSync(join(folder, "own.pem"), makeCertificate().pem);
    await line(/ssl\.keyStore or trustStore have changed: .*client\.certReload=true/);
  });

  it("warn about a SHA-1 server certificate, while SHA-1 clients are still served", async () => {
    await start(makeCertificate({ issuer: ca, hash: "sha1" }));
    await line(/its certificate is too weak .*: it is served all the same.*SHA-256/);
    const weak = makeCertificate({ issuer: ca, hash: "sha1" });
    const options = { key: weak.keyPem, cert: weak.certPem, ciphers: "DEFAULT:@SECLEVEL=0" };
    const socket = connectTls({
      port: server.securePort,
      host: "127.0.0.1",
      rejectUnauthorized: false,
      ...options,
    });
    await once(socket, "secureConnect");
    socket.write("srvr");
    expect(String((await once(socket, "data"))[0])).to.include("Zookeeper version");
    socket.destroy();
  });

  it("explain the rejection of a 512-bit key by a server that accepts SHA-1", async () => {
    await start(makeCertificate({ issuer: ca, hash: "sha1" }));
    const { privateKey: key } = generateKeyPairSync("rsa", { modulusLength: 512 });
    const weak = makeCertificate({ issuer: ca, key });
    const options = { key: weak.keyPem, cert: weak.certPem, ciphers: "DEFAULT:@SECLEVEL=0" };
    await dial(server.securePort, { ...options, maxVersion: "TLSv1.2" });
    await line(/has a key of fewer than 1024 bits/);
  });

  describe("for a CA with a short key", () => {
    const ciphers = "DEFAULT:@SECLEVEL=0";
    const makeWeakCa = (key: KeyObject): TestCertificate =>
      makeCertificate({ name: "weak CA", isCa: true, issuer: ca, key });
    const rsa = makeWeakCa(generateKeyPairSync("rsa", { modulusLength: 512 }).privateKey);
    const ec = makeWeakCa(generateKeyPairSync("ec", { namedCurve: "secp112r1" }).privateKey);
    const padding = Array.from({ length: 10 }, () => makeCertificate().certPem).join("");
    const cases = [
      ["sent after ten unrelated certificates", rsa, padding + rsa.certPem, ca],
      ["on a small curve", ec, ec.certPem, ca],
      ["only in the trust store", rsa, "", rsa],
    ] as const;

    for (const [title, issuer, sent, trusted] of cases)
      it(`explain the rejection by a server that accepts SHA-1 if the CA is ${title}`, async () => {
        const trustStore = join(folder, "trusted.pem");
        writeFileSync(trustStore, trusted.certPem);
        await start(makeCertificate({ issuer: ca, hash: "sha1" }), { "ssl.trustStore.location": trustStore });
        const { keyPem: key, certPem } = makeCertificate({ issuer });
        await dial(server.securePort, { key, cert: certPem + sent, ciphers, maxVersion: "TLSv1.2" });
        await line(/has a key of fewer than 1024 bits/);
      });

    it("do not appear if the client sends the CA but does not depend on it", async () => {
      await start(makeCertificate({ issuer: ca }));
      const own = { key: client.keyPem, cert: client.certPem + rsa.certPem, ciphers };
      const socket = connectTls({
        port: server.securePort,
        host: "127.0.0.1",
        rejectUnauthorized: false,
        ...own,
      });
      socket.write("srvr");
      expect(await readText(socket)).to.contain("Mode: standalone");
    });
  });

  it("do not appear for an unused trust store entry with an unknown key type", async () => {
    const raw = Buffer.from(makeCertificate({ name: "other CA", isCa: true }).x509.raw);
    // Changes the last arc of id-ecPublicKey.
    raw[raw.indexOf("2a8648ce3d0201", "hex") + 6] = 0x7f;
    const trustStore = join(folder, "trusted.pem");
    writeFileSync(trustStore, new X509Certificate(raw).toString() + ca.certPem);
    await start(makeCertificate({ issuer: ca }), { "ssl.trustStore.location": trustStore });
    const own = { key: client.keyPem, cert: client.certPem, rejectUnauthorized: false };
    const socket = connectTls({ port: server.securePort, host: "127.0.0.1", ...own });
    socket.write("srvr");
    expect(await readText(socket)).to.contain("Mode: standalone");
  });

  it("name a key store that is too weak for a raised security level", async () => {
    await start(makeCertificate({ issuer: ca }));
    const { privateKey: key } = generateKeyPairSync("rsa", { modulusLength: 1024 });
    const { DEFAULT_CIPHERS } = tls;
    tls.DEFAULT_CIPHERS = "DEFAULT:@SECLEVEL=2";
    try {
      for (const spec of [{ key }, { hash: "sha1" }] as const)
        await rejects(start(makeCertificate({ issuer: ca, ...spec })), /own\.pem.*too weak.*@SECLEVEL=2/s);
    } finally {
      tls.DEFAULT_CIPHERS = DEFAULT_CIPHERS;
    }
  });

  it("do not appear for 1024-bit RSA keys, which are accepted on every Node version", async () => {
    const { privateKey: key } = generateKeyPairSync("rsa", { modulusLength: 1024 });
    const own = makeCertificate({ issuer: ca, key, hosts: ["127.0.0.1"] });
    await start(own);
    const tls = { ca: ca.certPem, cert: own.certPem, key: own.keyPem };
    const zk = await connectClient(`127.0.0.1:${server.securePort}`, { tls });
    await zk.close();
    expect(lines.filter((text) => /weak|refused/.test(text))).to.deep.equal([]);
  });

  it("explain the rejection of a client when two CAs have the same name", async () => {
    const other = makeCertificate({ name: "CA", isCa: true });
    writeFileSync(join(folder, "both.pem"), ca.certPem + other.certPem);
    await start(makeCertificate(), { "ssl.trustStore.location": join(folder, "both.pem") });
    const clients = [ca, other].map((issuer) => makeCertificate({ issuer }));
    // Do not await: the accepted client stays connected until the server stops.
    for (const { keyPem, certPem } of clients) void dial(server.securePort, { key: keyPem, cert: certPem });
    await line(/CERT_SIGNATURE_FAILURE\): ssl\.trustStore has another authority .*authorityKeyIdentifier/);
  });

  it("explain the rejection of a client whose certificate is signed with SHA-1", async () => {
    await start(makeCertificate());
    const weak = makeCertificate({ issuer: ca, hash: "sha1" });
    await dial(server.securePort, { key: weak.keyPem, cert: weak.certPem, ciphers: "DEFAULT:@SECLEVEL=0" });
    await line(/SHA-1; have it signed with SHA-256/);
  });
});
