import { OpCode } from "../../protocol/opcodes.ts";
import type { Stat } from "../../protocol/records/client.ts";
import type { MultiRequestOp, MultiResult as WireResult } from "../../protocol/records/multiRecords.ts";
import { bytesOf, createKinds, createOp, isSequential, type CreateForm, type Data } from "./createForm.ts";
import { anything, checkOps, version } from "../core/optionKinds.ts";
import { errorOfCode, type ZooKeeperError } from "./zooKeeperErrors.ts";

/**
 * One operation in a multi. The first key names the operation, and its value is the path. If `version` is
 * omitted, any version matches.
 */
export type MultiOp =
  | { readonly check: string; readonly version?: number }
  | ({ readonly create: string; readonly data?: Data } & CreateForm)
  | { readonly set: string; readonly data: Data; readonly version?: number }
  | { readonly delete: string; readonly version?: number };

/**
 * The result of an operation. A `create` returns the path and stat, a `set` returns the stat, and other
 * operations return neither. Older servers, such as ZooKeeper 3.6, return no stat for a `create`.
 */
export interface MultiResult {
  readonly path?: string;
  readonly stat?: Stat;
}

const opKinds = {
  check: { check: anything, version },
  create: { create: anything, data: anything, ...createKinds },
  set: { set: anything, data: anything, version },
  delete: { delete: anything, version },
};

/** Returns an operation's path as passed by the caller. */
function pathOfOp(op: MultiOp): string {
  if ("check" in op) return op.check;
  if ("create" in op) return op.create;
  return "set" in op ? op.set : op.delete;
}

/** Validates a path and prepends the chroot. */
type Full = (path: string, isSequential?: boolean) => string;

/**
 * Converts operations to their wire format. On invalid input, throws a TypeError that describes the expected
 * value.
 */
export function multiOps(ops: readonly MultiOp[], full: Full): MultiRequestOp[] {
  checkOps("multi", ops, opKinds);
  return ops.map((op) => multiOp(op, full));
}

function multiOp(op: MultiOp, full: Full): MultiRequestOp {
  const path = pathOfOp(op);
  if ("create" in op) return createOp(full(path, isSequential(op.mode)), op.data ?? "", op);
  const { version: expected = -1 } = op;
  if ("check" in op) return { type: OpCode.check, record: { path: full(path), version: expected } };
  if ("set" in op)
    return { type: OpCode.setData, record: { path: full(path), data: bytesOf(op.data), version: expected } };
  return { type: OpCode.delete, record: { path: full(path), version: expected } };
}

/** Throws the error of the failed operation, if any. `pathAt` returns the path to include in the error. */
export function throwRefusal(results: readonly WireResult[], pathAt: (index: number) => string): void {
  // The operations before the failed one have code 0.
  results.forEach(({ type, record }, i) => {
    if (type === OpCode.error && record.err !== 0) throw errorOfCode(record.err, pathAt(i));
  });
}

/** Returns the results of a multi. If an operation failed, throws its error, which includes its path. */
export function multiResults(
  ops: readonly MultiOp[],
  results: readonly WireResult[],
  shown: (path: string) => string,
): MultiResult[] {
  throwRefusal(results, (i) => pathOfOp(ops[i]));
  return results.map(({ record }) => ({
    ...("path" in record && record.path !== null ? { path: shown(record.path) } : {}),
    ...("stat" in record ? { stat: record.stat } : {}),
  }));
}

/** One read in a multiRead. The key names the operation, and its value is the path. */
export type ReadOp = { readonly get: string } | { readonly children: string };

/** The result of one read. An `error` in one read does not affect the other reads. */
export type ReadResult =
  | { readonly data: Uint8Array; readonly stat: Stat; readonly error?: undefined }
  | { readonly children: readonly string[]; readonly error?: undefined }
  | { readonly error: ZooKeeperError };

const readKinds = { get: { get: anything }, children: { children: anything } };

const pathOf = (op: ReadOp): string => ("get" in op ? op.get : op.children);

/**
 * Converts reads to their wire format. On invalid input, throws a TypeError that describes the expected
 * value.
 * @param full Validates a path and prepends the chroot.
 */
export function readOps(ops: readonly ReadOp[], full: (path: string) => string): MultiRequestOp[] {
  checkOps("multiRead", ops, readKinds);
  return ops.map((op) => {
    const record = { path: full(pathOf(op)), watch: false };
    return { type: "get" in op ? OpCode.getData : OpCode.getChildren, record };
  });
}

export function readResults(ops: readonly ReadOp[], results: readonly WireResult[]): ReadResult[] {
  return results.map(({ type, record }, i) => {
    if (type === OpCode.getData) return { data: record.data ?? new Uint8Array(0), stat: record.stat };
    if (type === OpCode.getChildren) return { children: namesOf(record.children) };
    return { error: errorOfCode("err" in record ? record.err : 0, pathOf(ops[i])) };
  });
}

/** Returns the child names in sorted order. */
export function namesOf(children: readonly (string | null)[] | null): string[] {
  return (children ?? []).map((name) => name ?? "").sort();
}
