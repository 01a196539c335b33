import type { HeldLock, ZooKeeper } from "../../../src/client/commonExports.ts";
import type { ClientMachine } from "./clientMachine.ts";
import type { Scenario, SeededRun } from "./seededRun.ts";

/** Tracks the current holders of a resource and each holder's share of it. */
export class HolderTracker {
  readonly #run: SeededRun;
  readonly #shares = new Map<HeldLock, number>();
  /**
   * Highest fencing tokens seen so far: `#maxToken` for all holders, `#maxExclusiveToken` for exclusive
   * holders.
   */
  #maxToken = 0n;
  #maxExclusiveToken = 0n;

  constructor(run: SeededRun) {
    this.#run = run;
  }

  /**
   * Holds the resource for a random time. Checks that the holders' shares add up to at most 1, ignoring
   * holders that have lost their lock.
   */
  async hold(heldLock: HeldLock, machine: ClientMachine, share = 1): Promise<void> {
    this.#run.check(!heldLock.lost.aborted, `${heldLock.path} was already lost when it was returned`);
    this.#shares.set(heldLock, share);
    const activeHolders = [...this.#shares].filter(([holder]) => !holder.lost.aborted);
    const totalShare = activeHolders.reduce((total, [, holderShare]) => total + holderShare, 0);
    this.#run.check(
      totalShare <= 1,
      `too many holders: ${activeHolders.map(([{ path }]) => path).join(", ")}`,
    );
    this.#run.checkHistory(
      heldLock.token > (share === 1 ? this.#maxToken : this.#maxExclusiveToken),
      "a fencing token did not increase",
    );
    if (heldLock.token > this.#maxToken) this.#maxToken = heldLock.token;
    if (share === 1) this.#maxExclusiveToken = heldLock.token;
    this.#run.stats.successes++;
    await machine.sleepUpTo(this.#run.random.chance(0.1) ? 3000 : 200);
    this.#shares.delete(heldLock);
  }
}

type AcquireFn = (
  zk: ZooKeeper,
  signal: AbortSignal,
) => Promise<readonly [heldLock: HeldLock, share: number]>;

async function runContention(run: SeededRun, acquire: AcquireFn): Promise<void> {
  const holders = new HolderTracker(run);
  await run.repeat(async (zk, machine) => {
    const [heldLock, share] = await acquire(zk, run.createSignal(machine));
    await holders.hold(heldLock, machine, share);
    // A lost lock does not need to be released.
    if (!heldLock.lost.aborted) await heldLock.release();
  });
  // Acquire and release once more so that the container znode gets cleaned up. The server never deletes a
  // container that has never had a child.
  const [lastLock] = await acquire(await run.connect(), new AbortController().signal);
  await lastLock.release();
}

export const lockScenarios: Readonly<Record<string, Scenario>> = {
  async lock(run, { lock }) {
    await runContention(run, async (zk, signal) => [await lock(zk, "/lock", { signal }), 1]);
    return [];
  },

  async "try-lock"(run, { tryLock }) {
    await runContention(run, async (zk, signal) => {
      for (;;) {
        const heldLock = await tryLock(zk, "/lock", { signal });
        if (heldLock !== null) return [heldLock, 1];
        await run.machines[0].sleepUpTo(200);
      }
    });
    return [];
  },

  async "read/write lock"(run, { readLock, writeLock }) {
    await runContention(run, async (zk, signal) =>
      run.random.chance(0.6)
        ? [await readLock(zk, "/lock", { signal }), 1 / 64]
        : [await writeLock(zk, "/lock", { signal }), 1],
    );
    return [];
  },

  async semaphore(run, { semaphore }) {
    await runContention(run, async (zk, signal) => [
      await semaphore(zk, "/pool", { leases: 2, signal }),
      1 / 2,
    ]);
    return [];
  },

  async group(run, { joinGroup }) {
    // All clients compete for the same member ID.
    await runContention(run, async (zk, signal) => [await joinGroup(zk, "/group", { id: "web", signal }), 1]);
    return [];
  },

  async "leader latch with keepSession"(run, recipes) {
    const { joinGroup, leaderLatch } = recipes;
    const holders = new HolderTracker(run);
    const runCandidate = async (machine: ClientMachine, id: number): Promise<void> => {
      const membershipBySession = new Map<ZooKeeper, HeldLock>();
      const setup = async (zk: ZooKeeper): Promise<void> => {
        run.check(!membershipBySession.has(zk), "setup ran twice in one session");
        membershipBySession.set(zk, await joinGroup(zk, "/group", { id: `${id}` }));
      };
      await run.keepSession(recipes, machine, setup, async (managedSession) => {
        // Every client must lead once more after the faults end, which proves that no client has dropped out
        // of the election.
        for await (const term of leaderLatch(managedSession, "/latch")) {
          await holders.hold(term, machine);
          if (run.isFaultPhaseOver && !term.lost.aborted) break;
          // The latch retains leadership after the loop body finishes, so release the term explicitly.
          machine.setTimer(50, () => void term.release());
        }
        const membership = membershipBySession.get(await managedSession.session());
        run.check(membership?.lost.aborted === false, "a session was returned without its group membership");
        return true;
      });
    };
    await Promise.all(run.machines.map(runCandidate));
    return [];
  },
};
