/**
 * Tests servers that have an address in each of two networks (multiAddress.enabled). While clients write,
 * first one network and then the other fails silently, and the members must reconnect over the remaining one.
 * The networks are loopback addresses in a private network namespace, so other processes are unaffected.
 *
 *   npx tsx compat/faults/ensemble/multiAddress.ts [--members zabra,apache,zabra] [--verbose]
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { fail, pass, printTotals, totals } from "../../../test/harness/results.ts";
import { createSeededRandom } from "../data-directories/roundSettings.ts";
import { EnsembleMember, LoadedEnsemble, sleep } from "./members.ts";
import { enterNamespace, ip } from "../../harness/networkNamespaces.ts";

const { values } = parseArgs({
  options: {
    members: { type: "string", default: "zabra,apache,zabra" },
    verbose: { type: "boolean", default: false },
  },
});
/** Time allowed for a member to detect that its peers are unresponsive and reconnect to them. */
const recoveryTimeoutMs = 30_000;

enterNamespace();
const dir = mkdtempSync(join(tmpdir(), "zabra-many-addresses-"));
const members = values.members.split(",").map((kind, i) => new EnsembleMember(dir, i + 1, kind));
const networks = ["10.1.0", "10.2.0"] as const;
type Network = (typeof networks)[number];
const log = (message: string): void => void (values.verbose && process.stdout.write(`${message}\n`));
const ensemble = new LoadedEnsemble(members, createSeededRandom(1), log);

function updateAddresses(action: "add" | "del", network: Network): void {
  for (const { sid } of members) ip("addr", action, `${network}.${sid}/32`, "dev", "lo");
}

async function checkUnderLoad(title: string, run: () => Promise<void>): Promise<void> {
  const startMs = performance.now();
  try {
    await ensemble.runWhileWriting(run);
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
  const settings: Record<string, string> = { "multiAddress.enabled": "true", clientPortAddress: "127.0.0.1" };
  for (const { sid } of members) {
    const addresses = [];
    for (const network of networks)
      addresses.push(`${network}.${sid}:${await findFreePort()}:${await findFreePort()}`);
    settings[`server.${sid}`] = addresses.join("|");
  }
  for (const member of members) {
    // Use a system property, because ZooKeeper parses the server.N lines before it reads multiAddress.enabled
    // from zoo.cfg.
    if (member.kind !== "zabra") member.props = ["-Dzookeeper.multiAddress.enabled=true"];
    await member.prepare(settings);
    await member.launch();
  }
  await Promise.all(members.map((member) => member.waitUntilServing()));
  for (const network of networks) {
    await checkUnderLoad(`recovers from the loss of network ${network}`, async () => {
      updateAddresses("del", network);
      await waitForStableLeader();
    });
    await checkUnderLoad(`recovers from a leader restart after network ${network} is restored`, async () => {
      updateAddresses("add", network);
      const { leader } = await ensemble.getRoles();
      await leader?.server?.kill();
      await leader?.launch();
      await waitForStableLeader();
    });
  }
} finally {
  for (const member of members) {
    if (totals.failed > 0 && values.verbose) process.stdout.write(`${member.server?.readLog() ?? ""}\n`);
    await member.server?.kill();
  }
  rmSync(dir, { recursive: true, force: true });
}
process.exit(printTotals());
