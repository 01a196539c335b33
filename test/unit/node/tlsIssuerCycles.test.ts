import { expect } from "chai";
import { hasIssuerCycle } from "../../../src/node/tlsIssuerCycles.ts";
import { createCertificate, type CertificateSpec } from "../../harness/certificates.ts";

describe("hasIssuerCycle", () => {
  const [a, b] = ["CA a", "CA b"].map((name) => createCertificate({ name, isCa: true }));
  const crossA = createCertificate({ name: a.name, key: a.key, isCa: true, issuer: b });
  const variants: Record<string, CertificateSpec> = {
    "is valid": {},
    "lacks keyCertSign": { keyUsage: 0x80 },
    "is not a CA": { isCa: false },
    "spells its name differently": { name: " ca \t B " },
  };
  for (const [description, spec] of Object.entries(variants))
    it(`finds a cycle through a certificate that ${description}`, () => {
      const crossB = createCertificate({ name: b.name, key: b.key, isCa: true, issuer: a, ...spec });
      expect(hasIssuerCycle([crossA, crossB, a, b].map(({ x509 }) => x509))).to.equal(true);
    });

  it("finds no cycle among roots, one cross-certificate and a pinned certificate", () => {
    const pinned = createCertificate({ keyUsage: 0x80 });
    expect(hasIssuerCycle([crossA, a, b, pinned, pinned].map(({ x509 }) => x509))).to.equal(false);
  });
});
