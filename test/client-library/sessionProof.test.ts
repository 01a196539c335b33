import { expect } from "chai";
import type { ClientWorld } from "../../src/client/clientWorld.ts";
import { SessionProof } from "../../src/client/sessionProof.ts";

describe("session liveness verification", () => {
  let nowMs: number;
  let due: { readonly atMs: number; readonly run: () => void } | null;
  let log: string[];
  let answer: () => void;
  let proof: SessionProof;

  beforeEach(() => {
    [nowMs, due, log] = [0, null, []];
    const world: Pick<ClientWorld, "after" | "nowMs"> = {
      nowMs: () => nowMs,
      after(ms, run) {
        const own = (due = { atMs: nowMs + ms, run });
        return () => {
          if (due === own) due = null;
        };
      },
    };
    proof = new SessionProof(world, {
      timeoutMs: 3000,
      async askForProof() {
        log.push(`asked at ${nowMs}`);
        await new Promise<void>((resolve) => (answer = resolve));
      },
      changeServer: () => log.push(`moved at ${nowMs}`),
    });
  });

  /** Advances the clock to `ms`, running the timers that are due. */
  async function until(ms: number): Promise<void> {
    while (due !== null && due.atMs <= ms) {
      const { atMs, run } = due;
      [nowMs, due] = [atMs, null];
      run();
      await Promise.resolve();
    }
    nowMs = ms;
  }

  it("runs every third of the session timeout while a lock is held", async () => {
    await until(5000);
    expect(log).to.deep.equal([]);
    proof.note(5000);
    const cancel = proof.whenTooOld(() => log.push("lost"));
    for (const ms of [6000, 7000, 8000]) {
      await until(ms);
      proof.note(ms);
      answer();
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(log).to.deep.equal(["asked at 6000", "asked at 7000", "asked at 8000"]);
    cancel();
    await until(20_000);
    expect(log).to.have.length(3);
    expect(proof.isFresh).to.equal(false);
  });

  it("switches away from an unresponsive server, then reports held locks as lost", async () => {
    proof.whenTooOld(() => log.push(`lost at ${nowMs}`));
    await until(10_000);
    expect(log).to.deep.equal(["asked at 1000", "moved at 2000", "lost at 3000"]);
  });
});
