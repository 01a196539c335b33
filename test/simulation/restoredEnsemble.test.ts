import { expect } from "chai";
import { OpCode } from "../../protocol/opcodes.ts";
import { loadRestoredState, restoredZxid } from "../../src/core/server/upkeep/restoredState.ts";
import { DataTree } from "../../src/core/tree/dataTree.ts";
import { gzipInflater } from "../../src/server/disk/gzip.ts";
import { createBody } from "../support/rawClient.ts";
import { dumpTree } from "../support/treeDump.ts";
import { QuietEnsemble } from "./ensemble/quietEnsemble.ts";
import type { SimulatedProcess } from "./ensemble/simulatedProcess.ts";

const folder = "/data/version-2";
const juteLengthMax = 1 << 20;

/** Test fixture that takes an ensemble through two states and keeps a snapshot of the first. */
class RestoreScene {
  readonly ensemble: QuietEnsemble;
  snapshot: Uint8Array = new Uint8Array(0);
  /** Whether the restore reported success. Null while it is in progress. */
  outcome: boolean | null = null;

  constructor(seed: number) {
    this.ensemble = new QuietEnsemble(seed);
  }

  get leader(): SimulatedProcess {
    const { leader } = this.ensemble;
    if (leader === null) throw new Error("nobody leads");
    return leader;
  }

  create(path: string): void {
    const { leader } = this;
    leader.input(() => leader.core?.leaderWrites?.propose(OpCode.create, 0n, createBody(path), null));
  }

  async begin(): Promise<void> {
    while (this.ensemble.leader === null) await this.ensemble.pass(10);
    await this.ensemble.pass(1000);
    this.create("/both");
    this.create("/old");
    await this.ensemble.pass(100);
    this.snapshot = await this.#copy();
    this.create("/new");
    await this.ensemble.pass(100);
  }

  /** Advances virtual time until the promise settles. */
  async #during<T>(work: Promise<T>): Promise<T> {
    let isOver = false;
    void work.finally(() => (isOver = true)).catch(() => undefined);
    while (!isOver) await this.ensemble.pass(1);
    return work;
  }

  async #copy(): Promise<Uint8Array> {
    const { core, storage, disk } = this.leader;
    if (core === null || storage === null) throw new Error("the leader has no data");
    const { name, bytes } = await this.#during(storage.takeNextSnapshot(() => core.snapshotSource()));
    const file = await disk.open(`${folder}/${name}`, "r");
    const content = new Uint8Array(bytes);
    await this.#during(file.read(content, bytes, 0));
    return content;
  }

  /** Starts restoring the snapshot on the leader. */
  async restore(): Promise<void> {
    const { leader } = this;
    const { core, storage } = leader;
    if (core === null || storage === null) throw new Error("the leader has no data");
    const rules = { digestEnabled: true, extendedTypesEnabled: false, emulate353TTLNodes: false };
    let piece: Uint8Array | null = this.snapshot;
    const state = await loadRestoredState(
      async () => {
        const next = piece;
        piece = null;
        return next;
      },
      {
        tree: new DataTree(rules),
        digestEnabled: true,
        juteLengthMax,
        bytes: 0,
        inflater: gzipInflater,
        nextSlice: () => Promise.resolve(),
        zxid: () => restoredZxid(core.lastProcessedZxid, false),
        report: ({ message }) => expect.fail(message),
      },
    );
    const prepared = await this.#during(
      storage.prepareState(state.tree.snapshot(state.zxid, state.timeouts)),
    );
    leader.input(() => {
      const isBegun = leader.peer?.restore(state, prepared, (isRestored) => (this.outcome = isRestored));
      expect(isBegun).to.equal(true);
    });
  }

  isRestoredOn({ data }: SimulatedProcess): boolean {
    return data !== null && !("/new" in dumpTree(data.tree));
  }

  /**
   * Checks that all members converge on the same state and serve it. Returns whether that is the restored
   * state.
   */
  async settle(): Promise<boolean> {
    await this.ensemble.pass(20_000);
    this.create("/after");
    await this.ensemble.pass(1000);
    const dumps = [...this.ensemble.processes.values()].map(({ data }) => {
      // Each server writes the config znode locally, so exclude it.
      const { "/zookeeper/config": _, ...dump } = dumpTree(data?.tree ?? new DataTree(noRules));
      return dump;
    });
    expect(dumps[1]).to.deep.equal(dumps[0]);
    expect(dumps[2]).to.deep.equal(dumps[0]);
    expect(dumps[0]).to.include.keys("/both", "/old", "/after");
    return !("/new" in dumps[0]);
  }
}

const noRules = { digestEnabled: true, extendedTypesEnabled: false, emulate353TTLNodes: false };

describe("a restore in an ensemble", function () {
  this.timeout(60_000);

  it("replicates from the leader to all members, including a partitioned one", async () => {
    const scene = new RestoreScene(1);
    await scene.begin();
    const { leader, ensemble } = scene;
    const zxid = leader.core?.lastProcessedZxid ?? 0n;
    const away = leader.sid === 1n ? 2n : 1n;
    ensemble.isolate(away);
    await scene.restore();
    await ensemble.pass(10_000);
    expect(scene.outcome).to.equal(true);
    expect(ensemble.leader?.sid).to.equal(leader.sid);
    expect((ensemble.leader?.core?.lastProcessedZxid ?? 0n) > zxid).to.equal(true);
    ensemble.network.healAll();
    expect(await scene.settle()).to.equal(true);
    // The state survives a restart of all servers.
    for (const sid of [1n, 2n, 3n]) ensemble.restart(sid);
    expect(await scene.settle()).to.equal(true);
  });

  it("completes only when every reachable member, even a slow one, serves the restored state", async () => {
    const scene = new RestoreScene(3);
    await scene.begin();
    const { leader, ensemble } = scene;
    const slow = ensemble.processes.get(leader.sid === 1n ? 2n : 1n);
    if (slow === undefined) throw new Error("there is no such server");
    slow.disk.onOperation = () => ensemble.time.sleep(400);
    await scene.restore();
    while (leader.core === null || leader.core.role.kind !== "leader" || !scene.isRestoredOn(leader))
      await ensemble.pass(5);
    expect([scene.outcome, scene.isRestoredOn(slow)]).to.deep.equal([null, false]);
    while (scene.outcome === null) await ensemble.pass(1);
    expect(scene.outcome).to.equal(true);
    for (const process of ensemble.processes.values())
      expect([process.core !== null, scene.isRestoredOn(process)]).to.deep.equal([true, true]);
  });

  it("keeps the same leader even if the leader's disk is slow", async () => {
    const scene = new RestoreScene(2);
    await scene.begin();
    const { leader, ensemble } = scene;
    leader.disk.onOperation = () => ensemble.time.sleep(150);
    await scene.restore();
    expect(await scene.settle()).to.equal(true);
    expect(scene.outcome).to.equal(true);
    expect(scene.leader.sid).to.equal(leader.sid);
  });

  it("applies to all members or none, regardless of when the leader crashes", async () => {
    const found = new Set<string>();
    for (let ms = 0; ms < 400; ms += 40) {
      const scene = new RestoreScene(ms + 1);
      await scene.begin();
      const { leader, ensemble } = scene;
      await scene.restore();
      await ensemble.pass(ms);
      ensemble.restart(leader.sid);
      const isRestored = await scene.settle();
      if (scene.outcome === true) expect(isRestored).to.equal(true);
      found.add(`${isRestored}`);
    }
    expect([...found].sort()).to.deep.equal(["false", "true"]);
  });
});
