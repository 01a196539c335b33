/**
 * Runs three servers under load (Zabra, ZooKeeper or a mix) and injects faults chosen from a seed: killing
 * the leader, a follower or all servers, pausing a server, or a rolling restart. A server may restart as the
 * other implementation on the same data directory. After each round, all members must have the same tree with
 * every acknowledged write, no session may be lost (including that of a third-party client library), and no
 * member may have reported a digest mismatch.
 *
 *   npm run loop:ensemble -- [--seconds 60] [--rounds N] [--seed N] [--members zabra,zabra,apache]
 *     [--migrate] [--fault killLeaderAhead]
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { createSeededRandom } from "../data-directories/roundSettings.ts";
import { EnsembleMember, LoadedEnsemble, sleep } from "./members.ts";
import { runRounds } from "./rounds.ts";
import { ThirdPartyClient } from "./thirdPartyClient.ts";

const { values } = parseArgs({
  options: {
    seconds: { type: "string" },
    rounds: { type: "string" },
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    members: { type: "string", default: "zabra,zabra,zabra" },
    migrate: { type: "boolean", default: false },
    fault: { type: "string" },
    verbose: { type: "boolean", default: false },
  },
});
const kinds = values.members.split(",");
const maxRounds = Number(values.rounds ?? Infinity);
const deadlineMs =
  Date.now() + Number(values.seconds ?? (values.rounds === undefined ? 60 : Infinity)) * 1000;
const seed = Number(values.seed);
const random = createSeededRandom(seed);
const dir = mkdtempSync(join(tmpdir(), "zabra-ensemble-loop-"));
const members = kinds.map((kind, i) => new EnsembleMember(dir, i + 1, kind));

function log(message: string): void {
  if (values.verbose) process.stdout.write(`${message}\n`);
}

const ensemble = new LoadedEnsemble(members, random, log);
// The session timeout must exceed syncLimit (4 s), because a paused leader handles no pings until it is
// replaced.
const client = new ThirdPartyClient(members, 10_000);

/** Restarts the server. With --migrate, it may restart as the other implementation. */
async function restart(member: EnsembleMember): Promise<void> {
  if (values.migrate && random() < 0.5) member.kind = member.kind === "zabra" ? "apache" : "zabra";
  await member.launch();
}

const faults: Readonly<Record<string, () => Promise<void>>> = {
  async killLeader() {
    const { leader } = await ensemble.getRoles();
    if (leader === undefined) return;
    await leader.server?.kill();
    await sleep(random() * 1500);
    await restart(leader);
  },
  async killFollower() {
    const { followers } = await ensemble.getRoles();
    const follower = followers[Math.floor(random() * followers.length)];
    if (follower === undefined) return;
    await follower.server?.kill();
    await sleep(random() * 2000);
    await restart(follower);
  },
  async killAll() {
    for (const member of members) await member.server?.kill();
    await Promise.all(members.map((member) => restart(member)));
  },
  async killTwo() {
    const [first, second] = [...members].sort(() => random() - 0.5);
    await Promise.all([first.server?.kill(), second.server?.kill()]);
    await sleep(random() * 1500);
    await Promise.all([restart(first), restart(second)]);
  },
  /**
   * Checks that transactions logged only by the old leader are discarded once the followers elect a new
   * leader. The new leader sends TRUNC only if it has not proposed anything yet, so writers must not connect
   * to the new leader until the old leader has rejoined.
   */
  async killLeaderAhead() {
    const { leader, followers } = await ensemble.getRoles();
    if (leader === undefined || followers.length === 0) return;
    ensemble.members = [leader];
    for (const writer of ensemble.writers) writer.disconnect();
    await sleep(500);
    await Promise.all(followers.map(async ({ server }) => server?.kill()));
    await sleep(100);
    await leader.server?.kill();
    await Promise.all(followers.map((member) => restart(member)));
    await Promise.all(followers.map((member) => member.waitUntilServing()));
    await restart(leader);
    await leader.waitUntilServing();
    ensemble.members = members;
  },
  async pauseLeader() {
    const { leader } = await ensemble.getRoles();
    await leader?.server?.pause(500 + random() * 6000);
  },
  async pauseFollower() {
    const { followers } = await ensemble.getRoles();
    await followers[0]?.server?.pause(500 + random() * 6000);
  },
  async rollingRestart() {
    for (const member of members) {
      await member.server?.stop();
      await restart(member);
      await member.waitUntilServing();
      await sleep(300);
    }
  },
};

async function runRound(roundNumber: number): Promise<string> {
  const faultNames = values.fault?.split(",") ?? Object.keys(faults);
  const faultName = faultNames[Math.floor(random() * faultNames.length)];
  await client.assertSurvives(() =>
    ensemble.runWhileWriting(async () => {
      log(`round ${roundNumber}: ${faultName}`);
      await faults[faultName]();
    }),
  );
  return faultName;
}

const serverSettings: Record<string, string> = {};
for (const member of members)
  serverSettings[`server.${member.sid}`] = `127.0.0.1:${await findFreePort()}:${await findFreePort()}`;
for (const member of members) await member.prepare(serverSettings);
const getTitle = (): string =>
  `seed ${seed}, members ${members.map(({ kind }) => kind).join(" ")}${values.migrate ? ", migrating" : ""}`;
await runRounds({ ensemble, dir, getTitle, runRound, maxRounds, deadlineMs });
