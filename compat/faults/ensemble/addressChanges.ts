/**
 * Tests servers that address each other by hostname, on machines whose IP addresses change on every start, as
 * with containers. All servers are restarted, together or one at a time, while clients write. Hostnames
 * resolve to the new addresses only after a delay (--lag), and the old addresses either drop packets or
 * belong to another server.
 *
 *   npx tsx compat/faults/ensemble/addressChanges.ts [--members zabra,zabra,zabra] [--lag 1500] [--most 5000]
 *     [--verbose]
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { createSeededRandom } from "../data-directories/roundSettings.ts";
import { EnsembleMember, LoadedEnsemble, sleep } from "./members.ts";
import { enterNamespace, HostsFile, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { ThirdPartyClient } from "./thirdPartyClient.ts";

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
const dir = mkdtempSync(join(tmpdir(), "zabra-new-addresses-"));
const members = values.members.split(",").map((kind, i) => new EnsembleMember(dir, i + 1, kind));
const sids = members.map(({ sid }) => sid);
const hosts = new SimulatedHosts(sids);
const hostsFile = new HostsFile(hosts, sids, dir);
const log = (message: string): void => void (values.verbose && process.stdout.write(`${message}\n`));
const ensemble = new LoadedEnsemble(members, createSeededRandom(1), log);
const thirdPartyClient = new ThirdPartyClient(members, 10_000);

/** Time for members to detect an unresponsive peer (syncLimit). */
const failureDetectionMs = 4000;
let lastOctet = 100;
const allocateAddresses = (targets: readonly EnsembleMember[]): Map<number, string> =>
  new Map(targets.map(({ sid }) => [sid, `10.0.0.${++lastOctet}`]));
const rotateAddresses = (): Map<number, string> =>
  new Map(members.map(({ sid }, i) => [sid, hosts.getAddress(members[(i + 1) % members.length].sid)]));

/**
 * Simulates the silent loss of a member's host and restarts the member at a new address. Returns the time
 * until all members are serving.
 */
async function replaceHost(member: EnsembleMember): Promise<number> {
  hosts.reassignAddresses(allocateAddresses([member]));
  await member.server?.kill();
  hostsFile.publish();
  await member.launch();
  const startMs = performance.now();
  await Promise.all(members.map((peer) => peer.waitUntilServing()));
  return performance.now() - startMs;
}

/**
 * Stops the target members and restarts them at new addresses. Returns the time until all members are
 * serving, measured from when both the restart and the DNS update are done.
 */
async function restartAtAddresses(
  targets: readonly EnsembleMember[],
  addresses: ReadonlyMap<number, string>,
  dnsDelayMs: number,
): Promise<number> {
  await Promise.all(targets.map(async ({ server }) => server?.stop()));
  hosts.reassignAddresses(addresses);
  if (dnsDelayMs === 0) hostsFile.publish();
  await Promise.all(targets.map((member) => member.launch()));
  await sleep(dnsDelayMs);
  if (dnsDelayMs !== 0) hostsFile.publish();
  const startMs = performance.now();
  await Promise.all(members.map((member) => member.waitUntilServing()));
  return performance.now() - startMs;
}

async function checkRecovery(name: string, run: () => Promise<number>, allowanceMs = 0): Promise<void> {
  let recoveryMs = 0;
  try {
    await thirdPartyClient.assertSurvives(() =>
      ensemble.runWhileWriting(async () => {
        recoveryMs = await run();
      }),
    );
  } catch (error) {
    // Exit early, because the writers' state is now unknown and further results would be meaningless.
    fail(error, `${name}: `);
    for (const { server } of members) await server?.kill();
    finishAndExit(dir);
  }
  process.stdout.write(`${name}: ${Math.round(recoveryMs)} ms\n`);
  await check(name, async () => {
    if (recoveryMs > maxRecoveryMs + allowanceMs)
      throw new Error(`recovery took too long: ${Math.round(recoveryMs)} ms`);
  });
}

const settings: Record<string, string> = {
  tickTime: "2000",
  initLimit: "5",
  syncLimit: "2",
  clientPortAddress: "0.0.0.0",
  quorumListenOnAllIPs: "true",
};
for (const { sid } of members) settings[`server.${sid}`] = `zoo${sid}:2888:3888`;
for (const member of members) {
  await member.prepare(settings);
  await hosts.forwardPort(member.port, member.sid);
  member.prefix = hosts.getCommandPrefix(member.sid);
  await member.launch();
}
await Promise.all(members.map((member) => member.waitUntilServing()));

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
for (const { server } of members) await server?.kill();
finishAndExit(dir);
