import { expect } from "chai";
import { NamespaceCounter } from "../../../../src/core/server/telemetry/namespaceCounter.ts";
import { AvgMinMaxCounter } from "../../../../src/core/stats/avgMinMaxCounter.ts";
import { MetricSet } from "../../../../src/core/stats/metricSet.ts";

describe("NamespaceCounter", () => {
  it("counts each path under its own namespace, regardless of order", () => {
    const set = new MetricSet("read", (name) => new AvgMinMaxCounter(name));
    const counter = new NamespaceCounter(set);
    for (const path of ["/a/b", "/a/c", "/ab/c", "/a", "/", "/a/d"]) counter.add(path, 1);
    expect([set.of("a")?.count, set.of("ab")?.count]).to.deep.equal([4, 1]);
  });
});
