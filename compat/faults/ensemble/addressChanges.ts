/**
 * Tests servers that address each other by hostname, on machines whose IP addresses change on every start, as
 * with containers. All servers are restarted, together or one at a time, while clients write. Hostnames
 * resolve to the new addresses only after a delay (--lag), and the old addresses either drop packets or
 * belong to another server.
 *
 *   npx tsx compat/faults/ensemble/addressChanges.ts [--members zabra,zabra,zabra] [--lag 1500] [--most 5000]
 *     [--verbose]
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { enterNamespace, HostsFile, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { ThirdPartyClient } from "../../harness/thirdPartyClient.ts";

const { values } = parseArgs({
  options: {
    members: { type: "string", default: "zabra,zabra,zabra" },
    lag: { type: "string", default: "1500" },
    most: { type: "string", default: "5000" },
    verbose: { type: "boolean", default: false },
  },
});
const lagMs = Number(values.lag);
/** Maximum time from when all hostnames resolve correctly until all members are serving. */
const maxRecoveryMs = Number(values.most);

enterNamespace();
const kinds = values.members.split(",");
const sids = kinds.map((_, i) => i + 1);
const hosts = new SimulatedHosts(sids);
const ensemble = await Ensemble.create(kinds, {
  hosts,
  getHostname: (sid) => `zoo${sid}`,
  settings: {
    tickTime: 2000,
    initLimit: 5,
    syncLimit: 2,
    clientPortAddress: "0.0.0.0",
    quorumListenOnAllIPs: true,
  },
});
const { dir, members } = ensemble;
const hostsFile = new HostsFile(hosts, sids, dir);
const log = (message: string): void => void (values.verbose && process.stdout.write(`${message}\n`));
const load = new VerifiedLoad(members, createSeededRandom(1), log);
const thirdPartyClient = new ThirdPartyClient(members, 10_000);

/** Time for members to detect an unresponsive peer (syncLimit). */
const failureDetectionMs = 4000;
let lastOctet = 100;
const allocateAddresses = (targets: readonly Member[]): Map<number, string> =>
  new Map(targets.map(({ sid }) => [sid, `10.0.0.${++lastOctet}`]));
const rotateAddresses = (): Map<number, string> =>
  new Map(members.map(({ sid }, i) => [sid, hosts.getAddress(members[(i + 1) % members.length].sid)]));

/**
 * Simulates the silent loss of a member's host and restarts the member at a new address. Returns the time
 * until all members are serving.
 */
async function replaceHost(member: Member): Promise<number> {
  hosts.reassignAddresses(allocateAddresses([member]));
  await member.kill();
  hostsFile.publish();
  await member.launch();
  const startMs = performance.now();
  await ensemble.waitUntilServing();
  return performance.now() - startMs;
}

/**
 * Stops the target members and restarts them at new addresses. Returns the time until all members are
 * serving, measured from when both the restart and the DNS update are done.
 */
async function restartAtAddresses(
  targets: readonly Member[],
  addresses: ReadonlyMap<number, string>,
  dnsDelayMs: number,
): Promise<number> {
  await ensemble.stop(targets);
  hosts.reassignAddresses(addresses);
  if (dnsDelayMs === 0) hostsFile.publish();
  await ensemble.launch(targets);
  await sleep(dnsDelayMs);
  if (dnsDelayMs !== 0) hostsFile.publish();
  const startMs = performance.now();
  await ensemble.waitUntilServing();
  return performance.now() - startMs;
}

async function checkRecovery(name: string, run: () => Promise<number>, allowanceMs = 0): Promise<void> {
  let recoveryMs = 0;
  try {
    await thirdPartyClient.assertSurvives(() =>
      load.runWhileWriting(async () => {
        recoveryMs = await run();
      }),
    );
  } catch (error) {
    // Exit early, because the writers' state is now unknown and further results would be meaningless.
    fail(error, `${name}: `);
    await ensemble.kill();
    finishAndExit(dir);
  }
  process.stdout.write(`${name}: ${Math.round(recoveryMs)} ms\n`);
  await check(name, async () => {
    if (recoveryMs > maxRecoveryMs + allowanceMs)
      throw new Error(`recovery took too long: ${Math.round(recoveryMs)} ms`);
  });
}

await ensemble.start();

for (const dnsDelayMs of [0, lagMs]) {
  const dnsLabel = dnsDelayMs === 0 ? "DNS updated immediately" : `DNS updated after ${dnsDelayMs} ms`;
  await checkRecovery(`recovers when all servers get new addresses, ${dnsLabel}`, () =>
    restartAtAddresses(members, allocateAddresses(members), dnsDelayMs),
  );
  await checkRecovery(`recovers when the servers swap addresses, ${dnsLabel}`, () =>
    restartAtAddresses(members, rotateAddresses(), dnsDelayMs),
  );
  await checkRecovery(`recovers when the servers move one at a time, ${dnsLabel}`, async () => {
    const recoveryTimesMs: number[] = [];
    for (const member of members)
      recoveryTimesMs.push(await restartAtAddresses([member], allocateAddresses([member]), dnsDelayMs));
    return Math.max(...recoveryTimesMs);
  });
}
for (const role of ["leader", "follower"] as const)
  await checkRecovery(
    `recovers from the loss of a ${role}'s host`,
    async () => {
      const { leader, followers } = await ensemble.getRoles();
      return replaceHost((role === "leader" ? leader : followers[0]) ?? members[0]);
    },
    failureDetectionMs,
  );
await ensemble.kill();
finishAndExit(dir);
