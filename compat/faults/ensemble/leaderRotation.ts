/**
 * Tests ensembles with various mixes of Zabra and ZooKeeper servers, making each voter the leader in turn.
 * Under load, a follower is killed and restarted, and any observers must stay in sync. Afterward, all members
 * must have the same tree with every acknowledged write, and no member may have reported a digest mismatch.
 * Prints a table of results.
 *
 *   npm run compat:leaders -- [--only zabra,apache,apache] [--verbose]
 *
 * --only takes a list of voters, optionally followed by a slash and a list of observers. The suffix `by
 * groups` selects a hierarchical quorum of five servers that requires two of three groups, so servers 2 and 5
 * form a quorum but 1, 3 and 4 do not.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { printTotals, recordResult, totals } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";

const { values } = parseArgs({
  options: { only: { type: "string" }, verbose: { type: "boolean", default: false } },
});
const compositions = [
  "zabra,zabra,zabra",
  "zabra,zabra,apache",
  "zabra,apache,apache",
  "zabra,apache-3.8.4,apache-3.8.4",
  "zabra,apache,zabra/zabra,apache",
  "zabra,apache,apache/apache,zabra",
  "zabra,apache,zabra,apache,zabra",
  "apache,zabra,apache,zabra,apache",
  "zabra,apache,zabra,zabra,apache by groups",
].filter((composition) => values.only === undefined || composition === values.only);
const groupSettings = {
  "group.1": "1:3:4",
  "group.2": "2",
  "group.3": "5",
  "weight.1": "2",
  "weight.3": "2",
};
const log = (message: string): void => void (values.verbose && process.stdout.write(`${message}\n`));

async function createEnsemble(spec: string): Promise<Ensemble> {
  const [members, quorumType] = spec.split(" by ");
  const [voterKinds, observerKinds = []] = members.split("/").map((kinds) => kinds.split(","));
  const ensemble = await Ensemble.create(voterKinds, {
    settings: quorumType === "groups" ? groupSettings : {},
  });
  for (const [i, kind] of observerKinds.entries()) {
    const observer = await ensemble.createMember(11 + i, kind);
    observer.role = observer.settings["peerType"] = "observer";
    ensemble.members.push(observer);
  }
  return ensemble;
}

/**
 * Forces `target` to become leader. Writes while some voters are down, then restarts only `target` and those
 * lagging voters, so that `target` has the highest zxid in the quorum.
 */
async function forceLeader(ensemble: Ensemble, load: VerifiedLoad, target: Member): Promise<void> {
  const { voters } = ensemble;
  const laggingVoters = voters.filter((member) => member !== target).slice(0, Math.floor(voters.length / 2));
  await ensemble.kill(laggingVoters);
  load.members = ensemble.getMembersExcept(...laggingVoters);
  await load.runWhileWriting(() => sleep(500));
  await ensemble.kill();
  await ensemble.start([target, ...laggingVoters]);
  await ensemble.start(ensemble.getMembersExcept(target, ...laggingVoters));
  load.members = ensemble.members;
  const mode = await target.getMode();
  if (mode !== "leader")
    throw new Error(`expected server ${target.sid} to be the leader, but its mode is ${mode}`);
}

async function restartFollowerUnderLoad(
  ensemble: Ensemble,
  load: VerifiedLoad,
  leader: Member,
): Promise<void> {
  const [follower] = ensemble.getMembersExcept(leader);
  await load.runWhileWriting(async () => {
    await follower.kill();
    await sleep(500);
    await follower.start();
  });
  if ((await leader.getMode()) !== "leader") throw new Error("the leader changed unexpectedly");
}

for (const spec of compositions) {
  const ensemble = await createEnsemble(spec);
  const load = new VerifiedLoad(ensemble.members, createSeededRandom(ensemble.voters.length), log);
  try {
    await ensemble.start();
    for (const leader of ensemble.voters) {
      let result = "ok";
      try {
        await forceLeader(ensemble, load, leader);
        await restartFollowerUnderLoad(ensemble, load, leader);
      } catch (error) {
        result = `FAIL ${error instanceof Error ? error.message : String(error)}`;
      }
      recordResult(result === "ok");
      process.stdout.write(`| ${spec} | ${leader.sid}, ${leader.kind} | ${result} |\n`);
      if (result !== "ok") break;
    }
  } finally {
    await ensemble.kill();
    if (totals.failed === 0) await ensemble.destroy();
    else process.stdout.write(`data directory retained: ${ensemble.dir}\n`);
  }
}
process.exit(printTotals());
