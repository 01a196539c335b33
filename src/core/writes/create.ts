import { ErrorCode } from "../../../protocol/errors.ts";
import { CreateMode, Perms } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { CreateRequest } from "../../../protocol/records/client.ts";
import { sequentialPath, validatePath } from "../paths/paths.ts";
import type { PendingNode } from "./pendingNode.ts";
import type { PrepContext, PrepResult, Submission } from "./prepContext.ts";
import type { PreparedOp } from "./txnOp.ts";
import { containerOwner, ttlMsMax, ttlOwner } from "../znode/ephemeralOwner.ts";
import { StatOffset, writeNewStat } from "../znode/statLayout.ts";
import { checkQuota } from "./checkQuota.ts";

export type CreateOpCode =
  typeof OpCode.create | typeof OpCode.create2 | typeof OpCode.createContainer | typeof OpCode.createTTL;

/** Whether the flags are a valid create mode (CreateMode.fromFlag). */
export function isCreateMode(flags: number): flags is CreateMode {
  return flags >= CreateMode.PERSISTENT && flags <= CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL;
}

/**
 * Prepares create, create2, createContainer, and createTTL (PrepRequestProcessor.pRequest2TxnCreate). The
 * order of the checks determines error precedence (spec/client.md#create). `ttl` is -1 for opcodes without a
 * TTL.
 */
export function prepareCreate(
  context: PrepContext,
  request: Submission,
  type: CreateOpCode,
  create: CreateRequest,
  ttl: bigint,
): PrepResult {
  const refused = refuseMode(context, type, create.flags, ttl);
  if (refused !== 0) return refused;
  const ephemeral = isEphemeral(create.flags);
  const sessionError = ephemeral ? request.ephemeralError : request.sessionError;
  if (sessionError !== 0) return sessionError as ErrorCode;
  if (create.path === null) return ErrorCode.MARSHALLINGERROR;
  const slash = create.path.lastIndexOf("/");
  if (slash === -1 || create.path.includes("\0")) return ErrorCode.BADARGUMENTS;
  const acl = context.access.fixAcl(create.acl, request.authIds);
  if (typeof acl === "number") return acl as ErrorCode;

  const parent = context.changes.find(create.path, slash);
  if (parent === null) return ErrorCode.NONODE;
  if (!context.access.allows(parent.acl, Perms.CREATE, request.authIds)) return ErrorCode.NOAUTH;
  const parentCVersion = parent.int(StatOffset.cversion);
  const path = isSequential(create.flags) ? sequentialPath(create.path, parentCVersion) : create.path;
  if (!validatePath(path)) return ErrorCode.BADARGUMENTS;
  const node = context.changes.look(path);
  if (!node.isDeleted) return ErrorCode.NODEEXISTS;
  if (parent.ownerKind(context.settings) === "normal" || parent.refusesChildren)
    return ErrorCode.NOCHILDRENFOREPHEMERALS;
  const { data } = create;
  const overQuota = checkQuota(context, path, data?.length ?? 0, 1);
  if (overQuota !== ErrorCode.OK) return overQuota;

  const cversion = (parentCVersion + 1) | 0;
  const owner = ownerOf(type, ephemeral, request.sessionId, ttl);
  addNode(context, request, parent, cversion, node, data, acl, owner);
  node.refusesChildren = ephemeral;
  return createTxn(type, create, ttl, path, acl, cversion, node, parent);
}

/**
 * Builds the transaction. Each case uses a separate object literal because objects built with spread syntax
 * are slow to create and access.
 */
function createTxn(
  type: CreateOpCode,
  { data, flags }: CreateRequest,
  ttl: bigint,
  path: string,
  acl: PendingNode["acl"],
  parentCVersion: number,
  { slot, hash, content, digest }: PendingNode,
  pendingParent: PendingNode,
): PreparedOp {
  const list = acl.slice();
  const parent = pendingParent.known();
  switch (type) {
    case OpCode.createTTL: {
      const record = { path, data, acl: list, parentCVersion, ttl };
      return { type, record, slot, hash, content, digest, parent };
    }
    case OpCode.createContainer: {
      const record = { path, data, acl: list, parentCVersion };
      return { type, record, slot, hash, content, digest, parent };
    }
    default: {
      const record = { path, data, acl: list, ephemeral: isEphemeral(flags), parentCVersion };
      return { type, record, slot, hash, content, digest, parent };
    }
  }
}

function refuseMode(context: PrepContext, type: CreateOpCode, flags: number, ttl: bigint): ErrorCode {
  if (!isCreateMode(flags)) return ErrorCode.BADARGUMENTS;
  const withTtl = isTtlMode(flags);
  if (withTtl && !context.settings.extendedTypesEnabled) return ErrorCode.UNIMPLEMENTED;
  if (withTtl ? ttl < 1n || ttl > ttlMsMax : ttl >= 0n) return ErrorCode.BADARGUMENTS;
  // DIFFERS: ZooKeeper logs a createTTL that lacks a TTL mode, and then crashes when it applies the
  // transaction (spec/client.md#known-defects).
  if (type === OpCode.createTTL && !withTtl) return ErrorCode.BADARGUMENTS;
  return ErrorCode.OK;
}

/** Whether the mode has a TTL (CreateMode.isTTL). */
export function isTtlMode(flags: number): boolean {
  return flags === CreateMode.PERSISTENT_WITH_TTL || flags === CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL;
}

function isSequential(flags: number): boolean {
  return (
    flags === CreateMode.PERSISTENT_SEQUENTIAL ||
    flags === CreateMode.EPHEMERAL_SEQUENTIAL ||
    flags === CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL
  );
}

/** Returns whether the flags specify an ephemeral node. Local sessions cannot own ephemeral nodes. */
export function isEphemeral(flags: number): boolean {
  return flags === CreateMode.EPHEMERAL || flags === CreateMode.EPHEMERAL_SEQUENTIAL;
}

/**
 * Returns the ephemeralOwner that the transaction will store. ZooKeeper derives it from the flags during prep
 * but from the opcode during apply, and logs an incorrect digest if the two disagree
 * (spec/client.md#known-defects). Zabra always uses the opcode.
 */
function ownerOf(type: CreateOpCode, ephemeral: boolean, sessionId: bigint, ttl: bigint): bigint {
  if (type === OpCode.createContainer) return containerOwner;
  if (type === OpCode.createTTL) return ttlOwner(ttl);
  return ephemeral ? sessionId : 0n;
}

/** Records the parent update and the new znode as pending changes, so that later requests see both. */
function addNode(
  context: PrepContext,
  request: Submission,
  parent: PendingNode,
  cversion: number,
  node: PendingNode,
  data: Uint8Array | null,
  acl: PendingNode["acl"],
  owner: bigint,
): void {
  const { changes } = context;
  changes.begin(parent);
  parent.childCount++;
  if (cversion > parent.int(StatOffset.cversion)) {
    parent.setInt(StatOffset.cversion, cversion);
    parent.setLong(StatOffset.pzxid, request.zxid);
  }
  changes.update(parent);
  changes.make(node, acl);
  writeNewStat(node.stats, node.statAt, request.zxid, request.time, owner);
  changes.setData(node, data);
  changes.add(node);
}
