import { Perms } from "../../../protocol/flags.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { createLikeOp, createOp, deleteOp, openAcl } from "./changeOps.ts";
import { bytesOf, headBytes, type OpGroup } from "./opBatches.ts";
import { isSameData } from "./dataText.ts";
import { isCount, isOwn, isQuota, quotaRoot, withQuotas } from "./ownPaths.ts";
import {
  isSameAcl,
  nextAfterChild,
  parentPath,
  pathsAbove,
  walk,
  type Znode,
  type Znodes,
} from "./znodeWalk.ts";
import { limitNodeName } from "../tree/quota/quotaPaths.ts";
import { StatsTrack } from "../tree/quota/statsTrack.ts";
import type { KeptField } from "./lineForm.ts";

/** What is to become of the znodes on a server. */
export interface Wanted<Source = Znodes> {
  readonly tree: Source;
  /** This znode and all below it change, with their quotas. */
  readonly path: string;
  /** Whether znodes go that the tree does not have. */
  readonly deletes: boolean;
  /** Tells of znodes above those that are wanted. They are created if they are missing, and never changed. */
  readonly isOnlyWay: (path: string) => boolean;
  /** What a znode that is there keeps, whatever the tree says. Nothing, if absent. */
  readonly keptAt?: (path: string) => readonly KeptField[];
}

/** One step from the present state to the wanted one, or what stays out of it. */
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
  /** The next sequence number below the path rises by `count`, with the help of a child that is not there. */
  | { readonly kind: "raise"; readonly path: string; readonly count: number; readonly child: string }
  /** An ephemeral znode that is wanted. Only its session could create it. */
  | { readonly kind: "ephemeral"; readonly path: string }
  /** An ephemeral znode of a living session, or one above it. It stays, although it is not wanted. */
  | { readonly kind: "kept"; readonly path: string }
  /** A container or a znode with a TTL that is there. Servers do not show clients whether it is one there. */
  | { readonly kind: "unseen"; readonly path: string }
  /** Nothing. Comes regularly, so that whoever compares large trees can do something else. */
  | { readonly kind: "pause"; readonly path: string };

/** How each kind of change is called, in the order of the lines. */
export const lineByKind = {
  delete: "deletes",
  create: "creates",
  set: "changes the data of",
  acl: "changes the ACL of",
  raise: "raises the next sequence number below",
  kept: "leaves, because they belong to living sessions,",
  ephemeral: "leaves out, because they are ephemeral,",
  unseen: "neither sees nor changes, because servers hide it from clients, the TTL or container kind of",
} as const;

const pause: Change = { kind: "pause", path: "" };
const znodesPerPause = 1000;

const fixedPaths: ReadonlySet<string> = new Set(["/", "/zookeeper", quotaRoot]);

/**
 * Yields what leads from the present tree to the wanted one, in the order in which servers accept it. Neither
 * tree may change meanwhile.
 */
export function* changesTo(wanted: Wanted, present: Znodes): Generator<Change, undefined> {
  const { tree, path } = wanted;
  yield* roomFor(wanted, present);
  const way = [...pathsAbove(path), path];
  for (const [i, above] of way.slice(0, -1).entries()) yield* wayAt(wanted, present, above, way[i + 1]);
  const isSetAside = (each: string): boolean => isOwn(each) || (isQuota(each) && !isQuota(path));
  let count = 0;
  for (const [each, znode] of walk(tree, path, isSetAside)) {
    yield* stepsAt(wanted, present, each, znode);
    if (++count % znodesPerPause === 0) yield pause;
  }
  // A quota that is there first would refuse what it was set for later.
  const quota = quotaOf(path);
  if (isQuota(path) || !tree.has(quota)) return;
  for (const above of pathsAbove(quota)) yield* wayAt(wanted, present, above, null);
  for (const [each, znode] of walk(tree, quota))
    if (!isRaisedQuota(present, each, znode)) yield* stepsAt(wanted, present, each, znode);
}

function quotaOf(path: string): string {
  return path === "/" ? quotaRoot : `${quotaRoot}${path}`;
}

/**
 * Yields the changes that come first, because quotas may have no room for the others: deletions and higher
 * quotas. A server looks at what is committed, not at what the same transaction has done before.
 */
export function* roomFor(wanted: Wanted, present: Znodes): Generator<Change, undefined> {
  const { tree, path } = wanted;
  if (wanted.deletes) yield* deletions(wanted, present);
  if (isQuota(path)) return;
  for (const [each, znode] of walk(tree, quotaOf(path)))
    if (isRaisedQuota(present, each, znode)) yield* stepsAt(wanted, present, each, znode);
}

/** Whether a quota lets more in than the present one, which would refuse some of the wanted znodes. */
function isRaisedQuota(present: Znodes, path: string, { data }: Znode): boolean {
  const found = path.endsWith(`/${limitNodeName}`) ? present.at(path) : undefined;
  if (found === undefined) return false;
  const [limits, now] = [data, found.data].map((text) => StatsTrack.parse(text));
  return (["countHardLimit", "byteHardLimit"] as const).some(
    (limit) => now[limit] > -1n && (limits[limit] === -1n || limits[limit] > now[limit]),
  );
}

/** Yields deletions, children before their parents. */
function* deletions(wanted: Wanted, present: Znodes): Generator<Change, undefined> {
  const { tree, path } = wanted;
  const unwanted: [path: string, version: number, isEphemeral: boolean][] = [];
  let count = 0;
  for (const root of withQuotas(path))
    for (const [each, { kind, version }] of walk(present, root, isOwn)) {
      if (++count % znodesPerPause === 0) yield pause;
      const isWanted = tree.lasts(each);
      if (!fixedPaths.has(each) && !(isWanted && kind !== "normal"))
        unwanted.push([each, version, kind === "normal" && !isWanted]);
    }
  const kept = new Set<string>();
  for (const [each, version, staysWithSession] of unwanted.reverse())
    if (staysWithSession || kept.has(each)) {
      kept.add(parentPath(each));
      yield { kind: "kept", path: each };
    } else yield { kind: "delete", path: each, version };
}

/** Whether a path belongs to the server, where sequence numbers do not matter. */
function isServers(path: string): boolean {
  return path === "/zookeeper" || isOwn(path) || isQuota(path);
}

/**
 * Creates a znode that leads to wanted ones, if it is missing.
 *
 * @param child The next znode on that way. Null if sequence numbers do not matter.
 */
function* wayAt(
  { tree }: Wanted,
  present: Znodes,
  path: string,
  child: string | null,
): Generator<Change, undefined> {
  const znode = tree.at(path);
  if (znode === undefined) return;
  const found = present.at(path);
  if (found === undefined) yield { kind: "create", path, znode };
  if (child === null || isServers(path) || present.has(child)) return;
  const now = found?.created ?? 0;
  // The child that is created takes a number, too.
  const count = (found === undefined ? znode.created : nextAfterChild(child, now)) - now - 1;
  if (count > 0) yield raiseBy(tree, present, path, count);
}

function* stepsAt(wanted: Wanted, present: Znodes, path: string, znode: Znode): Generator<Change, undefined> {
  if (znode.kind === "normal") return yield { kind: "ephemeral", path };
  const isOnlyWay = wanted.isOnlyWay(path);
  const now = present.at(path);
  if (now === undefined || (wanted.deletes && now.kind === "normal")) {
    yield { kind: "create", path, znode };
    yield* raiseOf(wanted, present, path, znode.created, 0);
    return;
  }
  if (!isOnlyWay) yield* differences(path, znode, now, wanted.keptAt?.(path) ?? []);
  yield* raiseOf(wanted, present, path, znode.created, now.created);
}

function* differences(
  path: string,
  znode: Znode,
  now: Znode,
  kept: readonly KeptField[],
): Generator<Change, undefined> {
  if (znode.kind !== "void" && now.kind === "void") yield { kind: "unseen", path };
  if (!kept.includes("data") && !isCount(path) && !isSameData(now.data, znode.data))
    yield { kind: "set", path, data: znode.data, version: now.version };
  if (!kept.includes("acl") && !isSameAcl(aclOf(now), aclOf(znode)))
    yield { kind: "acl", path, acl: aclOf(znode), version: now.aversion };
}

function aclOf({ acl }: Znode): readonly ACL[] {
  return acl.length === 0 ? openAcl : acl;
}

/**
 * Yields how far the next sequence number has to rise beside the children that are created anyway. This comes
 * before those children, and before clients can create any: they would get numbers that others have had.
 */
function* raiseOf(
  { tree, deletes }: Wanted,
  present: Znodes,
  path: string,
  next: number,
  now: number,
): Generator<Change, undefined> {
  // The earlier state of a server has the right number. Lines that somebody has chosen or written may not.
  if ((deletes && next <= now) || isServers(path)) return;
  const prefix = path === "/" ? "/" : `${path}/`;
  let created = 0;
  let wanted = next;
  for (const name of tree.namesAt(path)) {
    const child = prefix + name;
    if (!tree.lasts(child) || present.has(child)) continue;
    created++;
    if (!deletes) wanted = Math.max(wanted, nextAfterChild(child, now));
  }
  const count = wanted - now - created;
  if (count > 0) yield raiseBy(tree, present, path, count);
}

function raiseBy(tree: Znodes, present: Znodes, path: string, count: number): Change {
  let child = path === "/" ? "/~" : `${path}/~`;
  while (tree.has(child) || present.has(child)) child += "~";
  return { kind: "raise", path, count, child };
}

/** jute.maxbuffer of a server that nobody has configured. */
export const requestBytesMax = 0xfffff;

/** Sequence numbers that are taken in the transaction that creates their znode, and bytes that this takes. */
const raisesAtOnce = 2000;
const raiseBytesAtOnce = 400_000;

/**
 * Takes a new znode whose numbers need several transactions, and the ACL that it has to get in the end. Until
 * then clients cannot create children there.
 */
export type Lock = (path: string, acl: readonly ACL[]) => void;

/**
 * Yields the operations of changes, those in one array for one transaction. An ACL needs a request of its
 * own, so it has none.
 *
 * @param lock Null without the rights of a super user.
 */
export function* opsOf(changes: Iterable<Change>, lock: Lock | null): Generator<OpGroup, undefined> {
  // Waits for what comes next: its number may rise.
  let created: Extract<Change, { kind: "create" }> | null = null;
  for (const change of changes) {
    if (created !== null && change.path !== created.path) {
      yield* creation(created);
      created = null;
    }
    if (change.kind === "create") created = change;
    else if (change.kind === "raise") {
      yield* raiseOps(change, created, lock);
      created = null;
    } else if (change.kind === "set") {
      const { path, data, version } = change;
      yield { type: OpCode.setData, record: { path, data, version } };
    } else if (change.kind === "delete")
      yield { type: OpCode.delete, record: { path: change.path, version: change.version } };
  }
  if (created !== null) yield* creation(created);
}

function createOf(
  { path, znode }: Extract<Change, { kind: "create" }>,
  acl: readonly ACL[] = aclOf(znode),
): MultiRequestOp {
  return createLikeOp(path, { ...znode, acl });
}

/** Yields a creation, and the data apart if a request has room for it only without the ACL. */
function* creation(
  change: Extract<Change, { kind: "create" }>,
  acl?: readonly ACL[],
): Generator<OpGroup, undefined> {
  const { path, znode } = change;
  const create = createOf(change, acl);
  const set: MultiRequestOp = { type: OpCode.setData, record: { path, data: znode.data, version: 0 } };
  if (bytesOf(create) <= requestBytesMax || bytesOf(set) - headBytes > requestBytesMax) return yield create;
  yield createOf({ ...change, znode: { ...znode, data: null } }, acl);
  yield set;
}

/** Each child that comes and goes takes a number. Nobody sees it: both happen in one transaction. */
function* raiseOps(
  { path, count, child }: Extract<Change, { kind: "raise" }>,
  created: Extract<Change, { kind: "create" }> | null,
  lock: Lock | null,
): Generator<OpGroup, undefined> {
  const pair = [createOp(child, null), deleteOp(child)];
  const room = requestBytesMax - (created === null ? 0 : bytesOf(createOf(created)));
  const bytes = Math.max(0, Math.min(raiseBytesAtOnce, room));
  const fitting = Math.min(raisesAtOnce, Math.floor(bytes / (200 + 6 * path.length)));
  const atOnce = created === null ? 0 : Math.min(count, fitting);
  if (created !== null) {
    const isLocked = atOnce < count && lock !== null;
    if (isLocked) lock(path, aclOf(created.znode));
    // Only a superuser may create children, and only those may read who also may in the end.
    const acl = isLocked
      ? aclOf(created.znode).map(({ perms, id }) => ({ perms: perms & Perms.READ, id }))
      : undefined;
    // Clients must not find the new znode before its number is right.
    if (atOnce === 0) yield* creation(created, acl);
    else yield [createOf(created, acl), ...Array.from({ length: atOnce }, () => pair).flat()];
  }
  for (let i = atOnce; i < count; i++) yield pair;
}
