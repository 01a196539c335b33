import type { Tree } from "../core/tree/tree.ts";
import { ZabraError } from "../core/zabraError.ts";
import type { WireEvent } from "./cluster/engineTypes.ts";
import type { EngineSpace, FaultList } from "./cluster/faultList.ts";
import { seenFrom } from "./cluster/rootedPaths.ts";
import type { TestEngine } from "./cluster/testEngine.ts";
import { SpacePorts } from "./spacePorts.ts";
import type { ActParts } from "./testActs.ts";
import { TestSpace } from "./testSpace.ts";
import { Timeline, type TreeChange } from "./timeline.ts";
import type { SuperClient } from "./znodes/superClient.ts";
import { TestTree } from "./znodes/testTree.ts";
import { TreeCounters } from "./znodes/treeCounters.ts";

/** Maximum number of concurrent spaces. Each space opens one port per server. */
const spacesMax = 1000;

/** State shared by all spaces of a test server. */
export interface SharedParts {
  readonly engine: TestEngine;
  readonly client: SuperClient;
  /** The servers' jute.maxbuffer setting. */
  readonly requestBytesMax: number;
  /** URL of the control API. */
  readonly control: string;
}

/**
 * All state of one space. Nothing references it after the space is removed, so it is garbage collected as a
 * unit.
 */
class LiveSpace implements EngineSpace, ActParts {
  readonly root: string;
  readonly engine: TestEngine;
  readonly space = this;
  readonly faults: FaultList;
  readonly tree: TestTree;
  readonly timeline = new Timeline();
  readonly counters = new TreeCounters();
  readonly ports = new SpacePorts(this);
  sessionCount = 0;
  /** The handle returned to tests. Null before the space is ready and after its removal has started. */
  handle: TestSpace | null = null;

  constructor(root: string, { engine, client, requestBytesMax }: SharedParts) {
    this.root = root;
    this.engine = engine;
    this.faults = engine.faultList(root, () => this);
    const hasSession = (id: bigint): boolean => engine.sessions(id, this).length > 0;
    this.tree = new TestTree(client, this.counters, requestBytesMax, root, hasSession);
  }

  hear(event: WireEvent | TreeChange): void {
    this.timeline.add(seenFrom(this.root, event));
  }
}

/** Manages the spaces of a test server, from creation to removal. */
export class SpaceList {
  readonly #shared: SharedParts;
  readonly #byRoot = new Map<string, LiveSpace>();
  #count = 0;
  #isClosed = false;

  constructor(shared: SharedParts) {
    this.#shared = shared;
  }

  get all(): TestSpace[] {
    return [...this.#byRoot.values()].flatMap(({ handle }) => handle ?? []);
  }

  /**
   * Creates a space under the first free root. Roots are reused because the server retains metrics for every
   * child that `/` has ever had.
   */
  async add(): Promise<TestSpace> {
    for (let number = 1; ; number++) {
      if (this.#byRoot.size >= spacesMax)
        throw new ZabraError(`there are ${spacesMax} spaces already`, "remove each one after its tests", {
          code: "CONFLICT",
        });
      const root = `/space-${number}`;
      if (this.#byRoot.has(root)) continue;
      const space = new LiveSpace(root, this.#shared);
      this.#byRoot.set(root, space);
      try {
        const places = await space.ports.open(space.engine.members);
        // A test may already have created a znode with this name.
        if (await space.tree.createRoot()) return (space.handle = this.#handleOf(space, places));
      } finally {
        if (space.handle === null) this.#forget(space);
      }
    }
  }

  #handleOf(space: LiveSpace, places: string): TestSpace {
    const id = String(++this.#count);
    let removed: Promise<void> | null = null;
    return new TestSpace({
      id,
      root: space.root,
      connectString: places + space.root,
      control: `${this.#shared.control}/spaces/${id}`,
      acts: () => {
        if (removed === null) return space;
        throw new ZabraError(`space ${id} is removed`, "make another one", { code: "NOT_FOUND" });
      },
      remove: () => (removed ??= this.#remove(space)),
    });
  }

  async #remove(space: LiveSpace): Promise<void> {
    space.handle = null;
    space.ports.close();
    try {
      await space.faults.liftAll();
      if (this.#isClosed) return;
      await space.engine.vacate(space);
      await space.tree.deleteRoot();
    } catch (error) {
      // Ignore the error if the server has stopped in the meantime, because that removes everything anyway.
      if (!this.#isClosed) throw error;
    } finally {
      this.#forget(space);
    }
  }

  /** Frees the space's root for reuse. */
  #forget(space: LiveSpace): void {
    space.ports.close();
    this.#byRoot.delete(space.root);
  }

  /** Notifies the space that contains the changed znode, if that space is ready. */
  changed(tree: Tree, change: TreeChange): void {
    const { path } = change;
    const end = path.indexOf("/", 1);
    const space = this.#byRoot.get(end === -1 ? path : path.slice(0, end));
    if (space === undefined || space.handle === null) return;
    space.counters.changed(tree, path);
    space.hear(change);
  }

  /** Closes all ports and clears all faults. Called before the servers stop. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const spaces = [...this.#byRoot.values()];
    for (const { ports } of spaces) ports.close();
    await Promise.all(spaces.map(({ faults }) => faults.liftAll()));
  }
}
