import "../../src/util/disposePolyfill.ts";
import { expect } from "chai";
import { OpCode } from "../../protocol/opcodes.ts";
import {
  ConnectionLossError,
  NoAuthError,
  SessionExpiredError,
  SessionMovedError,
  ThrottledOpError,
  type HeldLock,
  type ZooKeeper,
} from "../../src/client/commonExports.ts";
import { openSession } from "../../src/client/openSession.ts";
import * as recipes from "../../src/client/recipes/index.ts";
import { ignoreError } from "../../src/client/ignoreError.ts";
import { getSession } from "../../src/client/zooKeeper.ts";
import { SeededRandom } from "../simulation/random.ts";
import { SimulatedDisk } from "../simulation/simulatedDisk.ts";
import { getRejection } from "./rejection.ts";
import { ClientMachine, sessionTimeoutMs } from "./seeded/clientMachine.ts";
import { VirtualEnsemble } from "./seeded/virtualEnsemble.ts";

const { doubleBarrier, follow, joinGroup, keepSession, lock, queue, semaphore } = recipes;
const outageMs = 3 * sessionTimeoutMs;

describe("the client library during a long outage", () => {
  let random: SeededRandom;
  let ensemble: VirtualEnsemble;
  let machine: ClientMachine;

  const connectOtherClient = (): Promise<ZooKeeper> => new ClientMachine(ensemble, random).connect();
  // These tests run in virtual time, so their polling loops cannot use `poll`, which waits in real time.
  const sleep = (ms: number): Promise<void> => ensemble.time.sleep(ms);
  const createEmptyDisks = (): SimulatedDisk[] => ensemble.backUp().map(() => new SimulatedDisk());
  const expireSession = (zk: ZooKeeper): Promise<unknown> => {
    machine.disconnectFor(outageMs);
    return zk.closed;
  };

  /** Defines a test that must finish within 20 session timeouts of virtual time. */
  function defineScenario(title: string, body: () => Promise<void>): void {
    it(title, async () => {
      random = new SeededRandom(1);
      ensemble = new VirtualEnsemble(random);
      machine = new ClientMachine(ensemble, random);
      const { time } = ensemble;
      await time.runUntil(time.nowMs + 600);
      let isSettled = false;
      const result = body().finally(() => (isSettled = true));
      result.catch(() => {});
      for (let step = 0; step < 200; step++) {
        await time.runUntil(time.nowMs + sessionTimeoutMs / 10);
        if (isSettled) return result;
      }
      throw new Error("the scenario did not finish in time");
    });
  }

  /** Acquires a lock, a semaphore lease, a group membership and a queue item. */
  async function acquireAll(zk: ZooKeeper): Promise<HeldLock[]> {
    return [
      await lock(zk, "/lock"),
      await semaphore(zk, "/pool", { leases: 1 }),
      await joinGroup(zk, "/group", { id: "a" }),
      await queue(zk, "/jobs").take(),
    ];
  }

  defineScenario("deletes the znodes of lost locks if the session survives the outage", async () => {
    const zk = await machine.connect();
    await queue(zk, "/jobs").put("job");
    const heldLocks = await acquireAll(zk);
    ensemble.killAll(outageMs);
    await sleep(outageMs);
    expect(heldLocks.filter(({ lost }) => !lost.aborted)).to.deep.equal([]);
    await acquireAll(await connectOtherClient());
    expect(zk.session.state).to.equal("connected");
  });

  defineScenario("aborts a lock's `lost` signal as soon as close() is called", async () => {
    const zk = await machine.connect();
    const { lost } = await lock(zk, "/lock");
    const closePromise = zk.close();
    expect(lost.aborted).to.equal(true);
    await closePromise;
  });

  defineScenario("does not return a lock that was lost during the final step of acquisition", async () => {
    const zk = await machine.connect();
    const exists = zk.exists.bind(zk);
    zk.exists = (path, options) => {
      zk.exists = exists;
      ensemble.killAll(outageMs);
      return exists(path, options);
    };
    expect((await lock(zk, "/lock")).lost.aborted).to.equal(false);
  });

  const acquireFnByRecipe: Record<string, (zk: ZooKeeper, path: string) => Promise<Pick<HeldLock, "lost">>> =
    {
      lock,
      semaphore: (zk, path) => semaphore(zk, path, { leases: 1 }),
      joinGroup,
      doubleBarrier: (zk, path) => doubleBarrier(zk, path, { members: 1 }),
      leaderLatch: async (zk, path) => (await recipes.leaderLatch(zk, path).next()).value as HeldLock,
      async queue(zk, path) {
        await queue(zk, path).put("job");
        return queue(zk, path).take();
      },
    };
  for (const [name, acquire] of Object.entries(acquireFnByRecipe))
    defineScenario(
      `never resolves ${name}() with a lost lock if close() races with acquisition`,
      async () => {
        for (let microtaskCount = 0; microtaskCount < 30; microtaskCount++) {
          const zk = await machine.connect();
          const exists = zk.exists.bind(zk);
          const closeAfterMicrotasks = async (): Promise<void> => {
            for (let i = 0; i < microtaskCount; i++) await Promise.resolve();
            await zk.close();
          };
          // Detect the last read of the acquisition, which directly follows addWatch on the same znode.
          const session = getSession(zk);
          const send = session.send.bind(session);
          let watchedPath = "";
          session.send = (call) => {
            if (call.type !== OpCode.sync) watchedPath = call.type === OpCode.addWatch ? call.path : "";
            send(call);
          };
          zk.exists = async (path, options) => {
            const isLastRead = watchedPath === path;
            const stat = await exists(path, options);
            if (isLastRead && stat?.ephemeralOwner === zk.session.id) void closeAfterMicrotasks();
            return stat;
          };
          const heldLock = await acquire(zk, `/run-${microtaskCount}`).catch(
            ignoreError(SessionExpiredError, undefined),
          );
          expect(heldLock?.lost.aborted, `after ${microtaskCount} microtasks`).to.not.equal(true);
          await zk.closed;
        }
      },
    );

  for (const [description, getDisks] of [
    ["older data", () => ensemble.backUp()],
    ["no data", createEmptyDisks],
  ] as const)
    defineScenario(`expires a session if the servers restart with ${description}`, async () => {
      const zk = await machine.connect();
      await zk.create("/mine", "", { mode: "ephemeral" });
      const disks = getDisks();
      // Two more elections put the client's zxid ahead of the epoch that the restored servers will start.
      for (let i = 0; i < 2; i++) {
        ensemble.killAll(0);
        await sleep(1);
        await zk.set("/mine", "");
      }
      ensemble.killAll(outageMs, disks);
      expect(await getRejection(zk.sync())).to.be.instanceOf(SessionExpiredError);
      expect((await zk.closed).reason).to.equal("expired");
      expect(await (await connectOtherClient()).exists("/mine")).to.equal(null);
    });

  defineScenario("expires the session early if its only server has lost all data", async () => {
    const zk = await openSession(machine, "a:1", { sessionTimeoutMs: 40 * sessionTimeoutMs });
    ensemble.killAll(0);
    await sleep(1);
    await zk.create("/a");
    const restartTimeMs = machine.nowMs();
    ensemble.killAll(0, createEmptyDisks());
    expect((await zk.closed).reason).to.equal("expired");
    expect(machine.nowMs() - restartTimeMs).to.be.below(zk.session.timeoutMs);
  });

  defineScenario("keeps its session if one server restarts with stale data", async () => {
    const [oldDisk] = ensemble.backUp();
    const clients = [await openSession(machine, "a:1", { sessionTimeoutMs }), await machine.connect()];
    clients[0].on("state", () => {});
    for (const zk of clients) await zk.create("/e-", "", { mode: "ephemeral-sequential" });
    await sleep(100);
    ensemble.killAll(outageMs, [oldDisk, ...ensemble.backUp().slice(1)]);
    await sleep(1);
    for (const zk of clients) expect(await zk.ephemerals()).to.have.length(1);
  });

  defineScenario(
    "keeps its session when reconnecting from a new leader to a follower with a lower zxid",
    async () => {
      // Use a single address, as if behind a load balancer.
      let port = 1;
      const open = machine.open.bind(machine);
      machine.open = (server, listener) => open({ ...server, port }, listener);
      const zk = await openSession(machine, "a:1", { sessionTimeoutMs: 10 * sessionTimeoutMs });
      await zk.create("/mine", "", { mode: "ephemeral" });
      await sleep(100);
      ensemble.killAll(0);
      await sleep(600);
      port = [1, 2, 3].find((sid) => ensemble.getProcess(BigInt(sid)) === ensemble.leader) ?? 0;
      machine.disconnectFor(0);
      await zk.exists("/");
      port = (port % 3) + 1;
      machine.disconnectFor(0);
      expect(await zk.ephemerals()).to.deep.equal(["/mine"]);
    },
  );

  defineScenario(
    'emits a "missed" watch event after reconnecting even if the zxid is unchanged',
    async () => {
      const zk = await machine.connect();
      const watch = zk.watch("/a");
      await zk.sync();
      // Advance only the client's clock, so that the session survives and the zxid does not change.
      const nowMs = machine.nowMs.bind(machine);
      machine.disconnectFor(0);
      await new Promise((resolve) => zk.on("connecting", resolve));
      machine.nowMs = () => nowMs() + outageMs;
      expect((await watch.next()).value?.type).to.equal("missed");
    },
  );

  defineScenario("calls the keepSession() onError handler if connections keep dropping", async () => {
    const errors: unknown[] = [];
    await using managedSession = keepSession(() => machine.connect(), {
      onError: (error) => errors.push(error),
    });
    await managedSession.session();
    for (let i = 0; i < 5; i++) {
      await (await managedSession.session()).exists("/");
      machine.disconnectFor(0);
      await sleep(sessionTimeoutMs / 4);
    }
    expect(String(errors[0])).to.include("connection for 1500 ms");
  });

  defineScenario("retries a throttled lock release with backoff", async () => {
    const errors: unknown[] = [];
    await using managedSession = keepSession(() => machine.connect(), {
      onError: (error) => errors.push(error),
    });
    const zk = await managedSession.session();
    const heldLock = await lock(zk, "/lock");
    const originalDelete = zk.delete.bind(zk);
    const deadlineMs = machine.nowMs() + outageMs;
    let requestCount = 0;
    zk.delete = async (path) => {
      requestCount++;
      await sleep(1);
      if (machine.nowMs() < deadlineMs) throw new ThrottledOpError(path);
      return originalDelete(path);
    };
    await heldLock.release();
    expect(requestCount).to.be.below(12);
    expect(errors[0]).to.be.instanceOf(ThrottledOpError);
  });

  /** Makes the client's next `count` requests with opcode `type` fail with `error`. */
  function failRequests(zk: ZooKeeper, type: number, count: number, error = new ThrottledOpError()): void {
    const session = getSession(zk);
    const send = session.send.bind(session);
    session.send = (call) => (call.type === type && count-- > 0 ? call.fail(error) : send(call));
  }

  defineScenario("keeps a lock even if several consecutive syncs are throttled", async () => {
    const zk = await machine.connect();
    const heldLock = await lock(zk, "/lock");
    failRequests(zk, OpCode.sync, 4);
    await sleep(outageMs);
    expect(heldLock.lost.aborted).to.equal(false);
  });

  async function captureWarnings(body: () => Promise<unknown>): Promise<string[]> {
    const [globalConsole, warnings] = [console, [] as string[]];
    const { warn } = globalConsole;
    globalConsole.warn = (text: string) => void warnings.push(text);
    await body().finally(() => (globalConsole.warn = warn));
    return warnings;
  }

  defineScenario("logs a warning about persistent throttling if keepSession() is not used", async () => {
    const zk = await machine.connect();
    const heldLock = await lock(zk, "/lock");
    failRequests(zk, OpCode.delete, 7);
    const warnings = await captureWarnings(() => heldLock.release());
    expect(warnings[0]).to.match(/^zabra\/client: .*; retrying$/);
  });

  defineScenario("logs a warning unless the application has registered a state listener", async () => {
    const zk = await openSession(machine, "a:1,b:2,c:3", { sessionTimeoutMs });
    const runOutage = (): Promise<string[]> =>
      captureWarnings(async () => {
        ensemble.killAll(2.2 * sessionTimeoutMs);
        await sleep(1);
        await zk.sync();
        await sleep(sessionTimeoutMs);
      });
    const stopListening = zk.on("state", () => {});
    expect(await runOutage()).to.deep.equal([]);
    stopListening();
    const warnings = await runOutage();
    expect(warnings[0]).to.match(/^zabra\/client: no connection for 1500 ms: .*; retrying$/);
    expect(warnings[1]).to.include("no connection for 3000 ms");
    expect(await captureWarnings(() => sleep(outageMs))).to.deep.equal([]);
  });

  defineScenario("detects a deleted lock znode promptly even if addWatch was throttled", async () => {
    const [zk, otherZk] = [await machine.connect(), await connectOtherClient()];
    failRequests(zk, OpCode.addWatch, 4);
    const heldLock = await lock(zk, "/lock");
    await otherZk.delete(heldLock.path);
    await sleep(20);
    expect(heldLock.lost.aborted).to.equal(true);
  });

  defineScenario(
    "detects a deleted lock znode promptly if exists() is throttled after a reconnect",
    async () => {
      const [zk, otherZk] = [await machine.connect(), await connectOtherClient()];
      const heldLock = await lock(zk, "/lock");
      failRequests(zk, OpCode.exists, 4);
      machine.disconnectFor(0);
      await otherZk.create("/a");
      await zk.sync();
      await otherZk.delete(heldLock.path);
      await sleep(20);
      expect(heldLock.lost.aborted).to.equal(true);
    },
  );

  const shortLivedCalls: Record<string, (zk: ZooKeeper) => Promise<unknown>> = {
    "counter.add": (zk) => recipes.counter(zk, "/counter").add(),
    "queue.put": (zk) => queue(zk, "/jobs").put("job"),
    "lock.release": async (zk) => (await lock(zk, "/lock")).release(),
    "cache.close": async (zk) => (await recipes.cacheTree(zk, "/config")).close(),
    async "job.done"(zk) {
      await queue(zk, "/jobs").put("job");
      await (await queue(zk, "/jobs").take()).done();
    },
    async "barrier.lift"(zk) {
      const barrier = recipes.barrier(zk, "/barrier");
      await barrier.raise();
      await Promise.all([barrier.wait(), sleep(30).then(() => barrier.lift())]);
    },
  };
  const longLivedCalls: typeof shortLivedCalls = {
    "writeOnce with an ephemeral create": (zk) =>
      recipes.writeOnce(zk, [{ create: "/me", mode: "ephemeral" }]),
    "cacheTree without closing the cache": (zk) => recipes.cacheTree(zk, "/config"),
    "lock without awaiting it": async (zk) => void lock(zk, "/lock").catch(() => {}),
    "queue.take without awaiting it": async (zk) =>
      void queue(zk, "/jobs")
        .take()
        .catch(() => {}),
  };
  for (const [name, call] of Object.entries({ ...shortLivedCalls, ...longLivedCalls })) {
    const shouldKeepSession = name in shortLivedCalls;
    defineScenario(
      `${shouldKeepSession ? "keeps" : "replaces"} the session when retrying a task that called ${name}`,
      async () => {
        await using managedSession = keepSession(() => machine.connect(), { onError: () => {} });
        const sessions: ZooKeeper[] = [];
        await managedSession.run(async (zk) => {
          if (sessions.push(zk) > 1) return;
          await call(zk);
          throw new ThrottledOpError();
        });
        expect(sessions[0] === sessions[1]).to.equal(shouldKeepSession);
      },
    );
  }

  defineScenario("keeps a watch even if the request to re-register it is throttled", async () => {
    const zk = await machine.connect();
    await zk.create("/service");
    const [watch, recursiveWatch] = [zk.watch("/service"), zk.watch("/service", { recursive: true })];
    await zk.sync();
    failRequests(zk, OpCode.addWatch, 2);
    await recursiveWatch.return();
    expect((await watch.next()).value?.type).to.equal("missed");
    await zk.set("/service", "new");
    expect((await watch.next()).value?.type).to.equal("changed");
  });

  defineScenario("keeps a leaderLatch() in the election after a SessionMovedError", async () => {
    await using managedSession = keepSession(() => machine.connect(), { onError: () => {} });
    failRequests(await managedSession.session(), OpCode.getChildren, 1, new SessionMovedError());
    const terms = recipes.leaderLatch(managedSession, "/leader");
    expect((await terms.next()).done).to.equal(false);
    await terms.return();
  });

  defineScenario("rejects a throttled job.done() if another worker completed the job", async () => {
    const [zk, otherZk] = [await machine.connect(), await connectOtherClient()];
    await queue(zk, "/jobs").put("job");
    const job = await queue(zk, "/jobs").take();
    const multi = zk.multi.bind(zk);
    zk.multi = async (ops) => {
      zk.multi = multi;
      await otherZk.multi(ops);
      throw new ThrottledOpError();
    };
    expect(await getRejection(job.done())).to.be.instanceOf(Error);
  });

  defineScenario(
    "reruns a keepSession() task after session expiration even if an async disposer throws",
    async () => {
      await using managedSession = keepSession(() => machine.connect(), { onError: () => {} });
      let attempts = 0;
      await managedSession.run(async (zk) => {
        await using enteredBarrier = await doubleBarrier(zk, "/round", { members: 1 });
        if (++attempts === 1) await expireSession(zk);
        enteredBarrier.lost.throwIfAborted();
      });
      expect(attempts).to.equal(2);
    },
  );

  defineScenario(
    "retries a timed-out keepSession() connection unless the application reuses the aborted signal",
    async () => {
      const createTimedOutSignal = (): AbortSignal =>
        AbortSignal.abort(new DOMException("timed out", "TimeoutError"));
      const [signals, sharedSignal] = [[createTimedOutSignal()], createTimedOutSignal()];
      // Let the first connection attempt succeed, because keepSession() takes its virtual backoff timers from
      // the first session.
      const startManagedSession = async (
        getNextSignal: () => AbortSignal | undefined,
      ): Promise<recipes.ManagedSession> => {
        let attempts = 0;
        const open = () =>
          openSession(machine, "a:1", {
            sessionTimeoutMs,
            signal: (attempts++ > 0 && getNextSignal()) || new AbortController().signal,
          });
        const managedSession = keepSession(open, { onError: () => {} });
        await expireSession(await managedSession.session());
        return managedSession;
      };
      await using managedSession = await startManagedSession(() => signals.pop());
      await managedSession.session();
      expect(signals).to.deep.equal([]);
      expect(await getRejection((await startManagedSession(() => sharedSignal)).closed)).to.equal(
        sharedSignal.reason,
      );
    },
  );

  defineScenario("reruns the keepSession() setup if a cache stops updating", async () => {
    const errors: unknown[] = [];
    let cache: recipes.ZnodeCache | undefined;
    await using managedSession = keepSession(() => machine.connect(), {
      setup: async (zk) => (cache = await recipes.cacheTree(zk, "/config")),
      onError: (error) => errors.push(error),
    });
    const zk = await managedSession.session();
    zk.get = (path) => Promise.reject(new NoAuthError(path));
    await zk.create("/config");
    await sleep(sessionTimeoutMs);
    expect(String(errors[0])).to.include("cache of /config stopped updating");
    expect(cache?.znodes.has("/config")).to.equal(true);
  });

  defineScenario("reports a lock as lost if its znode can no longer be read", async () => {
    const zk = await machine.connect();
    const { lost } = await lock(zk, "/lock");
    zk.exists = (path) => Promise.reject(new NoAuthError(path));
    machine.disconnectFor(0);
    await (await connectOtherClient()).create("/a");
    await sleep(sessionTimeoutMs);
    expect(String(lost.reason)).to.include("cannot watch its znode");
  });

  defineScenario(
    "keeps an application's ephemeral znode that reuses the path of a former group member",
    async () => {
      const zk = await machine.connect();
      await (await joinGroup(zk, "/group", { id: "a" })).release();
      await zk.create("/group/a", "", { mode: "ephemeral", parents: true });
      await joinGroup(zk, "/other");
      machine.disconnectFor(0);
      await sleep(sessionTimeoutMs);
      expect(await zk.ephemerals()).to.include("/group/a");
    },
  );

  /**
   * One workload per recipe. Where possible, the workload blocks `zk` on `otherZk`, so that progress depends
   * on a watch firing.
   */
  const workloads: Record<string, (zk: ZooKeeper, otherZk: ZooKeeper, path: string) => Promise<unknown>> = {
    ...Object.fromEntries(
      Object.entries<(zk: ZooKeeper, path: string) => Promise<HeldLock>>({
        lock,
        writeLock: recipes.writeLock,
        semaphore: (zk, path) => semaphore(zk, path, { leases: 1 }),
        joinGroup: (zk, path) => joinGroup(zk, path, { id: "a" }),
        leaderLatch: async (zk, path) => (await recipes.leaderLatch(zk, path).next()).value as HeldLock,
      }).map(([name, acquire]) => [
        name,
        async (zk: ZooKeeper, otherZk: ZooKeeper, path: string) => {
          // A member does not return if the server has removed its parent as an empty container.
          if (name === "joinGroup") await otherZk.create(path, "", { parents: true });
          const blockingLock = await acquire(otherZk, path);
          const [heldLock] = await Promise.all([
            acquire(zk, path),
            sleep(30).then(() => blockingLock.release()),
          ]);
          const { token } = heldLock;
          await otherZk.delete(heldLock.path);
          if (name === "joinGroup") while (heldLock.token === token) await sleep(10);
          else while (!heldLock.lost.aborted) await sleep(10);
          await heldLock.release();
        },
      ]),
    ),
    async queue(zk, otherZk, path) {
      const jobs = queue(zk, path);
      const [job] = await Promise.all([jobs.take(), sleep(30).then(() => jobs.put("job"))]);
      await job.done();
      await otherZk.sync();
      expect(await otherZk.children(path)).to.deep.equal([]);
    },
    async counter(zk, _, path) {
      const counter = recipes.counter(zk, path);
      expect([await counter.add(), await counter.get()]).to.deep.equal([1n, 1n]);
    },
    async barrier(zk, _, path) {
      const barrier = recipes.barrier(zk, path);
      await barrier.raise();
      await Promise.all([barrier.wait(), sleep(30).then(() => barrier.lift())]);
    },
    doubleBarrier: (zk, otherZk, path) =>
      Promise.all(
        [zk, otherZk].map(async (client) => (await doubleBarrier(client, path, { members: 2 })).leave()),
      ),
    async caches(zk, otherZk, path) {
      await otherZk.create(`${path}/a`, "", { parents: true });
      await using children = await recipes.cacheChildren(zk, path);
      await using tree = await recipes.cacheTree(zk, path);
      await otherZk.create(`${path}/b`);
      while (!children.znodes.has(`${path}/b`) || !tree.znodes.has(`${path}/b`)) await sleep(10);
    },
    async follow(zk, otherZk, path) {
      for await (const znode of follow(zk, path))
        if (znode === null) await otherZk.create(path);
        else break;
    },
    async followLeader(zk, otherZk, path) {
      for await (const znode of recipes.followLeader(zk, path))
        if (znode === null) await recipes.elect(otherZk, path);
        else break;
    },
  };
  for (const [name, workload] of Object.entries(workloads))
    defineScenario(`completes the ${name} workload regardless of which request is throttled`, async () => {
      const [zk, otherZk] = [await machine.connect(), await connectOtherClient()];
      const session = getSession(zk);
      const send = session.send.bind(session);
      let remaining = 0;
      session.send = (call) => (remaining-- === 0 ? call.fail(new ThrottledOpError(call.path)) : send(call));
      let index = 0;
      for (; remaining <= 0; index++) {
        remaining = index;
        await workload(zk, otherZk, `/run-${index}`);
      }
      expect(index).to.be.above(3);
    });

  defineScenario("cancels a task's retry backoff when the managed session is closed", async () => {
    const managedSession = keepSession(() => machine.connect(), {
      onError: () => void managedSession.close(),
    });
    let failureTimeMs = 0;
    await getRejection(
      managedSession.run(() => {
        failureTimeMs = machine.nowMs();
        throw new ConnectionLossError();
      }),
    );
    expect(machine.nowMs() - failureTimeMs).to.be.below(50);
  });

  defineScenario("does not resolve a pending release() until close() has ended the session", async () => {
    const zk = await machine.connect();
    const releasePromise = (await lock(zk, "/lock")).release();
    void zk.close();
    await releasePromise;
    expect(zk.session.state).to.equal("closed");
  });

  defineScenario("rejects job.done() when its signal is aborted", async () => {
    const jobs = queue(await machine.connect(), "/jobs");
    await jobs.put("job");
    const job = await jobs.take();
    ensemble.killAll(100 * sessionTimeoutMs);
    const controller = new AbortController();
    const pendingError = getRejection(job.done({ signal: controller.signal }));
    controller.abort();
    expect(await pendingError).to.equal(controller.signal.reason);
  });

  defineScenario("rejects job.done() if the request is lost and the job's lock is deleted", async () => {
    const zk = await machine.connect();
    const jobs = queue(zk, "/jobs");
    await jobs.put("job");
    const job = await jobs.take();
    zk.multi = () => zk.delete(job.path).then(() => Promise.reject(new ConnectionLossError()));
    expect((await getRejection(job.done())).message).to.include("cannot complete item");
  });

  defineScenario("deletes released lock znodes that reappear after a restore from backup", async () => {
    const zk = await machine.connect();
    await queue(zk, "/jobs").put("job");
    const heldLocks = await acquireAll(zk);
    const applicationPath = await zk.create("/group/b", "", { mode: "ephemeral" });
    await sleep(100);
    const backup = ensemble.backUp();
    for (const heldLock of heldLocks) await heldLock.release();
    // The restored servers start a new epoch, so their zxid is ahead of the client's.
    ensemble.killAll(outageMs, backup);
    await sleep(outageMs);
    await acquireAll(await connectOtherClient());
    expect(await zk.ephemerals()).to.deep.equal([applicationPath]);
  });

  /** Opens a session whose timeout is long enough for its locks to survive a restore from backup. */
  const connectLongLived = (clientMachine = machine): Promise<ZooKeeper> =>
    openSession(clientMachine, "a:1,b:2,c:3", { sessionTimeoutMs: 40 * sessionTimeoutMs });

  for (const [name, acquire] of Object.entries({
    lock: (zk: ZooKeeper) => lock(zk, "/lock"),
    writeLock: (zk: ZooKeeper) => recipes.writeLock(zk, "/lock"),
    semaphore: (zk: ZooKeeper) => semaphore(zk, "/pool", { leases: 1 }),
  }))
    defineScenario(
      `keeps ${name}() exclusive after a restore from backup revives an expired waiter`,
      async () => {
        const [zk, partitionedMachine] = [await connectLongLived(), new ClientMachine(ensemble, random)];
        const waiter = await partitionedMachine.connect();
        // The waiter is first in line, but its final exists() call stalls until after the restore.
        const exists = waiter.exists.bind(waiter);
        let resume = (): void => {};
        const resumePromise = new Promise<void>((resolve) => (resume = resolve));
        waiter.exists = (path, options) => resumePromise.then(() => exists(path, options));
        const waiterLock = acquire(waiter);
        await sleep(100);
        const pendingLock = acquire(zk);
        await sleep(100);
        const backup = ensemble.backUp();
        partitionedMachine.disconnectFor(outageMs);
        const heldLock = await pendingLock;
        ensemble.killAll(0, backup);
        partitionedMachine.disconnectFor(0);
        resume();
        await waiterLock;
        await zk.sync();
        await sleep(100);
        expect(String(heldLock.lost.reason)).to.include("older data");
      },
    );

  defineScenario("keeps contended locks and semaphore leases across a reconnect", async () => {
    const [zk, otherZk] = [await connectLongLived(), await connectOtherClient()];
    const acquire = async (client: ZooKeeper): Promise<HeldLock[]> =>
      Promise.all([recipes.readLock(client, "/shared"), semaphore(client, "/pool", { leases: 2 })]);
    const heldLocks = [...(await acquire(otherZk)), ...(await acquire(zk)), await lock(zk, "/lock")];
    for (const path of ["/shared", "/lock"]) recipes.writeLock(otherZk, path).catch(() => {});
    semaphore(otherZk, "/pool", { leases: 2 }).catch(() => {});
    await sleep(100);
    machine.disconnectFor(0);
    await sleep(sessionTimeoutMs);
    expect(heldLocks.filter(({ lost }) => lost.aborted)).to.deep.equal([]);
  });

  defineScenario(
    "detects a restore from backup even if the zxid catches up to the last seen value",
    async () => {
      const otherMachine = new ClientMachine(ensemble, random);
      const [zk, otherZk] = [await connectLongLived(), await connectLongLived(otherMachine)];
      await sleep(100);
      // Keep the other client disconnected, so that it sees no zxid from the first restore.
      otherMachine.disconnectFor(100 * outageMs);
      const backups = [ensemble.backUp(), ensemble.backUp()];
      // Both restores start the same epoch and then commit the same number of transactions.
      const restoreAndLock = async (client: ZooKeeper): Promise<HeldLock> => {
        ensemble.killAll(0, backups.pop());
        await sleep(600);
        return lock(client, "/lock");
      };
      const first = await restoreAndLock(zk);
      const cache = await recipes.cacheChildren(zk, "/lock");
      otherMachine.disconnectFor(0);
      machine.disconnectFor(outageMs);
      const second = await restoreAndLock(otherZk);
      expect(second.token).to.equal(first.token);
      await zk.sync();
      await sleep(100);
      expect([first.lost.aborted, ...cache.znodes.keys()]).to.deep.equal([true, second.path]);
    },
  );

  defineScenario(
    'emits a "missed" watch event if a restore from backup undoes a reported change',
    async () => {
      const zk = await connectLongLived();
      await sleep(100);
      const backups = [ensemble.backUp(), ensemble.backUp()];
      const restoreAndConnect = async (): Promise<ZooKeeper> => {
        ensemble.killAll(0, backups.pop());
        await sleep(600);
        return connectLongLived(new ClientMachine(ensemble, random));
      };
      const writer = await restoreAndConnect();
      const watch = zk.watch("/a");
      await zk.sync();
      await writer.create("/a");
      expect((await watch.next()).value?.type).to.equal("created");
      await writer.close();
      machine.disconnectFor(sessionTimeoutMs);
      await restoreAndConnect();
      expect((await watch.next()).value?.type).to.equal("missed");
    },
  );

  defineScenario(
    "keeps barrier.wait() blocked if a restore from backup revives an earlier barrier znode",
    async () => {
      const barrier = recipes.barrier(await connectLongLived(), "/barrier");
      await barrier.raise();
      await sleep(100);
      const backup = ensemble.backUp();
      await barrier.lift();
      await barrier.raise();
      const waitPromise = barrier.wait().then(() => "passed");
      await sleep(100);
      ensemble.killAll(0, backup);
      expect(await Promise.race([waitPromise, sleep(outageMs)])).to.equal(undefined);
      await barrier.lift();
      await waitPromise;
    },
  );

  defineScenario("resumes keepSession() tasks and group memberships after the outage", async () => {
    const errors: unknown[] = [];
    await using managedSession = keepSession((signal) => machine.connect(signal), {
      setup: (zk) => joinGroup(zk, "/group", { id: "a" }),
      onError: (error) => errors.push(error),
    });
    const configCreatedPromise = managedSession.run(async (zk) => {
      for await (const znode of follow(zk, "/config")) if (znode !== null) return true;
      return false;
    });
    const first = await managedSession.session();
    await sleep(100);
    ensemble.killAll(outageMs);
    await sleep(outageMs);
    expect(String(errors[1])).to.include("no connection for 3000 ms: the connection has broken");
    const second = await managedSession.session();
    expect(first.session.state).to.equal("expired");
    expect(await second.ephemerals()).to.deep.equal(["/group/a"]);
    await second.create("/config");
    expect(await configCreatedPromise).to.equal(true);
  });

  defineScenario("lets a member rejoin a double barrier while other members are leaving", async () => {
    // The rejoining member connects first so that its znode name sorts first, because a server assigns
    // session IDs in increasing order.
    const clients: ZooKeeper[] = [];
    while (clients.length < 4) clients.push(await openSession(machine, "a:1", { sessionTimeoutMs }));
    const [rejoiningMember, slowMember, earlyMember, closingMember] = clients;
    const enter = (zk: ZooKeeper): Promise<recipes.EnteredBarrier> =>
      doubleBarrier(zk, "/round", { members: 3 });
    const leaveAndReenter = async (enteredBarrier: recipes.EnteredBarrier, zk: ZooKeeper): Promise<void> => {
      await enteredBarrier.leave();
      await (await enter(zk)).leave();
    };
    const enteredBarriers = await Promise.all([earlyMember, slowMember, closingMember].map(enter));
    const pendingTasks = [leaveAndReenter(enteredBarriers[0], earlyMember)];
    await sleep(100);
    await closingMember.close();
    const reenteredBarrier = await enter(rejoiningMember);
    pendingTasks.push(leaveAndReenter(enteredBarriers[1], slowMember));
    await sleep(500);
    await Promise.all([...pendingTasks, leaveAndReenter(reenteredBarrier, rejoiningMember)]);
  });
});
