import { CreateMode, Perms } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import type { ACL, CreateRequest, CreateTTLRequest, Stat } from "../../protocol/records/client.ts";
import type { MultiRequestOp, MultiResult as WireMultiResult } from "../../protocol/records/multiRecords.ts";
import { formatPerms, parsePermLetter } from "../core/auth/aclFormat.ts";
import { encodeUtf8 } from "../core/auth/utf8AndLatin1.ts";
import {
  anyRule,
  checkOps,
  checkOptions,
  describeValue,
  stringRule,
  versionRule,
  type OptionRules,
} from "../util/optionValidation.ts";
import { findSimilarName } from "../util/similarNames.ts";
import { createErrorFromCode, type ZooKeeperError } from "./errors.ts";
import type { ClientPlatform } from "./platform.ts";
import { toResultBytes, toResultStat, type Bytes } from "./results.ts";

/** An ACL entry. `perms` consists of letters from `cdrwa`, for create, delete, read, write and admin. */
export interface AclEntry {
  readonly scheme: string;
  readonly id: string;
  readonly perms: string;
}

/**
 * The ACL of a znode. `open` grants all permissions to anyone, and `read` grants read permission to anyone.
 * `creator` grants all permissions only to clients with the same identity as the znode's creator.
 */
export type AclSpec = "open" | "read" | "creator" | readonly AclEntry[];

const aclShorthands: Readonly<Record<string, ACL>> = {
  open: { perms: Perms.ALL, id: { scheme: "world", id: "anyone" } },
  read: { perms: Perms.READ, id: { scheme: "world", id: "anyone" } },
  creator: { perms: Perms.ALL, id: { scheme: "auth", id: "" } },
};

const aclEntryRules: OptionRules<AclEntry> = {
  scheme: stringRule,
  id: stringRule,
  perms: { isValid: (value) => typeof value === "string", write: 'letters from "cdrwa", such as "r"' },
};

/**
 * Converts an ACL to its wire format. On invalid input, throws a TypeError that describes the expected value.
 */
export function encodeAcl(acl: AclSpec): ACL[] {
  if (typeof acl === "string" && Object.hasOwn(aclShorthands, acl)) return [aclShorthands[acl]];
  if (!Array.isArray(acl))
    throw new TypeError(
      `invalid acl: got ${describeValue(acl)}; use "open", "read", "creator" or an array of entries`,
    );
  return acl.map((entry: AclEntry) => {
    checkOptions("acl entry", entry, aclEntryRules, ["scheme", "id", "perms"]);
    return { perms: parsePerms(entry.perms), id: { scheme: entry.scheme, id: entry.id } };
  });
}

function parsePerms(letters: string): number {
  let perms = 0;
  for (const letter of letters) {
    const bit = parsePermLetter(letter);
    if (bit === 0) throw new TypeError(`invalid perms ${JSON.stringify(letters)}: use letters from "cdrwa"`);
    perms |= bit;
  }
  return perms;
}

/** Converts an ACL from its wire format to the entries returned to the caller. */
export function decodeAcl(acl: readonly ACL[] | null): AclEntry[] {
  return (acl ?? []).map(({ perms, id }) => ({
    scheme: id.scheme ?? "",
    id: id.id ?? "",
    perms: formatPerms(perms),
  }));
}

/** The data of a znode. Strings are encoded as UTF-8. */
export type Data = string | Uint8Array;

/** The create modes, named as in ZooKeeper. */
export type CreateModeName =
  "persistent" | "persistent-sequential" | "ephemeral" | "ephemeral-sequential" | "container";

/** The options that `zk.create` and a `create` operation in a multi have in common. */
export interface CreateParams {
  /** Defaults to `persistent`. */
  readonly mode?: CreateModeName;
  /** Defaults to `open`. */
  readonly acl?: AclSpec | undefined;
  /**
   * Time to live of a persistent znode. The znode is deleted if it has no children and has not changed for
   * this long. The servers need `extendedTypesEnabled=true`.
   */
  readonly ttlMs?: number;
}

/** Option rules shared by `create` and by creates in a multi. `encodeCreateOp` validates the values. */
export const createParamRules: OptionRules<CreateParams> = { mode: anyRule, acl: anyRule, ttlMs: anyRule };

const flagsByMode: Readonly<Record<CreateModeName, CreateMode>> = {
  persistent: CreateMode.PERSISTENT,
  "persistent-sequential": CreateMode.PERSISTENT_SEQUENTIAL,
  ephemeral: CreateMode.EPHEMERAL,
  "ephemeral-sequential": CreateMode.EPHEMERAL_SEQUENTIAL,
  container: CreateMode.CONTAINER,
};

/** A create request in wire format. The opcode depends on the mode. */
type CreateOp =
  | { readonly type: typeof OpCode.createTTL; readonly record: CreateTTLRequest }
  | {
      readonly type: typeof OpCode.create2 | typeof OpCode.createContainer;
      readonly record: CreateRequest;
    };

/** Converts data to bytes. On invalid input, throws a TypeError that describes the expected type. */
export function toBytes(data: Data): Uint8Array {
  if (typeof data === "string") return encodeUtf8(data);
  if (!ArrayBuffer.isView(data))
    throw new TypeError(`data must be a string or Uint8Array, got ${describeValue(data)}`);
  // Convert other views to a Uint8Array, because their `length` is not a byte count.
  return "BYTES_PER_ELEMENT" in data && data.BYTES_PER_ELEMENT === 1
    ? data
    : new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
}

/** Returns true if the server appends a sequence number to the path in this mode. */
export function isSequential(mode: CreateModeName | undefined): boolean {
  return mode === "persistent-sequential" || mode === "ephemeral-sequential";
}

/** Suggests the correct spelling of a mode name, or lists all names if none matches. */
function suggestMode(mode: unknown): string {
  const names = Object.keys(flagsByMode);
  const match = typeof mode === "string" ? findSimilarName(mode, names) : undefined;
  return match === undefined ? `one of ${names.join(", ")}` : JSON.stringify(match);
}

/** Builds a create request. On invalid input, throws a TypeError that describes the expected value. */
export function encodeCreateOp(path: string, data: Data, params: CreateParams): CreateOp {
  const { mode = "persistent", acl = "open", ttlMs } = params;
  if (!Object.hasOwn(flagsByMode, mode))
    throw new TypeError(`invalid mode ${describeValue(mode)}: use ${suggestMode(mode)}`);
  const record = { path, data: toBytes(data), acl: encodeAcl(acl), flags: flagsByMode[mode] };
  if (ttlMs === undefined)
    return { type: mode === "container" ? OpCode.createContainer : OpCode.create2, record };
  if (!Number.isSafeInteger(ttlMs) || ttlMs < 1 || !mode.startsWith("persistent"))
    throw new TypeError(
      `ttlMs requires a positive integer and a persistent mode, got ${describeValue(ttlMs)} with mode ` +
        `${mode}`,
    );
  const flags = isSequential(mode)
    ? CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL
    : CreateMode.PERSISTENT_WITH_TTL;
  return { type: OpCode.createTTL, record: { ...record, flags, ttl: BigInt(ttlMs) } };
}

/** One operation in a multi, such as `{ delete: "/a" }`. If `version` is omitted, any version matches. */
export type MultiOp =
  | { readonly check: string; readonly version?: number }
  | ({ readonly create: string; readonly data?: Data } & CreateParams)
  | { readonly set: string; readonly data: Data; readonly version?: number }
  | { readonly delete: string; readonly version?: number };

/**
 * The result of one operation in a multi: the path and stat for `create`, the stat for `set`, and neither for
 * other operations. Older servers, such as ZooKeeper 3.6, return no stat for a `create`.
 */
export interface MultiResult {
  readonly path?: string;
  readonly stat?: Stat;
}

const multiOpRules = {
  check: { check: anyRule, version: versionRule },
  create: { create: anyRule, data: anyRule, ...createParamRules },
  set: { set: anyRule, data: anyRule, version: versionRule },
  delete: { delete: anyRule, version: versionRule },
};

/** Returns an operation's path as passed by the caller. */
function getOpPath(op: MultiOp): string {
  if ("check" in op) return op.check;
  if ("create" in op) return op.create;
  return "set" in op ? op.set : op.delete;
}

/** Validates a path and prepends the chroot. */
type PathResolver = (path: string, isSequential?: boolean) => string;

/**
 * Converts operations to their wire format. On invalid input, throws a TypeError that describes the expected
 * value.
 */
export function encodeMultiOps(ops: readonly MultiOp[], resolvePath: PathResolver): MultiRequestOp[] {
  checkOps("multi", ops, multiOpRules);
  return ops.map((op) => encodeMultiOp(op, resolvePath));
}

function encodeMultiOp(op: MultiOp, resolvePath: PathResolver): MultiRequestOp {
  const path = getOpPath(op);
  if ("create" in op) return encodeCreateOp(resolvePath(path, isSequential(op.mode)), op.data ?? "", op);
  const { version: expectedVersion = -1 } = op;
  if ("check" in op)
    return { type: OpCode.check, record: { path: resolvePath(path), version: expectedVersion } };
  if ("set" in op)
    return {
      type: OpCode.setData,
      record: { path: resolvePath(path), data: toBytes(op.data), version: expectedVersion },
    };
  return { type: OpCode.delete, record: { path: resolvePath(path), version: expectedVersion } };
}

/** Throws the error of the failed operation, if any. `getPath` returns the path to include in the error. */
export function throwIfOpFailed(
  results: readonly WireMultiResult[],
  getPath: (index: number) => string,
): void {
  // Operations that precede the failed operation are also reported as errors, but with code 0.
  results.forEach(({ type, record }, i) => {
    if (type === OpCode.error && record.err !== 0) throw createErrorFromCode(record.err, getPath(i));
  });
}

/** Decodes the results of a multi. If an operation failed, throws an error with that operation's path. */
export function decodeMultiResults(
  ops: readonly MultiOp[],
  results: readonly WireMultiResult[],
  toClientPath: (path: string) => string,
): MultiResult[] {
  throwIfOpFailed(results, (i) => getOpPath(ops[i]));
  return results.map(({ record }) => ({
    ...("path" in record && record.path !== null ? { path: toClientPath(record.path) } : {}),
    ...("stat" in record ? { stat: toResultStat(record.stat) } : {}),
  }));
}

/** One read in a multiRead, such as `{ get: "/a" }`. */
export type ReadOp = { readonly get: string } | { readonly children: string };

/** The result of one read. An `error` in one read does not affect the other reads. */
export type ReadResult =
  | { readonly data: Bytes; readonly stat: Stat; readonly error?: undefined }
  | { readonly children: readonly string[]; readonly error?: undefined }
  | { readonly error: ZooKeeperError };

const readOpRules = { get: { get: anyRule }, children: { children: anyRule } };

const getReadPath = (op: ReadOp): string => ("get" in op ? op.get : op.children);

/**
 * Converts reads to their wire format. On invalid input, throws a TypeError that describes the expected
 * value.
 * @param resolvePath Validates a path and prepends the chroot.
 */
export function encodeReadOps(
  ops: readonly ReadOp[],
  resolvePath: (path: string) => string,
): MultiRequestOp[] {
  checkOps("multiRead", ops, readOpRules);
  return ops.map((op) => {
    const record = { path: resolvePath(getReadPath(op)), watch: false };
    return { type: "get" in op ? OpCode.getData : OpCode.getChildren, record };
  });
}

export function decodeReadResults(
  platform: ClientPlatform,
  ops: readonly ReadOp[],
  results: readonly WireMultiResult[],
): ReadResult[] {
  return results.map(({ type, record }, i) => {
    if (type === OpCode.getData)
      return { data: toResultBytes(platform, record.data), stat: toResultStat(record.stat) };
    if (type === OpCode.getChildren) return { children: toSortedNames(record.children) };
    return { error: createErrorFromCode("err" in record ? record.err : 0, getReadPath(ops[i])) };
  });
}

/** Returns the child names in sorted order. */
export function toSortedNames(children: readonly (string | null)[] | null): string[] {
  return (children ?? []).map((name) => name ?? "").sort();
}
