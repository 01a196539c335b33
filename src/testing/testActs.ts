import { ZabraError } from "../core/zabraError.ts";
import type { ActiveFault, FaultHit, SessionId, SessionInfo } from "./cluster/engineTypes.ts";
import { shown } from "./cluster/faultForm.ts";
import type { EngineSpace, FaultList } from "./cluster/faultList.ts";
import { pathSeenFrom } from "./cluster/rootedPaths.ts";
import type { TestEngine } from "./cluster/testEngine.ts";
import type { TestEvent, Timeline } from "./timeline.ts";
import type { TestTree } from "./znodes/testTree.ts";
import type { TreeEntry, TreeForm } from "./znodes/treeForm.ts";

/** Defines a fault to inject into requests, connections or disks. */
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

/** A handle to an injected fault. */
export interface TestFault {
  readonly id: string;
  /** The requests that the fault has affected so far. */
  readonly hits: readonly FaultHit[];
  lift(): Promise<void>;
}

/** @internal The state that the test operations act on. */
export interface ActParts {
  readonly engine: TestEngine;
  /** Null for the whole server. */
  readonly space: EngineSpace | null;
  readonly faults: FaultList;
  readonly tree: TestTree;
  readonly timeline: Timeline;
}

/**
 * Test operations that are available on both a whole server and a space. In a space, paths are relative to
 * the space's root.
 */
export abstract class TestActs {
  readonly #parts: () => ActParts;

  /**
   * @internal
   * @param parts Returns the state to act on. Throws if the target has been removed.
   */
  constructor(parts: () => ActParts) {
    this.#parts = parts;
  }

  /** Resets the state for the next test. */
  abstract reset(): Promise<void>;

  // ---- sessions and faults -----------------------------------------------------------------------------

  /**
   * Lists all sessions. If an ID is given, the list contains only that session, or is empty if the session
   * has ended.
   */
  async sessions(id: SessionId = "all"): Promise<readonly SessionInfo[]> {
    const { engine, space } = this.#parts();
    const seen = (path: string): string => pathSeenFrom(space?.root ?? "/", path);
    return engine.sessions(id, space).map((each) => ({ ...each, ephemerals: each.ephemerals.map(seen) }));
  }

  /** Expires a session immediately, as if it had timed out. Pass `all` to expire every session. */
  async expire(id: SessionId): Promise<void> {
    const { engine, space } = this.#parts();
    return engine.expire(id, space);
  }

  /** Closes a session's connection without ending the session. Pass `all` to disconnect every session. */
  async disconnect(id: SessionId): Promise<void> {
    const { engine, space } = this.#parts();
    return engine.disconnect(id, space);
  }

  /** Injects a fault. If the fault is invalid, rejects with an Error that explains how to fix it. */
  async fault(order: FaultOrder): Promise<TestFault> {
    return this.#parts().faults.add(order);
  }

  /** Lists the faults that have not been cleared, including exhausted ones. */
  async faults(): Promise<readonly ActiveFault[]> {
    return this.#parts().faults.list();
  }

  /** Clears the fault with the given ID, or all faults if no ID is given. */
  async liftFault(id?: string): Promise<void> {
    const { faults } = this.#parts();
    return id === undefined ? faults.liftAll() : faults.lift(String(id));
  }

  // ---- znodes ------------------------------------------------------------------------------------------

  /**
   * Reads the data and the ephemeral owner of every znode under a path, excluding /zookeeper. Use
   * `checkpoint` to capture the remaining state.
   */
  async tree(path = "/"): Promise<Record<string, TreeEntry>> {
    return this.#parts().tree.read(path);
  }

  /**
   * Creates znodes with an open ACL, or updates their data if they exist. Also creates any missing parents.
   */
  async load(tree: TreeForm): Promise<void> {
    return this.#parts().tree.load(tree);
  }

  /** Saves the current znodes. Resolves with a checkpoint ID to pass to `rollback`. */
  async checkpoint(): Promise<string> {
    return this.#parts().tree.checkpoint();
  }

  /**
   * Restores the paths, data and ACLs of a checkpoint, using ordinary transactions. Clients stay connected,
   * and their watches fire for the znodes that change. Ephemeral znodes of sessions that have ended are not
   * restored.
   */
  async rollback(id: string): Promise<void> {
    return this.#parts().tree.rollback(String(id));
  }

  // ---- timeline ----------------------------------------------------------------------------------------

  /** Returns the events after event number `since`, in chronological order. */
  async events(since = 0): Promise<TestEvent[]> {
    const number = Number(since);
    if (!Number.isInteger(number) || number < 0)
      throw new ZabraError(`since is ${shown(since)}`, "write the number of an event, or 0 for all");
    return this.#parts().timeline.since(number);
  }
}
