/**
 * Tests servers that have an address in each of two networks (multiAddress.enabled). While clients write,
 * first one network and then the other fails silently, and the members must reconnect over the remaining one.
 * The networks are loopback addresses in a private network namespace, so other processes are unaffected.
 *
 *   npx tsx compat/faults/ensemble/multiAddress.ts [--members zabra,apache,zabra] [--verbose]
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { fail, pass, printTotals, totals } from "../../../test/harness/results.ts";
import { Ensemble } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { enterNamespace, ip } from "../../harness/networkNamespaces.ts";
import { allocatePorts } from "../../harness/server.ts";

const { values } = parseArgs({
  options: {
    members: { type: "string", default: "zabra,apache,zabra" },
    verbose: { type: "boolean", default: false },
  },
});
/** Time allowed for a member to detect that its peers are unresponsive and reconnect to them. */
const recoveryTimeoutMs = 30_000;

enterNamespace();
const networks = ["10.1.0", "10.2.0"] as const;
const ensemble = await Ensemble.create(values.members.split(","), {
  getHostname: (sid) => `${networks[0]}.${sid}`,
  settings: { "multiAddress.enabled": true },
});
const { members } = ensemble;
type Network = (typeof networks)[number];
const log = (message: string): void => void (values.verbose && process.stdout.write(`${message}\n`));
const load = new VerifiedLoad(members, createSeededRandom(1), log);

function updateAddresses(action: "add" | "del", network: Network): void {
  for (const { sid } of members) ip("addr", action, `${network}.${sid}/32`, "dev", "lo");
}

async function checkUnderLoad(title: string, run: () => Promise<void>): Promise<void> {
  const startMs = performance.now();
  try {
    await load.runWhileWriting(run);
    pass(`${title}: ${Math.round(performance.now() - startMs)} ms`);
  } catch (error) {
    fail(error, `${title}: `);
  }
}

/**
 * Waits until the ensemble has had a leader and all its followers for longer than the failure detection
 * timeout.
 */
async function waitForStableLeader(): Promise<void> {
  const deadlineMs = performance.now() + recoveryTimeoutMs;
  for (let stableMs = 0; stableMs < 5000;) {
    const { leader, followers } = await ensemble.getRoles();
    const isHealthy = leader !== undefined && followers.length === members.length - 1;
    stableMs = isHealthy ? stableMs + 500 : 0;
    if (performance.now() > deadlineMs) throw new Error("the members did not form a stable ensemble");
    await sleep(500);
  }
}

try {
  for (const network of networks) updateAddresses("add", network);
  for (const member of members) {
    member.extraAddresses.push({ ...(await allocatePorts()), hostname: `${networks[1]}.${member.sid}` });
    // Use a system property, because ZooKeeper parses the server.N lines before it reads multiAddress.enabled
    // from zoo.cfg.
    if (member.kind !== "zabra") member.props = ["-Dzookeeper.multiAddress.enabled=true"];
  }
  await ensemble.start();
  for (const network of networks) {
    await checkUnderLoad(`recovers from the loss of network ${network}`, async () => {
      updateAddresses("del", network);
      await waitForStableLeader();
    });
    await checkUnderLoad(`recovers from a leader restart after network ${network} is restored`, async () => {
      updateAddresses("add", network);
      const { leader } = await ensemble.getRoles();
      await leader?.kill();
      await leader?.launch();
      await waitForStableLeader();
    });
  }
} finally {
  if (totals.failed > 0 && values.verbose)
    for (const member of members) process.stdout.write(`${member.readLog()}\n`);
  await ensemble.destroy();
}
process.exit(printTotals());
