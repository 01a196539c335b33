/**
 * Seeded reconfiguration test in which an ensemble under load grows from one server to five and shrinks
 * again. Servers (Zabra, ZooKeeper or a mix) join and leave, including the leader. They also switch between
 * observer and voter, move to different ports, and are killed during a reconfiguration. After each round, all
 * members must have the same configuration and the same tree, containing every acknowledged write, and no
 * session may be lost.
 *
 *   npm run loop:reconfig -- [--seconds 60] [--rounds N] [--seed N] [--kinds zabra,apache]
 *     [--only killAllInTheMiddle] [--verbose]
 */
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Reconfiguration } from "../../../test/harness/reconfigure.ts";
import { fail, printTotals, recordResult, totals } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { reconfigureWithRetry as changeConfig, waitForSameConfig } from "../../harness/reconfig.ts";
import { migrationSettings, allocatePort } from "../../harness/server.ts";

const { values } = parseArgs({
  options: {
    seconds: { type: "string" },
    rounds: { type: "string" },
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    kinds: { type: "string", default: "zabra" },
    only: { type: "string" },
    verbose: { type: "boolean", default: false },
  },
});
const kinds = values.kinds.split(",");
const maxRounds = Number(values.rounds ?? Infinity);
const deadlineMs =
  Date.now() + Number(values.seconds ?? (values.rounds === undefined ? 60 : Infinity)) * 1000;
const seed = Number(values.seed);
const random = createSeededRandom(seed);
const maxMembers = 5;

function log(message: string): void {
  if (values.verbose) process.stdout.write(`${message}\n`);
}

const ensemble = new Ensemble({
  settings: {
    reconfigEnabled: true,
    standaloneEnabled: false,
    ...(kinds.includes("apache") && migrationSettings),
  },
});
const { dir, members } = ensemble;
const load = new VerifiedLoad(members, random, log);
let lastSid = 0;

function pickRandom<T>(items: readonly T[]): T {
  return items[Math.floor(random() * items.length)];
}

async function createMember(): Promise<Member> {
  const member = await ensemble.createMember(++lastSid, kinds[(lastSid - 1) % kinds.length]);
  member.configure({}, [...members, member]);
  return member;
}

async function reconfigure(request: Reconfiguration): Promise<void> {
  await changeConfig(() => pickRandom(members), request, log);
}

/**
 * The reconfiguration steps, by name. A step returns false if it does not apply to the ensemble in its
 * current state.
 */
const steps: Readonly<Record<string, () => Promise<boolean>>> = {
  async join() {
    if (members.length >= maxMembers) return false;
    const member = await createMember();
    await member.launch();
    await sleep(random() * 1500);
    await reconfigure({ joining: member.formatServerLine() });
    await member.waitUntilServing();
    members.push(member);
    return true;
  },
  async leave() {
    if (ensemble.voters.length < 3) return false;
    const member = pickRandom(members);
    await removeMember(member);
    return true;
  },
  async leaderLeaves() {
    const { leader } = await ensemble.getRoles();
    if (leader === undefined || ensemble.voters.length < 3) return false;
    await removeMember(leader);
    return true;
  },
  async observe() {
    if (ensemble.voters.length < 3) return false;
    await changeRole(pickRandom(ensemble.voters), true);
    return true;
  },
  async vote() {
    const observers = ensemble.getMembersExcept(...ensemble.voters);
    if (observers.length === 0) return false;
    await changeRole(pickRandom(observers), false);
    return true;
  },
  async movePorts() {
    if (members.length < 3) return false;
    const member = pickRandom(members);
    member.quorumPort = await allocatePort();
    member.electionPort = await allocatePort();
    await reconfigure({ joining: member.formatServerLine() });
    return true;
  },
  async whole() {
    const serverLines = members.map((member) => member.formatServerLine());
    await reconfigure({ newMembers: serverLines.join("\n") });
    return true;
  },
  async killInTheMiddle() {
    if (ensemble.voters.length < 3) return false;
    const member = pickRandom(members);
    const reconfiguration = steps["whole"]();
    await sleep(random() * 30);
    await member.kill();
    await sleep(random() * 500);
    await member.launch();
    await reconfiguration;
    return true;
  },
  async killAllInTheMiddle() {
    const observers = ensemble.getMembersExcept(...ensemble.voters);
    const member = pickRandom(ensemble.voters.length < 3 ? observers : members);
    if (member === undefined) return false;
    const reconfiguration = changeRole(member, !observers.includes(member));
    await sleep(random() * 30);
    await ensemble.kill();
    await ensemble.launch();
    await reconfiguration;
    return true;
  },
};
const stepNames = Object.keys(steps).filter((name) => values.only === undefined || name === values.only);

async function removeMember(member: Member): Promise<void> {
  members.splice(members.indexOf(member), 1);
  await reconfigure({ leaving: String(member.sid) });
  await sleep(random() * 500);
  await member.stop();
}

async function changeRole(member: Member, isObserver: boolean): Promise<void> {
  member.role = isObserver ? "observer" : "participant";
  await reconfigure({ joining: member.formatServerLine() });
}

const stepCounts = new Map<string, number>();
process.stdout.write(`seed ${seed}, kinds ${kinds.join(" ")}\n`);
try {
  members.push(await createMember());
  await ensemble.start();
  for (
    let roundNumber = 0;
    roundNumber < maxRounds && Date.now() < deadlineMs && totals.failed === 0;
    roundNumber++
  ) {
    let name = "join";
    try {
      await load.runWhileWriting(async () => {
        for (;;) {
          name = members.length < 3 ? "join" : pickRandom(stepNames);
          log(
            `round ${roundNumber}: ${name} with ${members.map(({ sid, kind }) => `${sid} ${kind}`).join(", ")}`,
          );
          if (await steps[name]()) return;
        }
      });
      await waitForSameConfig(members);
      stepCounts.set(name, (stepCounts.get(name) ?? 0) + 1);
      recordResult(true);
    } catch (error) {
      fail(error, `round ${roundNumber}, ${name}, seed ${seed}: `, `\ndata directory retained: ${dir}`);
    }
  }
} finally {
  await ensemble.kill();
}
process.stdout.write(`${[...stepCounts].map(([name, count]) => `${name} ${count}`).join(", ")}\n`);
process.stdout.write(`${load.ackedCount} writes acknowledged\n`);
if (totals.failed === 0) rmSync(dir, { recursive: true, force: true });
process.exit(printTotals());
