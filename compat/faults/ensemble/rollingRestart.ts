/**
 * Restarts three members with a large tree one at a time, the leader last, while clients write. A follower
 * must rejoin with a DIFF, and no session or acknowledged write may be lost. The timeouts and storage
 * settings are those of a typical zoo.cfg.
 *
 *   npx tsx compat/faults/ensemble/rollingRestart.ts [--znodes 2000000] [--rate 2000]
 *
 * `--rate` is in writes per second. Lower it for a small tree, whose snapshot is cheaper than a long DIFF.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connect, ConnectionLossError, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { waitFor } from "../../../test/harness/poll.ts";
import { fail, pass, printTotals, totals } from "../../../test/harness/results.ts";
import { getMismatchCount } from "../../harness/digests.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";

const { values } = parseArgs({
  options: { znodes: { type: "string", default: "2000000" }, rate: { type: "string", default: "2000" } },
});
const znodesPerParent = 1000;
const parentCount = Math.ceil(Number(values.znodes) / znodesPerParent);
const writerCount = 10;
const batchSize = 20;
const batchIntervalMs = (1000 * writerCount * batchSize) / Number(values.rate);
/** More writes than the leader's committed log holds, so that a DIFF has to come from disk. */
const minMissedWrites = 2000;
const data = new Uint8Array(100);

const ensemble = await Ensemble.create(["zabra", "zabra", "zabra"], {
  settings: { tickTime: 2000, initLimit: 10, syncLimit: 5, snapCount: 100_000, preAllocSize: 65_536 },
});
const clients: ZooKeeper[] = [];
const ackedPaths: string[] = [];
let isWriting = true;

async function createTree(): Promise<void> {
  const client = await connect(`127.0.0.1:${(await ensemble.getLeader()).port}`);
  await client.create("/tree");
  await client.create("/writes");
  for (let parent = 0; parent < parentCount; parent++) {
    const path = await client.create(`/tree/${parent}`);
    await Promise.all(Array.from({ length: znodesPerParent }, (_, i) => client.create(`${path}/${i}`, data)));
  }
  await client.close();
}

/** Rejects if the session expires. */
async function write(client: ZooKeeper, id: number): Promise<void> {
  await client.create(`/session-${id}`, "", { mode: "ephemeral" });
  let count = 0;
  const createNext = async (): Promise<void> => {
    try {
      ackedPaths.push(await client.create(`/writes/${id}-${count++}`, data));
    } catch (error) {
      if (!(error instanceof ConnectionLossError)) throw error;
    }
  };
  for (;;) {
    await Promise.all([sleep(batchIntervalMs), ...Array.from({ length: batchSize }, createNext)]);
    if (!isWriting) return;
  }
}

async function waitForWrites(): Promise<void> {
  const count = ackedPaths.length + minMissedWrites;
  await waitFor("the writes continue", () => ackedPaths.length >= count, {
    timeoutMs: 120_000,
    intervalMs: 50,
  });
}

function listSyncs(leader: Member): { peerZxid: bigint; kind: string; zxid: bigint }[] {
  const matches = leader.readLog().matchAll(/server \d+ is at (\w+); sending (\w+) (\w+)/g);
  return Array.from(matches, ([, peerZxid, kind, zxid]) => ({
    peerZxid: BigInt(peerZxid),
    kind,
    zxid: BigInt(zxid),
  }));
}

async function restartAll(): Promise<void> {
  const firstLeader = await ensemble.waitUntilFormed();
  for (const member of [...ensemble.getMembersExcept(firstLeader), firstLeader]) {
    await waitForWrites();
    const [startMs, startCount] = [Date.now(), ackedPaths.length];
    await member.stop();
    await waitForWrites();
    const leader = await ensemble.getLeader();
    const earlierSyncs = listSyncs(leader);
    await member.start();
    const [{ peerZxid, kind }, ...retries] = listSyncs(leader).slice(earlierSyncs.length);
    // A former leader needs a snapshot if it has logged a proposal that the new leader did not receive.
    const hasDiverged = member === firstLeader && earlierSyncs.every(({ zxid }) => zxid < peerZxid);
    assert.deepEqual([kind, retries], [hasDiverged ? "SNAP" : "DIFF", []]);
    pass(
      `server ${member.sid} rejoins with a ${kind} after ${Date.now() - startMs} ms and ` +
        `${ackedPaths.length - startCount} writes`,
    );
  }
  await waitForWrites();
  isWriting = false;
}

async function verify(member: Member): Promise<void> {
  const client = await connect(`127.0.0.1:${member.port}`);
  await client.sync();
  assert.equal(await client.countBelow("/tree"), parentCount * (znodesPerParent + 1));
  const paths = [...clients.map((_, id) => `/session-${id}`), ...ackedPaths];
  for (let i = 0; i < paths.length; i += 1000)
    await Promise.all(
      paths.slice(i, i + 1000).map(async (path) => assert(await client.exists(path), `${path} is lost`)),
    );
  assert.equal(await getMismatchCount(member), "0");
  await client.close();
  pass(`server ${member.sid} has all ${writerCount} sessions and ${ackedPaths.length} acknowledged writes`);
}

try {
  await ensemble.start();
  await createTree();
  for (let i = 0; i < writerCount; i++)
    clients.push(await connect(ensemble.getConnectString(), { sessionTimeoutMs: 10_000 }));
  await Promise.all([restartAll(), ...clients.map(write)]);
  for (const member of ensemble.members) await verify(member);
} catch (error) {
  fail(error, "", `\ndata directory retained: ${ensemble.dir}`);
}
await (totals.failed === 0 ? ensemble.destroy() : ensemble.kill());
process.exit(printTotals());
