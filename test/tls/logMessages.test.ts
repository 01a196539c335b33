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
import { createCertificate, type TestCertificate } from "../harness/certificates.ts";
import { createRecordingLogger } from "../harness/recordingLogger.ts";

/**
 * Tests the log messages that help diagnose TLS failures: which side rejected the connection, why, and which
 * setting fixes it.
 */
describe("TLS log messages", () => {
  const ca = createCertificate({ name: "CA", isCa: true });
  const clientCert = createCertificate({ name: "client", issuer: ca });
  let tempDir: string;
  let server: StartedServer;
  let onLine: () => void = () => undefined;
  const logLines: string[] = [];

  before(() => {
    tempDir = mkdtempSync(join(tmpdir(), "zabra-tls-lines-"));
    writeFileSync(join(tempDir, "ca.pem"), ca.certPem);
  });
  after(() => rmSync(tempDir, { recursive: true }));
  afterEach(() => server.stop());

  async function startTlsServer(
    serverCert: TestCertificate,
    config: Record<string, string> = {},
  ): Promise<void> {
    logLines.splice(0);
    writeFileSync(join(tempDir, "own.pem"), serverCert.pem);
    const baseLog = createRecordingLogger(logLines);
    const recordLine = (fields: unknown, message?: unknown): void => {
      logLines.push(String(message ?? fields));
      onLine();
    };
    server = await startServer({
      log: { ...baseLog, warn: recordLine, error: recordLine },
      config: {
        secureClientPort: 0,
        "ssl.keyStore.location": join(tempDir, "own.pem"),
        "ssl.trustStore.location": join(tempDir, "ca.pem"),
        ...config,
      },
    });
  }

  async function waitForLine(pattern: RegExp): Promise<string> {
    for (;;) {
      const match = logLines.find((text) => pattern.test(text));
      if (match !== undefined) return match;
      await new Promise<void>((resolve) => (onLine = resolve));
    }
  }

  /** Opens a TLS connection to a port and waits for it to close. */
  async function dial(port: number, options: ConnectionOptions = {}): Promise<void> {
    const credentials = { key: clientCert.keyPem, cert: clientCert.certPem };
    const socket = connectTls({
      port,
      host: "127.0.0.1",
      rejectUnauthorized: false,
      ...credentials,
      ...options,
    });
    socket.on("error", () => undefined).resume();
    await new Promise((resolve) => socket.on("close", resolve));
  }

  async function sendPlaintext(port: number, text: string): Promise<void> {
    const socket = connect(port, "127.0.0.1");
    socket.on("error", () => undefined).resume();
    socket.write(text);
    await once(socket, "close");
  }

  it("name the setting that fixes a rejected handshake", async () => {
    await startTlsServer(createCertificate());
    const rejectionPrefix = "rejected TLS connection from 127.0.0.1: ";
    const cases: [ConnectionOptions, RegExp][] = [
      [
        { key: undefined, cert: undefined },
        /the client did not present a certificate .*ssl\.clientAuth=want, which admits any client/,
      ],
      [
        { maxVersion: "TLSv1.1", minVersion: "TLSv1", ciphers: "DEFAULT:@SECLEVEL=0" },
        /ssl\.enabledProtocols/,
      ],
      [{ maxVersion: "TLSv1.2", ciphers: "AES128-SHA" }, /no shared cipher.*ssl\.ciphersuites/],
    ];
    for (const [options, pattern] of cases) {
      await dial(server.securePort, options);
      expect(await waitForLine(pattern)).to.include(rejectionPrefix);
    }
    const untrustedCert = createCertificate();
    await dial(server.securePort, { key: untrustedCert.keyPem, cert: untrustedCert.certPem });
    await waitForLine(
      /its certificate is not trusted \(DEPTH_ZERO_SELF_SIGNED_CERT\): ssl\.trustStore does not contain/,
    );
    const expiredCert = createCertificate({ issuer: ca, notAfter: "2021" });
    await dial(server.securePort, { key: expiredCert.keyPem, cert: expiredCert.certPem });
    await waitForLine(/its certificate is not trusted \(CERT_HAS_EXPIRED\): renew the client's certificate/);
  });

  const alertCases: [number, RegExp][] = [
    [
      46,
      /the client rejected this server's certificate \(certificate unknown\): its trust store does not contain .*ssl\.keyStore/,
    ],
    [
      45,
      /the client rejected this server's certificate \(certificate expired\): renew the certificate in ssl\.keyStore/,
    ],
    [
      44,
      /\(certificate revoked\): the CA has revoked the certificate; add a new certificate to ssl\.keyStore$/,
    ],
    [48, /\(unknown ca\): its trust store does not contain the issuer of the certificate in ssl\.keyStore/],
    [70, /the client rejected the TLS versions .*ssl\.enabledProtocols/],
  ];
  for (const [code, pattern] of alertCases) {
    it(`explain TLS alert ${code} from a client`, async () => {
      await startTlsServer(createCertificate());
      const rawSocket = connect(server.securePort, "127.0.0.1");
      rawSocket.on("error", () => undefined);
      // Send a real ClientHello, then write the alert manually, because Node would not send one.
      const write = (chunk: Buffer, _: unknown, done: () => void): void => void rawSocket.write(chunk, done);
      const tlsSocket = connectTls({
        socket: new Duplex({ read: () => undefined, write }),
        maxVersion: "TLSv1.2",
      });
      tlsSocket.on("error", () => undefined);
      rawSocket.once("data", () => rawSocket.write(Buffer.of(0x15, 3, 3, 0, 2, 2, code)));
      await waitForLine(pattern);
      tlsSocket.destroy();
      rawSocket.destroy();
    });
  }

  it("report a client that uses the wrong protocol for a port", async () => {
    await startTlsServer(createCertificate());
    await dial(server.port);
    await waitForLine(/received a TLS handshake on the plaintext client port; .*secureClientPort/);
    await sendPlaintext(server.securePort, "srvr\n");
    await waitForLine(/the client is not using TLS .*zookeeper\.client\.secure=true/);
    await server.stop();
    await startTlsServer(createCertificate());
    await sendPlaintext(server.port, "GET / HTTP/1.1\r\n\r\n");
    await waitForLine(/received an HTTP request on the client port, which does not serve HTTP/);
    expect(logLines.join()).to.not.include("jute.maxbuffer");
  });

  it("advise disabling the PROXY protocol if a PROXY header is received", async () => {
    for (const header of ["PROXY TCP4 192.0.2.1 192.0.2.2 56324 2181\r\n", "\r\n\r\n\0\r\nQUIT\n!\u0011"]) {
      await startTlsServer(createCertificate());
      await sendPlaintext(server.port, header);
      await waitForLine(/PROXY protocol header, .*; remove send-proxy/);
      await sendPlaintext(server.securePort, header);
      await waitForLine(/is not using TLS .*; a proxy .* must not use the PROXY protocol/);
      await server.stop();
    }
  });

  it("are rate-limited when a client keeps retrying", async () => {
    await startTlsServer(createCertificate());
    for (let attempt = 0; attempt < 5; attempt++) {
      await dial(server.port);
      await sendPlaintext(server.securePort, "srvr\n");
    }
    expect(logLines.filter((text) => /received a TLS handshake|is not using TLS/.test(text))).to.have.length(
      2,
    );
  });

  it("report an expired server certificate", async () => {
    await startTlsServer(createCertificate({ notAfter: "2021" }));
    await waitForLine(/ssl\.keyStore\.location=.*own\.pem: key "key": the certificate expired on 2021-01-01/);
  });

  it("suggest client.certReload when a key store file changes", async () => {
    await startTlsServer(createCertificate());
    writeFileSync(join(tempDir, "own.pem"), createCertificate().pem);
    await waitForLine(/ssl\.keyStore or trustStore files have changed, .*client\.certReload=true/);
  });

  it("warn about a server certificate that has a SHA-1 signature", async () => {
    await startTlsServer(createCertificate({ issuer: ca, hash: "sha1" }));
    await waitForLine(/the certificate is too weak .*; using it anyway.*SHA-256/);
    const weakCert = createCertificate({ issuer: ca, hash: "sha1" });
    const options = { key: weakCert.keyPem, cert: weakCert.certPem, ciphers: "DEFAULT:@SECLEVEL=0" };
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

  it("explain the rejection of a 512-bit client key even if SHA-1 is allowed", async () => {
    await startTlsServer(createCertificate({ issuer: ca, hash: "sha1" }));
    const { privateKey: key } = generateKeyPairSync("rsa", { modulusLength: 512 });
    const weakCert = createCertificate({ issuer: ca, key });
    const options = { key: weakCert.keyPem, cert: weakCert.certPem, ciphers: "DEFAULT:@SECLEVEL=0" };
    await dial(server.securePort, { ...options, maxVersion: "TLSv1.2" });
    await waitForLine(/contains a key shorter than 1024 bits/);
  });

  describe("for a CA whose key is too short", () => {
    const ciphers = "DEFAULT:@SECLEVEL=0";
    const createWeakCa = (key: KeyObject): TestCertificate =>
      createCertificate({ name: "weak CA", isCa: true, issuer: ca, key });
    const rsaCa = createWeakCa(generateKeyPairSync("rsa", { modulusLength: 512 }).privateKey);
    const ecCa = createWeakCa(generateKeyPairSync("ec", { namedCurve: "secp112r1" }).privateKey);
    const unrelatedCerts = Array.from({ length: 10 }, () => createCertificate().certPem).join("");
    const cases = [
      ["is sent after ten unrelated certificates", rsaCa, unrelatedCerts + rsaCa.certPem, ca],
      ["uses a small elliptic curve", ecCa, ecCa.certPem, ca],
      ["is only in the trust store", rsaCa, "", rsaCa],
    ] as const;

    for (const [description, issuer, sentChain, trustedCa] of cases)
      it(`explain the rejection if the CA ${description}`, async () => {
        const trustStorePath = join(tempDir, "trusted.pem");
        writeFileSync(trustStorePath, trustedCa.certPem);
        await startTlsServer(createCertificate({ issuer: ca, hash: "sha1" }), {
          "ssl.trustStore.location": trustStorePath,
        });
        const { keyPem: key, certPem } = createCertificate({ issuer });
        await dial(server.securePort, { key, cert: certPem + sentChain, ciphers, maxVersion: "TLSv1.2" });
        await waitForLine(/contains a key shorter than 1024 bits/);
      });

    it("are not emitted if the client sends a weak CA that is outside its chain", async () => {
      await startTlsServer(createCertificate({ issuer: ca }));
      const credentials = { key: clientCert.keyPem, cert: clientCert.certPem + rsaCa.certPem, ciphers };
      const socket = connectTls({
        port: server.securePort,
        host: "127.0.0.1",
        rejectUnauthorized: false,
        ...credentials,
      });
      socket.write("srvr");
      expect(await readText(socket)).to.contain("Mode: standalone");
    });
  });

  it("are not logged for an unused trust store entry with an unknown key type", async () => {
    const der = Buffer.from(createCertificate({ name: "other CA", isCa: true }).x509.raw);
    // Make the key type unknown by changing the last arc of the id-ecPublicKey OID.
    der[der.indexOf("2a8648ce3d0201", "hex") + 6] = 0x7f;
    const trustStorePath = join(tempDir, "trusted.pem");
    writeFileSync(trustStorePath, new X509Certificate(der).toString() + ca.certPem);
    await startTlsServer(createCertificate({ issuer: ca }), { "ssl.trustStore.location": trustStorePath });
    const credentials = { key: clientCert.keyPem, cert: clientCert.certPem, rejectUnauthorized: false };
    const socket = connectTls({ port: server.securePort, host: "127.0.0.1", ...credentials });
    socket.write("srvr");
    expect(await readText(socket)).to.contain("Mode: standalone");
  });

  it("identify the key store that is too weak for OpenSSL security level 2", async () => {
    await startTlsServer(createCertificate({ issuer: ca }));
    const { privateKey: key } = generateKeyPairSync("rsa", { modulusLength: 1024 });
    const { DEFAULT_CIPHERS } = tls;
    tls.DEFAULT_CIPHERS = "DEFAULT:@SECLEVEL=2";
    try {
      for (const spec of [{ key }, { hash: "sha1" }] as const)
        await rejects(
          startTlsServer(createCertificate({ issuer: ca, ...spec })),
          /own\.pem.*too weak.*@SECLEVEL=2/s,
        );
    } finally {
      tls.DEFAULT_CIPHERS = DEFAULT_CIPHERS;
    }
  });

  it("do not warn about 1024-bit RSA keys", async () => {
    const { privateKey: key } = generateKeyPairSync("rsa", { modulusLength: 1024 });
    const certificate = createCertificate({ issuer: ca, key, hosts: ["127.0.0.1"] });
    await startTlsServer(certificate);
    const tls = { ca: ca.certPem, cert: certificate.certPem, key: certificate.keyPem };
    const zk = await connectClient(`127.0.0.1:${server.securePort}`, { tls });
    await zk.close();
    expect(logLines.filter((text) => /weak|insecure|refused|rejected/.test(text))).to.deep.equal([]);
  });

  it("explain the rejection of a client when two CAs have the same name", async () => {
    const otherCa = createCertificate({ name: "CA", isCa: true });
    writeFileSync(join(tempDir, "both.pem"), ca.certPem + otherCa.certPem);
    await startTlsServer(createCertificate(), { "ssl.trustStore.location": join(tempDir, "both.pem") });
    const clientCerts = [ca, otherCa].map((issuer) => createCertificate({ issuer }));
    // Do not await dial(), because the one client that is accepted stays connected until the server stops.
    for (const { keyPem, certPem } of clientCerts)
      void dial(server.securePort, { key: keyPem, cert: certPem });
    await waitForLine(
      /CERT_SIGNATURE_FAILURE\): ssl\.trustStore contains a different CA .*authorityKeyIdentifier/,
    );
  });

  it("explain the rejection of a client whose certificate is signed with SHA-1", async () => {
    await startTlsServer(createCertificate());
    const weakCert = createCertificate({ issuer: ca, hash: "sha1" });
    await dial(server.securePort, {
      key: weakCert.keyPem,
      cert: weakCert.certPem,
      ciphers: "DEFAULT:@SECLEVEL=0",
    });
    await waitForLine(/SHA-1 signature; reissue it with SHA-256/);
  });
});
