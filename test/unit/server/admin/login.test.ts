import { expect } from "chai";
import type { HttpQuestion } from "../../../support/askHttp.ts";
import { makeCertificate } from "../../../support/certificates.ts";
import { int, RawClient, text } from "../../../support/rawClient.ts";
import { AdminTestServer } from "./adminServer.ts";

const type = { setAcl: 7 };
const allPerms = 31;
const readOnly = 1;

/** Sends a harmless command that requires all permissions on `/`. */
async function shed(server: AdminTestServer, question: HttpQuestion = {}): Promise<[number, unknown]> {
  const { status, body } = await server.ask("/commands/shed", {
    method: "POST",
    body: '{"percentage": 0}',
    ...question,
  });
  return [status, (JSON.parse(body) as { error: unknown }).error];
}

const as = (authorization: string, more: Record<string, string> = {}): HttpQuestion => ({
  headers: { authorization, ...more },
});

/** Sets the ACL of `/` so that it grants the given permissions to this identity only. */
async function own(server: AdminTestServer, scheme: string, id: string, perms = allPerms): Promise<void> {
  const client = await RawClient.open(server.port);
  await client.connect();
  const acl = [int(1), int(perms), text(scheme), text(id)];
  const { err } = await client.ask(1, type.setAcl, text("/"), ...acl, int(-1));
  client.close();
  expect(err).to.equal(0);
}

describe("AdminServer authentication", () => {
  let server: AdminTestServer;
  afterEach(() => server.stop());

  it("fails with 401 for missing or bad credentials, and with 403 if the root ACL denies access", async () => {
    server = await AdminTestServer.start();
    expect(await shed(server)).to.deep.equal([401, "Auth info is missing for the command"]);
    for (const header of ["digest", "nosuch a:b", "digest a b", "world anyone"])
      expect(await shed(server, as(header)), header).to.deep.equal([401, "Not authenticated"]);
    const [status, error] = await shed(server, as("x509"));
    expect(status).to.equal(401);
    expect(error).to.match(/^Not authenticated: the client has shown no certificate.*needClientAuth=true/);
    expect(await shed(server, as("digest anyone:x"))).to.deep.equal([200, null]);
    await own(server, "world", "anyone", readOnly);
    expect(await shed(server, as("digest anyone:x"))).to.deep.equal([403, "Not authorized"]);
  });

  it("with digest requires the password from the ACL or the super user's password", async () => {
    // The hash of super:test. The hash further down is for owner:secret.
    const digest = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
    server = await AdminTestServer.start([digest]);
    await own(server, "digest", "owner:Vj++wdU3sMAbt+g9TyKj1BT+usI=");
    expect((await shed(server, as("digest owner:secret")))[0]).to.equal(200);
    expect((await shed(server, as("digest owner:wrong")))[0]).to.equal(403);
    expect((await shed(server, as("digest super:test")))[0]).to.equal(200);
  });

  it("with ip uses the socket address and ignores X-Forwarded-For", async () => {
    server = await AdminTestServer.start();
    await own(server, "ip", "127.0.0.1");
    expect((await shed(server, as("ip", { "x-forwarded-for": "10.9.8.7" })))[0]).to.equal(200);
    await own(server, "ip", "10.9.8.7");
    expect((await shed(server, as("ip", { "x-forwarded-for": "10.9.8.7" })))[0]).to.equal(403);
  });

  it("with ip uses the last X-Forwarded-For address if usexforwardedfor is set", async () => {
    server = await AdminTestServer.start(["IPAuthenticationProvider.usexforwardedfor=true"]);
    await own(server, "ip", "10.9.8.7");
    const via = (addresses: string): HttpQuestion => as("ip", { "x-forwarded-for": addresses });
    expect((await shed(server, via("1.2.3.4, 10.9.8.7")))[0]).to.equal(200);
    // The first address may have been supplied by the client.
    expect((await shed(server, via("10.9.8.7, 1.2.3.4")))[0]).to.equal(403);
    expect((await shed(server, as("ip")))[0]).to.equal(403);
  });
});

describe("AdminServer HTTPS", () => {
  const own = makeCertificate({ name: "server" });
  const operator = makeCertificate({ name: "operator" });
  const stranger = makeCertificate({ name: "stranger" });
  let server: AdminTestServer;
  afterEach(() => server.stop());

  async function start(...keys: string[]): Promise<void> {
    const stores = [
      "ssl.quorum.keyStore.location=<DIR>/own.pem",
      "ssl.quorum.trustStore.location=<DIR>/trusted.pem",
    ];
    server = await AdminTestServer.start([...stores, ...keys], {
      "own.pem": own.pem,
      "trusted.pem": operator.certPem,
    });
  }

  const tls: HttpQuestion = { isTls: true, ca: own.certPem, checkServerIdentity: () => undefined };
  const certified = ({ keyPem, certPem }: typeof own): HttpQuestion => ({
    ...tls,
    key: keyPem,
    cert: certPem,
  });

  it("serves HTTP and HTTPS on one port with portUnification, and counts unencrypted requests", async () => {
    await start("admin.portUnification=true");
    expect((await server.ask("/commands/ruok", tls)).status).to.equal(200);
    const { body } = await server.ask("/commands/monitor");
    expect(JSON.parse(body)).to.include({ insecure_admin_count: 1 });
  });

  it("serves only HTTPS with forceHttps", async () => {
    await start("admin.forceHttps=true", "admin.portUnification=true");
    expect((await server.ask("/commands/ruok", tls)).status).to.equal(200);
    const plain = await server.ask("/commands/ruok").catch((error: unknown) => error);
    expect(plain).to.be.an("error");
    expect(server.lines.at(-1)).to.match(/^AdminServer: TLS connection .* needs https:/);
  });

  it("requires a trusted client certificate with needClientAuth, and uses it as the identity", async () => {
    await start("admin.forceHttps=true", "admin.needClientAuth=true");
    expect(await server.ask("/commands/ruok", tls).catch(String)).to.be.a("string");
    expect(server.lines.at(-1)).to.match(
      /the client shows no certificate .* set admin\.needClientAuth=false$/,
    );
    expect(await server.ask("/commands/ruok", certified(stranger)).catch(String)).to.be.a("string");
    expect(await shed(server, certified(operator))).to.deep.equal([
      401,
      "Auth info is missing for the command",
    ]);
    const known = { ...certified(operator), ...as("x509") };
    expect(await shed(server, known)).to.deep.equal([200, null]);
  });

  it("accepts a remote client's certificate as a named user if it is the super user's", async () => {
    const elsewhere = { "x-forwarded-for": "10.9.8.7" };
    const known = { ...certified(operator), ...as("x509", elsewhere) };
    await start("admin.forceHttps=true", "admin.needClientAuth=true");
    expect((await shed(server, known))[0]).to.equal(403);
    await server.stop();
    const superUser = "X509AuthenticationProvider.superUser=CN=operator";
    await start("admin.forceHttps=true", "admin.needClientAuth=true", superUser);
    expect((await shed(server, known))[0]).to.equal(200);
  });

  it("logs a warning and does not listen if there is no usable certificate", async () => {
    server = await AdminTestServer.start(["admin.forceHttps=true"]);
    expect(server.adminPort).to.equal(-1);
    expect(server.lines.filter((line) => line.includes("AdminServer"))).to.deep.equal([
      "the AdminServer is off, since it has no certificate: ssl.quorum.keyStore.location is not set; TLS needs a key store",
    ]);
  });
});
