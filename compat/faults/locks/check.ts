/**
 * Checks that a lock holder using kazoo, Curator or go-zookeeper is notified of a suspended connection before
 * another client acquires the lock. The holder is connected to a partitioned server, and its session timeout
 * is far below syncLimit.
 *
 *   npx tsx compat/faults/locks/check.ts [--libraries kazoo,curator,go] [--scenarios follower,…] [--timeout 3000]
 *     [--leader apache] [--followers apache]
 *
 * Each library has a holder program, whose arguments are the holder's server, the contender's server, the
 * lock path, the session timeout in ms, and `idles` or `reads`. The program prints `ready` once it holds the
 * lock, `suspended` and `resumed` when the holder's connection state changes, and `taken` when the contender
 * acquires the lock.
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { createWaiter } from "../../../test/harness/poll.ts";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { VerifiedLoad } from "../../harness/load.ts";
import { enterNamespace, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { buildLockHolder, LockClient } from "./lockClient.ts";

const { values } = parseArgs({
  options: {
    libraries: { type: "string", default: "kazoo,curator,go" },
    scenarios: { type: "string" },
    timeout: { type: "string", default: "3000" },
    leader: { type: "string", default: "zabra" },
    followers: { type: "string", default: "zabra" },
  },
});

const lockHoldersEnvVar = "ZABRA_LOCK_HOLDERS";
// Downloads need the real network, so build the programs before entering the network namespace.
if (process.env[lockHoldersEnvVar] === undefined) {
  const directory = mkdtempSync(join(tmpdir(), "zabra-locks-"));
  const holderCommands = values.libraries.split(",").map((name) => [name, buildLockHolder(name, directory)]);
  process.env[lockHoldersEnvVar] = JSON.stringify({ directory, commands: holderCommands });
}
enterNamespace();
const { directory, commands: holderCommands } = JSON.parse(process.env[lockHoldersEnvVar]) as {
  readonly directory: string;
  readonly commands: readonly (readonly [string, readonly string[]])[];
};
const hosts = new SimulatedHosts([1, 2, 3, 4, 5]);

interface EnsembleRoles {
  readonly ensemble: Ensemble;
  readonly leader: Member;
  readonly followers: readonly Member[];
  readonly holder: Member;
}

interface Scenario {
  readonly holder: "leader" | "follower" | "observer";
  readonly voters?: number;
  readonly settings?: Readonly<Record<string, string>>;
  /** Overrides `--timeout`. */
  readonly sessionTimeoutMs?: number;
  /** Expected outcome for the lock holders. If unset, the holders are expected to lose their locks. */
  readonly outcome?: "reconnected" | "undisturbed";
  run(roles: EnsembleRoles): Promise<void> | void;
}

/**
 * Partitions the leader and the lock holder's server from the majority, then restarts the majority so that a
 * new leader is elected long before the old leader steps down.
 */
async function deposeLeader({ ensemble, leader, holder }: EnsembleRoles): Promise<void> {
  hosts.isolate([leader.sid, holder.sid]);
  const majority = ensemble.getMembersExcept(leader, holder);
  await ensemble.kill(majority);
  await ensemble.launch(majority);
}

const isolateHolder = ({ holder }: EnsembleRoles): void => hosts.isolate([holder.sid]);

const scenarios: Readonly<Record<string, Scenario>> = {
  follower: { holder: "follower", run: isolateHolder },
  unheardFollower: {
    holder: "follower",
    run: ({ holder, leader }) => hosts.blockLink(holder.sid, leader.sid),
  },
  deafFollower: { holder: "follower", run: ({ holder, leader }) => hosts.blockLink(leader.sid, holder.sid) },
  deposedLeader: { holder: "leader", run: deposeLeader },
  minority: { holder: "follower", voters: 5, run: deposeLeader },
  observer: { holder: "observer", run: isolateHolder },
  observerMaster: {
    holder: "observer",
    settings: { observerMasterPort: "2191" },
    // Partition the observer together with its observer master, so that the two stay connected.
    run: async (roles) => {
      const masterId = Number(await roles.holder.getMetric("observer_master_id"));
      if (!roles.followers.some(({ sid }) => sid === masterId))
        throw new Error("the observer master is not a follower");
      hosts.isolate([roles.holder.sid, masterId]);
    },
  },
  pausedFollower: {
    holder: "follower",
    // The follower resumes while partitioned, just before its clients would time out.
    run: async (roles) => {
      isolateHolder(roles);
      await roles.holder.pause(Number(values.timeout) * 0.3);
    },
  },
  election: {
    holder: "follower",
    sessionTimeoutMs: 10_000,
    outcome: "undisturbed",
    run: ({ leader }) => leader.kill(),
  },
  electionWithDisconnects: {
    holder: "follower",
    settings: { "zabra.keepConnections": "false" },
    outcome: "reconnected",
    run: ({ leader }) => leader.kill(),
  },
  busy: {
    holder: "follower",
    outcome: "undisturbed",
    run: async ({ ensemble }) => {
      const load = new VerifiedLoad(ensemble.members, Math.random, () => undefined, 200);
      await load.runWhileWriting(() => sleep(10_000));
    },
  },
};

const waitUntil = createWaiter({ timeoutMs: 60_000, intervalMs: 20 });

function createEnsemble(name: string, { voters = 3, holder, settings }: Scenario): Promise<Ensemble> {
  const kinds = [...Array<string>(voters - 1).fill(values.followers), values.leader];
  return Ensemble.create(holder === "observer" ? [...kinds, "zabra"] : kinds, {
    dir: join(directory, name),
    hosts,
    observerIds: [voters + 1],
    settings: {
      tickTime: 1000,
      syncLimit: 15,
      minSessionTimeout: 100,
      maxSessionTimeout: 60_000,
      ...settings,
    },
  });
}

/** Starts the servers so that the voter with the highest ID becomes the leader. */
async function startEnsemble(ensemble: Ensemble, scenario: Scenario): Promise<EnsembleRoles> {
  const { members } = ensemble;
  const voterCount = ensemble.voters.length;
  const leader = members[voterCount - 1];
  await leader.launch();
  await leader.waitForMode("looking");
  await ensemble.start(members.slice(0, voterCount - 1));
  await ensemble.start(members.slice(voterCount));
  if ((await leader.getMode()) !== "leader") throw new Error(`server ${voterCount} is not the leader`);
  const holder = { leader, follower: members[0], observer: members[voterCount] }[scenario.holder];
  return { ensemble, leader, followers: members.slice(0, voterCount - 1), holder };
}

/** Describes what a lock holder observed. Throws if the outcome violates the lock's guarantees. */
function verifyOutcome(client: LockClient, { outcome }: Scenario): string {
  const eventNames = client.events.map(({ name }) => name);
  const takeoverMs = client.getEventTime("taken");
  const suspendedMs = client.getEventTime("suspended");
  if (outcome !== undefined) {
    const isExpected =
      outcome === "undisturbed" ? suspendedMs === undefined : eventNames.at(-1) === "resumed";
    if (!isExpected || takeoverMs !== undefined)
      throw new Error(`${client.name} saw ${eventNames.join(" ")}`);
    return `${client.name} kept its lock`;
  }
  if (takeoverMs === undefined || eventNames[eventNames.indexOf("taken") - 1] !== "suspended")
    throw new Error(`${client.name} had two holders`);
  return `${client.name} suspended ${Math.round(takeoverMs - (suspendedMs ?? 0))} ms before the takeover`;
}

async function runScenario(name: string, scenario: Scenario): Promise<void> {
  const ensemble = await createEnsemble(name, scenario);
  const clients: LockClient[] = [];
  const { sessionTimeoutMs = Number(values.timeout) } = scenario;
  try {
    const roles = await startEnsemble(ensemble, scenario);
    const addresses = [roles.holder, name === "observerMaster" ? roles.leader : ensemble.members[1]].map(
      ({ host, port }) => `${host}:${port}`,
    );
    for (const [library, command] of holderCommands)
      for (const activity of ["idles", "reads"]) {
        const args = [...addresses, `/${library}-${activity}`, String(sessionTimeoutMs), activity];
        const client = new LockClient(`${library} (${activity})`, [...command, ...args]);
        clients.push(client);
        await waitUntil(`${client.name} holds its lock`, () => client.getEventTime("ready") !== undefined);
      }
    await scenario.run(roles);
    if (scenario.outcome !== undefined) await sleep(sessionTimeoutMs + 3000);
    else
      await waitUntil("the contenders acquire all locks", () =>
        clients.every((client) => client.getEventTime("taken") !== undefined),
      );
    const summary = clients.map((client) => verifyOutcome(client, scenario)).join(", ");
    process.stdout.write(`ok ${name}: ${summary}\n`);
  } finally {
    for (const client of clients) client.stop();
    await ensemble.kill();
    hosts.heal();
  }
}

for (const name of values.scenarios?.split(",") ?? Object.keys(scenarios))
  await check(name, () => runScenario(name, scenarios[name]));
finishAndExit(directory);
