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
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { createSeededRandom } from "../data-directories/roundSettings.ts";
import { EnsembleMember, LoadedEnsemble, sleep } from "./members.ts";
import { enterNamespace, getHostAddress, SimulatedHosts } from "../../harness/networkNamespaces.ts";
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
const dir = mkdtempSync(join(tmpdir(), "zabra-partitions-"));
const members = values.members.split(",").map((kind, i) => new EnsembleMember(dir, i + 1, kind));
const sids = members.map(({ sid }) => sid);
const hosts = new SimulatedHosts(sids);
const log = (message: string): void => void (values.verbose && process.stdout.write(`${message}\n`));
const ensemble = new LoadedEnsemble(members, random, log);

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
  await ensemble.runWhileWriting(async () => {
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

const settings: Record<string, string> = {};
for (const sid of sids)
  settings[`server.${sid}`] = `${getHostAddress(sid)}:${await findFreePort()}:${await findFreePort()}`;
for (const member of members) {
  await member.prepare({ ...settings, clientPortAddress: getHostAddress(member.sid) });
  await hosts.forwardPort(member.port, member.sid);
  member.prefix = hosts.getCommandPrefix(member.sid);
}
const getTitle = (): string => `seed ${seed}, members ${values.members}`;
await runRounds({ ensemble, dir, getTitle, runRound, maxRounds, deadlineMs });
