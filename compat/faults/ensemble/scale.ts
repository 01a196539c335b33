/**
 * Scales an ensemble from one server to three, then to five, and back down to one while clients write. Like a
 * pod, each server runs on its own simulated host and is addressed by hostname. A new server starts with a
 * config that lists the current members and itself.
 *
 *   npx tsx compat/faults/ensemble/scale.ts [--kind zabra] [--verbose]
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { createSeededRandom } from "../data-directories/roundSettings.ts";
import { EnsembleMember, LoadedEnsemble } from "./members.ts";
import { enterNamespace, HostsFile, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { reconfigureWithRetry, waitForSameConfig } from "./reconfigHelpers.ts";
import { ThirdPartyClient } from "./thirdPartyClient.ts";

const { values } = parseArgs({
  options: { kind: { type: "string", default: "zabra" }, verbose: { type: "boolean", default: false } },
});

enterNamespace();
const dir = mkdtempSync(join(tmpdir(), "zabra-scale-"));
const allMembers = [1, 2, 3, 4, 5].map((sid) => new EnsembleMember(dir, sid, values.kind));
const sids = allMembers.map(({ sid }) => sid);
const hosts = new SimulatedHosts(sids);
new HostsFile(hosts, sids, dir);
const log = (message: string): void => void (values.verbose && process.stdout.write(`${message}\n`));
const ensemble = new LoadedEnsemble([], createSeededRandom(1), log);

const formatServerSpec = ({ sid, port }: EnsembleMember): string =>
  `zoo${sid}:2888:3888:participant;0.0.0.0:${port}`;
const formatServerLines = (members: readonly EnsembleMember[]): string[] =>
  members.map((member) => `server.${member.sid}=${formatServerSpec(member)}`);

async function addMember(member: EnsembleMember): Promise<void> {
  const members = [...ensemble.members, member];
  const settings = { reconfigEnabled: "true", standaloneEnabled: "false", quorumListenOnAllIPs: "true" };
  await member.prepare({ ...settings, clientPortAddress: "0.0.0.0" });
  await hosts.forwardPort(member.port, member.sid);
  member.prefix = hosts.getCommandPrefix(member.sid);
  await member.prepare({
    ...settings,
    clientPortAddress: "0.0.0.0",
    ...Object.fromEntries(members.map((peer) => [`server.${peer.sid}`, formatServerSpec(peer)])),
  });
  await member.launch();
  if (ensemble.members.length > 0)
    await reconfigureWithRetry(() => ensemble.members[0], { joining: formatServerLines([member])[0] }, log);
  await member.waitUntilServing();
  ensemble.members = members;
}

async function removeMember(member: EnsembleMember): Promise<void> {
  ensemble.members = ensemble.members.filter((peer) => peer !== member);
  await reconfigureWithRetry(() => ensemble.members[0], { leaving: String(member.sid) }, log);
  await member.server?.stop();
}

await addMember(allMembers[0]);
const thirdPartyClient = new ThirdPartyClient(allMembers.slice(0, 1), 10_000);
for (const size of [3, 5, 3, 1]) {
  const name = `scales from ${ensemble.members.length} to ${size} servers under load`;
  await check(name, async () => {
    const startMs = performance.now();
    await thirdPartyClient.assertSurvives(() =>
      ensemble.runWhileWriting(async () => {
        for (const member of allMembers.slice(ensemble.members.length, size)) await addMember(member);
        for (const member of ensemble.members.slice(size).toReversed()) await removeMember(member);
      }),
    );
    await waitForSameConfig(ensemble.members, formatServerLines(ensemble.members));
    process.stdout.write(`${name}: ${Math.round(performance.now() - startMs)} ms\n`);
  });
}
for (const { server } of allMembers) await server?.kill();
finishAndExit(dir);
