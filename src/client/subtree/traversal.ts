import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL, Stat } from "../../../protocol/records/client.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import { NoNodeError } from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import type { RequestSender } from "./batchOps.ts";
import { loadInOrder, runConcurrently, type ConcurrencyOptions } from "./concurrency.ts";
import { isQuotaPath } from "./systemPaths.ts";
import { computeNextSequence } from "./znodeSource.ts";

/** How much of a znode to read. `acl` includes the stat, and `data` includes the stat and the ACL. */
export type ReadDepth = "stat" | "acl" | "data";

/** A znode as a client sees it. Containers and TTL nodes are indistinguishable from regular znodes. */
export interface RemoteZnode {
  readonly stat: Stat;
  readonly data: Uint8Array | null;
  readonly acl: ACL[];
  /** The version of `acl`, which may be newer than `stat`. */
  readonly aversion: number;
  /** The sequence number that the next sequential child will get. */
  readonly nextSequence: number;
  /** The child names in arbitrary order, or null if `shouldList` returned false. */
  readonly children: string[] | null;
}

/**
 * Reads a znode with several requests, so the result may reflect concurrent changes.
 *
 * @param shouldList Receives the child count and returns whether to list the children. Not called for leaves.
 */
export async function readZnode(
  send: RequestSender,
  path: string,
  depth: ReadDepth,
  shouldList: (childCount: number) => boolean,
): Promise<RemoteZnode> {
  const request = { path, watch: false };
  const [dataReply, aclReply] = await Promise.all([
    depth === "data" ? send(OpCode.getData, path, request) : null,
    depth === "stat" ? null : send(OpCode.getACL, path, request),
  ]);
  const { stat } = dataReply ?? aclReply ?? (await send(OpCode.exists, path, request));
  const isLeaf = stat.numChildren === 0;
  const childrenReply =
    !isLeaf && shouldList(stat.numChildren) ? await send(OpCode.getChildren2, path, request) : null;
  return {
    stat,
    data: dataReply?.data ?? null,
    acl: aclReply?.acl ?? [],
    aversion: (aclReply?.stat ?? stat).aversion,
    // Prefer the newer stat, so that the next sequence number accounts for children created since the first
    // response.
    nextSequence: computeNextSequence(childrenReply?.stat ?? stat),
    children: isLeaf ? [] : (childrenReply?.children?.map((name) => name ?? "") ?? null),
  };
}

interface VisitOptions extends ConcurrencyOptions {
  /** Depth-first order keeps fewer paths in memory, and visits quotas last. */
  readonly order: "breadth-first" | "depth-first";
  /** Returns true if a child and its descendants should be skipped. */
  readonly isSkipped: (path: string) => boolean;
  /** Called after each visit with the number of visits so far. */
  readonly onProgress: (visitedCount: number) => void;
  /** Returns true to end the traversal early. */
  readonly isDone?: () => boolean;
}

/**
 * Visits subtrees concurrently, parents first. Skips znodes that are deleted concurrently.
 *
 * @param visit Resolves with the names of the children to visit.
 */
export function visitSubtrees(
  roots: readonly string[],
  { order, isSkipped, onProgress, isDone, ...concurrency }: VisitOptions,
  visit: (path: string) => Promise<readonly string[]>,
): Promise<void> {
  const pendingPaths = [...roots];
  let [nextIndex, visitedCount] = [0, 0];
  const getNext = (): string | undefined => {
    if (nextIndex === pendingPaths.length || isDone?.() === true) return undefined;
    return order === "depth-first" ? pendingPaths.pop() : pendingPaths[nextIndex++];
  };
  return runConcurrently(getNext, concurrency, async (path) => {
    for (const name of await visit(path).catch(ignoreError(NoNodeError, []))) {
      const child = getChildPath(path, name);
      if (isSkipped(child)) continue;
      if (order === "depth-first" && isQuotaPath(child)) pendingPaths.unshift(child);
      else pendingPaths.push(child);
    }
    onProgress(++visitedCount);
  });
}

/**
 * Yields the descendants of a path in `ls -R` order: all children first, and then each child's descendants.
 * Unlike `visitSubtrees`, it reads only as fast as the consumer iterates. Skips znodes that are deleted
 * concurrently. Stops when the signal is aborted.
 */
export async function* walkDescendants(
  client: { getChildren(path: string): Promise<{ readonly names: readonly string[] }> },
  root: string,
  signal: AbortSignal,
): AsyncGenerator<string> {
  const listChildren = async (path: string): Promise<string[]> => {
    const { names } = await client.getChildren(path).catch(ignoreError(NoNodeError, { names: [] }));
    return names.map((name) => getChildPath(path, name));
  };
  const stack = [loadInOrder([root], listChildren)];
  for (let level = stack.at(-1); level !== undefined; level = stack.at(-1)) {
    const next = await level.next();
    signal.throwIfAborted();
    if (next.done === true) stack.pop();
    else if (next.value[1].length > 0) {
      yield* next.value[1];
      stack.push(loadInOrder(next.value[1], listChildren));
    }
  }
}
