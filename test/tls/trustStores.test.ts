import { writeFileSync } from "node:fs";
import { Agent } from "node:https";
import { join } from "node:path";
import { TLSSocket } from "node:tls";
import { pathToFileURL } from "node:url";
import { expect } from "chai";
import { runPreflightChecks } from "../../src/cli/config/preflightChecks.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { openRawWebSocketClient } from "../console/webSocketClient.ts";
import { createCertificate } from "../harness/certificates.ts";
import { waitFor } from "../harness/poll.ts";
import { buildCrl, encodeCrlDistributionPoints } from "../harness/revocations.ts";
import { AdminTestServer } from "../unit/server/admin/adminServer.ts";
import { presentCertificate, superUserName } from "./entryPoints.ts";

describe("the client trust store", () => {
  const [clientCa, memberCa] = ["clients", "members"].map((name) => createCertificate({ name, isCa: true }));
  const [client, member] = [clientCa, memberCa].map((issuer) =>
    createCertificate({ name: superUserName, issuer }),
  );
  const securePort = [
    "secureClientPort=0",
    "secureClientPortAddress=127.0.0.1",
    "ssl.keyStore.location=<DIR>/key.pem",
  ];
  const getTlsOptions = (pem: string) => ({ key: pem, cert: pem, rejectUnauthorized: false });
  let server: AdminTestServer;

  async function start(settings: string[], trustStore = clientCa.certPem, quorumCas = ""): Promise<void> {
    server = await AdminTestServer.start(
      [
        "admin.forceHttps=true",
        "admin.needClientAuth=true",
        "admin.rateLimiterIntervalInMS=1",
        "zabra.console=true",
        "ssl.quorum.keyStore.location=<DIR>/key.pem",
        "ssl.quorum.trustStore.location=<DIR>/both.pem",
        "ssl.trustStore.location=<DIR>/clients.pem",
        ...settings,
      ],
      {
        "key.pem": createCertificate().pem,
        "both.pem": clientCa.certPem + memberCa.certPem + quorumCas,
        "clients.pem": trustStore,
      },
    );
  }
  const isAdmin = async (pem: string): Promise<boolean> =>
    (await presentCertificate("admin", server.adminPort, pem)).outcome === "accepted";
  const isClient = async (pem: string): Promise<boolean> =>
    (await presentCertificate("client", server.server.address.securePort, pem)).outcome === "accepted";

  afterEach(() => server.stop());

  it("does not lock out probes and passwords of certificates that only the quorum trusts", async () => {
    await start(["ssl.crl=true"]);
    const options = { ...getTlsOptions(member.pem), isTls: true, headers: { authorization: "digest a:b" } };
    for (const path of ["/livez", "/commands/snapshot"])
      expect((await server.request(path, options)).status).to.equal(200);
    const { client: session } = await openRawWebSocketClient(server.adminPort, options, "wss");
    expect(await session.connect()).to.equal(true);
    await session.closeSession();
  });

  it("denies a WebSocket session to a client that fails the revocation check", async () => {
    await start(["ssl.crl=true"]);
    const result = openRawWebSocketClient(server.adminPort, getTlsOptions(client.pem), "wss");
    expect(await result.catch(String)).to.match(/403 .*cannot determine whether CN=admin is revoked/);
  });

  it("is reported before the first request if it is unusable, and grants no identity", async () => {
    await start([], "");
    expect(server.warnings.join()).to.include("clients.pem is empty");
    const notices = await runPreflightChecks(loadConfig({ file: join(server.dir, "zoo.cfg") }).config);
    expect(notices.map(({ text }) => text).join()).to.include("clients.pem is empty");
    expect(await isAdmin(client.pem)).to.equal(false);
  });

  it("stays in use while its file is partly written", async () => {
    await start(["client.certReload=true"]);
    writeFileSync(join(server.dir, "clients.pem"), clientCa.certPem.slice(0, 100));
    expect(await isAdmin(client.pem)).to.equal(true);
    await waitFor("the reload", () => server.warnings.join().includes("remain in use"), {
      timeoutMs: 90_000,
      intervalMs: 100,
    });
    expect(await isAdmin(client.pem)).to.equal(true);
  });

  it("grants an AdminServer identity through the second certificate of an issuer", async () => {
    await start([]);
    const issuer = createCertificate({ name: "issuer", isCa: true, issuer: memberCa });
    const { certPem } = createCertificate({ name: "issuer", isCa: true, issuer: clientCa, key: issuer.key });
    expect(await isAdmin(createCertificate({ issuer }).pem + certPem)).to.equal(true);
  });

  const issuerSpec = { name: "issuer", isCa: true, issuer: clientCa };

  it("does not borrow intermediate CAs from the quorum trust store", async () => {
    const issuer = createCertificate(issuerSpec);
    await start([], clientCa.certPem, issuer.certPem);
    const { keyPem, certPem, pem } = createCertificate({ issuer });
    expect([await isAdmin(keyPem + certPem), await isAdmin(pem)]).to.deep.equal([false, true]);
  });

  for (const [description, lifetimeMs] of [
    ["has expired", -5000],
    ["expires at run time", 2000],
  ] as const)
    it(`accepts the renewed certificate of a trusted intermediate CA that ${description}`, async () => {
      const expiryMs = Date.now() + lifetimeMs;
      const old = createCertificate({ ...issuerSpec, notAfter: new Date(expiryMs).toISOString() });
      const issuer = createCertificate({ ...issuerSpec, key: old.key });
      const { keyPem, certPem, pem } = createCertificate({ name: superUserName, issuer });
      await start(securePort, clientCa.certPem + old.certPem, old.certPem);
      const connect = async (): Promise<boolean[]> => [await isClient(pem), await isAdmin(pem)];
      // The first connections create the TLS contexts. OpenSSL uses the real clock.
      await connect();
      await waitFor("the expiry", () => Date.now() > expiryMs + 1000, { timeoutMs: 10_000, intervalMs: 50 });
      expect(await connect()).to.deep.equal([true, true]);
      expect(await isClient(keyPem + certPem)).to.equal(false);
      expect(server.warnings.join()).to.match(/CERT_HAS_EXPIRED.*"CN=issuer" is valid from/);
    });

  for (const [spec, message] of [
    [{ extendedKeyUsage: ["serverAuth"] }, 'the extendedKeyUsage of "CN=issuer" does not list clientAuth'],
    [{ isCa: false }, '"CN=issuer" needs basicConstraints CA:TRUE'],
  ] as const)
    it(`names an unsuitable issuer: ${message}`, async () => {
      await start(securePort);
      const { pem } = createCertificate({
        name: superUserName,
        issuer: createCertificate({ ...issuerSpec, ...spec }),
      });
      expect(await isClient(pem)).to.equal(false);
      expect(server.warnings.join()).to.include(message);
    });

  it("is reached on the client port only through the first cross-certificate of an issuer", async () => {
    await start(securePort);
    const issuer = createCertificate(issuerSpec);
    const other = createCertificate({ ...issuerSpec, issuer: memberCa, key: issuer.key });
    const { keyPem, certPem, pem } = createCertificate({ name: superUserName, issuer });
    expect(await isClient(pem + other.certPem)).to.equal(true);
    expect(await isClient(keyPem + certPem + other.certPem + issuer.certPem)).to.equal(false);
  });

  it("reports a change that needs a restart, even without a TLS client port", async () => {
    await start(["sslQuorumReloadCertFiles=true"]);
    writeFileSync(join(server.dir, "clients.pem"), memberCa.certPem);
    await waitFor("the warning", () => server.warnings.join().includes("set client.certReload=true"), {
      timeoutMs: 15_000,
      intervalMs: 100,
    });
    expect(await isAdmin(member.pem)).to.equal(false);
    expect(server.warnings.join()).to.include("restart (unless client.certReload=true)");
  });

  /** Returns a function that requests a snapshot on one connection, and resolves to the status. */
  function keepAlive(pem: string): () => Promise<number> {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const options = { ...getTlsOptions(pem), agent, isTls: true, headers: { authorization: "x509" } };
    return async () => (await server.request("/commands/snapshot", options)).status;
  }

  it("grants no identity to a keep-alive connection that the quorum settings now reject", async () => {
    await start(["sslQuorumReloadCertFiles=true"]);
    const getStatus = keepAlive(client.pem);
    expect(await getStatus()).to.equal(200);
    writeFileSync(join(server.dir, "both.pem"), memberCa.certPem);
    await waitFor("status 401", async () => (await getStatus()) === 401, {
      timeoutMs: 90_000,
      intervalMs: 100,
    });
  });

  it("is not needed for the identity of a keep-alive connection to expire", async () => {
    await start(["ssl.trustStore.location="]);
    // OpenSSL uses the real clock. Repeat with a longer lifetime if the machine is too slow.
    for (let lifetimeMs = 2000; ; lifetimeMs *= 2) {
      const expiryMs = Math.floor((Date.now() + lifetimeMs) / 1000) * 1000;
      const getStatus = keepAlive(
        createCertificate({ issuer: clientCa, notAfter: new Date(expiryMs).toISOString() }).pem,
      );
      const status = await getStatus().catch(String);
      if (Date.now() >= expiryMs) continue;
      expect(status).to.equal(200);
      await waitFor("status 401", async () => (await getStatus()) === 401, {
        timeoutMs: lifetimeMs + 10_000,
        intervalMs: 100,
      });
      return;
    }
  });

  for (const settings of [securePort, []])
    it(`is reloaded for the AdminServer ${settings.length > 0 ? "with" : "without"} a TLS client port`, async () => {
      await start([...settings, "client.certReload=true"]);
      expect([await isAdmin(client.pem), await isAdmin(member.pem)]).to.deep.equal([true, false]);
      writeFileSync(join(server.dir, "clients.pem"), memberCa.certPem);
      await waitFor("the reload", () => isAdmin(member.pem), { timeoutMs: 90_000, intervalMs: 100 });
      expect(await isAdmin(client.pem)).to.equal(false);
    });

  const crossCertificates = [
    [clientCa, memberCa],
    [memberCa, clientCa],
  ]
    .map(([{ name, key }, issuer]) => createCertificate({ name, key, issuer, isCa: true }).certPem)
    .join("");

  it("can contain CAs that have signed each other", async () => {
    await start(securePort, crossCertificates);
    expect([await isClient(client.pem), await isAdmin(client.pem)]).to.deep.equal([true, true]);
  });

  it("checks each connection's own issuer for revocation if its CAs have signed each other", async () => {
    await start([...securePort, "ssl.crl=true"], clientCa.certPem + memberCa.certPem + crossCertificates);
    const [rootCrl, issuerCrl] = ["root.crl", "issuer.crl"].map((name) =>
      pathToFileURL(join(server.dir, name)),
    );
    const spec = {
      name: "issuer",
      isCa: true,
      issuer: clientCa,
      extensions: [encodeCrlDistributionPoints([rootCrl.href])],
    };
    const revoked = createCertificate(spec);
    const reissued = createCertificate({ ...spec, key: revoked.key });
    const validity = { thisUpdateMs: Date.now(), nextUpdateMs: Date.now() + 86_400_000 };
    writeFileSync(rootCrl, buildCrl(clientCa, { ...validity, revoked: [{ certificate: revoked }] }));
    writeFileSync(issuerCrl, buildCrl(reissued, validity));
    const { keyPem, certPem } = createCertificate({
      name: superUserName,
      issuer: reissued,
      extensions: [encodeCrlDistributionPoints([issuerCrl.href])],
    });
    for (const issuer of [reissued, revoked, reissued])
      expect(await isClient(keyPem + certPem + issuer.certPem)).to.equal(issuer === reissued);
    const unknown = [[], [encodeCrlDistributionPoints([`${rootCrl.href}.missing`])]].map((extensions) =>
      createCertificate({ ...spec, key: revoked.key, extensions }),
    );
    for (const first of [revoked, ...unknown])
      for (const second of [reissued, revoked]) {
        const both = keyPem + certPem + first.certPem + second.certPem;
        const isValid = second === reissued;
        expect([await isClient(both), await isAdmin(both)]).to.deep.equal([isValid, isValid]);
      }
  });

  it("verifies full chains without the call that leaks issuers before Node 24", async function () {
    await start(securePort);
    if (Number.parseInt(process.versions.node) >= 24) {
      process.stdout.write("skipped: the call leaks issuers only before Node 24\n");
      return this.skip();
    }
    const issuer = createCertificate({ name: "issuer", isCa: true, issuer: clientCa });
    const original: unknown = Reflect.get(TLSSocket.prototype, "getPeerX509Certificate");
    Reflect.set(TLSSocket.prototype, "getPeerX509Certificate", undefined);
    try {
      const pem = createCertificate({ name: superUserName, issuer }).pem + clientCa.certPem;
      expect([await isClient(pem), await isAdmin(pem)]).to.deep.equal([true, true]);
    } finally {
      Reflect.set(TLSSocket.prototype, "getPeerX509Certificate", original);
    }
  });
});
