import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { getRequestCodec } from "../../../../protocol/records/bodiesByOpcode.ts";
import type { TxnOp } from "../../../../protocol/records/txnCodec.ts";
import {
  createOpCodes,
  getExpectedErrors,
  resolveAcl,
  type PrepState,
  type WriteContext,
  type WriteOp,
} from "./expectedErrors.ts";
import {
  createZnode,
  getParentPath,
  isServerOwned,
  type ReferenceTree,
  type Znode,
} from "./referenceTree.ts";
import { isRequestedAcl, isSameData } from "./znodeComparison.ts";

/** A request as the leader received it. */
export interface WriteRequest {
  readonly type: number;
  readonly sessionId: bigint;
  /** False for requests that the server generates, such as closing an expired session. */
  readonly isFromClient: boolean;
  readonly body: Uint8Array;
  readonly state: PrepState;
}

export interface WriteOutcome {
  /** The error of the first operation that failed; 0 if all succeeded. */
  readonly err: number;
  /** The path of each operation, including any sequence number. */
  readonly paths: readonly string[];
  /** Describes how the leader's decision contradicts the reference tree, or null if they agree. */
  readonly violation: string | null;
}

/** Request types that modify znodes. */
export const writeOpCodes: ReadonlySet<number> = new Set([
  ...createOpCodes,
  OpCode.delete,
  OpCode.setData,
  OpCode.setACL,
  OpCode.multi,
]);

/** Errors that depend only on the state of the tree. */
export const treeStateErrorCodes: ReadonlySet<number> = new Set([
  ErrorCode.NONODE,
  ErrorCode.NODEEXISTS,
  ErrorCode.BADVERSION,
  ErrorCode.NOTEMPTY,
  ErrorCode.NOCHILDRENFOREPHEMERALS,
]);

/** Errors that depend on the session, which other oracles check. */
const sessionErrorCodes: ReadonlySet<number> = new Set([
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
  ErrorCode.UNKNOWNSESSION,
  ErrorCode.EPHEMERALONLOCALSESSION,
]);

/**
 * Executes a committed request on the reference tree. The changes are derived from the request. Returns a
 * violation if the transaction or its error differs from what a sequential server would produce.
 */
export function executeWrite(
  context: WriteContext,
  request: WriteRequest,
  zxid: bigint,
  txn: TxnOp,
): WriteOutcome {
  const { tree } = context;
  const txnOps = txn.type === OpCode.multi ? txn.record : [txn];
  const errors = txnOps.map((op) => (op.type === OpCode.error ? op.record.err : 0));
  const err = errors.find((error) => error !== 0) ?? 0;
  const paths: string[] = [];
  if (sessionErrorCodes.has(err)) return { err, paths, violation: null };
  const ops = decodeOps(request);
  if (err === ErrorCode.MARSHALLINGERROR) {
    const isExpected = ops === null || ops.some(isMalformed);
    return { err, paths, violation: isExpected ? null : "a valid request was rejected as malformed" };
  }
  if (ops?.length !== txnOps.length)
    return { err, paths, violation: "the transaction does not have the operations of its request" };
  let violation: string | null = null;
  for (const [index, op] of ops.entries()) {
    const path = resolvePath(tree, op);
    const expectedErrors = getExpectedErrors(context, op, path);
    if (!expectedErrors.includes(errors[index]))
      violation ??=
        `operation type ${op.type} on ${path} had result ${errors[index]} instead of ` +
        expectedErrors.join(" or ");
    if (errors[index] !== 0) {
      tree.rollback(zxid);
      break;
    }
    applyOp(context, op, path, request.sessionId, zxid);
    const field = findWrongTxnField(tree, op, path, txnOps[index]);
    if (field !== null) violation ??= `the transaction for type ${op.type} on ${path} has the wrong ${field}`;
    paths.push(path);
  }
  return { err, paths, violation };
}

/** Returns the operations of a write, or null if it cannot be decoded. */
export function decodeOps({ type, body }: Pick<WriteRequest, "type" | "body">): readonly WriteOp[] | null {
  try {
    const record = getRequestCodec(type)?.decode(body);
    return type === OpCode.multi ? (record as WriteOp[]) : [{ type, record } as WriteOp];
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}

/** Returns whether the operation can make its whole request fail with MARSHALLINGERROR. */
export function isMalformed({ type, record: { path, acl, flags = 0 } }: WriteOp): boolean {
  const isRead = type === OpCode.getData || type === OpCode.getChildren;
  return isRead || path === null || acl === null || flags > CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL;
}

/** Compares the transaction of a successful operation with the reference tree after that operation. */
function findWrongTxnField(tree: ReferenceTree, op: WriteOp, path: string, txn: TxnOp): string | null {
  const record = txn.record as WriteOp["record"] & { ephemeral?: boolean; parentCVersion?: number };
  const getKind = (type: number): number => (type === OpCode.create2 ? OpCode.create : type);
  if (getKind(txn.type) !== getKind(op.type)) return "type";
  if (record.path !== path) return "path";
  const znode = tree.get(path);
  if (znode === null || isServerOwned(path)) return null;
  if (record.data !== undefined && !isSameData(record.data, znode.data)) return "data";
  if (record.acl !== undefined && !isRequestedAcl(record.acl ?? [], znode.acl)) return "ACL";
  if (record.ttl !== op.record.ttl) return "TTL";
  if ((record.ephemeral ?? false) !== (createOpCodes.has(op.type) && znode.kind === "ephemeral"))
    return "ephemeral flag";
  // A check logs the next version, as in ZooKeeper.
  const version =
    op.type === OpCode.setACL ? znode.aversion : znode.version + Number(op.type === OpCode.check);
  if (record.version !== undefined && record.version !== version) return "version";
  const parentPath = getParentPath(path);
  if (record.parentCVersion === undefined || isServerOwned(parentPath)) return null;
  return record.parentCVersion === tree.get(parentPath)?.createdChildren ? null : "parentCVersion";
}

function resolvePath(tree: ReferenceTree, { type, record: { path, flags } }: WriteOp): string {
  const isSequential =
    flags === CreateMode.PERSISTENT_SEQUENTIAL ||
    flags === CreateMode.EPHEMERAL_SEQUENTIAL ||
    flags === CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL;
  if (path === null || !createOpCodes.has(type) || !isSequential) return path ?? "";
  return path + String(tree.get(getParentPath(path))?.createdChildren ?? 0).padStart(10, "0");
}

function applyOp(
  context: WriteContext,
  { type, record }: WriteOp,
  path: string,
  sessionId: bigint,
  zxid: bigint,
): void {
  const { tree } = context;
  const { data = null, flags = 0 } = record;
  const acl = resolveAcl(context, record.acl ?? []);
  if (type === OpCode.delete) tree.delete(path, zxid);
  else if (type === OpCode.setData) tree.setData(path, zxid, data);
  else if (type === OpCode.setACL) tree.setAcl(path, zxid, acl);
  else if (createOpCodes.has(type)) {
    const kind = getZnodeKind(flags);
    tree.create(path, zxid, createZnode(kind, data, acl, kind === "ephemeral" ? sessionId : 0n, zxid));
  }
}

function getZnodeKind(flags: number): Znode["kind"] {
  if (flags === CreateMode.EPHEMERAL || flags === CreateMode.EPHEMERAL_SEQUENTIAL) return "ephemeral";
  if (flags === CreateMode.CONTAINER) return "container";
  return flags >= CreateMode.PERSISTENT_WITH_TTL ? "ttl" : "persistent";
}
