import { toHexString } from "../../../protocol/zxidAndHex.ts";
import { NoAuthError, NodeExistsError, NoNodeError } from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import type { CreateOptions, ZooKeeper } from "../zooKeeper.ts";
import { retryIdempotent, withRetries } from "./retry.ts";

/** Number of markers generated in this process. Combined with the session ID, it makes each marker unique. */
let markerCount = 0;

/** Returns a unique marker for use in a znode name. */
export function createMarker(zk: ZooKeeper): string {
  return `${toHexString(zk.session.id)}-${++markerCount}`;
}

/**
 * Deletes a znode if it exists. The delete is retried, so use this only for paths that no other client can
 * recreate.
 */
export function deleteIfExists(zk: ZooKeeper, path: string): Promise<void> {
  return retryIdempotent(zk, () => zk.delete(path)).catch(ignoreError(NoNodeError, undefined));
}

/**
 * Creates a parent znode and its ancestors if they do not exist. With mode `container`, the servers delete
 * the znode once it is empty.
 */
export async function ensureParent(
  zk: ZooKeeper,
  path: string,
  mode: "container" | "persistent",
  { acl, parents = true, signal }: CreateOptions,
): Promise<void> {
  try {
    await retryIdempotent(zk, () => zk.create(path, "", { mode, acl, parents, signal }), signal);
  } catch (error) {
    // NoNode means that an ancestor container was just deleted. The caller retries.
    if (error instanceof NodeExistsError || error instanceof NoNodeError) return;
    // Ignore NoAuth if the znode exists, because the server checks the parent's ACL before it checks for
    // NodeExists.
    if (!(error instanceof NoAuthError) || (await withRetries(zk).exists(path, { signal })) === null)
      throw error;
  }
}

/** Resolves with the names of the children, or with an empty list if the parent does not exist. */
export function listChildren(
  zk: ZooKeeper,
  parentPath: string,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  return withRetries(zk).children(parentPath, { signal }).catch(ignoreError<string[]>(NoNodeError, []));
}
