import { expect } from "chai";
import { createCertificate } from "../../../harness/certificates.ts";
import type { HttpRequestOptions } from "../../../harness/httpClient.ts";
import { encodeInt, encodeString, RawClient } from "../../../harness/rawClient.ts";
import { AdminTestServer } from "./adminServer.ts";

const opCodes = { setAcl: 7 };
const allPerms = 31;
const readPerm = 1;

/**
 * Sends `shed` with a percentage of 0, which closes no connections but requires all permissions on `/`.
 * Returns the status and error.
 */
async function sendShedCommand(
  server: AdminTestServer,
  options: HttpRequestOptions = {},
): Promise<[number, unknown]> {
  const { status, body } = await server.request("/commands/shed", {
    method: "POST",
    body: '{"percentage": 0}',
    ...options,
  });
  return [status, (JSON.parse(body) as { error: unknown }).error];
}

const withAuth = (authorization: string, extraHeaders: Record<string, string> = {}): HttpRequestOptions => ({
  headers: { authorization, ...extraHeaders },
});

/** Replaces the ACL of `/` with a single entry that grants `perms` to `scheme:id`. */
async function setRootAcl(
  server: AdminTestServer,
  scheme: string,
  id: string,
  perms = allPerms,
): Promise<void> {
  const client = await RawClient.open(server.port);
  await client.connect();
  const acl = [encodeInt(1), encodeInt(perms), encodeString(scheme), encodeString(id)];
  const { err } = await client.request(1, opCodes.setAcl, encodeString("/"), ...acl, encodeInt(-1));
  client.close();
  expect(err).to.equal(0);
}

describe("AdminServer authentication", () => {
  let server: AdminTestServer;
  afterEach(() => server.stop());

  it("returns 401 for unauthenticated requests and 403 for unauthorized requests", async () => {
    server = await AdminTestServer.start();
    expect(await sendShedCommand(server)).to.deep.equal([401, "Auth info is missing for the command"]);
    for (const header of ["digest", "nosuch a:b", "digest a b", "world anyone"])
      expect(await sendShedCommand(server, withAuth(header)), header).to.deep.equal([
        401,
        "Not authenticated",
      ]);
    const [status, error] = await sendShedCommand(server, withAuth("x509"));
    expect(status).to.equal(401);
    expect(error).to.match(/^Not authenticated: no client certificate was presented.*needClientAuth=true/);
    expect(await sendShedCommand(server, withAuth("digest anyone:x"))).to.deep.equal([200, null]);
    await setRootAcl(server, "world", "anyone", readPerm);
    expect(await sendShedCommand(server, withAuth("digest anyone:x"))).to.deep.equal([403, "Not authorized"]);
  });

  it("accepts digest credentials that match the root ACL or superDigest", async () => {
    // This is the digest of super:test. The ACL below contains the digest of owner:secret.
    const superDigestSetting = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
    server = await AdminTestServer.start([superDigestSetting]);
    await setRootAcl(server, "digest", "owner:Vj++wdU3sMAbt+g9TyKj1BT+usI=");
    expect((await sendShedCommand(server, withAuth("digest owner:secret")))[0]).to.equal(200);
    expect((await sendShedCommand(server, withAuth("digest owner:wrong")))[0]).to.equal(403);
    expect((await sendShedCommand(server, withAuth("digest super:test")))[0]).to.equal(200);
  });

  for (const isForwardedForUsed of [false, true])
    it(`rejects a proxy's remote client whom only an ip entry admits, with usexforwardedfor=${isForwardedForUsed}`, async () => {
      server = await AdminTestServer.start([
        `IPAuthenticationProvider.usexforwardedfor=${isForwardedForUsed}`,
      ]);
      await setRootAcl(server, "ip", isForwardedForUsed ? "10.9.8.7" : "127.0.0.1");
      expect((await sendShedCommand(server, withAuth("ip", { "x-forwarded-for": "10.9.8.7" })))[0]).to.equal(
        403,
      );
    });

  it("ignores X-Forwarded-For for the ip scheme with admin.openToAnyone=true", async () => {
    server = await AdminTestServer.start(["admin.openToAnyone=true"]);
    await setRootAcl(server, "ip", "127.0.0.1");
    expect((await sendShedCommand(server, withAuth("ip", { "x-forwarded-for": "10.9.8.7" })))[0]).to.equal(
      200,
    );
    await setRootAcl(server, "ip", "10.9.8.7");
    expect((await sendShedCommand(server, withAuth("ip", { "x-forwarded-for": "10.9.8.7" })))[0]).to.equal(
      403,
    );
  });

  it("uses the last X-Forwarded-For address for the ip scheme if usexforwardedfor is set", async () => {
    server = await AdminTestServer.start([
      "IPAuthenticationProvider.usexforwardedfor=true",
      "admin.openToAnyone=true",
    ]);
    await setRootAcl(server, "ip", "10.9.8.7");
    const withForwardedFor = (addresses: string): HttpRequestOptions =>
      withAuth("ip", { "x-forwarded-for": addresses });
    expect((await sendShedCommand(server, withForwardedFor("1.2.3.4, 10.9.8.7")))[0]).to.equal(200);
    // The first address is not trusted because the client can forge it.
    expect((await sendShedCommand(server, withForwardedFor("10.9.8.7, 1.2.3.4")))[0]).to.equal(403);
    expect((await sendShedCommand(server, withAuth("ip")))[0]).to.equal(403);
  });
});

describe("AdminServer HTTPS", () => {
  const serverCert = createCertificate({ name: "server" });
  const operatorCert = createCertificate({ name: "operator" });
  const untrustedCert = createCertificate({ name: "stranger" });
  let server: AdminTestServer;
  afterEach(() => server.stop());

  async function start(...settings: string[]): Promise<void> {
    const storeSettings = [
      "ssl.quorum.keyStore.location=<DIR>/own.pem",
      "ssl.quorum.trustStore.location=<DIR>/trusted.pem",
    ];
    server = await AdminTestServer.start([...storeSettings, ...settings], {
      "own.pem": serverCert.pem,
      "trusted.pem": operatorCert.certPem,
    });
  }

  const tlsOptions: HttpRequestOptions = {
    isTls: true,
    ca: serverCert.certPem,
    checkServerIdentity: () => undefined,
  };
  const withClientCert = ({ keyPem, certPem }: typeof serverCert): HttpRequestOptions => ({
    ...tlsOptions,
    key: keyPem,
    cert: certPem,
  });

  it("serves HTTP and HTTPS on one port with admin.portUnification", async () => {
    await start("admin.portUnification=true");
    expect((await server.request("/commands/ruok", tlsOptions)).status).to.equal(200);
    const { body } = await server.request("/commands/monitor");
    expect(JSON.parse(body)).to.include({ insecure_admin_count: 1 });
  });

  it("serves only HTTPS with admin.forceHttps", async () => {
    await start("admin.forceHttps=true", "admin.portUnification=true");
    expect((await server.request("/commands/ruok", tlsOptions)).status).to.equal(200);
    const plaintextResult = await server.request("/commands/ruok").catch((error: unknown) => error);
    expect(plaintextResult).to.be.an("error");
    expect(server.warnings.at(-1)).to.match(/^AdminServer: rejected TLS connection .* requires HTTPS/);
  });

  it("requires a trusted client certificate with admin.needClientAuth", async () => {
    await start("admin.forceHttps=true", "admin.needClientAuth=true");
    expect(await server.request("/commands/ruok", tlsOptions).catch(String)).to.be.a("string");
    expect(server.warnings.at(-1)).to.match(
      /the client did not present a certificate .* set admin\.needClientAuth=false, which lets any client read/,
    );
    expect(await server.request("/commands/ruok", withClientCert(untrustedCert)).catch(String)).to.be.a(
      "string",
    );
    expect(server.warnings.at(-1)).to.include("Do not add an application's CA");
    expect(await sendShedCommand(server, withClientCert(operatorCert))).to.deep.equal([
      401,
      "Auth info is missing for the command",
    ]);
    const x509Options = { ...withClientCert(operatorCert), ...withAuth("x509") };
    expect(await sendShedCommand(server, x509Options)).to.deep.equal([200, null]);
  });

  it("authorizes a remote client whose certificate matches X509AuthenticationProvider.superUser", async () => {
    const remoteHeaders = { "x-forwarded-for": "10.9.8.7" };
    const x509Options = { ...withClientCert(operatorCert), ...withAuth("x509", remoteHeaders) };
    await start("admin.forceHttps=true", "admin.needClientAuth=true");
    expect((await sendShedCommand(server, x509Options))[0]).to.equal(403);
    await server.stop();
    const superUserSetting = "X509AuthenticationProvider.superUser=CN=operator";
    await start("admin.forceHttps=true", "admin.needClientAuth=true", superUserSetting);
    expect((await sendShedCommand(server, x509Options))[0]).to.equal(200);
  });

  it("disables the AdminServer with a warning if there is no usable certificate", async () => {
    server = await AdminTestServer.start(["admin.forceHttps=true"]);
    expect(server.adminPort).to.equal(-1);
    expect(server.warnings.filter((line) => line.includes("AdminServer"))).to.deep.equal([
      "the AdminServer is disabled because it has no usable certificate: ssl.quorum.keyStore.location is not set; TLS requires a key store",
    ]);
  });
});
