import { CreateMode } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { isInvalidQuotaWrite, quotaRoot } from "../../core/tree/quota/statsTrack.ts";
import { createErrorFromCode } from "../errors.ts";
import type { ReplyBody, RequestBody, RequestType } from "../session/pendingRequest.ts";
import type { Znode } from "./znodeSource.ts";

/** Sends a raw request and resolves with the response body. `path` is the path to report in errors. */
export type RequestSender = <Type extends RequestType>(
  type: Type,
  path: string,
  record: RequestBody<Type>,
) => Promise<ReplyBody<Type>>;

/** Grants all permissions to anyone. Most clients create znodes with this ACL. */
export const openAcl: ACL[] = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

/** Returns the ACL that applies to a znode. An empty ACL is open. */
export function getEffectiveAcl(acl: readonly ACL[]): readonly ACL[] {
  return acl.length === 0 ? openAcl : acl;
}

/** Grants all permissions to the identities with which the session has authenticated. */
export const creatorAllEntry: ACL = { perms: 31, id: { scheme: "auth", id: "" } };

/** An ACL entry that grants nothing. Used in place of an empty ACL, which servers reject. */
export const noAccessEntry: ACL = { perms: 0, id: { scheme: "world", id: "anyone" } };

const anyVersion = -1;

export function buildSetOp(path: string, data: Uint8Array | null): MultiRequestOp {
  return { type: OpCode.setData, record: { path, data, version: anyVersion } };
}

export function buildDeleteOp(path: string): MultiRequestOp {
  return { type: OpCode.delete, record: { path, version: anyVersion } };
}

export function buildCreateOp(path: string, data: Uint8Array | null): MultiRequestOp {
  return { type: OpCode.create, record: { path, data, acl: openAcl, flags: CreateMode.PERSISTENT } };
}

/**
 * Builds a create operation with the data, ACL and kind of the given znode. The znode must not be ephemeral.
 */
export function buildCreateOpFromZnode(path: string, { data, acl, kind, ttlMs }: Znode): MultiRequestOp {
  const record = { path, data, acl: [...acl] };
  switch (kind) {
    case "container":
      return { type: OpCode.createContainer, record: { ...record, flags: CreateMode.CONTAINER } };
    case "ttl": {
      const flags = CreateMode.PERSISTENT_WITH_TTL;
      return { type: OpCode.createTTL, record: { ...record, flags, ttl: BigInt(ttlMs) } };
    }
    default:
      return { type: OpCode.create, record: { ...record, flags: CreateMode.PERSISTENT } };
  }
}

/**
 * Maximum number of operations per transaction. A transaction of this size blocks other clients for a few
 * milliseconds.
 */
const maxBatchOps = 5000;
/** Upper bound on the size of an operation, excluding its path, data and ACL. */
export const opOverheadBytes = 64;

/** Thrown for an operation that exceeds the maximum request size. */
export class OpTooLargeError extends Error {
  constructor(path: string, sizeBytes: number, maxRequestBytes: number) {
    super(`${path}: request of ${sizeBytes} bytes exceeds jute.maxbuffer (${maxRequestBytes})`);
    this.name = "OpTooLargeError";
  }
}

/** Returns an upper bound on the encoded size of an operation. */
export function estimateOpBytes({ record }: MultiRequestOp): number {
  const dataBytes = "data" in record ? (record.data?.length ?? 0) : 0;
  const acl: readonly ACL[] = "acl" in record ? (record.acl ?? []) : [];
  const aclBytes = acl.reduce(
    (sum, { id }) => sum + 16 + estimateStringBytes(id.scheme) + estimateStringBytes(id.id),
    0,
  );
  return opOverheadBytes + estimateStringBytes(record.path) + dataBytes + aclBytes;
}

/** Returns an upper bound on the encoded size of a string. */
function estimateStringBytes(text: string | null): number {
  if (text === null) return 0;
  let sizeBytes = text.length;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 0x7f) sizeBytes += 2;
  return sizeBytes;
}

/** One operation, or several that must be in the same transaction. */
export type OpGroup = MultiRequestOp | readonly MultiRequestOp[];

/**
 * Splits operations, in order, into as few transactions as the server's request size limit allows. A small
 * change is therefore a single transaction, which clients observe atomically. Throws `OpTooLargeError` if an
 * operation exceeds the limit.
 *
 * @param maxRequestBytes The server's jute.maxbuffer.
 */
export function* batchOps(
  groups: Iterable<OpGroup>,
  maxRequestBytes: number,
): Generator<MultiRequestOp[], undefined> {
  let batch: MultiRequestOp[] = [];
  let batchBytes = 0;
  for (const group of groups) {
    const ops = "type" in group ? [group] : group;
    let groupBytes = 0;
    for (const op of ops) groupBytes += estimateOpBytes(op);
    if (groupBytes - opOverheadBytes * ops.length > maxRequestBytes)
      throw new OpTooLargeError(getOpPath(ops[0]), groupBytes, maxRequestBytes);
    // Leave headroom, because the server's transaction is slightly larger than the request.
    const isFull = batchBytes + groupBytes > maxRequestBytes / 2 || batch.length + ops.length > maxBatchOps;
    if (batch.length > 0 && isFull) {
      yield batch;
      batch = [];
      batchBytes = 0;
    }
    batch.push(...ops);
    batchBytes += groupBytes;
  }
  if (batch.length > 0) yield batch;
}

export function getOpPath({ record }: MultiRequestOp): string {
  return record.path ?? "";
}

interface BatchOptions {
  /** The path to report if a multi fails as a whole. Defaults to the path of the first operation. */
  readonly multiPath?: string;
  /** Creates the error for the operation that caused a multi to fail. */
  readonly toError?: (op: MultiRequestOp, code: number) => Error;
}

/** As the last operation of a multi, makes Zabra accept the invalid quota znodes of a backup or export. */
const restoreMarker: MultiRequestOp = {
  type: OpCode.check,
  record: { path: quotaRoot, version: anyVersion },
};

function needsRestoreMarker(op: MultiRequestOp): boolean {
  return "data" in op.record && isInvalidQuotaWrite(getOpPath(op), op.record.data);
}

/** Applies one or more operations atomically. Rejects with the error of the operation that failed. */
export async function sendBatch(
  send: RequestSender,
  ops: MultiRequestOp[],
  {
    multiPath = getOpPath(ops[0]),
    toError = (op, code) => createErrorFromCode(code, getOpPath(op)),
  }: BatchOptions = {},
): Promise<void> {
  const sentOps = ops.some(needsRestoreMarker) ? [...ops, restoreMarker] : ops;
  const [firstOp] = sentOps;
  // Send a single operation unwrapped so that it can use all of `jute.maxbuffer`. `check` is only valid
  // inside a multi.
  if (sentOps.length === 1 && firstOp.type !== OpCode.check)
    return void (await send(firstOp.type, getOpPath(firstOp), firstOp.record));
  const results = await send(OpCode.multi, multiPath, sentOps);
  // Operations that precede the failed operation are also reported as errors, but with code 0.
  for (const [i, { type, record }] of results.entries())
    if (type === OpCode.error && record.err !== 0) throw toError(sentOps[i], record.err);
}
