/**
 * Tests localSessionsEnabled with two Zabra servers and one ZooKeeper server. On every server, and with
 * either implementation as leader, a session must stay local until it creates an ephemeral node, and must be
 * global from then on.
 *
 *   npx tsx compat/faults/ensemble/localSessions.ts [--members zabra,apache,zabra]
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { waitFor } from "../../../test/harness/poll.ts";
import { CreateFlags, RawClient, requests } from "../../../test/harness/rawClient.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { assertNoDigestMismatch } from "../../harness/digests.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";

const { values } = parseArgs({ options: { members: { type: "string", default: "zabra,apache,zabra" } } });
const tickTimeMs = 500;

async function connect(member: Member, previousClient?: RawClient, timeoutMs = 10_000): Promise<RawClient> {
  const client = await RawClient.open(member.port);
  await client.connect(timeoutMs, previousClient?.sessionId, previousClient?.password);
  return client;
}

/** Syncs and returns a node's ephemeral owner, or null if the node does not exist. */
async function getEphemeralOwner(member: Member, path: string): Promise<bigint | null> {
  const client = await connect(member);
  const owner = await client.getEphemeralOwner(path);
  await client.closeSession();
  return owner;
}

async function assertSessionCounts(member: Member, expected: string): Promise<void> {
  const actual = `${await member.getMetric("local_sessions")} local, ${await member.getMetric("global_sessions")} global`;
  assert(actual === expected, `${member.kind} reports ${actual} sessions, expected ${expected}`);
}

/** Checks that `dump` lists one local session and no global sessions. */
async function assertLocalSessionInDump(member: Member): Promise<void> {
  const dump = await sendFourLetterCommand(member.port, "dump");
  const isLeader = (await member.getMode()) === "leader";
  const globalPattern = isLeader ? /^Global Session Sets \(\d+\)\/\(0\):$/m : /^Global Sessions\(0\):$/m;
  const localPattern = /^SessionTracker dump:\nLocal Session Sets \(\d+\)\/\(1\):\n/;
  assert(localPattern.test(dump) && globalPattern.test(dump), `unexpected dump output:\n${dump}`);
}

async function checkSessionUpgrade(homeServer: Member, otherServer: Member, path: string): Promise<void> {
  const client = await connect(homeServer);
  await assertSessionCounts(homeServer, "1 local, 0 global");
  await assertLocalSessionInDump(homeServer);
  const otherServerClient = await connect(otherServer, client);
  assert(otherServerClient.sessionId === 0n, "another server accepted the local session");
  await client.create(path);
  await assertSessionCounts(homeServer, "1 local, 0 global");
  const reconnectedClient = await connect(homeServer, client);
  assert(reconnectedClient.sessionId === client.sessionId, "the original server rejected its local session");
  await reconnectedClient.create(`${path}/e`, "", CreateFlags.ephemeral);
  await assertSessionCounts(homeServer, "0 local, 1 global");
  assert(
    (await getEphemeralOwner(otherServer, `${path}/e`)) === client.sessionId,
    "another server reports a different ephemeral owner",
  );
  const movedClient = await connect(otherServer, reconnectedClient);
  assert(movedClient.sessionId === client.sessionId, "another server rejected the upgraded session");
  await movedClient.closeSession();
  assert(
    (await getEphemeralOwner(homeServer, `${path}/e`)) === null,
    "the ephemeral node outlived its session",
  );
}

async function checkUpgradeInMulti(homeServer: Member, otherServer: Member, path: string): Promise<void> {
  const client = await connect(homeServer);
  await client.multi([requests.create(`${path}/p`), requests.create(`${path}/m`, "", CreateFlags.ephemeral)]);
  assert(
    (await getEphemeralOwner(otherServer, `${path}/m`)) === client.sessionId,
    "the ephemeral node created by the multi is missing on another server",
  );
  await client.closeSession();
  assert(
    (await getEphemeralOwner(otherServer, `${path}/m`)) === null,
    "the ephemeral node created by the multi outlived its session",
  );
}

/** Checks that an upgraded session expires after its client disconnects. */
async function checkSessionExpiration(homeServer: Member, otherServer: Member, path: string): Promise<void> {
  const client = await connect(homeServer, undefined, 2 * tickTimeMs);
  await client.create(`${path}/x`, "", CreateFlags.ephemeral);
  client.close();
  const hasExpired = async (): Promise<boolean> =>
    (await getEphemeralOwner(otherServer, `${path}/x`)) === null;
  await waitFor("the session expires", hasExpired, { timeoutMs: 20_000, intervalMs: 100 });
}

const ensemble = await Ensemble.create(values.members.split(","), {
  settings: { tickTime: tickTimeMs, localSessionsEnabled: true, localSessionsUpgradingEnabled: true },
});
const { dir, members } = ensemble;
const [firstMember, secondMember, thirdMember] = members;

/** Runs all session checks on every server under the given leader. */
async function checkWithLeader(leader: Member): Promise<void> {
  await ensemble.waitUntilServing();
  await check(`server ${leader.sid} is the leader`, async () => {
    assert((await leader.getMode()) === "leader", "another server is the leader");
  });
  for (const [i, homeServer] of members.entries()) {
    const otherServer = members[(i + 1) % members.length];
    const path = `/at-${homeServer.kind}-${homeServer.sid}-under-${leader.kind}-${leader.sid}`;
    for (const scenario of [checkSessionUpgrade, checkUpgradeInMulti, checkSessionExpiration])
      await check(`${scenario.name} ${path}`, () => scenario(homeServer, otherServer, path));
  }
  for (const member of members) {
    await check(
      `${member.kind} ${member.sid} has no leftover sessions with server ${leader.sid} as leader`,
      async () => {
        await assertNoDigestMismatch(member);
        await getEphemeralOwner(member, "/");
        await assertSessionCounts(member, "0 local, 0 global");
      },
    );
  }
}

try {
  // Start two servers first, so that the one with the higher ID becomes the leader. The third server then
  // joins as a follower.
  await ensemble.start([firstMember, secondMember]);
  await thirdMember.launch();
  await checkWithLeader(secondMember);
  await secondMember.stop();
  await thirdMember.waitForMode("leader");
  await secondMember.launch();
  await checkWithLeader(thirdMember);
} catch (error) {
  fail(error);
} finally {
  await ensemble.kill();
}
finishAndExit(dir);
