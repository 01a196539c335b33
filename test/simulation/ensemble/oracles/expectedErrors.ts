// The result that a sequential server gives a write, with the error precedence of spec/client.md.
import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { CreateMode, Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { AuthId } from "../../../../src/core/auth/authId.ts";
import type { PrepOptions } from "../../../../src/core/requests/writes/prepContext.ts";
import { getParentPath, isGrantedToWorld, type ReferenceTree, type Znode } from "./referenceTree.ts";

/** Union of the fields in all write requests. */
export interface WriteOp {
  readonly type: number;
  readonly record: {
    readonly path: string | null;
    readonly data?: Uint8Array | null;
    readonly acl?: readonly ACL[] | null;
    readonly flags?: number;
    readonly version?: number;
    readonly ttl?: bigint;
  };
}

/** What the result of a write depends on, apart from the earlier writes. */
export interface PrepState {
  readonly authIds: readonly AuthId[];
  /** The last transaction that the leader had applied. Quotas ignore later proposals. */
  readonly appliedZxid: bigint;
  readonly isMemoryLow: boolean;
}

export interface WriteContext {
  readonly tree: ReferenceTree;
  readonly options: PrepOptions;
  readonly state: PrepState;
}

export const createOpCodes: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
]);

/** Whether a check rejects the write, or null if that depends on a missing `PrepState`. */
type Check = readonly [error: number, isRejected: boolean | null];

const reservedPaths = ["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"];
export const maxTtlMs = 2n ** 40n - 1n;

/**
 * Returns the result codes that the operation may have. There is only one unless the `PrepState` is missing.
 * @param path The operation's path, including any sequence number.
 */
export function getExpectedErrors(context: WriteContext, op: WriteOp, path: string): number[] {
  const errors: number[] = [];
  const listChecks = createOpCodes.has(op.type)
    ? listCreateChecks
    : op.type === OpCode.delete
      ? listDeleteChecks
      : listUpdateChecks;
  for (const [error, isRejected] of listChecks(context, op, path)) {
    if (isRejected !== false) errors.push(error);
    if (isRejected === true) return errors;
  }
  return [...errors, ErrorCode.OK];
}

/** Replaces each "auth" entry with the client's authenticated identities, if they are known. */
export function resolveAcl({ state }: WriteContext, acl: readonly ACL[]): readonly ACL[] {
  if (acl.every(({ id }) => id.scheme !== "auth")) return acl;
  const ids = state.authIds.filter(({ scheme }) => scheme === "digest");
  return acl.flatMap((entry) => (entry.id.scheme === "auth" ? ids.map((id) => ({ ...entry, id })) : [entry]));
}

function* listCreateChecks(context: WriteContext, { type, record }: WriteOp, path: string): Generator<Check> {
  const { tree, options } = context;
  const { flags = 0, ttl = -1n, data = null } = record;
  const hasTtl = flags >= CreateMode.PERSISTENT_WITH_TTL;
  yield [ErrorCode.BADARGUMENTS, flags < 0 || flags > CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL];
  yield [ErrorCode.UNIMPLEMENTED, hasTtl && !options.extendedTypesEnabled];
  yield [ErrorCode.BADARGUMENTS, hasTtl ? ttl < 1n || ttl > maxTtlMs : type === OpCode.createTTL];
  yield [ErrorCode.BADARGUMENTS, !path.includes("/") || path.includes("\0")];
  yield checkAclFormat(context, record.acl ?? []);
  const parent = tree.get(getParentPath(path));
  if (parent === null) return yield [ErrorCode.NONODE, true];
  yield checkPermission(context, parent, Perms.CREATE);
  yield [ErrorCode.BADARGUMENTS, !isValidPath(path)];
  yield [ErrorCode.NODEEXISTS, tree.get(path) !== null];
  yield [ErrorCode.NOCHILDRENFOREPHEMERALS, parent.kind === "ephemeral"];
  yield checkQuota(context, path, data?.length ?? 0, 1);
}

function* listDeleteChecks(context: WriteContext, { record }: WriteOp, path: string): Generator<Check> {
  const { tree } = context;
  yield [ErrorCode.BADARGUMENTS, !path.includes("/") || path.includes("\0") || reservedPaths.includes(path)];
  const parent = tree.get(getParentPath(path));
  if (parent === null) return yield [ErrorCode.NONODE, true];
  yield checkPermission(context, parent, Perms.DELETE);
  const znode = tree.get(path);
  if (znode === null) return yield [ErrorCode.NONODE, true];
  yield [ErrorCode.BADVERSION, record.version !== -1 && record.version !== znode.version];
  yield [ErrorCode.NOTEMPTY, znode.numChildren > 0];
}

/** Covers setData, setACL and check. */
function* listUpdateChecks(context: WriteContext, { type, record }: WriteOp, path: string): Generator<Check> {
  const isSetAcl = type === OpCode.setACL;
  yield [ErrorCode.BADARGUMENTS, !isValidPath(path)];
  if (isSetAcl) yield checkAclFormat(context, record.acl ?? []);
  const znode = context.tree.get(path);
  if (znode === null) return yield [ErrorCode.NONODE, true];
  const dataPerms = type === OpCode.setData ? Perms.WRITE : Perms.READ;
  yield checkPermission(context, znode, isSetAcl ? Perms.ADMIN : dataPerms);
  if (type === OpCode.setData)
    yield checkQuota(context, path, (record.data?.length ?? 0) - (znode.data?.length ?? 0), 0);
  const version = isSetAcl ? znode.aversion : znode.version;
  yield [ErrorCode.BADVERSION, record.version !== -1 && record.version !== version];
}

/** Knows only the kinds of invalid paths that the workloads send. */
function isValidPath(path: string): boolean {
  if (["\u0000", "\u0001", "\u007f", "\ufff0"].some((character) => path.includes(character))) return false;
  return path === "/" || (path.startsWith("/") && !/\/\.{0,2}(\/|$)/.test(path));
}

function checkAclFormat({ state }: WriteContext, acl: readonly ACL[]): Check {
  const schemes = acl.map(({ id }) => id.scheme);
  // The workloads use these names for a scheme that does not exist and for an ID that no scheme accepts.
  if (acl.length === 0 || schemes.includes("unknown") || acl.some(({ id }) => id.id === "invalid"))
    return [ErrorCode.INVALIDACL, true];
  if (!schemes.includes("auth")) return [ErrorCode.INVALIDACL, false];
  return [ErrorCode.INVALIDACL, state.authIds.every(({ scheme }) => scheme !== "digest")];
}

function checkPermission({ options, state }: WriteContext, znode: Znode, perms: number): Check {
  if (options.skipAcl || isGrantedToWorld(znode, perms)) return [ErrorCode.NOAUTH, false];
  const ids = znode.acl.filter((entry) => (entry.perms & perms) !== 0).map(({ id }) => id);
  const isAllowed = state.authIds.some(
    ({ scheme, id }) => scheme === "super" || ids.some((other) => other.scheme === scheme && other.id === id),
  );
  if (isAllowed) return [ErrorCode.NOAUTH, false];
  return [ErrorCode.NOAUTH, ids.some(({ scheme }) => scheme === "auth") ? null : true];
}

/** Knows only quotas on top-level znodes, which are the only ones that the clients set. */
function checkQuota(context: WriteContext, path: string, addedBytes: number, addedCount: number): Check {
  const { tree, options, state } = context;
  if (state.isMemoryLow && (addedBytes > 0 || addedCount > 0)) return [ErrorCode.QUOTAEXCEEDED, true];
  if (!options.enforceQuota) return [ErrorCode.QUOTAEXCEEDED, false];
  const root = `/${path.split("/")[1]}`;
  const limits = tree.get(`/zookeeper/quota${root}/zookeeper_limits`, state.appliedZxid)?.data;
  const match = /byteHardLimit=(-?\d+);countHardLimit=(-?\d+)/.exec(Buffer.from(limits ?? []).toString());
  if (match === null) return [ErrorCode.QUOTAEXCEEDED, false];
  let [bytes, count] = [addedBytes, addedCount];
  for (const candidate of tree.listKnownPaths()) {
    const znode = `${candidate}/`.startsWith(`${root}/`) ? tree.get(candidate, state.appliedZxid) : null;
    bytes += znode?.data?.length ?? 0;
    count += znode === null ? 0 : 1;
  }
  const isOver = (usage: number, limit: string): boolean => limit !== "-1" && usage > Number(limit);
  const isExceeded =
    (addedBytes !== 0 && isOver(bytes, match[1])) || (addedCount !== 0 && isOver(count, match[2]));
  return [ErrorCode.QUOTAEXCEEDED, isExceeded];
}
