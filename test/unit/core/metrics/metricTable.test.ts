import { execFileSync } from "node:child_process";
import { expect } from "chai";
import { metricSections } from "../../../../scripts/docs/metrics.ts";
import { define, sortInMntrOrder } from "../../../../src/core/metrics/metricDefinition.ts";
import { OpCounters } from "../../../../src/core/metrics/serverMetrics.ts";
import { exportedMetrics, jvmOnlyMetrics, recordedMetrics } from "../../../harness/metricNames.ts";

describe("the metric tables", () => {
  it("attribute exactly the recorded metrics to ZooKeeper 3.9", () => {
    const names = exportedMetrics.filter(({ origin }) => origin === "zk3.9").map(({ name }) => name);
    expect([...names, ...jvmOnlyMetrics].toSorted()).to.deep.equal(
      recordedMetrics.map(({ name }) => name).toSorted(),
    );
  });

  it("have each metric in exactly one section of the reference", () => {
    const names = metricSections.flatMap(({ metrics }) => Object.values(metrics).map(({ name }) => name));
    expect(names).to.deep.equal([...new Set(names)]);
    expect(names).to.include.members(exportedMetrics.map(({ name }) => name));
  });

  it("keep ZooKeeper's order, however many metrics Zabra adds", () => {
    const counters = exportedMetrics.filter(({ type }) => type === "counter");
    const added = Array.from({ length: 200 }, (_, i) =>
      define("counter", `added_${i}`, "zabra", { description: "" }),
    );
    expect(sortInMntrOrder([...counters, ...added])).to.deep.equal([...sortInMntrOrder(counters), ...added]);
  });

  it("must declare the counter of each request type", () => {
    expect(() => new OpCounters([])).to.throw("the counter op_count_create is not declared");
  });

  it("become objects with fast properties", function () {
    this.timeout(60_000);
    const moduleUrl = new URL("../../../../src/core/metrics/serverMetrics.ts", import.meta.url);
    const script = `import(${JSON.stringify(moduleUrl)}).then(({ ServerMetrics }) => {
      const { counters, summaries, percentiles, sets } = new ServerMetrics(Math.random);
      console.log([counters, summaries, percentiles, sets].map((group) => %HasFastProperties(group)).join());
    })`;
    const args = ["--allow-natives-syntax", "--import", "tsx", "--eval", script];
    expect(execFileSync(process.execPath, args, { encoding: "utf8" }).trim()).to.equal("true,true,true,true");
  });
});
