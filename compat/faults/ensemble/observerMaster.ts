/**
 * Tests observers that sync from a follower (observerMasterPort): a ZooKeeper observer attached to a Zabra
 * follower and a Zabra observer attached to a ZooKeeper follower, first with a Zabra leader and then with a
 * ZooKeeper leader. Clients of the observers read, write, sync, set watches, move between servers and let
 * their sessions expire. The observers must rejoin with and without their data, apply a reconfiguration, and
 * survive a leader change.
 *
 *   npx tsx compat/faults/ensemble/observerMaster.ts
 */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { createWaiter } from "../../../test/harness/poll.ts";
import { CreateFlags, RawClient, requests, Xid } from "../../../test/harness/rawClient.ts";
import { readConfigZnode, reconfigure } from "../../../test/harness/reconfigure.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { assertNoDigestMismatch } from "../../harness/digests.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { allocatePort, superUser } from "../../harness/server.ts";

const tickTimeMs = 500;

const eventually = createWaiter({ timeoutMs: 20_000, intervalMs: 50 });

async function connect(member: Member, previousClient?: RawClient, timeoutMs = 10_000): Promise<RawClient> {
  const client = await RawClient.open(member.port);
  await client.connect(timeoutMs, previousClient?.sessionId, previousClient?.password);
  return client;
}

async function checkReadsAndWrites(observer: Member, leader: Member, path: string): Promise<void> {
  const client = await connect(observer);
  const leaderClient = await connect(leader);
  await client.create(path);
  await client.create(`${path}/e`, "", CreateFlags.ephemeral);
  assert(
    (await leaderClient.getEphemeralOwner(`${path}/e`)) === client.sessionId,
    "the leader reports a different ephemeral owner",
  );
  assert(!(await client.exists(`${path}/w`, true)), "the znode to watch already exists");
  await leaderClient.create(`${path}/w`);
  const event = await client.next();
  assert(event?.xid === Xid.watchEvent, "the watch on the observer did not fire");
  assert(
    (await client.getEphemeralOwner(`${path}/w`)) === 0n,
    "the observer does not see the leader's write",
  );
  await client.closeSession();
  assert(
    (await leaderClient.getEphemeralOwner(`${path}/e`)) === null,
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
  await client.create(path);
  for (const [i, target] of [leader, observer, master, observer].entries()) {
    client = await connect(target, client);
    assert(client.sessionId === sessionId, `server ${target.sid} rejected the session`);
    await client.create(`${path}/${i}`, "", CreateFlags.ephemeral);
    assert(
      (await client.getEphemeralOwner(`${path}/${i}`)) === sessionId,
      "the znode has a different ephemeral owner",
    );
  }
  await client.closeSession();
  const leaderClient = await connect(leader);
  assert(
    (await leaderClient.getEphemeralOwner(`${path}/0`)) === null,
    "the ephemeral node outlived its session",
  );
  const expiredClient = await connect(observer, client);
  assert(expiredClient.sessionId === 0n, "the observer accepted a closed session");
}

/**
 * Checks that an idle session expires, while a second session that is active only on the observer stays
 * alive.
 */
async function checkSessionExpiration(observer: Member, leader: Member, path: string): Promise<void> {
  const idleClient = await connect(observer, undefined, 2 * tickTimeMs);
  const activeClient = await connect(observer, undefined, 2 * tickTimeMs);
  await idleClient.create(path, "", CreateFlags.ephemeral);
  await activeClient.create(`${path}-alive`, "", CreateFlags.ephemeral);
  idleClient.close();
  const leaderClient = await connect(leader);
  await eventually("the idle session expires", async () => {
    await activeClient.execute(requests.exists("/"));
    return (await leaderClient.getEphemeralOwner(path)) === null;
  });
  assert(
    (await leaderClient.getEphemeralOwner(`${path}-alive`)) === activeClient.sessionId,
    "the active session expired too",
  );
  await activeClient.closeSession();
}

/**
 * Checks that a restarted observer catches up on the writes it missed, both with and without its data
 * directory.
 */
async function checkCatchUp(observer: Member, leader: Member, path: string): Promise<void> {
  const leaderClient = await connect(leader);
  await leaderClient.create(path);
  for (const shouldWipeData of [false, true]) {
    await observer.stop();
    if (shouldWipeData) observer.wipe();
    for (let i = 0; i < 10; i++) await leaderClient.create(`${path}/${shouldWipeData ? "n" : "k"}${i}`);
    await observer.launch();
    await observer.waitForMode("observer");
    const client = await connect(observer);
    const lastPath = `${path}/${shouldWipeData ? "n" : "k"}9`;
    assert((await client.getEphemeralOwner(lastPath)) === 0n, `${lastPath} is missing on the observer`);
    await client.closeSession();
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
  const joining = (await ensemble.createMember(sid, "zabra")).formatServerLine("observer");
  assert((await reconfigure(observer.port, superUser, { joining })) === 0, "adding a server was rejected");
  for (const member of observers)
    await eventually(
      `the configuration of server ${member.sid} includes server ${sid}`,
      async () => (await isInConfig(member, sid)) === true,
    );
  assert(
    (await reconfigure(observer.port, superUser, { leaving: String(sid) })) === 0,
    "removing the server was rejected",
  );
  for (const member of observers)
    await eventually(
      `the configuration of server ${member.sid} no longer includes server ${sid}`,
      async () => (await isInConfig(member, sid)) === false,
    );
}

const ensemble = await Ensemble.create(["zabra", "zabra", "apache", "apache", "zabra"], {
  settings: { tickTime: tickTimeMs, reconfigEnabled: true },
  observerIds: [4, 5],
});
const { dir, members, voters } = ensemble;
const [zabraVoter, initialLeader, apacheVoter, ...observers] = members;
const [apacheObserver, zabraObserver] = observers;
// An observer attaches to the follower that has the same observerMasterPort.
const [zabraMasterPort, apacheMasterPort] = [await allocatePort(), await allocatePort()];
zabraVoter.configure({ observerMasterPort: zabraMasterPort });
initialLeader.configure({ observerMasterPort: await allocatePort() });
apacheVoter.configure({ observerMasterPort: apacheMasterPort });
apacheObserver.configure({ observerMasterPort: zabraMasterPort, peerType: "observer" });
zabraObserver.configure({ observerMasterPort: apacheMasterPort, peerType: "observer" });

/**
 * Runs all observer checks under the given leader. Each entry of `observerMasterPairs` is an observer and its
 * observer master.
 */
async function checkWithLeader(
  leader: Member,
  observerMasterPairs: readonly (readonly [Member, Member])[],
): Promise<void> {
  await leader.waitForMode("leader");
  for (const [observer, master] of observerMasterPairs) {
    await master.waitForMode("follower");
    // Restart the observer now that its observer master is up. An observer that started too early, as can
    // happen on a busy machine, syncs from the leader until it is restarted.
    await observer.stop();
    await observer.launch();
    await observer.waitForMode("observer");
  }
  for (const [observer, master] of observerMasterPairs) {
    await master.waitForMode("follower");
    await observer.waitForMode("observer");
    const label = `${observer.kind} observer, ${master.kind} master, ${leader.kind} leader`;
    const path = `/${label.replaceAll(/[ ,]+/g, "-")}`;
    await check(`the observer syncs from its observer master: ${label}`, async () => {
      const getSyncedObservers = async (member: Member): Promise<string | undefined> =>
        member.getMetric("synced_observers");
      await eventually(
        "the observer master has one synced observer",
        async () => (await getSyncedObservers(master)) === "1",
      );
      assert((await getSyncedObservers(leader)) === "0", "the observer syncs from the leader");
      const masterId = await observer.getMetric("observer_master_id");
      assert(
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
  for (const member of members)
    await check(`server ${member.sid} reports no digest mismatch`, async () => {
      await assertNoDigestMismatch(member);
    });
}

try {
  // Start two servers first, so that the one with the higher ID becomes the leader. The third server then
  // joins as a follower.
  await zabraVoter.launch();
  await initialLeader.launch();
  await initialLeader.waitForMode("leader");
  await ensemble.launch([apacheVoter, ...observers]);
  await checkWithLeader(initialLeader, [
    [apacheObserver, zabraVoter],
    [zabraObserver, apacheVoter],
  ]);
  // Hand leadership to ZooKeeper. The second server restarts as a ZooKeeper server and becomes the observer
  // master for the Zabra observer.
  await initialLeader.stop();
  await apacheVoter.waitForMode("leader");
  initialLeader.kind = "apache";
  await initialLeader.destroy();
  mkdirSync(initialLeader.dataDir, { recursive: true });
  initialLeader.configure({ observerMasterPort: apacheMasterPort });
  await initialLeader.launch();
  await checkWithLeader(apacheVoter, [
    [apacheObserver, zabraVoter],
    [zabraObserver, initialLeader],
  ]);
} catch (error) {
  fail(error);
} finally {
  await ensemble.kill();
}
finishAndExit(dir);
