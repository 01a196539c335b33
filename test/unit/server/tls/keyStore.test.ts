import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { loadKeyStore, loadTrustStore, readPassword } from "../../../../src/server/tls/keyStore.ts";
import type { StoreSettings } from "../../../../src/server/tls/settings.ts";
import { ZabraError, type ZabraErrorCode } from "../../../../src/util/zabraError.ts";

const fixturesDir = fileURLToPath(new URL("../../../fixtures/tls/", import.meta.url));
const readFile = (path: string): Uint8Array => readFileSync(path);

function createStoreSettings(file: string, overrides: Partial<StoreSettings> = {}): StoreSettings {
  return { location: fixturesDir + file, password: "changeit", ...overrides };
}

function getSubjects(pem: string): string[] {
  return (pem.match(/-----BEGIN[^]+?END CERTIFICATE-----/g) ?? []).map(
    (certPem) => /CN=(.*)/.exec(new X509Certificate(certPem).subject)?.[1] ?? "",
  );
}

function captureError(run: () => unknown): { code: ZabraErrorCode; message: string } {
  try {
    run();
  } catch (error) {
    if (error instanceof ZabraError) return { code: error.code, message: error.message };
    throw error;
  }
  throw new Error("expected a ZabraError, but nothing was thrown");
}

describe("loadKeyStore", () => {
  const serverChain = ["localhost", "Test Intermediate", "Test CA"];
  const cases: [string, string[], Partial<StoreSettings>?][] = [
    ["server.pem", serverChain.slice(0, 2), { password: "" }],
    ["server.pem", serverChain.slice(0, 2), { password: "not needed" }],
    ["server-encrypted.pem", serverChain.slice(0, 2)],
    ["server-encrypted-3des.pem", serverChain.slice(0, 1)],
    ["server-sec1.pem", serverChain.slice(0, 1)],
    ["rsa-pkcs1.pem", ["rsa"]],
    ["server.p12", serverChain],
    ["server.p12", serverChain, { type: "pkcs12" }],
    ["server.p12", serverChain, { type: "JKS" }],
    ["server-legacy.p12", serverChain],
    ["server-openssl.p12", serverChain],
    ["server-openssl-empty.p12", serverChain, { password: undefined }],
    ["server-bouncycastle.p12", serverChain],
    ["server-nss.p12", serverChain],
    ["server-pbmac1.p12", serverChain.slice(0, 2), { password: "pässwörd" }],
    ["server-sha512-256.p12", serverChain.slice(0, 2)],
    ["server.jks", serverChain],
    ["server.jks", serverChain, { password: "wrong", passwordPath: `${fixturesDir}password.txt` }],
    ["server-unicode.jks", serverChain, { password: "pässwörd" }],
    ["server-pkcs12.jks", serverChain],
  ];
  for (const [file, chain, overrides] of cases) {
    it(`reads ${file} with the settings ${JSON.stringify(overrides ?? {})}`.replace(fixturesDir, ""), () => {
      const [entry, ...otherEntries] = loadKeyStore(
        createStoreSettings(file, overrides),
        readFile,
        "ssl.keyStore",
      );
      expect(otherEntries).to.deep.equal([]);
      expect(getSubjects(entry.cert)).to.deep.equal(chain);
      expect(new X509Certificate(entry.cert).checkPrivateKey(createPrivateKey(entry.key))).to.equal(true);
    });
  }

  it("returns one entry per key type", () => {
    const entries = loadKeyStore(createStoreSettings("two-keys.p12"), readFile, "ssl.keyStore");
    expect(entries.map((entry) => getSubjects(entry.cert)[0]).sort()).to.deep.equal(["localhost", "rsa"]);
  });

  const errorCases: [string, Partial<StoreSettings>, ZabraErrorCode, string][] = [
    ["server.jks", { password: "s3cr3t" }, "ERR_TLS_PASSWORD", "password is incorrect"],
    ["server.p12", { password: "s3cr3t" }, "ERR_TLS_PASSWORD", "password is incorrect"],
    ["server.p12", { password: "" }, "ERR_TLS_PASSWORD", "password is incorrect"],
    ["server-pbmac1.p12", {}, "ERR_TLS_PASSWORD", "MAC mismatch"],
    ["server-legacy.p12", { password: "s3cr3t" }, "ERR_TLS_PASSWORD", "password is incorrect"],
    ["server-encrypted.pem", { password: "s3cr3t" }, "ERR_TLS_PASSWORD", "cannot decrypt the private key"],
    ["server-encrypted.pem", { password: "" }, "ERR_TLS_PASSWORD", "no password is set"],
    ["server-keypass.jks", {}, "ERR_TLS_PASSWORD", "differs from the store password"],
    ["server.pem", { type: "JKS" }, "ERR_TLS_STORE", "set ssl.keyStore.type=PEM"],
    ["server.p12", { type: "PEM" }, "ERR_TLS_STORE", "set ssl.keyStore.type=PKCS12"],
    ["server.p12", { type: "ZIP" }, "ERR_TLS_SETTING", "use JKS, PEM or PKCS12"],
    ["server.jceks", { type: "JKS" }, "ERR_TLS_STORE", "JCEKS"],
    ["server.jceks", {}, "ERR_TLS_SETTING", "set ssl.keyStore.type"],
    ["store.bcfks", {}, "ERR_TLS_STORE", "BCFKS"],
    ["absent.pem", {}, "ERR_TLS_FILE", "ENOENT"],
    ["server.jks", { passwordPath: `${fixturesDir}absent.txt` }, "ERR_TLS_FILE", "passwordPath"],
    ["trust.jks", {}, "ERR_TLS_STORE", "no private key"],
    ["trust.p12", {}, "ERR_TLS_STORE", "no private key"],
    ["ca.pem", {}, "ERR_TLS_STORE", "no private key"],
    ["mismatch.pem", {}, "ERR_TLS_STORE", "does not match its certificate"],
    ["password.txt", { type: "PKCS12" }, "ERR_TLS_STORE", "is not a PKCS12 store"],
  ];
  for (const [file, overrides, code, text] of errorCases) {
    it(`rejects ${file} with the settings ${JSON.stringify(overrides)}`.replace(fixturesDir, ""), () => {
      const error = captureError(() =>
        loadKeyStore(createStoreSettings(file, overrides), readFile, "ssl.keyStore"),
      );
      expect(error.code).to.equal(code);
      expect(error.message)
        .to.include(text)
        .and.include("ssl.keyStore")
        .and.include(overrides.passwordPath ?? file);
      expect(error.message).not.to.match(/s3cr3t|changeit|another-password/);
    });
  }

  it("throws only ZabraError for a truncated or corrupt store", () => {
    for (const file of ["server.jks", "trust-plain.p12", "server-openssl.p12", "server.pem"]) {
      const bytes = readFileSync(fixturesDir + file);
      for (let offset = 0; offset < bytes.length; offset += file === "trust-plain.p12" ? 1 : 37) {
        for (const corruptBytes of [bytes.subarray(0, offset), Buffer.from(bytes)]) {
          if (corruptBytes.length === bytes.length) corruptBytes[offset] ^= 0x41;
          const read = (): Uint8Array => corruptBytes;
          try {
            loadKeyStore(createStoreSettings(file), read, "ssl.keyStore");
          } catch (error) {
            expect(error, `${file} at offset ${offset}`).to.be.instanceOf(ZabraError);
          }
        }
      }
    }
  }).timeout(60_000);
});

describe("loadTrustStore", () => {
  const cases: [string, string[], Partial<StoreSettings>?][] = [
    ["ca.pem", ["Test CA"]],
    ["server.pem", ["localhost", "Test Intermediate"]],
    ["trust.p12", ["Test CA"]],
    ["trust-legacy.p12", ["Test CA"]],
    ["trust-plain.p12", ["Test CA"]],
    ["trust-bouncycastle.p12", ["Test CA"]],
    ["trust-pkcs12.jks", ["Test CA"]],
    ["trust.jks", ["Test CA", "Test Intermediate"]],
  ];
  for (const [file, expectedSubjects, overrides] of cases) {
    it(`reads ${file}`, () => {
      const certs = loadTrustStore(createStoreSettings(file, overrides), readFile, "ssl.trustStore");
      expect(certs.flatMap(getSubjects).sort()).to.deep.equal([...expectedSubjects].sort());
    });
  }

  for (const file of ["server.p12", "server.jks", "trust-openssl.p12"]) {
    it(`finds no trusted certificate in ${file}, matching Java`, () => {
      const error = captureError(() => loadTrustStore(createStoreSettings(file), readFile, "ssl.trustStore"));
      expect(error.code).to.equal("ERR_TLS_STORE");
      expect(error.message).to.include("no trusted certificate");
    });
  }
});

describe("readPassword", () => {
  it("strips only one trailing newline", () => {
    const read = (text: string) => (): Uint8Array => Buffer.from(text);
    const settings = { location: "x", passwordPath: "p" };
    expect(readPassword(settings, read(" a \n\n"), "ssl.keyStore")).to.equal(" a \n");
    expect(readPassword(settings, read("ä"), "ssl.keyStore")).to.equal("ä");
    expect(readPassword({ location: "x", password: "b" }, read("a"), "ssl.keyStore")).to.equal("b");
  });
});
