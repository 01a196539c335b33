import { EventEmitter, once } from "node:events";
import { expect } from "chai";
import type { ServerContext } from "../../../../src/server/runtime/context.ts";
import { TickTimer } from "../../../../src/server/runtime/tickTimer.ts";

const tickTimeMs = 500;

describe("TickTimer after an event-loop stall", () => {
  let timer: TickTimer;
  /** The time up to which the last tick could expire sessions. */
  let expiredUntilMs: number;
  const clock = { monotonicMs: 0, update: () => undefined };
  const loopEvents = new EventEmitter();

  /** Advances the clock by `ms` and waits for the next tick. A jump of 100 ms or more counts as a stall. */
  async function advance(ms: number): Promise<void> {
    clock.monotonicMs += ms;
    // Keep the event loop alive, because TickTimer does not.
    const keepAliveTimer = setInterval(() => undefined, 1000);
    await once(loopEvents, "end");
    clearInterval(keepAliveTimer);
  }

  /** Returns how long the timer defers session expiration, in simulated milliseconds. */
  async function measureExpirationDelayMs(): Promise<number> {
    const startMs = clock.monotonicMs;
    while (expiredUntilMs < startMs) await advance(50);
    return clock.monotonicMs - startMs;
  }

  beforeEach(() => {
    const core = {
      getNextDueMs: () => 0,
      connections: { size: 1 },
      tick: (limitMs = clock.monotonicMs) => (expiredUntilMs = limitMs),
    };
    timer = new TickTimer({
      config: { sessions: { tickTimeMs } },
      log: { debug: () => undefined },
      clock,
      lifecycle: { isServing: true, runGuarded: (callback: () => void) => callback() },
      flusher: { run: () => loopEvents.emit("end") },
      stateMachines: { core, peer: { nextDueMs: 0, tick: () => undefined } },
    } as unknown as ServerContext);
    timer.arm();
  });

  afterEach(() => timer.stop());

  it("defers session expiration until learners have recovered from the same stalls", async () => {
    await advance(451);
    await advance(451);
    expect(await measureExpirationDelayMs()).to.be.at.least(900);
  });

  it("defers session expiration by at most two seconds", async () => {
    await advance(60_000);
    expect(await measureExpirationDelayMs()).to.equal(2000);
  });

  it("keeps expiring sessions under repeated stalls", async () => {
    for (let i = 0; i < 20; i++) {
      await advance(400);
      await advance(50);
      if (i > 5) expect(clock.monotonicMs - expiredUntilMs).to.be.below(2000);
    }
  });
});
