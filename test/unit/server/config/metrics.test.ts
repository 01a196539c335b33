import { expect } from "chai";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import type { MetricsConfig } from "../../../../src/server/config/serverConfig.ts";

const metricsPackage = "org.apache.zookeeper.metrics.";
const className = `${metricsPackage}prometheus.PrometheusMetricsProvider`;

function load(settings: Readonly<Record<string, string>>): {
  readonly metrics: MetricsConfig | null;
  readonly warnings: readonly string[];
} {
  const prefixedEntries = Object.entries(settings).map(([name, value]) => [`metricsProvider.${name}`, value]);
  const { config, warnings } = loadConfig({
    keys: Object.fromEntries(prefixedEntries),
    overrides: { port: "0", memory: true },
  });
  return { metrics: config.metrics, warnings: warnings.filter((text) => text.includes("metricsProvider")) };
}

describe("metricsProvider.*", () => {
  it("disables the exporter if className is unset, DefaultMetricsProvider or NullMetricsProvider", () => {
    for (const settings of [
      {},
      { className: `${metricsPackage}impl.DefaultMetricsProvider` },
      { className: `${metricsPackage}impl.NullMetricsProvider` },
    ])
      expect(load(settings)).to.deep.equal({ metrics: null, warnings: [] });
  });

  it("defaults to port 7000 on all interfaces, as in ZooKeeper", () => {
    expect(load({ className }).metrics).to.deep.equal({
      ports: [{ key: "metricsProvider.httpPort", address: { host: null, port: 7000 }, tls: null }],
      exportJvmInfo: true,
      usesNamesOf310: false,
      hostNames: [],
    });
  });

  it("applies httpHost, httpPort and exportJvmInfo", () => {
    const settings = {
      httpHost: "127.0.0.1",
      httpPort: "7001",
      exportJvmInfo: "false",
      numWorkerThreads: "0",
    };
    expect(load({ className, ...settings })).to.deep.equal({
      metrics: {
        ports: [{ key: "metricsProvider.httpPort", address: { host: "127.0.0.1", port: 7001 }, tls: null }],
        exportJvmInfo: false,
        usesNamesOf310: false,
        hostNames: [],
      },
      warnings: [],
    });
  });

  it("supports httpsPort alone, alongside httpPort, or on the same port as httpPort", () => {
    const storeSettings = { "ssl.keyStore.location": "/k.pem", "ssl.trustStore.location": "/t.pem" };
    const getPorts = (settings: Readonly<Record<string, string>>): unknown =>
      load({ className, ...storeSettings, ...settings }).metrics?.ports.map(({ address, tls }) => [
        address.port,
        tls?.allowsPlaintext ?? "plain",
      ]);
    expect(getPorts({ httpsPort: "7443" })).to.deep.equal([[7443, false]]);
    expect(getPorts({ httpsPort: "7443", httpPort: "7000" })).to.deep.equal([
      [7000, "plain"],
      [7443, false],
    ]);
    expect(getPorts({ httpsPort: "7443", httpPort: "7443" })).to.deep.equal([[7443, true]]);
    expect(() => getPorts({ httpPort: "-1" })).to.throw(/enable at least one port/);
    expect(() => load({ className, httpsPort: "7443" })).to.throw(
      /trustStore\.location; configure a trust store/,
    );
  });

  it("accepts shaded or repackaged ZooKeeper provider classes", () => {
    const pulsarClassName = "org.apache.pulsar.metrics.prometheus.zookeeper.PrometheusMetricsProvider";
    expect(load({ className: pulsarClassName, httpPort: "8000" })).to.deep.equal(
      load({ className, httpPort: "8000" }),
    );
    const shadedClassName = `org.apache.hadoop.shaded.${metricsPackage}impl.NullMetricsProvider`;
    expect(load({ className: shadedClassName })).to.deep.equal({ metrics: null, warnings: [] });
  });

  it("disables the exporter with a warning if className is unknown", () => {
    for (const unknownClassName of ["my.Provider", "my.PrometheusPusher"]) {
      const { metrics, warnings } = load({ className: unknownClassName });
      expect(metrics).to.equal(null);
      expect(warnings.join()).to.include(
        `${unknownClassName}: Zabra cannot load this Java class, so no metrics`,
      );
    }
  });

  it("uses the built-in exporter for an unknown Prometheus class if httpPort is set", () => {
    const { metrics, warnings } = load({ className: "my.PrometheusExporter", httpPort: "8000" });
    expect(metrics?.ports[0].address.port).to.equal(8000);
    expect(warnings.join()).to.include("the built-in Prometheus exporter is used");
  });

  it("rejects a port that is out of range", () => {
    expect(() => load({ className, httpPort: "70000" })).to.throw(/httpPort=70000: must be a port/);
  });

  it("warns if httpPort is set without className", () => {
    expect(load({ httpPort: "7001" }).warnings).to.have.length(1);
  });
});
