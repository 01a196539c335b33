import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { fileURLToPath } from "node:url";
import { inspect } from "node:util";
import { expect } from "chai";
import { InitialMessage } from "../../protocol/records/election.ts";
import zookeeper from "node-zookeeper-client";
import { connectClient, type NodeClient } from "../client/nodeClient.ts";
import { PeerTransport } from "../../src/server/peers/peerTransport.ts";
import { QuorumSasl } from "../../src/server/peers/quorumSasl.ts";
import { askHttp } from "../support/askHttp.ts";
import { makeCertificate } from "../support/certificates.ts";
import { freePorts } from "../support/freePorts.ts";
import { serving, synced, TestEnsemble, word, type TestMember } from "./testEnsemble.ts";
import { skipUnless } from "../support/platform.ts";

const { CreateMode } = zookeeper;

type Keys = Readonly<Record<string, string | number | boolean>>;

const stores = fileURLToPath(new URL("../fixtures/tls/", import.meta.url));
const tls: Keys = {
  sslQuorum: true,
  "ssl.quorum.keyStore.location": `${stores}server-encrypted.pem`,
  "ssl.quorum.keyStore.password": "changeit",
  "ssl.quorum.trustStore.location": `${stores}ca.pem`,
};

const password = "open-sesame";
const guess = "open-barley";
const secrets = new RegExp(`${password}|${guess}|changeit`);

describe("servers with quorum TLS or SASL", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  let clients: NodeClient[];
  let folder: string;

  beforeEach(async () => {
    clients = [];
    folder = await mkdtemp(join(tmpdir(), "zabra-secured-"));
  });

  afterEach(async () => {
    await Promise.all(clients.map((client) => client.close().catch(() => undefined)));
    await ensemble.end();
    await rm(folder, { recursive: true, force: true });
    // After every test, verify that no password appears in any log line.
    const written = ensemble.members.flatMap((member) => member.written);
    expect(written.filter((line) => secrets.test(line))).to.deep.equal([]);
  });

  async function on<T>(member: TestMember, act: (client: NodeClient) => Promise<T>): Promise<T> {
    const client = await connectClient(member.connectString);
    clients.push(client);
    try {
      return await act(client);
    } finally {
      await client.close();
      clients = clients.filter((other) => other !== client);
    }
  }

  /** Checks that a write to the first member can be read from all other members. */
  async function works(members: readonly TestMember[] = ensemble.members): Promise<void> {
    const path = await on(members[0], (client) =>
      client.create("/told", "", CreateMode.PERSISTENT_SEQUENTIAL),
    );
    for (const member of members.slice(1)) {
      await synced(member);
      await on(member, (client) => client.getData(path));
    }
  }

  /** Performs a rolling restart with new settings and checks that the remaining members keep serving. */
  async function restartEach(keys: Keys): Promise<void> {
    for (const member of ensemble.members) {
      const others = ensemble.members.filter((other) => other !== member);
      const isLeader = member === (await ensemble.leader());
      const due = isLeader ? others.map(serving) : [];
      await member.stop();
      await Promise.all(due);
      await works(others);
      await startAs([member], keys);
    }
    await works();
  }

  /** Starts the members with the given settings and resolves when all of them are serving clients. */
  async function startAs(members: readonly TestMember[], keys: Keys): Promise<void> {
    const due = members.map(serving);
    await Promise.all(members.map((member) => member.start(keys)));
    await Promise.all(due);
  }

  async function jaas(learnerPassword = password, flag = ""): Promise<Keys> {
    const module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
    const file = join(folder, `jaas${flag}`);
    await writeFile(
      file,
      `QuorumServer { ${module} user_member="${password}"; };\n` +
        `QuorumLearner { ${module} username="member" password="${learnerPassword}"; };\n`,
    );
    return {
      "java.security.auth.login.config": file,
      "fips-mode": false,
      "quorum.auth.enableSasl": true,
    };
  }

  const requires: Keys = { "quorum.auth.learnerRequireSasl": true, "quorum.auth.serverRequireSasl": true };

  function portsOf(member: TestMember): { readonly quorum: number; readonly election: number } {
    const [, quorum, election] = member.line.split(":").map(Number);
    return { quorum, election };
  }

  /** Sends a plaintext initial message as a non-member and resolves when the server closes the connection. */
  async function isHungUp(port: number): Promise<void> {
    const socket = connect(port, "127.0.0.1");
    socket.on("error", () => undefined);
    const initial = { protocolVersion: -65536n, sid: 9n, addresses: ["127.0.0.1:1"] } as const;
    socket.write(InitialMessage.encode({ ...initial, addresses: [...initial.addresses] }));
    socket.resume();
    await new Promise((resolve) => socket.once("close", resolve));
  }

  it("form an ensemble over TLS and reject plaintext peers (CVE-2018-8012)", async () => {
    ensemble = await TestEnsemble.make(3, [], tls);
    await ensemble.start();
    await works();
    const leader = await ensemble.leader();
    const { quorum, election } = portsOf(leader);
    for (const [port, name] of [
      [election, "election"],
      [quorum, "quorum"],
    ] as const) {
      const said = leader.says(new RegExp(`^${name} connection from 127.0.0.1: TLS: `));
      await isHungUp(port);
      await said;
    }
    const secured = connectTls({ port: election, host: "127.0.0.1", rejectUnauthorized: false });
    secured.on("error", () => undefined);
    await new Promise((resolve) => secured.once("close", resolve));
    await works();
  });

  it("use client.keyStore for outbound connections and server.trustStore for inbound ones", async () => {
    const keys: Record<string, string | boolean> = { sslQuorum: true };
    const issuers = {
      serverAuth: makeCertificate({ name: "server CA", isCa: true }),
      clientAuth: makeCertificate({ name: "client CA", isCa: true }),
    };
    for (const [usage, keyStore, trustStore] of [
      ["serverAuth", "keyStore", "trustStore"],
      ["clientAuth", "client.keyStore", "server.trustStore"],
    ] as const) {
      const issuer = issuers[usage];
      const { pem } = makeCertificate({ issuer, hosts: ["127.0.0.1"], extendedKeyUsage: [usage] });
      for (const [name, content] of [
        [keyStore, pem],
        [trustStore, issuer.certPem],
      ]) {
        keys[`ssl.quorum.${name}.location`] = join(folder, `${name}.pem`);
        await writeFile(join(folder, `${name}.pem`), content);
      }
    }
    ensemble = await TestEnsemble.make(3, [], keys);
    await ensemble.start();
    await works();

    // Only ssl.quorum.trustStore has the issuer of this certificate.
    const leader = await ensemble.leader();
    const rejected = leader.says(/ssl\.quorum\.server\.trustStore does not hold its issuer/);
    const { pem } = makeCertificate({ issuer: issuers.serverAuth, hosts: ["127.0.0.1"] });
    const port = portsOf(leader).election;
    const socket = connectTls({ port, host: "127.0.0.1", cert: pem, key: pem, rejectUnauthorized: false });
    socket.on("error", () => undefined);
    await rejected;
    socket.destroy();
  });

  for (const [store, reason] of [
    ["stranger.pem", /TLS: .*not trusted/],
    ["elsewhere.pem", /TLS: its certificate is not for 127\.0\.0\.1/],
  ] as const) {
    it(`reject a peer that presents ${store} and continue without it`, async () => {
      ensemble = await TestEnsemble.make(3, [], tls);
      const [one, two, three] = ensemble.members;
      const isRefused = [one.says(reason), two.says(reason)];
      const namesWhom = three.says(/server [12] at 127\.0\.0\.1:\d+: TLS: /);
      await three.start({ "ssl.quorum.keyStore.location": stores + store });
      await startAs([one, two], {});
      await Promise.race(isRefused);
      await Promise.race([namesWhom, ...isRefused]);
      await works([one, two]);
      expect(three.lines.some((line) => line.startsWith("ready: serving"))).to.equal(false);
      await three.stop();
      await startAs([three], {});
      await works();
    });
  }

  it("log which peer presented a certificate for a different host", async () => {
    ensemble = await TestEnsemble.make(3, [], tls);
    const [one, two, three] = ensemble.members;
    const said = three.says(
      /^cannot reach server [12] at 127\.0\.0\.1:\d+: TLS: its certificate is not for 127\.0\.0\.1/,
    );
    const elsewhere = { "ssl.quorum.keyStore.location": `${stores}elsewhere.pem` };
    await Promise.all([one.start(elsewhere), two.start(elsewhere), three.start()]);
    await said;
  });

  it("report password and key store errors without revealing any password", async () => {
    ensemble = await TestEnsemble.make(3, [], tls);
    const location = "ssl.quorum.keyStore.location";
    const open = join(folder, "open");
    await writeFile(open, `QuorumServer { user_member "${password}"; };`);
    const wrong: readonly [Keys, RegExp][] = [
      [
        { "ssl.quorum.keyStore.password": guess },
        /server-encrypted\.pem: .*check ssl\.quorum\.keyStore\.password/,
      ],
      [{ [location]: `${stores}server.p12`, "ssl.quorum.keyStore.password": guess }, /the password is wrong/],
      [{ [location]: `${stores}password.txt` }, /password\.txt/],
      [{ [location]: `${stores}missing.pem` }, /missing\.pem/],
      [{ ...(await jaas()), "java.security.auth.login.config": open }, /open:1: found a word/],
    ];
    for (const [keys, reason] of wrong) {
      const error: unknown = await ensemble
        .member(1)
        .start(keys)
        .catch((refused: unknown) => refused);
      expect(String(error)).to.match(reason);
      expect(inspect(error)).not.to.match(secrets);
    }
  });

  it("skip hostname verification when it is disabled", async () => {
    const keyStore = { "ssl.quorum.keyStore.location": `${stores}elsewhere.pem` };
    ensemble = await TestEnsemble.make(3, [], {
      ...tls,
      ...keyStore,
      "ssl.quorum.hostnameVerification": false,
    });
    await ensemble.start();
    await works();
  });

  it("verify a peer by its configured host name, without reverse DNS (CVE-2026-24281)", async () => {
    const keys = {
      ...tls,
      "ssl.quorum.keyStore.location": `${stores}rsa-pkcs1.pem`,
      "ssl.quorum.trustStore.location": `${stores}inter.pem`,
      "ssl.quorum.allowReverseDnsLookup": false,
    };
    ensemble = await TestEnsemble.make(3, [], keys, "localhost");
    await ensemble.start();
    await works();
  });

  it("migrate to TLS in rolling restarts without losing quorum", async () => {
    ensemble = await TestEnsemble.make(3, [], {});
    await ensemble.start();
    const { sslQuorum, ...keyStores } = tls;
    const unified = { ...keyStores, portUnification: true };
    for (const step of [unified, { ...unified, sslQuorum }, tls]) await restartEach(step);
    const { election } = portsOf(ensemble.member(1));
    await isHungUp(election);
  });

  it("authenticate each other with SASL and reject unauthenticated peers", async () => {
    ensemble = await TestEnsemble.make(3, [], { ...(await jaas()), ...requires });
    await ensemble.start();
    await works();
    const leader = await ensemble.leader();
    const { quorum, election } = portsOf(leader);
    for (const [port, name] of [
      [election, "election"],
      [quorum, "quorum"],
    ] as const) {
      const said = leader.says(new RegExp(`^${name} connection from 127.0.0.1: SASL: .*serverRequireSasl`));
      const socket = connect(port, "127.0.0.1");
      socket.on("error", () => undefined);
      const initial = InitialMessage.encode({
        protocolVersion: -65536n,
        sid: 9n,
        addresses: ["127.0.0.1:1"],
      });
      // On the election port, the initial message is followed by bytes that look like a vote.
      socket.write(Buffer.concat([initial, Buffer.alloc(40)]));
      socket.resume();
      await new Promise((resolve) => socket.once("close", resolve));
      await said;
    }
    await works();
  });

  it("reject a peer with the wrong password and continue without it", async () => {
    ensemble = await TestEnsemble.make(3, [], { ...(await jaas()), ...requires });
    const [one, two, three] = ensemble.members;
    const refused = Promise.race(
      [one, two].map((member) => member.says(/SASL: .*wrong password of "member"/)),
    );
    const told = three.says(/server [12] does not let us in: SASL: it refuses the login of "member"/);
    await three.start(await jaas(guess, "-guessed"));
    await startAs([one, two], {});
    await refused;
    await told;
    await works([one, two]);
    await three.stop();
    await startAs([three], {});
    await works();
  });

  it("authenticate to an observer master, which rejects a wrong password", async function () {
    skipUnless(this, "loopbackRange");
    const [observerMasterPort] = await freePorts(1);
    const keys = { ...(await jaas()), ...requires, observerMasterPort };
    ensemble = await TestEnsemble.make(4, [4], keys, (sid) => `127.0.0.${sid}`);
    const [master, , leader, observer] = ensemble.members;
    await ensemble.start([master, leader]);
    await ensemble.start([observer]);
    expect(await word(master.port, "mntr")).to.match(/^zk_synced_observers\t1$/m);
    await works([master, observer]);
    // Use a bare transport. A real server would not get this far, because it uses the same password on all
    // ports and must receive votes first.
    const warn = (): void => undefined;
    const login = { learner: { user: "member", password: guess }, users: new Map<string, string>() };
    const stranger = new PeerTransport(
      null,
      new QuorumSasl({ ...login, isRequired: true, patienceMs: 20_000, warn }),
    );
    const refused = master.says(/^quorum connection from .*: SASL: .*wrong password of "member"/);
    const reason = await new Promise<string>((resolve) => {
      const failed = resolve;
      stranger.dial({ host: "127.0.0.1", port: observerMasterPort }, 20_000, {
        ready: (socket) => stranger.prove(socket, { ready: () => resolve("it is let in"), failed }),
        failed,
      });
    });
    expect(reason).to.equal('SASL: it refuses the login of "member"');
    await refused;
    await works([master, observer]);
  });

  it("enable SASL in rolling restarts without losing quorum", async () => {
    ensemble = await TestEnsemble.make(3, [], {});
    await ensemble.start();
    const able = await jaas();
    const steps = [able, { ...able, "quorum.auth.learnerRequireSasl": true }, { ...able, ...requires }];
    for (const step of steps) await restartEach(step);
  });

  it("forward a restore to the leader over a connection with TLS and SASL", async () => {
    const admin: Keys = { "admin.serverPort": 0, "admin.serverAddress": "127.0.0.1" };
    ensemble = await TestEnsemble.make(3, [], { ...tls, ...(await jaas()), ...requires, ...admin });
    await ensemble.start();
    const [follower] = await ensemble.followers();
    const headers = { authorization: "digest operator:x" };
    const { bytes } = await askHttp(follower.adminPort, "/commands/snapshot", { headers });
    const question = { method: "POST", headers, body: bytes };
    const { status, body } = await askHttp(follower.adminPort, "/commands/restore?ensemble=true", question);
    expect(status, body).to.equal(200);
    await works();
  });

  it("authenticate with SASL over TLS", async () => {
    ensemble = await TestEnsemble.make(3, [], { ...tls, ...(await jaas()), ...requires });
    await ensemble.start();
    await works();
    const leader = await ensemble.leader();
    const follower = ensemble.members.find((member) => member !== leader);
    if (follower === undefined) throw new Error("no follower");
    await follower.stop();
    const refused = leader.says(/SASL: .*wrong password/);
    await follower.start(await jaas(guess, "-guessed"));
    await refused;
  });
});
