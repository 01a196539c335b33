/**
 * Tests localSessionsEnabled with two Zabra servers and one ZooKeeper server. On every server, and with
 * either implementation as leader, a session must stay local until it creates an ephemeral node, and must be
 * global from then on.
 *
 *   npx tsx compat/faults/ensemble/localSessions.ts [--members zabra,apache,zabra]
 */
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { waitFor } from "../../../test/harness/poll.ts";
import {
  encodeCreateBody,
  encodeInt,
  encodeString,
  openAcl,
  RawClient,
} from "../../../test/harness/rawClient.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { assertNoDigestMismatch } from "../data-directories/digestCheck.ts";
import { ManagedServer } from "../data-directories/managedServer.ts";

const { values } = parseArgs({ options: { members: { type: "string", default: "zabra,apache,zabra" } } });
const kinds = values.members.split(",");
const dir = mkdtempSync(join(tmpdir(), "zabra-local-sessions-"));
const servingPattern = /^Mode: (leader|follower)$/m;
const opCodes = { create: 1, exists: 3, sync: 9, multi: 14, closeSession: -11 };
const ephemeralFlag = 1;
const noNodeErrorCode = -101;
const tickTimeMs = 500;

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

/** Syncs and returns a node's ephemeral owner, or null if the node does not exist. */
async function getEphemeralOwner(member: Member, path: string): Promise<bigint | null> {
  const client = await connect(member);
  await sendRequest(client, opCodes.sync, encodeString("/"));
  const { err, body } = await client.request(2, opCodes.exists, encodeString(path), Buffer.of(0));
  await client.request(3, opCodes.closeSession);
  assertTrue(err === 0 || err === noNodeErrorCode, `exists failed with error ${err}`);
  return err === 0 ? body.readBigInt64BE(44) : null;
}

async function describeSessionCounts(member: Member): Promise<string> {
  const mntrOutput = await sendFourLetterCommand(member.port, "mntr");
  const readMetric = (name: string): string =>
    new RegExp(`zk_${name}\\s+(\\d+)`).exec(mntrOutput)?.[1] ?? "?";
  return `${readMetric("local_sessions")} local, ${readMetric("global_sessions")} global`;
}

async function assertSessionCounts(member: Member, expected: string): Promise<void> {
  const actual = await describeSessionCounts(member);
  assertTrue(actual === expected, `${member.kind} reports ${actual} sessions, expected ${expected}`);
}

/** Checks that `dump` lists one local session and no global sessions. */
async function assertLocalSessionInDump(member: Member): Promise<void> {
  const dump = await sendFourLetterCommand(member.port, "dump");
  const isLeader = /^Mode: leader$/m.test(await sendFourLetterCommand(member.port, "srvr"));
  const globalPattern = isLeader ? /^Global Session Sets \(\d+\)\/\(0\):$/m : /^Global Sessions\(0\):$/m;
  const localPattern = /^SessionTracker dump:\nLocal Session Sets \(\d+\)\/\(1\):\n/;
  assertTrue(localPattern.test(dump) && globalPattern.test(dump), `unexpected dump output:\n${dump}`);
}

async function checkSessionUpgrade(homeServer: Member, otherServer: Member, path: string): Promise<void> {
  const client = await connect(homeServer);
  await assertSessionCounts(homeServer, "1 local, 0 global");
  await assertLocalSessionInDump(homeServer);
  const otherServerClient = await connect(otherServer, client);
  assertTrue(otherServerClient.sessionId === 0n, "another server accepted the local session");
  await sendRequest(client, opCodes.create, encodeCreateBody(path));
  await assertSessionCounts(homeServer, "1 local, 0 global");
  const reconnectedClient = await connect(homeServer, client);
  assertTrue(
    reconnectedClient.sessionId === client.sessionId,
    "the original server rejected its local session",
  );
  await sendRequest(
    reconnectedClient,
    opCodes.create,
    encodeCreateBody(`${path}/e`, undefined, ephemeralFlag),
  );
  await assertSessionCounts(homeServer, "0 local, 1 global");
  assertTrue(
    (await getEphemeralOwner(otherServer, `${path}/e`)) === client.sessionId,
    "another server reports a different ephemeral owner",
  );
  const movedClient = await connect(otherServer, reconnectedClient);
  assertTrue(movedClient.sessionId === client.sessionId, "another server rejected the upgraded session");
  await sendRequest(movedClient, opCodes.closeSession);
  assertTrue(
    (await getEphemeralOwner(homeServer, `${path}/e`)) === null,
    "the ephemeral node outlived its session",
  );
}

async function checkUpgradeInMulti(homeServer: Member, otherServer: Member, path: string): Promise<void> {
  const client = await connect(homeServer);
  const encodeOp = (opCode: number, body: Buffer): Buffer =>
    Buffer.concat([encodeInt(opCode), Buffer.of(0), encodeInt(-1), body]);
  const terminator = Buffer.concat([encodeInt(-1), Buffer.of(1), encodeInt(-1)]);
  const createEphemeralBody = Buffer.concat([
    encodeString(`${path}/m`),
    encodeInt(0),
    openAcl,
    encodeInt(ephemeralFlag),
  ]);
  await sendRequest(
    client,
    opCodes.multi,
    encodeOp(opCodes.create, encodeCreateBody(`${path}/p`)),
    encodeOp(opCodes.create, createEphemeralBody),
    terminator,
  );
  assertTrue(
    (await getEphemeralOwner(otherServer, `${path}/m`)) === client.sessionId,
    "the ephemeral node created by the multi is missing on another server",
  );
  await sendRequest(client, opCodes.closeSession);
  assertTrue(
    (await getEphemeralOwner(otherServer, `${path}/m`)) === null,
    "the ephemeral node created by the multi outlived its session",
  );
}

/** Checks that an upgraded session expires after its client disconnects. */
async function checkSessionExpiration(homeServer: Member, otherServer: Member, path: string): Promise<void> {
  const client = await connect(homeServer, undefined, 2 * tickTimeMs);
  await sendRequest(client, opCodes.create, encodeCreateBody(`${path}/x`, undefined, ephemeralFlag));
  client.close();
  const hasExpired = async (): Promise<boolean> =>
    (await getEphemeralOwner(otherServer, `${path}/x`)) === null;
  await waitFor("the session expires", hasExpired, { timeoutMs: 20_000, intervalMs: 100 });
}

async function launch(member: Member, serverSettings: Readonly<Record<string, string>>): Promise<void> {
  const settings = {
    ...serverSettings,
    tickTime: String(tickTimeMs),
    initLimit: "20",
    syncLimit: "8",
    localSessionsEnabled: "true",
    localSessionsUpgradingEnabled: "true",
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

async function waitUntilServing(targets: readonly Member[]): Promise<void> {
  for (const { server } of targets) await server?.waitUntilServing(servingPattern);
}

const members: Member[] = [];
const serverSettings: Record<string, string> = {};
for (const [i, kind] of kinds.entries()) {
  members.push({ sid: i + 1, kind, port: await findFreePort(), server: null });
  serverSettings[`server.${i + 1}`] = `127.0.0.1:${await findFreePort()}:${await findFreePort()}`;
}
const [firstMember, secondMember, thirdMember] = members;

/** Runs all session checks on every server under the given leader. */
async function checkWithLeader(leader: Member): Promise<void> {
  await waitUntilServing(members);
  await check(`server ${leader.sid} is the leader`, async () => {
    assertTrue(
      /^Mode: leader$/m.test(await sendFourLetterCommand(leader.port, "srvr")),
      "another server is the leader",
    );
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
        if (member.server !== null) await assertNoDigestMismatch(member.server);
        await getEphemeralOwner(member, "/");
        await assertSessionCounts(member, "0 local, 0 global");
      },
    );
  }
}

try {
  // Start two servers first, so that the one with the higher ID becomes the leader. The third server then
  // joins as a follower.
  await launch(firstMember, serverSettings);
  await launch(secondMember, serverSettings);
  await waitUntilServing([firstMember, secondMember]);
  await launch(thirdMember, serverSettings);
  await checkWithLeader(secondMember);
  await secondMember.server?.stop();
  await thirdMember.server?.waitUntilServing(/^Mode: leader$/m);
  await launch(secondMember, serverSettings);
  await checkWithLeader(thirdMember);
} catch (error) {
  fail(error);
} finally {
  for (const client of openClients) client.close();
  for (const member of members) await member.server?.kill();
}
finishAndExit(dir);
