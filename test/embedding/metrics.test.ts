import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { startServer, type StartedServer, type StartOptions } from "../../src/index.ts";
import { runFourLetterCommand } from "../ensemble/testEnsemble.ts";
import { createCertificate } from "../harness/certificates.ts";
import { sendHttpRequest, type HttpResponse } from "../harness/httpClient.ts";
import { getSampleValue, parsePrometheus } from "../harness/prometheusText.ts";
import { encodeCreateBody, encodeString, Op, RawClient } from "../harness/rawClient.ts";

const { version } = JSON.parse(await readFile(new URL("../../package.json", import.meta.url), "utf8"));
const providerClassName = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
const exporterConfig = {
  "metricsProvider.className": providerClassName,
  "metricsProvider.httpHost": "127.0.0.1",
  "metricsProvider.httpPort": 0,
};

const scrape = (port: number, method = "GET", path = "/metrics"): Promise<HttpResponse> =>
  sendHttpRequest(port, path, { method });

describe("the Prometheus exporter", () => {
  let server: StartedServer | null = null;
  let tempDir: string;

  async function start(options: StartOptions): Promise<StartedServer> {
    server = await startServer(options);
    return server;
  }

  before(async () => (tempDir = await mkdtemp(join(tmpdir(), "zabra-metrics-"))));

  after(() => rm(tempDir, { recursive: true }));

  afterEach(() => server?.stop());

  it("serves request and connection metrics on metricsProvider.httpPort", async () => {
    const { port, metricsPort } = await start({ config: exporterConfig });
    const client = await RawClient.open(port);
    await client.connect();
    for (let i = 0; i < 3; i++) await client.request(i + 1, Op.create, encodeCreateBody(`/a${i}`));
    const { status, headers, body } = await scrape(metricsPort);
    expect([status, headers["content-type"]]).to.deep.equal([
      200,
      "text/plain; version=0.0.4; charset=utf-8",
    ]);
    const families = parsePrometheus(body);
    expect(getSampleValue(families, "num_alive_connections")).to.equal(1);
    expect(getSampleValue(families, "updatelatency_count")).to.equal(4);
    expect(getSampleValue(families, "updatelatency", { quantile: "0.5" })).to.be.at.least(0);
    expect(getSampleValue(families, "dbinittime_count")).to.equal(0);
    expect(getSampleValue(families, "process_cpu_seconds_total")).to.be.greaterThan(0);
    client.close();
  });

  it("measures event loop pauses when jvm.pause.monitor is set", async () => {
    const pauseConfig = { "jvm.pause.monitor": true, "jvm.pause.sleep.time.ms": 1 };
    const { metricsPort } = await start({ config: { ...exporterConfig, ...pauseConfig } });
    const getPauseCount = async (): Promise<number> =>
      getSampleValue(parsePrometheus((await scrape(metricsPort)).body), "jvm_pause_time_ms_count") ?? -1;
    while ((await getPauseCount()) === 0);
    expect(await getPauseCount()).to.be.greaterThan(0);
  });

  for (const version of [undefined, "3.9", "3.10", "3.11"])
    it(`uses the names of ZooKeeper 3.10 only on request: zabra.prometheusNames=${version}`, async () => {
      const naming = version === undefined ? {} : { "zabra.prometheusNames": version };
      const { metricsPort } = await start({ config: { ...exporterConfig, ...naming } });
      const { body } = await scrape(metricsPort);
      const series = body.split("\n").map((line) => line.split(" ")[0]);
      for (const [of39, of310] of [
        ["looking_count", "looking_count_total"],
        ['updatelatency{quantile="0.9"}', 'updatelatency{quantile="0.95"}'],
        ['jvm_memory_bytes_max{area="heap"}', 'jvm_memory_max_bytes{area="heap"}'],
        ['jvm_memory_pool_bytes_used{pool="old_space"}', 'jvm_memory_pool_used_bytes{pool="old_space"}'],
      ]) {
        const [present, absent] = version === "3.10" ? [of310, of39] : [of39, of310];
        expect(series).to.include(present).and.not.include(absent);
      }
      expect(series).to.include.members(["op_count_total", "process_cpu_seconds_total", "zabra_ready"]);
      expect(parsePrometheus(body).get("znode_count")?.type).to.equal("gauge");
    });

  it("rejects TRACE requests and paths other than /metrics", async () => {
    const { metricsPort } = await start({
      config: { ...exporterConfig, "metricsProvider.exportJvmInfo": false },
    });
    expect((await scrape(metricsPort, "TRACE")).status).to.equal(403);
    expect((await scrape(metricsPort, "GET", "/")).status).to.equal(404);
    expect((await scrape(metricsPort, "HEAD")).body).to.equal("");
    const postResponse = await scrape(metricsPort, "POST");
    expect(postResponse.body).to.include("znode_count").and.not.include("process_cpu");
  });

  it("filters samples by the name[] query parameter", async () => {
    const { metricsPort } = await start({ config: exporterConfig });
    const scrapeFiltered = async (...names: readonly string[]): Promise<string[]> => {
      const query = names.map((name) => `name[]=${name}`).join("&");
      const { body } = await scrape(metricsPort, "GET", `/metrics?${query}`);
      return body.split("\n").map((line) => line.replace(/ [\d.E]+$/, ""));
    };
    expect(await scrapeFiltered("znode_count", "zabra_ready", "znode_count", "nothing")).to.deep.equal([
      "# HELP znode_count znode_count",
      "# TYPE znode_count gauge",
      "znode_count",
      "# HELP zabra_ready Whether the server has no health problem that affects writes",
      "# TYPE zabra_ready gauge",
      "zabra_ready",
      "",
    ]);
    // The filter matches sample names, not metric family names.
    expect(await scrapeFiltered("readlatency_count")).to.deep.equal([
      "# HELP readlatency readlatency",
      "# TYPE readlatency summary",
      "readlatency_count",
      "",
    ]);
    expect((await scrapeFiltered("readlatency")).slice(2)).to.deep.equal([
      'readlatency{quantile="0.5"} NaN',
      'readlatency{quantile="0.9"} NaN',
      'readlatency{quantile="0.99"} NaN',
      "",
    ]);
    expect(await scrapeFiltered("zookeeper_znode_count")).to.deep.equal([""]);
  });

  it("exposes latency histograms and a readiness gauge", async () => {
    const { port, metricsPort } = await start({
      dataDir: await mkdtemp(join(tempDir, "data")),
      config: exporterConfig,
    });
    const client = await RawClient.open(port);
    await client.connect();
    for (let i = 0; i < 2; i++) await client.request(i + 1, Op.create, encodeCreateBody(`/a${i}`));
    for (let i = 0; i < 4; i++) await client.request(i + 1, Op.exists, encodeString("/a"), Buffer.of(0));
    const families = parsePrometheus((await scrape(metricsPort)).body);
    const getValue = (name: string, labels = {}): number => getSampleValue(families, name, labels) ?? -1;
    expect(getValue("zabra_write_seconds_count")).to.equal(3);
    expect(getValue("zabra_read_seconds_count")).to.equal(4);
    expect(getValue("zabra_fsync_seconds_count")).to.be.at.least(1);
    for (const name of ["zabra_write_seconds", "zabra_read_seconds", "zabra_fsync_seconds"]) {
      expect(getValue(`${name}_sum`), name)
        .to.be.greaterThan(0)
        .and.lessThan(60);
      expect(getValue(`${name}_bucket`, { le: "+Inf" }), name).to.equal(getValue(`${name}_count`));
    }
    expect(getValue("zabra_ready")).to.equal(1);
    expect(getValue("zabra_build_info", { version })).to.equal(1);
    for (const limit of ["machine", "js_heap"])
      expect(getValue("zabra_memory_used_bytes", { limit })).to.be.within(
        1,
        getValue("zabra_memory_limit_bytes", { limit }),
      );
    expect(getValue("zabra_role", { role: "standalone" })).to.equal(1);
    client.close();
  });

  it("leaves mntr counters intact after srst", async () => {
    const whitelistConfig = { "4lw.commands.whitelist": "*" };
    const { port } = await start({ config: { ...exporterConfig, ...whitelistConfig } });
    const client = await RawClient.open(port);
    await client.connect();
    await runFourLetterCommand(port, "srst");
    expect(await runFourLetterCommand(port, "mntr"))
      .to.match(/^zk_cnt_updatelatency\t1$/m)
      .and.match(/^zk_p50_updatelatency\t\d+$/m);
    client.close();
  });

  it("requires a client certificate on metricsProvider.httpsPort by default", async () => {
    const serverCert = createCertificate({ name: "localhost", hosts: ["127.0.0.1"] });
    const clientCert = createCertificate({ name: "prometheus" });
    const [keyStore, trustStore] = [join(tempDir, "key.pem"), join(tempDir, "trust.pem")];
    await writeFile(keyStore, serverCert.pem);
    await writeFile(trustStore, clientCert.certPem);
    const { "metricsProvider.httpPort": _, ...baseConfig } = exporterConfig;
    const { metricsPort } = await start({
      config: {
        ...baseConfig,
        "metricsProvider.httpsPort": 0,
        "metricsProvider.ssl.keyStore.location": keyStore,
        "metricsProvider.ssl.trustStore.location": trustStore,
      },
    });
    const tlsOptions = {
      isTls: true,
      ca: serverCert.certPem,
      servername: "localhost",
      checkServerIdentity: () => undefined,
    };
    const mutualTlsOptions = { ...tlsOptions, key: clientCert.keyPem, cert: clientCert.certPem };
    expect((await sendHttpRequest(metricsPort, "/metrics", mutualTlsOptions)).body).to.include("znode_count");
    expect(await sendHttpRequest(metricsPort, "/metrics", tlsOptions).catch(() => "refused")).to.equal(
      "refused",
    );
  });

  it("is disabled by default", async () => {
    expect((await start({})).metricsPort).to.equal(-1);
  });

  it("logs a warning instead of failing startup if its port is in use", async () => {
    const blockingServer = createServer().listen(0, "127.0.0.1");
    await once(blockingServer, "listening");
    const lines: string[] = [];
    const recordLine = (...args: unknown[]): void => void lines.push(args.map(String).join(" "));
    const log = {
      debug: recordLine,
      info: recordLine,
      warn: recordLine,
      error: recordLine,
      trace: recordLine,
    };
    const httpPort = (blockingServer.address() as AddressInfo).port;
    const { port, metricsPort } = await start({
      config: { ...exporterConfig, "metricsProvider.httpPort": httpPort },
      log,
    });
    expect(metricsPort).to.equal(-1);
    expect(lines.filter((line) => line.includes("the Prometheus exporter cannot listen"))).to.have.length(1);
    const client = await RawClient.open(port);
    expect(await client.connect()).to.equal(true);
    client.close();
    blockingServer.close();
  });

  it("does not start if metricsProvider.className is unknown", async () => {
    const { metricsPort } = await start({ config: { "metricsProvider.className": "my.Own" }, log: "silent" });
    expect(metricsPort).to.equal(-1);
  });
});
