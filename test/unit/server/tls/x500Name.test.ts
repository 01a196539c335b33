import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect } from "chai";
import { getDefaultTlsSettings } from "../../../../src/server/config/tlsConfig.ts";
import { CertificateVerifier } from "../../../../src/server/tls/certificateVerifier.ts";
import { parsePem } from "../../../../src/server/tls/pem.ts";
import {
  findCommonName,
  formatDistinguishedName,
  formatSubjectName,
} from "../../../../src/server/tls/x500Name.ts";

const fixturesDir = new URL("../../../fixtures/tls/", import.meta.url);

function loadCertificate(name: string): Uint8Array {
  return parsePem(readFileSync(new URL(`${name}.pem`, fixturesDir), "latin1")).certificates[0];
}

describe("x500Name", () => {
  it("formats distinguished names as Java does", () => {
    const cases = JSON.parse(readFileSync(new URL("names.json", fixturesDir), "utf8")) as {
      der: string;
      name: string;
    }[];
    expect(cases.length).to.be.greaterThan(100);
    for (const { der, name } of cases)
      expect(formatDistinguishedName(Buffer.from(der, "hex")), der).to.equal(name);
  });

  it("formats certificate subjects as Java does", () => {
    const lines = readFileSync(new URL("subjects.tsv", fixturesDir), "utf8").trim().split("\n");
    expect(lines).to.have.length(3);
    for (const line of lines) {
      const [name, subject] = line.split("\t");
      expect(formatSubjectName(loadCertificate(name))).to.equal(subject);
    }
  });

  it("extracts the common name from a certificate", () => {
    expect(findCommonName(loadCertificate("client"))).to.equal("zk client");
  });

  it("rejects a truncated certificate", () => {
    const der = loadCertificate("client");
    for (let length = 0; length < 250; length++) {
      expect(() => formatSubjectName(der.subarray(0, length))).to.throw("byte");
    }
  });

  it("returns the same IDs as ZooKeeper's X.509 authentication provider", async () => {
    const chain = [new X509Certificate(loadCertificate("client"))];
    const authenticate = (superUser: string | undefined) => {
      const settings = { ...getDefaultTlsSettings("ssl."), superUser };
      const verifier = new CertificateVerifier(settings, chain, { peer: "client", prefix: "ssl." });
      return verifier.authenticate({ chain, handshakeTrustStore: chain, handshakeVerifier: verifier });
    };
    const subject = formatSubjectName(loadCertificate("client"));
    expect(await authenticate(undefined)).to.deep.equal([{ scheme: "x509", id: subject }]);
    expect(await authenticate(subject)).to.deep.equal([
      { scheme: "super", id: subject },
      { scheme: "x509", id: subject },
    ]);
    expect(await authenticate("CN=zk client")).to.have.length(1);
  });
});
