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
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { printTotals, recordResult, totals } from "../../../test/harness/results.ts";
import { createSeededRandom } from "../data-directories/roundSettings.ts";
import { EnsembleMember, LoadedEnsemble, sleep } from "./members.ts";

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

/** An ensemble with one particular mix of Zabra and ZooKeeper servers, in its own temporary directory. */
class MixedEnsemble {
  readonly dir = mkdtempSync(join(tmpdir(), "zabra-leaders-"));
  readonly voters: readonly EnsembleMember[];
  readonly observers: readonly EnsembleMember[];
  readonly #ensemble: LoadedEnsemble;
  readonly #hasGroups: boolean;

  constructor(spec: string) {
    const [members, quorumType] = spec.split(" by ");
    this.#hasGroups = quorumType === "groups";
    const [voters, observers = ""] = members.split("/").map((kinds) => kinds.split(","));
    this.voters = voters.map((kind, i) => new EnsembleMember(this.dir, i + 1, kind));
    this.observers =
      observers === "" ? [] : observers.map((kind, i) => new EnsembleMember(this.dir, 11 + i, kind));
    this.#ensemble = new LoadedEnsemble(this.#allMembers, createSeededRandom(voters.length), log);
  }

  get #allMembers(): readonly EnsembleMember[] {
    return [...this.voters, ...this.observers];
  }

  async start(): Promise<void> {
    const settings: Record<string, string> = this.#hasGroups ? { ...groupSettings } : {};
    for (const member of this.#allMembers) {
      const role = this.observers.includes(member) ? "observer" : "participant";
      settings[`server.${member.sid}`] = `127.0.0.1:${await findFreePort()}:${await findFreePort()}:${role}`;
    }
    for (const member of this.#allMembers)
      await member.prepare(
        this.observers.includes(member) ? { ...settings, peerType: "observer" } : settings,
      );
    await this.#launch(this.#allMembers);
  }

  async #launch(targets: readonly EnsembleMember[]): Promise<void> {
    for (const member of targets) await member.launch();
    await Promise.all(targets.map((member) => member.waitUntilServing()));
  }

  async #kill(targets: readonly EnsembleMember[]): Promise<void> {
    await Promise.all(
      targets.map(async ({ server }) => {
        await server?.kill();
      }),
    );
  }

  /**
   * Forces `target` to become leader. Writes while some voters are down, then restarts only `target` and
   * those lagging voters, so that `target` has the highest zxid in the quorum.
   */
  async forceLeader(target: EnsembleMember): Promise<void> {
    const otherVoters = this.voters.filter((member) => member !== target);
    const laggingVoters = otherVoters.slice(0, Math.floor(this.voters.length / 2));
    await this.#kill(laggingVoters);
    this.#ensemble.members = this.#allMembers.filter((member) => !laggingVoters.includes(member));
    await this.#ensemble.runWhileWriting(() => sleep(500));
    await this.#kill(this.#allMembers);
    await this.#launch([target, ...laggingVoters]);
    await this.#launch(
      this.#allMembers.filter((member) => member !== target && !laggingVoters.includes(member)),
    );
    this.#ensemble.members = this.#allMembers;
    const mode = await target.getMode();
    if (mode !== "leader")
      throw new Error(`expected server ${target.sid} to be the leader, but its mode is ${mode}`);
  }

  async restartFollowerUnderLoad(leader: EnsembleMember): Promise<void> {
    const follower = this.voters.find((member) => member !== leader) ?? leader;
    await this.#ensemble.runWhileWriting(async () => {
      await follower.server?.kill();
      await sleep(500);
      await follower.launch();
      await follower.waitUntilServing();
    });
    if ((await leader.getMode()) !== "leader") throw new Error("the leader changed unexpectedly");
  }

  async stop(): Promise<void> {
    await this.#kill(this.#allMembers);
    if (totals.failed === 0) rmSync(this.dir, { recursive: true, force: true });
    else process.stdout.write(`data directory retained: ${this.dir}\n`);
  }
}

for (const spec of compositions) {
  const composition = new MixedEnsemble(spec);
  try {
    await composition.start();
    for (const leader of composition.voters) {
      let result = "ok";
      try {
        await composition.forceLeader(leader);
        await composition.restartFollowerUnderLoad(leader);
      } catch (error) {
        result = `FAIL ${error instanceof Error ? error.message : String(error)}`;
      }
      recordResult(result === "ok");
      process.stdout.write(`| ${spec} | ${leader.sid}, ${leader.kind} | ${result} |\n`);
      if (result !== "ok") break;
    }
  } finally {
    await composition.stop();
  }
}
process.exit(printTotals());
