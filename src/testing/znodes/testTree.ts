import { ErrorCode } from "../../../protocol/errorCodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { ConnectionLossError } from "../../client/errors.ts";
import {
  batchOps,
  buildCreateOp,
  buildCreateOpFromZnode,
  buildDeleteOp,
  buildSetOp,
  openAcl,
  OpTooLargeError,
} from "../../client/subtree/batchOps.ts";
import {
  builtinPaths,
  isQuotaPath,
  isQuotaStatsPath,
  isServerManaged,
  withQuotaRoot,
} from "../../client/subtree/systemPaths.ts";
import {
  computeSequenceAfterChild,
  isSameData,
  readStoredZnode,
  walkTree,
  type Znode,
} from "../../client/subtree/znodeSource.ts";
import { isSameAcl } from "../../core/auth/aclFormat.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { StatOffset } from "../../core/tree/znode/statLayout.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getChildPath, getParentPath } from "../../util/znodePaths.ts";
import { toClientPath, toServerPath } from "../cluster/chroot.ts";
import { RequestRejectedError, type SuperuserClient } from "./superuserClient.ts";
import {
  assertValidPath,
  isReservedPath,
  parseTree,
  toTreeEntry,
  type ParsedEntry,
  type TreeSpec,
} from "./treeFormat.ts";

/**
 * Maximum number of attempts for a load, reset or rollback, which is retried if clients modify the same
 * znodes concurrently.
 */
const maxAttempts = 20;

/** Maximum number of retained checkpoints. The least recently used checkpoint is evicted first. */
const maxCheckpoints = 100;

/** Errors that occur if a client modifies the tree after a change is planned but before it is applied. */
const conflictErrorCodes: ReadonlySet<number> = new Set([
  ErrorCode.NONODE,
  ErrorCode.NODEEXISTS,
  ErrorCode.NOTEMPTY,
]);

const emptyData = new Uint8Array(0);

/** Reads the znodes of a test server or a space in bulk, and modifies them using ordinary transactions. */
export class TestTree {
  readonly #client: SuperuserClient;
  readonly #counters: TreeCounters;
  readonly #maxRequestBytes: number;
  readonly #checkpoints = new Map<string, ZnodeSnapshot>();
  readonly #root: string;
  readonly #hasSession: (id: bigint) => boolean;
  /** The loads, resets and rollbacks that are in progress. */
  readonly #pendingChanges = new Set<Promise<void>>();
  #lastCheckpointId = 0;

  /**
   * @param maxRequestBytes The server's jute.maxbuffer setting.
   * @param root For a space, its root znode, which is a child of `/`. All paths passed to this class are
   *   relative to it.
   * @param hasSession Returns whether a session belongs to the space.
   */
  constructor(
    client: SuperuserClient,
    counters: TreeCounters,
    maxRequestBytes: number,
    root = "/",
    hasSession: (id: bigint) => boolean = () => true,
  ) {
    this.#hasSession = hasSession;
    this.#root = root;
    this.#client = client;
    this.#counters = counters;
    this.#maxRequestBytes = maxRequestBytes;
  }

  /** Reads all znodes under a path, excluding /zookeeper. The result is empty if the path does not exist. */
  async read(startPath: string): Promise<TreeSpec> {
    assertValidPath(startPath);
    const subtreeRoot = toServerPath(this.#root, startPath);
    const entries: TreeSpec = {};
    for (const [path, znode] of walkTree(await this.#client.getTree(), subtreeRoot, isReservedPath))
      if (path !== subtreeRoot) entries[toClientPath(this.#root, path)] = toTreeEntry(znode);
    return entries;
  }

  /** Creates or updates the given znodes, and creates any missing parents. */
  async load(input: unknown): Promise<void> {
    const desiredEntries = parseTree(input, this.#root);
    await this.#applyChange(async (tree) => {
      const existingZnodes = new Map([
        ["/", readStoredZnode(tree, tree.find("/"))],
        ...walkTree(tree, this.#root, isReservedPath),
      ]);
      const newEphemerals = [...desiredEntries].filter(
        ([path, { session }]) => session !== 0n && !existingZnodes.has(path),
      );
      for (const [path, { session }] of desiredEntries) {
        const reason =
          session === 0n ? null : this.#findOwnerConflict(session, existingZnodes.get(path)?.session);
        if (reason === null) continue;
        const clientPath = toClientPath(this.#root, path);
        throw new ZabraError(
          `${clientPath}: session ${formatHex(session)} ${reason}`,
          `remove the "ephemeral" field`,
          {
            code: "CONFLICT",
          },
        );
      }
      await this.#write(buildLoadOps(desiredEntries, existingZnodes));
      for (const [path, { data, session }] of newEphemerals)
        await this.#client.createEphemeralForSession(session, path, data, openAcl);
    });
  }

  /**
   * Returns the reason why `session` cannot own a znode that is being loaded, or null if it can. `owner` is
   * the owner of the existing znode, if any.
   */
  #findOwnerConflict(session: bigint, owner: bigint | undefined): string | null {
    if (owner !== undefined) return owner === session ? null : "does not own the existing znode";
    if (!this.#client.isSessionAlive(session)) return "has ended";
    return this.#hasSession(session) ? null : "does not belong to this space";
  }

  /**
   * Deletes all quotas and all znodes except the root and /zookeeper. Recreates the root if it is missing.
   */
  async reset(): Promise<void> {
    const root = this.#root;
    await this.#applyChange(async (tree) => {
      const ops = this.#buildDeleteOps(tree, (path) => path === root || builtinPaths.has(path));
      const ref = tree.find(root);
      if (ref === noNode) ops.push(buildCreateOp(root, emptyData));
      else if (tree.getData(ref)?.length !== 0) ops.push(buildSetOp(root, emptyData));
      const hasOpenAcl = ref === noNode || isSameAcl(tree.getAcl(ref), openAcl);
      await this.#write(ops);
      // Perform at least one write, to confirm that the server accepts writes again.
      if (!hasOpenAcl || ops.length === 0) await this.#client.setAcl(root, openAcl);
    });
  }

  /** Creates the root znode of a space. Resolves with false if it already exists. */
  async createRoot(): Promise<boolean> {
    let isNew = false;
    await this.#applyChange(async (tree) => {
      if (tree.find(this.#root) !== noNode) return;
      // Set `isNew` before writing: after a connection loss, the retry may find the root that this attempt
      // created.
      isNew = true;
      await this.#write([buildCreateOp(this.#root, emptyData)]);
    });
    return isNew;
  }

  /** Deletes the root znode of a space, all of its descendants, and its quotas. */
  async deleteRoot(): Promise<void> {
    // Wait for any pending load or rollback, which would otherwise write into the next space that reuses this
    // root.
    await Promise.allSettled(this.#pendingChanges);
    await this.#applyChange((tree) => this.#write(this.#buildDeleteOps(tree, () => false)));
  }

  /** Returns the delete operations, with children ordered before their parents. */
  #buildDeleteOps(tree: Tree, shouldKeep: (path: string) => boolean): MultiRequestOp[] {
    const ops: MultiRequestOp[] = [];
    for (const subtreeRoot of withQuotaRoot(this.#root))
      for (const [path] of walkTree(tree, subtreeRoot, isServerManaged))
        if (!shouldKeep(path)) ops.push(buildDeleteOp(path));
    return ops.reverse();
  }

  /** Saves the current state. Returns a checkpoint ID to pass to `rollback`. */
  async checkpoint(): Promise<string> {
    const tree = await this.#client.getTree();
    this.#counters.start();
    const id = String(++this.#lastCheckpointId);
    this.#checkpoints.set(id, snapshotZnodes(tree, this.#root));
    for (const oldestId of this.#checkpoints.keys())
      if (this.#checkpoints.size > maxCheckpoints) this.#checkpoints.delete(oldestId);
    return id;
  }

  /**
   * Restores the paths, data and ACLs of a checkpoint. Unchanged znodes are not touched, and ephemeral znodes
   * of sessions that have ended are not restored.
   */
  async rollback(id: string): Promise<void> {
    const checkpoint = this.#checkpoints.get(id);
    if (checkpoint === undefined) {
      const knownIds = [...this.#checkpoints.keys()].slice(-10).join(", ");
      throw new ZabraError(
        `unknown checkpoint ${id}`,
        knownIds === "" ? "create a checkpoint first" : `recent checkpoint IDs are ${knownIds}`,
        { code: "NOT_FOUND" },
      );
    }
    this.#checkpoints.delete(id);
    this.#checkpoints.set(id, checkpoint);
    await this.#applyChange(async (tree) => {
      const { ops, ephemerals, acls } = planRollback(tree, this.#root, checkpoint, this.#counters);
      await this.#write(ops);
      for (const [path, acl] of acls) await this.#client.setAcl(path, [...acl]);
      for (const [path, znode] of ephemerals) await this.#restoreEphemeral(path, znode);
    });
  }

  async #restoreEphemeral(path: string, znode: Znode): Promise<void> {
    if (!this.#client.isSessionAlive(znode.session)) return;
    await this.#client.createEphemeralForSession(znode.session, path, znode.data, [...znode.acl]);
    await this.#write(buildAdvanceVersionOps(path, znode, this.#counters));
  }

  async #write(ops: Iterable<MultiRequestOp>): Promise<void> {
    try {
      for (const batch of batchOps(ops, this.#maxRequestBytes)) await this.#client.write(batch);
    } catch (error) {
      throw error instanceof OpTooLargeError
        ? new ZabraError(error.message, "", { code: "BAD_REQUEST" })
        : error;
    }
  }

  /** Plans and applies a change. Retries after a conflicting client write or a connection loss. */
  async #applyChange(change: (tree: Tree) => Promise<void>): Promise<void> {
    const result = this.#applyWithRetry(change);
    this.#pendingChanges.add(result);
    await result.finally(() => this.#pendingChanges.delete(result));
  }

  async #applyWithRetry(change: (tree: Tree) => Promise<void>): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const tree = await this.#client.getTree();
      try {
        return await change(tree);
      } catch (error) {
        const isConflict = error instanceof RequestRejectedError && conflictErrorCodes.has(error.code);
        if (!isConflict && !(error instanceof ConnectionLossError)) throw error;
        if (attempt === maxAttempts)
          throw new ZabraError(
            `the change repeatedly conflicted with concurrent client writes (${error.message})`,
            "stop the clients and try again",
            { code: "CONFLICT" },
          );
      }
    }
  }
}

/** Returns the operations that load the znodes, with parents ordered before their children. */
function* buildLoadOps(
  desiredEntries: ReadonlyMap<string, ParsedEntry>,
  existingZnodes: ReadonlyMap<string, Znode>,
): Iterable<MultiRequestOp> {
  const paths = includeAncestors(desiredEntries.keys());
  for (const path of paths) {
    const entry = desiredEntries.get(path);
    if (existingZnodes.has(path)) {
      if (entry !== undefined) yield buildSetOp(path, entry.data);
    } else if (entry === undefined) yield buildCreateOp(path, emptyData);
    else if (entry.session === 0n) yield buildCreateOp(path, entry.data);
  }
  yield* buildSequenceOps(paths, existingZnodes);
}

/** Advances each parent's sequence counter past the sequence numbers of its new children. */
function* buildSequenceOps(
  paths: readonly string[],
  existingZnodes: ReadonlyMap<string, Znode>,
): Iterable<MultiRequestOp> {
  const sequenceByParent = new Map<string, { sequence: number; minSequence: number }>();
  for (const path of paths) {
    if (existingZnodes.has(path)) continue;
    const parentPath = getParentPath(path);
    const currentSequence = existingZnodes.get(parentPath)?.created ?? 0;
    const { sequence, minSequence } = sequenceByParent.get(parentPath) ?? {
      sequence: currentSequence,
      minSequence: 0,
    };
    sequenceByParent.set(parentPath, {
      sequence: sequence + 1,
      minSequence: Math.max(minSequence, computeSequenceAfterChild(path, currentSequence)),
    });
  }
  for (const [parentPath, { sequence, minSequence }] of sequenceByParent)
    yield* buildAdvanceSequenceOps(parentPath, minSequence - sequence);
}

/** Returns the paths and all of their ancestors, with parents ordered before their children. */
function includeAncestors(paths: Iterable<string>): string[] {
  const allPaths = new Set<string>();
  for (let path of paths) for (; !allPaths.has(path); path = getParentPath(path)) allPaths.add(path);
  return [...allPaths].sort();
}

/** Maximum number of paths whose counters are tracked. The oldest entries are evicted first. */
const maxTrackedPaths = 1_000_000;

/** The highest version and sequence number ever reached at a path, including by znodes since deleted. */
export interface ZnodeCounters {
  readonly version: number;
  /** Number of children ever created, which is also the next sequence number. */
  readonly nextSequence: number;
}

/**
 * Tracks the counters of znodes even after they are deleted. A znode restored by a rollback continues from
 * its earlier counters, so that clients never see a version or sequence number reused.
 */
export class TreeCounters {
  readonly #countersByPath = new Map<string, ZnodeCounters>();
  #isEnabled = false;

  /** Starts tracking counters. Tracking is not needed until the first checkpoint is taken. */
  start(): void {
    this.#isEnabled = true;
  }

  /** Records the counters of a created or modified znode and of its parent. */
  onTreeChange(tree: Tree, path: string): void {
    if (!this.#isEnabled) return;
    this.#recordCounters(tree, path);
    this.#recordCounters(tree, getParentPath(path));
  }

  #recordCounters(tree: Tree, path: string): void {
    const ref = tree.find(path);
    if (ref === noNode) return;
    const stats = tree.getStatBlock(ref);
    const statOffset = tree.getStatOffset(ref);
    const { version, nextSequence } = this.get(path);
    this.#countersByPath.set(path, {
      version: Math.max(version, stats.getInt(statOffset + StatOffset.version)),
      nextSequence: Math.max(nextSequence, stats.getInt(statOffset + StatOffset.cversion)),
    });
    if (this.#countersByPath.size <= maxTrackedPaths) return;
    const [oldestPath] = this.#countersByPath.keys();
    this.#countersByPath.delete(oldestPath);
  }

  get(path: string): ZnodeCounters {
    return this.#countersByPath.get(path) ?? { version: 0, nextSequence: 0 };
  }
}

/** Znodes by path, with parents before their children. Each znode's data is a copy. */
export type ZnodeSnapshot = ReadonlyMap<string, Znode>;

/** The changes that turn one state of the tree into another, in the order in which to apply them. */
interface RollbackPlan {
  readonly ops: Iterable<MultiRequestOp>;
  /** Missing ephemeral znodes. They must be recreated under their original sessions. */
  readonly ephemerals: readonly (readonly [path: string, znode: Znode])[];
  readonly acls: readonly (readonly [path: string, acl: readonly ACL[]])[];
}

/** Copies all znodes that a rollback can restore. */
export function snapshotZnodes(tree: Tree, root: string): ZnodeSnapshot {
  const savedZnodes = new Map<string, Znode>();
  for (const [path, znode] of walkTree(tree, root, isServerManaged))
    savedZnodes.set(path, { ...znode, data: znode.data === null ? null : new Uint8Array(znode.data) });
  return savedZnodes;
}

/** Compares the tree with a saved state, and returns the changes needed to restore that state. */
export function planRollback(
  tree: Tree,
  root: string,
  savedZnodes: ZnodeSnapshot,
  counters: TreeCounters,
): RollbackPlan {
  const retainedPaths = new Set<string>();
  const deletedPaths: string[] = [];
  const changedZnodes: [string, Znode][] = [];
  const acls: [string, readonly ACL[]][] = [];
  for (const [path, znode] of walkTree(tree, root, isServerManaged)) {
    const savedZnode = savedZnodes.get(path);
    // If a znode must be deleted, its descendants must be deleted too.
    if (
      savedZnode === undefined ||
      !isSameKind(savedZnode, znode) ||
      !(path === root || retainedPaths.has(getParentPath(path)))
    ) {
      deletedPaths.push(path);
      continue;
    }
    retainedPaths.add(path);
    if (!isQuotaStatsPath(path) && !isSameData(savedZnode.data, znode.data))
      changedZnodes.push([path, savedZnode]);
    if (!isSameAcl(savedZnode.acl, znode.acl)) acls.push([path, savedZnode.acl]);
  }
  const missingZnodes = [...savedZnodes].filter(([path]) => !retainedPaths.has(path));
  // Restore quotas last. Otherwise a quota could reject znodes that were created before the quota was set.
  const orderedZnodes = [
    ...missingZnodes.filter(([path]) => !isQuotaPath(path)),
    ...missingZnodes.filter(([path]) => isQuotaPath(path)),
  ];
  const persistentZnodes = orderedZnodes.filter(([, { kind }]) => kind !== "normal");
  return {
    ops: buildRollbackOps(deletedPaths.reverse(), changedZnodes, persistentZnodes, counters),
    ephemerals: orderedZnodes.filter(([, { kind }]) => kind === "normal"),
    acls,
  };
}

function* buildRollbackOps(
  deletedPaths: readonly string[],
  changedZnodes: readonly (readonly [string, Znode])[],
  missingZnodes: readonly (readonly [string, Znode])[],
  counters: TreeCounters,
): Iterable<MultiRequestOp> {
  for (const path of deletedPaths) yield buildDeleteOp(path);
  for (const [path, { data }] of changedZnodes) yield buildSetOp(path, data);
  const childCounts = new Map<string, number>();
  for (const [path, znode] of missingZnodes) {
    yield buildCreateOpFromZnode(path, znode);
    yield* buildAdvanceVersionOps(path, znode, counters);
    childCounts.set(getParentPath(path), (childCounts.get(getParentPath(path)) ?? 0) + 1);
  }
  for (const [path, znode] of missingZnodes) {
    const nextSequence = Math.max(znode.created, counters.get(path).nextSequence);
    yield* buildAdvanceSequenceOps(path, nextSequence - (childCounts.get(path) ?? 0));
  }
}

/**
 * Advances a recreated znode past its highest earlier version, so that a client never sees the same version
 * with different data.
 */
export function* buildAdvanceVersionOps(
  path: string,
  znode: Znode,
  counters: TreeCounters,
): Iterable<MultiRequestOp> {
  const maxVersion = Math.max(znode.version, counters.get(path).version);
  for (let version = 0; version <= maxVersion; version++) yield buildSetOp(path, znode.data);
}

/**
 * Advances a znode's sequence counter by creating and deleting a child `count` times, so that sequence
 * numbers are not reused.
 */
export function* buildAdvanceSequenceOps(path: string, count: number): Iterable<MultiRequestOp> {
  const placeholderPath = getChildPath(path, "taken-before");
  for (let i = 0; i < count; i++) {
    yield buildCreateOp(placeholderPath, null);
    yield buildDeleteOp(placeholderPath);
  }
}

function isSameKind(a: Znode, b: Znode): boolean {
  return a.kind === b.kind && a.session === b.session && a.ttlMs === b.ttlMs;
}
