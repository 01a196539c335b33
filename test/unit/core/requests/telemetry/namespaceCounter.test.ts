import { expect } from "chai";
import { AvgMinMaxCounter, MetricSet } from "../../../../../src/core/metrics/metricTypes.ts";
import { NamespaceCounter } from "../../../../../src/core/requests/telemetry/namespaceMetrics.ts";

describe("NamespaceCounter", () => {
  it("counts each path under its own namespace, regardless of order", () => {
    const metricSet = new MetricSet("read", (name) => new AvgMinMaxCounter(name));
    const counter = new NamespaceCounter(metricSet);
    for (const path of ["/a/b", "/a/c", "/ab/c", "/a", "/", "/a/d"]) counter.add(path, 1);
    expect([metricSet.getOrCreate("a")?.count, metricSet.getOrCreate("ab")?.count]).to.deep.equal([4, 1]);
  });
});
