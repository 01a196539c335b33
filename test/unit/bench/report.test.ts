import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { renderChart } from "../../../bench/report/chart.ts";
import {
  collectMeasurements,
  listSlowerCases,
  type Measurement,
} from "../../../bench/report/measurements.ts";
import { fillTemplate, replaceSection } from "../../../bench/report/pages.ts";
import { listSteps } from "../../../bench/report/plan.ts";
import { computeFingerprint, type Setup } from "../../../bench/report/setup.ts";
import { readStepResults, saveStepResults } from "../../../bench/report/steps.ts";
import { renderSlowerCases } from "../../../bench/report/tables.ts";
import type { MetricName } from "../../../bench/samples.ts";

function createMeasurement(id: string, metric: MetricName, zabra: number[], apache: number[]): Measurement {
  return { benchmark: "load", id, title: id, metric, zabra, apache };
}

describe("the benchmark report", () => {
  describe("list of slower cases", () => {
    it("contains lower throughput and higher costs, with the worst first", () => {
      const cases = listSlowerCases([
        createMeasurement("faster", "throughput", [20], [10]),
        createMeasurement("slower", "throughput", [999], [1000]),
        createMeasurement("lighter", "memoryMb", [10], [20]),
        createMeasurement("heavier", "memoryMb", [20], [10]),
        createMeasurement("tie", "disconnects", [0], [0]),
        createMeasurement("expired", "expiredSessions", [1], [0]),
      ]);
      expect(cases.map(({ id }) => id)).to.deep.equal(["expired", "heavier", "slower"]);
    });

    it("separates clear cases from those whose ranges overlap", () => {
      const text = renderSlowerCases([
        createMeasurement("noisy", "p99Ms", [5, 30, 40], [9, 10, 11]),
        createMeasurement("clear", "throughput", [7, 8, 9], [10, 10, 10]),
        createMeasurement("outlier", "p99Ms", [1, 2, 99], [3, 3, 3]),
      ]);
      const [summary, , clearTable, introduction, noisyTable] = text.split("\n\n");
      expect(summary).to.include("2 of the run's 3 measurements");
      expect(clearTable.split("\n").slice(2)).to.deep.equal([
        "| clear | Operations per second | 8 (7–9) | 10 | 0.80 |",
      ]);
      expect(introduction).to.include("overlap");
      expect(noisyTable.split("\n").slice(2)).to.deep.equal([
        "| noisy | p99 latency, ms | 30 (5–40) | 10 (9–11) | 3.00 |",
      ]);
    });

    it("is reduced to the worst clear case of each metric for the manual", () => {
      const page = fillTemplate("{{worst}}", {}, [
        createMeasurement("slow", "throughput", [8], [10]),
        createMeasurement("slowest", "throughput", [5], [10]),
        createMeasurement("noisy", "throughput", [1, 2, 11], [10, 10, 10]),
        createMeasurement("late", "busiestThreadUs", [11], [10]),
        createMeasurement("small", "memoryMb", [1], [10]),
      ]);
      expect(page).to.include("in 4 of the run's 5 measurements. Of those, 1 concern");
      expect(page.match(/(?<=^\| )[a-z]+/gm)).to.deep.equal(["slowest", "late"]);
    });

    it("contains measurements that no table shows", () => {
      const page = fillTemplate("{{list throughput load}}\n\n{{slower}}", {}, [
        createMeasurement("get", "throughput", [2], [1]),
        createMeasurement("get", "maxMs", [2], [1]),
      ]);
      expect(page).to.include("| get | Longest latency, ms | 2 | 1 | 2.00 |");
    });
  });

  describe("rendering", () => {
    const sample = { benchmark: "load", id: "get", title: "get", metric: "p99Ms" } as const;

    it("groups the rounds of both servers, and ignores other servers", () => {
      const servers = ["zabra", "apache", "floor", "apache", "zabra"];
      expect(
        collectMeasurements(servers.map((server, value) => ({ ...sample, server, value }))),
      ).to.deep.equal([createMeasurement("get", "p99Ms", [0, 4], [1, 3])]);
    });

    it("rejects a measurement that lacks one server's result", () => {
      expect(() => collectMeasurements([{ ...sample, server: "apache", value: 1 }])).to.throw(
        "load/get p99Ms has 0 rounds for Zabra, but 1 for ZooKeeper",
      );
    });

    it("shows medians with their ranges, and leaves unmeasured cells empty", () => {
      const page = fillTemplate("{{grid throughput,p99Ms load/g*}}", {}, [
        createMeasurement("get", "throughput", [33_149, 30_000, 32_000], [16_000, 15_000, 17_000]),
        createMeasurement("set", "throughput", [1], [1]),
      ]);
      expect(page.split("\n")).to.deep.equal([
        "| Workload | Server | Operations per second | Ratio | p99 latency, ms |",
        "|---|---|--:|--:|--:|",
        "| get | Zabra | 32,000 (30,000–33,100) | 2.00 |  |",
        "|  | ZooKeeper | 16,000 (15,000–17,000) |  |  |",
        "",
      ]);
    });

    it("rejects a table without results and an unknown placeholder", () => {
      expect(() => fillTemplate("{{list p99Ms load}}", {}, [])).to.throw("load has no results for p99Ms");
      expect(() => fillTemplate("On {{cores}} cores", {}, [])).to.throw("unknown placeholder {{cores}}");
    });

    it("wraps a paragraph after filling it in", () => {
      const word = "x".repeat(118);
      expect(fillTemplate("a {{word}} b\nc", { word }, [])).to.equal(`a ${word}\nb c\n`);
    });

    it("replaces only the README's section on performance", () => {
      const readme = "# Title\n\n## Performance\n\nold\n\n## Next\n\ntext\n";
      expect(replaceSection("README.md", readme, "$& new\n")).to.equal(readme.replace("old", "$$& new"));
      expect(() => replaceSection("README.md", "# Title\n", "")).to.throw("## Performance");
    });

    it("draws better results to the right and worse results to the left, on a logarithmic axis", () => {
      const svg = renderChart([
        { label: "a < b", measurement: createMeasurement("a", "throughput", [4], [1]) },
        { label: "c", measurement: createMeasurement("c", "p99Ms", [2], [1]) },
      ]);
      const lengths = Array.from(
        svg.matchAll(/d="M(\d+) \d+H(\d+)"/g),
        ([, from, to]) => Number(to) - Number(from),
      );
      expect(lengths[0]).to.be.above(0);
      expect(lengths[1]).to.be.closeTo(-lengths[0] / 2, 1);
      expect(svg).to.include(">a &lt; b<");
    });
  });

  describe("resuming", () => {
    let dir: string;
    beforeEach(() => {
      dir = mkdtempSync(join(tmpdir(), "zabra-report-"));
    });
    afterEach(() => rmSync(dir, { recursive: true }));

    it("reuses results only for the same command", () => {
      const [step] = listSteps(false);
      const results = { samples: [], syncMs: [1], stealRatio: 0 };
      saveStepResults(dir, step, results);
      expect(readStepResults(dir, step)).to.deep.equal(results);
      expect(readStepResults(dir, listSteps(true)[0])).to.equal(undefined);
    });

    it("reuses results only for the same sources and the same machine", () => {
      const setup: Setup = {
        commit: "a",
        apacheVersion: "3.9.6",
        cpuModel: "model",
        coreCount: 2,
        memoryGib: 8,
        nodeVersion: "20",
        javaVersion: "17",
        jvmFlags: undefined,
      };
      for (const name of ["src", "protocol"]) mkdirSync(join(dir, name));
      writeFileSync(join(dir, "protocol/a.ts"), "1");
      const fingerprint = computeFingerprint(setup, dir);
      expect(computeFingerprint({ ...setup, commit: "b" }, dir)).to.equal(fingerprint);
      expect(computeFingerprint({ ...setup, coreCount: 4 }, dir)).to.not.equal(fingerprint);
      writeFileSync(join(dir, "protocol/a.ts"), "2");
      expect(computeFingerprint(setup, dir)).to.not.equal(fingerprint);
    });
  });

  it("alternates the order of the servers between the runs of a program without rounds", () => {
    const steps = listSteps(false).filter(({ benchmark }) => benchmark === "large");
    expect(steps.map(({ command }) => command.at(-1))).to.deep.equal([
      "zabra,apache",
      "apache,zabra",
      "zabra,apache",
    ]);
  });
});
