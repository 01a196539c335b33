import { expect } from "chai";

import { DateReminder, dateWarnings, keysEndMs } from "../../../../src/server/tls/certificateExpiry.ts";
import type { DatedStores } from "../../../../src/server/tls/certificateExpiry.ts";
import { loadKeyStore } from "../../../../src/server/tls/keyStore.ts";
import type { KeyStoreEntry } from "../../../../src/server/tls/keyStore.ts";
import { makeCertificate } from "../../../support/certificates.ts";
import type { CertificateSpec, TestCertificate } from "../../../support/certificates.ts";

function store(...specs: readonly CertificateSpec[]): KeyStoreEntry[] {
  const pem = specs.map((spec) => makeCertificate(spec).pem).join("");
  return loadKeyStore({ location: "own.pem" }, () => Buffer.from(pem), "ssl.keyStore");
}

function stores(keys: KeyStoreEntry[], trusted: readonly TestCertificate[] = []): DatedStores {
  return { keys, trusted: trusted.map(({ x509 }) => x509), clientAuth: "NEED" };
}

const now = Date.parse("2030-06-15");

describe("dateWarnings", () => {
  const cases: [string, CertificateSpec[], RegExp | null][] = [
    [
      "one that has ended",
      [{ until: "2030" }],
      /own\.pem: key "key": its certificate has expired on 2030-01-01/,
    ],
    ["one that begins later", [{ from: "2031" }], /is not valid before 2031-01-01/],
    ["one that ends in 29 days", [{ until: "2030-07-14" }], /ends on 2030-07-14 00:00 UTC/],
    ["none that ends in 31 days", [{ until: "2030-07-16" }], null],
    ["none that another one has replaced", [{ until: "2030", hosts: ["a"] }, { hosts: ["a", "b"] }], null],
    ["none that another one will replace", [{ until: "2030-07" }, { from: "2030-06-30" }], null],
    [
      "one whose replacement comes too late",
      [{ until: "2030-07" }, { from: "2030-07-02" }],
      /"key 1".* ends on/,
    ],
    ["one whose names the other lacks", [{ until: "2030", hosts: ["a", "b"] }, { hosts: ["a"] }], /"key 1"/],
  ];
  for (const [what, specs, expected] of cases) {
    it(`checks certificate dates and warns about ${what}`, () => {
      const warnings = dateWarnings(stores(store(...specs)), "ssl.", now);
      if (expected === null) expect(warnings).to.deep.equal([]);
      else expect(warnings.join("\n")).to.match(expected);
    });
  }

  it("warns about a certificate whose issuer has expired", () => {
    const root = makeCertificate({ name: "root", isCa: true });
    const issuer = makeCertificate({ name: "above", isCa: true, issuer: root, until: "2030" });
    expect(dateWarnings(stores(store({ issuer })), "ssl.quorum.", now).join()).to.include(
      "the other servers refuse one",
    );
  });
});

describe("dateWarnings for a trust store", () => {
  const ended = makeCertificate({ name: "CA", isCa: true, until: "2030" });

  it("warns about an expired CA unless a renewed CA is present", () => {
    const warnings = (...trusted: readonly TestCertificate[]): string =>
      dateWarnings(stores([], trusted), "ssl.", now).join();
    expect(warnings(ended)).to.match(/^ssl\.trustStore: the certificate of CN=CA has expired on 2030-01-01/);
    expect(warnings(ended, makeCertificate({ name: "CA", isCa: true }))).to.equal("");
  });

  it("ignores large CA bundles and unused CAs", () => {
    const many = stores([], Array<TestCertificate>(11).fill(ended));
    expect(dateWarnings(many, "ssl.", now)).to.deep.equal([]);
    expect(dateWarnings({ ...stores([], [ended]), clientAuth: "NONE" }, "ssl.", now)).to.deep.equal([]);
  });
});

describe("keysEndMs", () => {
  const dayOf = (...specs: readonly CertificateSpec[]): string =>
    new Date(keysEndMs(store(...specs))).toISOString().slice(0, 10);

  it("returns the earliest expiration time among certificates without a replacement", () => {
    expect(dayOf({ until: "2031" }, { until: "2030", hosts: ["a"] })).to.equal("2030-01-01");
    expect(dayOf({ until: "2030" }, { from: "2029", until: "2032" })).to.equal("2032-01-01");
    expect(dayOf({ until: "2030" }, { from: "2031", until: "2032" })).to.equal("2030-01-01");
    expect(keysEndMs([])).to.equal(Infinity);
  });
});

describe("DateReminder", () => {
  it("warns about expiration on each check and when the store changes", () => {
    const lines: string[] = [];
    let nowMs = now;
    const log = { warn: (text: string): void => void lines.push(text) };
    const reminder = new DateReminder({
      prefix: "ssl.",
      stores: stores(store({ until: "2031" })),
      log,
      now: () => nowMs,
    });
    reminder.check();
    expect(lines).to.deep.equal([]);
    nowMs = Date.parse("2031-02-01");
    reminder.check();
    expect(lines.join()).to.include("has expired on 2031-01-01");
    reminder.replace(stores(store({})));
    expect(lines).to.have.length(1);
    reminder.replace(stores(store({ until: "2031-02-02" })));
    expect(lines).to.have.length(2);
    reminder.replace(stores(store({ until: "2031-02-02" })));
    expect(lines, "the same once a day").to.have.length(2);
    reminder.check();
    expect(lines).to.have.length(3);
    reminder.close();
  });
});
