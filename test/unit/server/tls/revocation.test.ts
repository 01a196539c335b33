import { sign, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { DerReader } from "../../../../src/server/tls/derReader.ts";
import { readCertificate } from "../../../../src/server/tls/revocation/certificateFields.ts";
import { ocspQuestion, readOcspAnswer } from "../../../../src/server/tls/revocation/ocspMessages.ts";
import { RevocationCheck } from "../../../../src/server/tls/revocation/revocationCheck.ts";
import { makeCertificate, tlv } from "../../../support/certificates.ts";

const folder = fileURLToPath(new URL("../../../fixtures/tls/revocation/", import.meta.url));
const listUrl = "http://ca.invalid/inter.crl";
const responderUrl = "http://ca.invalid/inter";
const nowMs = Date.UTC(2030, 0);

function certificate(name: string): X509Certificate {
  return new X509Certificate(readFileSync(`${folder}${name}.pem`));
}

/** Checks a certificate issued by `inter`. `files` maps each URL to the name of the fixture served there. */
async function outcome(
  name: string,
  settings: { crl?: boolean; ocsp?: boolean },
  files: Record<string, string>,
): Promise<string> {
  const read = async (url: string): Promise<Uint8Array> => {
    const file = files[url];
    if (file === undefined) throw new Error("nobody answers");
    return readFileSync(folder + file);
  };
  const check = new RevocationCheck(
    { prefix: "ssl.", crl: false, ocsp: false, ...settings },
    { read, now: () => nowMs },
  );
  return check.check(certificate(name), [certificate("inter")]).then(
    () => "good",
    (error: Error) => error.message,
  );
}

describe("revocation", () => {
  const lists: [string, string, string, RegExp][] = [
    ["lets in what is not on the list", "good", "inter.crl", /^good$/],
    ["reads a list in PEM", "good", "inter-pem.crl", /^good$/],
    ["checks signatures with RSASSA-PSS", "good", "pss.crl", /^good$/],
    ["takes a list for users' certificates", "good", "users.crl", /^good$/],
    [
      "refuses what is on the list",
      "revoked",
      "inter.crl",
      /ssl\.crl=true: CN=revoked,O=Zabra was revoked at 2025-06-01 00:00:00 UTC \(keyCompromise\)/,
    ],
    ["takes no list for authorities", "good", "authorities.crl", /is a list for other certificates/],
    ["takes no list of another place", "good", "elsewhere.crl", /is the list of another place/],
    ["takes no list of another issuer", "good", "root.crl", /is the list of another issuer/],
    ["takes no old list", "good", "old.crl", /is out of date: it ended at 2025-02-01/],
    ["takes no other file", "good", "good.pem", /cannot be read: no revocation list/],
    ["refuses a certificate without a list", "silent", "inter.crl", /names no revocation list/],
  ];
  for (const [title, name, file, expected] of lists) {
    it(title, async () => {
      expect(await outcome(name, { crl: true }, { [listUrl]: file })).to.match(expected);
    });
  }

  const answers: [string, string, Record<string, string>, RegExp][] = [
    ["believes a responder that the issuer allows", "good", { [responderUrl]: "good.ocsp" }, /^good$/],
    [
      "believes the issuer itself",
      "revoked",
      { [responderUrl]: "revoked.ocsp" },
      /was revoked at 2025-06-01/,
    ],
    ["believes nobody else", "good", { [responderUrl]: "impostor.ocsp" }, /signs its answer with a key that/],
    [
      "takes no answer about another certificate",
      "good",
      { [responderUrl]: "unknown.ocsp" },
      /about other cert/,
    ],
    [
      "finds neither a responder nor a CRL in the certificate",
      "impostor",
      {},
      /names no OCSP responder; it names no revocation list/,
    ],
    [
      "asks the list if the responder fails",
      "revoked",
      { [listUrl]: "inter.crl" },
      /ssl\.ocsp=true.*was revoked/,
    ],
    [
      "names all that was tried",
      "good",
      {},
      /inter cannot be asked: nobody answers; ldap:.*inter\.crl cannot be read/,
    ],
  ];
  for (const [title, name, files, expected] of answers) {
    it(`OCSP: ${title}`, async () => {
      expect(await outcome(name, { ocsp: true }, files)).to.match(expected);
    });
  }

  it("OCSP: sends the same request as openssl", async () => {
    const asked: (Uint8Array | undefined)[] = [];
    const read = async (_url: string, question?: Uint8Array): Promise<Uint8Array> => {
      asked.push(question);
      return readFileSync(`${folder}good.ocsp`);
    };
    const check = new RevocationCheck({ prefix: "ssl.", crl: false, ocsp: true }, { read, now: () => nowMs });
    await check.check(certificate("good"), [certificate("inter")]);
    expect(asked).to.deep.equal([readFileSync(`${folder}good.request`)]);
  });

  it("OCSP: accepts a response that omits the NULL parameter of SHA-1", async () => {
    const issuer = makeCertificate({ name: "issuer", isCa: true });
    const asked = readCertificate(makeCertificate({ issuer }).x509.raw);
    const question = ocspQuestion(asked, readCertificate(issuer.x509.raw));
    // The CertID is nested four levels deep, and its algorithm identifier ends with a NULL.
    const id = new DerReader(question).enter().enter().enter().enter().enter();
    const algorithm = tlv(0x30, id.read().content.subarray(0, -2));
    const shortId = tlv(0x30, algorithm, id.read().whole, id.read().whole, id.read().whole);
    const time = tlv(0x18, Buffer.from("20300101000000Z"));
    const single = tlv(0x30, shortId, tlv(0x80), time);
    const data = tlv(0x30, tlv(0xa2, tlv(0x04)), time, tlv(0x30, single));
    const ecdsa = tlv(0x30, Buffer.from("06082a8648ce3d040302", "hex"));
    const signature = tlv(0x03, Buffer.of(0), sign("sha256", data, issuer.key));
    const basic = tlv(0x04, tlv(0x30, data, ecdsa, signature));
    const kind = Buffer.from("06092b0601050507300101", "hex");
    const answer = tlv(0x30, tlv(0x0a, Buffer.of(0)), tlv(0xa0, tlv(0x30, kind, basic)));
    expect(await readOcspAnswer(answer, asked, issuer.x509, nowMs)).to.deep.equal({ is: "good" });
  });

  it("skips the check for a directly trusted certificate", async () => {
    const check = new RevocationCheck({ prefix: "ssl.", crl: true, ocsp: false }, { read: unexpected });
    await check.check(certificate("revoked"), [certificate("revoked")]);
  });

  it("shares one CRL download among concurrent checks and times out if it hangs", async () => {
    let reads = 0;
    const read = (): Promise<Uint8Array> => {
      reads++;
      return new Promise(() => undefined);
    };
    const check = new RevocationCheck(
      { prefix: "ssl.quorum.", crl: true, ocsp: false },
      { read, patienceMs: 1 },
    );
    const ends = [1, 2].map(() =>
      check.check(certificate("good"), [certificate("inter")]).then(
        () => "good",
        (error: Error) => error.message,
      ),
    );
    for (const end of await Promise.all(ends)) expect(end).to.match(/ssl\.quorum\.crl=true: nobody has said/);
    expect(reads).to.equal(1);
  });
});

function unexpected(): Promise<never> {
  throw new Error("nobody should be asked");
}
