/**
 * Tests a two-server ensemble with an oracle (oraclePath), made up of one Zabra server and one ZooKeeper
 * server. When one server is killed, the server that the oracle authorizes keeps serving, whether it was the
 * leader or the follower, and the killed server rejoins after a restart. Without the oracle's authorization,
 * no clients are served.
 *
 *   npx tsx compat/faults/ensemble/oracle.ts [--members zabra,apache]
 */
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { encodeCreateBody, encodeString, RawClient } from "../../../test/harness/rawClient.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { assertNoDigestMismatch } from "../data-directories/digestCheck.ts";
import { ManagedServer } from "../data-directories/managedServer.ts";

const { values } = parseArgs({ options: { members: { type: "string", default: "zabra,apache" } } });
const dir = mkdtempSync(join(tmpdir(), "zabra-oracle-"));
const opCodes = { create: 1, exists: 3, sync: 9, closeSession: -11 };
const modePatterns = { leader: /^Mode: leader$/m, follower: /^Mode: follower$/m };

interface Member {
  readonly sid: number;
  readonly kind: string;
  readonly port: number;
  server: ManagedServer | null;
}

function assertTrue(condition: boolean, message: string): void {
  if (!condition) throw new Error(message);
}

const openClients: RawClient[] = [];

async function connect(member: Member): Promise<RawClient> {
  const client = await RawClient.open(member.port);
  openClients.push(client);
  assertTrue(await client.connect(20_000), `server ${member.sid} rejected the session`);
  return client;
}

async function sendRequest(client: RawClient, opCode: number, ...body: readonly Buffer[]): Promise<void> {
  const reply = await client.request(1, opCode, ...body);
  assertTrue(reply.err === 0, `request with opcode ${opCode} failed with error ${reply.err}`);
}

async function createZnode(member: Member, path: string): Promise<void> {
  const client = await connect(member);
  await sendRequest(client, opCodes.create, encodeCreateBody(path));
  await sendRequest(client, opCodes.closeSession);
}

async function assertZnodesExist(member: Member, ...paths: readonly string[]): Promise<void> {
  const client = await connect(member);
  await sendRequest(client, opCodes.sync, encodeString("/"));
  for (const path of paths) await sendRequest(client, opCodes.exists, encodeString(path), Buffer.of(0));
  await sendRequest(client, opCodes.closeSession);
}

function getOraclePath({ sid }: Member): string {
  return join(dir, `oracle-${sid}`);
}

/** Sets the oracle files so that only `authorizedMember` may serve alone. Null authorizes neither server. */
function authorize(authorizedMember: Member | null): void {
  for (const member of members)
    writeFileSync(getOraclePath(member), member === authorizedMember ? "1\n" : "0\n");
}

async function launch(member: Member): Promise<void> {
  const settings = {
    ...serverSettings,
    tickTime: "400",
    initLimit: "20",
    syncLimit: "8",
    oraclePath: getOraclePath(member),
  };
  const serverDir = join(dir, String(member.sid));
  mkdirSync(join(serverDir, "data"), { recursive: true });
  writeFileSync(join(serverDir, "data", "myid"), String(member.sid));
  member.server = await ManagedServer.spawn(member.kind, serverDir, {
    settings,
    port: member.port,
    shouldAppendLog: true,
  });
}

const members: Member[] = [];
const serverSettings: Record<string, string> = {};
for (const [i, kind] of values.members.split(",").entries()) {
  members.push({ sid: i + 1, kind, port: await findFreePort(), server: null });
  serverSettings[`server.${i + 1}`] = `127.0.0.1:${await findFreePort()}:${await findFreePort()}`;
}

/**
 * Kills `leader` and checks that the follower, authorized by the oracle, leads alone until the old leader
 * rejoins.
 */
async function checkFollowerTakesOver(leader: Member, follower: Member, path: string): Promise<void> {
  authorize(follower);
  await createZnode(follower, `${path}-before`);
  await leader.server?.kill();
  await follower.server?.waitUntilServing(modePatterns.leader);
  await createZnode(follower, `${path}-alone`);
  await launch(leader);
  await leader.server?.waitUntilServing(modePatterns.follower);
  await assertZnodesExist(leader, `${path}-before`, `${path}-alone`);
  await createZnode(leader, `${path}-after`);
}

/**
 * Kills the follower and checks that `leader` keeps serving its existing sessions, then restarts the
 * follower.
 */
async function checkLeaderContinues(leader: Member, follower: Member, path: string): Promise<void> {
  authorize(leader);
  const client = await connect(leader);
  await follower.server?.kill();
  // The leader may still send this proposal to the killed follower. The write completes once the leader
  // detects that the follower is down.
  await sendRequest(client, opCodes.create, encodeCreateBody(`${path}-lost`));
  await sendRequest(client, opCodes.create, encodeCreateBody(`${path}-alone`));
  assertTrue(
    modePatterns.leader.test(await sendFourLetterCommand(leader.port, "srvr")),
    "the server is no longer the leader",
  );
  await launch(follower);
  await follower.server?.waitUntilServing(modePatterns.follower);
  await sendRequest(client, opCodes.create, encodeCreateBody(`${path}-together`));
  await assertZnodesExist(follower, `${path}-lost`, `${path}-alone`, `${path}-together`);
  await sendRequest(client, opCodes.closeSession);
}

/**
 * Checks that `leader` stops serving when the oracle authorizes neither server, and resumes when the follower
 * returns.
 */
async function checkLeaderStops(leader: Member, follower: Member, path: string): Promise<void> {
  authorize(null);
  await follower.server?.kill();
  await leader.server?.waitUntilServing(/not currently serving/);
  await launch(follower);
  for (const { server } of members) await server?.waitUntilServing(/^Mode: (leader|follower)$/m);
  await createZnode(follower, path);
}

try {
  const [first, second] = members;
  authorize(null);
  await launch(first);
  await launch(second);
  await second.server?.waitUntilServing(modePatterns.leader);
  await first.server?.waitUntilServing(modePatterns.follower);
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
      if (member.server !== null) await assertNoDigestMismatch(member.server);
    }
  });
} catch (error) {
  fail(error);
} finally {
  for (const client of openClients) client.close();
  for (const member of members) await member.server?.kill();
}
finishAndExit(dir);
