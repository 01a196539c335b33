import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTcpServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { PassThrough } from "node:stream";
import { expect } from "chai";
import { checkLeaseDisconnect } from "../../../../src/cli/doctor/quorumChecks.ts";
import { checkHealth, runHealthcheck } from "../../../../src/cli/health/healthcheckCommand.ts";
import { startServer } from "../../../../src/index.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { createCertificate } from "../../../harness/certificates.ts";
import { join } from "../../../harness/portablePaths.ts";
import { AdminTestServer } from "../../server/admin/adminServer.ts";

describe("zabra healthcheck", () => {
  let dir = "";
  let adminServer: Server;
  let port: number;
  let handleRequest: RequestListener;

  /**
   * Returns a handler that responds like a ready standalone server, with `overrides` applied to the response.
   */
  const createHandler = (overrides: object = {}): RequestListener => {
    const defaults = {
      ready: true,
      reasons: [],
      codes: [],
      serverId: 0,
      clientPort: 2181,
      secureClientPort: -1,
    };
    return (_request, response) => response.end(JSON.stringify({ ...defaults, ...overrides }));
  };

  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), "zabra-healthcheck-"));
    handleRequest = createHandler();
    adminServer = createServer((request, response) => handleRequest(request, response));
    await new Promise<void>((resolve) => adminServer.listen(0, "127.0.0.1", resolve));
    ({ port } = adminServer.address() as AddressInfo);
  });

  afterEach(async () => {
    adminServer.closeAllConnections();
    await new Promise((resolve) => adminServer.close(resolve));
    await rm(dir, { recursive: true });
  });

  async function runCheck(
    lines: readonly string[] = [],
    live = false,
  ): Promise<[code: number, text: string]> {
    const defaults = [`dataDir=${dir}`, "clientPort=2181", `admin.serverPort=${port}`];
    return runCheckWithConfig([...defaults, ...lines], { live });
  }

  async function runCheckWithConfig(
    lines: readonly string[],
    options = {},
  ): Promise<[code: number, text: string]> {
    const file = join(dir, "zoo.cfg");
    await writeFile(file, lines.join("\n"));
    const [stdout, stderr] = [new PassThrough(), new PassThrough()];
    const defaults = {
      kind: "healthcheck",
      positional: [file],
      defines: [],
      host: null,
      port: null,
    } as const;
    const code = await runHealthcheck({ ...defaults, live: false, ...options }, stdout, stderr);
    return [code, String((code === 0 ? stdout : stderr).read())];
  }

  it("succeeds if the configured server is ready", async () => {
    let url = "";
    handleRequest = (request, response) => {
      url = String(request.url);
      createHandler()(request, response);
    };
    expect(await runCheck()).to.deep.equal([0, "ready\n"]);
    expect(url).to.equal("/readyz?format=json");
    expect(await runCheck([], true)).to.deep.equal([0, "live\n"]);
    expect(url).to.equal("/livez?format=json");
  });

  it("fails for a member without any client port, but not for a TLS-only member or with --live", async () => {
    await writeFile(join(dir, "myid"), "1");
    const lines = [`dataDir=${dir}`, `admin.serverPort=${port}`, "initLimit=5", "syncLimit=5"];
    for (const id of [1, 2, 3]) lines.push(`server.${id}=127.0.0.1:288${id}:388${id}`);
    handleRequest = createHandler({ serverId: 1, clientPort: -1 });
    const [code, text] = await runCheckWithConfig(lines);
    expect(code).to.equal(1);
    expect(text).to.match(/^not ready\nthe server has no client port/);
    expect(await runCheckWithConfig(lines, { live: true })).to.deep.equal([0, "live\n"]);
    handleRequest = createHandler({ serverId: 1, clientPort: -1, secureClientPort: 2281 });
    const tlsLines = [...lines, "secureClientPort=2281", `ssl.keyStore.location=${join(dir, "myid")}`];
    expect(await runCheckWithConfig(tlsLines)).to.deep.equal([0, "ready\n"]);
  });

  it("requires --port when --host is given and the AdminServer is disabled", async () => {
    const lines = [`dataDir=${dir}`, "clientPort=2181", "admin.enableServer=false"];
    const [code, text] = await runCheckWithConfig(lines, { host: "127.0.0.1" });
    expect([code, text]).to.deep.equal([2, text]);
    expect(text).to.match(/--host 127\.0\.0\.1 requires --port <n>/);
    expect(await runCheckWithConfig(lines, { host: "127.0.0.1", port })).to.deep.equal([0, "ready\n"]);
  });

  it("fails and prints the reasons if the server is not ready", async () => {
    handleRequest = createHandler({
      ready: false,
      reasons: ["no leader: looking for 12 s", "read-only mode"],
    });
    expect(await runCheck()).to.deep.equal([1, "not ready\nno leader: looking for 12 s\nread-only mode\n"]);
  });

  it("stays ready after a lease disconnect, which the doctor notes for an hour", async () => {
    const diagnose = async (ageMs: number, cause: string): Promise<string> => {
      handleRequest = createHandler({ lastLeaseDisconnect: { ageMs, cause } });
      expect(await runCheck()).to.deep.equal([0, "ready\n"]);
      const health = await checkHealth(loadConfig({ file: join(dir, "zoo.cfg") }).config);
      return checkLeaseDisconnect(health.lastLeaseDisconnect)
        .map((finding) => `${finding.weight}: ${finding.cause}`)
        .join();
    };
    expect(await diagnose(5000, "quorum")).to.match(/^note: .* 5 s ago, because a quorum did not renew/);
    expect(await diagnose(5000, "client")).to.include("its client sent nothing");
    expect(await diagnose(3_600_001, "quorum")).to.equal("");
  });

  async function hasPossibleDataLoss(reason: string, fields = {}): Promise<boolean | undefined> {
    handleRequest = createHandler({ ready: false, codes: ["no_leader"], reasons: [reason], ...fields });
    await runCheck();
    return (await checkHealth(loadConfig({ file: join(dir, "zoo.cfg") }).config)).leaderless
      ?.possibleDataLoss;
  }

  it("reads possible data loss from its field, whatever the reason says", async () => {
    expect(await hasPossibleDataLoss("reworded", { possibleDataLoss: true })).to.equal(true);
    expect(await hasPossibleDataLoss("no missing data", { possibleDataLoss: false })).to.equal(false);
  });

  it("treats a degraded server as ready unless the server is read-only", async () => {
    handleRequest = createHandler({ codes: ["memory_short"], reasons: ["memory is short"] });
    expect(await runCheck()).to.deep.equal([0, "ready\nmemory is short\n"]);
    handleRequest = createHandler({
      codes: ["read_only"],
      reasons: ["only reads are served"],
      role: "read-only",
    });
    expect(await runCheck()).to.deep.equal([1, "not ready\nonly reads are served\n"]);
    handleRequest = (_request, response) =>
      createHandler({ ready: undefined, live: true, role: "read-only" })(_request, response);
    expect(await runCheck([], true)).to.deep.equal([0, "live\n"]);
  });

  it("fails if the responding server's ID or ports do not match the configuration", async () => {
    handleRequest = createHandler({ serverId: 2 });
    const [code, text] = await runCheck();
    expect(code).to.equal(1);
    expect(text).to.include(
      "from a different server: got server 2, clientPort 2181; expected a standalone server",
    );
    handleRequest = createHandler({ clientPort: 2182 });
    expect((await runCheck())[0]).to.equal(1);
    handleRequest = createHandler({ secureClientPort: 2182 });
    expect((await runCheck())[0]).to.equal(1);
  });

  it("fails if a program other than Zabra responds on the port", async () => {
    handleRequest = (_request, response) => response.writeHead(200).end('{"ready":true}');
    const [code, text] = await runCheck();
    expect([code, /another process is using that port/.test(text)]).to.deep.equal([1, true]);
  });

  it("times out if the server hangs", async () => {
    handleRequest = () => undefined;
    const [code, text] = await runCheck();
    expect([code, /timed out after 1000 ms; the server is hung or overloaded$/m.test(text)]).to.deep.equal([
      1,
      true,
    ]);
  });

  it("exits with code 1 for a closed port and 2 for an invalid configuration", async () => {
    await new Promise((resolve) => adminServer.close(resolve));
    const [code, text] = await runCheck();
    expect([code, /connection refused/.test(text)]).to.deep.equal([1, true]);
    expect((await runCheck(["tickTime=never"]))[0]).to.equal(2);
  });

  /** Writes a key store and a matching trust store, and returns the settings that point to them. */
  async function writeStores(prefix: string, name: string): Promise<string[]> {
    const { pem, certPem } = createCertificate({ name });
    const [keyStorePath, trustStorePath] = [join(dir, `${name}.pem`), join(dir, `${name}-ca.pem`)];
    await Promise.all([writeFile(keyStorePath, pem), writeFile(trustStorePath, certPem)]);
    return [`${prefix}.keyStore.location=${keyStorePath}`, `${prefix}.trustStore.location=${trustStorePath}`];
  }

  it("authenticates with the server's own certificate if admin.needClientAuth is set", async () => {
    const storeSettings = await writeStores("ssl.quorum", "server");
    const httpsSettings = ["admin.forceHttps=true", "admin.needClientAuth=true"];
    const server = await AdminTestServer.start([...httpsSettings, ...storeSettings]);
    const baseSettings = [
      `dataDir=${dir}`,
      `clientPort=${server.port}`,
      `admin.serverPort=${server.adminPort}`,
    ];
    try {
      expect(await runCheckWithConfig([...baseSettings, ...httpsSettings, ...storeSettings])).to.deep.equal([
        0,
        "ready\n",
      ]);
      const untrustedStoreSettings = await writeStores("ssl.quorum", "stranger");
      const [code, text] = await runCheckWithConfig([
        ...baseSettings,
        ...httpsSettings,
        ...untrustedStoreSettings,
      ]);
      expect(code).to.equal(0);
      expect(text).to.match(/is running in standalone mode, .*must be reachable and accept the certificate/);
    } finally {
      await server.stop();
    }
  });

  it("checks a server that has only a TLS port", async () => {
    const storeSettings = await writeStores("ssl", "server");
    const config = Object.fromEntries(storeSettings.map((line) => line.split("=")));
    const server = await startServer({ config: { secureClientPort: 0, ...config } });
    const lines = [`dataDir=${dir}`, `secureClientPort=${server.securePort}`, "admin.enableServer=false"];
    try {
      const [code, text] = await runCheckWithConfig([...lines, ...storeSettings]);
      expect([code, text.split(/[.,]/)[3]]).to.deep.equal([
        0,
        `1:${server.securePort} is running in standalone mode`,
      ]);
    } finally {
      await server.stop();
    }
  });

  for (const [subject, response, expectedCode] of [
    ["a server without a leader", "This ZooKeeper instance is not currently serving requests\n", 0],
    ["a read-only server", "READ-ONLY mode; serving only read-only clients\nMode: read-only\n", 0],
    ["another program", "HTTP/1.1 400 Bad Request\r\n", 1],
  ] as const)
    it(`exits with code ${expectedCode} for --live if the client port belongs to ${subject}`, async () => {
      const server = createTcpServer((socket) => socket.once("data", () => socket.end(response)));
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
      try {
        const lines = ["admin.enableServer=false", `clientPort=${(server.address() as AddressInfo).port}`];
        const [[liveCode], [readyCode]] = [await runCheck(lines, true), await runCheck(lines)];
        expect([liveCode, readyCode]).to.deep.equal([expectedCode, 1]);
      } finally {
        server.close();
      }
    });

  it("falls back to the client port if the AdminServer is disabled", async () => {
    const server = await startServer();
    try {
      const [code, text] = await runCheck(["admin.enableServer=false", `clientPort=${server.port}`]);
      expect([code, text]).to.deep.equal([
        0,
        `127.0.0.1:${server.port} is running in standalone mode, which does not guarantee that it can commit writes; ` +
          "set admin.enableServer=true to check whether writes would succeed\n",
      ]);
    } finally {
      await server.stop();
    }
  });
});
