// Verifies the configuration guide, and the parts of the settings reference that its generator cannot check.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { loadSampleConfig } from "../../scripts/docs/settings.ts";
import { formatConfig } from "../../src/cli/serve/printConfigCommand.ts";
import { QuorumConfig } from "../../src/core/zab/quorum/quorumConfig.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { isPeerAuthRequired } from "../../src/server/config/quorumSecurityConfig.ts";
import { otherProperties } from "../../src/server/config/settings/otherProperties.ts";
import { SETTING_SPECS } from "../../src/server/config/settingsTable.ts";
import { getDefaultTlsSettings } from "../../src/server/config/tlsConfig.ts";
import { buildProtocolOptions } from "../../src/server/tls/protocolsAndCiphers.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const serverLines = [1, 2, 3].map((sid) => `server.${sid}=127.0.0.1:${2887 + sid}:${3887 + sid}`);
const ensembleLines = ["clientPort=2181", "initLimit=10", "syncLimit=5", ...serverLines];

describe("the settings reference", () => {
  it("has a row for every declared setting and property", () => {
    const page = readFileSync(join(root, "docs/reference/settings.md"), "utf8");
    const names = [...SETTING_SPECS.map(({ name }) => name), ...Object.keys(otherProperties)];
    expect(names.filter((name) => !page.includes(`\n| \`${name}\` `))).to.deep.equal([]);
  });

  it("states that the client ports listen on all addresses", () => {
    const { network } = loadSampleConfig(["clientPort=2181", "secureClientPort=2281"]);
    expect([network.clientAddress?.host, network.secureClientAddress?.host]).to.deep.equal([null, null]);
  });

  it("states which settings are required", () => {
    expect(() => loadConfig({ args: ["2181", ""] })).to.throw("dataDir");
    for (const name of ["initLimit", "syncLimit"])
      expect(() => loadSampleConfig(ensembleLines.filter((line) => !line.startsWith(name)))).to.throw(
        `${name}: is not set`,
      );
  });

  it("states that the session timeouts and the extra buffer size follow other settings", () => {
    const { sessions, limits } = loadSampleConfig(["clientPort=2181", "tickTime=100", "jute.maxbuffer=5000"]);
    expect([sessions.minSessionTimeoutMs, sessions.maxSessionTimeoutMs]).to.deep.equal([200, 2000]);
    expect(limits.juteMaxBufferExtraBytes).to.equal(5000);
  });

  it("states that a voter in a group has weight 1", () => {
    const config = QuorumConfig.fromText([...serverLines, "group.1=1:2:3"].join("\n"));
    expect(config.getWeight(1n)).to.equal(1);
  });

  it("states that TLSv1.2 and TLSv1.3 are enabled on every port", () => {
    for (const prefix of ["ssl.", "ssl.quorum.", "metricsProvider.ssl."] as const)
      expect(buildProtocolOptions(getDefaultTlsSettings(prefix))).to.include({
        minVersion: "TLSv1.2",
        maxVersion: "TLSv1.3",
      });
  });

  it("states that quorum TLS requires certificates", () => {
    const { ensemble } = loadSampleConfig([...ensembleLines, "sslQuorum=true"]);
    expect(isPeerAuthRequired(ensemble?.tls ?? null, null)).to.equal(true);
  });

  it("states that an HTTPS metrics port disables the HTTP port", () => {
    const { metrics } = loadSampleConfig([
      "clientPort=2181",
      "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      "metricsProvider.httpsPort=7443",
      "metricsProvider.ssl.need.client.auth=false",
    ]);
    expect(metrics?.ports.map(({ key }) => key)).to.deep.equal(["metricsProvider.httpsPort"]);
  });
});

describe("the configuration guide", () => {
  it("has an example zoo.cfg that loads", () => {
    const guide = readFileSync(join(root, "docs/configuration.md"), "utf8");
    const [, example = ""] = /```properties\r?\n([^`]+)```/.exec(guide) ?? [];
    const { disk, fourLetterWords } = loadSampleConfig(example.split("\n"));
    expect(disk.autopurgePurgeIntervalHours).to.equal(1);
    expect(fourLetterWords.whitelist).to.equal("ruok,mntr");
  });

  it("lists the sources in order of precedence", () => {
    const variables = ["JVMFLAGS", "SERVER_JVMFLAGS"];
    const scripts = ["java.env", "zookeeper-env.sh"];
    const sharedVariables = ["_JAVA_OPTIONS", "JDK_JAVA_OPTIONS", "JAVA_TOOL_OPTIONS"];
    const sources = ["zoo.cfg", "arguments", ...variables, ...scripts, ...sharedVariables];
    const dir = mkdtempSync(join(tmpdir(), "zabra-precedence-"));
    const file = join(dir, "zoo.cfg");
    try {
      // Each source sets maxCnxns to its own rank. The sources above `rank` are left empty.
      for (const [rank, source] of sources.entries()) {
        const getOption = (name: string): string =>
          sources.indexOf(name) < rank ? "" : `-Dzookeeper.maxCnxns=${sources.indexOf(name)}`;
        writeFileSync(file, `clientPort=2181\n${rank === 0 ? "maxCnxns=0" : ""}`);
        for (const name of scripts) writeFileSync(join(dir, name), `SERVER_JVMFLAGS="${getOption(name)}"`);
        const { config } = loadConfig({
          file,
          overrides: { memory: true },
          defines: rank <= 1 ? [getOption("arguments")] : [],
          env: Object.fromEntries([...variables, ...sharedVariables].map((name) => [name, getOption(name)])),
        });
        expect(config.limits.maxCnxns, source).to.equal(rank);
      }
    } finally {
      rmSync(dir, { recursive: true, force: true });
    }
  });
});

describe("--print-config", () => {
  it("lists the default of 4lw.commands.whitelist", () => {
    const loadedConfig = loadConfig({ args: ["2181", "data"], overrides: { memory: true } });
    expect(formatConfig(loadedConfig).split("\n")).to.include("4lw.commands.whitelist=srvr  # default");
    expect(loadedConfig.config.fourLetterWords.whitelist).to.equal(null);
  });
});
