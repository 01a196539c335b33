/**
 * Scales an ensemble from one server to three, then to five, and back down to one while clients write. Like a
 * pod, each server runs on its own simulated host and is addressed by hostname. A new server starts with a
 * config that lists the current members and itself.
 *
 *   npx tsx compat/faults/ensemble/scale.ts [--kind zabra] [--verbose]
 */
import { parseArgs } from "node:util";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { enterNamespace, HostsFile, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { reconfigureWithRetry, waitForSameConfig } from "../../harness/reconfig.ts";
import { ThirdPartyClient } from "../../harness/thirdPartyClient.ts";

const { values } = parseArgs({
  options: { kind: { type: "string", default: "zabra" }, verbose: { type: "boolean", default: false } },
});

enterNamespace();
const sids = [1, 2, 3, 4, 5];
const hosts = new SimulatedHosts(sids);
const ensemble = await Ensemble.create(
  sids.map(() => values.kind),
  {
    hosts,
    getHostname: (sid) => `zoo${sid}`,
    settings: {
      reconfigEnabled: true,
      standaloneEnabled: false,
      quorumListenOnAllIPs: true,
      clientPortAddress: "0.0.0.0",
    },
  },
);
const { dir, members: allMembers } = ensemble;
new HostsFile(hosts, sids, dir);
const log = (message: string): void => void (values.verbose && process.stdout.write(`${message}\n`));
const load = new VerifiedLoad([], createSeededRandom(1), log);

async function addMember(member: Member): Promise<void> {
  const members = [...load.members, member];
  member.configure({}, members);
  await member.launch();
  if (load.members.length > 0)
    await reconfigureWithRetry(() => load.members[0], { joining: member.formatServerLine() }, log);
  await member.waitUntilServing();
  load.members = members;
}

async function removeMember(member: Member): Promise<void> {
  load.members = load.members.filter((peer) => peer !== member);
  await reconfigureWithRetry(() => load.members[0], { leaving: String(member.sid) }, log);
  await member.stop();
}

await addMember(allMembers[0]);
const thirdPartyClient = new ThirdPartyClient(allMembers.slice(0, 1), 10_000);
for (const size of [3, 5, 3, 1]) {
  const name = `scales from ${load.members.length} to ${size} servers under load`;
  await check(name, async () => {
    const startMs = performance.now();
    await thirdPartyClient.assertSurvives(() =>
      load.runWhileWriting(async () => {
        for (const member of allMembers.slice(load.members.length, size)) await addMember(member);
        for (const member of load.members.slice(size).toReversed()) await removeMember(member);
      }),
    );
    await waitForSameConfig(load.members);
    process.stdout.write(`${name}: ${Math.round(performance.now() - startMs)} ms\n`);
  });
}
await ensemble.kill();
finishAndExit(dir);
