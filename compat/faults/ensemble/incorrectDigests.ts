/**
 * Tests two Zabra followers of a ZooKeeper leader that sends incorrect digests. ZooKeeper computes such
 * digests after a multi that aborts partway, and after a create whose flags and opcode disagree. Under load,
 * the digests are wrong for thousands of transactions. The followers must keep running and count the same
 * number of mismatches as the leader.
 *
 *   npx tsx compat/faults/ensemble/incorrectDigests.ts
 */
import { setTimeout as sleep } from "node:timers/promises";
import { LoadRun } from "../../../src/cli/bench/loadRun.ts";
import { Code, CreateFlags, encodeAcl, RawClient, requests } from "../../../test/harness/rawClient.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { getMismatchCount } from "../../harness/digests.ts";
import { Ensemble } from "../../harness/ensemble.ts";

/**
 * A multi that ZooKeeper aborts at the second operation (null ACL ID), after adding the first operation to
 * the digest.
 */
const abortingMulti = requests.multi([
  requests.create("/never-0", null),
  requests.create("/never-1", null, CreateFlags.persistent, encodeAcl([31, "digest", null])),
]);
/** Delay after each incorrect digest, long enough for every server to react to the mismatch. */
const settleDelayMs = 2500;

const ensemble = await Ensemble.create(["zabra", "zabra", "apache"]);
const { dir, members } = ensemble;
const leader = members[2];
async function startEnsemble(): Promise<void> {
  // Start the ZooKeeper server first so that it becomes the leader. It has the highest ID, but would
  // otherwise start too slowly to join the first election.
  await leader.launch();
  await leader.waitForMode("looking");
  for (const member of members) if (member !== leader) await member.launch();
  await ensemble.waitUntilServing();
  if ((await leader.getMode()) !== "leader") throw new Error("the ZooKeeper server is not the leader");
}

/**
 * Calls `send`, then checks that the sessions on all three servers survived and that the servers report the
 * same digest mismatch count.
 */
async function assertSessionsSurvive(
  name: string,
  send: (client: RawClient) => Promise<void>,
): Promise<void> {
  const clients = await Promise.all(members.map(({ port }) => RawClient.openSession(port, 20_000)));
  const countBefore = await getMismatchCount(leader);
  await send(clients[2]);
  for (const [i, client] of clients.entries()) {
    await client.create(`/${name}-${i}`);
    client.close();
  }
  const counts = await Promise.all(members.map(getMismatchCount));
  if (counts[2] === countBefore) throw new Error("ZooKeeper did not send an incorrect digest");
  if (new Set(counts).size > 1) throw new Error(`digest mismatch counts differ: ${counts.join(", ")}`);
}

async function sendAbortingMulti(client: RawClient): Promise<void> {
  const { err } = await client.call(abortingMulti);
  if (err !== Code.marshallingError) throw new Error(`unexpected error code for the multi: ${err}`);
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
        await client.call(requests.create(`/odd-pair-${i}`, "", CreateFlags.container));
        await sleep(settleDelayMs);
      }
    }),
  );
  await check("followers tolerate a plain create with the container flag under load", () =>
    assertSessionsSurvive("odd-busy", (client) =>
      runUnderLoad("/more-load", async () => {
        await client.call(requests.create("/odd-pair", "", CreateFlags.container));
      }),
    ),
  );
} catch (error) {
  fail(error);
} finally {
  await ensemble.kill();
}
finishAndExit(dir);
