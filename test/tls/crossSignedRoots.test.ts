import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { fetchUrl } from "../../src/server/tls/revocation/fetchUrl.ts";
import { TestEnsemble } from "../ensemble/testEnsemble.ts";
import { createCertificate } from "../harness/certificates.ts";
import { join } from "../harness/portablePaths.ts";

describe("an ensemble that lists the cross-certificates of its roots first", () => {
  const roots = ["A", "B"].map((name) => createCertificate({ name, isCa: true }));
  const crossCertificates = roots.map(({ name, key }, i) =>
    createCertificate({ name, key, isCa: true, issuer: roots[1 - i] }),
  );
  const ca = [...crossCertificates, ...roots].map(({ certPem }) => certPem);
  const { pem } = createCertificate({ issuer: roots[0], hosts: ["127.0.0.1"] });
  let dir: string;
  let ensemble: TestEnsemble;

  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zabra-roots-"));
    const [keyStore, trustStore] = ["key.pem", "trust.pem"].map((name) => join(dir, name));
    writeFileSync(keyStore, pem);
    writeFileSync(trustStore, ca.join(""));
    ensemble = await TestEnsemble.create(2, [], {
      sslQuorum: true,
      secureClientPort: 0,
      secureClientPortAddress: "127.0.0.1",
      "ssl.keyStore.location": keyStore,
      "ssl.trustStore.location": trustStore,
      "ssl.quorum.keyStore.location": keyStore,
      "ssl.quorum.trustStore.location": trustStore,
      "admin.serverPort": 0,
      "admin.forceHttps": true,
      "zabra.console": true,
    });
    await ensemble.start();
  });

  after(async () => {
    await ensemble.close();
    rmSync(dir, { recursive: true });
  });

  it("serves clients with the same CAs over TLS and WebSocket", async () => {
    const { server, adminPort } = ensemble.member(1);
    for (const address of [`127.0.0.1:${server?.securePort}`, `wss://127.0.0.1:${adminPort}/zk`]) {
      const client = await connect(address, { tls: { ca: Buffer.from(ca.join("")), key: pem, cert: pem } });
      const identities = await client.whoAmI();
      await client.close();
      expect(JSON.stringify(identities)).to.include("127.0.0.1");
    }
  });

  it("is trusted by revocation downloads with the same CAs", async () => {
    const url = `https://127.0.0.1:${ensemble.member(1).adminPort}/commands/ruok`;
    const body = await fetchUrl(
      url,
      undefined,
      ca.map((text) => new X509Certificate(text)),
    );
    expect(Buffer.from(body).toString()).to.include("ruok");
  });
});
