import { expect } from "chai";

import { loadKeyStore, loadTrustStore } from "../../../../src/server/tls/keyStore.ts";
import { makeCertificate } from "../../../support/certificates.ts";

describe("stores saved by editors, templates and export wizards", () => {
  const root = makeCertificate({ name: "root", isCa: true });
  const above = makeCertificate({ name: "above", issuer: root, isCa: true });
  const own = makeCertificate({ name: "own", issuer: above });
  const other = makeCertificate({ name: "other", issuer: above });
  const settings = { location: "store.pem" };

  function names(text: string | Buffer): string[] {
    const keys = loadKeyStore(settings, () => Buffer.from(text), "ssl.keyStore");
    return keys.map(({ chain }) => chain.map(({ subject }) => subject.slice(3)).join(" < "));
  }

  const saved: Record<string, string | Buffer> = {
    "by a Unix editor": own.pem,
    "with a UTF-8 mark and CRLF": `\ufeff${own.pem.replaceAll("\n", "\r\n")}`,
    "in UTF-16": Buffer.from(`\ufeff${own.pem}`, "utf16le"),
    "in UTF-16, big end first": Buffer.from(`\ufeff${own.pem}`, "utf16le").swap16(),
    "with text and blank lines around the blocks": `\n\nBag Attributes\n  friendlyName: ö\n\n${own.pem.replaceAll("-----\n-----", "-----\n\nsubject=/CN=x - y\n\n-----")}\n\n`,
    "with blanks around each line": own.pem.replaceAll("\n", "  \n   "),
    "with line ends as a template writes them": own.pem.replaceAll("\n", "\\n"),
    "with the issuers first": own.keyPem + above.certPem + own.certPem,
    "with the key last": own.certPem + above.certPem + own.keyPem,
  };
  for (const [how, text] of Object.entries(saved))
    it(`reads a PEM file saved ${how}`, () => expect(names(text)).to.deep.equal(["own < above"]));

  it("ignores certificates that are not in the chain", () =>
    expect(names(own.keyPem + other.certPem + own.certPem)).to.deep.equal(["own"]));

  it("builds a separate chain for each key and for each certificate of the same key", () => {
    expect(names(own.pem + other.pem)).to.deep.equal(["own < above", "other < above"]);
    const again = makeCertificate({ name: "again", key: own.key, issuer: above });
    expect(names(own.pem + again.certPem)).to.deep.equal(["own < above", "again < above"]);
  });

  it("ignores keys without a certificate", () =>
    expect(names(makeCertificate().keyPem + own.pem)).to.deep.equal(["own < above"]));

  it("uses the keys that the password decrypts and reports the rest", () => {
    const sealed = (passphrase: string): string =>
      String(own.key.export({ format: "pem", type: "pkcs8", cipher: "aes-128-cbc", passphrase }));
    const text = sealed("another") + sealed("s3cret") + own.certPem;
    const reasons: string[] = [];
    const store = { ...settings, password: "s3cret" };
    const keys = loadKeyStore(
      store,
      () => Buffer.from(text),
      "ssl.keyStore",
      ({ text: reason }) => reasons.push(reason),
    );
    expect(keys.map(({ where }) => where)).to.deep.equal(['ssl.keyStore.location=store.pem: key "key 2"']);
    expect(reasons.join()).to.match(/^ssl\.keyStore\.location=store\.pem: a key is not used: the password/);
  });

  it("sends the actual issuer even if another certificate has the same subject", () => {
    const twin = makeCertificate({ name: "above", issuer: root, isCa: true, until: "2130" });
    const [key] = loadKeyStore(settings, () => Buffer.from(own.pem + twin.certPem), "ssl.keyStore");
    expect(key.chain[1].fingerprint256).to.equal(above.x509.fingerprint256);
  });

  it("reports a certificate that does not match the private key", () => {
    expect(() => names(other.keyPem + own.certPem)).to.throw(/does not belong to its certificate CN=own/);
  });

  it("explains how to convert a key in OpenSSL's legacy encryption format", () => {
    const old = own.key.export({ format: "pem", type: "sec1", cipher: "aes-128-cbc", passphrase: "x" });
    expect(() => names(`${String(old)}${own.certPem}`)).to.throw(/OpenSSL's old way.*openssl pkcs8 -topk8/);
    const trusted = loadTrustStore(
      settings,
      () => Buffer.from(`${String(old)}${root.certPem}`),
      "ssl.trustStore",
    );
    expect(trusted).to.deep.equal([root.certPem]);
  });

  it("explains how to convert a file exported by a Windows certificate wizard", () => {
    const open = (file: Uint8Array): unknown => loadTrustStore(settings, () => file, "ssl.trustStore");
    expect(() => open(root.x509.raw)).to.throw(/single certificate in DER.*openssl x509 -inform DER/);
    const bundle = "-----BEGIN PKCS7-----\nMIIB\n-----END PKCS7-----\n";
    expect(() => open(Buffer.from(bundle))).to.throw(/openssl pkcs7 -print_certs/);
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
        store: `${String(own.key.export(options))}${own.certPem}`,
      };
      const store = { location: "store", type: "PEM", passwordPath: "password" };
      expect(loadKeyStore(store, (path) => Buffer.from(files[path]), "ssl.keyStore")).to.have.length(1);
    });
  }

  it("reports an empty password file", () => {
    const encrypted = String(
      own.key.export({ format: "pem", type: "pkcs8", cipher: "aes-128-cbc", passphrase: "s3cret" }),
    );
    const store = { location: "store", type: "PEM", passwordPath: "password" };
    const readFile = (file: string): Buffer =>
      Buffer.from(file === "password" ? "\n" : encrypted + own.certPem);
    expect(() => loadKeyStore(store, readFile, "ssl.keyStore")).to.throw(
      "write the password into ssl.keyStore.passwordPath=password, which is empty",
    );
  });
});
