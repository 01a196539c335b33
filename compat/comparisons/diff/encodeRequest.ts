import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import * as records from "../../../protocol/records/client.ts";
import type { AclSpec, MultiOp, PlainRequest, Request, LastSeenZxid } from "./steps.ts";

/** Values that vary between replays and between servers. */
export interface EncodeContext {
  /** The path substituted for `$R`. */
  readonly root: string;
  resolveZxid(lastSeenZxid: LastSeenZxid): bigint;
}

/** Size of the request header: xid and opcode. */
const headerBytes = 8;

/** Returns a request's numeric opcode. */
export function getOpCode(request: PlainRequest): number {
  return request.op === "raw" ? request.type : OpCode[request.op];
}

/**
 * Encodes the body that follows the request header, applying any padding, truncation or trailing bytes that
 * the request specifies.
 */
export function encodeBody(request: Request, context: EncodeContext): Buffer {
  let bytes = Buffer.from(encodePlainRequest(request, context));
  if (request.frame !== undefined && (request.op === "setData" || request.op === "create")) {
    const paddingBytes = request.frame - headerBytes - bytes.length;
    const data = (request.data ?? "") + "z".repeat(Math.max(0, paddingBytes));
    bytes = Buffer.from(encodePlainRequest({ ...request, data }, context));
  }
  if (request.cut !== undefined) bytes = bytes.subarray(0, Math.min(request.cut, bytes.length));
  return request.tail === undefined ? bytes : Buffer.concat([bytes, Buffer.from(request.tail, "hex")]);
}

const emptyBody = new Uint8Array(0);
const toBytes = (text: string | null): Uint8Array | null => (text === null ? null : Buffer.from(text));

function toAclRecords(acl: AclSpec): records.ACL[] | null {
  return acl === null ? null : acl.map(({ perms, scheme, id }) => ({ perms, id: { scheme, id } }));
}

function encodePlainRequest(request: PlainRequest, context: EncodeContext): Uint8Array {
  const resolvePath = (path: string | null): string | null => path?.replace("$R", context.root) ?? null;
  const resolvePaths = (paths: readonly string[] | null): string[] | null =>
    paths === null ? null : paths.map((path) => path.replace("$R", context.root));
  switch (request.op) {
    case "create":
    case "create2":
    case "createContainer":
    case "createTTL": {
      const fields = {
        path: resolvePath(request.path),
        data: toBytes(request.data),
        acl: toAclRecords(request.acl),
        flags: request.flags,
      };
      if (request.op !== "createTTL") return records.CreateRequest.encode(fields);
      return records.CreateTTLRequest.encode({ ...fields, ttl: BigInt(request.ttl) });
    }
    case "delete":
    case "check":
      return records.DeleteRequest.encode({ path: resolvePath(request.path), version: request.version });
    case "setData":
      return records.SetDataRequest.encode({
        path: resolvePath(request.path),
        data: toBytes(request.data),
        version: request.version,
      });
    case "setACL":
      return records.SetACLRequest.encode({
        path: resolvePath(request.path),
        acl: toAclRecords(request.acl),
        version: request.version,
      });
    case "exists":
    case "getData":
    case "getChildren":
    case "getChildren2":
      return records.GetDataRequest.encode({ path: resolvePath(request.path), watch: request.watch });
    case "getACL":
    case "sync":
    case "getEphemerals":
    case "getAllChildrenNumber":
    case "deleteContainer":
      return records.SyncRequest.encode({ path: resolvePath(request.path) });
    case "setWatches":
    case "setWatches2": {
      const watchFields = {
        relativeZxid: context.resolveZxid(request.seen),
        dataWatches: resolvePaths(request.data),
        existWatches: resolvePaths(request.exist),
        childWatches: resolvePaths(request.child),
      };
      if (request.op === "setWatches") return records.SetWatches.encode(watchFields);
      return records.SetWatches2.encode({
        ...watchFields,
        persistentWatches: resolvePaths(request.persistent),
        persistentRecursiveWatches: resolvePaths(request.recursive),
      });
    }
    case "addWatch":
      return records.AddWatchRequest.encode({ path: resolvePath(request.path), mode: request.mode });
    case "removeWatches":
    case "checkWatches":
      return records.RemoveWatchesRequest.encode({ path: resolvePath(request.path), type: request.type });
    case "auth":
      return records.AuthPacket.encode({ type: 0, scheme: request.scheme, auth: toBytes(request.auth) });
    case "sasl":
      return records.SASLToken.encode({ token: toBytes(request.token) });
    case "createSession":
      return records.CreateSessionRequest.encode({ timeOut: request.timeOut });
    case "reconfig":
      return records.ReconfigRequest.encode({
        joiningServers: request.joining,
        leavingServers: request.leaving,
        newMembers: request.newMembers,
        curConfigId: BigInt(request.configId),
      });
    case "multi":
    case "multiRead":
      return encodeMulti(request.ops, request.noEnd === true, context);
    case "raw":
      return Buffer.from(request.hex, "hex");
    case "whoAmI":
    case "ping":
    case "closeSession":
      return emptyBody;
  }
}

/** Encodes a multi by hand, because the codec rejects operations that are not allowed in a multi. */
function encodeMulti(ops: readonly MultiOp[], omitTerminator: boolean, context: EncodeContext): Uint8Array {
  const writer = new JuteWriter();
  for (const op of ops) {
    records.MultiHeader.write(writer, { type: getOpCode(op), done: false, err: -1 });
    writer.writeBytes(encodePlainRequest(op, context));
  }
  if (!omitTerminator) records.MultiHeader.write(writer, { type: -1, done: true, err: -1 });
  return writer.copy();
}
