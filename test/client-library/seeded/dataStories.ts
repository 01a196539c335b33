import {
  BadVersionError,
  NodeExistsError,
  NoNodeError,
  NotEmptyError,
} from "../../../src/client/clientNames.ts";
import type { Found, ZooKeeper } from "../../../src/client/clientNames.ts";
import type { Queue, ZnodeCache } from "../../../src/client/recipes.ts";
import type { ClientMachine } from "./clientMachine.ts";
import { Holders } from "./holderStories.ts";
import type { Recipes, SeededRun, Story } from "./seededRun.ts";

const textOf = (data: Uint8Array): string => new TextDecoder().decode(data);

/** Waits long enough for all other sessions to expire or reconnect, then opens a fault-free session. */
async function afterFaults(run: SeededRun): Promise<ZooKeeper> {
  for (const machine of run.machines) await machine.rest(0);
  await new Promise<void>((resolve) => run.machines[0].after(4000, resolve));
  const zk = await run.connect();
  await zk.sync();
  return zk;
}

export const dataStories: Readonly<Record<string, Story>> = {
  async counter(run, { counter }) {
    const sums = new Set<bigint>();
    let open = 0;
    await run.repeat(async (zk, machine) => {
      const known = sums.size;
      open++;
      const sum = await counter(zk, "/count").add(1, { signal: run.signal(machine) });
      open--;
      run.checkHistory(!sums.has(sum) && sum > known, `the sum ${sum} comes twice, or too late`);
      sums.add(sum);
      run.met.successes++;
    });
    const value = await counter(await afterFaults(run), "/count").get();
    run.checkHistory(
      value >= sums.size && value <= sums.size + open,
      `${sums.size} (+${open}) adds make ${value}`,
    );
    run.check((await counter(await run.connect(), "/count").add()) > value, "the counter does not advance");
    return ["/count"];
  },

  async writeOnce(run, { writeOnce }) {
    const done: string[] = [];
    let count = 0;
    await run.repeat(async (zk, machine) => {
      const name = `w${count++}-`;
      const ops = [{ create: `/${name}`, mode: "persistent-sequential" }] as const;
      await writeOnce(zk, ops, { signal: run.signal(machine) });
      done.push(name);
      run.met.successes++;
    });
    const zk = await afterFaults(run);
    await writeOnce(zk, []);
    const names = (await zk.children("/")).filter((name) => name.startsWith("w"));
    const written = names.map((name) => name.slice(0, -10));
    run.check(new Set(written).size === written.length, "a write is done twice");
    for (const name of done) run.checkHistory(written.includes(name), `the write ${name} is missing`);
    return names.map((name) => `/${name}`);
  },

  queue: queueStory,
  "worker and follow": workerStory,
  "cache of a tree": (run, library) => cacheStory(run, library, "cacheTree"),
  "cache of children": (run, library) => cacheStory(run, library, "cacheChildren"),
};

async function queueStory(run: SeededRun, { queue }: Recipes): Promise<readonly string[]> {
  const queues = new Map<ZooKeeper, Queue>();
  const queueOf = (zk: ZooKeeper): Queue => {
    const jobs = queues.get(zk) ?? queue(zk, "/jobs");
    queues.set(zk, jobs);
    return jobs;
  };
  /** Items for which `put` resolved, `done` was called, and `done` resolved, respectively. */
  const [put, tried, done] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const holders = new Map<string, Holders>();
  const ending = new AbortController();
  const work = async (zk: ZooKeeper, machine: ClientMachine): Promise<void> => {
    const signal = run.isOver || run.random.chance(0.5) ? ending.signal : run.signal(machine);
    const item = await queueOf(zk).take({ signal });
    const text = textOf(item.data);
    run.checkHistory(!done.has(text) || item.lost.aborted, `the item ${text} comes again after its end`);
    holders.set(text, holders.get(text) ?? new Holders(run));
    await holders.get(text)?.hold(item, machine);
    if (item.lost.aborted) return;
    if (run.random.chance(0.2)) return item.release();
    tried.add(text);
    await item.done().catch((error: unknown) => {
      // Data loss on the servers may have removed the lock while `done` was pending.
      if (!run.hasLostData || run.isExpected(error)) throw error;
    });
    run.checkHistory(!done.has(text), `the item ${text} is done twice`);
    done.add(text);
  };
  const taking = run.repeat(
    (zk, machine) =>
      work(zk, machine).catch((error: unknown) => {
        if (error !== ending.signal.reason) throw error;
      }),
    run.machines.slice(0, 3),
    () => ending.signal.aborted,
  );
  let count = 0;
  await run.repeat(async (zk, machine) => {
    const text = `${count++}`;
    await queueOf(zk).put(text, { signal: run.signal(machine) });
    put.add(text);
  }, run.machines.slice(2));
  const zk = await afterFaults(run);
  // Consumers must not stay blocked while the queue has an item.
  await queueOf(zk).put("first after the faults");
  while ((await zk.children("/jobs")).length > 0) await run.machines[0].rest(500);
  for (const text of put) run.checkHistory(tried.has(text), `the item ${text} is lost`);
  // A consumer that is waiting with its own signal misses this abort, so it needs one more item to stop.
  ending.abort();
  let isTaking = true;
  const end = taking.finally(() => (isTaking = false));
  const last = queueOf(zk);
  const isStill = (): boolean => isTaking;
  while (isStill()) await Promise.all([last.put(`${count++}`), run.machines[0].rest(500)]);
  await end;
  while ((await zk.children("/jobs")).length > 0) await (await last.take()).done();
  const waiting = last.take();
  await run.machines[0].rest(200);
  await queue(zk, "/jobs").put("last");
  await (await waiting).done();
  return ["/jobs", "/jobs-locks", "/jobs-locks/takers"];
}

/** The tasks have no retry logic of their own. */
async function workerStory(run: SeededRun, library: Recipes): Promise<readonly string[]> {
  const { follow, queue, semaphore } = library;
  const leases = new Holders(run);
  const stopping = new AbortController();
  const { signal } = stopping;
  const configs = new Map<ClientMachine, string | null>();
  const work = async (zk: ZooKeeper, machine: ClientMachine): Promise<never> => {
    for (const jobs = queue(zk, "/jobs"); ;) {
      await using job = await jobs.take({ signal });
      await using lease = await semaphore(zk, "/pool", { leases: 2, signal });
      await leases.hold(lease, machine, 1 / 2);
      await job.done();
    }
  };
  const readConfig = async (zk: ZooKeeper, machine: ClientMachine): Promise<void> => {
    for await (const found of follow(zk, "/config", { signal }))
      configs.set(machine, found && textOf(found.data));
  };
  const workers = run.machines.slice(1).map((machine) =>
    run.keepSession(
      library,
      machine,
      () => {},
      async (kept) => {
        const tasks = [work, readConfig].map((task) => kept.run((zk) => task(zk, machine)));
        await Promise.all(tasks).catch((error: unknown) => signal.aborted || Promise.reject(error));
        return true;
      },
    ),
  );
  await run.repeat(
    async (zk, machine) => {
      await queue(zk, "/jobs").put("job");
      await machine.rest(1500);
    },
    run.machines.slice(0, 1),
  );
  const zk = await afterFaults(run);
  await zk.create("/config", "last");
  await queue(zk, "/jobs").put("last");
  const isCurrent = (): boolean => run.machines.slice(1).every((machine) => configs.get(machine) === "last");
  while ((await zk.children("/jobs")).length > 0 || !isCurrent()) await run.machines[0].rest(500);
  stopping.abort();
  await Promise.all(workers);
  return ["/config", "/jobs", "/jobs-locks", "/jobs-locks/takers"];
}

async function cacheStory(
  run: SeededRun,
  library: Recipes,
  kind: "cacheTree" | "cacheChildren",
): Promise<readonly string[]> {
  const paths = ["/t", "/t/a", "/t/b", "/t/c", "/t/a/x", "/t/a/y", "/t/a/x/1", "/t/b/x", "/tt"];
  const followers = run.machines.slice(1).map((machine) => {
    /** `told` is the state reconstructed from the change events. */
    const state = { told: new Map<string, Found>(), cache: null as ZnodeCache | null };
    const setup = async (zk: ZooKeeper): Promise<void> => {
      const told = (state.told = new Map<string, Found>());
      state.cache = await library[kind](zk, "/t", {
        onChange: ({ type, ...found }) => {
          const known = told.get(found.path);
          run.check((type === "created") === (known === undefined), `${found.path} is ${type} out of turn`);
          run.checkHistory(found.stat.mzxid >= (known?.stat.mzxid ?? 0n), `${found.path} goes back in time`);
          if (type === "deleted") told.delete(found.path);
          else told.set(found.path, found);
          run.met.successes++;
        },
      });
    };
    let stop = (): void => {};
    const stopped = new Promise<true>((resolve) => (stop = () => resolve(true)));
    const following = run.keepSession(library, machine, setup, (kept) =>
      Promise.race([stopped, kept.closed.then(() => false)]),
    );
    return { state, close: () => (stop(), following) };
  });
  const refusals = [NoNodeError, NodeExistsError, NotEmptyError, BadVersionError];
  const change = async (zk: ZooKeeper, count: number): Promise<void> => {
    for (let left = count; left > 0; left--) {
      const path = paths[run.random.below(paths.length)];
      const data = `${run.random.below(1000)}`;
      const ops = [{ create: path, data }, { create: path, data }, { set: path, data }, { delete: path }];
      await library.writeOnce(zk, [ops[run.random.below(ops.length)]]).catch((error: unknown) => {
        if (!refusals.some((each) => error instanceof each)) throw error;
      });
    }
  };
  await run.repeat((zk) => change(zk, 4), run.machines.slice(0, 1));
  const zk = await afterFaults(run);
  // Make the last changes while this cache is disconnected, so that no later event can repair a missed
  // update.
  run.machines[1].cutOff(300);
  await change(zk, 20);
  const lines: string[] = [];
  for (const path of paths.filter((each) => (kind === "cacheTree" ? /^\/t(\/|$)/ : /^\/t\/.$/).test(each)))
    if ((await zk.exists(path)) !== null) lines.push(`${path}=${textOf((await zk.get(path)).data)}`);
  const shown = (all: Iterable<Found> = []): string =>
    Array.from(all, ({ path, data }) => `${path}=${textOf(data)}`)
      .sort()
      .join();
  const truth = lines.sort().join();
  for (const { state, close } of followers) {
    const isRight = (): boolean => shown(state.cache?.znodes.values()) === truth;
    for (let tries = 0; tries < 20 && !isRight(); tries++) await run.machines[0].rest(1000);
    run.check(isRight(), `a cache has ${shown(state.cache?.znodes.values())} and not ${truth}`);
    run.check(shown(state.told.values()) === truth, "the changes do not add up to the cache");
    await close();
  }
  return [...paths, "/zabra-receipts"];
}
