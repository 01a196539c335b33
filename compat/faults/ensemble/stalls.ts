/**
 * Runs workloads that could delay heartbeats within an ensemble, with tickTime 500 and syncLimit 4: creating
 * a million znodes, listing all of them from one client, closing a session with 100,000 ephemerals, running
 * the largest possible multi, and fully syncing a member that lost its data, with all members writing
 * snapshots. Sessions with a one-second timeout stay connected to every member throughout. The leader must
 * not lose its followers, and none of those sessions may expire.
 *
 *   npm run compat:stalls -- [--nodes 1000000] [--members zabra,zabra,zabra]
 */
import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { CreateMode } from "../../../protocol/flags.ts";
import { LoadClient } from "../../../src/cli/bench/loadClient.ts";
import { buildCreateRequest } from "../../../src/cli/bench/workloads.ts";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { RawClient, requests, type RawRequest } from "../../../test/harness/rawClient.ts";
import { fail, pass, printTotals } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import type { SessionsReport } from "./shortSessions.ts";

const { values } = parseArgs({
  options: {
    nodes: { type: "string", default: "1000000" },
    ephemerals: { type: "string", default: "100000" },
    members: { type: "string", default: "zabra,zabra,zabra" },
  },
});
const nodeCount = Number(values.nodes);
const ephemeralCount = Number(values.ephemerals);
const tickTimeMs = 500;
const ensemble = await Ensemble.create(values.members.split(","), {
  settings: { tickTime: tickTimeMs, initLimit: 40, syncLimit: 4, snapCount: 100_000, preAllocSize: 65_536 },
});
const { members } = ensemble;
const multiHeaderBytes = 9;
const maxInFlightRequests = 500;
const data = Buffer.alloc(100, 0x64);

/** Sessions with the minimum timeout, kept alive by a dedicated process. */
class ShortSessions {
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  static async open(targets: readonly Member[]): Promise<ShortSessions> {
    const script = fileURLToPath(new URL("shortSessions.ts", import.meta.url));
    const child = fork(script, [String(2 * tickTimeMs), ...targets.map(({ port }) => String(port))]);
    await once(child, "message");
    return new ShortSessions(child);
  }

  /** Returns the report for the period since the previous call. */
  async collectReport(): Promise<SessionsReport> {
    const response = once(this.#child, "message");
    this.#child.send("take");
    const [report] = (await response) as [SessionsReport];
    return report;
  }

  stop(): void {
    this.#child.disconnect();
  }
}

async function describeRoles(): Promise<string> {
  const responses = await Promise.all(
    members.map((member) => sendFourLetterCommand(member.port, "srvr").catch(() => "")),
  );
  return responses.map((response) => /^Mode: (.*)$/m.exec(response)?.[1] ?? "not serving").join(", ");
}

/**
 * Runs a workload and checks that no member other than `excludedMember` loses a session or starts an
 * election.
 */
async function checkResponsiveness(
  title: string,
  run: () => Promise<void>,
  excludedMember: Member | null = null,
): Promise<void> {
  const checkedMembers = members.filter((member) => member !== excludedMember);
  const sessions = await ShortSessions.open(checkedMembers);
  try {
    const electionsBefore = await Promise.all(checkedMembers.map(countElections));
    const startMs = performance.now();
    await run();
    await sleep(4 * tickTimeMs);
    const { lostSessions, maxLatencyMs } = await sessions.collectReport();
    if (lostSessions.length > 0) throw new Error(lostSessions.join(", "));
    const electionsAfter = await Promise.all(checkedMembers.map(countElections));
    if (electionsAfter.join() !== electionsBefore.join()) throw new Error("a member started an election");
    pass(
      `${title}: ${Math.round(performance.now() - startMs)} ms, max ping latency ${Math.round(maxLatencyMs)} ms`,
    );
  } catch (error) {
    fail(error, `${title}: `);
  }
  sessions.stop();
}

async function countElections(member: Member): Promise<string> {
  const count = await member.getMetric("looking_count");
  if (count === undefined) throw new Error(`server ${member.sid} is not serving`);
  return count;
}

async function connectToLeader(): Promise<LoadClient> {
  return LoadClient.open({ host: "127.0.0.1", port: (await ensemble.getLeader()).port });
}

async function createNodes(): Promise<void> {
  const client = await connectToLeader();
  await client.request(buildCreateRequest("/many", data));
  await client.run({
    getRequest: (index) => buildCreateRequest(`/many/n${index}`, data),
    outstanding: maxInFlightRequests,
    count: nodeCount,
  });
  client.destroy();
}

async function listChildren(): Promise<void> {
  for (const member of members) {
    const client = await RawClient.openSession(member.port, 40_000);
    const { err, body } = await client.call(requests.getChildren("/many"));
    if (err !== 0 || body.readInt32BE(0) !== nodeCount)
      throw new Error(`server ${member.sid} returned an unexpected child list (error ${err})`);
    client.close();
  }
}

async function closeManyEphemerals(): Promise<void> {
  const client = await connectToLeader();
  await client.run({
    getRequest: (index) => buildCreateRequest(`/many-ephemerals-${index}`, data, CreateMode.EPHEMERAL),
    outstanding: maxInFlightRequests,
    count: ephemeralCount,
  });
  await client.close();
}

/** Deletes as many znodes as fit in a 1 MB multi request. */
async function runLargestMulti(): Promise<void> {
  const ops: RawRequest[] = [];
  let totalBytes = 0;
  for (let i = 0; totalBytes < 1_000_000; i++) {
    const deleteOp = requests.delete(`/many/n${i}`);
    totalBytes += multiHeaderBytes + deleteOp.body.length;
    ops.push(deleteOp);
  }
  const client = await RawClient.openSession(members[0].port, 40_000);
  await client.multi(ops);
  client.close();
}

async function wipeAndResync(member: Member): Promise<void> {
  await member.kill();
  member.wipe();
  await member.start();
}

try {
  await ensemble.start();
  process.stdout.write(`${await describeRoles()}\n`);
  await checkResponsiveness(
    `stays responsive while ${nodeCount} znodes are created and snapshotted`,
    createNodes,
  );
  await checkResponsiveness("stays responsive while all children are listed on each member", listChildren);
  await checkResponsiveness(
    `stays responsive while a session with ${ephemeralCount} ephemerals closes`,
    closeManyEphemerals,
  );
  await checkResponsiveness("stays responsive during the largest possible multi", runLargestMulti);
  const [wipedMember] = ensemble.getMembersExcept(await ensemble.getLeader());
  await checkResponsiveness(
    "stays responsive while a member with an empty data directory resyncs",
    () => wipeAndResync(wipedMember),
    wipedMember,
  );
} finally {
  await ensemble.destroy();
}
process.exit(printTotals());
