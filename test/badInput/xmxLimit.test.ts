import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { runCli } from "../cli/cliProcess.ts";
import { findFreePorts } from "../harness/freePorts.ts";
import { sendHttpRequest } from "../harness/httpClient.ts";
import { LimitedServer } from "../harness/limitedServer.ts";
import { join, toForwardSlashes } from "../harness/portablePaths.ts";
import { getSampleValue, parsePrometheus } from "../harness/prometheusText.ts";
import { encodeCreateBody, encodeInt, encodeString, RawClient } from "../harness/rawClient.ts";

const memoryLimitMb = 96;
const dataBytes = 500_000;
const quotaExceededCode = -125;
const createOpCode = 1;
const deleteOpCode = 2;

describe("a server with an -Xmx memory limit", function () {
  this.timeout(60_000);
  let server: LimitedServer;
  let client: RawClient;

  beforeEach(async () => {
    server = new LimitedServer(["--memory", "--port", "0"], { jvmFlags: `-Xmx${memoryLimitMb}m` });
    client = await RawClient.open(await server.ready);
    expect(await client.connect()).to.equal(true);
  });

  afterEach(async () => {
    client.close();
    await server.stop();
  });

  const createZnode = async (path: string): Promise<number> =>
    (await client.request(1, createOpCode, encodeCreateBody(path, Buffer.alloc(dataBytes)))).err;
  const deleteZnode = async (path: string): Promise<number> =>
    (await client.request(1, deleteOpCode, encodeString(path), encodeInt(-1))).err;

  it("rejects creates with QuotaExceeded until deletes free enough memory", async () => {
    let count = 0;
    while ((await createZnode(`/${count}`)) === 0) count++;
    expect(await createZnode(`/${count}`)).to.equal(quotaExceededCode);
    expect(count * dataBytes).to.be.within(memoryLimitMb * 0.4 * 2 ** 20, memoryLimitMb * 2 ** 20);
    for (let i = 0; i < count; i++) expect(await deleteZnode(`/${i}`)).to.equal(0);
    while ((await createZnode("/again")) !== 0) continue;
  });

  it("answers du in several pages while it rejects writes", async () => {
    const smallCount = 6000;
    const zk = await connect(`127.0.0.1:${await server.ready}`);
    try {
      await zk.create("/small");
      await Promise.all(Array.from({ length: smallCount }, (_, i) => zk.create(`/small/${i}`)));
    } finally {
      await zk.close();
    }
    let count = 0;
    while ((await createZnode(`/${count}`)) === 0) count++;
    const address = `127.0.0.1:${await server.ready}`;
    const { code, stdout } = await runCli("shell", "--server", address, "--json", "du", "-n", "1");
    expect(code).to.equal(0);
    // The root and the three znodes of /zookeeper are counted too.
    expect(JSON.parse(stdout).znodes).to.equal(count + smallCount + 5);
    expect(await createZnode(`/${count}`)).to.equal(quotaExceededCode);
  });

  it("does not count collectible garbage toward the limit", async () => {
    for (let i = 0; i < 250; i++)
      expect([await createZnode("/a"), await deleteZnode("/a")]).to.deep.equal([0, 0]);
  });
});

describe("monitoring a server with an -Xmx memory limit", function () {
  this.timeout(60_000);

  it("shows in the metrics and the doctor that znodes have filled the memory", async () => {
    const dir = mkdtempSync(join(tmpdir(), "zabra-xmx-"));
    const configFile = join(dir, "zoo.cfg");
    const [clientPort, adminPort, metricsPort] = await findFreePorts(3);
    const lines = [
      `dataDir=${toForwardSlashes(dir)}`,
      `clientPort=${clientPort}`,
      `admin.serverPort=${adminPort}`,
      "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      `metricsProvider.httpPort=${metricsPort}`,
    ];
    writeFileSync(configFile, lines.join("\n"));
    const server = new LimitedServer([configFile], { jvmFlags: `-Xmx${memoryLimitMb}m` });
    const client = await RawClient.open(await server.ready);
    try {
      await client.connect();
      for (let count = 0, code = 0; code !== quotaExceededCode; count++)
        code = (await client.request(1, createOpCode, encodeCreateBody(`/${count}`, Buffer.alloc(dataBytes))))
          .err;
      const families = parsePrometheus((await sendHttpRequest(metricsPort, "/metrics")).body);
      const limitBytes = memoryLimitMb * 2 ** 20;
      for (const [usedName, limitName, labels] of [
        ["zabra_memory_used_bytes", "zabra_memory_limit_bytes", { limit: "java_heap" }],
        ["jvm_memory_bytes_used", "jvm_memory_bytes_max", { area: "heap" }],
      ] as const) {
        expect(getSampleValue(families, limitName, labels), limitName).to.equal(limitBytes);
        expect(getSampleValue(families, usedName, labels), usedName).to.be.above(0.8 * limitBytes);
      }
      const { healthy, findings } = JSON.parse((await runCli("doctor", configFile, "--json")).stdout);
      expect(healthy).to.equal(false);
      expect(findings.map(({ kind }: { kind: string }) => kind)).to.include("memory");
      const remoteResult = await runCli("doctor", `127.0.0.1:${clientPort}`);
      expect([remoteResult.code, remoteResult.stdout.includes("memory is low")]).to.deep.equal([1, true]);
      const { stdout } = await runCli("shell", "--server", `127.0.0.1:${clientPort}`, "du");
      expect(stdout).to.match(/^ +500,00\d +1 {2}\/\d+$/m);
    } finally {
      client.close();
      await server.stop();
      rmSync(dir, { recursive: true });
    }
  });
});
