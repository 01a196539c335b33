import { expect } from "chai";
import type { MemoryState } from "../../../../../src/core/requests/limits/lowMemory.ts";
import { MemoryGuard, type MemoryUsage } from "../../../../../src/server/runtime/limits/memoryMonitor.ts";

const megabyte = 1024 * 1024;

describe("MemoryGuard", () => {
  let reportedLevels: string[] = [];
  let messages: string[] = [];
  let states: MemoryState[] = [];
  let objectCounts: number[] = [];
  let [heapMb, systemMb, garbageMb, gcCount, dropSlowClientsCount] = [0, 0, 0, 0, 0];
  let compactions: string[] = [];
  let softLimitUsageMb: number | null = null;
  let [freedMb, unreclaimableMb] = [0, 0];

  const createUsage = (name: string, usedMb: number): MemoryUsage => ({
    name,
    used: usedMb * megabyte,
    limit: 100 * megabyte,
  });

  const createGuard = (): MemoryGuard =>
    new MemoryGuard(
      {
        onCheck: (state) => void states.push(state),
        report: (level, text) => {
          reportedLevels.push(level);
          messages.push(text);
        },
        getObjectCounts: () => objectCounts,
        dropSlowClients: () => void dropSlowClientsCount++,
        compact: (isMemoryLow) => void compactions.push(isMemoryLow ? "low memory" : "routine"),
      },
      {
        getHeapUsage: () => createUsage("the heap", heapMb),
        getProcessUsage: () => ({
          ...createUsage("the machine", systemMb),
          freed: freedMb * megabyte,
          unreclaimable: unreclaimableMb * megabyte,
        }),
        getConfiguredUsage: () =>
          softLimitUsageMb === null
            ? null
            : { ...createUsage("the limit", softLimitUsageMb + garbageMb), isSoft: true },
        collectGarbage: () => {
          heapMb -= garbageMb;
          garbageMb = 0;
          gcCount++;
        },
      },
    );

  beforeEach(() => {
    [reportedLevels, messages, states, objectCounts] = [[], [], [], []];
    [heapMb, systemMb, garbageMb, gcCount, dropSlowClientsCount] = [0, 0, 0, 0, 0];
    compactions = [];
    softLimitUsageMb = null;
    [freedMb, unreclaimableMb] = [0, 0];
  });

  it("raises the configured limit if the data already exceeds it at startup", () => {
    const guard = createGuard();
    softLimitUsageMb = 150;
    guard.start();
    guard.stop();
    guard.check();
    expect(reportedLevels).to.deep.equal([]);
    softLimitUsageMb = 300;
    guard.check();
    expect(reportedLevels).to.deep.equal(["short"]);
    expect(messages[0]).to.match(/300 of 225 MB of the limit/);
  });

  it("collects garbage before isMemoryLow() returns true", () => {
    const guard = createGuard();
    expect([guard.isMemoryLow(), gcCount]).to.deep.equal([false, 0]);
    [heapMb, garbageMb] = [95, 50];
    expect([guard.isMemoryLow(), gcCount]).to.deep.equal([false, 1]);
    heapMb = 95;
    expect([guard.isMemoryLow(), guard.isMemoryLow(), gcCount]).to.deep.equal([true, true, 2]);
  });

  it("resumes periodic checks when recordActivity() is called after an idle period", async () => {
    const waitForChecks = async (count: number): Promise<void> => {
      while (states.length < count) await new Promise((resolve) => setTimeout(resolve, 10));
    };
    const guard = createGuard();
    guard.start();
    await waitForChecks(1);
    heapMb = 95;
    guard.recordActivity();
    await waitForChecks(2);
    guard.stop();
    expect(reportedLevels).to.deep.equal(["short"]);
  }).timeout(8000);

  it("names the limit closest to exhaustion when reporting low memory", () => {
    const guard = createGuard();
    [heapMb, systemMb] = [50, 93];
    guard.check();
    guard.check();
    expect(reportedLevels).to.deep.equal(["short"]);
    expect(messages[0]).to.match(/93 of 100 MB of the machine/);
    expect(dropSlowClientsCount).to.equal(2);
  });

  it("reports recovery only after usage drops well below the low-memory threshold", () => {
    const guard = createGuard();
    for (heapMb of [95, 90, 80]) guard.check();
    expect(reportedLevels).to.deep.equal(["short", "enough"]);
  });

  it("collects garbage before reporting low memory against the configured limit", () => {
    const guard = createGuard();
    [softLimitUsageMb, garbageMb] = [60, 50];
    guard.check();
    expect([reportedLevels, gcCount]).to.deep.equal([[], 1]);
    softLimitUsageMb = 93;
    guard.check();
    expect(reportedLevels).to.deep.equal(["short"]);
    expect(messages[0]).to.match(/93 of 100 MB of the limit/);
  });

  it("reports nothing while usage is below the low-memory threshold", () => {
    heapMb = 91;
    createGuard().check();
    expect(reportedLevels).to.deep.equal([]);
    expect(states.at(-1)?.level).to.equal("enough");
  });

  it('reports the "short" and "full" levels only once each while usage fluctuates', () => {
    const guard = createGuard();
    for (heapMb of [93, 97, 95, 97]) guard.check();
    expect(reportedLevels).to.deep.equal(["short", "full"]);
    expect(states.map(({ level }) => level)).to.deep.equal(["short", "full", "short", "full"]);
  });

  it("checks memory immediately once enough bytes have been received from clients", () => {
    const guard = createGuard();
    heapMb = 93;
    guard.onBytesReceived(1000);
    expect(states).to.have.length(0);
    guard.onBytesReceived(megabyte);
    guard.onBytesReceived(megabyte + 1000);
    expect(states.map(({ level }) => level)).to.deep.equal(["short"]);
  });

  it("forces garbage collection under low memory only after object counts decrease", () => {
    const guard = createGuard();
    [heapMb, objectCounts] = [93, [10, 1000]];
    guard.check();
    guard.check();
    expect(gcCount).to.equal(0);
    [garbageMb, objectCounts] = [80, [9, 100]];
    guard.check();
    expect(gcCount).to.equal(1);
    expect(reportedLevels).to.deep.equal(["short", "enough"]);
  });

  it("counts freed memory as available even if it is not returned to the OS", () => {
    const guard = createGuard();
    [systemMb, unreclaimableMb] = [93, 70];
    guard.check();
    freedMb = 50;
    guard.check();
    expect(reportedLevels).to.deep.equal(["short", "enough"]);
    expect(messages[1]).to.match(
      /93 of 100 MB of the machine in use, of which 50 MB can be reused for new data/,
    );
  });

  it("ignores freed memory when system memory is almost exhausted", () => {
    const guard = createGuard();
    [systemMb, unreclaimableMb, freedMb] = [98, 79, 60];
    guard.check();
    expect(reportedLevels).to.deep.equal(["short"]);
  });

  it("runs a second garbage collection in reclaim() if the first frees too little", async () => {
    const guard = createGuard();
    heapMb = 97;
    guard.check();
    const [firstGarbageMb, secondGarbageMb] = [10, 30];
    garbageMb = firstGarbageMb;
    const reclaimPromise = guard.reclaim();
    expect([gcCount, reportedLevels]).to.deep.equal([1, ["full"]]);
    garbageMb = secondGarbageMb;
    await reclaimPromise;
    expect([gcCount, reportedLevels]).to.deep.equal([2, ["full", "enough"]]);
  });

  it("compacts the tree on every check, and more thoroughly before memory runs low", () => {
    const guard = createGuard();
    systemMb = 80;
    guard.check();
    expect(compactions.splice(0)).to.deep.equal(["routine"]);
    systemMb = 88;
    guard.check();
    expect([compactions.splice(0), gcCount, dropSlowClientsCount]).to.deep.equal([["low memory"], 0, 0]);
    guard.onReleased();
    guard.check();
    expect([compactions, gcCount, dropSlowClientsCount]).to.deep.equal([["low memory"], 1, 0]);
    expect(reportedLevels).to.deep.equal([]);
  });

  it("skips garbage collection in reclaim() if there is enough memory", async () => {
    await createGuard().reclaim();
    expect(gcCount).to.equal(0);
  });
});
