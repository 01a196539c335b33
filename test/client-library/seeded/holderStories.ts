import type { HeldLock, ZooKeeper } from "../../../src/client/clientNames.ts";
import type { ClientMachine } from "./clientMachine.ts";
import type { SeededRun, Story } from "./seededRun.ts";

/** Tracks the current holders of a resource and each holder's share of it. */
export class Holders {
  readonly #run: SeededRun;
  readonly #shares = new Map<HeldLock, number>();
  /** Highest fencing tokens seen so far: `#token` for all holders, `#soleToken` for exclusive holders. */
  #token = 0n;
  #soleToken = 0n;

  constructor(run: SeededRun) {
    this.#run = run;
  }

  /**
   * Holds the resource for a random time. Checks that the shares add up to at most 1, excluding holders that
   * have been notified of a loss.
   */
  async hold(held: HeldLock, machine: ClientMachine, share = 1): Promise<void> {
    this.#run.check(!held.lost.aborted, `${held.path} is already lost when it is handed out`);
    this.#shares.set(held, share);
    const sure = [...this.#shares].filter(([each]) => !each.lost.aborted);
    const sum = sure.reduce((all, [, each]) => all + each, 0);
    this.#run.check(sum <= 1, `too many hold it: ${sure.map(([{ path }]) => path).join(", ")}`);
    this.#run.checkHistory(held.token > (share === 1 ? this.#token : this.#soleToken), "a token falls");
    if (held.token > this.#token) this.#token = held.token;
    if (share === 1) this.#soleToken = held.token;
    this.#run.met.successes++;
    await machine.rest(this.#run.random.chance(0.1) ? 3000 : 200);
    this.#shares.delete(held);
  }
}

type Take = (zk: ZooKeeper, signal: AbortSignal) => Promise<readonly [held: HeldLock, share: number]>;

async function compete(run: SeededRun, take: Take): Promise<void> {
  const holders = new Holders(run);
  await run.repeat(async (zk, machine) => {
    const [held, share] = await take(zk, run.signal(machine));
    await holders.hold(held, machine, share);
    // A lost lock does not need to be released.
    if (!held.lost.aborted) await held.release();
  });
  // Acquire and release once more, because the server never deletes a container that has never had a child.
  const [last] = await take(await run.connect(), new AbortController().signal);
  await last.release();
}

export const holderStories: Readonly<Record<string, Story>> = {
  async lock(run, { lock }) {
    await compete(run, async (zk, signal) => [await lock(zk, "/lock", { signal }), 1]);
    return [];
  },

  async "read/write lock"(run, { readLock, writeLock }) {
    await compete(run, async (zk, signal) =>
      run.random.chance(0.6)
        ? [await readLock(zk, "/lock", { signal }), 1 / 64]
        : [await writeLock(zk, "/lock", { signal }), 1],
    );
    return [];
  },

  async semaphore(run, { semaphore }) {
    await compete(run, async (zk, signal) => [await semaphore(zk, "/pool", { leases: 2, signal }), 1 / 2]);
    return [];
  },

  async group(run, { joinGroup }) {
    // All clients compete for the same member ID.
    await compete(run, async (zk, signal) => [await joinGroup(zk, "/group", { id: "web", signal }), 1]);
    return [];
  },

  async "latch and kept session"(run, library) {
    const { joinGroup, leaderLatch } = library;
    const holders = new Holders(run);
    const serve = async (machine: ClientMachine, id: number): Promise<void> => {
      const members = new Map<ZooKeeper, HeldLock>();
      const setup = async (zk: ZooKeeper): Promise<void> => {
        run.check(!members.has(zk), "a setup runs twice in one session");
        members.set(zk, await joinGroup(zk, "/group", { id: `${id}` }));
      };
      await run.keepSession(library, machine, setup, async (kept) => {
        // Every client must lead once more after the faults end, which proves that none has dropped out of
        // the election.
        for await (const term of leaderLatch(kept, "/latch")) {
          await holders.hold(term, machine);
          if (run.isOver && !term.lost.aborted) break;
          // The latch retains leadership after the loop body returns, so release it explicitly.
          machine.after(50, () => void term.release());
        }
        const member = members.get(await kept.session());
        run.check(member?.lost.aborted === false, "a session is handed out without its group membership");
        return true;
      });
    };
    await Promise.all(run.machines.map(serve));
    return [];
  },
};
