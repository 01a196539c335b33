import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { connect, createServer, type SecureVersion, type Server } from "node:tls";
import { expect } from "chai";
import { toOpensslSuites } from "../../../../src/server/tls/cipherSuites.ts";
import { buildSecureContextOptions, contextWith } from "../../../../src/server/tls/secureContext.ts";
import { defaultTlsSettings } from "../../../../src/server/tls/tlsDefaults.ts";
import { makeCertificate } from "../../../support/certificates.ts";

const gcm = [
  "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
  "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
  "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
  "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
];
const cbc = [
  "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
  "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
  "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
  "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
];
const tls13 = ["TLS_AES_256_GCM_SHA384", "TLS_AES_128_GCM_SHA256"];

describe("the default protocols and cipher suites", () => {
  const clients: [string, readonly SecureVersion[], readonly string[]][] = [
    ["3.5 to 3.8 on Java 8, CBC first", ["TLSv1.2"], [...cbc, ...gcm]],
    ["3.5 to 3.8 on Java 11 to 21, GCM first", ["TLSv1.2"], [...gcm, ...cbc]],
    ["3.9 up to 3.9.5", ["TLSv1.3"], [...gcm, ...cbc, ...tls13]],
    ["3.9.6 in fips-mode", ["TLSv1.2"], [...tls13, ...gcm, ...cbc]],
    ["3.9.6 without it", ["TLSv1.2", "TLSv1.3"], [...tls13, ...gcm, ...cbc]],
    ["a client without elliptic curves", ["TLSv1.2"], ["TLS_RSA_WITH_AES_128_CBC_SHA"]],
    ["a client with ChaCha20 alone", ["TLSv1.2"], ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"]],
  ];
  const own = makeCertificate({ kind: "rsa" });
  let server: Server;

  before(async () => {
    const settings = {
      ...defaultTlsSettings("ssl."),
      keyStore: { location: "own.pem" },
      clientAuth: "none",
    };
    const options = buildSecureContextOptions(settings, () => Buffer.from(own.pem));
    server = createServer(contextWith(options, options.keys), (socket) => socket.end());
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
  });
  after(() => server.close());

  for (const [name, versions, suites] of clients) {
    it(`work with ${name}`, async () => {
      const { tls13: newer, tls12: older } = toOpensslSuites(suites, "x");
      const socket = connect({
        port: (server.address() as AddressInfo).port,
        host: "127.0.0.1",
        rejectUnauthorized: false,
        minVersion: versions[0],
        maxVersion: versions.at(-1),
        ciphers: [...newer, ...older].join(":"),
      });
      await once(socket, "secureConnect");
      expect(socket.getProtocol()).to.equal(versions.at(-1));
      socket.destroy();
    });
  }
});
