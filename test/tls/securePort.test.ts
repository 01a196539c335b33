import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { startServer, type StartedServer } from "../../src/index.ts";
import { encodeInt, encodeString, Op, RawClient } from "../harness/rawClient.ts";

const fixtureDir = fileURLToPath(new URL("../fixtures/tls/", import.meta.url));
const clientSubject = "CN=zk client,1.2.840.113549.1.9.1=#1603614062,OU=Ops+UID=u1,O=Zabra\\, Inc.,C=DE";
const password = readFileSync(`${fixtureDir}password.txt`, "utf8").trim();
const pemSettings = {
  "ssl.keyStore.location": `${fixtureDir}server.pem`,
  "ssl.trustStore.location": `${fixtureDir}ca.pem`,
};

const encodeCreateWithAcl = (path: string, scheme: string, id: string): Buffer[] => [
  encodeString(path),
  encodeString("data"),
  encodeInt(1),
  encodeInt(31),
  encodeString(scheme),
  encodeString(id),
  encodeInt(0),
];

async function openTlsSocket(port: number, hasClientCert: boolean): Promise<TLSSocket> {
  const pem = readFileSync(`${fixtureDir}client.pem`, "utf8");
  const credentials = hasClientCert ? { key: pem, cert: pem } : {};
  const socket = connectTls({
    host: "127.0.0.1",
    port,
    ca: readFileSync(`${fixtureDir}ca.pem`),
    checkServerIdentity: () => undefined,
    ...credentials,
  });
  await once(socket, "secureConnect");
  return socket;
}

/** Returns the number of frames in a TLS record. Throws if a frame spans records. */
function countFrames(record: Buffer): number {
  let frameCount = 0;
  for (let offset = 0; offset < record.length; offset += 4 + record.readInt32BE(offset)) {
    if (offset + 4 + record.readInt32BE(offset) > record.length)
      throw new Error("a frame spans two TLS records");
    frameCount += 1;
  }
  return frameCount;
}

describe("the TLS client port", () => {
  let server: StartedServer | null = null;

  afterEach(async () => {
    await server?.stop();
    server = null;
  });

  for (const [name, settings] of Object.entries({
    PEM: pemSettings,
    PKCS12: {
      "ssl.keyStore.location": `${fixtureDir}server.p12`,
      "ssl.keyStore.password": password,
      "ssl.trustStore.location": `${fixtureDir}trust.p12`,
      "ssl.trustStore.password": password,
    },
    JKS: {
      "ssl.keyStore.location": `${fixtureDir}server.jks`,
      "ssl.keyStore.password": password,
      "ssl.trustStore.location": `${fixtureDir}trust.jks`,
      "ssl.trustStore.password": password,
    },
  })) {
    it(`authenticates a client by its certificate subject, using ${name} stores`, async () => {
      server = await startServer({ config: { ...settings, secureClientPort: 0 } });
      const ownerClient = new RawClient(await openTlsSocket(server.securePort, true));
      expect(await ownerClient.connect()).to.equal(true);
      expect(
        (await ownerClient.request(1, Op.create, ...encodeCreateWithAcl("/mine", "x509", clientSubject))).err,
      ).to.equal(0);
      expect(
        (await ownerClient.request(2, Op.getData, encodeString("/mine"), Buffer.from([0]))).err,
      ).to.equal(0);
      const otherClient = await RawClient.open(server.port);
      await otherClient.connect();
      expect(
        (await otherClient.request(1, Op.getData, encodeString("/mine"), Buffer.from([0]))).err,
      ).to.equal(-102);
      ownerClient.close();
      otherClient.close();
    });
  }

  for (const [serverTrustStore, defaultTrustStore, isAccepted] of [
    ["ca.pem", "stranger.pem", true],
    ["stranger.pem", "ca.pem", false],
  ] as const)
    it(`${isAccepted ? "accepts" : "rejects"} a client based on ssl.server.trustStore, ignoring ssl.trustStore`, async () => {
      const trustStoreSettings = {
        "ssl.trustStore.location": fixtureDir + defaultTrustStore,
        "ssl.server.trustStore.location": fixtureDir + serverTrustStore,
      };
      server = await startServer({ config: { ...pemSettings, ...trustStoreSettings, secureClientPort: 0 } });
      const client = new RawClient(await openTlsSocket(server.securePort, true));
      expect(await client.connect()).to.equal(isAccepted);
      client.close();
    });

  it("counts connections toward maxClientCnxns separately from the plaintext port", async () => {
    server = await startServer({ config: { ...pemSettings, secureClientPort: 0, maxClientCnxns: 1 } });
    const plaintextClient = await RawClient.open(server.port);
    expect(await plaintextClient.connect()).to.equal(true);
    const tlsClient = new RawClient(await openTlsSocket(server.securePort, true));
    expect(await tlsClient.connect()).to.equal(true);
    plaintextClient.close();
    tlsClient.close();
  });

  it("grants all permissions to the subject in X509AuthenticationProvider.superUser", async () => {
    server = await startServer({
      config: { ...pemSettings, secureClientPort: 0, "X509AuthenticationProvider.superUser": clientSubject },
    });
    const plaintextClient = await RawClient.open(server.port);
    await plaintextClient.connect();
    expect(
      (await plaintextClient.request(1, Op.create, ...encodeCreateWithAcl("/locked", "ip", "10.1.2.3"))).err,
    ).to.equal(0);
    expect(
      (await plaintextClient.request(2, Op.getData, encodeString("/locked"), Buffer.from([0]))).err,
    ).to.equal(-102);
    const superUserClient = new RawClient(await openTlsSocket(server.securePort, true));
    await superUserClient.connect();
    expect(
      (await superUserClient.request(1, Op.getData, encodeString("/locked"), Buffer.from([0]))).err,
    ).to.equal(0);
    plaintextClient.close();
    superUserClient.close();
  });

  it("disconnects a client that has no certificate", async () => {
    server = await startServer({ config: { ...pemSettings, secureClientPort: 0 } });
    const rejectedClient = new RawClient(await openTlsSocket(server.securePort, false));
    expect(await rejectedClient.connect()).to.equal(false);
  });

  it("reports failed and over-limit handshakes in mntr", async () => {
    server = await startServer({
      config: {
        ...pemSettings,
        secureClientPort: 0,
        "4lw.commands.whitelist": "mntr",
        "netty.server.outstandingHandshake.limit": 1,
      },
    });
    const rejectedClient = new RawClient(await openTlsSocket(server.securePort, false));
    expect(await rejectedClient.connect()).to.equal(false);
    const pendingClient = await RawClient.open(server.securePort);
    const excessClient = await RawClient.open(server.securePort);
    expect(await excessClient.nextFrame()).to.equal(null);
    pendingClient.close();
    const commandSocket = (await RawClient.open(server.port)).socket;
    const chunks: Buffer[] = [];
    commandSocket.on("data", (chunk: Buffer) => chunks.push(chunk));
    commandSocket.write("mntr");
    await once(commandSocket, "close");
    const mntrOutput = Buffer.concat(chunks).toString();
    expect(mntrOutput).to.match(/^zk_tls_handshake_exceeded\t1$/m);
    expect(Number(/^zk_unsuccessful_handshake\t(\d)$/m.exec(mntrOutput)?.[1])).to.be.at.least(1);
    expect(Number(/^zk_auth_failed_count\t(\d)$/m.exec(mntrOutput)?.[1])).to.be.at.least(1);
  });

  it("sends the last frame of each batch in a separate TLS record", async () => {
    server = await startServer({ config: { ...pemSettings, secureClientPort: 0 } });
    const socket = await openTlsSocket(server.securePort, true);
    const client = new RawClient(socket);
    await client.connect();
    // Node emits decrypted data one record at a time.
    const records: Buffer[] = [];
    socket.on("data", (record: Buffer) => records.push(record));
    const requests = [...Array(50).keys()].map((n) =>
      client.request(n + 1, Op.getData, encodeString("/"), Buffer.from([0])),
    );
    await Promise.all(requests);
    const frameCounts = records.map(countFrames);
    expect(frameCounts.reduce((sum, count) => sum + count)).to.equal(requests.length);
    // The requests arrive together, so most replies share a record.
    expect(records.length).to.be.below(requests.length / 2);
    // Some clients read only one frame per socket readiness event, so they would hang if the last record held
    // more than one frame.
    expect(frameCounts.at(-1)).to.equal(1);
    client.close();
  });

  it("answers four-letter commands over TLS", async () => {
    server = await startServer({
      config: { ...pemSettings, secureClientPort: 0, "4lw.commands.whitelist": "*" },
    });
    const socket = await openTlsSocket(server.securePort, true);
    const chunks: Buffer[] = [];
    socket.on("data", (chunk: Buffer) => chunks.push(chunk));
    socket.write("srvr");
    await once(socket, "close");
    expect(Buffer.concat(chunks).toString()).to.match(/Mode: standalone/);
  });

  it("accepts plaintext and TLS clients on one port with client.portUnification", async () => {
    server = await startServer({
      config: {
        ...pemSettings,
        "client.portUnification": true,
        "authProvider.x509": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
      },
    });
    const plaintextClient = await RawClient.open(server.port);
    expect(await plaintextClient.connect()).to.equal(true);
    const tlsClient = new RawClient(await openTlsSocket(server.port, true));
    expect(await tlsClient.connect()).to.equal(true);
    expect(
      (await tlsClient.request(1, Op.create, ...encodeCreateWithAcl("/both", "x509", clientSubject))).err,
    ).to.equal(0);
    expect(
      (await plaintextClient.request(1, Op.getData, encodeString("/both"), Buffer.from([0]))).err,
    ).to.equal(-102);
    plaintextClient.close();
    tlsClient.close();
  });
});
