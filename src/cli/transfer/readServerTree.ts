import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { NoNodeError, UnimplementedError, ZooKeeperError } from "../../client/errors.ts";
import { ignoreError } from "../../client/ignoreError.ts";
import type { RequestSender } from "../../client/subtree/batchOps.ts";
import {
  computeSkipCount,
  findQuotaAncestor,
  getQuotaChildNames,
  type CopySource,
} from "../../client/subtree/copy.ts";
import { isServerManaged, quotaRoot } from "../../client/subtree/systemPaths.ts";
import { readZnode, visitSubtrees, type RemoteZnode } from "../../client/subtree/traversal.ts";
import {
  computeNextSequence,
  computeSequenceAfterChild,
  createZnodeSource,
  isRedactedAcl,
  listMissingPaths,
} from "../../client/subtree/znodeSource.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getParentPath } from "../../util/znodePaths.ts";
import { createTree } from "../storedData/snapshotLoader.ts";
import { formatCount, setProgress } from "../terminal/progress.ts";

/** A hint on authenticating as a user who can read and write all znodes. */
const superuserHint = "authenticate as a superuser with --auth digest:super:<password>";

const hintsByErrorCode: ReadonlyMap<number, string> = new Map([
  [ErrorCode.NOAUTH, superuserHint],
  [
    ErrorCode.INVALIDACL,
    "the server does not support this ACL scheme; configure its authentication provider",
  ],
  [ErrorCode.UNIMPLEMENTED, "to use TTLs, set extendedTypesEnabled=true in zoo.cfg"],
  [ErrorCode.QUOTAEXCEEDED, "raise the quota, or temporarily disable enforceQuota"],
  [
    ErrorCode.CONNECTIONLOSS,
    "check whether jute.maxbuffer is lower on this server than on the source server",
  ],
  [ErrorCode.NOTREADONLY, "the server has no leader; retry after a leader is elected"],
]);

/**
 * Converts a server error to a user-facing error with a hint. Returns other errors unchanged.
 *
 * @param suffix Appended to the message.
 */
export function explainServerError(error: unknown, suffix = ""): unknown {
  if (!(error instanceof ZooKeeperError)) return error;
  const hint = hintsByErrorCode.get(error.code);
  const message = `${error.message}${hint === undefined ? "" : `; ${hint}`}${suffix}`;
  return new ZabraError(message, "", { code: "FAILED", cause: error });
}

/** Maximum number of znodes read concurrently. */
const maxConcurrentReads = 1000;
/**
 * Threshold for reading children by name. A znode's children are not listed if their count exceeds both this
 * value and ten times the number of children needed.
 */
const maxListedChildren = 1000;

/**
 * Returns a function that sends raw requests, because the client's methods do not distinguish between null
 * and empty data.
 */
export function createRequestSender(zk: ZooKeeper): RequestSender {
  return async (type, path, record) => (await getSession(zk).request(type, path, record).reply).body;
}

/** Returns whether a session bypasses ACL checks. Returns false if the server is too old to report this. */
export async function isSuperUser(zk: ZooKeeper): Promise<boolean> {
  return (await readIdentities(zk)).some(({ scheme }) => scheme === "super");
}

/** Returns a session's identities. Empty if the server is too old to report them. */
export async function readIdentities(zk: ZooKeeper): Promise<{ scheme: string; id: string }[]> {
  try {
    return await zk.whoAmI();
  } catch (error) {
    if (error instanceof UnimplementedError) return [];
    throw error;
  }
}

/** Returns the names of the children to read for a znode, or null to read all of them. */
export type ChildFilter = (path: string) => readonly string[] | null;

/** Returns a filter that selects the given subtrees and their ancestors. */
export function createSubtreeFilter(roots: readonly string[]): ChildFilter {
  return (path) => {
    if (roots.some((root) => root === "/" || path === root || path.startsWith(`${root}/`))) return null;
    const prefix = path === "/" ? "/" : `${path}/`;
    const nestedRoots = roots.filter((root) => root.startsWith(prefix));
    return [...new Set(nestedRoots.map((root) => root.slice(prefix.length).split("/")[0]))];
  };
}

/**
 * Reads znodes individually through the client port, so the result may include concurrent changes. Containers
 * and TTL nodes are indistinguishable from regular znodes. Rejects with a `ZabraError` if the server
 * withholds any data or ACL.
 *
 * @param roots The paths at which to start reading. Their ancestors are added to the tree as empty znodes.
 */
export async function readServerTree(
  zk: ZooKeeper,
  childFilter: ChildFilter,
  signal?: AbortSignal,
  roots: readonly string[] = ["/"],
): Promise<Tree> {
  const tree = createTree(false);
  const send = createRequestSender(zk);
  /** The path of the first znode whose ACL has a password hash redacted to `x`. */
  let redactedPath: string | null = null;
  const visit = async (path: string): Promise<readonly string[]> => {
    const names = childFilter(path);
    const shouldList = (count: number): boolean =>
      names === null || count <= Math.max(maxListedChildren, 10 * names.length);
    const znode = await readZnode(send, path, "data", shouldList);
    addZnode(tree, path, znode);
    if (isRedactedAcl(znode.acl)) redactedPath ??= path;
    if (names === null || znode.children === null) return names ?? znode.children ?? [];
    const existingNames = new Set(znode.children);
    return names.filter((name) => existingNames.has(name));
  };
  const onProgress = (count: number): void => {
    if (count % 1000 === 0) setProgress(`read ${formatCount(count)} znodes from the server`);
  };
  try {
    // Depth-first order reads quotas last, so that the tree computes the usage under each quota only once.
    const concurrencyOptions = { limit: maxConcurrentReads, refillAt: maxConcurrentReads / 2, signal };
    await visitSubtrees(
      roots,
      { ...concurrencyOptions, order: "depth-first", isSkipped: isServerManaged, onProgress },
      visit,
    );
    // The server replaces hashes with `x` for any client that cannot change the ACL, and writing a redacted
    // ACL back would lock out its owners. A superuser sees unredacted ACLs, so for a superuser, `x` is the
    // stored value.
    if (redactedPath === null || (await isSuperUser(zk))) return tree;
  } catch (error) {
    throw explainServerError(error);
  }
  throw new ZabraError(`${String(redactedPath)}: the server redacted part of the ACL`, superuserHint, {
    code: "FAILED",
  });
}

function addZnode(tree: Tree, path: string, { stat, data, acl, aversion, nextSequence }: RemoteZnode): void {
  const { version, ephemeralOwner, mzxid, mtime } = stat;
  const treePath = path === "/" ? "" : path;
  if (tree.find(treePath) === noNode) {
    for (const ancestor of listMissingPaths(createZnodeSource(tree), getParentPath(path)))
      tree.create(ancestor, null, null, 0n, 0, 0n, 0n);
    // Clients see an owner only for ephemeral znodes. Clear its top bit, or the tree would take the
    // sessions of server 255 for TTLs.
    tree.create(treePath, data, acl, BigInt.asUintN(63, ephemeralOwner), 0, mzxid, mtime);
  }
  tree.setData(treePath, data, version, mzxid, mtime);
  tree.setAcl(treePath, acl, aversion);
  tree.advanceCVersion(treePath, nextSequence, mzxid);
}

/**
 * Reads the znodes needed for a copy. Rejects with a `ZabraError` if the server denies access to any of them.
 */
export async function readCopySource(
  zk: ZooKeeper,
  { from, to }: Pick<CopySource, "from" | "to">,
  signal: AbortSignal,
): Promise<CopySource> {
  const tree = createZnodeSource(await readServerTree(zk, () => null, signal, [quotaRoot + from, from]));
  const existingQuotas = createZnodeSource(
    await readServerTree(zk, (path) => getQuotaChildNames(to, path), signal, [quotaRoot]),
  );
  return {
    from,
    to,
    tree,
    existingQuotas,
    quotaAncestor: findQuotaAncestor(existingQuotas, to),
    skipCount: await countSkippedSequenceNumbers(zk, to),
  };
}

async function countSkippedSequenceNumbers(zk: ZooKeeper, targetPath: string): Promise<number> {
  if (computeSequenceAfterChild(targetPath, 0) === 0) return 0;
  const parentPath = getParentPath(targetPath);
  const send = createRequestSender(zk);
  const parent = await send(OpCode.exists, parentPath, { path: parentPath, watch: false }).catch(
    ignoreError(NoNodeError, null),
  );
  return parent === null ? 0 : computeSkipCount(targetPath, computeNextSequence(parent.stat));
}
