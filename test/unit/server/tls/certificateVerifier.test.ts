import { expect } from "chai";
import { getDefaultTlsSettings } from "../../../../src/server/config/tlsConfig.ts";
import { CertificateVerifier } from "../../../../src/server/tls/certificateVerifier.ts";
import {
  createCertificate,
  encodeExtension,
  encodeName,
  tlv,
  type CertificateSpec,
} from "../../../harness/certificates.ts";

describe("CertificateVerifier, after a handshake with another trust store", () => {
  const limitPath = (length: number): CertificateSpec => ({
    isCa: false,
    extensions: [
      encodeExtension("2.5.29.19", tlv(0x30, tlv(0x01, Buffer.of(0xff)), tlv(0x02, Buffer.of(length)))),
    ],
  });
  const limitNames = (tag: number, name: string | Buffer): CertificateSpec => ({
    extensions: [
      encodeExtension(
        "2.5.29.30",
        tlv(0x30, tlv(tag, tlv(0x30, typeof name === "string" ? tlv(0xa4, encodeName(name)) : name))),
        true,
      ),
    ],
  });
  const cases: [
    description: string,
    outcome: string,
    issuer: CertificateSpec,
    root?: CertificateSpec,
    leaf?: CertificateSpec,
  ][] = [
    ["is valid", "x509:CN=app", {}],
    ["is not a CA", "INVALID_CA", { isCa: false }],
    ["cannot sign certificates", "UNABLE_TO_GET_ISSUER", { keyUsage: 0x80 }],
    ["only names the root", "UNABLE_TO_GET_ISSUER", { issuer: createCertificate({ name: "root" }) }],
    ["has expired", "CERT_HAS_EXPIRED", { notAfter: "2021" }],
    ["is not yet valid", "CERT_NOT_YET_VALID", { notBefore: "2100" }],
    ["is only for servers", "INVALID_CA", { extendedKeyUsage: ["serverAuth"] }],
    [
      "has an unknown critical extension",
      "INVALID_CA",
      { extensions: [encodeExtension("1.2.3", tlv(5), true)] },
    ],
    ["is within the path length", "x509:CN=app", limitPath(0), limitPath(1)],
    ["exceeds the path length", "INVALID_CA", {}, limitPath(0)],
    ["permits the subject", "x509:CN=app", limitNames(0xa0, "app")],
    ["permits only another subject", "INVALID_CA", limitNames(0xa0, "ap")],
    ["constrains subjects, and the subject is empty", "x509:", limitNames(0xa0, "app"), {}, { name: "" }],
    ["excludes the subject", "INVALID_CA", limitNames(0xa1, "app")],
    ["has a SHA-1 signature", "SHA-1", { hash: "sha1" }],
    ["is under a root with a SHA-1 signature", "x509:CN=app", {}, { hash: "sha1" }],
    [
      "has an unsupported standard extension",
      "INVALID_CA",
      { extensions: [encodeExtension("2.5.29.9", tlv(0x30), true)] },
    ],
    [
      "excludes the host in the common name",
      "INVALID_CA",
      limitNames(0xa1, tlv(0x82, Buffer.from("test"))),
      {},
      { name: "a.test" },
    ],
  ];
  for (const [type, tag, base, inside, outside] of [
    ["DNS name", 0x82, "ok.test", "a.OK.test", "notok.test"],
    ["email address", 0x81, "ok.test", "a@ok.test", "a@b.ok.test"],
    ["URI", 0x86, ".ok.test", "spiffe://a.ok.test/b", "spiffe://bad.test/a.ok.test"],
    ["IP address", 0x87, "\x7f\0\0\0\xff\xff\0\0", "\x7f\0\0\x01", "\x7f\x01\0\x01"],
  ] as const) {
    const encode = (name: string): Buffer => tlv(tag, Buffer.from(name, "latin1"));
    const [permits, excludes] = [0xa0, 0xa1].map((listTag) => limitNames(listTag, encode(base)));
    const [matching, other] = [inside, outside].map((name) => ({
      extensions: [encodeExtension("2.5.29.17", tlv(0x30, encode(name)))],
    }));
    cases.push(
      [`permits the ${type}`, "x509:CN=app", permits, {}, matching],
      [`permits only another ${type}`, "INVALID_CA", permits, {}, other],
      [`excludes the ${type}`, "INVALID_CA", excludes, {}, matching],
      [`excludes another ${type}`, "x509:CN=app", excludes, {}, other],
    );
  }
  for (const [description, outcome, issuerSpec, rootSpec, leafSpec] of cases)
    it(`reports ${outcome} if the issuer ${description}`, async () => {
      const root = createCertificate({ name: "root", isCa: true, ...rootSpec });
      const issuer = createCertificate({ name: "issuer", isCa: true, issuer: root, ...issuerSpec });
      const chain = [createCertificate({ name: "app", issuer, ...leafSpec }).x509, issuer.x509];
      const verifier = new CertificateVerifier(getDefaultTlsSettings("ssl."), [root.x509], {
        peer: "client",
        prefix: "ssl.",
      });
      const result = verifier.authenticate({ chain, handshakeTrustStore: [], handshakeVerifier: verifier });
      expect(await result.then(([{ scheme, id }]) => `${scheme}:${id}`, String)).to.include(outcome);
    });
});
