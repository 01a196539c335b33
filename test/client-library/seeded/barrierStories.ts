import type { EnteredBarrier } from "../../../src/client/recipes.ts";
import type { Story } from "./seededRun.ts";

export const barrierStories: Readonly<Record<string, Story>> = {
  async barrier(run, { barrier }) {
    const [keeper, ...others] = run.machines.toReversed();
    /**
     * Incremented before each `lift` and after each `raise`. An odd value guarantees that the barrier is set.
     */
    let phase = 0;
    const waiting = run.repeat(async (zk, machine) => {
      const before = phase;
      await barrier(zk, "/gate").wait({ signal: run.signal(machine) });
      run.checkHistory(before % 2 === 0 || phase > before, "somebody passes a barrier that is up");
      run.met.successes++;
    }, others);
    await run.repeat(
      async (zk, machine) => {
        await barrier(zk, "/gate").raise();
        phase++;
        await machine.rest(600);
        phase++;
        await barrier(zk, "/gate").lift();
        await machine.rest(600);
      },
      [keeper],
    );
    const lifted = (): Promise<void> =>
      run
        .connect()
        .then((zk) => barrier(zk, "/gate").lift())
        .catch((error: unknown) => (run.isExpected(error) ? lifted() : Promise.reject(error)));
    await lifted();
    await waiting;
    return [];
  },

  async "double barrier"(run, { doubleBarrier }) {
    const members = 3;
    /**
     * `present` counts the members that have called `doubleBarrier` and not started to leave. `working` holds
     * the subset that has entered.
     */
    let present = 0;
    const working = new Set<EnteredBarrier>();
    /**
     * Incremented whenever all members are present. A member whose session has expired counts until it
     * detects the expiration.
     */
    let meetings = 0;
    let inside = 0;
    let calmRounds = 0;
    /** The znode of a member that has dropped out may still count toward the next round. */
    let hasDroppedOut = false;
    const ending = new AbortController();
    await run.repeat(
      async (zk, machine) => {
        const before = inside > 0 ? -1 : meetings;
        if (++present === members) meetings++;
        let round: EnteredBarrier;
        try {
          round = await doubleBarrier(zk, "/round", { members, signal: ending.signal });
        } catch (error) {
          present--;
          hasDroppedOut = true;
          if (error === ending.signal.reason) return;
          throw error;
        }
        const isEarly = meetings === before && run.met.expiries === 0 && !hasDroppedOut;
        run.checkHistory(!isEarly, "a member enters before all are there");
        inside++;
        working.add(round);
        await machine.rest(300);
        working.delete(round);
        present--;
        hasDroppedOut ||= round.lost.aborted;
        // A member that has lost its znode reenters without calling `leave`.
        if (round.lost.aborted) return void inside--;
        const awaited = [...working];
        await round.leave().finally(() => inside--);
        const isLate = (other: EnteredBarrier): boolean => working.has(other) && !other.lost.aborted;
        run.check(!awaited.some(isLate), "a member leaves while another one works");
        run.met.successes++;
        if (run.isOver && ++calmRounds > 2 * members) ending.abort();
      },
      run.machines.slice(1),
      () => ending.signal.aborted,
    );
    return [];
  },
};
