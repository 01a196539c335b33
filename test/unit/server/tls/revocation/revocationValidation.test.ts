import { expect } from "chai";
import { RevocationChecker } from "../../../../../src/server/tls/revocation/checker.ts";
import type { FetchUrl } from "../../../../../src/server/tls/revocation/fetchUrl.ts";
import {
  createCertificate,
  encodeExtension,
  encodeName,
  tlv,
  type TestCertificate,
} from "../../../../harness/certificates.ts";
import {
  buildCrl,
  buildOcspResponse,
  encodeCrlDistributionPoints,
  encodeOcspResponders,
  type CrlSpec,
  type OcspResponseSpec,
} from "../../../../harness/revocations.ts";

const nowMs = Date.UTC(2030, 0);
const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const currentValidity = { thisUpdateMs: nowMs - minuteMs, nextUpdateMs: nowMs + hourMs };

const ca = createCertificate({ name: "authority", isCa: true });
const crlOnlyCert = createCertificate({
  name: "app",
  issuer: ca,
  extensions: [encodeCrlDistributionPoints(["http://a/list"])],
});
const crlAndOcspExtensions = [
  encodeCrlDistributionPoints(["http://a/list"]),
  encodeOcspResponders(["http://a/ocsp"]),
];
const ocspCert = createCertificate({ name: "app", issuer: ca, extensions: crlAndOcspExtensions });

interface CheckOptions {
  readonly ocsp?: boolean;
  readonly trusted?: readonly TestCertificate[];
  readonly silenceMs?: number;
}

/**
 * Runs a revocation check and resolves to "good" or the error text. A URL that maps to null in `responses`
 * never responds.
 */
async function checkRevocation(
  cert: TestCertificate,
  responses: Readonly<Record<string, Buffer | null>>,
  { ocsp = false, trusted = [ca], silenceMs }: CheckOptions = {},
): Promise<string> {
  const fetchUrl: FetchUrl = (url) => {
    const response = responses[url];
    if (response === null) return new Promise(() => undefined);
    return response === undefined ? Promise.reject(new Error("HTTP status 404")) : Promise.resolve(response);
  };
  const hooks = {
    fetchUrl,
    now: () => nowMs,
    ...(silenceMs === undefined ? {} : { hedgeDelayMs: silenceMs }),
  };
  const checker = new RevocationChecker({ prefix: "ssl.", crl: true, ocsp }, hooks);
  try {
    await checker.check(
      [cert.x509],
      trusted.map(({ x509 }) => x509),
    );
    return "good";
  } catch (error) {
    return String(error);
  }
}

describe("CRL and OCSP response validation", () => {
  const unknownCriticalExtension = encodeExtension("1.2.3.4", tlv(0x05), true);
  const crlCases: [string, Partial<CrlSpec>, RegExp][] = [
    ["accepts a current CRL with a nextUpdate time", {}, /^good$/],
    ["rejects a CRL without a nextUpdate time", { nextUpdateMs: null }, /has no nextUpdate time/],
    [
      "rejects an expired CRL",
      { thisUpdateMs: 0, nextUpdateMs: nowMs - hourMs },
      /expired at 2029-12-31 23:00:00 UTC/,
    ],
    [
      "rejects a CRL that is not valid yet",
      { thisUpdateMs: nowMs + hourMs },
      /is not valid until.*check the system clocks/,
    ],
    [
      "rejects a CRL with an unknown critical extension",
      { extensions: [unknownCriticalExtension] },
      /unsupported critical extension \(1\.2\.3\.4\)/,
    ],
    [
      "rejects a delta CRL",
      { extensions: [encodeExtension("2.5.29.27", tlv(2, Buffer.of(1)), true)] },
      /2\.5\.29\.27/,
    ],
    [
      "accepts an issuer name that differs only in ASN.1 string type, case and whitespace",
      { issuer: encodeName(" AUTHORITY", 0x13) },
      /^good$/,
    ],
    [
      "rejects a CRL from a different issuer",
      { issuer: encodeName("authority 2") },
      /is a CRL from a different issuer/,
    ],
  ];
  for (const [title, spec, expected] of crlCases)
    it(`${title} (CRL)`, async () => {
      const crl = buildCrl(ca, { ...currentValidity, ...spec });
      expect(await checkRevocation(crlOnlyCert, { "http://a/list": crl })).to.match(expected);
    });

  const responseDefaults = { issuer: ca, ...currentValidity };
  const ocspCases: [string, Partial<OcspResponseSpec>, RegExp][] = [
    ["accepts a current response with a nextUpdate time", {}, /^good$/],
    ["accepts a one-minute-old response without a nextUpdate time", { nextUpdateMs: null }, /^good$/],
    [
      "rejects an old response without a nextUpdate time",
      { thisUpdateMs: nowMs - hourMs, nextUpdateMs: null },
      /has no nextUpdate time/,
    ],
    [
      "rejects an expired response",
      { thisUpdateMs: 0, nextUpdateMs: nowMs - hourMs },
      /a response that expired at/,
    ],
    ["rejects a response that is not valid yet", { thisUpdateMs: nowMs + hourMs }, /is not valid until/],
    [
      "rejects an unknown critical extension in singleExtensions",
      { extensions: [unknownCriticalExtension] },
      /has an unsupported critical extension \(1\.2\.3\.4\)/,
    ],
    [
      "rejects an unknown critical extension in responseExtensions",
      { responseExtensions: [unknownCriticalExtension] },
      /an unsupported critical extension \(1\.2\.3\.4\)/,
    ],
    [
      "ignores an unknown non-critical extension",
      { extensions: [encodeExtension("1.2.3.4", tlv(0x05))] },
      /^good$/,
    ],
    ["accepts a certificate whose revocation time is in the future", { revokedMs: nowMs + hourMs }, /^good$/],
    [
      "rejects a revoked certificate",
      { revokedMs: nowMs - hourMs },
      /was revoked at 2029-12-31 23:00:00 UTC.*issue a new certificate/,
    ],
  ];
  for (const [title, spec, expected] of ocspCases)
    it(`${title} (OCSP)`, async () => {
      const ocspResponse = buildOcspResponse(ocspCert, { ...responseDefaults, ...spec });
      expect(await checkRevocation(ocspCert, { "http://a/ocsp": ocspResponse }, { ocsp: true })).to.match(
        expected,
      );
    });

  const responderSpec = { issuer: ca, name: "responder", extendedKeyUsage: ["ocspSigning"] } as const;
  for (const [title, signerSpec, expected] of [
    ["accepts a response from a responder that is authorized for OCSP signing", responderSpec, /^good$/],
    [
      "rejects a response from a responder that is not authorized for OCSP signing",
      { ...responderSpec, extendedKeyUsage: ["serverAuth"] },
      /has not authorized for OCSP/,
    ],
    [
      "rejects a response from a responder whose certificate has expired",
      { ...responderSpec, notAfter: "2029" },
      /a certificate that expired at 2029-01-01/,
    ],
    [
      "rejects a response from a responder whose certificate is revoked",
      { ...responderSpec, extensions: [encodeCrlDistributionPoints(["http://a/list"])] },
      /a revoked certificate/,
    ],
  ] as const)
    it(`${title} (OCSP)`, async () => {
      const signer = createCertificate(signerSpec);
      const clientCert = createCertificate({
        issuer: ca,
        extensions: [encodeOcspResponders(["http://a/ocsp"])],
      });
      const responses = {
        "http://a/ocsp": buildOcspResponse(clientCert, { ...responseDefaults, responder: signer }),
        "http://a/list": buildCrl(ca, { ...currentValidity, revoked: [{ certificate: signer }] }),
      };
      expect(await checkRevocation(clientCert, responses, { ocsp: true })).to.match(expected);
    });

  const crl = buildCrl(ca, currentValidity);
  const crlWithRevocation = buildCrl(ca, { ...currentValidity, revoked: [{ certificate: ocspCert }] });
  for (const [title, responses, expected] of [
    ["unresponsive responder", { "http://a/ocsp": null, "http://a/list": crl }, /^good$/],
    [
      "unresponsive responder, certificate on the CRL",
      { "http://a/ocsp": null, "http://a/list": crlWithRevocation },
      /was revoked/,
    ],
    ["HTML response", { "http://a/ocsp": Buffer.from("<html>"), "http://a/list": crl }, /^good$/],
  ] as const)
    it(`falls back to the CRL if OCSP is unusable (${title})`, async () => {
      expect(await checkRevocation(ocspCert, responses, { ocsp: true, silenceMs: 0 })).to.match(expected);
    });

  it("tries the next OCSP responder or CRL URL if the first is unresponsive", async () => {
    const urls = ["http://a/1", "http://a/2"];
    const stalledResponses = { "http://a/1": null };
    const multiResponderCert = createCertificate({ issuer: ca, extensions: [encodeOcspResponders(urls)] });
    const ocspResponse = buildOcspResponse(multiResponderCert, responseDefaults);
    expect(
      await checkRevocation(
        multiResponderCert,
        { ...stalledResponses, "http://a/2": ocspResponse },
        { ocsp: true, silenceMs: 0 },
      ),
    ).to.equal("good");
    const multiCrlCert = createCertificate({ issuer: ca, extensions: [encodeCrlDistributionPoints(urls)] });
    expect(
      await checkRevocation(multiCrlCert, { ...stalledResponses, "http://a/2": crl }, { silenceMs: 0 }),
    ).to.equal("good");
  });

  it("gives an OCSP response precedence over the CRL", async () => {
    const ocspResponse = buildOcspResponse(ocspCert, { ...responseDefaults, revokedMs: nowMs - hourMs });
    const responses = { "http://a/ocsp": ocspResponse, "http://a/list": crl };
    expect(await checkRevocation(ocspCert, responses, { ocsp: true })).to.match(/was revoked/);
  });

  it("accepts an indirect CRL for several issuers only if its signer is trusted", async () => {
    const signer = createCertificate({ name: "lists", isCa: true });
    const otherCa = createCertificate({ name: "other", isCa: true });
    const distributionPoints = [encodeCrlDistributionPoints(["http://a/all"], "lists")];
    const [validCert, revokedCert] = [1, 2].map(() =>
      createCertificate({ issuer: ca, extensions: distributionPoints }),
    );
    const createIssuerExtension = (name: string): Buffer =>
      encodeExtension("2.5.29.29", tlv(0x30, tlv(0xa4, encodeName(name))), true);
    const indirectCrlExtension = encodeExtension("2.5.29.28", tlv(0x30, tlv(0x84, Buffer.of(0xff))), true);
    const indirectCrl = buildCrl(signer, {
      ...currentValidity,
      extensions: [indirectCrlExtension],
      revoked: [
        { certificate: validCert, extensions: [createIssuerExtension("other")] },
        { certificate: otherCa, extensions: [createIssuerExtension("authority")] },
        { certificate: revokedCert },
      ],
    });
    const responses = { "http://a/all": indirectCrl };
    const trusted = [ca, signer];
    expect(await checkRevocation(validCert, responses, { trusted })).to.equal("good");
    expect(await checkRevocation(revokedCert, responses, { trusted })).to.match(/was revoked/);
    expect(await checkRevocation(validCert, responses)).to.match(/signed by an unauthorized key/);
  });
});
