import { ZabraError } from "../util/zabraError.ts";
import { toClientPath } from "./cluster/chroot.ts";
import type { ClusterSpace, FaultRegistry } from "./cluster/faults.ts";
import { formatValue } from "./cluster/formatValue.ts";
import type { TestCluster } from "./cluster/testCluster.ts";
import type { ActiveFault, FaultHit, SessionId, SessionInfo } from "./cluster/types.ts";
import type { TestEvent, Timeline } from "./events.ts";
import type { TestTree } from "./znodes/testTree.ts";
import type { TreeEntry, TreeSpec } from "./znodes/treeFormat.ts";

/** Defines a fault to inject into requests, connections or disks. */
export interface FaultSpec {
  /**
   * The kind of fault: `lose-reply`, `drop-request`, `reset`, `silence`, `delay`, `error`, `delay-event`,
   * `slow-disk` or `full-disk`.
   */
  readonly do: string;
  /** Filters that must all match for the fault to trigger. */
  readonly on?: {
    /** An operation, such as `create`. Pings, connects and closes match only if they are named here. */
    readonly op?: string;
    /** A path pattern. `*` matches within one segment, and `**` matches all descendants. */
    readonly path?: string;
    /** The session to affect. */
    readonly session?: SessionId;
    /** ID of the server to affect. */
    readonly server?: number;
  };
  /** The delay. Required for `delay`, `delay-event` and `slow-disk`. */
  readonly ms?: number;
  /** The error, by name (such as `NoAuth`) or number. Required for `error`. */
  readonly code?: string | number;
  /** How many times the fault triggers, 1 by default. With 0, it triggers until it is cleared. */
  readonly times?: number;
  /** Probability that a matching request triggers the fault: above 0 and at most 1, which is the default. */
  readonly share?: number;
}

/** A handle to an injected fault. */
export interface TestFault {
  readonly id: string;
  /** The requests that the fault has affected so far. */
  readonly hits: readonly FaultHit[];
  /** Clears the fault. */
  lift(): Promise<void>;
}

/** @internal The state that the test operations act on. */
export interface TestContext {
  readonly cluster: TestCluster;
  /** Null if the operations apply to the whole server rather than to one space. */
  readonly space: ClusterSpace | null;
  readonly faults: FaultRegistry;
  readonly tree: TestTree;
  readonly timeline: Timeline;
}

/**
 * Test operations that are available on both a `TestServer` and a `TestSpace`. In a space, paths are relative
 * to the space's root.
 */
export abstract class TestOperations {
  readonly #getContext: () => TestContext;

  /**
   * @internal
   * @param getContext Returns the state to act on. Throws if the target has been removed.
   */
  constructor(getContext: () => TestContext) {
    this.#getContext = getContext;
  }

  /** Resets the state for the next test. */
  abstract reset(): Promise<void>;

  // ---- sessions and faults -----------------------------------------------------------------------------

  /**
   * Lists all sessions. If an ID is given, the list contains only that session, or is empty if the session
   * has ended.
   */
  async sessions(id: SessionId = "all"): Promise<readonly SessionInfo[]> {
    const { cluster, space } = this.#getContext();
    const toRelativePath = (path: string): string => toClientPath(space?.root ?? "/", path);
    return cluster
      .listSessions(id, space)
      .map((session) => ({ ...session, ephemerals: session.ephemerals.map(toRelativePath) }));
  }

  /** Expires a session immediately, as if it had timed out. Pass `all` to expire every session. */
  async expire(id: SessionId): Promise<void> {
    const { cluster, space } = this.#getContext();
    return cluster.expire(id, space);
  }

  /** Closes a session's connection without ending the session. Pass `all` to disconnect every session. */
  async disconnect(id: SessionId): Promise<void> {
    const { cluster, space } = this.#getContext();
    return cluster.disconnect(id, space);
  }

  /** Injects a fault. If the fault is invalid, rejects with an Error that explains how to fix it. */
  async fault(definition: FaultSpec): Promise<TestFault> {
    return this.#getContext().faults.add(definition);
  }

  /** Lists the faults that have not been cleared, including those that have reached their `times` limit. */
  async faults(): Promise<readonly ActiveFault[]> {
    return this.#getContext().faults.list();
  }

  /** Clears the fault with the given ID, or all faults if no ID is given. */
  async liftFault(id?: string): Promise<void> {
    const { faults } = this.#getContext();
    return id === undefined ? faults.clearAll() : faults.clear(String(id));
  }

  // ---- znodes ------------------------------------------------------------------------------------------

  /**
   * Reads the data and the ephemeral owner of every descendant of a path, excluding /zookeeper. Use
   * `checkpoint` to also capture ACLs and other metadata.
   */
  async tree(path = "/"): Promise<Record<string, TreeEntry>> {
    return this.#getContext().tree.read(path);
  }

  /**
   * Creates znodes with an open ACL, or updates their data if they exist. Also creates any missing parents.
   */
  async load(tree: TreeSpec): Promise<void> {
    return this.#getContext().tree.load(tree);
  }

  /** Saves the current znodes. Resolves with a checkpoint ID to pass to `rollback`. */
  async checkpoint(): Promise<string> {
    return this.#getContext().tree.checkpoint();
  }

  /**
   * Restores the paths, data and ACLs of a checkpoint, using ordinary transactions. Clients stay connected,
   * and their watches fire for the znodes that change. Ephemeral znodes of sessions that have ended are not
   * restored.
   */
  async rollback(id: string): Promise<void> {
    return this.#getContext().tree.rollback(String(id));
  }

  // ---- timeline ----------------------------------------------------------------------------------------

  /** Returns the events after event number `since`, in chronological order. */
  async events(since = 0): Promise<TestEvent[]> {
    const eventNumber = Number(since);
    if (!Number.isInteger(eventNumber) || eventNumber < 0)
      throw new ZabraError(
        `invalid event number: ${formatValue(since)}`,
        "pass an event number, or 0 for all events",
      );
    return this.#getContext().timeline.getEventsSince(eventNumber);
  }
}
