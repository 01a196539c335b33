/**
 * Network partition test. The servers run under load on separate simulated hosts, and a seeded random
 * schedule drops the packets on links between them: the leader or a follower is isolated, cannot send or
 * cannot receive; two servers cannot reach each other; or all servers are isolated. Partitions may also flap.
 * Clients can reach every server at all times. After each round all links are restored, and all members must
 * have the same tree, containing every acknowledged write. No session may be lost, and no server may report a
 * digest mismatch.
 *
 *   npm run loop:partitions -- [--seconds 60] [--rounds N] [--seed N] [--members zabra,apache,zabra]
 *     [--verbose]
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Ensemble } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { enterNamespace, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { runRounds } from "./rounds.ts";

const { values } = parseArgs({
  options: {
    seconds: { type: "string" },
    rounds: { type: "string" },
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    members: { type: "string", default: "zabra,zabra,zabra" },
    verbose: { type: "boolean", default: false },
  },
});

enterNamespace();
const maxRounds = Number(values.rounds ?? Infinity);
const deadlineMs =
  Date.now() + Number(values.seconds ?? (values.rounds === undefined ? 60 : Infinity)) * 1000;
const seed = Number(values.seed);
const random = createSeededRandom(seed);
const kinds = values.members.split(",");
const sids = kinds.map((_, i) => i + 1);
const hosts = new SimulatedHosts(sids);
const ensemble = await Ensemble.create(kinds, { hosts });
const { members } = ensemble;
const log = (message: string): void => void (values.verbose && process.stdout.write(`${message}\n`));
const load = new VerifiedLoad(members, random, log);

function pickRandom<T>(items: readonly T[]): T {
  return items[Math.floor(random() * items.length)];
}

/** The partition types. Each function blocks a set of links, given the leader and its followers. */
const partitionScenarios: Readonly<Record<string, (leader: number, followers: readonly number[]) => void>> = {
  leaderIsolated: (leader) => hosts.isolate([leader]),
  followerIsolated: (_, followers) => hosts.isolate([pickRandom(followers)]),
  leaderCannotSend: (leader, followers) => followers.forEach((sid) => hosts.blockLink(leader, sid)),
  leaderCannotReceive: (leader, followers) => followers.forEach((sid) => hosts.blockLink(sid, leader)),
  followerCannotSend: (leader, followers) => hosts.blockLink(pickRandom(followers), leader),
  followerCannotReceive: (leader, followers) => hosts.blockLink(leader, pickRandom(followers)),
  bridge: () => {
    const [first, second] = [...sids].sort(() => random() - 0.5);
    hosts.blockLink(first, second);
    hosts.blockLink(second, first);
  },
  allIsolated: () => sids.forEach((sid) => hosts.isolate([sid])),
};

async function injectPartition(name: string): Promise<void> {
  const { leader, followers } = await ensemble.getRoles();
  if (leader === undefined || followers.length === 0) return;
  partitionScenarios[name](
    leader.sid,
    followers.map(({ sid }) => sid),
  );
}

async function runRound(roundNumber: number): Promise<string> {
  const name = pickRandom(Object.keys(partitionScenarios));
  const isFlapping = random() < 0.2;
  await load.runWhileWriting(async () => {
    log(`round ${roundNumber}: ${name}${isFlapping ? ", flapping" : ""}`);
    for (let remainingFlaps = isFlapping ? 8 : 1; remainingFlaps > 0; remainingFlaps--) {
      await injectPartition(name);
      await sleep(random() * (isFlapping ? 1000 : 9000));
      hosts.heal();
      await sleep(random() * 1000);
    }
  });
  return name;
}

const getTitle = (): string => `seed ${seed}, members ${values.members}`;
await runRounds({ ensemble, load, getTitle, runRound, maxRounds, deadlineMs });
