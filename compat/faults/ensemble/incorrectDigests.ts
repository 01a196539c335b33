/**
 * Tests two Zabra followers of a ZooKeeper leader that sends incorrect digests. ZooKeeper computes such
 * digests after a multi that aborts partway, and after a create whose flags and opcode disagree. Under load,
 * the digests are wrong for thousands of transactions. The followers must keep running and count the same
 * number of mismatches as the leader.
 *
 *   npx tsx compat/faults/ensemble/incorrectDigests.ts
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CreateMode } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { MultiRequest } from "../../../protocol/records/multiRecords.ts";
import { LoadRun } from "../../../src/cli/bench/loadRun.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { encodeCreateBody, RawClient } from "../../../test/harness/rawClient.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { getMismatchCount } from "../data-directories/digestCheck.ts";
import { EnsembleMember, sleep } from "./members.ts";

const anyoneId = { scheme: "world", id: "anyone" };
/**
 * A multi that ZooKeeper aborts at the second operation (null ACL ID), after adding the first operation to
 * the digest.
 */
const abortingMulti = MultiRequest.encode(
  [anyoneId, { scheme: "digest", id: null }].map((id, i) => ({
    type: OpCode.create,
    record: { path: `/never-${i}`, data: null, acl: [{ perms: 31, id }], flags: 0 },
  })),
);
const marshallingErrorCode = -5;
/** Delay after each incorrect digest, long enough for every server to react to the mismatch. */
const settleDelayMs = 2500;

const dir = mkdtempSync(join(tmpdir(), "zabra-digests-"));
const members = ["zabra", "zabra", "apache"].map((kind, i) => new EnsembleMember(dir, i + 1, kind));
const leader = members[2];
async function startEnsemble(): Promise<void> {
  const settings: Record<string, string> = {};
  for (const { sid } of members)
    settings[`server.${sid}`] = `127.0.0.1:${await findFreePort()}:${await findFreePort()}`;
  for (const member of members) await member.prepare(settings);
  // Start the ZooKeeper server first so that it becomes the leader. It has the highest ID, but would
  // otherwise start too slowly to join the first election.
  await leader.launch();
  await leader.server?.waitUntilServing(/not currently serving/);
  for (const member of members) if (member !== leader) await member.launch();
  await Promise.all(members.map((member) => member.waitUntilServing()));
  if ((await leader.getMode()) !== "leader") throw new Error("the ZooKeeper server is not the leader");
}

async function connect(member: EnsembleMember): Promise<RawClient> {
  const client = await RawClient.open(member.port);
  if (!(await client.connect(20_000))) throw new Error(`server ${member.sid} rejected the session`);
  return client;
}

/**
 * Calls `send`, then checks that the sessions on all three servers survived and that the servers report the
 * same digest mismatch count.
 */
async function assertSessionsSurvive(
  name: string,
  send: (client: RawClient) => Promise<void>,
): Promise<void> {
  const clients = await Promise.all(members.map(connect));
  const countBefore = await getMismatchCount(leader.port);
  await send(clients[2]);
  for (const [i, client] of clients.entries()) {
    const { err } = await client.request(2, OpCode.create, encodeCreateBody(`/${name}-${i}`));
    if (err !== 0) throw new Error(`create on server ${i + 1} failed with error ${err}`);
    client.close();
  }
  const counts = await Promise.all(members.map(({ port }) => getMismatchCount(port)));
  if (counts[2] === countBefore) throw new Error("ZooKeeper did not send an incorrect digest");
  if (new Set(counts).size > 1) throw new Error(`digest mismatch counts differ: ${counts.join(", ")}`);
}

async function sendAbortingMulti(client: RawClient): Promise<void> {
  const { err } = await client.request(1, OpCode.multi, Buffer.from(abortingMulti));
  if (err !== marshallingErrorCode) throw new Error(`unexpected error code for the multi: ${err}`);
}

async function runUnderLoad(root: string, action: () => Promise<void>): Promise<void> {
  const servers = [{ host: "127.0.0.1", port: leader.port }];
  const loadRun = await LoadRun.start({
    servers,
    connections: 32,
    outstanding: 16,
    bytes: 100,
    seconds: 4,
    root,
  });
  const loadPromise = loadRun.measure("set");
  await sleep(1000);
  await action();
  await loadPromise;
  loadRun.destroy();
}

try {
  await startEnsemble();
  await check("followers tolerate occasional aborted multis", () =>
    assertSessionsSurvive("seldom", async (client) => {
      for (let i = 0; i < 3; i++) {
        await sendAbortingMulti(client);
        await sleep(settleDelayMs);
      }
    }),
  );
  await check("followers tolerate an aborted multi under load", () =>
    assertSessionsSurvive("busy", (client) => runUnderLoad("/load", () => sendAbortingMulti(client))),
  );
  await check("followers tolerate occasional plain creates with the container flag", () =>
    assertSessionsSurvive("odd", async (client) => {
      for (let i = 0; i < 3; i++) {
        await client.request(
          1,
          OpCode.create,
          encodeCreateBody(`/odd-pair-${i}`, undefined, CreateMode.CONTAINER),
        );
        await sleep(settleDelayMs);
      }
    }),
  );
  await check("followers tolerate a plain create with the container flag under load", () =>
    assertSessionsSurvive("odd-busy", (client) =>
      runUnderLoad("/more-load", async () => {
        await client.request(
          1,
          OpCode.create,
          encodeCreateBody("/odd-pair", undefined, CreateMode.CONTAINER),
        );
      }),
    ),
  );
} catch (error) {
  fail(error);
} finally {
  for (const member of members) await member.server?.kill();
}
finishAndExit(dir);
