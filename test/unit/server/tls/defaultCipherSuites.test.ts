import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { connect, createServer, type SecureVersion, type Server } from "node:tls";
import { expect } from "chai";
import { getDefaultTlsSettings } from "../../../../src/server/config/tlsConfig.ts";
import { toOpensslSuites } from "../../../../src/server/tls/protocolsAndCiphers.ts";
import { applyKeys, buildSecureContextOptions } from "../../../../src/server/tls/secureContext.ts";
import { createCertificate } from "../../../harness/certificates.ts";

const gcmSuites = [
  "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
  "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
  "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
  "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
];
const cbcSuites = [
  "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
  "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
  "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
  "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
];
const tls13Suites = ["TLS_AES_256_GCM_SHA384", "TLS_AES_128_GCM_SHA256"];

describe("the default TLS configuration", () => {
  const clientCases: [string, readonly SecureVersion[], readonly string[]][] = [
    ["a 3.5 to 3.8 client on Java 8, which prefers CBC", ["TLSv1.2"], [...cbcSuites, ...gcmSuites]],
    ["a 3.5 to 3.8 client on Java 11 to 21, which prefers GCM", ["TLSv1.2"], [...gcmSuites, ...cbcSuites]],
    ["a 3.9.0 to 3.9.5 client", ["TLSv1.3"], [...gcmSuites, ...cbcSuites, ...tls13Suites]],
    ["a 3.9.6 client in fips-mode", ["TLSv1.2"], [...tls13Suites, ...gcmSuites, ...cbcSuites]],
    [
      "a 3.9.6 client without fips-mode",
      ["TLSv1.2", "TLSv1.3"],
      [...tls13Suites, ...gcmSuites, ...cbcSuites],
    ],
    ["a client without elliptic curves", ["TLSv1.2"], ["TLS_RSA_WITH_AES_128_CBC_SHA"]],
    ["a client that supports only ChaCha20", ["TLSv1.2"], ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"]],
  ];
  const serverCert = createCertificate({ keyType: "rsa" });
  let server: Server;

  before(async () => {
    const settings = {
      ...getDefaultTlsSettings("ssl."),
      keyStore: { location: "own.pem" },
      clientAuth: "none",
    };
    const options = buildSecureContextOptions(settings, () => Buffer.from(serverCert.pem));
    server = createServer(applyKeys(options, options.keys), (socket) => socket.end());
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
  });
  after(() => server.close());

  for (const [name, versions, suites] of clientCases) {
    it(`accepts ${name}`, async () => {
      const { tls13: tls13Ciphers, tls12: tls12Ciphers } = toOpensslSuites(suites, "x");
      const socket = connect({
        port: (server.address() as AddressInfo).port,
        host: "127.0.0.1",
        rejectUnauthorized: false,
        minVersion: versions[0],
        maxVersion: versions.at(-1),
        ciphers: [...tls13Ciphers, ...tls12Ciphers].join(":"),
      });
      await once(socket, "secureConnect");
      expect(socket.getProtocol()).to.equal(versions.at(-1));
      socket.destroy();
    });
  }
});
