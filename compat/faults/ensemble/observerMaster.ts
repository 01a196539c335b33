/**
 * Tests observers that sync from a follower (observerMasterPort): a ZooKeeper observer attached to a Zabra
 * follower and a Zabra observer attached to a ZooKeeper follower, first with a Zabra leader and then with a
 * ZooKeeper leader. Clients of the observers read, write, sync, set watches, move between servers and let
 * their sessions expire. The observers must rejoin with and without their data, apply a reconfiguration, and
 * survive a leader change.
 *
 *   npx tsx compat/faults/ensemble/observerMaster.ts
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { createWaiter } from "../../../test/harness/poll.ts";
import { encodeCreateBody, encodeString, RawClient } from "../../../test/harness/rawClient.ts";
import { readConfigZnode, reconfigure } from "../../../test/harness/reconfigure.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { assertNoDigestMismatch } from "../data-directories/digestCheck.ts";
import { superUser } from "../data-directories/dumpTree.ts";
import { ManagedServer } from "../data-directories/managedServer.ts";

const dir = mkdtempSync(join(tmpdir(), "zabra-observer-master-"));
const opCodes = { create: 1, exists: 3, getData: 4, sync: 9, ping: 11, closeSession: -11 };
const ephemeralFlag = 1;
const noNodeErrorCode = -101;
const tickTimeMs = 500;

interface Member {
  readonly sid: number;
  kind: string;
  readonly port: number;
  /**
   * The port on which a follower accepts observers, or on which an observer connects to its observer master.
   */
  masterPort: number;
  server: ManagedServer | null;
}

function assertTrue(condition: boolean, message: string): void {
  if (!condition) throw new Error(message);
}

const eventually = createWaiter({ timeoutMs: 20_000, intervalMs: 50 });

const openClients: RawClient[] = [];

async function connect(member: Member, previousClient?: RawClient, timeoutMs = 10_000): Promise<RawClient> {
  const client = await RawClient.open(member.port);
  openClients.push(client);
  await client.connect(timeoutMs, previousClient?.sessionId, previousClient?.password);
  return client;
}

async function sendRequest(client: RawClient, opCode: number, ...body: readonly Buffer[]): Promise<Buffer> {
  const reply = await client.request(1, opCode, ...body);
  assertTrue(reply.err === 0, `request with opcode ${opCode} failed with error ${reply.err}`);
  return reply.body;
}

/** Syncs, then returns the znode's ephemeral owner, or null if the znode does not exist. */
async function getEphemeralOwner(client: RawClient, path: string): Promise<bigint | null> {
  await sendRequest(client, opCodes.sync, encodeString("/"));
  const { err, body } = await client.request(2, opCodes.exists, encodeString(path), Buffer.of(0));
  assertTrue(err === 0 || err === noNodeErrorCode, `exists failed with error ${err}`);
  return err === 0 ? body.readBigInt64BE(44) : null;
}

async function readMetric(member: Member, name: string): Promise<string | undefined> {
  return new RegExp(`^zk_${name}\\s+(\\S+)$`, "m").exec(
    await sendFourLetterCommand(member.port, "mntr"),
  )?.[1];
}

async function launch(member: Member): Promise<void> {
  const isObserver = member.sid > 3;
  const settings = {
    ...serverSettings,
    ...(isObserver ? { peerType: "observer" } : {}),
    tickTime: String(tickTimeMs),
    initLimit: "20",
    syncLimit: "8",
    reconfigEnabled: "true",
    observerMasterPort: String(member.masterPort),
  };
  const serverDir = join(dir, String(member.sid));
  mkdirSync(join(serverDir, "data"), { recursive: true });
  writeFileSync(join(serverDir, "data", "myid"), String(member.sid));
  // Reuse the config file from the first launch so that changes written by a reconfiguration survive a
  // restart.
  const configFile = join(serverDir, "zoo.cfg");
  member.server = await ManagedServer.spawn(member.kind, serverDir, {
    settings,
    port: member.port,
    shouldAppendLog: true,
    config: configFile,
  });
}

const modePatterns = {
  leader: /^Mode: leader$/m,
  follower: /^Mode: follower$/m,
  observer: /^Mode: observer$/m,
};

async function checkReadsAndWrites(observer: Member, leader: Member, path: string): Promise<void> {
  const client = await connect(observer);
  const leaderClient = await connect(leader);
  await sendRequest(client, opCodes.create, encodeCreateBody(path));
  await sendRequest(client, opCodes.create, encodeCreateBody(`${path}/e`, undefined, ephemeralFlag));
  assertTrue(
    (await getEphemeralOwner(leaderClient, `${path}/e`)) === client.sessionId,
    "the leader reports a different ephemeral owner",
  );
  assertTrue(
    (await client.request(3, opCodes.exists, encodeString(`${path}/w`), Buffer.of(1))).err ===
      noNodeErrorCode,
    "the znode to watch already exists",
  );
  await sendRequest(leaderClient, opCodes.create, encodeCreateBody(`${path}/w`));
  const event = await client.next();
  assertTrue(event?.xid === -1, "the watch on the observer did not fire");
  assertTrue(
    (await getEphemeralOwner(client, `${path}/w`)) === 0n,
    "the observer does not see the leader's write",
  );
  await sendRequest(client, opCodes.closeSession);
  assertTrue(
    (await getEphemeralOwner(leaderClient, `${path}/e`)) === null,
    "the ephemeral node outlived its session",
  );
}

/** Moves a session from the observer to the leader and back, then to the observer master and back. */
async function checkSessionMoves(
  observer: Member,
  leader: Member,
  path: string,
  master: Member,
): Promise<void> {
  let client = await connect(observer);
  const { sessionId } = client;
  await sendRequest(client, opCodes.create, encodeCreateBody(path));
  for (const [i, target] of [leader, observer, master, observer].entries()) {
    client = await connect(target, client);
    assertTrue(client.sessionId === sessionId, `server ${target.sid} rejected the session`);
    await sendRequest(client, opCodes.create, encodeCreateBody(`${path}/${i}`, undefined, ephemeralFlag));
    assertTrue(
      (await getEphemeralOwner(client, `${path}/${i}`)) === sessionId,
      "the znode has a different ephemeral owner",
    );
  }
  await sendRequest(client, opCodes.closeSession);
  const leaderClient = await connect(leader);
  assertTrue(
    (await getEphemeralOwner(leaderClient, `${path}/0`)) === null,
    "the ephemeral node outlived its session",
  );
  const expiredClient = await connect(observer, client);
  assertTrue(expiredClient.sessionId === 0n, "the observer accepted a closed session");
}

/**
 * Checks that an idle session expires, while a second session that is active only on the observer stays
 * alive.
 */
async function checkSessionExpiration(observer: Member, leader: Member, path: string): Promise<void> {
  const idleClient = await connect(observer, undefined, 2 * tickTimeMs);
  const activeClient = await connect(observer, undefined, 2 * tickTimeMs);
  await sendRequest(idleClient, opCodes.create, encodeCreateBody(path, undefined, ephemeralFlag));
  await sendRequest(
    activeClient,
    opCodes.create,
    encodeCreateBody(`${path}-alive`, undefined, ephemeralFlag),
  );
  idleClient.close();
  const leaderClient = await connect(leader);
  await eventually("the idle session expires", async () => {
    await sendRequest(activeClient, opCodes.exists, encodeString("/"), Buffer.of(0));
    return (await getEphemeralOwner(leaderClient, path)) === null;
  });
  assertTrue(
    (await getEphemeralOwner(leaderClient, `${path}-alive`)) === activeClient.sessionId,
    "the active session expired too",
  );
  await sendRequest(activeClient, opCodes.closeSession);
}

/**
 * Checks that a restarted observer catches up on the writes it missed, both with and without its data
 * directory.
 */
async function checkCatchUp(observer: Member, leader: Member, path: string): Promise<void> {
  const leaderClient = await connect(leader);
  await sendRequest(leaderClient, opCodes.create, encodeCreateBody(path));
  for (const shouldWipeData of [false, true]) {
    await observer.server?.stop();
    if (shouldWipeData) rmSync(join(dir, String(observer.sid), "data", "version-2"), { recursive: true });
    for (let i = 0; i < 10; i++)
      await sendRequest(
        leaderClient,
        opCodes.create,
        encodeCreateBody(`${path}/${shouldWipeData ? "n" : "k"}${i}`),
      );
    await launch(observer);
    await observer.server?.waitUntilServing(modePatterns.observer);
    const client = await connect(observer);
    const lastPath = `${path}/${shouldWipeData ? "n" : "k"}9`;
    assertTrue((await getEphemeralOwner(client, lastPath)) === 0n, `${lastPath} is missing on the observer`);
    await sendRequest(client, opCodes.closeSession);
  }
}

/**
 * Returns whether the observer's config lists server `sid`, or null while the observer is not accepting
 * clients. A reconfiguration can make the observer reconnect to its observer master, which takes about 100
 * ms.
 */
async function isInConfig({ port }: Member, sid: number): Promise<boolean | null> {
  const config = await readConfigZnode(port).catch(() => null);
  return config === null ? null : config.includes(`server.${sid}=`);
}

async function checkReconfiguration(observer: Member, sid: number): Promise<void> {
  const joining = `server.${sid}=127.0.0.1:${await findFreePort()}:${await findFreePort()}:observer;${await findFreePort()}`;
  assertTrue(
    (await reconfigure(observer.port, superUser, { joining })) === 0,
    "adding a server was rejected",
  );
  for (const member of observers)
    await eventually(
      `the configuration of server ${member.sid} includes server ${sid}`,
      async () => (await isInConfig(member, sid)) === true,
    );
  assertTrue(
    (await reconfigure(observer.port, superUser, { leaving: String(sid) })) === 0,
    "removing the server was rejected",
  );
  for (const member of observers)
    await eventually(
      `the configuration of server ${member.sid} no longer includes server ${sid}`,
      async () => (await isInConfig(member, sid)) === false,
    );
}

const voters: Member[] = [];
const observers: Member[] = [];
const serverSettings: Record<string, string> = {};
const [zabraMasterPort, apacheMasterPort, unusedMasterPort] = [
  await findFreePort(),
  await findFreePort(),
  await findFreePort(),
];
for (const [sid, kind, masterPort] of [
  [1, "zabra", zabraMasterPort],
  [2, "zabra", unusedMasterPort],
  [3, "apache", apacheMasterPort],
  [4, "apache", zabraMasterPort],
  [5, "zabra", apacheMasterPort],
] as const) {
  const member = { sid, kind, port: await findFreePort(), masterPort, server: null };
  (sid > 3 ? observers : voters).push(member);
  const role = sid > 3 ? "observer" : "participant";
  serverSettings[`server.${sid}`] =
    `127.0.0.1:${await findFreePort()}:${await findFreePort()}:${role};127.0.0.1:${member.port}`;
}
const [zabraVoter, initialLeader, apacheVoter] = voters;

/**
 * Runs all observer checks under the given leader. Each entry of `observerMasterPairs` is an observer and its
 * observer master.
 */
async function checkWithLeader(
  leader: Member,
  observerMasterPairs: readonly (readonly [Member, Member])[],
): Promise<void> {
  await leader.server?.waitUntilServing(modePatterns.leader);
  for (const [observer, master] of observerMasterPairs) {
    await master.server?.waitUntilServing(modePatterns.follower);
    // Restart the observer now that its observer master is up. An observer that started too early, as can
    // happen on a busy machine, syncs from the leader until it is restarted.
    await observer.server?.stop();
    await launch(observer);
    await observer.server?.waitUntilServing(modePatterns.observer);
  }
  for (const [observer, master] of observerMasterPairs) {
    await master.server?.waitUntilServing(modePatterns.follower);
    await observer.server?.waitUntilServing(modePatterns.observer);
    const label = `${observer.kind} observer, ${master.kind} master, ${leader.kind} leader`;
    const path = `/${label.replaceAll(/[ ,]+/g, "-")}`;
    await check(`the observer syncs from its observer master: ${label}`, async () => {
      const getSyncedObservers = async (member: Member): Promise<string | undefined> =>
        readMetric(member, "synced_observers");
      await eventually(
        "the observer master has one synced observer",
        async () => (await getSyncedObservers(master)) === "1",
      );
      assertTrue((await getSyncedObservers(leader)) === "0", "the observer syncs from the leader");
      const masterId = await readMetric(observer, "observer_master_id");
      assertTrue(
        voters.some(({ sid }) => String(sid) === masterId),
        `unexpected observer master ID ${masterId}`,
      );
    });
    await check(`the observer serves reads and writes: ${label}`, () =>
      checkReadsAndWrites(observer, leader, `${path}-rw`),
    );
    await check(`a session can move to and from the observer: ${label}`, () =>
      checkSessionMoves(observer, leader, `${path}-moves`, master),
    );
    await check(`idle sessions on the observer expire while active sessions survive: ${label}`, () =>
      checkSessionExpiration(observer, leader, `${path}-expires`),
    );
    await check(`the observer catches up after a restart: ${label}`, () =>
      checkCatchUp(observer, leader, `${path}-back`),
    );
    await check(`the observer applies reconfigurations: ${label}`, () =>
      checkReconfiguration(observer, 10 + observer.sid),
    );
  }
  for (const member of [...voters, ...observers])
    await check(`server ${member.sid} reports no digest mismatch`, async () => {
      if (member.server !== null) await assertNoDigestMismatch(member.server);
    });
}

try {
  // Start two servers first, so that the one with the higher ID becomes the leader. The third server then
  // joins as a follower.
  await launch(zabraVoter);
  await launch(initialLeader);
  await initialLeader.server?.waitUntilServing(modePatterns.leader);
  await launch(apacheVoter);
  for (const observer of observers) await launch(observer);
  const [apacheObserver, zabraObserver] = observers;
  await checkWithLeader(initialLeader, [
    [apacheObserver, zabraVoter],
    [zabraObserver, apacheVoter],
  ]);
  // Hand leadership to ZooKeeper. The second server restarts as a ZooKeeper server and becomes the observer
  // master for the Zabra observer.
  await initialLeader.server?.stop();
  await apacheVoter.server?.waitUntilServing(modePatterns.leader);
  initialLeader.kind = "apache";
  initialLeader.masterPort = apacheMasterPort;
  rmSync(join(dir, "2"), { recursive: true });
  await launch(initialLeader);
  await checkWithLeader(apacheVoter, [
    [apacheObserver, zabraVoter],
    [zabraObserver, initialLeader],
  ]);
} catch (error) {
  fail(error);
} finally {
  for (const client of openClients) client.close();
  for (const member of [...voters, ...observers]) await member.server?.kill();
}
finishAndExit(dir);
