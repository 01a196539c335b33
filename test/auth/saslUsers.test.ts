import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { startServer, type StartedServer } from "../../src/index.ts";
import { join } from "../harness/portablePaths.ts";
import { encodeInt, encodeString, Op, RawClient } from "../harness/rawClient.ts";
import { createRecordingLogger } from "../harness/recordingLogger.ts";
import { authenticate } from "../harness/saslLogin.ts";

describe("a SASL user defined by sasl.user.<name>", () => {
  let server: StartedServer;
  const logLines: string[] = [];

  before(async () => {
    server = await startServer({
      config: { "sasl.user.bob": "bobsecret" },
      log: createRecordingLogger(logLines),
    });
  });
  after(() => server.stop());

  it("can read a znode protected by a sasl ACL after DIGEST-MD5 authentication", async () => {
    const bobClient = await RawClient.open(server.port);
    await bobClient.connect();
    expect(await authenticate(bobClient, "bob", "bobsecret")).to.equal(0);
    const acl = [encodeInt(1), encodeInt(31), encodeString("sasl"), encodeString("bob")];
    expect(
      (await bobClient.request(3, Op.create, encodeString("/bobs"), encodeString("x"), ...acl, encodeInt(0)))
        .err,
    ).to.equal(0);
    const anonymousClient = await RawClient.open(server.port);
    await anonymousClient.connect();
    expect(
      (await anonymousClient.request(1, Op.getData, encodeString("/bobs"), Buffer.from([0]))).err,
    ).to.equal(-102);
    expect((await bobClient.request(4, Op.getData, encodeString("/bobs"), Buffer.from([0]))).err).to.equal(0);
    bobClient.close();
    anonymousClient.close();
  });

  it("is rejected with AuthFailed if the password is wrong", async () => {
    for (let i = 0; i < 3; i++) {
      const client = await RawClient.open(server.port);
      await client.connect();
      expect(await authenticate(client, "bob", "wrong")).to.equal(-115);
      expect(await client.next()).to.equal(null);
    }
    expect(logLines.filter((line) => line.startsWith("SASL"))).to.deep.equal([
      'SASL: wrong password of "bob"',
    ]);
  });

  it("bypasses ACLs if named in a superUser or superUser.<suffix> setting", async () => {
    const superUserServer = await startServer({
      config: {
        "sasl.user.root": "rootsecret",
        "sasl.user.ops": "opssecret",
        superUser: "root",
        "superUser.2": "ops",
      },
    });
    const restrictedAcl = [encodeInt(1), encodeInt(31), encodeString("ip"), encodeString("10.1.2.3")];
    for (const [user, password] of [
      ["root", "rootsecret"],
      ["ops", "opssecret"],
    ]) {
      const client = await RawClient.open(superUserServer.port);
      await client.connect();
      await client.request(
        1,
        Op.create,
        encodeString(`/${user}`),
        encodeString("x"),
        ...restrictedAcl,
        encodeInt(0),
      );
      expect((await client.request(2, Op.getData, encodeString(`/${user}`), Buffer.from([0]))).err).to.equal(
        -102,
      );
      expect(await authenticate(client, user, password)).to.equal(0);
      expect((await client.request(3, Op.getData, encodeString(`/${user}`), Buffer.from([0]))).err).to.equal(
        0,
      );
      client.close();
    }
    await superUserServer.stop();
  });
});

describe("a SASL user defined in a JAAS file", () => {
  it("can have a password that references a Java system property", async () => {
    const tempDir = mkdtempSync(join(tmpdir(), "zabra-jaas-"));
    const jaasFile = join(tempDir, "jaas.conf");
    const loginModule = "org.apache.zookeeper.server.auth.DigestLoginModule";
    writeFileSync(
      jaasFile,
      `Server { ${loginModule} required user_bob="${"${zookeeper.bobs.password}"}1"; };`,
    );
    const settings = {
      "java.security.auth.login.config": jaasFile,
      "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    };
    const server = await startServer({ config: { ...settings, "bobs.password": "bobsecret" } });
    const bobClient = await RawClient.open(server.port);
    await bobClient.connect();
    expect(await authenticate(bobClient, "bob", "bobsecret1")).to.equal(0);
    bobClient.close();
    await server.stop();
    const error: unknown = await startServer({ config: settings }).catch((reason: unknown) => reason);
    expect(error).to.be.instanceOf(Error);
    expect(String(error)).to.include("zookeeper.bobs.password");
    rmSync(tempDir, { recursive: true });
  });
});
