import { expect } from "chai";
import {
  ClientScheduler,
  FlushQueue,
  type SchedulableClient,
} from "../../../../src/server/net/clientScheduler.ts";

const clientCount = 5000;
const clock = { monotonicMs: 1_000_000 };

describe("ClientScheduler", () => {
  let servedCount = 0;
  const createClient = (lastServedMs: number): SchedulableClient => ({
    lastServedMs,
    isActive: false,
    processDeferred: () => void servedCount++,
  });
  beforeEach(() => (servedCount = 0));

  it("does not starve an active client when many idle clients send requests at once", async () => {
    const scheduler = new ClientScheduler<SchedulableClient>(clock);
    const activeClient = createClient(clock.monotonicMs - 100);
    for (let i = 0; i < clientCount; i++) {
      const idleClient = createClient(clock.monotonicMs - 10_000);
      if (scheduler.tryAdmit(idleClient)) servedCount++;
      else scheduler.enqueue(idleClient);
    }
    expect(servedCount).to.be.lessThan(1000);
    let iterations = 0;
    for (; servedCount < clientCount; iterations++) {
      const previousCount = servedCount;
      expect(scheduler.tryAdmit(activeClient)).to.equal(true);
      await new Promise((resolve) => setImmediate(resolve));
      expect(servedCount - previousCount).to.be.within(1, 1000);
    }
    expect(iterations).to.be.greaterThan(5);
  });

  it("gives waiting clients at least half of a server that active clients keep busy", async () => {
    const scheduler = new ClientScheduler<SchedulableClient>(clock);
    for (let i = 0; i < clientCount; i++) scheduler.enqueue(createClient(-Infinity));
    const activeCount = 100;
    for (let i = 0; i < activeCount; i++) scheduler.tryAdmit(createClient(clock.monotonicMs));
    await new Promise((resolve) => setImmediate(resolve));
    expect(servedCount).to.be.within(activeCount, 3 * activeCount);
    while (servedCount < clientCount) await new Promise((resolve) => setImmediate(resolve));
  });

  it("admits clients again after resetBudget()", () => {
    const scheduler = new ClientScheduler<SchedulableClient>(clock);
    while (scheduler.tryAdmit(createClient(-Infinity))) servedCount++;
    expect(scheduler.tryAdmit(createClient(-Infinity))).to.equal(false);
    scheduler.resetBudget();
    expect(scheduler.tryAdmit(createClient(-Infinity))).to.equal(true);
  });
});

describe("FlushQueue", () => {
  const kinds = ["activeReply", "idleReply", "notification"] as const;

  it("serves every client equally often under sustained load", () => {
    const flushQueue = new FlushQueue<{ writeCount: number }>();
    const clients = Array.from({ length: 1000 }, () => ({ writeCount: 0 }));
    let waitingClients = clients;
    for (let iteration = 0; iteration < 100; iteration++) {
      // Each client sends its next request as soon as it has its reply.
      for (const client of waitingClients) flushQueue.push(client, "activeReply");
      const servedClients: typeof clients = [];
      flushQueue.flushBatch((client) => {
        client.writeCount++;
        servedClients.push(client);
      });
      waitingClients = servedClients;
    }
    const writeCounts = clients.map(({ writeCount }) => writeCount);
    expect(Math.min(...writeCounts)).to.be.above(0);
    expect(Math.max(...writeCounts) - Math.min(...writeCounts)).to.be.at.most(1);
  });

  for (const backlogKind of kinds) {
    it(`writes other kinds of output immediately while a backlog of ${backlogKind} drains in order`, () => {
      const flushQueue = new FlushQueue<{ id: number }>();
      const backlogIds = Array.from({ length: clientCount }, (_, id) => id);
      for (const id of backlogIds) flushQueue.push({ id }, backlogKind);
      const writtenIds: number[] = [];
      for (let nextId = clientCount, hasMore = true; hasMore;) {
        const newIds = kinds
          .filter((kind) => kind !== backlogKind)
          .map((kind) => {
            flushQueue.push({ id: nextId }, kind);
            return nextId++;
          });
        const batch: number[] = [];
        hasMore = flushQueue.flushBatch(({ id }) => void batch.push(id));
        expect(batch).to.include.members(newIds).and.have.length.below(300);
        writtenIds.push(...batch);
      }
      expect(writtenIds.filter((id) => id < clientCount)).to.deep.equal(backlogIds);
    });
  }
});
