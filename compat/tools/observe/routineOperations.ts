import { setTimeout as sleep } from "node:timers/promises";
import { CreateFlags, encodeAcl, requests, type RawClient } from "../../../test/harness/rawClient.ts";
import type { Member } from "../../harness/ensemble.ts";
import { createSeededRandom } from "../../harness/load.ts";
import { controlKind } from "../../harness/paths.ts";
import { reconfigureWithRetry } from "../../harness/reconfig.ts";
import { createUniquePath, openSession, startWriteFlood, WriteLoad, writeRepeatedly } from "./clients.ts";
import { assertEqual, printNote, waitUntil, type Check } from "./harness.ts";
import { Observer, sendSignal } from "./observer.ts";
import { ProductionEnsemble } from "./productionEnsemble.ts";
import { reconfigSettings } from "./settings.ts";

/*
 * Compresses a day of routine operations into a few minutes, in a seeded random order. The observer must not
 * report any difference.
 */

interface ScenarioContext {
  readonly production: ProductionEnsemble;
  readonly random: () => number;
  readonly startObserver: (dataDir?: string) => Promise<Observer>;
  observer: Observer;
}

function pickMember({ production: ensemble, random }: ScenarioContext): Member {
  return ensemble.members[Math.floor(random() * ensemble.members.length)];
}

async function waitForDeletion(client: RawClient, path: string): Promise<void> {
  await waitUntil(`the server deletes ${path}`, async () => (await client.getData(path)) === null);
}

async function killAndRestart(member: Member): Promise<void> {
  await member.kill();
  await member.start();
}

async function expireSession(context: ScenarioContext): Promise<void> {
  const path = createUniquePath("ephemeral");
  const idleClient = await openSession(pickMember(context).port, 4000);
  await idleClient.create(path, "", CreateFlags.ephemeral);
  await idleClient.create(`${path}-`, "", CreateFlags.ephemeralSequential);
  idleClient.close();
  const verifier = await openSession(pickMember(context).port);
  await verifier.sync();
  await waitForDeletion(verifier, path);
}

async function sendFailingMultis(context: ScenarioContext): Promise<void> {
  const client = await openSession(pickMember(context).port);
  const path = createUniquePath("multi");
  const createOp = requests.create(path);
  const setOp = requests.setData(path, "set");
  const deleteOp = requests.delete(path);
  const failingCheckOp = requests.check(path, 77);
  for (const operations of [
    [createOp, setOp, failingCheckOp],
    [createOp, createOp],
    [createOp, setOp, deleteOp, createOp],
    [setOp, deleteOp, setOp],
  ])
    await client.call(requests.multi(operations));
}

/**
 * Sends a multi that a ZooKeeper leader aborts at the second operation, after adding the first operation to
 * its digest.
 */
async function sendAbortingMulti(context: ScenarioContext): Promise<void> {
  const client = await openSession(pickMember(context).port);
  const invalidCreate = requests.create(
    createUniquePath("never"),
    "",
    CreateFlags.persistent,
    encodeAcl([31, "digest", null]),
  );
  await client.call(requests.multi([requests.create(createUniquePath("never")), invalidCreate]));
}

async function sendMismatchedCreates(context: ScenarioContext): Promise<void> {
  const client = await openSession(pickMember(context).port);
  for (const create of [requests.create, requests.create2, requests.createContainer])
    for (const flags of [CreateFlags.persistent, CreateFlags.ephemeral, CreateFlags.container, 17])
      if (context.random() < 0.6) await client.call(create(createUniquePath("odd"), "", flags));
  await client.closeSession();
}

async function expireTtlAndContainer(context: ScenarioContext): Promise<void> {
  const client = await openSession(pickMember(context).port);
  const [ttlPath, containerPath] = ["ttl", "container"].map(createUniquePath);
  await client.execute(requests.createTTL(ttlPath, "", 200n));
  await client.execute(requests.createContainer(containerPath));
  await client.create(`${containerPath}/child`);
  await client.delete(`${containerPath}/child`);
  for (const path of [ttlPath, containerPath]) await waitForDeletion(client, path);
}

/** Sets a quota, whose statistics each server maintains locally rather than through transactions. */
async function setQuota(context: ScenarioContext): Promise<void> {
  const client = await openSession(pickMember(context).port);
  const path = createUniquePath("limited");
  for (const [znodePath, data] of [
    [path, ""],
    [`/zookeeper/quota${path}`, ""],
    [`/zookeeper/quota${path}/zookeeper_limits`, "count=1000,bytes=-1"],
    [`/zookeeper/quota${path}/zookeeper_stats`, "count=0,bytes=0"],
    [`${path}/child`, "counted"],
  ])
    await client.create(znodePath, data);
}

async function toggleMemberRole(context: ScenarioContext): Promise<void> {
  const member = pickMember(context);
  for (const role of ["observer", "participant"] as const) {
    await reconfigureWithRetry(
      () => pickMember({ ...context, random: Math.random }),
      { joining: member.formatServerLine(role) },
      () => undefined,
    );
    await waitUntil(
      `the member's role is ${role}`,
      async () => ((await member.getMode()) === "observer") === (role === "observer"),
    );
    await context.production.waitUntilServing();
  }
}

async function killAndRestartObserver(context: ScenarioContext): Promise<void> {
  assertNoDifferenceReported(context.observer);
  for (const pid of context.observer.listProcesses()) sendSignal(pid, "SIGKILL");
  await context.observer.waitForExit();
  context.observer = await context.startObserver(context.observer.dataDir);
}

function assertNoDifferenceReported({ lines }: Observer): void {
  const reports = lines.filter((line) => /differ/.test(String(line["event"])) || Number(line["differ"]) > 0);
  assertEqual(reports, [], "reported differences");
}

const commonEvents: Record<string, (context: ScenarioContext) => Promise<void>> = {
  "the leader is killed": async ({ production: ensemble }) => killAndRestart(await ensemble.waitForLeader()),
  "a follower is killed": async ({ production: ensemble }) =>
    killAndRestart(await ensemble.waitForFollower()),
  "a follower is paused": async ({ production: ensemble }) => (await ensemble.waitForFollower()).pause(3000),
  "the observer is killed": killAndRestartObserver,
  "a session expires": expireSession,
  "multis fail": sendFailingMultis,
  "a quota is set": setQuota,
};
const modernEvents = {
  ...commonEvents,
  "a multi aborts": sendAbortingMulti,
  "creates use mismatched flags": sendMismatchedCreates,
  "a TTL znode and a container expire": expireTtlAndContainer,
  "a member changes its role": toggleMemberRole,
};

async function runRoutineOperations(kind: string, seed: number, passCount: number): Promise<void> {
  const isLegacy = kind.startsWith("apache-3.4");
  const settings = reconfigSettings;
  const props = ["-Dznode.container.checkIntervalMs=500"];
  const ensemble = await ProductionEnsemble.startExclusive(
    isLegacy ? { kind } : { kind, settings, props, adminServers: "perMember" },
  );
  const args = isLegacy ? [] : ["--admin-servers", ensemble.adminServers];
  const startObserver = (dataDir?: string): Promise<Observer> =>
    Observer.start(ensemble.getConnectString(), dataDir === undefined ? { args } : { args, dataDir });
  const load = await WriteLoad.start(ensemble.members, 40);
  const context: ScenarioContext = {
    production: ensemble,
    random: createSeededRandom(Math.imul(seed, 2654435761)),
    startObserver,
    observer: await startObserver(),
  };
  printNote(`seed ${seed}`);
  for (let pass = 0; pass < passCount; pass++) {
    const events = Object.entries(isLegacy ? commonEvents : modernEvents).map((event) => ({
      event,
      sortKey: context.random(),
    }));
    for (const [name, runEvent] of events.sort((a, b) => a.sortKey - b.sortKey).map(({ event }) => event)) {
      try {
        await runEvent(context);
        await sleep(context.random() * 2000);
        await ensemble.waitUntilServing();
        await context.observer.waitForCatchUp(ensemble);
      } catch (error) {
        throw new Error(`${name}: ${String(error)}`);
      }
    }
  }
  await context.observer.waitForProgress();
  await context.observer.waitForMoreComparisons();
  await load.stop();
  await context.observer.assertSameTree(ensemble);
  assertNoDifferenceReported(context.observer);
  printNote(`${load.ackedCount} background writes; ${JSON.stringify(await context.observer.stop())}`);
}

/**
 * Checks for false positives under constant load. As long as the leader stays busy, one incorrect digest
 * makes all later digests incorrect, even across an observer restart.
 */
async function checkUnderFlood(kind: string): Promise<void> {
  const ensemble = await ProductionEnsemble.startExclusive({ kind });
  const startObserver = (dataDir?: string): Promise<Observer> =>
    Observer.start(ensemble.getConnectString(), dataDir === undefined ? {} : { dataDir });
  const context: ScenarioContext = {
    production: ensemble,
    random: createSeededRandom(1),
    startObserver,
    observer: await startObserver(),
  };
  const stopFlood = await startWriteFlood((await ensemble.waitForLeader()).port);
  for (const runEvent of [
    sendMismatchedCreates,
    sendAbortingMulti,
    killAndRestartObserver,
    sendMismatchedCreates,
  ]) {
    await runEvent(context);
    await context.observer.waitForProgress();
  }
  stopFlood();
  await sleep(1000);
  const load = await WriteLoad.start(ensemble.members, 20);
  await context.observer.waitForProgress();
  await context.observer.waitForMoreComparisons();
  await load.stop();
  await context.observer.assertSameTree(ensemble);
  await context.observer.stop();
}

/**
 * Checks the digests of the root znode and of non-ASCII paths. Digests of non-ASCII paths depend on the
 * charset of the leader's JVM.
 */
async function checkSpecialPaths(kind: string, charset: string): Promise<void> {
  const ensemble = await ProductionEnsemble.startExclusive({ kind, props: [`-Dfile.encoding=${charset}`] });
  const client = await openSession((await ensemble.waitForLeader()).port);
  await client.create("/früh");
  let observer = await Observer.start(ensemble.getConnectString());
  const assertNoFalsePositive = async (): Promise<void> => {
    // Wait longer than it takes to report a difference, first with no traffic and then after some writes.
    await sleep(4000);
    await writeRepeatedly((await ensemble.waitForFollower()).port, createUniquePath("plain"), 10);
    await sleep(4000);
    await observer.assertSameTree(ensemble);
    printNote(JSON.stringify(await observer.waitForProgress()));
    assertNoDifferenceReported(observer);
  };
  const operations = [requests.setData("/", "root"), requests.create("/x")] as const;
  client.socket.cork();
  client.submit(requests.multi(operations));
  client.submit(requests.setData("/x", "behind"));
  client.socket.uncork();
  assertEqual([(await client.next())?.err, (await client.next())?.err], [0, 0], "error codes");
  await assertNoFalsePositive();
  for (const path of ["/größe", "/größe/子"]) await client.create(path);
  await client.setData("/früh", "spät");
  await assertNoFalsePositive();
  await observer.stop();
  observer = await Observer.start(ensemble.getConnectString(), { dataDir: observer.dataDir });
  await assertNoFalsePositive();
  await observer.stop();
}

/** @param passCount Number of times that each type of event occurs. */
export function createRoutineChecks(seed: number, passCount: number): Check[] {
  const routineChecks = [controlKind, "apache-3.6.4", "apache-3.4.14", "zabra"].map((kind) => ({
    name: `ordinary operations ${kind}: reports no false difference`,
    run: () => runRoutineOperations(kind, seed, passCount),
  }));
  const name = `ordinary operations ${controlKind}: tolerates incorrect digests while the leader is never idle`;
  const pathChecks = ["UTF-8", "US-ASCII"].map((charset) => ({
    name:
      `ordinary operations ${controlKind}: verifies root and non-ASCII path digests with ` +
      `file.encoding=${charset}`,
    run: () => checkSpecialPaths(controlKind, charset),
  }));
  return [...routineChecks, ...pathChecks, { name, run: () => checkUnderFlood(controlKind) }];
}
