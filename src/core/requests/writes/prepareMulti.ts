import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { CreateRequest } from "../../../../protocol/records/client.ts";
import { readMultiRequestOp, type MultiRequestOp } from "../../../../protocol/records/multiRecords.ts";
import { quotaRoot } from "../../tree/quota/statsTrack.ts";
import type { PrepContext, PrepResult, Submission } from "./prepContext.ts";
import {
  isCreateMode,
  isTtlMode,
  prepareCheck,
  prepareCreate,
  prepareDelete,
  prepareSetData,
} from "./prepareZnodeOps.ts";
import { createErrorOp, type TxnOp } from "./txnOp.ts";

/** Returns whether the operation is a read, which is only valid in a multiRead. */
export function isReadOp(op: MultiRequestOp): boolean {
  return op.type === OpCode.getData || op.type === OpCode.getChildren;
}

/**
 * Thrown for a create with a null ACL list inside a multi. ZooKeeper fails the request before assigning a
 * zxid.
 */
class MissingAclError extends JuteError {
  constructor(offset: number) {
    super("VALUE", offset, "null", "MultiRequest.acl");
    this.name = "MissingAclError";
  }
}

/**
 * Decodes the operations of a multi (MultiOperationRecord.deserialize). Returns null (MARSHALLINGERROR) if
 * the request is truncated, contains an unknown operation, or mixes reads and writes. Also returns null if a
 * create other than createTTL has invalid flags or a TTL mode.
 *
 * Throws JuteError for a create with a null ACL list. That request is also rejected, but does not consume a
 * zxid.
 *
 * @param maxCount The number of operations after which the rest is neither decoded nor validated.
 */
export function readMultiOps(reader: JuteReader, maxCount = Infinity): MultiRequestOp[] | null {
  try {
    return readOpsUntilEndMarker(reader, maxCount);
  } catch (error) {
    if (error instanceof JuteError && !(error instanceof MissingAclError)) return null;
    throw error;
  }
}

function readOpsUntilEndMarker(reader: JuteReader, maxCount: number): MultiRequestOp[] | null {
  const ops: MultiRequestOp[] = [];
  for (;;) {
    const type = reader.readInt();
    const isDone = reader.readBoolean();
    reader.readInt();
    if (isDone || ops.length >= maxCount) return ops;
    const op = readOp(reader, type);
    if (op === null || (ops.length > 0 && isReadOp(ops[0]) !== isReadOp(op))) return null;
    ops.push(op);
  }
}

function readOp(reader: JuteReader, type: number): MultiRequestOp | null {
  const op = readMultiRequestOp(reader, type);
  switch (op.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
      if (!isCreateMode(op.record.flags)) return null;
      if (op.record.acl === null) throw new MissingAclError(reader.position);
      return isTtlMode(op.record.flags) ? null : buildCreateOp(op.type, op.record);
    case OpCode.createTTL:
      return isTtlMode(op.record.flags) ? op : buildCreateOp(OpCode.create, op.record);
    default:
      return op;
  }
}

/**
 * Builds a create operation. In a multi, the CONTAINER mode overrides the opcode with createContainer
 * (Op.Create.getOpcode).
 */
function buildCreateOp(
  type: typeof OpCode.create | typeof OpCode.create2 | typeof OpCode.createContainer,
  record: CreateRequest,
): MultiRequestOp {
  return { type: record.flags === CreateMode.CONTAINER ? OpCode.createContainer : type, record };
}

/**
 * Prepares a multi. Each operation sees the changes made by earlier operations, and the first failure rolls
 * back all changes. As in ZooKeeper, the operations before the failed one are logged as originally prepared,
 * and are converted to errors when the transaction is applied (spec/disk.md#txn-records).
 */
export function prepareMulti(
  context: PrepContext,
  request: Submission,
  ops: readonly MultiRequestOp[] | null,
): PrepResult {
  if (ops === null || ops.some((op) => isReadOp(op) || op.record.path === null))
    return ErrorCode.MARSHALLINGERROR;
  context.changes.beginMulti();
  const txns: TxnOp[] = [];
  const isRestore = isRestoreMarker(ops.at(-1));
  let hasFailed = false;
  for (const op of ops) {
    if (hasFailed) {
      txns.push(createErrorOp(ErrorCode.RUNTIMEINCONSISTENCY));
      continue;
    }
    const result = prepareOp(context, request, op, isRestore);
    if (typeof result === "number") {
      // An unexpected failure, such as a null ID in an ACL, fails the entire request rather than a single
      // operation.
      if (result === ErrorCode.MARSHALLINGERROR) {
        context.changes.rollback();
        return result;
      }
      hasFailed = true;
      context.changes.rollback();
      txns.push(createErrorOp(result));
    } else {
      txns.push(result);
    }
  }
  if (!hasFailed) context.changes.endMulti();
  return { type: OpCode.multi, record: txns };
}

/**
 * Returns whether the last operation of a multi marks the multi as a restore of stored data.
 *
 * DIFFERS: such a multi may write invalid quota znodes, because backups and exports of earlier releases can
 * contain them. The marker is a check of /zookeeper/quota, which has no effect on other servers.
 */
function isRestoreMarker(op: MultiRequestOp | undefined): boolean {
  return op?.type === OpCode.check && op.record.path === quotaRoot;
}

function prepareOp(
  context: PrepContext,
  request: Submission,
  op: MultiRequestOp,
  isRestore: boolean,
): PrepResult {
  switch (op.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
      return prepareCreate(context, request, op.type, op.record, -1n, isRestore);
    case OpCode.createTTL:
      return prepareCreate(context, request, op.type, op.record, op.record.ttl, isRestore);
    case OpCode.delete:
      return prepareDelete(context, request, op.record);
    case OpCode.setData:
      return prepareSetData(context, request, op.record, isRestore);
    case OpCode.check:
      return prepareCheck(context, request, op.record);
    default:
      return ErrorCode.MARSHALLINGERROR;
  }
}
