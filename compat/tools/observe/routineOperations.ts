import { CreateMode } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import {
  encodeCreateBody,
  encodeInt,
  encodeLong,
  encodeString,
  type RawClient,
} from "../../../test/harness/rawClient.ts";
import { createSeededRandom } from "../../faults/data-directories/roundSettings.ts";
import { sleep } from "../../faults/ensemble/members.ts";
import { reconfigureWithRetry } from "../../faults/ensemble/reconfigHelpers.ts";
import {
  createUniquePath,
  encodeMulti,
  encodeSetData,
  WriteLoad,
  openSession,
  readData,
  sendRequest,
  startWriteFlood,
  writeRepeatedly,
} from "./clients.ts";
import { assertEqual, printNote, waitUntil, type Check } from "./harness.ts";
import { Observer, sendSignal } from "./observer.ts";
import { ProductionEnsemble, type Member } from "./productionEnsemble.ts";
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
  await waitUntil(`the server deletes ${path}`, async () => (await readData(client, path)) === null);
}

async function killAndRestart(member: Member): Promise<void> {
  await member.server?.kill();
  await member.launch();
  await member.waitUntilServing();
}

async function expireSession(context: ScenarioContext): Promise<void> {
  const path = createUniquePath("ephemeral");
  const idleClient = await openSession(pickMember(context).port, 4000);
  await sendRequest(idleClient, OpCode.create, encodeCreateBody(path, undefined, CreateMode.EPHEMERAL));
  await sendRequest(
    idleClient,
    OpCode.create,
    encodeCreateBody(`${path}-`, undefined, CreateMode.EPHEMERAL_SEQUENTIAL),
  );
  idleClient.close();
  const verifier = await openSession(pickMember(context).port);
  await sendRequest(verifier, OpCode.sync, encodeString("/"));
  await waitForDeletion(verifier, path);
}

async function sendFailingMultis(context: ScenarioContext): Promise<void> {
  const client = await openSession(pickMember(context).port);
  const path = createUniquePath("multi");
  const createOp = [OpCode.create, encodeCreateBody(path)] as const;
  const setOp = [OpCode.setData, encodeSetData(path, "set")] as const;
  const deleteOp = [OpCode.delete, Buffer.concat([encodeString(path), encodeInt(-1)])] as const;
  const failingCheckOp = [OpCode.check, Buffer.concat([encodeString(path), encodeInt(77)])] as const;
  for (const operations of [
    [createOp, setOp, failingCheckOp],
    [createOp, createOp],
    [createOp, setOp, deleteOp, createOp],
    [setOp, deleteOp, setOp],
  ])
    await client.request(1, OpCode.multi, encodeMulti(operations));
}

/**
 * Sends a multi that a ZooKeeper leader aborts at the second operation, after adding the first operation to
 * its digest.
 */
async function sendAbortingMulti(context: ScenarioContext): Promise<void> {
  const client = await openSession(pickMember(context).port);
  const nullAclIdFields = [
    encodeString(createUniquePath("never")),
    encodeInt(0),
    encodeInt(1),
    encodeInt(31),
    encodeString("digest"),
    encodeInt(-1),
    encodeInt(0),
  ];
  const createBodies = [encodeCreateBody(createUniquePath("never")), Buffer.concat(nullAclIdFields)];
  await client.request(1, OpCode.multi, encodeMulti(createBodies.map((body) => [OpCode.create, body])));
}

async function sendMismatchedCreates(context: ScenarioContext): Promise<void> {
  const client = await openSession(pickMember(context).port);
  for (const type of [OpCode.create, OpCode.create2, OpCode.createContainer])
    for (const flags of [CreateMode.PERSISTENT, CreateMode.EPHEMERAL, CreateMode.CONTAINER, 17])
      if (context.random() < 0.6)
        await client.request(1, type, encodeCreateBody(createUniquePath("odd"), undefined, flags));
  await sendRequest(client, OpCode.closeSession);
}

async function expireTtlAndContainer(context: ScenarioContext): Promise<void> {
  const client = await openSession(pickMember(context).port);
  const [ttlPath, containerPath] = ["ttl", "container"].map(createUniquePath);
  await sendRequest(
    client,
    OpCode.createTTL,
    encodeCreateBody(ttlPath, undefined, CreateMode.PERSISTENT_WITH_TTL),
    encodeLong(200n),
  );
  await sendRequest(
    client,
    OpCode.createContainer,
    encodeCreateBody(containerPath, undefined, CreateMode.CONTAINER),
  );
  await sendRequest(client, OpCode.create, encodeCreateBody(`${containerPath}/child`));
  await sendRequest(client, OpCode.delete, encodeString(`${containerPath}/child`), encodeInt(-1));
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
    await sendRequest(client, OpCode.create, encodeCreateBody(znodePath, Buffer.from(data)));
}

async function toggleMemberRole(context: ScenarioContext): Promise<void> {
  const member = pickMember(context);
  for (const role of ["observer", "participant"]) {
    await reconfigureWithRetry(
      () => pickMember({ ...context, random: Math.random }),
      { joining: member.formatJoiningLine(role) },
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
  "a follower is paused": async ({ production: ensemble }) =>
    (await ensemble.waitForFollower()).server?.pause(3000),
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
  await sendRequest(client, OpCode.create, encodeCreateBody("/früh"));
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
  const operations = [
    [OpCode.setData, encodeSetData("/", "root")],
    [OpCode.create, encodeCreateBody("/x")],
  ] as const;
  client.socket.cork();
  client.send(1, OpCode.multi, encodeMulti(operations));
  client.send(2, OpCode.setData, encodeSetData("/x", "behind"));
  client.socket.uncork();
  assertEqual([(await client.next())?.err, (await client.next())?.err], [0, 0], "error codes");
  await assertNoFalsePositive();
  for (const path of ["/größe", "/größe/子"])
    await sendRequest(client, OpCode.create, encodeCreateBody(path));
  await sendRequest(client, OpCode.setData, encodeSetData("/früh", "spät"));
  await assertNoFalsePositive();
  await observer.stop();
  observer = await Observer.start(ensemble.getConnectString(), { dataDir: observer.dataDir });
  await assertNoFalsePositive();
  await observer.stop();
}

/** @param passCount Number of times that each type of event occurs. */
export function createRoutineChecks(seed: number, passCount: number): Check[] {
  const routineChecks = ["apache-3.9.6", "apache-3.6.4", "apache-3.4.14", "zabra"].map((kind) => ({
    name: `ordinary operations ${kind}: reports no false difference`,
    run: () => runRoutineOperations(kind, seed, passCount),
  }));
  const name = "ordinary operations apache-3.9.6: tolerates incorrect digests while the leader is never idle";
  const pathChecks = ["UTF-8", "US-ASCII"].map((charset) => ({
    name:
      "ordinary operations apache-3.9.6: verifies root and non-ASCII path digests with " +
      `file.encoding=${charset}`,
    run: () => checkSpecialPaths("apache-3.9.6", charset),
  }));
  return [...routineChecks, ...pathChecks, { name, run: () => checkUnderFlood("apache-3.9.6") }];
}
