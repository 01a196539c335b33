import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateMode, Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { requestBodyOf } from "../../../../protocol/records/bodiesByOpcode.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { TxnOp } from "../../../../protocol/records/txnBody.ts";
import { newZnode, parentOf, worldMay, type ReferenceTree, type Znode } from "./referenceTree.ts";

/** The combined fields of all write requests. */
interface WriteOp {
  readonly type: number;
  readonly record: {
    readonly path: string | null;
    readonly data?: Uint8Array | null;
    readonly acl?: readonly ACL[] | null;
    readonly flags?: number;
    readonly version?: number;
  };
}

/** A request as the leader received it. */
export interface WriteRequest {
  readonly type: number;
  readonly sessionId: bigint;
  /** False for requests that the server generates, such as closing an expired session. */
  readonly fromClient: boolean;
  readonly body: Uint8Array;
}

export interface WriteOutcome {
  /** The error of the first operation that failed; 0 if all succeeded. */
  readonly err: number;
  /** The path of each operation, including any sequence number. */
  readonly paths: readonly string[];
  /** Describes how the leader's decision contradicts the reference tree, or null if they agree. */
  readonly contradiction: string | null;
}

const createTypes: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
]);

/** Request types that modify znodes. */
export const writeTypes: ReadonlySet<number> = new Set([
  ...createTypes,
  OpCode.delete,
  OpCode.setData,
  OpCode.setACL,
  OpCode.multi,
]);

/** Errors that depend only on the state of the tree. */
export const treeErrors: ReadonlySet<number> = new Set([
  ErrorCode.NONODE,
  ErrorCode.NODEEXISTS,
  ErrorCode.BADVERSION,
  ErrorCode.NOTEMPTY,
  ErrorCode.NOCHILDRENFOREPHEMERALS,
]);

/**
 * Executes a committed request on the reference tree. Only the result code is taken from the transaction; the
 * changes are derived from the request. A successful write must satisfy its preconditions, and an error must
 * be explained by the state of the tree.
 */
export function executeWrite(
  tree: ReferenceTree,
  request: WriteRequest,
  zxid: bigint,
  txn: TxnOp,
  checksAcls: boolean,
): WriteOutcome {
  const txnOps = txn.type === OpCode.multi ? txn.record : [txn];
  const errors = txnOps.map((op) => (op.type === OpCode.error ? op.record.err : 0));
  const failedAt = errors.findIndex((err) => err !== 0);
  const err = errors[failedAt] ?? 0;
  const paths: string[] = [];
  if (err !== 0 && !treeErrors.has(err) && err !== ErrorCode.NOAUTH)
    return { err, paths, contradiction: null };
  let contradiction: string | null = null;
  for (const [index, op] of decode(request).entries()) {
    const path = pathOf(tree, op);
    const causes = errorCauses(tree, op, path, checksAcls);
    if (index === failedAt) {
      const hasCause = causes.includes(err) || (err === ErrorCode.NOAUTH && !isAllowedToAll(tree, op, path));
      if (!hasCause) contradiction ??= `operation ${op.type} on ${path} fails with ${err} for no reason`;
      tree.rollBack(zxid);
      break;
    }
    if (causes.length > 0) contradiction ??= `operation ${op.type} on ${path} must fail with ${causes[0]}`;
    execute(tree, op, path, request.sessionId, zxid);
    paths.push(path);
  }
  return { err, paths, contradiction };
}

function decode({ type, body }: WriteRequest): readonly WriteOp[] {
  const record = requestBodyOf(type)?.decode(body);
  return type === OpCode.multi ? (record as WriteOp[]) : [{ type, record } as WriteOp];
}

function pathOf(tree: ReferenceTree, { type, record: { path, flags } }: WriteOp): string {
  const isSequential =
    flags === CreateMode.PERSISTENT_SEQUENTIAL ||
    flags === CreateMode.EPHEMERAL_SEQUENTIAL ||
    flags === CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL;
  if (path === null || !createTypes.has(type) || !isSequential) return path ?? "";
  return path + String(tree.get(parentOf(path))?.createdChildren ?? 0).padStart(10, "0");
}

/** Returns all errors that the operation could fail with on this tree, in no particular order. */
function errorCauses(tree: ReferenceTree, op: WriteOp, path: string, checksAcls: boolean): number[] {
  const { type, record } = op;
  const znode = tree.get(path);
  const guard = guardOf(tree, op, path);
  const causes: number[] = [];
  const isOpenOrClosedToAll = guard?.acl.every(({ id }) => id.scheme === "world") === true;
  if (checksAcls && isOpenOrClosedToAll && !isAllowedToAll(tree, op, path)) causes.push(ErrorCode.NOAUTH);
  if (createTypes.has(type)) {
    if (guard === null) causes.push(ErrorCode.NONODE);
    if (guard?.kind === "ephemeral") causes.push(ErrorCode.NOCHILDRENFOREPHEMERALS);
    if (znode !== null) causes.push(ErrorCode.NODEEXISTS);
    return causes;
  }
  if (znode === null) return [...causes, ErrorCode.NONODE];
  const version = type === OpCode.setACL ? znode.aversion : znode.version;
  if (record.version !== -1 && record.version !== version) causes.push(ErrorCode.BADVERSION);
  if (type === OpCode.delete && znode.numChildren > 0) causes.push(ErrorCode.NOTEMPTY);
  return causes;
}

/** Returns the znode whose ACL governs the operation. */
function guardOf(tree: ReferenceTree, { type }: WriteOp, path: string): Znode | null {
  return tree.get(createTypes.has(type) || type === OpCode.delete ? parentOf(path) : path);
}

function isAllowedToAll(tree: ReferenceTree, op: WriteOp, path: string): boolean {
  const permsByType: Readonly<Record<number, number>> = {
    [OpCode.delete]: Perms.DELETE,
    [OpCode.setData]: Perms.WRITE,
    [OpCode.setACL]: Perms.ADMIN,
    [OpCode.check]: Perms.READ,
  };
  const guard = guardOf(tree, op, path);
  return guard === null || worldMay(guard, permsByType[op.type] ?? Perms.CREATE);
}

function execute(
  tree: ReferenceTree,
  { type, record }: WriteOp,
  path: string,
  sessionId: bigint,
  zxid: bigint,
): void {
  const { data = null, acl = null, flags = 0 } = record;
  if (type === OpCode.delete) tree.delete(path, zxid);
  else if (type === OpCode.setData) tree.setData(path, zxid, data);
  else if (type === OpCode.setACL) tree.setAcl(path, zxid, acl ?? []);
  else if (createTypes.has(type)) {
    const kind = kindOf(flags);
    tree.create(path, zxid, newZnode(kind, data, acl ?? [], kind === "ephemeral" ? sessionId : 0n, zxid));
  }
}

function kindOf(flags: number): Znode["kind"] {
  if (flags === CreateMode.EPHEMERAL || flags === CreateMode.EPHEMERAL_SEQUENTIAL) return "ephemeral";
  if (flags === CreateMode.CONTAINER) return "container";
  return flags >= CreateMode.PERSISTENT_WITH_TTL ? "ttl" : "persistent";
}
