import {
  boolean,
  buffer,
  int,
  long,
  record,
  ustring,
  vector,
  type Infer,
  type JuteType,
  type VectorType,
} from "../jute/schema.ts";
import { JuteWriter } from "../jute/writer.ts";

/** Records of the client protocol, as declared in zookeeper.jute (org.apache.zookeeper.data and .proto). */

/** The empty body of a frame that ends after its header. */
export const Empty = record<Record<never, never>>("Empty", {});
export type Empty = Infer<typeof Empty>;

/** An identity: an authentication scheme (such as `digest`) and a scheme-specific ID. */
export const Id = record("Id", { scheme: ustring, id: ustring });
export type Id = Infer<typeof Id>;

/** An ACL entry: an identity and its permissions, as a bitmask of `Perms`. */
export const ACL = record("ACL", { perms: int, id: Id });
export type ACL = Infer<typeof ACL>;

/** The open ACL entry, which grants all permissions to anyone. Nearly every znode has only this entry. */
const openAclEntry: ACL = Object.freeze({ perms: 31, id: Object.freeze({ scheme: "world", id: "anyone" }) });
const aclVector = vector(ACL);
const openAclBytes = encodeAcl([openAclEntry]);

function encodeAcl(list: ACL[]): Uint8Array {
  const writer = new JuteWriter(64);
  aclVector.write(writer, list);
  return writer.copy();
}

/**
 * An ACL: a list of entries, or null. As a fast path, the open ACL is recognized by its encoded bytes,
 * because decoding it would cost more than decoding the rest of a create request.
 */
export const AclList: VectorType<ACL> = {
  ...aclVector,
  read: (reader) => (reader.skip(openAclBytes) ? [openAclEntry] : aclVector.read(reader)),
  write(writer, list) {
    if (list?.length === 1 && list[0] === openAclEntry) writer.writeBytes(openAclBytes);
    else aclVector.write(writer, list);
  },
};

/** The znode metadata that is returned to clients (68 bytes). */
export const Stat = record(
  "Stat",
  {
    czxid: long,
    mzxid: long,
    ctime: long,
    mtime: long,
    version: int,
    cversion: int,
    aversion: int,
    ephemeralOwner: long,
    dataLength: int,
    numChildren: int,
    pzxid: long,
  },
  {
    read: (reader) => ({
      czxid: reader.readLong(),
      mzxid: reader.readLong(),
      ctime: reader.readLong(),
      mtime: reader.readLong(),
      version: reader.readInt(),
      cversion: reader.readInt(),
      aversion: reader.readInt(),
      ephemeralOwner: reader.readLong(),
      dataLength: reader.readInt(),
      numChildren: reader.readInt(),
      pzxid: reader.readLong(),
    }),
    write(writer, stat) {
      writer.writeLong(stat.czxid);
      writer.writeLong(stat.mzxid);
      writer.writeLong(stat.ctime);
      writer.writeLong(stat.mtime);
      writer.writeInt(stat.version);
      writer.writeInt(stat.cversion);
      writer.writeInt(stat.aversion);
      writer.writeLong(stat.ephemeralOwner);
      writer.writeInt(stat.dataLength);
      writer.writeInt(stat.numChildren);
      writer.writeLong(stat.pzxid);
    },
  },
);
export type Stat = Infer<typeof Stat>;

/** One identity of a connection, in the reply to whoAmI. */
export const ClientInfo = record("ClientInfo", { authScheme: ustring, user: ustring });
export type ClientInfo = Infer<typeof ClientInfo>;

/**
 * The first message from the client. Since 3.4, clients append a `readOnly` byte. That byte is read
 * separately, because the response includes it only if the request does.
 */
export const ConnectRequest = record("ConnectRequest", {
  protocolVersion: int,
  lastZxidSeen: long,
  timeOut: int,
  sessionId: long,
  passwd: buffer,
});
export type ConnectRequest = Infer<typeof ConnectRequest>;

/**
 * The first message from the server, with the session's ID, password and timeout in ms. The timeout is 0 if
 * the session is rejected.
 */
export const ConnectResponse = record("ConnectResponse", {
  protocolVersion: int,
  timeOut: int,
  sessionId: long,
  passwd: buffer,
});
export type ConnectResponse = Infer<typeof ConnectResponse>;

/** Header of every request: the client-assigned xid and the opcode. */
export const RequestHeader = record("RequestHeader", { xid: int, type: int });
export type RequestHeader = Infer<typeof RequestHeader>;

/** Header of every reply and watch event: the request's xid or an `Xid` value, a zxid, and an `ErrorCode`. */
export const ReplyHeader = record(
  "ReplyHeader",
  { xid: int, zxid: long, err: int },
  {
    read: (reader) => ({ xid: reader.readInt(), zxid: reader.readLong(), err: reader.readInt() }),
    write(writer, { xid, zxid, err }) {
      writer.writeInt(xid);
      writer.writeLong(zxid);
      writer.writeInt(err);
    },
  },
);
export type ReplyHeader = Infer<typeof ReplyHeader>;

/** Header of each operation and result in a multi. `done` marks the end of the list. */
export const MultiHeader = record("MultiHeader", { type: int, done: boolean, err: int });
export type MultiHeader = Infer<typeof MultiHeader>;

/** An event for a watcher. `type` is one of `EventType`. */
export const WatcherEvent = record("WatcherEvent", { type: int, state: int, path: ustring });
export type WatcherEvent = Infer<typeof WatcherEvent>;

/** Body of auth: credentials that a client adds to its connection. */
export const AuthPacket = record("AuthPacket", { type: int, scheme: ustring, auth: buffer });
export type AuthPacket = Infer<typeof AuthPacket>;

/** Body of create, create2 and createContainer. `flags` is one of `CreateMode`. */
export const CreateRequest = record(
  "CreateRequest",
  {
    path: ustring,
    data: buffer,
    acl: AclList,
    flags: int,
  },
  {
    read(reader) {
      const path = reader.readString();
      const data = reader.readBuffer();
      const acl = AclList.read(reader);
      const flags = reader.readInt();
      return { path, data, acl, flags };
    },
    write(writer, value) {
      writer.writeString(value.path);
      writer.writeBuffer(value.data);
      AclList.write(writer, value.acl);
      writer.writeInt(value.flags);
    },
  },
);
export type CreateRequest = Infer<typeof CreateRequest>;

/** Body of createTTL. `ttl` is in milliseconds. */
export const CreateTTLRequest = record("CreateTTLRequest", {
  path: ustring,
  data: buffer,
  acl: AclList,
  flags: int,
  ttl: long,
});
export type CreateTTLRequest = Infer<typeof CreateTTLRequest>;

/** Reply to create: the path of the new znode, with its sequence number if it has one. */
export const CreateResponse = record("CreateResponse", { path: ustring });
export type CreateResponse = Infer<typeof CreateResponse>;

/** Reply to create2, createContainer and createTTL. */
export const Create2Response = record("Create2Response", { path: ustring, stat: Stat });
export type Create2Response = Infer<typeof Create2Response>;

/** Body of delete. Version -1 matches any version. */
export const DeleteRequest = record("DeleteRequest", { path: ustring, version: int });
export type DeleteRequest = Infer<typeof DeleteRequest>;

/** Body of deleteContainer. The request is meant for internal use, but clients can send it too. */
export const DeleteContainerRequest = record("DeleteContainerRequest", { path: ustring });
export type DeleteContainerRequest = Infer<typeof DeleteContainerRequest>;

/** Body of check: the version that the znode must have. Version -1 matches any version. */
export const CheckVersionRequest = record("CheckVersionRequest", { path: ustring, version: int });
export type CheckVersionRequest = Infer<typeof CheckVersionRequest>;

/** Reads and writes path, data and version, the fields shared by the setData request and its transaction. */
export const pathDataVersion: Pick<JuteType<SetDataRequest>, "read" | "write"> = {
  read(reader) {
    const path = reader.readString();
    const data = reader.readBuffer();
    const version = reader.readInt();
    return { path, data, version };
  },
  write(writer, value) {
    writer.writeString(value.path);
    writer.writeBuffer(value.data);
    writer.writeInt(value.version);
  },
};

/** Body of setData. Version -1 matches any version. */
export const SetDataRequest = record(
  "SetDataRequest",
  { path: ustring, data: buffer, version: int },
  pathDataVersion,
);
export interface SetDataRequest {
  path: string | null;
  data: Uint8Array | null;
  version: number;
}

/** Reply to setData. */
export const SetDataResponse = record("SetDataResponse", { stat: Stat });
export type SetDataResponse = Infer<typeof SetDataResponse>;

/** Body of setACL. `version` is compared with the znode's aversion; -1 matches any version. */
export const SetACLRequest = record("SetACLRequest", { path: ustring, acl: AclList, version: int });
export type SetACLRequest = Infer<typeof SetACLRequest>;

/** Reply to setACL. */
export const SetACLResponse = record("SetACLResponse", { stat: Stat });
export type SetACLResponse = Infer<typeof SetACLResponse>;

/** Body of getACL. */
export const GetACLRequest = record("GetACLRequest", { path: ustring });
export type GetACLRequest = Infer<typeof GetACLRequest>;

/** Reply to getACL. */
export const GetACLResponse = record("GetACLResponse", { acl: AclList, stat: Stat });
export type GetACLResponse = Infer<typeof GetACLResponse>;

/** Body of exists. `watch` sets a watch, even if the znode does not exist. */
export const ExistsRequest = record("ExistsRequest", { path: ustring, watch: boolean });
export type ExistsRequest = Infer<typeof ExistsRequest>;

/** Reply to exists. */
export const ExistsResponse = record("ExistsResponse", { stat: Stat });
export type ExistsResponse = Infer<typeof ExistsResponse>;

/** Body of getData. `watch` sets a watch on the znode. */
export const GetDataRequest = record(
  "GetDataRequest",
  { path: ustring, watch: boolean },
  {
    read(reader) {
      const path = reader.readString();
      const watch = reader.readBoolean();
      return { path, watch };
    },
    write(writer, value) {
      writer.writeString(value.path);
      writer.writeBoolean(value.watch);
    },
  },
);
export type GetDataRequest = Infer<typeof GetDataRequest>;

/** Reply to getData and reconfig. */
export const GetDataResponse = record("GetDataResponse", { data: buffer, stat: Stat });
export type GetDataResponse = Infer<typeof GetDataResponse>;

/** Body of getChildren and getChildren2. `watch` sets a watch on the list of children. */
export const GetChildrenRequest = record("GetChildrenRequest", { path: ustring, watch: boolean });
export type GetChildrenRequest = Infer<typeof GetChildrenRequest>;

/** Reply to getChildren: the names of the children, without their parent's path. */
export const GetChildrenResponse = record("GetChildrenResponse", { children: vector(ustring) });
export type GetChildrenResponse = Infer<typeof GetChildrenResponse>;

/** Reply to getChildren2. */
export const GetChildren2Response = record("GetChildren2Response", { children: vector(ustring), stat: Stat });
export type GetChildren2Response = Infer<typeof GetChildren2Response>;

/** Body of getEphemerals, which lists the session's ephemeral znodes whose paths start with `prefixPath`. */
export const GetEphemeralsRequest = record("GetEphemeralsRequest", { prefixPath: ustring });
export type GetEphemeralsRequest = Infer<typeof GetEphemeralsRequest>;

/** Reply to getEphemerals: the paths of the znodes. */
export const GetEphemeralsResponse = record("GetEphemeralsResponse", { ephemerals: vector(ustring) });
export type GetEphemeralsResponse = Infer<typeof GetEphemeralsResponse>;

/** Body of getAllChildrenNumber. */
export const GetAllChildrenNumberRequest = record("GetAllChildrenNumberRequest", { path: ustring });
export type GetAllChildrenNumberRequest = Infer<typeof GetAllChildrenNumberRequest>;

/** Reply to getAllChildrenNumber: the total number of descendants. */
export const GetAllChildrenNumberResponse = record("GetAllChildrenNumberResponse", { totalNumber: int });
export type GetAllChildrenNumberResponse = Infer<typeof GetAllChildrenNumberResponse>;

/** Body of sync. */
export const SyncRequest = record("SyncRequest", { path: ustring });
export type SyncRequest = Infer<typeof SyncRequest>;

/** Reply to sync, which echoes the requested path. */
export const SyncResponse = record("SyncResponse", { path: ustring });
export type SyncResponse = Infer<typeof SyncResponse>;

/**
 * Body of setWatches: the watches that a client re-registers after reconnecting. `relativeZxid` is the last
 * zxid that the client has seen.
 */
export const SetWatches = record("SetWatches", {
  relativeZxid: long,
  dataWatches: vector(ustring),
  existWatches: vector(ustring),
  childWatches: vector(ustring),
});
export type SetWatches = Infer<typeof SetWatches>;

/** Body of setWatches2: the same as setWatches, plus persistent watches. */
export const SetWatches2 = record("SetWatches2", {
  relativeZxid: long,
  dataWatches: vector(ustring),
  existWatches: vector(ustring),
  childWatches: vector(ustring),
  persistentWatches: vector(ustring),
  persistentRecursiveWatches: vector(ustring),
});
export type SetWatches2 = Infer<typeof SetWatches2>;

/** Body of checkWatches. `type` is one of `WatcherType`. */
export const CheckWatchesRequest = record("CheckWatchesRequest", { path: ustring, type: int });
export type CheckWatchesRequest = Infer<typeof CheckWatchesRequest>;

/** Body of removeWatches. `type` is one of `WatcherType`. */
export const RemoveWatchesRequest = record("RemoveWatchesRequest", { path: ustring, type: int });
export type RemoveWatchesRequest = Infer<typeof RemoveWatchesRequest>;

/** Body of addWatch. `mode` is one of `AddWatchMode`. */
export const AddWatchRequest = record("AddWatchRequest", { path: ustring, mode: int });
export type AddWatchRequest = Infer<typeof AddWatchRequest>;

/** Reply to whoAmI: the identities of the connection. */
export const WhoAmIResponse = record("WhoAmIResponse", { clientInfo: vector(ClientInfo) });
export type WhoAmIResponse = Infer<typeof WhoAmIResponse>;

/**
 * Body of reconfig: either the joining and leaving servers, or the complete new membership. `curConfigId` is
 * the expected version of the current config, or -1 for any version.
 */
export const ReconfigRequest = record("ReconfigRequest", {
  joiningServers: ustring,
  leavingServers: ustring,
  newMembers: ustring,
  curConfigId: long,
});
export type ReconfigRequest = Infer<typeof ReconfigRequest>;

/** Body of a sasl request or reply (GetSASLRequest and SetSASLResponse). */
export const SASLToken = record("SASLToken", { token: buffer });
export type SASLToken = Infer<typeof SASLToken>;

/** Body of a failed result in a multi or multiRead. */
export const ErrorResponse = record("ErrorResponse", { err: int });
export type ErrorResponse = Infer<typeof ErrorResponse>;

/** Body of a createSession request sent directly by a client. The timeout is in ms. */
export const CreateSessionRequest = record("CreateSessionRequest", { timeOut: int });
export type CreateSessionRequest = Infer<typeof CreateSessionRequest>;
