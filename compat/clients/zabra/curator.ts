// Tests that each recipe in Zabra's client library interoperates with its Apache Curator counterpart, on both
// Zabra and ZooKeeper servers:
//   npx tsx compat/clients/zabra/curator.ts
import { deepStrictEqual as deepEqual, ok } from "node:assert";
import { execFileSync, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import * as client from "../../../src/client/node/nodeClient.ts";
import { startServer } from "../../../src/index.ts";
import { poll } from "../../../test/harness/poll.ts";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { startStandalone } from "../../harness/server.ts";

const resolvePath = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const jarDir = execFileSync(resolvePath("../curator/suite"), ["--jars"], { encoding: "utf8" }).trim();
if (jarDir.startsWith("skipped")) {
  process.stdout.write(`${jarDir}\n`);
  process.exit(0);
}

/** A call counts as blocked if it is still pending this long after its znode appears. */
const graceMs = 100;
const checkTimeoutMs = 30_000;

const javaArgs = ["-XX:TieredStopAtLevel=1", "-Dzookeeper.sasl.client=false", "-cp", `${jarDir}/*`];
const curatorProcess = spawn("java", [...javaArgs, resolvePath("CuratorPuppet.java")], {
  stdio: ["pipe", "pipe", "inherit"],
});
const responseHandlers: ((outcome: string, text: string) => void)[] = [];
createInterface(curatorProcess.stdout).on("line", (line) => {
  const [requestId, outcome, ...fields] = line.split(" ");
  responseHandlers[Number(requestId)](outcome, fields.join(" "));
});

/** Sends a command of the form "actor verb path argument" to the Curator process. */
function callCurator(command: string): Promise<string> {
  return new Promise((resolve, reject) => {
    curatorProcess.stdin.write(`${responseHandlers.length} ${command}\n`);
    responseHandlers.push((outcome, text) =>
      outcome === "ok" ? resolve(text) : reject(new Error(`${command}: ${text}`)),
    );
  });
}

const decodeText = (data: Uint8Array): string => new TextDecoder().decode(data);

async function waitUntil(condition: () => Promise<boolean> | boolean): Promise<void> {
  await poll(condition, { timeoutMs: Infinity, intervalMs: 5 });
}

/** Throws unless `call` is still pending after the parent znode has reached `childCount` children. */
async function expectBlocked(
  zk: client.ZooKeeper,
  call: Promise<unknown>,
  parentPath: string,
  childCount: number,
): Promise<void> {
  await waitUntil(async () => (await zk.exists(parentPath))?.numChildren === childCount);
  deepEqual(await Promise.race([call.then(() => "resolved"), sleep(graceMs, "waits")]), "waits");
}

type AcquireFn = () => Promise<{ release(): Promise<void> }>;

/**
 * Checks that three contenders acquire a lock in order: Zabra's client, Curator, and Zabra's client again.
 * `extraChildCount` is the number of children of `parentPath` that belong to other holders.
 */
async function checkAcquisitionOrder(
  zk: client.ZooKeeper,
  acquire: AcquireFn,
  command: string,
  parentPath: string,
  extraChildCount = 0,
) {
  const firstLock = await acquire();
  const curatorAcquisition = callCurator(`a ${command}`);
  await expectBlocked(zk, curatorAcquisition, parentPath, 2 + extraChildCount);
  const clientAcquisition = acquire();
  await expectBlocked(zk, clientAcquisition, parentPath, extraChildCount === 0 ? 3 : 2 + extraChildCount);
  await firstLock.release();
  await curatorAcquisition;
  await expectBlocked(zk, clientAcquisition, parentPath, 2 + extraChildCount);
  await callCurator("a release");
  await (await clientAcquisition).release();
}

const checks: Readonly<Record<string, (zk: client.ZooKeeper) => Promise<void>>> = {
  InterProcessMutex: (zk) => checkAcquisitionOrder(zk, () => client.lock(zk, "/lock"), "lock /lock", "/lock"),

  async InterProcessReadWriteLock(zk) {
    await checkAcquisitionOrder(zk, () => client.readLock(zk, "/rw"), "write /rw", "/rw");
    await checkAcquisitionOrder(zk, () => client.writeLock(zk, "/rw"), "read /rw", "/rw");
    await checkAcquisitionOrder(zk, () => client.writeLock(zk, "/rw"), "write /rw", "/rw");
    await using _firstReadLock = await client.readLock(zk, "/rw");
    await callCurator("a read /rw");
    await using _secondReadLock = await client.readLock(zk, "/rw");
    await callCurator("a release");
  },

  async InterProcessSemaphoreV2(zk) {
    await callCurator("b lease /pool");
    await checkAcquisitionOrder(
      zk,
      () => client.semaphore(zk, "/pool", { leases: 2 }),
      "lease /pool",
      "/pool/leases",
      1,
    );
    await callCurator("b release");
  },

  async LeaderLatch(zk) {
    const acquireLeadership: AcquireFn = async () => {
      const terms = client.leaderLatch(zk, "/latch", { data: "ours" });
      await terms.next();
      deepEqual(await callCurator("b leader /latch"), "ours");
      return { release: async () => void (await terms.return()) };
    };
    await checkAcquisitionOrder(zk, acquireLeadership, "lead /latch theirs", "/latch");
  },

  async DistributedBarrier(zk) {
    const barrier = client.barrier(zk, "/gates/one");
    await barrier.raise();
    const curatorWait = callCurator("a wait /gates/one");
    await expectBlocked(zk, curatorWait, "/gates", 1);
    await Promise.all([barrier.lift(), curatorWait]);
    await callCurator("a raise /gates/one");
    const clientWait = barrier.wait();
    await expectBlocked(zk, clientWait, "/gates", 1);
    await Promise.all([callCurator("a lift /gates/one"), clientWait]);
  },

  async DistributedDoubleBarrier(zk) {
    const enterWithClient = async (): Promise<() => Promise<unknown>> => {
      const round = await client.doubleBarrier(zk, "/round", { members: 3 });
      return () => round.leave();
    };
    const enterWithCurator = (actor: string) => () =>
      callCurator(`${actor} enter /round`).then(() => () => callCurator(`${actor} release`));
    for (const [enterFirst, enterSecond, enterLast] of [
      [enterWithClient, enterWithCurator("a"), enterWithClient],
      [enterWithCurator("a"), enterWithClient, enterWithCurator("b")],
      [enterWithClient, enterWithClient, enterWithCurator("a")],
    ]) {
      const earlyEntries = [enterFirst(), enterSecond()];
      await expectBlocked(zk, Promise.race(earlyEntries), "/round", 2);
      const [leaveLast, ...leaveOthers] = await Promise.all([enterLast(), ...earlyEntries]);
      const pendingLeaves = leaveOthers.map((leave) => leave());
      deepEqual(await Promise.race([...pendingLeaves, sleep(graceMs, "waits")]), "waits");
      await Promise.all([leaveLast(), ...pendingLeaves]);
      deepEqual(await zk.children("/round"), []);
    }
  },

  async DistributedQueue(zk) {
    const jobs = client.queue(zk, "/jobs");
    await callCurator("a put /jobs one,two");
    const firstItem = await jobs.take();
    deepEqual(firstItem.messages.map(decodeText), ["one", "two"]);
    await callCurator("a consume /jobs");
    await jobs.put("three");
    await waitUntil(async () => (await zk.children("/jobs")).length === 1);
    // Curator must skip the first item, which Zabra's client has locked.
    deepEqual(await callCurator("b consumed"), "three");
    await firstItem.done();
    const messages = Array.from({ length: 200 }, (_, i) => `${i}`);
    const clientMessages: string[] = [];
    const controller = new AbortController();
    const consumerTask = (async () => {
      for (;;) {
        const item = await jobs.take({ signal: controller.signal });
        clientMessages.push(decodeText(item.data));
        await item.done();
      }
    })().catch((error: unknown) => ok(error === controller.signal.reason, String(error)));
    await Promise.all(
      messages.map((text, i) => (i % 4 === 0 ? callCurator(`b put /jobs ${text}`) : jobs.put(text))),
    );
    await waitUntil(async () => (await zk.children("/jobs")).length === 0);
    controller.abort();
    await Promise.all([consumerTask, callCurator("a release")]);
    const curatorMessages = (await callCurator("b consumed")).split(",").filter((text) => text !== "");
    process.stdout.write(`Curator consumed ${curatorMessages.length} of ${messages.length} items\n`);
    deepEqual([...clientMessages, ...curatorMessages].sort(), messages.sort());
  },

  async DistributedAtomicLong(zk) {
    const counter = client.counter(zk, "/count");
    const sums = await Promise.all(
      Array.from({ length: 100 }, (_, i) => (i % 2 === 0 ? counter.add() : callCurator("a add /count 1"))),
    );
    deepEqual(new Set(sums.map(String)).size, 100);
    deepEqual(await counter.add(-(2n ** 62n)), 100n - 2n ** 62n);
    deepEqual(await callCurator("a add /count -100"), `${-(2n ** 62n)}`);
  },

  async GroupMember(zk) {
    await using members = await client.cacheChildren(zk, "/group");
    const member = await client.joinGroup(zk, "/group", { id: "ours", data: "here" });
    await callCurator("a join /group theirs");
    await waitUntil(async () => (await callCurator("a members")) === "ours=here,theirs=theirs");
    await waitUntil(() => members.znodes.size === 2);
    await member.release();
    await waitUntil(async () => (await callCurator("a members")) === "theirs=theirs");
    await callCurator("a release");
    await waitUntil(() => members.znodes.size === 0);
  },

  async ServiceDiscovery(zk) {
    const instance = { name: "web", id: "a", address: "10.0.0.1", port: 80 };
    const data = JSON.stringify({ ...instance, registrationTimeUTC: Date.now(), serviceType: "DYNAMIC" });
    await using _member = await client.joinGroup(zk, "/services/web", { id: "a", data });
    deepEqual(await callCurator("a discover /services web"), "10.0.0.1:80");
  },
};

async function runChecks(name: string, server: { port: number; stop(): Promise<void> }): Promise<void> {
  const address = `127.0.0.1:${server.port}`;
  const rejectOnTimeout = (): Promise<never> =>
    sleep(checkTimeoutMs, null, { ref: false }).then(() =>
      Promise.reject(new Error(`timed out after ${checkTimeoutMs} ms`)),
    );
  await check(`Curator connects to ${name}`, async () => {
    await Promise.race([callCurator(`main connect ${address}`), rejectOnTimeout()]);
  });
  for (const [title, run] of Object.entries(checks))
    await check(`interoperates with ${title} on ${name}`, async () => {
      await using zk = await client.connect(address);
      await Promise.race([run(zk), rejectOnTimeout()]);
    });
  await server.stop();
}

await runChecks("Zabra", await startServer());
const apache = await startStandalone("apache", {
  profile: "plain",
  settings: { forceSync: "no", "4lw.commands.whitelist": "srvr" },
});
await runChecks("Apache", apache);
curatorProcess.kill();
finishAndExit(apache.dir);
