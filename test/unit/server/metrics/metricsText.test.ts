import { readFileSync } from "node:fs";
import { expect } from "chai";
import type { ServerView } from "../../../../src/core/stats/serverView.ts";
import { GcTimes } from "../../../../src/server/metrics/processMetrics.ts";
import { scrape } from "../../../../src/server/metrics/metricsText.ts";
import type { HealthAnswer } from "../../../../src/server/views/healthAnswer.ts";
import { fakeLeaderView, fakeServerView } from "../../../support/fakeServerView.ts";
import { namesOfJava, recordedNames } from "../../../support/metricNames.ts";
import { withoutPauses } from "../../../support/steps.ts";
import { parsePrometheus, sampleOf, type Family } from "../../../support/prometheusText.ts";

const health: HealthAnswer = {
  ready: true,
  reasons: [],
  codes: [],
  serverId: 0,
  clientPort: 2181,
  secureClientPort: -1,
  role: "standalone",
};

function textOf(view: ServerView | null, hasProcess = true, shown: HealthAnswer = health): string {
  const { metrics } = view ?? fakeServerView();
  const gc = hasProcess ? new GcTimes() : null;
  const ends = { clients: Date.parse("2030"), "other servers": Infinity };
  const source = {
    view: () => view,
    metrics: () => metrics,
    health: () => shown,
    certificateEnds: () => ends,
    gc,
  };
  return Array.from(scrape(source)).join("");
}

const families = (view: ServerView | null, hasProcess = true): Map<string, Family> =>
  parsePrometheus(textOf(view, hasProcess));

/** Returns the recorded metric names that apply to this role and that Zabra implements. */
const expectedNames = (role: string): string[] =>
  recordedNames
    .filter(({ name, roles }) => !namesOfJava.includes(name) && (roles[0] === "all" || roles.includes(role)))
    .map(({ name }) => name);

describe("the Prometheus exporter output", () => {
  for (const [role, view] of [
    ["standalone", fakeServerView()],
    ["leader", fakeLeaderView()],
  ] as const)
    it(`has ZooKeeper's metric names and types for the ${role} role, and none from other roles`, () => {
      const found = families(view);
      const others = recordedNames
        .map(({ name }) => name)
        .filter((name) => !expectedNames(role).includes(name));
      for (const { name, type } of recordedNames)
        if (expectedNames(role).includes(name)) expect(found.get(name)?.type, name).to.equal(type);
      expect(others.filter((name) => found.has(name))).to.deep.equal([]);
    });

  it("has the same labels and quantiles as ZooKeeper", () => {
    const view = fakeServerView();
    view.metrics.export();
    const { summaries, percentiles, sets, quotaExceededErrorPerNamespace } = view.metrics;
    for (const value of [1, 2, 3, 4, 5, 6, 7, 8, 9, 100]) {
      summaries.fsynctime.add(value);
      percentiles.updatelatency.add(value);
      sets.readPerNamespace.add('a"\\\nb', value);
      sets.ackLatency.add("1", value);
    }
    quotaExceededErrorPerNamespace.add("a", 2);
    const found = families(view);
    const value = (name: string, labels = {}): number | undefined => sampleOf(found, name, labels);
    expect(value("fsynctime", { quantile: "0.5" })).to.equal(5);
    expect(value("fsynctime", { quantile: "0.99" })).to.equal(undefined);
    expect([value("fsynctime_count"), value("fsynctime_sum")]).to.deep.equal([10, 145]);
    expect(value("updatelatency", { quantile: "0.9" })).to.equal(9);
    expect(value("updatelatency", { quantile: "0.99" })).to.equal(100);
    expect(value("read_per_namespace", { key: 'a"\\\nb', quantile: "0.5" })).to.equal(5);
    expect(value("read_per_namespace_sum", { key: 'a"\\\nb' })).to.equal(145);
    expect(value("ack_latency", { key: "1", quantile: "0.99" })).to.equal(100);
    expect(value("quota_exceeded_error_per_namespace", { key: "a" })).to.equal(2);
    expect(String(value("snapshottime", { quantile: "0.5" }))).to.equal("NaN");
    for (const { name, labels } of recordedNames) {
      if (labels.length === 0 || name.startsWith("jvm_")) continue;
      for (const sample of found.get(name)?.samples ?? [])
        if (sample.name === name) expect(Object.keys(sample.labels), name).to.deep.equal(labels);
    }
  });

  it("reports whether a write would succeed, even in cases that a load balancer can ignore", () => {
    const shown = (...codes: HealthAnswer["codes"]): (number | undefined)[] => {
      const found = parsePrometheus(textOf(null, false, { ...health, codes }));
      const value = (code: string): number | undefined => sampleOf(found, "zabra_health_code", { code });
      return [sampleOf(found, "zabra_ready"), value("memory_short"), value("clients_not_served")];
    };
    expect(shown()).to.deep.equal([1, 0, 0]);
    expect(shown("memory_short")).to.deep.equal([0, 1, 0]);
    expect(shown("clients_not_served")).to.deep.equal([1, 0, 1]);
  });

  it("reports the expiration time of each configured certificate", () => {
    const { samples } = families(null).get("zabra_certificate_expiration_timestamp_seconds") ?? expect.fail();
    expect(samples.map(({ labels, value }) => [labels, value])).to.deep.equal([
      [{ shown_to: "clients" }, Date.parse("2030") / 1000],
    ]);
  });

  it("shows the quotas of each namespace", () => {
    const of = (value: bigint): ReadonlyMap<string, bigint> => new Map([["app", value]]);
    const quotas = { countLimits: of(1n), bytesLimits: of(2n), countUsages: of(3n), bytesUsages: of(4n) };
    const found = families(fakeServerView({ quotaGauges: () => [undefined, quotas] }));
    const names = [
      "quota_count_limit_per_namespace",
      "quota_bytes_limit_per_namespace",
      "quota_count_usage_per_namespace",
      "quota_bytes_usage_per_namespace",
    ];
    expect(names.map((name) => sampleOf(found, name, { key: "app" }))).to.deep.equal([1, 2, 3, 4]);
  });

  it("shows gauges that are usually 0", () => {
    const view = fakeLeaderView();
    view.stats.requestLatency.reset();
    view.stats.requestLatency.add(9);
    const [gauges] = withoutPauses(view.gauges());
    const quorum = view.quorumGauges();
    const leader = quorum?.leader ?? expect.fail("it does not lead");
    const busy: ServerView = {
      ...view,
      gauges: () => [undefined, { ...gauges, outstandingTlsHandshake: 3 }],
      quorumGauges: () => ({
        quorumSize: 3,
        syncedObservers: 1,
        leader: { ...leader, pendingSyncs: 4, syncedNonVotingFollowers: 5 },
      }),
    };
    const found = families(busy);
    const names = [
      "min_latency",
      "avg_latency",
      "max_latency",
      "outstanding_tls_handshake",
      "pending_syncs",
      "synced_non_voting_followers",
    ];
    expect(names.map((name) => sampleOf(found, name))).to.deep.equal([9, 9, 9, 3, 4, 5]);
  });

  it("omits gauges while the server has no role, and process metrics if they are disabled", () => {
    for (const view of [null, fakeServerView({ mode: null })]) {
      const found = families(view, false);
      expect(found.has("znode_count")).to.equal(false);
      expect(found.has("looking_count")).to.equal(true);
      expect(Array.from(found.keys()).filter((name) => /^(jvm_m|jvm_g|process)/.test(name))).to.deep.equal(
        [],
      );
    }
  });

  it("includes process metrics", () => {
    const found = families(null);
    for (const name of ["process_cpu_seconds_total", "process_start_time_seconds"])
      expect(sampleOf(found, name), name).to.be.greaterThan(0);
    expect(sampleOf(found, "jvm_memory_bytes_used", { area: "heap" })).to.be.greaterThan(1e6);
    expect(sampleOf(found, "jvm_gc_collection_seconds_count", { gc: "minor" })).to.equal(0);
  });

  it("omits only the metrics that the docs list as omitted", () => {
    const docs = readFileSync(new URL("../../../../spec/metrics.md", import.meta.url), "utf8");
    const [, left = ""] = /no counterpart in Node:([^]*?)\n\n/.exec(docs) ?? [];
    expect(Array.from(left.matchAll(/`(\w+)`/g), ([, name]) => name).toSorted()).to.deep.equal(namesOfJava);
  });
});
