import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { TLSSocket } from "node:tls";
import { expect } from "chai";
import { openRawWebSocketClient } from "../console/webSocketClient.ts";
import { createCertificate } from "../harness/certificates.ts";
import { waitFor } from "../harness/poll.ts";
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

  async function start(settings: string[], trustStore = clientCa.certPem): Promise<void> {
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
        "both.pem": clientCa.certPem + memberCa.certPem,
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

  it("grants no identity if it is unusable", async () => {
    await start([], "");
    expect(await isAdmin(client.pem)).to.equal(false);
    expect(server.warnings.join()).to.include("clients.pem is empty");
  });

  for (const settings of [securePort, []])
    it(`is reloaded for the AdminServer ${settings.length > 0 ? "with" : "without"} a TLS client port`, async () => {
      await start([...settings, "client.certReload=true"]);
      expect([await isAdmin(client.pem), await isAdmin(member.pem)]).to.deep.equal([true, false]);
      writeFileSync(join(server.dir, "clients.pem"), memberCa.certPem);
      await waitFor("the reload", () => isAdmin(member.pem), { timeoutMs: 90_000, intervalMs: 100 });
      expect(await isAdmin(client.pem)).to.equal(false);
    });

  it("can contain CAs that have signed each other", async () => {
    const crossCertificates = [
      [clientCa, memberCa],
      [memberCa, clientCa],
    ].map(([{ name, key }, issuer]) => createCertificate({ name, key, issuer, isCa: true }).certPem);
    await start(securePort, crossCertificates.join(""));
    expect([await isClient(client.pem), await isAdmin(client.pem)]).to.deep.equal([true, true]);
  });

  it("verifies full chains without the call that leaks issuers before Node 24", async function () {
    await start(securePort);
    if (Number.parseInt(process.versions.node) >= 24) return this.skip();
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
