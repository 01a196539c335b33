import type { RecordType } from "./jute/schema.ts";
import {
  AddWatchRequest,
  AuthPacket,
  CheckVersionRequest,
  CheckWatchesRequest,
  Create2Response,
  CreateRequest,
  CreateResponse,
  CreateSessionRequest,
  CreateTTLRequest,
  DeleteContainerRequest,
  DeleteRequest,
  Empty,
  ErrorResponse,
  ExistsRequest,
  ExistsResponse,
  GetACLRequest,
  GetACLResponse,
  GetAllChildrenNumberRequest,
  GetAllChildrenNumberResponse,
  GetChildren2Response,
  GetChildrenRequest,
  GetChildrenResponse,
  GetDataRequest,
  GetDataResponse,
  GetEphemeralsRequest,
  GetEphemeralsResponse,
  ReconfigRequest,
  RemoveWatchesRequest,
  SASLToken,
  SetACLRequest,
  SetACLResponse,
  SetDataRequest,
  SetDataResponse,
  SetWatches,
  SetWatches2,
  SyncRequest,
  SyncResponse,
  WhoAmIResponse,
} from "./records/client.ts";

/** Request types of the client protocol (ZooDefs.OpCode). Logged transactions use the same numbers. */
export const OpCode = {
  notification: 0,
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getACL: 6,
  setACL: 7,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  reconfig: 16,
  checkWatches: 17,
  removeWatches: 18,
  createContainer: 19,
  deleteContainer: 20,
  createTTL: 21,
  multiRead: 22,
  auth: 100,
  setWatches: 101,
  sasl: 102,
  getEphemerals: 103,
  getAllChildrenNumber: 104,
  setWatches2: 105,
  addWatch: 106,
  whoAmI: 107,
  createSession: -10,
  closeSession: -11,
  error: -1,
} as const;

export type OpCode = (typeof OpCode)[keyof typeof OpCode];

/**
 * How the server handles a request: as a write (prepared and logged), as a read, or immediately on arrival
 * (auth and sasl). As in ZooKeeper (Request.isValid), an unknown request type closes the connection.
 */
export type RequestKind = "write" | "read" | "atOnce" | "unknown";

/** Metadata for a request type. */
export interface RequestType<
  Request extends RecordType<unknown> | null = RecordType<unknown> | null,
  Reply extends RecordType<unknown> | null = RecordType<unknown> | null,
> {
  readonly kind: RequestKind;
  /** Record type of the request body. Null for multi and multiRead (see `records/bodiesByOpcode.ts`). */
  readonly request: Request;
  /** Record type of a successful reply. Null for multi, multiRead and types with no successful reply. */
  readonly reply: Reply;
  /** Abbreviation shown as the last operation (`lop`) in `cons` output. Null if this type is not counted. */
  readonly lastOp: string | null;
  /** Name of the `mntr` counter, without the `op_count_` prefix. Several types may share a counter. */
  readonly counterName: string | null;
  /** Name of the operation in the audit log. Null if this request type is not audited. */
  readonly auditName: string | null;
}

function defineRequestType<
  Request extends RecordType<unknown> | null,
  Reply extends RecordType<unknown> | null,
>(
  kind: RequestKind,
  request: Request,
  reply: Reply,
  lastOp: string | null = null,
  counterName: string | null = null,
  auditName: string | null = null,
): RequestType<Request, Reply> {
  return { kind, request, reply, lastOp, counterName, auditName };
}

/** Metadata for each request type, by opcode. See `RequestType` for the meaning of the arguments. */
export const requestTypes = {
  [OpCode.create]: defineRequestType("write", CreateRequest, CreateResponse, "CREA", "create", "create"),
  [OpCode.delete]: defineRequestType("write", DeleteRequest, Empty, "DELE", "delete", "delete"),
  [OpCode.exists]: defineRequestType("read", ExistsRequest, ExistsResponse, "EXIS", "exists"),
  [OpCode.getData]: defineRequestType("read", GetDataRequest, GetDataResponse, "GETD", "get_data"),
  [OpCode.setData]: defineRequestType(
    "write",
    SetDataRequest,
    SetDataResponse,
    "SETD",
    "set_data",
    "setData",
  ),
  [OpCode.getACL]: defineRequestType("read", GetACLRequest, GetACLResponse, "GETA", "get_acl"),
  [OpCode.setACL]: defineRequestType("write", SetACLRequest, SetACLResponse, "SETA", "set_acl", "setAcl"),
  [OpCode.getChildren]: defineRequestType(
    "read",
    GetChildrenRequest,
    GetChildrenResponse,
    "GETC",
    "get_children",
  ),
  [OpCode.sync]: defineRequestType("read", SyncRequest, SyncResponse, "SYNC", "sync"),
  [OpCode.ping]: defineRequestType("read", Empty, Empty, "PING", "ping"),
  [OpCode.getChildren2]: defineRequestType(
    "read",
    GetChildrenRequest,
    GetChildren2Response,
    "GETC",
    "get_children",
  ),
  // A check is only valid inside a multi.
  [OpCode.check]: defineRequestType("unknown", CheckVersionRequest, null, "CHEC", "check"),
  [OpCode.multi]: defineRequestType("write", null, null, "MULT", "multi", "multiOperation"),
  [OpCode.create2]: defineRequestType("write", CreateRequest, Create2Response, "CREA", "create", "create"),
  [OpCode.reconfig]: defineRequestType(
    "write",
    ReconfigRequest,
    GetDataResponse,
    "RECO",
    "reconfig",
    "reconfig",
  ),
  [OpCode.checkWatches]: defineRequestType("read", CheckWatchesRequest, Empty, "CHKW", "check_watches"),
  [OpCode.removeWatches]: defineRequestType("read", RemoveWatchesRequest, Empty, "REMW", "remove_watches"),
  [OpCode.createContainer]: defineRequestType(
    "write",
    CreateRequest,
    Create2Response,
    "CREA",
    "create",
    "create",
  ),
  [OpCode.deleteContainer]: defineRequestType("write", DeleteContainerRequest, Empty, "DELE", "delete"),
  [OpCode.createTTL]: defineRequestType(
    "write",
    CreateTTLRequest,
    Create2Response,
    "CREA",
    "create",
    "create",
  ),
  [OpCode.multiRead]: defineRequestType("read", null, null, "MLTR", "multi_read"),
  [OpCode.auth]: defineRequestType("atOnce", AuthPacket, Empty),
  [OpCode.setWatches]: defineRequestType("read", SetWatches, Empty, "SETW", "set_watches"),
  [OpCode.sasl]: defineRequestType("atOnce", SASLToken, SASLToken),
  [OpCode.getEphemerals]: defineRequestType(
    "read",
    GetEphemeralsRequest,
    GetEphemeralsResponse,
    "GETE",
    "get_ephemerals",
  ),
  [OpCode.getAllChildrenNumber]: defineRequestType(
    "read",
    GetAllChildrenNumberRequest,
    GetAllChildrenNumberResponse,
    "GETACN",
    "get_all_children_number",
  ),
  [OpCode.setWatches2]: defineRequestType("read", SetWatches2, Empty, "STW2", "set_watches"),
  [OpCode.addWatch]: defineRequestType("read", AddWatchRequest, ErrorResponse, "ADDW", "add_watch"),
  [OpCode.whoAmI]: defineRequestType("read", Empty, WhoAmIResponse, "HOMI", "who_am_i"),
  [OpCode.createSession]: defineRequestType("write", CreateSessionRequest, null, "SESS", "create_session"),
  [OpCode.closeSession]: defineRequestType("write", Empty, Empty, "CLOS", "close_session"),
} as const;

const nameByOpCode = new Map<number, string>(Object.entries(OpCode).map(([name, code]) => [code, name]));

/** Returns the name of a request type for use in messages, or `unknown N`. */
export function opCodeName(code: number): string {
  return nameByOpCode.get(code) ?? `unknown ${code}`;
}

/** Returns true if `code` is a known request type. */
export function isOpCode(code: number): code is OpCode {
  return nameByOpCode.has(code);
}
