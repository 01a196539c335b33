import { EventEmitter, once } from "node:events";
import { expect } from "chai";
import type { ServerContext } from "../../../../src/server/runtime/context.ts";
import { TickTimer } from "../../../../src/server/runtime/tickTimer.ts";

const tickTimeMs = 500;

describe("TickTimer after an event-loop stall", () => {
  let timer: TickTimer;
  let stalls: number[][];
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

  beforeEach(() => {
    stalls = [];
    const core = {
      nextDueMs: 0,
      connections: { size: 1 },
      expiry: { onStall: (...args: number[]) => stalls.push(args) },
      tick: () => undefined,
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

  it("reports the stall and the time of the previous tick to the core", async () => {
    await advance(50);
    await advance(5001);
    expect(stalls.at(-1)).to.deep.equal([50, 5051, 5000]);
  });
});
