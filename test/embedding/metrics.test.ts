import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { startServer, type StartedServer, type StartOptions } from "../../src/index.ts";
import { askHttp, type HttpAnswer } from "../support/askHttp.ts";
import { makeCertificate } from "../support/certificates.ts";
import { parsePrometheus, sampleOf } from "../support/prometheusText.ts";
import { createBody, RawClient, text } from "../support/rawClient.ts";
import { word } from "../ensemble/testEnsemble.ts";

const className = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
const exporter = {
  "metricsProvider.className": className,
  "metricsProvider.httpHost": "127.0.0.1",
  "metricsProvider.httpPort": 0,
};

const ask = (port: number, method = "GET", path = "/metrics"): Promise<HttpAnswer> =>
  askHttp(port, path, { method });

describe("the Prometheus exporter", () => {
  let server: StartedServer | null = null;
  let folder: string;

  async function start(options: StartOptions): Promise<StartedServer> {
    server = await startServer(options);
    return server;
  }

  before(async () => (folder = await mkdtemp(join(tmpdir(), "zabra-metrics-"))));

  after(() => rm(folder, { recursive: true }));

  afterEach(() => server?.stop());

  it("exposes client activity on metricsProvider.httpPort", async () => {
    const { port, metricsPort } = await start({ config: exporter });
    const client = await RawClient.open(port);
    await client.connect();
    for (let i = 0; i < 3; i++) await client.ask(i + 1, 1, createBody(`/a${i}`));
    const { status, headers, body } = await ask(metricsPort);
    expect([status, headers["content-type"]]).to.deep.equal([
      200,
      "text/plain; version=0.0.4; charset=utf-8",
    ]);
    const families = parsePrometheus(body);
    expect(sampleOf(families, "num_alive_connections")).to.equal(1);
    expect(sampleOf(families, "updatelatency_count")).to.equal(4);
    expect(sampleOf(families, "updatelatency", { quantile: "0.5" })).to.be.at.least(0);
    expect(sampleOf(families, "dbinittime_count")).to.equal(0);
    expect(sampleOf(families, "process_cpu_seconds_total")).to.be.greaterThan(0);
    client.close();
  });

  it("measures event loop pauses when jvm.pause.monitor is set", async () => {
    const pauses = { "jvm.pause.monitor": true, "jvm.pause.sleep.time.ms": 1 };
    const { metricsPort } = await start({ config: { ...exporter, ...pauses } });
    const count = async (): Promise<number> =>
      sampleOf(parsePrometheus((await ask(metricsPort)).body), "jvm_pause_time_ms_count") ?? -1;
    while ((await count()) === 0);
    expect(await count()).to.be.greaterThan(0);
  });

  it("rejects TRACE and returns 404 for other paths", async () => {
    const { metricsPort } = await start({ config: { ...exporter, "metricsProvider.exportJvmInfo": false } });
    expect((await ask(metricsPort, "TRACE")).status).to.equal(403);
    expect((await ask(metricsPort, "GET", "/")).status).to.equal(404);
    expect((await ask(metricsPort, "HEAD")).body).to.equal("");
    const posted = await ask(metricsPort, "POST");
    expect(posted.body).to.include("znode_count").and.not.include("process_cpu");
  });

  it("filters samples by name[], as ZooKeeper does", async () => {
    const { metricsPort } = await start({ config: exporter });
    const only = async (...names: readonly string[]): Promise<string[]> => {
      const query = names.map((name) => `name[]=${name}`).join("&");
      const { body } = await ask(metricsPort, "GET", `/metrics?${query}`);
      return body.split("\n").map((line) => line.replace(/ [\d.E]+$/, ""));
    };
    expect(await only("znode_count", "zabra_ready", "znode_count", "nothing")).to.deep.equal([
      "# HELP znode_count znode_count",
      "# TYPE znode_count gauge",
      "znode_count",
      "# HELP zabra_ready Whether a write would succeed now",
      "# TYPE zabra_ready gauge",
      "zabra_ready",
      "",
    ]);
    // The filter matches sample names, not metric family names.
    expect(await only("readlatency_count")).to.deep.equal([
      "# HELP readlatency readlatency",
      "# TYPE readlatency summary",
      "readlatency_count",
      "",
    ]);
    expect((await only("readlatency")).slice(2)).to.deep.equal([
      'readlatency{quantile="0.5"} NaN',
      'readlatency{quantile="0.9"} NaN',
      'readlatency{quantile="0.99"} NaN',
      "",
    ]);
    expect(await only("zookeeper_znode_count")).to.deep.equal([""]);
  });

  it("exposes latency histograms and a readiness gauge", async () => {
    const { port, metricsPort } = await start({
      dataDir: await mkdtemp(join(folder, "data")),
      config: exporter,
    });
    const client = await RawClient.open(port);
    await client.connect();
    for (let i = 0; i < 2; i++) await client.ask(i + 1, 1, createBody(`/a${i}`));
    for (let i = 0; i < 4; i++) await client.ask(i + 1, 3, text("/a"), Buffer.of(0));
    const families = parsePrometheus((await ask(metricsPort)).body);
    const value = (name: string, labels = {}): number => sampleOf(families, name, labels) ?? -1;
    expect(value("zabra_write_seconds_count")).to.equal(3);
    expect(value("zabra_read_seconds_count")).to.equal(4);
    expect(value("zabra_fsync_seconds_count")).to.be.at.least(1);
    for (const name of ["zabra_write_seconds", "zabra_read_seconds", "zabra_fsync_seconds"]) {
      expect(value(`${name}_sum`), name)
        .to.be.greaterThan(0)
        .and.lessThan(60);
      expect(value(`${name}_bucket`, { le: "+Inf" }), name).to.equal(value(`${name}_count`));
    }
    expect(value("zabra_ready")).to.equal(1);
    expect(value("zabra_role", { role: "standalone" })).to.equal(1);
    client.close();
  });

  it("leaves mntr unchanged, and srst does not reset its counters", async () => {
    const words = { "4lw.commands.whitelist": "*" };
    const { port } = await start({ config: { ...exporter, ...words } });
    const client = await RawClient.open(port);
    await client.connect();
    await word(port, "srst");
    expect(await word(port, "mntr"))
      .to.match(/^zk_cnt_updatelatency\t1$/m)
      .and.match(/^zk_p50_updatelatency\t\d+$/m);
    client.close();
  });

  it("serves TLS on metricsProvider.httpsPort and requires a client certificate by default", async () => {
    const own = makeCertificate({ name: "localhost", hosts: ["127.0.0.1"] });
    const prometheus = makeCertificate({ name: "prometheus" });
    const [keyStore, trustStore] = [join(folder, "key.pem"), join(folder, "trust.pem")];
    await writeFile(keyStore, own.pem);
    await writeFile(trustStore, prometheus.certPem);
    const { "metricsProvider.httpPort": _, ...others } = exporter;
    const { metricsPort } = await start({
      config: {
        ...others,
        "metricsProvider.httpsPort": 0,
        "metricsProvider.ssl.keyStore.location": keyStore,
        "metricsProvider.ssl.trustStore.location": trustStore,
      },
    });
    const question = {
      isTls: true,
      ca: own.certPem,
      servername: "localhost",
      checkServerIdentity: () => undefined,
    };
    const known = { ...question, key: prometheus.keyPem, cert: prometheus.certPem };
    expect((await askHttp(metricsPort, "/metrics", known)).body).to.include("znode_count");
    expect(await askHttp(metricsPort, "/metrics", question).catch(() => "refused")).to.equal("refused");
  });

  it("is disabled by default", async () => {
    expect((await start({})).metricsPort).to.equal(-1);
  });

  it("logs a warning instead of failing startup if its port is in use", async () => {
    const other = createServer().listen(0, "127.0.0.1");
    await once(other, "listening");
    const lines: string[] = [];
    const keep = (...words: unknown[]): void => void lines.push(words.map(String).join(" "));
    const log = { debug: keep, info: keep, warn: keep, error: keep, trace: keep };
    const httpPort = (other.address() as AddressInfo).port;
    const { port, metricsPort } = await start({
      config: { ...exporter, "metricsProvider.httpPort": httpPort },
      log,
    });
    expect(metricsPort).to.equal(-1);
    expect(lines.filter((line) => line.includes("no metrics for Prometheus"))).to.have.length(1);
    const client = await RawClient.open(port);
    expect(await client.connect()).to.equal(true);
    client.close();
    other.close();
  });

  it("is skipped if metricsProvider.className is unknown", async () => {
    const { metricsPort } = await start({ config: { "metricsProvider.className": "my.Own" }, log: "silent" });
    expect(metricsPort).to.equal(-1);
  });
});
