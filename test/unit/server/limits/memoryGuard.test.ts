import { expect } from "chai";
import type { MemoryState } from "../../../../src/core/server/clients/memoryRoom.ts";
import { MemoryGuard } from "../../../../src/server/limits/memoryGuard.ts";
import type { MemoryUse } from "../../../../src/server/limits/memoryUse.ts";

const megabyte = 1024 * 1024;

describe("MemoryGuard", () => {
  let told: string[] = [];
  let texts: string[] = [];
  let states: MemoryState[] = [];
  let held: number[] = [];
  let [heap, machine, garbage, collections, reliefs, compactions] = [0, 0, 0, 0, 0, 0];
  let allowed: number | null = null;
  let [freed, kept] = [0, 0];

  const use = (name: string, used: number): MemoryUse => ({
    name,
    used: used * megabyte,
    limit: 100 * megabyte,
  });

  const guard = (): MemoryGuard =>
    new MemoryGuard(
      {
        looked: (state) => void states.push(state),
        report: (level, text) => {
          told.push(level);
          texts.push(text);
        },
        held: () => held,
        relieve: () => void reliefs++,
        compact: () => void compactions++,
      },
      {
        heap: () => use("the heap", heap),
        process: () => ({ ...use("the machine", machine), freed: freed * megabyte, kept: kept * megabyte }),
        allowed: () => (allowed === null ? null : { ...use("the limit", allowed + garbage), isSoft: true }),
        collectGarbage: () => {
          heap -= garbage;
          garbage = 0;
          collections++;
        },
      },
    );

  beforeEach(() => {
    [told, texts, states, held] = [[], [], [], []];
    [heap, machine, garbage, collections, reliefs, compactions] = [0, 0, 0, 0, 0, 0];
    allowed = null;
    [freed, kept] = [0, 0];
  });

  it("serves data that already exceeds the configured limit at startup, and rejects only growth", () => {
    const watched = guard();
    allowed = 150;
    watched.start();
    watched.stop();
    watched.check();
    expect(told).to.deep.equal([]);
    allowed = 300;
    watched.check();
    expect(told).to.deep.equal(["short"]);
    expect(texts[0]).to.match(/300 of 225 MB of the limit/);
  });

  it("detects a shortage between periodic checks, unless it is caused by garbage", () => {
    const watched = guard();
    expect([watched.isShortNow(), collections]).to.deep.equal([false, 0]);
    [heap, garbage] = [95, 50];
    expect([watched.isShortNow(), collections]).to.deep.equal([false, 1]);
    heap = 95;
    expect([watched.isShortNow(), watched.isShortNow(), collections]).to.deep.equal([true, true, 2]);
  });

  it("resumes checking on new activity after it has gone idle", async () => {
    const looked = async (count: number): Promise<void> => {
      while (states.length < count) await new Promise((resolve) => setTimeout(resolve, 10));
    };
    const watched = guard();
    watched.start();
    await looked(1);
    heap = 95;
    watched.stir();
    await looked(2);
    watched.stop();
    expect(told).to.deep.equal(["short"]);
  }).timeout(8000);

  it("reports low memory once and names the closest limit", () => {
    const watched = guard();
    [heap, machine] = [50, 93];
    watched.check();
    watched.check();
    expect(told).to.deep.equal(["short"]);
    expect(texts[0]).to.match(/93 of 100 MB of the machine/);
    expect(reliefs).to.equal(2);
  });

  it("reports recovery only when there is clearly enough headroom", () => {
    const watched = guard();
    for (heap of [95, 90, 80]) watched.check();
    expect(told).to.deep.equal(["short", "enough"]);
  });

  it("collects garbage before reporting low memory against the configured limit", () => {
    const watched = guard();
    [allowed, garbage] = [60, 50];
    watched.check();
    expect([told, collections]).to.deep.equal([[], 1]);
    allowed = 93;
    watched.check();
    expect(told).to.deep.equal(["short"]);
    expect(texts[0]).to.match(/93 of 100 MB of the limit/);
  });

  it("reports nothing while there is enough headroom", () => {
    heap = 91;
    guard().check();
    expect(told).to.deep.equal([]);
    expect(states.at(-1)?.level).to.equal("enough");
  });

  it("distinguishes exhausted memory from low memory and reports each once", () => {
    const watched = guard();
    for (heap of [93, 97, 95, 97]) watched.check();
    expect(told).to.deep.equal(["short", "full"]);
    expect(states.map(({ level }) => level)).to.deep.equal(["short", "full", "short", "full"]);
  });

  it("checks between ticks after clients have sent a lot of data", () => {
    const watched = guard();
    heap = 93;
    watched.received(1000);
    expect(states).to.have.length(0);
    watched.received(megabyte);
    watched.received(megabyte + 1000);
    expect(states.map(({ level }) => level)).to.deep.equal(["short"]);
  });

  it("requests garbage collection only after clients have released memory", () => {
    const watched = guard();
    [heap, held] = [93, [10, 1000]];
    watched.check();
    watched.check();
    expect(collections).to.equal(0);
    [garbage, held] = [80, [9, 100]];
    watched.check();
    expect(collections).to.equal(1);
    expect(told).to.deep.equal(["short", "enough"]);
  });

  it("accepts requests again once the process can reuse memory, even if the OS gets none back", () => {
    const watched = guard();
    [machine, kept] = [93, 70];
    watched.check();
    freed = 50;
    watched.check();
    expect(told).to.deep.equal(["short", "enough"]);
    expect(texts[1]).to.match(/93 of 100 MB of the machine in use, 50 MB of them free for new data/);
  });

  it("does not count on reusable memory when the system has almost none left", () => {
    const watched = guard();
    [machine, kept, freed] = [98, 79, 60];
    watched.check();
    expect(told).to.deep.equal(["short"]);
  });

  it("collects garbage immediately on request, then again for what the first collection left", async () => {
    const watched = guard();
    heap = 97;
    watched.check();
    const [first, second] = [10, 30];
    garbage = first;
    const reclaimed = watched.reclaim();
    expect([collections, told]).to.deep.equal([1, ["full"]]);
    garbage = second;
    await reclaimed;
    expect([collections, told]).to.deep.equal([2, ["full", "enough"]]);
  });

  it("compacts the tree and collects the released memory before memory runs low", () => {
    const watched = guard();
    machine = 80;
    watched.check();
    expect(compactions).to.equal(0);
    machine = 88;
    watched.check();
    expect([compactions, collections, reliefs]).to.deep.equal([1, 0, 0]);
    watched.released();
    watched.check();
    expect([compactions, collections, reliefs]).to.deep.equal([2, 1, 0]);
    expect(told).to.deep.equal([]);
  });

  it("does not collect garbage while there is enough memory", async () => {
    await guard().reclaim();
    expect(collections).to.equal(0);
  });
});
