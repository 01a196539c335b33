import { generateKeyPairSync } from "node:crypto";
import { expect } from "chai";
import { loadKeyStore, loadTrustStore } from "../../../../src/server/tls/keyStore.ts";
import { createCertificate } from "../../../harness/certificates.ts";

describe("PEM store loading", () => {
  const rootCa = createCertificate({ name: "root", isCa: true });
  const intermediateCa = createCertificate({ name: "above", issuer: rootCa, isCa: true });
  const leafCert = createCertificate({ name: "own", issuer: intermediateCa });
  const otherCert = createCertificate({ name: "other", issuer: intermediateCa });
  const settings = { location: "store.pem" };

  function loadChainNames(text: string | Buffer): string[] {
    const keys = loadKeyStore(settings, () => Buffer.from(text), "ssl.keyStore");
    return keys.map(({ chain }) => chain.map(({ subject }) => subject.slice(3)).join(" < "));
  }

  const variants: Record<string, string | Buffer> = {
    "by a Unix editor": leafCert.pem,
    "with a UTF-8 BOM and CRLF line endings": `\ufeff${leafCert.pem.replaceAll("\n", "\r\n")}`,
    "in UTF-16LE": Buffer.from(`\ufeff${leafCert.pem}`, "utf16le"),
    "in UTF-16BE": Buffer.from(`\ufeff${leafCert.pem}`, "utf16le").swap16(),
    "with text and blank lines around the blocks": `\n\nBag Attributes\n  friendlyName: ö\n\n${leafCert.pem.replaceAll("-----\n-----", "-----\n\nsubject=/CN=x - y\n\n-----")}\n\n`,
    "with whitespace around each line": leafCert.pem.replaceAll("\n", "  \n   "),
    "with literal \\n sequences as line endings": leafCert.pem.replaceAll("\n", "\\n"),
    "with the issuer certificate before the leaf":
      leafCert.keyPem + intermediateCa.certPem + leafCert.certPem,
    "with the private key after the certificates":
      leafCert.certPem + intermediateCa.certPem + leafCert.keyPem,
  };
  for (const [variant, text] of Object.entries(variants))
    it(`reads a PEM file saved ${variant}`, () =>
      expect(loadChainNames(text)).to.deep.equal(["own < above"]));

  const loadSentChains = (text: string): string[] =>
    loadKeyStore(settings, () => Buffer.from(text), "ssl.keyStore").map(({ cert }) => cert);
  const copySpec = { name: intermediateCa.name, key: intermediateCa.key, isCa: true };

  it("sends the current issuer until a future certificate of the issuer takes over", () => {
    const [current, future] = [{ notAfter: "2101" }, { notBefore: "2100" }].map(
      (validity) => createCertificate({ ...copySpec, issuer: rootCa, ...validity }).certPem,
    );
    const { keyPem, certPem } = leafCert;
    expect(loadSentChains(keyPem + certPem + future + current)).to.deep.equal([
      certPem + current,
      certPem + future,
    ]);
  });

  const otherRoot = createCertificate({ name: "other root", isCa: true });

  for (const hash of ["sha256", "sha1"] as const)
    it(`keeps a ${hash} issuer before a cross-certificate that expires later`, () => {
      const [expired, first, second] = [
        { issuer: otherRoot, notAfter: "2021" },
        { issuer: rootCa, notAfter: "2100", hash },
        { issuer: otherRoot },
      ].map((spec) => createCertificate({ ...copySpec, ...spec }).certPem);
      const { keyPem, certPem } = leafCert;
      expect(loadSentChains(keyPem + certPem + expired + first + second)[0]).to.equal(
        certPem + first + second,
      );
    });

  it("skips a cross-certificate that leads to an expired root", () => {
    const expiredRoot = createCertificate({ name: "expired", isCa: true, notAfter: "2021" });
    const cross = createCertificate({ ...copySpec, issuer: expiredRoot });
    const store = [leafCert, cross, expiredRoot, intermediateCa, rootCa]
      .map(({ certPem }) => certPem)
      .join("");
    expect(loadChainNames(leafCert.keyPem + store)).to.deep.equal(["own < above < root"]);
  });

  it("skips a SHA-1 certificate that a root or a reissued certificate replaces", () => {
    const weakIssuer = createCertificate({ ...copySpec, issuer: rootCa, hash: "sha1", notAfter: "2130" });
    const weakRoot = createCertificate({
      name: rootCa.name,
      key: rootCa.key,
      isCa: true,
      issuer: otherRoot,
      hash: "sha1",
    });
    const sent = leafCert.certPem + intermediateCa.certPem + rootCa.certPem;
    expect(loadSentChains(leafCert.keyPem + weakIssuer.certPem + weakRoot.certPem + sent)[0]).to.equal(sent);
  });

  it("sends a renewed issuer instead of its predecessor", () => {
    const { certPem } = createCertificate({ ...copySpec, issuer: rootCa, notAfter: "2130" });
    expect(loadSentChains(leafCert.pem + certPem)).to.deep.equal([leafCert.certPem + certPem]);
  });

  it("keeps a cross-certificate before a self-signed issuer with the same names", () => {
    const oldRoot = createCertificate({ name: copySpec.name, isCa: true });
    const [cross, selfSigned] = [{ issuer: oldRoot }, { notAfter: "2130" }].map(
      (spec) => createCertificate({ ...copySpec, ...spec }).certPem,
    );
    const { keyPem, certPem } = leafCert;
    expect(loadSentChains(keyPem + certPem + cross + selfSigned)).to.deep.equal([certPem + cross]);
  });

  for (const [description, spec] of [
    ["has expired", { notAfter: "2021" }],
    ["has a SHA-1 signature", { hash: "sha1" }],
    ["has a short key", { key: generateKeyPairSync("rsa", { modulusLength: 1024 }).privateKey }],
  ] as const)
    it(`ends the chain at the root, and omits a bridge CA that ${description}`, () => {
      const bridge = createCertificate({ name: "bridge", isCa: true, issuer: otherRoot, ...spec });
      const cross = createCertificate({ name: rootCa.name, key: rootCa.key, isCa: true, issuer: bridge });
      const sent = [leafCert, intermediateCa, rootCa, cross].map(({ certPem }) => certPem).join("");
      const store = leafCert.keyPem + sent + bridge.certPem + otherRoot.certPem;
      expect(loadChainNames(store)).to.deep.equal(["own < above < root"]);
      expect(loadSentChains(store)).to.deep.equal([sent]);
    });

  it("ignores certificates that are not in the chain", () =>
    expect(loadChainNames(leafCert.keyPem + otherCert.certPem + leafCert.certPem)).to.deep.equal(["own"]));

  it("builds a separate chain for each leaf certificate", () => {
    expect(loadChainNames(leafCert.pem + otherCert.pem)).to.deep.equal(["own < above", "other < above"]);
    const reissuedCert = createCertificate({ name: "again", key: leafCert.key, issuer: intermediateCa });
    expect(loadChainNames(leafCert.pem + reissuedCert.certPem)).to.deep.equal([
      "own < above",
      "again < above",
    ]);
  });

  it("ignores keys without a certificate", () =>
    expect(loadChainNames(createCertificate().keyPem + leafCert.pem)).to.deep.equal(["own < above"]));

  it("skips a key that the password cannot decrypt", () => {
    const encryptKey = (passphrase: string): string =>
      String(leafCert.key.export({ format: "pem", type: "pkcs8", cipher: "aes-128-cbc", passphrase }));
    const text = encryptKey("another") + encryptKey("s3cret") + leafCert.certPem;
    const reasons: string[] = [];
    const storeSettings = { ...settings, password: "s3cret" };
    const keys = loadKeyStore(
      storeSettings,
      () => Buffer.from(text),
      "ssl.keyStore",
      ({ text: reason }) => reasons.push(reason),
    );
    expect(keys.map(({ label }) => label)).to.deep.equal(['ssl.keyStore.location=store.pem: key "key 2"']);
    expect(reasons.join()).to.match(
      /^ssl\.keyStore\.location=store\.pem: skipping a key: cannot decrypt the private key with the configured password/,
    );
  });

  it("picks the CA that signed the certificate if two CAs have the same subject", () => {
    const sameSubjectCa = createCertificate({ name: "above", issuer: rootCa, isCa: true, notAfter: "2130" });
    const [key] = loadKeyStore(
      settings,
      () => Buffer.from(leafCert.pem + sameSubjectCa.certPem),
      "ssl.keyStore",
    );
    expect(key.chain[1].fingerprint256).to.equal(intermediateCa.x509.fingerprint256);
  });

  it("reports a certificate that does not match the private key", () => {
    expect(() => loadChainNames(otherCert.keyPem + leafCert.certPem)).to.throw(
      /does not match its certificate CN=own/,
    );
  });

  it("explains how to convert a key in OpenSSL's legacy encryption format", () => {
    const legacyKey = leafCert.key.export({
      format: "pem",
      type: "sec1",
      cipher: "aes-128-cbc",
      passphrase: "x",
    });
    expect(() => loadChainNames(`${String(legacyKey)}${leafCert.certPem}`)).to.throw(
      /OpenSSL's legacy encryption.*openssl pkcs8 -topk8/,
    );
    const trustedCerts = loadTrustStore(
      settings,
      () => Buffer.from(`${String(legacyKey)}${rootCa.certPem}`),
      "ssl.trustStore",
    );
    expect(trustedCerts).to.deep.equal([rootCa.certPem]);
  });

  it("explains how to convert a DER certificate or a PKCS #7 bundle", () => {
    const loadAsTrustStore = (file: Uint8Array): unknown =>
      loadTrustStore(settings, () => file, "ssl.trustStore");
    expect(() => loadAsTrustStore(rootCa.x509.raw)).to.throw(
      /single DER-encoded certificate.*openssl x509 -inform DER/,
    );
    const bundle = "-----BEGIN PKCS7-----\nMIIB\n-----END PKCS7-----\n";
    expect(() => loadAsTrustStore(Buffer.from(bundle))).to.throw(/openssl pkcs7 -print_certs/);
  });

  const passwords = [
    "s3cret\n",
    "s3cret\r\n",
    "s3cret \r\n\r\n",
    "\ufeffs3cret",
    Buffer.from("\ufeffs3cret\r\n", "utf16le"),
  ];
  for (const password of passwords) {
    it(`reads the password from a file that contains ${JSON.stringify(String(password))}`, () => {
      const options = { format: "pem", type: "pkcs8", cipher: "aes-128-cbc", passphrase: "s3cret" } as const;
      const files: Record<string, string | Buffer> = {
        password,
        store: `${String(leafCert.key.export(options))}${leafCert.certPem}`,
      };
      const storeSettings = { location: "store", type: "PEM", passwordPath: "password" };
      expect(loadKeyStore(storeSettings, (path) => Buffer.from(files[path]), "ssl.keyStore")).to.have.length(
        1,
      );
    });
  }

  describe("with a wrong password that decrypts to valid CBC padding", () => {
    // An Ed25519 key that was encrypted with "s3cret". The password "wrong313" yields valid padding.
    const store = Buffer.from(
      [
        "-----BEGIN ENCRYPTED PRIVATE KEY-----",
        "MIGbMFcGCSqGSIb3DQEFDTBKMCkGCSqGSIb3DQEFDDAcBAjwoAmeBvPImgICCAAw",
        "DAYIKoZIhvcNAgkFADAdBglghkgBZQMEAQIEEN5Uc3bWDPXxF1TX11yIlGMEQPKI",
        "M0gF4aiNHDsLKR49NkoQy/PSUskLF7yKfN3Sldx0efmt6JpJJPMH0mnQp0x9rHfr",
        "vMhNG4Uzk7TTCLKeoAc=",
        "-----END ENCRYPTED PRIVATE KEY-----",
        leafCert.certPem,
      ].join("\n"),
    );

    it("blames the password rather than the key type", () => {
      const storeSettings = { location: "store", type: "PEM", password: "wrong313" };
      expect(() => loadKeyStore(storeSettings, () => store, "ssl.keyStore")).to.throw(
        "cannot decrypt the private key with the configured password",
      );
    });
  });

  it("reports an empty password file", () => {
    const encryptedKey = String(
      leafCert.key.export({ format: "pem", type: "pkcs8", cipher: "aes-128-cbc", passphrase: "s3cret" }),
    );
    const storeSettings = { location: "store", type: "PEM", passwordPath: "password" };
    const readFile = (file: string): Buffer =>
      Buffer.from(file === "password" ? "\n" : encryptedKey + leafCert.certPem);
    expect(() => loadKeyStore(storeSettings, readFile, "ssl.keyStore")).to.throw(
      "ssl.keyStore.passwordPath=password is empty; write the password to that file",
    );
  });
});
