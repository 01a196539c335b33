import { ZabraError } from "../core/zabraError.ts";
import type { ActiveFault, FaultHit, SessionId, SessionInfo } from "./engine/engineTypes.ts";
import { shown } from "./engine/faultForm.ts";
import type { EngineSpace, FaultList } from "./engine/faultList.ts";
import { pathSeenFrom } from "./engine/rootedPaths.ts";
import type { TestEngine } from "./engine/testEngine.ts";
import type { TestEvent, Timeline } from "./timeline.ts";
import type { TestTree } from "./znodes/testTree.ts";
import type { TreeEntry, TreeForm } from "./znodes/treeForm.ts";

/** A fault of requests, connections or disks. */
export interface FaultOrder {
  readonly do: string;
  readonly on?: {
    readonly op?: string;
    readonly path?: string;
    readonly session?: SessionId;
    readonly server?: number;
  };
  readonly ms?: number;
  readonly code?: string | number;
  readonly times?: number;
  readonly share?: number;
}

/** A fault that was added. */
export interface TestFault {
  readonly id: string;
  /** The requests that it has struck so far. */
  readonly hits: readonly FaultHit[];
  lift(): Promise<void>;
}

/** @internal What the acts work on. */
export interface ActParts {
  readonly engine: TestEngine;
  /** Null for the whole server. */
  readonly space: EngineSpace | null;
  readonly faults: FaultList;
  readonly tree: TestTree;
  readonly timeline: Timeline;
}

/** What a test can do to a whole server and to a space alike. In a space, paths begin at its root. */
export abstract class TestActs {
  readonly #parts: () => ActParts;

  /**
   * @internal
   * @param parts Throws once there is nothing to act on.
   */
  constructor(parts: () => ActParts) {
    this.#parts = parts;
  }

  /** Makes room for the next test. */
  abstract reset(): Promise<void>;

  // ---- sessions and faults -----------------------------------------------------------------------------

  /** Describes all sessions. With an id, the list has that session alone, or nothing once it has ended. */
  async sessions(id: SessionId = "all"): Promise<readonly SessionInfo[]> {
    const { engine, space } = this.#parts();
    const seen = (path: string): string => pathSeenFrom(space?.root ?? "/", path);
    return engine.sessions(id, space).map((each) => ({ ...each, ephemerals: each.ephemerals.map(seen) }));
  }

  /** Ends a session now, as after its timeout. `all` ends each. */
  async expire(id: SessionId): Promise<void> {
    const { engine, space } = this.#parts();
    return engine.expire(id, space);
  }

  /** Cuts the connection of a session, which lives on. `all` cuts each. */
  async disconnect(id: SessionId): Promise<void> {
    const { engine, space } = this.#parts();
    return engine.disconnect(id, space);
  }

  /** Adds a fault. Rejects with an Error that says what to write instead. */
  async fault(order: FaultOrder): Promise<TestFault> {
    return this.#parts().faults.add(order);
  }

  /** The faults that were not lifted, used-up ones too. */
  async faults(): Promise<readonly ActiveFault[]> {
    return this.#parts().faults.list();
  }

  /** Lifts one fault, or all. */
  async liftFault(id?: string): Promise<void> {
    const { faults } = this.#parts();
    return id === undefined ? faults.liftAll() : faults.lift(String(id));
  }

  // ---- znodes ------------------------------------------------------------------------------------------

  /** Reads data and owners of all znodes below a path, but for /zookeeper. `checkpoint` keeps the rest. */
  async tree(path = "/"): Promise<Record<string, TreeEntry>> {
    return this.#parts().tree.read(path);
  }

  /** Creates znodes with an open ACL, or sets them, and creates the parents that are missing. */
  async load(tree: TreeForm): Promise<void> {
    return this.#parts().tree.load(tree);
  }

  /** Keeps the present znodes. Resolves with the id that `rollback` takes. */
  async checkpoint(): Promise<string> {
    return this.#parts().tree.checkpoint();
  }

  /**
   * Brings names, data and ACLs back by ordinary transactions. Clients stay connected, and hear of what
   * differed. Ephemeral znodes of ended sessions stay away.
   */
  async rollback(id: string): Promise<void> {
    return this.#parts().tree.rollback(String(id));
  }

  // ---- timeline ----------------------------------------------------------------------------------------

  /** Returns what has happened, in its order, from the event after number `since`. */
  async events(since = 0): Promise<TestEvent[]> {
    const number = Number(since);
    if (!Number.isInteger(number) || number < 0)
      throw new ZabraError(`since is ${shown(since)}`, "write the number of an event, or 0 for all");
    return this.#parts().timeline.since(number);
  }
}
