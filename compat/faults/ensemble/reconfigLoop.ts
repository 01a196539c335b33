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
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import type { Reconfiguration } from "../../../test/harness/reconfigure.ts";
import { fail, printTotals, recordResult, totals } from "../../../test/harness/results.ts";
import { createSeededRandom } from "../data-directories/roundSettings.ts";
import { EnsembleMember, LoadedEnsemble, sleep } from "./members.ts";
import { reconfigureWithRetry as changeConfig, waitForSameConfig } from "./reconfigHelpers.ts";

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
const dir = mkdtempSync(join(tmpdir(), "zabra-reconfig-loop-"));
const maxMembers = 5;

function log(message: string): void {
  if (values.verbose) process.stdout.write(`${message}\n`);
}

/** A member's ports and role, as listed in its server.N line. */
interface ServerSpec {
  quorumPort: number;
  electionPort: number;
  isObserver: boolean;
}

const serverSpecs = new Map<number, ServerSpec>();
const ensemble = new LoadedEnsemble([], random, log);
let lastSid = 0;

function pickRandom<T>(items: readonly T[]): T {
  return items[Math.floor(random() * items.length)];
}

function formatServerSpec(member: EnsembleMember): string {
  const spec = serverSpecs.get(member.sid);
  if (spec === undefined) throw new Error(`server ${member.sid} is not in the configuration`);
  const role = spec.isObserver ? "observer" : "participant";
  return `127.0.0.1:${spec.quorumPort}:${spec.electionPort}:${role};127.0.0.1:${member.port}`;
}

async function createMember(): Promise<EnsembleMember> {
  const member = new EnsembleMember(dir, ++lastSid, kinds[(lastSid - 1) % kinds.length]);
  serverSpecs.set(member.sid, {
    quorumPort: await findFreePort(),
    electionPort: await findFreePort(),
    isObserver: false,
  });
  member.port = await findFreePort();
  const serverSettings = Object.fromEntries(
    [...ensemble.members, member].map((peer) => [`server.${peer.sid}`, formatServerSpec(peer)]),
  );
  await member.prepare({ ...serverSettings, reconfigEnabled: "true", standaloneEnabled: "false" });
  return member;
}

async function reconfigure(request: Reconfiguration): Promise<void> {
  await changeConfig(() => pickRandom(ensemble.members), request, log);
}

/**
 * The reconfiguration steps, by name. A step returns false if it does not apply to the ensemble in its
 * current state.
 */
const steps: Readonly<Record<string, () => Promise<boolean>>> = {
  async join() {
    if (ensemble.members.length >= maxMembers) return false;
    const member = await createMember();
    await member.launch();
    await sleep(random() * 1500);
    await reconfigure({ joining: `server.${member.sid}=${formatServerSpec(member)}` });
    await member.waitUntilServing();
    ensemble.members = [...ensemble.members, member];
    return true;
  },
  async leave() {
    if (getVoters().length < 3) return false;
    const member = pickRandom(ensemble.members);
    await removeMember(member);
    return true;
  },
  async leaderLeaves() {
    const { leader } = await ensemble.getRoles();
    if (leader === undefined || getVoters().length < 3) return false;
    await removeMember(leader);
    return true;
  },
  async observe() {
    if (getVoters().length < 3) return false;
    await changeRole(pickRandom(getVoters()), true);
    return true;
  },
  async vote() {
    const observers = ensemble.members.filter(({ sid }) => serverSpecs.get(sid)?.isObserver === true);
    if (observers.length === 0) return false;
    await changeRole(pickRandom(observers), false);
    return true;
  },
  async movePorts() {
    if (ensemble.members.length < 3) return false;
    const member = pickRandom(ensemble.members);
    const spec = serverSpecs.get(member.sid);
    if (spec === undefined) return false;
    spec.quorumPort = await findFreePort();
    spec.electionPort = await findFreePort();
    await reconfigure({ joining: `server.${member.sid}=${formatServerSpec(member)}` });
    return true;
  },
  async whole() {
    const serverLines = ensemble.members.map((member) => `server.${member.sid}=${formatServerSpec(member)}`);
    await reconfigure({ newMembers: serverLines.join("\n") });
    return true;
  },
  async killInTheMiddle() {
    if (getVoters().length < 3) return false;
    const member = pickRandom(ensemble.members);
    const reconfiguration = steps["whole"]();
    await sleep(random() * 30);
    await member.server?.kill();
    await sleep(random() * 500);
    await member.launch();
    await reconfiguration;
    return true;
  },
  async killAllInTheMiddle() {
    const observers = ensemble.members.filter((member) => !getVoters().includes(member));
    const member = pickRandom(getVoters().length < 3 ? observers : ensemble.members);
    if (member === undefined) return false;
    const reconfiguration = changeRole(member, !observers.includes(member));
    await sleep(random() * 30);
    await Promise.all(ensemble.members.map(async ({ server }) => server?.kill()));
    await Promise.all(ensemble.members.map((peer) => peer.launch()));
    await reconfiguration;
    return true;
  },
};
const stepNames = Object.keys(steps).filter((name) => values.only === undefined || name === values.only);

function getVoters(): EnsembleMember[] {
  return ensemble.members.filter(({ sid }) => serverSpecs.get(sid)?.isObserver === false);
}

async function removeMember(member: EnsembleMember): Promise<void> {
  ensemble.members = ensemble.members.filter((peer) => peer !== member);
  await reconfigure({ leaving: String(member.sid) });
  await sleep(random() * 500);
  await member.server?.stop();
}

async function changeRole(member: EnsembleMember, isObserver: boolean): Promise<void> {
  const spec = serverSpecs.get(member.sid);
  if (spec === undefined) return;
  spec.isObserver = isObserver;
  await reconfigure({ joining: `server.${member.sid}=${formatServerSpec(member)}` });
}

const stepCounts = new Map<string, number>();
process.stdout.write(`seed ${seed}, kinds ${kinds.join(" ")}\n`);
try {
  const firstMember = await createMember();
  await firstMember.launch();
  await firstMember.waitUntilServing();
  ensemble.members = [firstMember];
  for (
    let roundNumber = 0;
    roundNumber < maxRounds && Date.now() < deadlineMs && totals.failed === 0;
    roundNumber++
  ) {
    let name = "join";
    try {
      await ensemble.runWhileWriting(async () => {
        for (;;) {
          name = ensemble.members.length < 3 ? "join" : pickRandom(stepNames);
          log(
            `round ${roundNumber}: ${name} with ${ensemble.members.map(({ sid, kind }) => `${sid} ${kind}`).join(", ")}`,
          );
          if (await steps[name]()) return;
        }
      });
      await waitForSameConfig(
        ensemble.members,
        ensemble.members.map((member) => `server.${member.sid}=${formatServerSpec(member)}`),
      );
      stepCounts.set(name, (stepCounts.get(name) ?? 0) + 1);
      recordResult(true);
    } catch (error) {
      fail(error, `round ${roundNumber}, ${name}, seed ${seed}: `, `\ndata directory retained: ${dir}`);
    }
  }
} finally {
  for (const member of ensemble.members) await member.server?.kill();
}
process.stdout.write(`${[...stepCounts].map(([name, count]) => `${name} ${count}`).join(", ")}\n`);
process.stdout.write(`${ensemble.ackedCount} writes acknowledged\n`);
if (totals.failed === 0) rmSync(dir, { recursive: true, force: true });
process.exit(printTotals());
