import { readFileSync } from "node:fs";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { getDefaultTlsSettings } from "../../../../src/server/config/tlsConfig.ts";
import {
  buildProtocolOptions,
  DEFAULT_CIPHERSUITES,
  toOpensslSuites,
} from "../../../../src/server/tls/protocolsAndCiphers.ts";
import { buildSecureContextOptions } from "../../../../src/server/tls/secureContext.ts";
import type { TlsPrefix, TlsSettings } from "../../../../src/server/tls/settings.ts";
import type { TlsServerOptions } from "../../../../src/server/tls/types.ts";
import { createCertificate, type TestCertificate } from "../../../harness/certificates.ts";

const fixturesDir = fileURLToPath(new URL("../../../fixtures/tls/", import.meta.url));

function buildOptions(settings: Partial<TlsSettings>, prefix: TlsPrefix = "ssl."): TlsServerOptions {
  const stores = {
    keyStore: { location: `${fixturesDir}server.pem` },
    trustStore: { location: `${fixturesDir}ca.pem` },
  };
  return buildSecureContextOptions({ ...getDefaultTlsSettings(prefix), ...stores, ...settings }, (path) =>
    readFileSync(path),
  );
}

describe("buildSecureContextOptions", () => {
  it("defaults to TLS 1.2 and 1.3 with client certificates required", () => {
    const { context, clientAuth, warnings } = buildOptions({});
    expect(clientAuth).to.equal("NEED");
    expect(warnings).to.deep.equal([]);
    expect(context).to.include({ minVersion: "TLSv1.2", maxVersion: "TLSv1.3", honorCipherOrder: true });
    expect(context.allowPartialTrustChain).to.equal(false);
    createSecureContext(context);
  });

  it("disables a TLS version that has no configured cipher suite", () => {
    const bothProtocols = { enabledProtocols: "TLSv1.3,TLSv1.2" };
    expect(
      buildOptions({ ...bothProtocols, ciphersuites: "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256" }).context,
    ).to.include({
      minVersion: "TLSv1.2",
      maxVersion: "TLSv1.2",
    });
  });

  it("keeps the configured cipher suites when lowering SECLEVEL for a SHA-1 certificate", () => {
    const ca = createCertificate({ name: "CA", isCa: true });
    const { pem } = createCertificate({ issuer: ca, hash: "sha1" });
    const buildWeakContext = (ciphersuites: string): SecureContextOptions =>
      buildSecureContextOptions(
        { ...getDefaultTlsSettings("ssl."), ciphersuites, keyStore: { location: "own.pem" } },
        () => Buffer.from(pem),
      ).context;
    const tls12Context = buildWeakContext("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256");
    expect(tls12Context).to.include({
      ciphers: "ECDHE-ECDSA-AES128-GCM-SHA256:@SECLEVEL=0",
      maxVersion: "TLSv1.2",
    });
    const tls13Context = buildWeakContext("TLS_AES_256_GCM_SHA384");
    expect(tls13Context).to.include({ minVersion: "TLSv1.3", maxVersion: "TLSv1.3" });
    for (const context of [tls12Context, tls13Context]) createSecureContext(context);
  });

  it("treats a SHA-1 signature as weak on an intermediate CA, but not on a root", () => {
    const isWeak = (issuer: TestCertificate): boolean | undefined =>
      buildSecureContextOptions({ ...getDefaultTlsSettings("ssl."), keyStore: { location: "own.pem" } }, () =>
        Buffer.from(createCertificate({ issuer }).pem + root.certPem),
      ).keys[0].isWeak;
    const root = createCertificate({ name: "root", isCa: true, keyType: "rsa", hash: "sha1" });
    expect(isWeak(root)).to.equal(undefined);
    expect(isWeak(createCertificate({ name: "inter", isCa: true, issuer: root, hash: "sha1" }))).to.equal(
      true,
    );
  });

  it("includes both keys from a store with an RSA key and an EC key", () => {
    const { context } = buildOptions({
      keyStore: { location: `${fixturesDir}two-keys.p12`, password: "changeit" },
    });
    expect(context.key).to.have.length(2);
    createSecureContext(context);
  });

  it("warns if client authentication is enabled without a trust store", () => {
    expect(buildOptions({ trustStore: undefined }).warnings.join()).to.include(
      "ssl.trustStore.location is not set",
    );
    expect(buildOptions({ trustStore: undefined, clientAuth: "none" }).warnings).to.deep.equal([]);
  });

  const protocolCases: [TlsPrefix, Partial<TlsSettings>, string, string, number][] = [
    ["ssl.", {}, "TLSv1.2", "TLSv1.3", 0],
    ["ssl.", { protocol: "TLSv1.3" }, "TLSv1.3", "TLSv1.3", 0],
    ["ssl.", { protocol: "TLSv1.2" }, "TLSv1.2", "TLSv1.2", 0],
    ["ssl.", { enabledProtocols: "TLSv1.2,TLSv1.3" }, "TLSv1.2", "TLSv1.3", 0],
    ["ssl.", { enabledProtocols: "TLSv1.3,TLSv1.1,TLSv1" }, "TLSv1.3", "TLSv1.3", 2],
    ["ssl.", { protocol: "TLSv1.2", enabledProtocols: "TLSv1.3" }, "TLSv1.3", "TLSv1.3", 0],
    ["ssl.quorum.", {}, "TLSv1.2", "TLSv1.3", 0],
    ["ssl.quorum.", { protocol: "TLSv1.3" }, "TLSv1.2", "TLSv1.3", 0],
    ["ssl.quorum.", { protocol: "TLSv1.2" }, "TLSv1.2", "TLSv1.2", 0],
  ];
  for (const [prefix, settings, minVersion, maxVersion, warnings] of protocolCases) {
    it(`enables ${minVersion} through ${maxVersion} for ${prefix}* settings ${JSON.stringify(settings)}`, () => {
      const options = buildProtocolOptions({ ...getDefaultTlsSettings(prefix), ...settings });
      expect(options).to.include({ minVersion, maxVersion });
      expect(options.warnings).to.have.length(warnings);
    });
  }

  const invalidCases: [Partial<TlsSettings>, string][] = [
    [{ keyStore: undefined }, "ssl.keyStore.location is not set"],
    [{ authProvider: "mine" }, "ssl.authProvider=mine"],
    [{ clientAuth: "MAYBE" }, "use NEED, WANT or NONE"],
    [{ protocol: "TLSv9" }, 'unknown protocol "TLSv9"'],
    [{ enabledProtocols: "TLSv1.2, TLSv1.3" }, "without spaces"],
    [{ enabledProtocols: "" }, "ssl.enabledProtocols="],
    [{ enabledProtocols: "TLSv1,SSLv3" }, "all listed protocols are insecure and disabled"],
    [{ ciphersuites: "TLS_RSA_WITH_RC4_128_SHA" }, "TLS_RSA_WITH_RC4_128_SHA is unknown"],
    [{ ciphersuites: "ECDHE-RSA-AES128-SHA" }, "use a JVM cipher suite name"],
    [
      { protocol: "TLSv1.3", ciphersuites: "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256" },
      "none of the cipher suites is compatible",
    ],
    [
      { protocol: "TLSv1.2", ciphersuites: "TLS_AES_256_GCM_SHA384" },
      "none of the cipher suites is compatible",
    ],
  ];
  for (const [settings, text] of invalidCases) {
    it(`rejects ${JSON.stringify(settings)}`, () => expect(() => buildOptions(settings)).to.throw(text));
  }

  it("parses clientAuth case-insensitively and treats an empty value as NEED", () => {
    expect(buildOptions({ authProvider: "x509", clientAuth: "wAnT" }).clientAuth).to.equal("WANT");
    expect(buildOptions({ authProvider: "", clientAuth: "" }).clientAuth).to.equal("NEED");
  });
});

describe("toOpensslSuites", () => {
  /**
   * Returns true if OpenSSL recognizes the cipher. `getCiphers` is unsuitable because it omits ciphers that
   * the host's OpenSSL configuration disables.
   */
  const isKnownCipher = (name: string): boolean => {
    try {
      createSecureContext({ ciphers: name });
      return true;
    } catch {
      return false;
    }
  };

  it("translates the default cipher suites in order of preference", () => {
    const { tls13, tls12 } = toOpensslSuites(DEFAULT_CIPHERSUITES, "x");
    expect(tls12).to.have.length(20);
    expect(tls12.findIndex((name) => !name.startsWith("ECDHE-"))).to.equal(14);
    expect(tls12.slice(0, 5)).to.deep.equal([
      "ECDHE-ECDSA-AES128-GCM-SHA256",
      "ECDHE-RSA-AES128-GCM-SHA256",
      "ECDHE-ECDSA-AES256-GCM-SHA384",
      "ECDHE-RSA-AES256-GCM-SHA384",
      "ECDHE-ECDSA-CHACHA20-POLY1305",
    ]);
    expect(tls13).to.deep.equal([
      "TLS_AES_256_GCM_SHA384",
      "TLS_AES_128_GCM_SHA256",
      "TLS_CHACHA20_POLY1305_SHA256",
    ]);
    for (const name of [...tls13, ...tls12]) expect(isKnownCipher(name), name).to.equal(true);
    for (const name of ["TLS_AES_512_GCM_SHA384", "ECDHE-RSA-AES512-SHA"])
      expect(isKnownCipher(name), name).to.equal(false);
  });

  it("translates each suite to a valid OpenSSL name or rejects it", () => {
    let translatedCount = 0;
    for (const keyExchange of ["ECDHE_ECDSA", "ECDHE_RSA", "DHE_RSA", "RSA", "ECDH_RSA", "DHE_DSS"]) {
      for (const cipher of (
        "AES_128_GCM_SHA256 AES_256_GCM_SHA384 CHACHA20_POLY1305_SHA256 AES_128_CBC_SHA256 AES_256_CBC_SHA384 " +
        "AES_256_CBC_SHA256 AES_128_CBC_SHA AES_256_CBC_SHA 3DES_EDE_CBC_SHA"
      ).split(" ")) {
        const name = `TLS_${keyExchange}_WITH_${cipher}`;
        let opensslName: string;
        try {
          opensslName = toOpensslSuites([name], "x").tls12[0];
        } catch (error) {
          expect(String(error)).to.include("cipher suite TLS_");
          continue;
        }
        expect(isKnownCipher(opensslName), name).to.equal(true);
        translatedCount++;
      }
    }
    expect(translatedCount).to.equal(27);
  });

  it("ignores the signaling cipher suite value (SCSV)", () => {
    expect(toOpensslSuites(["TLS_EMPTY_RENEGOTIATION_INFO_SCSV"], "x")).to.deep.equal({
      tls13: [],
      tls12: [],
    });
  });
});
