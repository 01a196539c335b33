/**
 * Checks "Maintenance without a disconnect" in docs/upgrading.md, with the zoo.cfg from that section. Curator
 * and kazoo clients read, write and hold locks on the observer while the voters are killed, paused and
 * restarted. No client may see a disconnect or a failed request, or lose a lock or an acknowledged write. The
 * check then confirms three of the section's limits, each of which must disconnect every client.
 *
 *   npx tsx compat/faults/maintenance/check.ts [--timeout 30000] [--set name=value]...
 *
 * --timeout is the session timeout in ms, and --set adds a setting to zoo.cfg.
 */
import { mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { fail, finishAndExit, pass } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { repoRoot } from "../../harness/paths.ts";
import { parseSettings } from "../failover/failoverDriver.ts";
import { buildWriters, WriterPool } from "../failover/writerPool.ts";
import { ObserverClients } from "./observerClients.ts";

const { values } = parseArgs({
  options: {
    timeout: { type: "string", default: "30000" },
    set: { type: "string", multiple: true, default: [] },
  },
});

/** Creates the ensemble of the manual's zoo.cfg. Only the addresses and directories differ. */
async function createEnsemble(dir: string): Promise<Ensemble> {
  const page = readFileSync(join(repoRoot, "docs/upgrading.md"), "utf8");
  const block = /^## Maintenance without a disconnect$[^]*?```properties$([^]*?)```/m.exec(page)?.[1];
  if (block === undefined) throw new Error("docs/upgrading.md has no zoo.cfg for maintenance");
  const lines = block.trim().split(/\s+/);
  const serverLines = lines.filter((line) => line.startsWith("server."));
  const settingLines = lines.filter((line) => !/^(server\.\d+|dataDir|clientPort)=/.test(line));
  return Ensemble.create(
    serverLines.map(() => "zabra"),
    {
      dir,
      profile: "plain",
      observerIds: serverLines.flatMap((line, i) => (line.endsWith(":observer") ? i + 1 : [])),
      settings: parseSettings([...settingLines, ...values.set]),
    },
  );
}

const directory = mkdtempSync(join(tmpdir(), "zabra-maintenance-"));
const ensemble = await createEnsemble(directory);
const [observer] = ensemble.getMembersExcept(...ensemble.voters);
observer.settings["peerType"] = "observer";
const pool = new WriterPool(
  buildWriters(["curator", "kazoo"], directory),
  { batchSize: 2, pauseMs: 100, sessionTimeoutMs: Number(values.timeout) },
  directory,
);

interface Step {
  readonly name: string;
  /** Whether the step must cause an election. */
  readonly hasElection?: boolean;
  run(leader: Member, followers: readonly Member[]): Promise<void>;
}

/** Stops the members with a signal, and starts them again after `downtimeMs`. */
async function restart(members: readonly Member[], signal: NodeJS.Signals, downtimeMs = 0): Promise<void> {
  await Promise.all(members.map((member) => member.stop(signal)));
  await sleep(downtimeMs);
  await ensemble.start(members);
}

async function restartInTurn(voters: readonly Member[]): Promise<void> {
  for (const voter of voters) await restart([voter], "SIGTERM");
}

/** The leader returns within syncLimit, so the voters raise their timeout until they restart. */
async function causeFalseAlarm(leader: Member): Promise<void> {
  leader.signal("SIGSTOP");
  await ensemble.waitUntilFormed(ensemble.voters.filter((voter) => voter !== leader));
  leader.signal("SIGCONT");
  await leader.waitForMode("follower");
}

/** Longer than syncLimit. */
const longPauseMs = 12_000;

const maintenanceSteps: readonly Step[] = [
  { name: "kill a follower", run: (_, [follower]) => restart([follower], "SIGKILL", 1000) },
  { name: "kill the leader", hasElection: true, run: (leader) => restart([leader], "SIGKILL", 1000) },
  { name: "pause a follower for 12 s", run: (_, [follower]) => follower.pause(longPauseMs) },
  { name: "pause the leader for 1 s", run: (leader) => leader.pause(1000) },
  { name: "pause the leader for 12 s", hasElection: true, run: (leader) => leader.pause(longPauseMs) },
  { name: "pause the leader until it is replaced", hasElection: true, run: causeFalseAlarm },
  { name: "pause the next leader for 5 s", run: (leader) => leader.pause(5000) },
  {
    name: "restart the voters, the leader last",
    hasElection: true,
    run: (leader, followers) => restartInTurn([...followers, leader]),
  },
  {
    name: "restart the voters, the leader first",
    hasElection: true,
    run: (leader, followers) => restartInTurn([leader, ...followers]),
  },
];

const limitSteps: readonly Step[] = [
  { name: "restart the observer", run: () => restart([observer], "SIGTERM") },
  {
    name: "stop two voters for 5 s",
    hasElection: true,
    run: (leader, [follower]) => restart([leader, follower], "SIGTERM", 5000),
  },
  {
    name: "pause the leader for 12 s after a false alarm",
    hasElection: true,
    run: async (leader) => {
      await causeFalseAlarm(leader);
      await (await ensemble.waitUntilFormed()).pause(longPauseMs);
    },
  },
];

/** Runs a step, waits until the ensemble and the clients have recovered, and describes the effect. */
async function runStep(step: Step, clients: ObserverClients): Promise<string> {
  const leader = await ensemble.waitUntilFormed();
  const epochBefore = observer.readEpoch();
  const startMs = performance.now();
  await step.run(leader, ensemble.getMembersExcept(leader, observer));
  // A member that wakes from a pause reports its previous role at first.
  await sleep(1000);
  await ensemble.waitUntilFormed();
  await clients.waitForRequests();
  await clients.assertLocksHeld();
  const epoch = observer.readEpoch();
  if (step.hasElection === true && epoch === epochBefore) throw new Error("no election took place");
  const gapMs = Math.round(clients.getLongestGapMs(startMs));
  return `epoch ${epochBefore} to ${epoch}, at most ${gapMs} ms between writes`;
}

/** Runs steps with one set of clients, and stops at the first failure. */
async function runSteps(steps: readonly Step[], outcome: "undisturbed" | "disconnected"): Promise<void> {
  const clients = new ObserverClients(ensemble, pool);
  await clients.open(observer);
  for (const step of steps)
    try {
      const effect = await runStep(step, clients);
      if (outcome === "undisturbed") clients.assertUndisturbed();
      else await clients.assertDisconnected();
      pass(`${step.name}: clients ${outcome}, ${effect}`);
    } catch (error) {
      throw new Error(`${step.name}: ${error instanceof Error ? error.message : String(error)}`, {
        cause: error,
      });
    }
  pass(`${await clients.close()} acknowledged writes took effect once and in order`);
}

try {
  await ensemble.start();
  await runSteps(maintenanceSteps, "undisturbed");
  for (const step of limitSteps) await runSteps([step], "disconnected");
} catch (error) {
  fail(error);
}
await ensemble.kill();
finishAndExit(directory);
