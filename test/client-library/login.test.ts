import { readFileSync } from "node:fs";
import { expect } from "chai";
import { formatHex } from "../../protocol/longs.ts";
import {
  AuthFailedError,
  connect,
  ConnectionLossError,
  InvalidAclError,
  NoAuthError,
  NotReadOnlyError,
} from "../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../src/index.ts";
import { startTestServer } from "../../src/testing/startTestServer.ts";
import { rejection } from "./rejection.ts";
import { fileURLToPath } from "node:url";

describe("client library authentication", () => {
  let server: StartedServer;

  before(async () => {
    server = await startServer({ config: { "sasl.user.bob": "bobsecret", "fips-mode": false } });
  });

  after(() => server.stop());

  it("with digest grants access through the creator ACL, even after a reconnect", async () => {
    await using breakable = await startTestServer();
    const auth = [{ scheme: "digest", auth: "bob:secret" }];
    await using bob = await connect(breakable.connectString, { auth });
    await bob.create("/bobs", "x", { acl: "creator" });
    await breakable.disconnect(formatHex(bob.session.id));
    expect((await bob.get("/bobs")).stat.version).to.equal(0);
    expect((await bob.whoAmI()).map(({ scheme }) => scheme)).to.have.members(["ip", "digest"]);
    await using other = await connect(breakable.connectString);
    expect(await rejection(other.get("/bobs"))).to.be.instanceOf(NoAuthError);
    expect(await rejection(other.create("/mine", "", { acl: "creator" }))).to.be.instanceOf(InvalidAclError);
  });

  it("can be added after connecting and survives a reconnect", async () => {
    await using breakable = await startTestServer();
    await using bob = await connect(breakable.connectString);
    await bob.addAuth("digest", "bob:secret");
    await bob.create("/bobs", "x", { acl: "creator" });
    await breakable.disconnect(formatHex(bob.session.id));
    expect((await bob.get("/bobs")).stat.version).to.equal(0);
    expect(await rejection(bob.addAuth("magic", "x"))).to.be.instanceOf(AuthFailedError);
    expect((await bob.get("/bobs")).stat.version).to.equal(0);
  });

  it("with an unknown scheme is rejected immediately", async () => {
    const error = await rejection(
      connect(server.connectString, { auth: [{ scheme: "magic", auth: "bob:secret" }] }),
    );
    expect(error).to.be.instanceOf(AuthFailedError);
    expect(error.message).to.equal('the server refuses the login by the scheme "magic"');
  });

  it("with SASL DIGEST-MD5 gives the session the user's sasl identity", async () => {
    const sasl = { username: "bob", password: "bobsecret" };
    await using bob = await connect(server.connectString, { sasl });
    expect(await bob.whoAmI()).to.deep.include({ scheme: "sasl", id: "bob" });
    const error = await rejection(connect(server.connectString, { sasl: { ...sasl, password: "wrong" } }));
    expect(error).to.be.instanceOf(AuthFailedError);
    expect(error.message).to.equal('the server refuses the SASL login of "bob"');
    const without = await startTestServer();
    const refused = await rejection(connect(without.connectString, { sasl }));
    await without.stop();
    expect(refused.message).to.equal("the server does not log in clients by SASL DIGEST-MD5");
  });
});

describe("TLS in the client library", () => {
  const folder = new URL("../fixtures/tls/", import.meta.url);
  const pem = (name: string): string => readFileSync(new URL(name, folder), "utf8");

  it("presents the client certificate and verifies the server certificate", async () => {
    const server = await startServer({
      config: {
        secureClientPort: 0,
        "ssl.keyStore.location": fileURLToPath(new URL("server.pem", folder)),
        "ssl.trustStore.location": fileURLToPath(new URL("ca.pem", folder)),
      },
    });
    const own = { ca: pem("ca.pem"), cert: pem("client.pem"), key: pem("client.pem") };
    const place = `127.0.0.1:${server.securePort}`;
    try {
      const zk = await connect(place, { tls: own });
      expect((await zk.whoAmI()).map(({ scheme }) => scheme)).to.include("x509");
      await zk.close();
      // This must fail immediately, because mocha would time out long before the session timeout.
      const untrusted = connect(`${place},${place}`, { tls: true, sessionTimeoutMs: 600_000 });
      expect((await rejection(untrusted)).message).to.match(/certificate/);
      const broken = rejection(connect(place, { tls: { cert: "none" } }));
      expect((await broken).message).to.match(/^the option tls cannot be used: /);
    } finally {
      await server.stop();
    }
  });
});

describe("a read-only session in the client library", () => {
  it("reads from a partitioned server and then switches to one that accepts writes", async () => {
    const config = { "readonlymode.enabled": true, localSessionsEnabled: true };
    await using three = await startTestServer({ servers: 3, config });
    const [lone, other] = three.servers.filter(({ isLeader }) => !isLeader);
    await lone.isolate();
    await other.stop();
    const both = `${lone.connectString},${other.connectString}`;
    await using zk = await connect(both, { readOnly: true, sessionTimeoutMs: 10_000 });
    expect(zk.session.state).to.equal("read-only");
    expect(await zk.children("/")).to.deep.equal(["zookeeper"]);
    expect(await rejection(zk.create("/a"))).to.include({ name: "NotReadOnlyError" });
    await other.start();
    const write = async (): Promise<unknown> =>
      zk.set("/", "x").catch(async (error: unknown) => {
        if (error instanceof NotReadOnlyError || error instanceof ConnectionLossError) return write();
        throw error;
      });
    await write();
    expect(zk.session.state).to.equal("connected");
  });
});
