import { sign, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { DerReader } from "../../../../../src/server/tls/derReader.ts";
import { parseCertificateFields } from "../../../../../src/server/tls/revocation/certificateFields.ts";
import { RevocationChecker } from "../../../../../src/server/tls/revocation/checker.ts";
import { buildOcspRequest, parseOcspResponse } from "../../../../../src/server/tls/revocation/ocsp.ts";
import { createCertificate, tlv } from "../../../../harness/certificates.ts";

const fixturesDir = fileURLToPath(new URL("../../../../fixtures/tls/revocation/", import.meta.url));
const crlUrl = "http://ca.invalid/inter.crl";
const responderUrl = "http://ca.invalid/inter";
const nowMs = Date.UTC(2030, 0);

function loadCertificate(name: string): X509Certificate {
  return new X509Certificate(readFileSync(`${fixturesDir}${name}.pem`));
}

/**
 * Checks a certificate issued by the `inter` CA, and resolves to "good" or the error message. `files` maps
 * each URL to the fixture served there.
 */
async function checkRevocation(
  name: string,
  settings: { crl?: boolean; ocsp?: boolean },
  files: Record<string, string>,
): Promise<string> {
  const fetchUrl = async (url: string): Promise<Uint8Array> => {
    const file = files[url];
    if (file === undefined) throw new Error("nobody answers");
    return readFileSync(fixturesDir + file);
  };
  const checker = new RevocationChecker(
    { prefix: "ssl.", crl: false, ocsp: false, ...settings },
    { fetchUrl, now: () => nowMs },
  );
  return checker.check([loadCertificate(name)], [loadCertificate("inter")]).then(
    () => "good",
    (error: Error) => error.message,
  );
}

describe("revocation", () => {
  const crlCases: [string, string, string, RegExp][] = [
    ["accepts a certificate that is not on the CRL", "good", "inter.crl", /^good$/],
    ["reads a CRL in PEM format", "good", "inter-pem.crl", /^good$/],
    ["verifies RSASSA-PSS signatures", "good", "pss.crl", /^good$/],
    ["accepts a CRL that covers only end-entity certificates", "good", "users.crl", /^good$/],
    [
      "rejects a certificate that is on the CRL",
      "revoked",
      "inter.crl",
      /ssl\.crl=true\): CN=revoked,O=Zabra was revoked at 2025-06-01 00:00:00 UTC \(keyCompromise\)/,
    ],
    [
      "rejects a CRL that covers only CA certificates",
      "good",
      "authorities.crl",
      /does not cover this type of certificate/,
    ],
    [
      "rejects a CRL for a different distribution point",
      "good",
      "elsewhere.crl",
      /belongs to a different distribution point/,
    ],
    ["rejects a CRL from a different issuer", "good", "root.crl", /is a CRL from a different issuer/],
    ["rejects an expired CRL", "good", "old.crl", /expired at 2025-02-01/],
    ["rejects a file that is not a CRL", "good", "good.pem", /cannot be read: not a CRL/],
    [
      "rejects a certificate without a CRL distribution point",
      "silent",
      "inter.crl",
      /lists no CRL distribution point/,
    ],
  ];
  for (const [title, name, file, expected] of crlCases) {
    it(title, async () => {
      expect(await checkRevocation(name, { crl: true }, { [crlUrl]: file })).to.match(expected);
    });
  }

  const ocspCases: [string, string, Record<string, string>, RegExp][] = [
    ["trusts a responder that the issuer has authorized", "good", { [responderUrl]: "good.ocsp" }, /^good$/],
    [
      "trusts a response signed by the issuer",
      "revoked",
      { [responderUrl]: "revoked.ocsp" },
      /was revoked at 2025-06-01/,
    ],
    [
      "rejects a response from an unauthorized signer",
      "good",
      { [responderUrl]: "impostor.ocsp" },
      /signed its response with a key that/,
    ],
    [
      "rejects a response for a different certificate",
      "good",
      { [responderUrl]: "unknown.ocsp" },
      /response that does not cover this certificate/,
    ],
    [
      "rejects a certificate with no OCSP responder or CRL distribution point",
      "impostor",
      {},
      /lists no OCSP responder; the certificate lists no CRL distribution point/,
    ],
    [
      "falls back to the CRL if the responder fails",
      "revoked",
      { [crlUrl]: "inter.crl" },
      /ssl\.ocsp=true.*was revoked/,
    ],
    [
      "lists each failed responder and CRL URL in the error",
      "good",
      {},
      /cannot query .*inter: nobody answers; ldap:.*inter\.crl cannot be read/,
    ],
  ];
  for (const [title, name, files, expected] of ocspCases) {
    it(`${title} (OCSP)`, async () => {
      expect(await checkRevocation(name, { ocsp: true }, files)).to.match(expected);
    });
  }

  it("sends the same OCSP request as OpenSSL", async () => {
    const requests: (Uint8Array | undefined)[] = [];
    const fetchUrl = async (_url: string, ocspRequest?: Uint8Array): Promise<Uint8Array> => {
      requests.push(ocspRequest);
      return readFileSync(`${fixturesDir}good.ocsp`);
    };
    const checker = new RevocationChecker(
      { prefix: "ssl.", crl: false, ocsp: true },
      { fetchUrl, now: () => nowMs },
    );
    await checker.check([loadCertificate("good")], [loadCertificate("inter")]);
    expect(requests).to.deep.equal([readFileSync(`${fixturesDir}good.request`)]);
  });

  it("accepts an OCSP response whose SHA-1 algorithm identifier omits the NULL parameter", async () => {
    const issuer = createCertificate({ name: "issuer", isCa: true });
    const parsedCert = parseCertificateFields(createCertificate({ issuer }).x509.raw);
    const ocspRequest = buildOcspRequest(parsedCert, parseCertificateFields(issuer.x509.raw));
    // The CertID is nested four levels deep in the request. Strip the trailing NULL from its algorithm
    // identifier.
    const certIdReader = new DerReader(ocspRequest).enter().enter().enter().enter().enter();
    const algorithm = tlv(0x30, certIdReader.read().content.subarray(0, -2));
    const certIdWithoutNull = tlv(
      0x30,
      algorithm,
      certIdReader.read().raw,
      certIdReader.read().raw,
      certIdReader.read().raw,
    );
    const time = tlv(0x18, Buffer.from("20300101000000Z"));
    const singleResponse = tlv(0x30, certIdWithoutNull, tlv(0x80), time);
    const responseData = tlv(0x30, tlv(0xa2, tlv(0x04)), time, tlv(0x30, singleResponse));
    const signatureAlgorithm = tlv(0x30, Buffer.from("06082a8648ce3d040302", "hex"));
    const signature = tlv(0x03, Buffer.of(0), sign("sha256", responseData, issuer.key));
    const basicResponse = tlv(0x04, tlv(0x30, responseData, signatureAlgorithm, signature));
    const responseType = Buffer.from("06092b0601050507300101", "hex");
    const ocspResponse = tlv(
      0x30,
      tlv(0x0a, Buffer.of(0)),
      tlv(0xa0, tlv(0x30, responseType, basicResponse)),
    );
    expect(await parseOcspResponse(ocspResponse, parsedCert, issuer.x509, nowMs)).to.deep.equal({
      status: "good",
    });
  });

  it("skips the check for a directly trusted certificate", async () => {
    const checker = new RevocationChecker(
      { prefix: "ssl.", crl: true, ocsp: false },
      { fetchUrl: failOnFetch },
    );
    await checker.check([loadCertificate("revoked")], [loadCertificate("revoked")]);
  });

  it("times out concurrent checks that share one stalled CRL download", async () => {
    let fetchCount = 0;
    const fetchUrl = (): Promise<Uint8Array> => {
      fetchCount++;
      return new Promise(() => undefined);
    };
    const checker = new RevocationChecker(
      { prefix: "ssl.quorum.", crl: true, ocsp: false },
      { fetchUrl, timeoutMs: 1 },
    );
    const outcomes = [1, 2].map(() =>
      checker.check([loadCertificate("good")], [loadCertificate("inter")]).then(
        () => "good",
        (error: Error) => error.message,
      ),
    );
    for (const message of await Promise.all(outcomes))
      expect(message).to.match(
        /ssl\.quorum\.crl=true\): timed out after .* waiting for the revocation status/,
      );
    expect(fetchCount).to.equal(1);
  });
});

function failOnFetch(): Promise<never> {
  throw new Error("unexpected network request");
}
