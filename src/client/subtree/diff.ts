import { Perms } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { isSameAcl } from "../../core/auth/aclFormat.ts";
import { limitNodeName, StatsTrack } from "../../core/tree/quota/statsTrack.ts";
import { LargeMap } from "../../util/largeCollections.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getAncestorPaths, getChildPath, getParentPath } from "../../util/znodePaths.ts";
import {
  buildCreateOp,
  buildCreateOpFromZnode,
  buildDeleteOp,
  estimateOpBytes,
  getEffectiveAcl,
  noAccessEntry,
  openAcl,
  opOverheadBytes,
  type OpGroup,
} from "./batchOps.ts";
import { matchesStoredAcl, type Identities } from "./storedAcl.ts";
import {
  builtinPaths,
  isQuotaPath,
  isQuotaStatsPath,
  isServerManaged,
  quotaRoot,
  withQuotaRoot,
} from "./systemPaths.ts";
import {
  computeSequenceAfterChild,
  isRedactedAcl,
  isSameData,
  walkZnodes,
  type Znode,
  type ZnodeSource,
} from "./znodeSource.ts";

export type PreservedField = "data" | "acl";

/** The desired state of the znodes on a server. */
export interface DesiredState<Source = ZnodeSource> {
  readonly tree: Source;
  /** The root of the subtree to change. The subtree's quotas are included. */
  readonly path: string;
  /**
   * Whether `tree` is a server's complete state. If so, znodes that are not in `tree` are deleted, and so are
   * ephemeral znodes that occupy its paths.
   */
  readonly shouldPrune: boolean;
  /** Otherwise, the disjoint subtrees in which to delete the persistent znodes that are not in `tree`. */
  readonly prunedRoots?: readonly string[];
  /**
   * Returns true for znodes that are needed only as ancestors of the desired znodes. They are created if
   * missing, but never modified.
   */
  readonly isAncestorOnly: (path: string) => boolean;
  /**
   * Returns the fields that an existing znode keeps regardless of `tree`. If absent, no fields are preserved.
   */
  readonly getPreservedFields?: (path: string) => readonly PreservedField[];
  /** If set, an ACL is up to date if the server would store it that way for these identities. */
  readonly identities?: Identities;
  /** Whether to throw a `ZabraError` if a desired znode exists as an ephemeral znode. */
  readonly shouldRejectEphemerals?: boolean;
}

/** A change needed to reach the desired state, or a report of a difference that cannot be reconciled. */
export type Change =
  | { readonly kind: "create"; readonly path: string; readonly znode: Znode }
  | {
      readonly kind: "set";
      readonly path: string;
      readonly data: Uint8Array | null;
      readonly version: number;
    }
  | { readonly kind: "acl"; readonly path: string; readonly acl: readonly ACL[]; readonly version: number }
  | { readonly kind: "delete"; readonly path: string; readonly version: number }
  /** Advances the next sequence number by `count`. `child` is an unused path for a temporary znode. */
  | { readonly kind: "raise"; readonly path: string; readonly count: number; readonly child: string }
  /** An ephemeral znode in the desired state. It is skipped, because only its owner could create it. */
  | { readonly kind: "ephemeral"; readonly path: string }
  /**
   * An ephemeral znode of a live session, or an ancestor of that znode. Retained even though it is not in the
   * desired state.
   */
  | { readonly kind: "kept"; readonly path: string }
  /**
   * A container or TTL znode whose path already exists. The existing znode's type cannot be verified, because
   * servers do not expose it to clients.
   */
  | { readonly kind: "unseen"; readonly path: string }
  /** A no-op, yielded periodically so that a caller comparing large trees can do other work. */
  | { readonly kind: "pause"; readonly path: string };

/** The description of each kind of change, in display order. */
export const changeDescriptions = {
  delete: "deletes",
  create: "creates",
  set: "changes the data of",
  acl: "changes the ACL of",
  raise: "advances the next sequence number of",
  kept: "active sessions prevent deleting",
  ephemeral: "does not copy ephemeral znodes, so it skips",
  unseen: "cannot check or change the TTL or container type (hidden from clients) of",
} as const;

const pauseMarker: Change = { kind: "pause", path: "" };
/** Small enough that a session survives the comparison of znodes that are thousands of levels deep. */
const znodesPerPause = 50;

/**
 * Yields the changes that transform the current tree into the desired tree, in dependency order. Neither tree
 * may be modified during the iteration.
 */
export function* diffTrees(desired: DesiredState, current: ZnodeSource): Generator<Change, undefined> {
  const { tree, path } = desired;
  yield* planHeadroomChanges(desired, current);
  const pathsFromRoot = [...getAncestorPaths(path), path];
  for (const [i, ancestor] of pathsFromRoot.slice(0, -1).entries())
    yield* planAncestor(desired, current, ancestor, pathsFromRoot[i + 1]);
  const isExcluded = (znodePath: string): boolean =>
    isServerManaged(znodePath) || (isQuotaPath(znodePath) && !isQuotaPath(path));
  let visitedCount = 0;
  const inheritedAcls = new LargeMap<string, readonly ACL[]>();
  for (const [znodePath, znode] of walkZnodes(tree, path, isExcluded)) {
    yield* planZnode(
      desired,
      current,
      znodePath,
      inheritAcl(desired, current, znodePath, znode, inheritedAcls),
    );
    if (++visitedCount % znodesPerPause === 0) yield pauseMarker;
  }
  // Create quotas last, so that a quota cannot block the creation of a subtree that exceeds it.
  const quotaPath = getQuotaPath(path);
  if (isQuotaPath(path) || !tree.has(quotaPath)) return;
  for (const ancestor of getAncestorPaths(quotaPath)) yield* planAncestor(desired, current, ancestor, null);
  for (const [znodePath, znode] of walkZnodes(tree, quotaPath))
    if (!isQuotaIncrease(current, znodePath, znode)) yield* planZnode(desired, current, znodePath, znode);
}

/**
 * Returns the znode with the ACL that it gets if it is new. A znode that keeps a restricted ACL because the
 * file specifies none passes that ACL on to new descendants without one, which would otherwise be open.
 *
 * @param inheritedAcls The ACLs that the znodes visited so far pass on. Receives this znode's ACL.
 */
function inheritAcl(
  desired: DesiredState,
  current: ZnodeSource,
  path: string,
  znode: Znode,
  inheritedAcls: LargeMap<string, readonly ACL[]>,
): Znode {
  if (desired.getPreservedFields?.(path).includes("acl") !== true) return znode;
  const parentAcl = path === "/" ? undefined : inheritedAcls.get(getParentPath(path));
  if (parentAcl === undefined && desired.isAncestorOnly(path)) return znode;
  const newAcl = getEffectiveAcl(parentAcl ?? znode.acl);
  const existingAcl = current.get(path)?.acl;
  const acl = existingAcl === undefined || isLockedAcl(existingAcl, newAcl) ? newAcl : existingAcl;
  if (!isSameAcl(getEffectiveAcl(acl), openAcl)) inheritedAcls.set(path, acl);
  if (existingAcl === undefined && isRedactedAcl(acl))
    throw new ZabraError(
      `${path} cannot inherit its parent's ACL, which the server redacted; specify its acl`,
    );
  return { ...znode, acl: newAcl };
}

/**
 * Returns the temporary ACL of a new znode, under which only a superuser can create children. The last entry
 * grants nothing, and lets a resumed import tell this ACL from a read-only ACL that it must preserve.
 */
function toLockedAcl(acl: readonly ACL[]): ACL[] {
  return [...acl.map(({ perms, id }) => ({ perms: perms & Perms.READ, id })), noAccessEntry];
}

function isLockedAcl(existingAcl: readonly ACL[], finalAcl: readonly ACL[]): boolean {
  return (
    existingAcl.some(({ perms }) => perms === 0) && matchesStoredAcl(existingAcl, toLockedAcl(finalAcl), [])
  );
}

function getQuotaPath(path: string): string {
  return path === "/" ? quotaRoot : `${quotaRoot}${path}`;
}

/**
 * Yields the changes that free up quota: deletions and quota increases. They must precede all other changes,
 * because a server checks quotas against the committed state and ignores earlier operations in the same
 * transaction.
 */
export function* planHeadroomChanges(
  desired: DesiredState,
  current: ZnodeSource,
): Generator<Change, undefined> {
  const { tree, path } = desired;
  yield* planDeletions(desired, current);
  if (isQuotaPath(path)) return;
  for (const [znodePath, znode] of walkZnodes(tree, getQuotaPath(path)))
    if (isQuotaIncrease(current, znodePath, znode)) yield* planZnode(desired, current, znodePath, znode);
}

/** Returns true if the desired quota raises or removes a hard limit that could block the desired znodes. */
function isQuotaIncrease(current: ZnodeSource, path: string, { data }: Znode): boolean {
  const existingZnode = path.endsWith(`/${limitNodeName}`) ? current.get(path) : undefined;
  if (existingZnode === undefined) return false;
  const [newLimits, currentLimits] = [data, existingZnode.data].map((quotaData) =>
    StatsTrack.parse(quotaData),
  );
  return (["countHardLimit", "byteHardLimit"] as const).some(
    (limit) =>
      currentLimits[limit] > -1n && (newLimits[limit] === -1n || newLimits[limit] > currentLimits[limit]),
  );
}

/** Yields deletions, children before their parents. */
function* planDeletions(desired: DesiredState, current: ZnodeSource): Generator<Change, undefined> {
  const { tree, path, shouldPrune, prunedRoots = [] } = desired;
  const extraneousZnodes: [path: string, version: number, isEphemeral: boolean][] = [];
  let visitedCount = 0;
  for (const root of shouldPrune ? withQuotaRoot(path) : prunedRoots)
    for (const [znodePath, { kind, version }] of walkZnodes(current, root, isServerManaged)) {
      if (++visitedCount % znodesPerPause === 0) yield pauseMarker;
      const isDesired = tree.isPersistent(znodePath);
      if (!builtinPaths.has(znodePath) && !(isDesired && (kind !== "normal" || !shouldPrune)))
        extraneousZnodes.push([znodePath, version, kind === "normal" && !isDesired]);
    }
  const retainedPaths = new Set<string>();
  for (const [znodePath, version, isEphemeral] of extraneousZnodes.reverse())
    if (isEphemeral || retainedPaths.has(znodePath)) {
      retainedPaths.add(getParentPath(znodePath));
      yield { kind: "kept", path: znodePath };
    } else yield { kind: "delete", path: znodePath, version };
}

/** Returns true for the server's internal paths, where sequence numbers do not matter. */
function isSystemPath(path: string): boolean {
  return path === "/zookeeper" || isServerManaged(path) || isQuotaPath(path);
}

/**
 * Yields the changes that create an ancestor of the desired znodes if it is missing.
 *
 * @param child The next znode on the path to the desired znodes, or null if sequence numbers do not matter.
 */
function* planAncestor(
  { tree }: DesiredState,
  current: ZnodeSource,
  path: string,
  child: string | null,
): Generator<Change, undefined> {
  const znode = tree.get(path);
  if (znode === undefined) return;
  const existingZnode = current.get(path);
  if (existingZnode === undefined) yield { kind: "create", path, znode };
  if (child === null || isSystemPath(path) || current.has(child)) return;
  const currentSequence = existingZnode?.created ?? 0;
  // Creating the child also consumes a sequence number.
  const count =
    (existingZnode === undefined ? znode.created : computeSequenceAfterChild(child, currentSequence)) -
    currentSequence -
    1;
  if (count > 0) yield createSequenceSkipChange(tree, current, path, count);
}

function* planZnode(
  desired: DesiredState,
  current: ZnodeSource,
  path: string,
  znode: Znode,
): Generator<Change, undefined> {
  if (znode.kind === "normal") return yield { kind: "ephemeral", path };
  const isAncestorOnly = desired.isAncestorOnly(path);
  const existingZnode = current.get(path);
  if (existingZnode === undefined || (desired.shouldPrune && existingZnode.kind === "normal")) {
    yield { kind: "create", path, znode };
    yield* planSequenceAdvance(desired, current, path, znode.created, 0);
    return;
  }
  if (desired.shouldRejectEphemerals === true && existingZnode.kind === "normal")
    throw new ZabraError(
      `${path} is an ephemeral znode of session 0x${existingZnode.session.toString(16)}, and will be deleted with that session`,
      "remove it from the file, or stop the client that owns it",
      { code: "FAILED" },
    );
  if (!isAncestorOnly) yield* diffZnode(desired, path, znode, existingZnode);
  yield* planSequenceAdvance(desired, current, path, znode.created, existingZnode.created);
}

function* diffZnode(
  { getPreservedFields, identities }: DesiredState,
  path: string,
  znode: Znode,
  existingZnode: Znode,
): Generator<Change, undefined> {
  const preservedFields = getPreservedFields?.(path) ?? [];
  if (znode.kind !== "void" && existingZnode.kind === "void") yield { kind: "unseen", path };
  if (
    !preservedFields.includes("data") &&
    !isQuotaStatsPath(path) &&
    !isSameData(existingZnode.data, znode.data)
  )
    yield { kind: "set", path, data: znode.data, version: existingZnode.version };
  const [existingAcl, acl] = [getEffectiveAcl(existingZnode.acl), getEffectiveAcl(znode.acl)];
  if (isSameAcl(existingAcl, acl) || (preservedFields.includes("acl") && !isLockedAcl(existingAcl, acl)))
    return;
  if (
    identities === undefined ||
    isRedactedAcl(existingAcl) ||
    !matchesStoredAcl(existingAcl, acl, identities)
  )
    yield { kind: "acl", path, acl, version: existingZnode.aversion };
}

/**
 * Yields a change that advances the parent's sequence counter to the desired value, accounting for the
 * children that will be created. Apply it before any client creates children, or sequence numbers would be
 * reused.
 */
function* planSequenceAdvance(
  { tree, shouldPrune }: DesiredState,
  current: ZnodeSource,
  path: string,
  nextSequence: number,
  currentSequence: number,
): Generator<Change, undefined> {
  // When pruning, the desired state comes from a server, so `nextSequence` is correct. In a filtered or
  // handwritten import, it may be too low.
  if ((shouldPrune && nextSequence <= currentSequence) || isSystemPath(path)) return;
  let createdCount = 0;
  let targetSequence = nextSequence;
  for (const name of tree.listChildren(path)) {
    const child = getChildPath(path, name);
    if (!tree.isPersistent(child) || current.has(child)) continue;
    createdCount++;
    if (!shouldPrune)
      targetSequence = Math.max(targetSequence, computeSequenceAfterChild(child, currentSequence));
  }
  const count = targetSequence - currentSequence - createdCount;
  if (count > 0) yield createSequenceSkipChange(tree, current, path, count);
}

function createSequenceSkipChange(
  tree: ZnodeSource,
  current: ZnodeSource,
  path: string,
  count: number,
): Change {
  let child = getChildPath(path, "~");
  while (tree.has(child) || current.has(child)) child += "~";
  return { kind: "raise", path, count, child };
}

/** The default value of jute.maxbuffer. */
export const defaultMaxRequestBytes = 0xfffff;

/**
 * Maximum number and total size of the sequence counter increments that are sent in the same transaction as
 * the parent's create.
 */
const maxInlineSkips = 2000;
const maxInlineSkipBytes = 400_000;

/**
 * Called when a new znode gets a temporary read-only ACL, which blocks child creation while its sequence
 * counter is advanced over several transactions. The caller must set `acl` afterward to unlock the znode.
 */
export type LockCallback = (path: string, acl: readonly ACL[]) => void;

/**
 * Yields the operations for the given changes. Operations in the same array must share a transaction. ACL
 * changes yield no operation, because they need a separate request.
 *
 * @param onLock Called for each znode that gets a temporary read-only ACL. Only a superuser can write under
 * that ACL, so pass null otherwise.
 * @param maxRequestBytes The server's jute.maxbuffer.
 */
export function* changesToOps(
  changes: Iterable<Change>,
  onLock: LockCallback | null,
  maxRequestBytes = defaultMaxRequestBytes,
): Generator<OpGroup, undefined> {
  // Hold back each create until the next change is known, because that change may advance the new znode's
  // sequence number.
  let pendingCreate: Extract<Change, { kind: "create" }> | null = null;
  for (const change of changes) {
    if (pendingCreate !== null && change.path !== pendingCreate.path) {
      yield* generateCreateOps(pendingCreate, maxRequestBytes);
      pendingCreate = null;
    }
    if (change.kind === "create") pendingCreate = change;
    else if (change.kind === "raise") {
      yield* generateSequenceSkipOps(change, pendingCreate, onLock, maxRequestBytes);
      pendingCreate = null;
    } else if (change.kind === "set") {
      const { path, data, version } = change;
      yield { type: OpCode.setData, record: { path, data, version } };
    } else if (change.kind === "delete")
      yield { type: OpCode.delete, record: { path: change.path, version: change.version } };
  }
  if (pendingCreate !== null) yield* generateCreateOps(pendingCreate, maxRequestBytes);
}

function toCreateOp(
  { path, znode }: Extract<Change, { kind: "create" }>,
  acl: readonly ACL[] = getEffectiveAcl(znode.acl),
): MultiRequestOp {
  return buildCreateOpFromZnode(path, { ...znode, acl });
}

/**
 * Yields a create operation. If the data and ACL together exceed the request limit, writes the data in a
 * separate setData.
 */
function* generateCreateOps(
  change: Extract<Change, { kind: "create" }>,
  maxRequestBytes: number,
  acl?: readonly ACL[],
): Generator<OpGroup, undefined> {
  const { path, znode } = change;
  const createRequest = toCreateOp(change, acl);
  const setRequest: MultiRequestOp = { type: OpCode.setData, record: { path, data: znode.data, version: 0 } };
  if (
    estimateOpBytes(createRequest) <= maxRequestBytes ||
    estimateOpBytes(setRequest) - opOverheadBytes > maxRequestBytes
  )
    return yield createRequest;
  yield toCreateOp({ ...change, znode: { ...znode, data: null } }, acl);
  yield setRequest;
}

/**
 * Skips sequence numbers by repeatedly creating and deleting a child. The child is never visible, because
 * both operations are in one transaction.
 */
function* generateSequenceSkipOps(
  { path, count, child }: Extract<Change, { kind: "raise" }>,
  pendingCreate: Extract<Change, { kind: "create" }> | null,
  onLock: LockCallback | null,
  maxRequestBytes: number,
): Generator<OpGroup, undefined> {
  const skipOps = [buildCreateOp(child, null), buildDeleteOp(child)];
  const headroomBytes =
    maxRequestBytes - (pendingCreate === null ? 0 : estimateOpBytes(toCreateOp(pendingCreate)));
  const budgetBytes = Math.max(0, Math.min(maxInlineSkipBytes, headroomBytes));
  const maxInlineCount = Math.min(maxInlineSkips, Math.floor(budgetBytes / (200 + 6 * path.length)));
  const inlineCount = pendingCreate === null ? 0 : Math.min(count, maxInlineCount);
  if (pendingCreate !== null) {
    const isLocked = inlineCount < count && onLock !== null;
    if (isLocked) onLock(path, getEffectiveAcl(pendingCreate.znode.acl));
    const acl = isLocked ? toLockedAcl(getEffectiveAcl(pendingCreate.znode.acl)) : undefined;
    // Clients must not see the new znode before its sequence number is correct.
    if (inlineCount === 0) yield* generateCreateOps(pendingCreate, maxRequestBytes, acl);
    else yield [toCreateOp(pendingCreate, acl), ...Array.from({ length: inlineCount }, () => skipOps).flat()];
  }
  for (let i = inlineCount; i < count; i++) yield skipOps;
}
