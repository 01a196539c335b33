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
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { CreateMode } from "../../../protocol/flags.ts";
import { LoadClient } from "../../../src/cli/bench/loadClient.ts";
import { buildCreateRequest } from "../../../src/cli/bench/workloads.ts";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { encodeInt, encodeString, RawClient } from "../../../test/harness/rawClient.ts";
import { fail, pass, printTotals } from "../../../test/harness/results.ts";
import { EnsembleMember, sleep } from "./members.ts";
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
const dir = mkdtempSync(join(tmpdir(), "zabra-stalls-"));
const members = values.members.split(",").map((kind, i) => new EnsembleMember(dir, i + 1, kind));
const tickTimeMs = 500;
const maxInFlightRequests = 500;
const data = Buffer.alloc(100, 0x64);
const opCodes = { delete: 2, getChildren: 8, multi: 14 } as const;

/** Sessions with the minimum timeout, kept alive by a dedicated process. */
class ShortSessions {
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  static async open(targets: readonly EnsembleMember[]): Promise<ShortSessions> {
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
  return responses
    .map(
      (response) => `${/^Mode: (.*)$/m.exec(response)?.[1]} ${/^Zxid: 0x(.*)........$/m.exec(response)?.[1]}`,
    )
    .join();
}

/**
 * Runs a workload and checks that no member other than `excludedMember` loses a session or starts an
 * election.
 */
async function checkResponsiveness(
  title: string,
  run: () => Promise<void>,
  excludedMember: EnsembleMember | null = null,
): Promise<void> {
  const checkedMembers = members.filter((member) => member !== excludedMember);
  const sessions = await ShortSessions.open(checkedMembers);
  const electionsBefore = checkedMembers.map(({ server }) => countElections(server?.readLog() ?? ""));
  const startMs = performance.now();
  try {
    await run();
    await sleep(4 * tickTimeMs);
    const { lostSessions, maxLatencyMs } = await sessions.collectReport();
    if (lostSessions.length > 0) throw new Error(lostSessions.join(", "));
    const electionsAfter = checkedMembers.map(({ server }) => countElections(server?.readLog() ?? ""));
    if (electionsAfter.join() !== electionsBefore.join()) throw new Error("a member started an election");
    pass(
      `${title}: ${Math.round(performance.now() - startMs)} ms, max ping latency ${Math.round(maxLatencyMs)} ms`,
    );
  } catch (error) {
    fail(error, `${title}: `);
  }
  sessions.stop();
}

function countElections(log: string): number {
  return log.split("\n").filter((line) => /"msg":"LOOKING|QuorumPeer LOOKING/.test(line)).length;
}

async function findLeader(): Promise<EnsembleMember> {
  for (const member of members) if ((await member.getMode()) === "leader") return member;
  throw new Error("the ensemble has no leader");
}

async function connectToLeader(): Promise<LoadClient> {
  return LoadClient.open({ host: "127.0.0.1", port: (await findLeader()).port });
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
    const client = await RawClient.open(member.port);
    await client.connect(40_000);
    const { err, body } = await client.request(1, opCodes.getChildren, encodeString("/many"), Buffer.of(0));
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
  const ops: Buffer[] = [];
  let totalBytes = 0;
  for (let i = 0; totalBytes < 1_000_000; i++) {
    const deleteOp = Buffer.concat([
      encodeInt(opCodes.delete),
      Buffer.of(0),
      encodeInt(-1),
      encodeString(`/many/n${i}`),
      encodeInt(-1),
    ]);
    totalBytes += deleteOp.length;
    ops.push(deleteOp);
  }
  const client = await RawClient.open(members[0].port);
  await client.connect(40_000);
  const terminator = Buffer.concat([encodeInt(-1), Buffer.of(1), encodeInt(-1)]);
  const { err } = await client.request(1, opCodes.multi, ...ops, terminator);
  if (err !== 0) throw new Error(`the multi failed with error ${err}`);
  client.close();
}

async function wipeAndResync(member: EnsembleMember): Promise<void> {
  await member.server?.kill();
  rmSync(join(member.dir, "data", "version-2"), { recursive: true });
  await member.launch();
  await member.waitUntilServing();
}

try {
  const settings: Record<string, string> = {
    tickTime: String(tickTimeMs),
    initLimit: "40",
    syncLimit: "4",
    snapCount: "100000",
    preAllocSize: "65536",
  };
  for (const { sid } of members)
    settings[`server.${sid}`] = `127.0.0.1:${await findFreePort()}:${await findFreePort()}`;
  for (const member of members) {
    await member.prepare(settings);
    await member.launch();
  }
  await Promise.all(members.map((member) => member.waitUntilServing()));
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
  const follower = members.find((member) => member.server !== null && member.sid !== 0) ?? members[0];
  const leader = await findLeader();
  const wipedMember = follower === leader ? members.filter((member) => member !== leader)[0] : follower;
  await checkResponsiveness(
    "stays responsive while a member with an empty data directory resyncs",
    () => wipeAndResync(wipedMember),
    wipedMember,
  );
} finally {
  for (const member of members) await member.server?.kill();
  rmSync(dir, { recursive: true, force: true });
}
process.exit(printTotals());
