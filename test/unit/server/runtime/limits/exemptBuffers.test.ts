import { setImmediate as nextIteration } from "node:timers/promises";
import { expect } from "chai";
import {
  GcMonitor,
  renderProcessMetrics,
} from "../../../../../src/server/admin/prometheus/processMetrics.ts";
import {
  allocateExemptBuffer,
  collectGarbage,
  createProcessMemory,
} from "../../../../../src/server/runtime/limits/memoryMonitor.ts";

describe("allocateExemptBuffer", () => {
  it("leaves a buffer out of the usage of -Xmx for as long as the buffer lives", async () => {
    const size = 64 * 2 ** 20;
    const memory = createProcessMemory({ bytes: 2 ** 40, origin: "-Xmx1t" });
    const measure = async () => {
      for (let i = 0; i < 3; i++) {
        collectGarbage();
        await nextIteration();
      }
      return memory.getConfiguredUsage()?.used ?? NaN;
    };
    const baseline = await measure();
    const buffers: Uint8Array[] = [allocateExemptBuffer(size)];
    expect(await measure()).to.be.closeTo(baseline, size / 4);
    buffers[0] = new Uint8Array(size);
    expect(await measure()).to.be.closeTo(baseline + buffers[0].length, size / 4);
  });

  it("reports the same usage of -Xmx immediately after the collection that frees a buffer", async () => {
    const size = 64 * 2 ** 20;
    const memory = createProcessMemory({ bytes: 2 ** 40, origin: "-Xmx1t" });
    const counted = new Uint8Array(size);
    const buffers = [allocateExemptBuffer(size)];
    await nextIteration();
    collectGarbage();
    await nextIteration();
    const baseline = memory.getConfiguredUsage()?.used ?? NaN;
    buffers.pop();
    collectGarbage();
    expect(memory.getConfiguredUsage()?.used).to.be.closeTo(baseline, counted.length / 4);
  });

  it("leaves a buffer out of the JVM heap metric", () => {
    const usageByLimit = new Map([["java_heap", { used: 0, limit: 2 ** 40 }]] as const);
    const scrape = () => {
      const text = [...renderProcessMetrics(new GcMonitor(), usageByLimit)].join("");
      return Number(/^jvm_memory_bytes_used\{area="heap",?\} (\S+)/m.exec(text)?.[1]);
    };
    const baseline = scrape();
    const { length } = allocateExemptBuffer(32 * 2 ** 20);
    expect(scrape()).to.be.below(baseline + length / 4);
  });
});
