import { readFileSync } from "node:fs";
import { expect } from "chai";
import type { ServerView } from "../../../../../src/core/metrics/serverView.ts";
import type { HealthResponse } from "../../../../../src/server/admin/status/health.ts";
import { scrape } from "../../../../../src/server/admin/prometheus/exporter.ts";
import { GcMonitor } from "../../../../../src/server/admin/prometheus/processMetrics.ts";
import { createFakeLeaderView, createFakeServerView } from "../../../../harness/fakeServerView.ts";
import { exportedMetrics, jvmOnlyMetrics, recordedMetrics } from "../../../../harness/metricNames.ts";
import { getSampleValue, parsePrometheus, type MetricFamily } from "../../../../harness/prometheusText.ts";
import { collectSteps } from "../../../../harness/steps.ts";

const defaultHealth: HealthResponse = {
  ready: true,
  reasons: [],
  codes: [],
  serverId: 0,
  clientPort: 2181,
  secureClientPort: -1,
  role: "standalone",
};

function renderMetrics(
  view: ServerView | null,
  hasProcessMetrics = true,
  healthStatus: HealthResponse = defaultHealth,
): string {
  const { metrics } = view ?? createFakeServerView();
  const gcMonitor = hasProcessMetrics ? new GcMonitor() : null;
  const certificateExpiries = { clients: Date.parse("2030"), "other servers": Infinity };
  const source = {
    getView: () => view,
    getMetrics: () => metrics,
    getHealth: () => healthStatus,
    getCertificateExpiries: () => certificateExpiries,
    getDisconnectCounts: () => new Map([["client_dropped", 0]]),
    getRepairCount: () => 0,
    getUsageByLimit: () => new Map([["js_heap", { used: 1, limit: 2 }] as const]),
    gcMonitor,
  };
  return Array.from(scrape(source)).join("");
}

const scrapeFamilies = (view: ServerView | null, hasProcessMetrics = true): Map<string, MetricFamily> =>
  parsePrometheus(renderMetrics(view, hasProcessMetrics));

/** Returns the names of the ZooKeeper metrics that Zabra should export in the given role. */
const getExpectedNames = (role: string): string[] =>
  recordedMetrics
    .filter(
      ({ name, roles }) => !jvmOnlyMetrics.includes(name) && (roles[0] === "all" || roles.includes(role)),
    )
    .map(({ name }) => name);

describe("the Prometheus exporter output", () => {
  for (const [role, view] of [
    ["standalone", createFakeServerView()],
    ["leader", createFakeLeaderView()],
  ] as const)
    it(`matches ZooKeeper's metric names and types for the ${role} role`, () => {
      const metricFamilies = scrapeFamilies(view);
      const otherRoleNames = recordedMetrics
        .map(({ name }) => name)
        .filter((name) => !getExpectedNames(role).includes(name));
      for (const { name, type } of recordedMetrics)
        if (getExpectedNames(role).includes(name))
          expect(metricFamilies.get(name)?.type, name).to.equal(type);
      expect(otherRoleNames.filter((name) => metricFamilies.has(name))).to.deep.equal([]);
    });

  it("includes every declared metric that ZooKeeper 3.9 does not have", () => {
    const view = createFakeLeaderView();
    view.metrics.enableExport();
    const addedNames = exportedMetrics.filter(({ origin }) => origin !== "zk3.9").map(({ name }) => name);
    expect([...scrapeFamilies(view).keys()]).to.include.members(addedNames);
  });

  it("has the same labels and quantiles as ZooKeeper", () => {
    const view = createFakeServerView();
    view.metrics.enableExport();
    const { summaries, percentiles, sets } = view.metrics;
    for (const value of [1, 2, 3, 4, 5, 6, 7, 8, 9, 100]) {
      summaries.fsynctime.add(value);
      percentiles.updatelatency.add(value);
      sets.readPerNamespace.add('a"\\\nb', value);
      sets.ackLatency.add("1", value);
    }
    sets.quotaExceededErrorPerNamespace.add("a", 2);
    const metricFamilies = scrapeFamilies(view);
    const getValue = (name: string, labels = {}): number | undefined =>
      getSampleValue(metricFamilies, name, labels);
    expect(getValue("fsynctime", { quantile: "0.5" })).to.equal(5);
    expect(getValue("fsynctime", { quantile: "0.99" })).to.equal(undefined);
    expect([getValue("fsynctime_count"), getValue("fsynctime_sum")]).to.deep.equal([10, 145]);
    expect(getValue("updatelatency", { quantile: "0.9" })).to.equal(9);
    expect(getValue("updatelatency", { quantile: "0.99" })).to.equal(100);
    expect(getValue("read_per_namespace", { key: 'a"\\\nb', quantile: "0.5" })).to.equal(5);
    expect(getValue("read_per_namespace_sum", { key: 'a"\\\nb' })).to.equal(145);
    expect(getValue("ack_latency", { key: "1", quantile: "0.99" })).to.equal(100);
    expect(getValue("quota_exceeded_error_per_namespace", { key: "a" })).to.equal(2);
    expect(String(getValue("snapshottime", { quantile: "0.5" }))).to.equal("NaN");
    for (const { name, labels } of recordedMetrics) {
      if (labels.length === 0 || name.startsWith("jvm_")) continue;
      for (const sample of metricFamilies.get(name)?.samples ?? [])
        if (sample.name === name) expect(Object.keys(sample.labels), name).to.deep.equal(labels);
    }
  });

  it("derives zabra_ready and zabra_health_code from the health codes", () => {
    const getHealthGauges = (...codes: HealthResponse["codes"]): (number | undefined)[] => {
      const metricFamilies = parsePrometheus(renderMetrics(null, false, { ...defaultHealth, codes }));
      const getValue = (code: string): number | undefined =>
        getSampleValue(metricFamilies, "zabra_health_code", { code });
      return [
        getSampleValue(metricFamilies, "zabra_ready"),
        getValue("memory_short"),
        getValue("clients_not_served"),
      ];
    };
    expect(getHealthGauges()).to.deep.equal([1, 0, 0]);
    expect(getHealthGauges("memory_short")).to.deep.equal([0, 1, 0]);
    expect(getHealthGauges("clients_not_served")).to.deep.equal([1, 0, 1]);
  });

  it("reports the expiration time of each configured certificate", () => {
    const { samples } =
      scrapeFamilies(null).get("zabra_certificate_expiration_timestamp_seconds") ?? expect.fail();
    expect(samples.map(({ labels, value }) => [labels, value])).to.deep.equal([
      [{ shown_to: "clients" }, Date.parse("2030") / 1000],
    ]);
  });

  it("reports quota limits and usage per namespace", () => {
    const createAppNamespaceMap = (value: bigint): ReadonlyMap<string, bigint> => new Map([["app", value]]);
    const quotaGauges = {
      countLimits: createAppNamespaceMap(1n),
      bytesLimits: createAppNamespaceMap(2n),
      countUsages: createAppNamespaceMap(3n),
      bytesUsages: createAppNamespaceMap(4n),
    };
    const metricFamilies = scrapeFamilies(
      createFakeServerView({ getQuotaGauges: () => [undefined, quotaGauges] }),
    );
    const names = [
      "quota_count_limit_per_namespace",
      "quota_bytes_limit_per_namespace",
      "quota_count_usage_per_namespace",
      "quota_bytes_usage_per_namespace",
    ];
    expect(names.map((name) => getSampleValue(metricFamilies, name, { key: "app" }))).to.deep.equal([
      1, 2, 3, 4,
    ]);
  });

  it("reports the current values of the latency, TLS handshake and sync gauges", () => {
    const view = createFakeLeaderView();
    view.stats.requestLatency.reset();
    view.stats.requestLatency.add(9);
    const [gauges] = collectSteps(view.getGauges());
    const quorumGauges = view.getQuorumGauges();
    const leaderGauges = quorumGauges?.leader ?? expect.fail("expected leader gauges");
    const busyView: ServerView = {
      ...view,
      getGauges: () => [undefined, { ...gauges, outstandingTlsHandshake: 3 }],
      getQuorumGauges: () => ({
        quorumSize: 3,
        syncedObservers: 1,
        leader: { ...leaderGauges, pendingSyncs: 4, syncedNonVotingFollowers: 5 },
      }),
    };
    const metricFamilies = scrapeFamilies(busyView);
    const names = [
      "min_latency",
      "avg_latency",
      "max_latency",
      "outstanding_tls_handshake",
      "pending_syncs",
      "synced_non_voting_followers",
    ];
    expect(names.map((name) => getSampleValue(metricFamilies, name))).to.deep.equal([9, 9, 9, 3, 4, 5]);
  });

  it("omits server gauges and process metrics when they are unavailable", () => {
    for (const view of [null, createFakeServerView({ mode: null })]) {
      const metricFamilies = scrapeFamilies(view, false);
      expect(metricFamilies.has("znode_count")).to.equal(false);
      expect(metricFamilies.has("looking_count")).to.equal(true);
      expect(
        Array.from(metricFamilies.keys()).filter((name) => /^(jvm_m|jvm_g|process)/.test(name)),
      ).to.deep.equal([]);
    }
  });

  it("includes process metrics", () => {
    const metricFamilies = scrapeFamilies(null);
    for (const name of ["process_cpu_seconds_total", "process_start_time_seconds"])
      expect(getSampleValue(metricFamilies, name), name).to.be.greaterThan(0);
    expect(getSampleValue(metricFamilies, "jvm_memory_bytes_used", { area: "heap" })).to.be.greaterThan(1e6);
    expect(getSampleValue(metricFamilies, "jvm_gc_collection_seconds_count", { gc: "minor" })).to.equal(0);
  });

  it("omits exactly the JVM metrics listed in spec/metrics.md", () => {
    const specText = readFileSync(new URL("../../../../../spec/metrics.md", import.meta.url), "utf8");
    const [, omittedSection = ""] = /no counterpart in Node:([^]*?)\n\n/.exec(specText) ?? [];
    expect(Array.from(omittedSection.matchAll(/`(\w+)`/g), ([, name]) => name).toSorted()).to.deep.equal(
      jvmOnlyMetrics,
    );
  });
});
