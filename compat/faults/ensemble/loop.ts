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
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { migrationSettings } from "../../harness/server.ts";
import { ThirdPartyClient } from "../../harness/thirdPartyClient.ts";
import { runRounds } from "./rounds.ts";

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
const ensemble = await Ensemble.create(kinds, { settings: values.migrate ? migrationSettings : {} });
const { members } = ensemble;

function log(message: string): void {
  if (values.verbose) process.stdout.write(`${message}\n`);
}

const load = new VerifiedLoad(members, random, log);
// The session timeout must exceed syncLimit (4 s), because a paused leader handles no pings until it is
// replaced.
const client = new ThirdPartyClient(members, 10_000);

/** Restarts the server. With --migrate, it may restart as the other implementation. */
async function restart(member: Member): Promise<void> {
  if (values.migrate && random() < 0.5) member.kind = member.kind === "zabra" ? "apache" : "zabra";
  await member.launch();
}

const faults: Readonly<Record<string, () => Promise<void>>> = {
  async killLeader() {
    const { leader } = await ensemble.getRoles();
    if (leader === undefined) return;
    await leader.kill();
    await sleep(random() * 1500);
    await restart(leader);
  },
  async killFollower() {
    const { followers } = await ensemble.getRoles();
    const follower = followers[Math.floor(random() * followers.length)];
    if (follower === undefined) return;
    await follower.kill();
    await sleep(random() * 2000);
    await restart(follower);
  },
  async killAll() {
    await ensemble.kill();
    await Promise.all(members.map((member) => restart(member)));
  },
  async killTwo() {
    const [first, second] = [...members].sort(() => random() - 0.5);
    await Promise.all([first.kill(), second.kill()]);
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
    load.members = [leader];
    for (const writer of load.writers) writer.disconnect();
    await sleep(500);
    await ensemble.kill(followers);
    await sleep(100);
    await leader.kill();
    await Promise.all(followers.map((member) => restart(member)));
    await ensemble.waitUntilServing(followers);
    await restart(leader);
    await leader.waitUntilServing();
    load.members = members;
  },
  async pauseLeader() {
    const { leader } = await ensemble.getRoles();
    await leader?.pause(500 + random() * 6000);
  },
  async pauseFollower() {
    const { followers } = await ensemble.getRoles();
    await followers[0]?.pause(500 + random() * 6000);
  },
  async rollingRestart() {
    for (const member of members) {
      await member.stop();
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
    load.runWhileWriting(async () => {
      log(`round ${roundNumber}: ${faultName}`);
      await faults[faultName]();
    }),
  );
  return faultName;
}

const getTitle = (): string =>
  `seed ${seed}, members ${members.map(({ kind }) => kind).join(" ")}${values.migrate ? ", migrating" : ""}`;
await runRounds({ ensemble, load, getTitle, runRound, maxRounds, deadlineMs });
