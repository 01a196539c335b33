import { expect } from "chai";
import type { ClientPlatform } from "../../src/client/platform.ts";
import { LivenessTracker } from "../../src/client/session/livenessTracker.ts";

describe("LivenessTracker", () => {
  let nowMs: number;
  let pendingTimer: { readonly atMs: number; readonly run: () => void } | null;
  let actions: string[];
  let resolveProbe: () => void;
  let liveness: LivenessTracker;

  beforeEach(() => {
    [nowMs, pendingTimer, actions] = [0, null, []];
    const platform: Pick<ClientPlatform, "setTimer" | "nowMs"> = {
      nowMs: () => nowMs,
      setTimer(ms, run) {
        const timer = (pendingTimer = { atMs: nowMs + ms, run });
        return () => {
          if (pendingTimer === timer) pendingTimer = null;
        };
      },
    };
    liveness = new LivenessTracker(platform, {
      timeoutMs: 3000,
      async probe() {
        actions.push(`probed at ${nowMs}`);
        await new Promise<void>((resolve) => (resolveProbe = resolve));
      },
      failOver: () => actions.push(`failed over at ${nowMs}`),
    });
  });

  /** Advances the clock to `ms`, running the timers that are due. */
  async function advanceTo(ms: number): Promise<void> {
    while (pendingTimer !== null && pendingTimer.atMs <= ms) {
      const { atMs, run } = pendingTimer;
      [nowMs, pendingTimer] = [atMs, null];
      run();
      await Promise.resolve();
    }
    nowMs = ms;
  }

  it("probes the server three times per session timeout while a lock is held", async () => {
    await advanceTo(5000);
    expect(actions).to.deep.equal([]);
    liveness.confirm(5000);
    const cancel = liveness.onExpiry(() => actions.push("lost"));
    for (const ms of [6000, 7000, 8000]) {
      await advanceTo(ms);
      liveness.confirm(ms);
      resolveProbe();
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(actions).to.deep.equal(["probed at 6000", "probed at 7000", "probed at 8000"]);
    cancel();
    await advanceTo(20_000);
    expect(actions).to.have.length(3);
    expect(liveness.isFresh).to.equal(false);
  });

  it("fails over from an unresponsive server before reporting locks as lost", async () => {
    liveness.onExpiry(() => actions.push(`lost at ${nowMs}`));
    await advanceTo(10_000);
    expect(actions).to.deep.equal(["probed at 1000", "failed over at 2000", "lost at 3000"]);
  });
});
