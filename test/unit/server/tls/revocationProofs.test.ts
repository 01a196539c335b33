import { expect } from "chai";
import type { ReadUrl } from "../../../../src/server/tls/revocation/readUrl.ts";
import { RevocationCheck } from "../../../../src/server/tls/revocation/revocationCheck.ts";
import {
  extension,
  makeCertificate,
  nameOf,
  tlv,
  type TestCertificate,
} from "../../../support/certificates.ts";
import {
  listPlaces,
  ocspAnswer,
  responders,
  revocationList,
  type AnswerSpec,
  type ListSpec,
} from "../../../support/revocations.ts";

const nowMs = Date.UTC(2030, 0);
const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const fresh = { fromMs: nowMs - minuteMs, untilMs: nowMs + hourMs };

const authority = makeCertificate({ name: "authority", isCa: true });
const listed = makeCertificate({
  name: "app",
  issuer: authority,
  extensions: [listPlaces(["http://a/list"])],
});
const both = [listPlaces(["http://a/list"]), responders(["http://a/ocsp"])];
const answered = makeCertificate({ name: "app", issuer: authority, extensions: both });

interface Asked {
  readonly ocsp?: boolean;
  readonly trusted?: readonly TestCertificate[];
  readonly silenceMs?: number;
}

/** Returns the result of a revocation check. A URL that maps to null in `pages` never responds. */
async function outcome(
  of: TestCertificate,
  pages: Readonly<Record<string, Buffer | null>>,
  { ocsp = false, trusted = [authority], silenceMs }: Asked = {},
): Promise<string> {
  const read: ReadUrl = (url) => {
    const page = pages[url];
    if (page === null) return new Promise(() => undefined);
    return page === undefined ? Promise.reject(new Error("HTTP status 404")) : Promise.resolve(page);
  };
  const seams = { read, now: () => nowMs, ...(silenceMs === undefined ? {} : { silenceMs }) };
  const check = new RevocationCheck({ prefix: "ssl.", crl: true, ocsp }, seams);
  try {
    await check.check(
      of.x509,
      trusted.map(({ x509 }) => x509),
    );
    return "good";
  } catch (error) {
    return String(error);
  }
}

describe("CRL and OCSP response validation", () => {
  const strange = extension("1.2.3.4", tlv(0x05), true);
  const listCases: [string, Partial<ListSpec>, RegExp][] = [
    ["a list that says until when it holds", {}, /^good$/],
    ["a list without an end", { untilMs: null }, /does not say until when it holds/],
    ["a list that has ended", { fromMs: 0, untilMs: nowMs - hourMs }, /it ended at 2029-12-31 23:00:00 UTC/],
    ["a list from a later time", { fromMs: nowMs + hourMs }, /is from a later time.*compare the clocks/],
    ["a list with an unknown critical extension", { extensions: [strange] }, /1\.2\.3\.4, which is critical/],
    [
      "a list of changes alone",
      { extensions: [extension("2.5.29.27", tlv(2, Buffer.of(1)), true)] },
      /2\.5\.29\.27/,
    ],
    ["the issuer's name in another string type and case", { issuer: nameOf(" AUTHORITY", 0x13) }, /^good$/],
    ["a list of another issuer", { issuer: nameOf("authority 2") }, /is the list of another issuer/],
  ];
  for (const [title, spec, expected] of listCases)
    it(`CRL: handles ${title}`, async () => {
      const list = revocationList(authority, { ...fresh, ...spec });
      expect(await outcome(listed, { "http://a/list": list })).to.match(expected);
    });

  const made = { issuer: authority, ...fresh };
  const answerCases: [string, Partial<AnswerSpec>, RegExp][] = [
    ["an answer that says until when it holds", {}, /^good$/],
    ["an answer of a minute ago without an end", { untilMs: null }, /^good$/],
    ["an old answer without an end", { fromMs: nowMs - hourMs, untilMs: null }, /does not say until when/],
    ["an answer that has ended", { fromMs: 0, untilMs: nowMs - hourMs }, /it ended at/],
    ["an answer from a later time", { fromMs: nowMs + hourMs }, /is from a later time/],
    ["an unknown critical extension", { extensions: [strange] }, /has the unknown extension 1\.2\.3\.4/],
    [
      "an unknown critical extension of the whole answer",
      { outer: [strange] },
      /the unknown extension 1\.2\.3\.4/,
    ],
    ["an unknown extension", { extensions: [extension("1.2.3.4", tlv(0x05))] }, /^good$/],
    ["a revocation at a later time", { revokedMs: nowMs + hourMs }, /^good$/],
    [
      "a revocation",
      { revokedMs: nowMs - hourMs },
      /was revoked at 2029-12-31 23:00:00 UTC.*give it a new one/,
    ],
  ];
  for (const [title, spec, expected] of answerCases)
    it(`OCSP: handles ${title}`, async () => {
      const answer = ocspAnswer(answered, { ...made, ...spec });
      expect(await outcome(answered, { "http://a/ocsp": answer }, { ocsp: true })).to.match(expected);
    });

  const responder = { issuer: authority, name: "responder", extendedKeyUsage: ["ocspSigning"] } as const;
  for (const [title, certificate, expected] of [
    ["may answer", responder, /^good$/],
    [
      "is for something else",
      { ...responder, extendedKeyUsage: ["serverAuth"] },
      /has not allowed to answer/,
    ],
    ["has ended", { ...responder, until: "2029" }, /a certificate that ended at 2029-01-01/],
    [
      "was revoked",
      { ...responder, extensions: [listPlaces(["http://a/list"])] },
      /certificate that was revoked/,
    ],
  ] as const)
    it(`OCSP: handles a responder certificate that ${title}`, async () => {
      const signer = makeCertificate(certificate);
      const client = makeCertificate({ issuer: authority, extensions: [responders(["http://a/ocsp"])] });
      const pages = {
        "http://a/ocsp": ocspAnswer(client, { ...made, responder: signer }),
        "http://a/list": revocationList(authority, { ...fresh, revoked: [{ of: signer }] }),
      };
      expect(await outcome(client, pages, { ocsp: true })).to.match(expected);
    });

  const list = revocationList(authority, fresh);
  const full = revocationList(authority, { ...fresh, revoked: [{ of: answered }] });
  for (const [title, pages, expected] of [
    ["a silent responder", { "http://a/ocsp": null, "http://a/list": list }, /^good$/],
    [
      "a silent responder, and a list with it",
      { "http://a/ocsp": null, "http://a/list": full },
      /was revoked/,
    ],
    ["a web page", { "http://a/ocsp": Buffer.from("<html>"), "http://a/list": list }, /^good$/],
  ] as const)
    it(`falls back to the CRL if OCSP is unusable (${title})`, async () => {
      expect(await outcome(answered, pages, { ocsp: true, silenceMs: 0 })).to.match(expected);
    });

  it("tries the next OCSP responder or CRL URL if the first is unresponsive", async () => {
    const urls = ["http://a/1", "http://a/2"];
    const silent = { "http://a/1": null };
    const asking = makeCertificate({ issuer: authority, extensions: [responders(urls)] });
    const answer = ocspAnswer(asking, made);
    expect(await outcome(asking, { ...silent, "http://a/2": answer }, { ocsp: true, silenceMs: 0 })).to.equal(
      "good",
    );
    const reading = makeCertificate({ issuer: authority, extensions: [listPlaces(urls)] });
    expect(await outcome(reading, { ...silent, "http://a/2": list }, { silenceMs: 0 })).to.equal("good");
  });

  it("gives an OCSP response precedence over the CRL", async () => {
    const answer = ocspAnswer(answered, { ...made, revokedMs: nowMs - hourMs });
    const pages = { "http://a/ocsp": answer, "http://a/list": list };
    expect(await outcome(answered, pages, { ocsp: true })).to.match(/was revoked/);
  });

  it("accepts an indirect CRL for several issuers only if its signer is trusted", async () => {
    const signer = makeCertificate({ name: "lists", isCa: true });
    const other = makeCertificate({ name: "other", isCa: true });
    const places = [listPlaces(["http://a/all"], "lists")];
    const [good, bad] = [1, 2].map(() => makeCertificate({ issuer: authority, extensions: places }));
    const ownerIs = (name: string): Buffer =>
      extension("2.5.29.29", tlv(0x30, tlv(0xa4, nameOf(name))), true);
    const isIndirect = extension("2.5.29.28", tlv(0x30, tlv(0x84, Buffer.of(0xff))), true);
    const all = revocationList(signer, {
      ...fresh,
      extensions: [isIndirect],
      revoked: [
        { of: good, extensions: [ownerIs("other")] },
        { of: other, extensions: [ownerIs("authority")] },
        { of: bad },
      ],
    });
    const pages = { "http://a/all": all };
    const trusted = [authority, signer];
    expect(await outcome(good, pages, { trusted })).to.equal("good");
    expect(await outcome(bad, pages, { trusted })).to.match(/was revoked/);
    expect(await outcome(good, pages)).to.match(/somebody who may not sign it/);
  });
});
