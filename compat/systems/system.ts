/* What check.ts needs from a system that stores its state in ZooKeeper. */
import assert from "node:assert/strict";
import { waitFor } from "../../test/harness/poll.ts";
import type { SpawnedServer } from "../../test/harness/spawnedServer.ts";

export interface SystemOptions {
  /** An existing directory for the system's configuration, data and logs. */
  readonly dir: string;
  readonly connectString: string;
}

/** One server process of a system. Its port and data persist across restarts. */
export interface SystemNode {
  /** The ephemeral znode with which the node registers. */
  readonly registrationPath: string;
  /** The process of the latest start. */
  process: SpawnedServer | null;
}

export interface System {
  /** The system's name for the node that it elects through ZooKeeper. */
  readonly coordinatorTitle: string;
  /** The ephemeral znode that the elected node holds. */
  readonly coordinatorPath: string;
  readonly nodes: readonly SystemNode[];
  /** Starts the process of a node, and waits until the node accepts connections. */
  startNode(node: SystemNode): Promise<SpawnedServer>;
  /** Creates the topic or collection that `write` uses. */
  initialize(): Promise<void>;
  /** Writes one record or document, and resolves if the system acknowledges it. */
  write(id: string): Promise<void>;
  /** Creates and changes metadata. Each call uses new names. */
  changeMetadata(): Promise<void>;
  /** Asserts that exactly these nodes are live, and that they hold the coordinator role and all leaders. */
  verifyCluster(liveNodes: readonly SystemNode[]): Promise<void>;
  /** Asserts that all metadata changes so far are in effect on these nodes. */
  verifyMetadata(liveNodes: readonly SystemNode[]): Promise<void>;
  /** Asserts that the system returns each of these records or documents. */
  verifyData(ids: readonly string[], liveNodes: readonly SystemNode[]): Promise<void>;
  /** Stops any process other than the nodes. */
  close?(): Promise<void>;
}

/** Retries assertions about state that propagates asynchronously. A timeout reports the last failure. */
export async function retryUntilPassing(verify: () => Promise<void>): Promise<void> {
  let lastError: unknown;
  const hasPassed = (): Promise<boolean> =>
    verify().then(
      () => true,
      (error: unknown) => {
        lastError = error;
        return false;
      },
    );
  // On a busy machine, Solr can take minutes to recover all replicas after a restart.
  await waitFor(() => String(lastError), hasPassed, { timeoutMs: 240_000, intervalMs: 1000 });
}

export function assertContainsAll(
  actual: readonly string[],
  expected: readonly string[],
  name: string,
): void {
  const actualIds = new Set(actual);
  const missingIds = expected.filter((id) => !actualIds.has(id));
  assert.ok(missingIds.length === 0, `${name} lacks ${missingIds.length} writes, such as ${missingIds[0]}`);
}
