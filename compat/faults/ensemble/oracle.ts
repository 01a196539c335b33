/**
 * Tests a two-server ensemble with an oracle (oraclePath), made up of one Zabra server and one ZooKeeper
 * server. When one server is killed, the server that the oracle authorizes keeps serving, whether it was the
 * leader or the follower, and the killed server rejoins after a restart. Without the oracle's authorization,
 * no clients are served.
 *
 *   npx tsx compat/faults/ensemble/oracle.ts [--members zabra,apache]
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { RawClient, requests } from "../../../test/harness/rawClient.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { assertNoDigestMismatch } from "../../harness/digests.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";

const { values } = parseArgs({ options: { members: { type: "string", default: "zabra,apache" } } });

async function createZnode(member: Member, path: string): Promise<void> {
  const client = await RawClient.openSession(member.port, 20_000);
  await client.create(path);
  await client.closeSession();
}

async function assertZnodesExist(member: Member, ...paths: readonly string[]): Promise<void> {
  const client = await RawClient.openSession(member.port, 20_000);
  await client.sync();
  for (const path of paths) await client.execute(requests.exists(path));
  await client.closeSession();
}

function getOraclePath({ sid }: Member): string {
  return join(dir, `oracle-${sid}`);
}

/** Sets the oracle files so that only `authorizedMember` may serve alone. Null authorizes neither server. */
function authorize(authorizedMember: Member | null): void {
  for (const member of members)
    writeFileSync(getOraclePath(member), member === authorizedMember ? "1\n" : "0\n");
}

const ensemble = await Ensemble.create(values.members.split(","), { settings: { tickTime: 400 } });
const { dir, members } = ensemble;
for (const member of members) member.configure({ oraclePath: getOraclePath(member) });

/**
 * Kills `leader` and checks that the follower, authorized by the oracle, leads alone until the old leader
 * rejoins.
 */
async function checkFollowerTakesOver(leader: Member, follower: Member, path: string): Promise<void> {
  authorize(follower);
  await createZnode(follower, `${path}-before`);
  await leader.kill();
  await follower.waitForMode("leader");
  await createZnode(follower, `${path}-alone`);
  await leader.launch();
  await leader.waitForMode("follower");
  await assertZnodesExist(leader, `${path}-before`, `${path}-alone`);
  await createZnode(leader, `${path}-after`);
}

/**
 * Kills the follower and checks that `leader` keeps serving its existing sessions, then restarts the
 * follower.
 */
async function checkLeaderContinues(leader: Member, follower: Member, path: string): Promise<void> {
  authorize(leader);
  const client = await RawClient.openSession(leader.port, 20_000);
  await follower.kill();
  // The leader may still send this proposal to the killed follower. The write completes once the leader
  // detects that the follower is down.
  await client.create(`${path}-lost`);
  await client.create(`${path}-alone`);
  assert((await leader.getMode()) === "leader", "the server is no longer the leader");
  await follower.launch();
  await follower.waitForMode("follower");
  await client.create(`${path}-together`);
  await assertZnodesExist(follower, `${path}-lost`, `${path}-alone`, `${path}-together`);
  await client.closeSession();
}

/**
 * Checks that `leader` stops serving when the oracle authorizes neither server, and resumes when the follower
 * returns.
 */
async function checkLeaderStops(leader: Member, follower: Member, path: string): Promise<void> {
  authorize(null);
  await follower.kill();
  await leader.waitForMode("looking");
  await follower.launch();
  await ensemble.waitUntilServing();
  await createZnode(follower, path);
}

try {
  const [first, second] = members;
  authorize(null);
  await first.launch();
  await second.launch();
  await second.waitForMode("leader");
  await first.waitForMode("follower");
  const describeMember = (member: Member): string => `${member.kind} ${member.sid}`;
  await check(`${describeMember(first)} takes over when the leader is killed`, () =>
    checkFollowerTakesOver(second, first, "/first-takes-over"),
  );
  await check(`${describeMember(first)} keeps serving when the follower is killed`, () =>
    checkLeaderContinues(first, second, "/first-goes-on"),
  );
  await check(`${describeMember(second)} takes over when the leader is killed`, () =>
    checkFollowerTakesOver(first, second, "/second-takes-over"),
  );
  await check(`${describeMember(second)} keeps serving when the follower is killed`, () =>
    checkLeaderContinues(second, first, "/second-goes-on"),
  );
  await check(`${describeMember(second)} stops serving without the oracle's authorization`, () =>
    checkLeaderStops(second, first, "/second-stops"),
  );
  await check("both servers have every acknowledged write", async () => {
    for (const member of members) {
      for (const prefix of ["first", "second"])
        await assertZnodesExist(member, `/${prefix}-takes-over-after`, `/${prefix}-goes-on-together`);
      await assertNoDigestMismatch(member);
    }
  });
} catch (error) {
  fail(error);
} finally {
  await ensemble.kill();
}
finishAndExit(dir);
