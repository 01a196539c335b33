// Operators' accidents leave the fault model, in which a quorum keeps its data, so the other oracles cannot
// judge them. Each seed therefore stages one in a separate ensemble. The member that the accident has spared
// must then serve every acknowledged znode, stay out, or have a copy of its data.
import { OpCode } from "../../../protocol/opcodes.ts";
import { CreateRequest } from "../../../protocol/records/client.ts";
import { historyFileName, parseLogName } from "../../../src/core/storage/fileNames.ts";
import { noNode } from "../../../src/core/tree/nodeRef.ts";
import { identifyStandaloneData } from "../../../src/core/zab/historyIdentity.ts";
import { openAcl } from "../../harness/coreClient.ts";
import { SeededRandom } from "../random.ts";
import { SimulatedDisk } from "../simulatedDisk.ts";
import { IdleEnsemble, tickTimeMs } from "./idleEnsemble.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";
import { check } from "./trials/trial.ts";

const dataDir = "/data/version-2";
const accidents = [
  "empty majority",
  "empty majority without identities",
  "deleted logs",
  "old copies",
  "other ensemble",
  "member run standalone",
] as const;
/** The accidents after which the spared member may join the others, if it keeps a copy. */
const undetectableAccidents: readonly string[] = ["empty majority without identities", "old copies"];
const sids = [1n, 2n, 3n];

export class AccidentExercise {
  readonly accident: (typeof accidents)[number];
  readonly #random: SeededRandom;
  readonly #ensemble: IdleEnsemble;
  /** The disks of the servers that are stopped. */
  readonly #disks = new Map<bigint, SimulatedDisk>();
  #znodeCount = 0;

  constructor(seed: number) {
    this.#random = new SeededRandom(Math.imul(seed, 0x85ebca6b));
    this.accident = accidents[seed % accidents.length];
    this.#ensemble = new IdleEnsemble(this.#random.nextInt(2 ** 32), {}, dataDir);
  }

  /** Rejects if a rule is violated. */
  async run(): Promise<void> {
    const sparedSid = sids[this.#random.nextInt(sids.length)];
    const otherSids = sids.filter((sid) => sid !== sparedSid);
    const paths = await this.#write(this.#ensemble, 1);
    const oldDisks = otherSids.map((sid) => this.#getProcess(sid).disk.crash(this.#random, true));
    // The old copies then use the epoch of the later writes for a second time.
    if (this.accident === "old copies" && this.#random.chance(0.5)) await this.#replaceLeader();
    paths.push(...(await this.#write(this.#ensemble, 1 + this.#random.nextInt(3))));
    if (this.#random.chance(0.5)) await this.#deleteStateFiles(this.#getProcess(sparedSid));
    const isGraceful = this.#random.chance(0.5);
    // A member that crashes knows of the commits up to a second earlier.
    if (!isGraceful) await this.#ensemble.advance(1100);
    await this.#stop(sparedSid, isGraceful);
    for (const sid of otherSids) await this.#stop(sid, false);
    await this.#stage(sparedSid, otherSids, oldDisks);

    for (const sid of otherSids) this.#start(sid);
    await this.#ensemble.advance(6 * tickTimeMs);
    if (this.accident === "deleted logs") check(this.#ensemble.leader === null, "members lead without logs");
    else if (this.#random.chance(0.5)) await this.#write(this.#ensemble, this.#random.nextInt(12));
    if (this.accident === "old copies" && this.#random.chance(0.5)) {
      await this.#replaceLeader();
      await this.#write(this.#ensemble, this.#random.nextInt(3));
    }
    this.#start(sparedSid);
    for (let i = this.#random.nextInt(3); i > 0; i--) {
      await this.#ensemble.advance(this.#random.nextInt(this.#random.chance(0.5) ? 60 : 1000));
      this.#ensemble.restart(this.#random.chance(0.5) ? sparedSid : otherSids[0]);
    }
    await this.#ensemble.advance(30 * tickTimeMs);
    if (this.accident === "deleted logs") await this.#override(otherSids[0]);
    const { disk, core } = this.#getProcess(sparedSid);
    if (this.#serves(sparedSid, paths)) return;
    check(this.accident !== "deleted logs", "the member with the logs has not restored the data");
    if (core !== null) {
      check(undetectableAccidents.includes(this.accident), "a member has joined another history");
      return check(hasCopy(disk, paths), "a member has discarded committed writes without a copy");
    }
    await this.#emptyOthers(otherSids);
    check(
      sids.every((sid) => this.#serves(sid, paths)),
      "the empty members have not adopted the history of the member that stayed out",
    );
  }

  async #stage(sparedSid: bigint, otherSids: readonly bigint[], oldDisks: SimulatedDisk[]): Promise<void> {
    const sparedDisk = this.#disks.get(sparedSid) ?? new SimulatedDisk();
    if (this.accident === "empty majority without identities" || this.accident === "member run standalone")
      sparedDisk.eraseFile(`${dataDir}/${historyFileName}`);
    if (this.accident === "member run standalone") {
      const { data } = this.#getProcess(sparedSid);
      check(data !== null, "the member has no data");
      await identifyStandaloneData(sparedDisk, dataDir, data, () => this.#random.next());
    }
    const otherEnsemble = this.accident === "other ensemble" ? await this.#runOtherEnsemble() : null;
    for (const [i, sid] of otherSids.entries()) {
      const disk = this.#disks.get(sid) ?? new SimulatedDisk();
      const otherDisk = otherEnsemble?.processes.get(sid)?.disk.crash(this.#random, true);
      if (this.accident === "old copies") this.#disks.set(sid, oldDisks[i]);
      else if (this.accident !== "deleted logs") this.#disks.set(sid, otherDisk ?? new SimulatedDisk());
      else
        for (const name of Array.from(disk.listNames(dataDir)))
          if (parseLogName(name) !== null) disk.eraseFile(`${dataDir}/${name}`);
    }
  }

  async #replaceLeader(): Promise<void> {
    const leaderSid = sids.find((sid) => this.#getProcess(sid) === this.#ensemble.leader);
    check(leaderSid !== undefined, "a quorum has elected no leader");
    await this.#stop(leaderSid, true);
    this.#start(leaderSid);
  }

  async #runOtherEnsemble(): Promise<IdleEnsemble> {
    const ensemble = new IdleEnsemble(this.#random.nextInt(2 ** 32), {}, dataDir);
    await this.#write(ensemble, 1 + this.#random.nextInt(8));
    return ensemble;
  }

  /** Deletes the small files of a running member, which writes them again. */
  async #deleteStateFiles(process: SimulatedProcess): Promise<void> {
    for (const name of [historyFileName, "sessionSecret", "acceptedEpoch", "currentEpoch"])
      process.disk.eraseFile(`${dataDir}/${name}`);
    check(process.peer?.hasHistoryFile === true, "a serving member has no identity");
    check(process.peer.hasSecretFile, "a serving member has no session secret");
    process.handleInput(() => process.peer?.rewriteStateFiles());
    this.#ensemble.time.schedule(0, () => undefined);
    await this.#ensemble.advance(tickTimeMs);
  }

  async #override(sid: bigint): Promise<void> {
    await this.#stop(sid, false);
    this.#disks.get(sid)?.putFile("/data/initialize", new Uint8Array(0));
    this.#start(sid);
    await this.#ensemble.advance(30 * tickTimeMs);
  }

  /** Takes the step that the member's message names. */
  async #emptyOthers(otherSids: readonly bigint[]): Promise<void> {
    for (const sid of otherSids) await this.#stop(sid, false);
    for (const sid of otherSids) this.#disks.delete(sid);
    for (const sid of otherSids) this.#start(sid);
    await this.#ensemble.advance(30 * tickTimeMs);
  }

  /** Creates znodes, and returns their paths once every running member has them. */
  async #write(ensemble: IdleEnsemble, count: number): Promise<string[]> {
    // Pending promise callbacks, such as those of the first start, run only after an event.
    ensemble.time.schedule(0, () => undefined);
    await ensemble.advance(6 * tickTimeMs);
    const { leader } = ensemble;
    check(leader !== null, "a quorum has elected no leader");
    const paths = Array.from({ length: count }, () => `/znode-${this.#znodeCount++}-end`);
    for (const path of paths) {
      const body = CreateRequest.encode({ path, data: null, acl: openAcl, flags: 0 });
      leader.handleInput(() => leader.core?.leaderWrites?.propose(OpCode.create, 0n, body, null));
    }
    await ensemble.advance(tickTimeMs);
    check(
      paths.every((path) => leader.core?.tree.find(path) !== noNode),
      "a write has not been committed",
    );
    return paths;
  }

  #serves(sid: bigint, paths: readonly string[]): boolean {
    const { core } = this.#getProcess(sid);
    return core !== null && paths.every((path) => core.tree.find(path) !== noNode);
  }

  async #stop(sid: bigint, isGraceful: boolean): Promise<void> {
    const process = this.#getProcess(sid);
    if (isGraceful) await Promise.all([process.stop(), this.#ensemble.advance(2000)]);
    process.kill(false);
    process.disk.onOperation = null;
    this.#disks.set(sid, process.disk.crash(this.#random, true));
  }

  #start(sid: bigint): void {
    this.#ensemble.start(sid, this.#disks.get(sid) ?? new SimulatedDisk());
    this.#ensemble.time.schedule(0, () => undefined);
  }

  #getProcess(sid: bigint): SimulatedProcess {
    const process = this.#ensemble.processes.get(sid);
    check(process !== undefined, `unknown server ${sid}`);
    return process;
  }
}

function hasCopy(disk: SimulatedDisk, paths: readonly string[]): boolean {
  return disk.directoryPaths.some((dir) => {
    const bytes = Buffer.concat([...disk.getSyncedFiles(dir).values()]);
    return dir.includes("/before-sync-") && paths.every((path) => bytes.includes(path));
  });
}
