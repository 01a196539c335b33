/* `zabra/protocol`: the encoding of every record, and the constants, functions and classes. */
import * as protocol from "zabra/protocol";
import { assertMatches, release1, release2, release5, release6 } from "../support/checks.ts";

/** Serializes bytes as hex and bigints as `1n`, so that views and copies compare equal. */
function serialize(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => {
    if (typeof part === "bigint") return `${part}n`;
    return part instanceof Uint8Array ? Buffer.from(part).toString("hex") : part;
  }).replaceAll(
    /\{"type":"Buffer","data":\[([\d,]*)\]\}/g,
    (_, list: string) => `"${Buffer.from(list.split(",").map(Number)).toString("hex")}"`,
  );
}

function toHex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

function fromHex(hex: string): Uint8Array {
  return new Uint8Array(Buffer.from(hex, "hex"));
}

function assertEquivalent(actual: unknown, expected: unknown, description = "the value"): void {
  assertMatches(serialize(actual), serialize(expected), description);
}

function checkCodec<T>(codec: protocol.Codec<T>, value: T, hex: string): Promise<void> {
  return release1.check(`encodes and decodes ${codec.name}`, () => {
    assertMatches(toHex(codec.encode(value)), hex, "encoded");
    assertEquivalent(codec.decode(fromHex(hex)), value, "decoded");
  });
}

const data = Uint8Array.of(1, 2, 255);
const id: protocol.Id = { scheme: "digest", id: "tom:x" };
const acl: protocol.ACL = { perms: 2, id };
const stat: protocol.Stat = {
  czxid: 2n,
  mzxid: 3n,
  ctime: 4n,
  mtime: 5n,
  version: 6,
  cversion: 7,
  aversion: 8,
  ephemeralOwner: 9n,
  dataLength: 10,
  numChildren: 11,
  pzxid: 12n,
};
const persistedStat: protocol.StatPersisted = {
  czxid: 2n,
  mzxid: 3n,
  ctime: 4n,
  mtime: 5n,
  version: 6,
  cversion: 7,
  aversion: 8,
  ephemeralOwner: 9n,
  pzxid: 10n,
};
const statBytes = `000000000000000200000000000000030000000000000004000000000000000500000006000000070000000800000000000000090000000a0000000b000000000000000c`;
const persistedStatBytes = `00000000000000020000000000000003000000000000000400000000000000050000000600000007000000080000000000000009000000000000000a`;
const idBytes = `0000000664696765737400000005746f6d3a78`;
const aclBytes = `00000002${idBytes}`;

await checkCodec<protocol.ACL>(protocol.ACL, acl, aclBytes);
await checkCodec<protocol.AckEpoch>(protocol.AckEpoch, { currentEpoch: 3 }, "00000003");
await checkCodec<protocol.AclEntry>(
  protocol.AclEntry,
  { id: 4n, acl: [acl] },
  `000000000000000400000001${aclBytes}`,
);
await checkCodec<protocol.ActivateInfo>(protocol.ActivateInfo, { designatedLeader: 5n }, "0000000000000005");
await checkCodec<protocol.AddWatchRequest>(
  protocol.AddWatchRequest,
  { path: "/a", mode: 7 },
  "000000022f6100000007",
);
await checkCodec<protocol.AuthPacket>(
  protocol.AuthPacket,
  { type: 7, scheme: "digest", auth: data },
  "0000000700000006646967657374000000030102ff",
);
await checkCodec<protocol.CheckVersionRequest>(
  protocol.CheckVersionRequest,
  { path: "/a", version: 9 },
  "000000022f6100000009",
);
await checkCodec<protocol.CheckVersionTxn>(
  protocol.CheckVersionTxn,
  { path: "/a", version: 10 },
  "000000022f610000000a",
);
await checkCodec<protocol.CheckWatchesRequest>(
  protocol.CheckWatchesRequest,
  { path: "/a", type: 11 },
  "000000022f610000000b",
);
await checkCodec<protocol.ClientInfo>(
  protocol.ClientInfo,
  { authScheme: "/authS", user: "/user" },
  "000000062f6175746853000000052f75736572",
);
await checkCodec<protocol.CloseSessionTxn>(
  protocol.CloseSessionTxn,
  { paths2Delete: ["/paths"] },
  "00000001000000062f7061746873",
);
await checkCodec<protocol.ConnectRequest>(
  protocol.ConnectRequest,
  { protocolVersion: 13, lastZxidSeen: 14n, timeOut: 15, sessionId: 16n, passwd: data },
  "0000000d000000000000000e0000000f0000000000000010000000030102ff",
);
await checkCodec<protocol.ConnectResponse>(
  protocol.ConnectResponse,
  { protocolVersion: 14, timeOut: 15, sessionId: 16n, passwd: data },
  "0000000e0000000f0000000000000010000000030102ff",
);
await checkCodec<protocol.Create2Response>(
  protocol.Create2Response,
  { path: "/a", stat },
  `000000022f61${statBytes}`,
);
await checkCodec<protocol.CreateContainerTxn>(
  protocol.CreateContainerTxn,
  { path: "/a", data, acl: [acl], parentCVersion: 18 },
  `000000022f61000000030102ff00000001${aclBytes}00000012`,
);
await checkCodec<protocol.CreateRequest>(
  protocol.CreateRequest,
  { path: "/a", data, acl: [acl], flags: 19 },
  `000000022f61000000030102ff00000001${aclBytes}00000013`,
);
await checkCodec<protocol.CreateResponse>(protocol.CreateResponse, { path: "/a" }, "000000022f61");
await checkCodec<protocol.CreateSessionRequest>(protocol.CreateSessionRequest, { timeOut: 19 }, "00000013");
await checkCodec<protocol.CreateSessionTxn>(protocol.CreateSessionTxn, { timeOut: 20 }, "00000014");
await checkCodec<protocol.CreateTTLRequest>(
  protocol.CreateTTLRequest,
  { path: "/a", data, acl: [acl], flags: 23, ttl: 24n },
  `000000022f61000000030102ff00000001${aclBytes}000000170000000000000018`,
);
await checkCodec<protocol.CreateTTLTxn>(
  protocol.CreateTTLTxn,
  { path: "/a", data, acl: [acl], parentCVersion: 24, ttl: 25n },
  `000000022f61000000030102ff00000001${aclBytes}000000180000000000000019`,
);
await checkCodec<protocol.CreateTxn>(
  protocol.CreateTxn,
  { path: "/a", data, acl: [acl], ephemeral: true, parentCVersion: 26 },
  `000000022f61000000030102ff00000001${aclBytes}010000001a`,
);
await checkCodec<protocol.CreateTxnV0>(
  protocol.CreateTxnV0,
  { path: "/a", data, acl: [acl], ephemeral: true },
  `000000022f61000000030102ff00000001${aclBytes}01`,
);
await checkCodec<protocol.DataNode>(
  protocol.DataNode,
  { data, acl: 26n, stat: persistedStat },
  `000000030102ff000000000000001a${persistedStatBytes}`,
);
await checkCodec<protocol.DeleteContainerRequest>(
  protocol.DeleteContainerRequest,
  { path: "/a" },
  "000000022f61",
);
await checkCodec<protocol.DeleteRequest>(
  protocol.DeleteRequest,
  { path: "/a", version: 28 },
  "000000022f610000001c",
);
await checkCodec<protocol.DeleteTxn>(protocol.DeleteTxn, { path: "/a" }, "000000022f61");
await checkCodec<protocol.Empty>(protocol.Empty, {}, "");
await checkCodec<protocol.ErrorResponse>(protocol.ErrorResponse, { err: 30 }, "0000001e");
await checkCodec<protocol.ErrorTxn>(protocol.ErrorTxn, { err: 31 }, "0000001f");
await checkCodec<protocol.ExistsRequest>(
  protocol.ExistsRequest,
  { path: "/a", watch: true },
  "000000022f6101",
);
await checkCodec<protocol.ExistsResponse>(protocol.ExistsResponse, { stat }, `${statBytes}`);
await checkCodec<protocol.FileHeader>(
  protocol.FileHeader,
  { magic: 34, version: 35, dbid: 36n },
  "00000022000000230000000000000024",
);
await checkCodec<protocol.GetACLRequest>(protocol.GetACLRequest, { path: "/a" }, "000000022f61");
await checkCodec<protocol.GetACLResponse>(
  protocol.GetACLResponse,
  { acl: [acl], stat },
  `00000001${aclBytes}${statBytes}`,
);
await checkCodec<protocol.GetAllChildrenNumberRequest>(
  protocol.GetAllChildrenNumberRequest,
  { path: "/a" },
  "000000022f61",
);
await checkCodec<protocol.GetAllChildrenNumberResponse>(
  protocol.GetAllChildrenNumberResponse,
  { totalNumber: 38 },
  "00000026",
);
await checkCodec<protocol.GetChildren2Response>(
  protocol.GetChildren2Response,
  { children: ["/child"], stat },
  `00000001000000062f6368696c64${statBytes}`,
);
await checkCodec<protocol.GetChildrenRequest>(
  protocol.GetChildrenRequest,
  { path: "/a", watch: true },
  "000000022f6101",
);
await checkCodec<protocol.GetChildrenResponse>(
  protocol.GetChildrenResponse,
  { children: ["/child"] },
  "00000001000000062f6368696c64",
);
await checkCodec<protocol.GetDataRequest>(
  protocol.GetDataRequest,
  { path: "/a", watch: true },
  "000000022f6101",
);
await checkCodec<protocol.GetDataResponse>(
  protocol.GetDataResponse,
  { data, stat },
  `000000030102ff${statBytes}`,
);
await checkCodec<protocol.GetEphemeralsRequest>(
  protocol.GetEphemeralsRequest,
  { prefixPath: "/prefi" },
  "000000062f7072656669",
);
await checkCodec<protocol.GetEphemeralsResponse>(
  protocol.GetEphemeralsResponse,
  { ephemerals: ["/ephem"] },
  "00000001000000062f657068656d",
);
await checkCodec<protocol.Id>(protocol.Id, id, idBytes);
await checkCodec<protocol.LeaderInfo>(protocol.LeaderInfo, { protocolVersion: 47 }, "0000002f");
await checkCodec<protocol.MultiHeader>(
  protocol.MultiHeader,
  { type: 48, done: true, err: 50 },
  "000000300100000032",
);
await checkCodec<protocol.MultiTxn>(
  protocol.MultiTxn,
  { txns: [{ type: 49, data }] },
  "0000000100000031000000030102ff",
);
await checkCodec<protocol.QuorumAuthPacket>(
  protocol.QuorumAuthPacket,
  { magic: 50n, status: 51, token: data },
  "000000000000003200000033000000030102ff",
);
await checkCodec<protocol.QuorumPacket>(
  protocol.QuorumPacket,
  { type: 51, zxid: 52n, data, authinfo: [id] },
  `000000330000000000000034000000030102ff00000001${idBytes}`,
);
await checkCodec<protocol.ReconfigRequest>(
  protocol.ReconfigRequest,
  { joiningServers: "/joini", leavingServers: "/leavi", newMembers: "/newMe", curConfigId: 5n },
  "000000062f6a6f696e69000000062f6c65617669000000062f6e65774d650000000000000005",
);
await checkCodec<protocol.RemoveWatchesRequest>(
  protocol.RemoveWatchesRequest,
  { path: "/a", type: 4 },
  "000000022f6100000004",
);
await checkCodec<protocol.ReplyHeader>(
  protocol.ReplyHeader,
  { xid: 4, zxid: 5n, err: 6 },
  "00000004000000000000000500000006",
);
await checkCodec<protocol.RequestHeader>(protocol.RequestHeader, { xid: 5, type: 6 }, "0000000500000006");
await checkCodec<protocol.RevalidateRequest>(
  protocol.RevalidateRequest,
  { sessionId: 6n, timeout: 7 },
  "000000000000000600000007",
);
await checkCodec<protocol.RevalidateResponse>(
  protocol.RevalidateResponse,
  { sessionId: 7n, valid: true },
  "000000000000000701",
);
await checkCodec<protocol.SASLToken>(protocol.SASLToken, { token: data }, "000000030102ff");
await checkCodec<protocol.Seal>(protocol.Seal, { adler: 9n, path: "/a" }, "0000000000000009000000022f61");
await checkCodec<protocol.SetACLRequest>(
  protocol.SetACLRequest,
  { path: "/a", acl: [acl], version: 11 },
  `000000022f6100000001${aclBytes}0000000b`,
);
await checkCodec<protocol.SetACLResponse>(protocol.SetACLResponse, { stat }, `${statBytes}`);
await checkCodec<protocol.SetACLTxn>(
  protocol.SetACLTxn,
  { path: "/a", acl: [acl], version: 13 },
  `000000022f6100000001${aclBytes}0000000d`,
);
await checkCodec<protocol.SetDataRequest>(
  protocol.SetDataRequest,
  { path: "/a", data, version: 15 },
  "000000022f61000000030102ff0000000f",
);
await checkCodec<protocol.SetDataResponse>(protocol.SetDataResponse, { stat }, `${statBytes}`);
await checkCodec<protocol.SetDataTxn>(
  protocol.SetDataTxn,
  { path: "/a", data, version: 17 },
  "000000022f61000000030102ff00000011",
);
await checkCodec<protocol.SetWatches>(
  protocol.SetWatches,
  { relativeZxid: 16n, dataWatches: ["/dataW"], existWatches: ["/exist"], childWatches: ["/child"] },
  "000000000000001000000001000000062f646174615700000001000000062f657869737400000001000000062f6368696c64",
);
await checkCodec<protocol.SetWatches2>(
  protocol.SetWatches2,
  {
    relativeZxid: 17n,
    dataWatches: ["/dataW"],
    existWatches: ["/exist"],
    childWatches: ["/child"],
    persistentWatches: ["/persi"],
    persistentRecursiveWatches: ["/persi"],
  },
  "000000000000001100000001000000062f646174615700000001000000062f657869737400000001000000062f6368696c6400000001000000062f706572736900000001000000062f7065727369",
);
await checkCodec<protocol.SnapshotDigest>(
  protocol.SnapshotDigest,
  { zxid: 18n, version: 19, digest: 20n },
  "0000000000000012000000130000000000000014",
);
await checkCodec<protocol.SnapshotDigestV1>(
  protocol.SnapshotDigestV1,
  { zxid: 19n, version: 20, digest: "/diges" },
  "000000000000001300000014000000062f6469676573",
);
await checkCodec<protocol.SnapshotNode>(
  protocol.SnapshotNode,
  { path: "/a", data, acl: 22n, stat: persistedStat },
  `000000022f61000000030102ff0000000000000016${persistedStatBytes}`,
);
await checkCodec<protocol.SnapshotSession>(
  protocol.SnapshotSession,
  { sessionId: 21n, timeout: 22 },
  "000000000000001500000016",
);
await checkCodec<protocol.SnapshotZxid>(protocol.SnapshotZxid, { zxid: 22n }, "0000000000000016");
await checkCodec<protocol.Stat>(protocol.Stat, stat, statBytes);
await checkCodec<protocol.StatPersisted>(protocol.StatPersisted, persistedStat, persistedStatBytes);
await checkCodec<protocol.SyncRequest>(protocol.SyncRequest, { path: "/a" }, "000000022f61");
await checkCodec<protocol.SyncResponse>(protocol.SyncResponse, { path: "/a" }, "000000022f61");
await checkCodec<protocol.Touch>(protocol.Touch, { sessionId: 27n, timeout: 28 }, "000000000000001b0000001c");
await checkCodec<protocol.Txn>(protocol.Txn, { type: 28, data }, "0000001c000000030102ff");
await checkCodec<protocol.TxnDigest>(
  protocol.TxnDigest,
  { version: 29, treeDigest: 30n },
  "0000001d000000000000001e",
);
await checkCodec<protocol.TxnHeader>(
  protocol.TxnHeader,
  { clientId: 30n, cxid: 31, zxid: 32n, time: 33n, type: 34 },
  "000000000000001e0000001f0000000000000020000000000000002100000022",
);
await checkCodec<protocol.WatcherEvent>(
  protocol.WatcherEvent,
  { type: 31, state: 32, path: "/a" },
  "0000001f00000020000000022f61",
);
await checkCodec<protocol.WhoAmIResponse>(
  protocol.WhoAmIResponse,
  { clientInfo: [{ authScheme: "/authS", user: "/user" }] },
  "00000001000000062f6175746853000000052f75736572",
);

// Messages that are not plain Jute records.
const header: protocol.TxnHeader = {
  clientId: 1n,
  cxid: 2,
  zxid: 3n,
  time: 4n,
  type: protocol.OpCode.setData,
};
const op: protocol.TxnOp = { type: protocol.OpCode.setData, record: { path: "/a", data, version: 1 } };
const txn: protocol.LoggedTxn = {
  header,
  op,
  digest: { version: protocol.txnDigestVersion, treeDigest: 5n },
};
const ops: protocol.MultiRequestOp[] = [
  {
    type: protocol.OpCode.create,
    record: { path: "/a", data, acl: [acl], flags: protocol.CreateMode.EPHEMERAL },
  },
  { type: protocol.OpCode.check, record: { path: "/a", version: 1 } },
];
const results: protocol.MultiResult[] = [
  { type: protocol.OpCode.create, record: { path: "/a" } },
  { type: protocol.OpCode.error, record: { err: protocol.ErrorCode.NONODE } },
];
const vote: protocol.Notification = {
  state: protocol.PeerState.LOOKING,
  leader: 1n,
  zxid: 2n,
  electionEpoch: 3n,
  peerEpoch: 4n,
  version: protocol.notificationVersion,
  config: "version=0",
};
const body: protocol.SnapshotBody = {
  sessions: [{ sessionId: 1n, timeout: 2 }],
  acls: [{ id: 1n, acl: [acl] }],
  nodes: [{ path: "", data, acl: 1n, stat: persistedStat }],
};
const initial: protocol.InitialMessage = {
  protocolVersion: protocol.ElectionProtocol.V2,
  sid: 1n,
  addresses: ["127.0.0.1:3888"],
};
const learner: protocol.LearnerInfo = {
  sid: 1n,
  protocolVersion: protocol.learnerProtocolVersion,
  configVersion: 0n,
};
const forwarded: protocol.LearnerRequest = { sessionId: 1n, cxid: 2, type: protocol.OpCode.sync, body: data };
const activate: protocol.InformAndActivate = { designatedLeader: 1n, txn: data };
const touches: protocol.Touch[] = [{ sessionId: 1n, timeout: 2 }];
await checkCodec(
  protocol.LoggedTxn,
  txn,
  "0000000000000001000000020000000000000003000000000000000400000005000000022f61000000030102ff00000001000000020000000000000005",
);
await checkCodec(
  protocol.MultiRequest,
  ops,
  `0000000100ffffffff000000022f61000000030102ff00000001${aclBytes}000000010000000d00ffffffff000000022f6100000001ffffffff01ffffffff`,
);
await checkCodec(
  protocol.MultiResponse,
  results,
  "000000010000000000000000022f61ffffffff00ffffff9bffffff9bffffffff01ffffffff",
);
await checkCodec(
  protocol.Notification,
  vote,
  "000000000000000000000001000000000000000200000000000000030000000000000004000000020000000976657273696f6e3d30",
);
await checkCodec(
  protocol.SnapshotBody,
  body,
  `0000000100000000000000010000000200000001000000000000000100000001${aclBytes}00000000000000030102ff0000000000000001${persistedStatBytes}000000012f`,
);
await checkCodec(
  protocol.InitialMessage,
  initial,
  "ffffffffffff000100000000000000010000000e3132372e302e302e313a33383838",
);
await checkCodec(protocol.LearnerInfo, learner, "0000000000000001000100000000000000000000");
await checkCodec(protocol.LearnerRequest, forwarded, "000000000000000100000002000000090102ff");
await checkCodec(protocol.InformAndActivate, activate, "00000000000000010102ff");
await checkCodec(protocol.TouchTable, touches, "000000000000000100000002");

function checkConstants(name: string, actual: object, expected: object): Promise<void> {
  return release1.check(`keeps the values of ${name}`, () => assertMatches(actual, expected, name));
}

await checkConstants("OpCode", protocol.OpCode, {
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
});
await checkConstants("ErrorCode", protocol.ErrorCode, {
  OK: 0,
  SYSTEMERROR: -1,
  RUNTIMEINCONSISTENCY: -2,
  DATAINCONSISTENCY: -3,
  CONNECTIONLOSS: -4,
  MARSHALLINGERROR: -5,
  UNIMPLEMENTED: -6,
  OPERATIONTIMEOUT: -7,
  BADARGUMENTS: -8,
  UNKNOWNSESSION: -12,
  NEWCONFIGNOQUORUM: -13,
  RECONFIGINPROGRESS: -14,
  APIERROR: -100,
  NONODE: -101,
  NOAUTH: -102,
  BADVERSION: -103,
  NOCHILDRENFOREPHEMERALS: -108,
  NODEEXISTS: -110,
  NOTEMPTY: -111,
  SESSIONEXPIRED: -112,
  INVALIDCALLBACK: -113,
  INVALIDACL: -114,
  AUTHFAILED: -115,
  SESSIONMOVED: -118,
  NOTREADONLY: -119,
  EPHEMERALONLOCALSESSION: -120,
  NOWATCHER: -121,
  REQUESTTIMEOUT: -122,
  RECONFIGDISABLED: -123,
  SESSIONCLOSEDREQUIRESASLAUTH: -124,
  QUOTAEXCEEDED: -125,
  THROTTLEDOP: -127,
});
await checkConstants("Perms", protocol.Perms, {
  READ: 1,
  WRITE: 2,
  CREATE: 4,
  DELETE: 8,
  ADMIN: 16,
  ALL: 31,
});
await checkConstants("EventType", protocol.EventType, {
  NodeCreated: 1,
  NodeDeleted: 2,
  NodeDataChanged: 3,
  NodeChildrenChanged: 4,
});
await checkConstants("CreateMode", protocol.CreateMode, {
  PERSISTENT: 0,
  EPHEMERAL: 1,
  PERSISTENT_SEQUENTIAL: 2,
  EPHEMERAL_SEQUENTIAL: 3,
  CONTAINER: 4,
  PERSISTENT_WITH_TTL: 5,
  PERSISTENT_SEQUENTIAL_WITH_TTL: 6,
});
await checkConstants("AddWatchMode", protocol.AddWatchMode, { PERSISTENT: 0, PERSISTENT_RECURSIVE: 1 });
await checkConstants("WatcherType", protocol.WatcherType, {
  CHILDREN: 1,
  DATA: 2,
  ANY: 3,
  PERSISTENT: 4,
  PERSISTENT_RECURSIVE: 5,
});
await checkConstants("Xid", protocol.Xid, { NOTIFICATION: -1, PING: -2, AUTH: -4, SET_WATCHES: -8 });
await checkConstants("PacketType", protocol.PacketType, {
  REQUEST: 1,
  PROPOSAL: 2,
  ACK: 3,
  COMMIT: 4,
  PING: 5,
  REVALIDATE: 6,
  SYNC: 7,
  INFORM: 8,
  COMMITANDACTIVATE: 9,
  NEWLEADER: 10,
  FOLLOWERINFO: 11,
  UPTODATE: 12,
  DIFF: 13,
  TRUNC: 14,
  SNAP: 15,
  OBSERVERINFO: 16,
  LEADERINFO: 17,
  ACKEPOCH: 18,
  INFORMANDACTIVATE: 19,
});
await checkConstants("PeerState", protocol.PeerState, { LOOKING: 0, FOLLOWING: 1, LEADING: 2, OBSERVING: 3 });
await checkConstants("ElectionProtocol", protocol.ElectionProtocol, { V1: -65536n, V2: -65535n });
await checkConstants("QuorumAuthStatus", protocol.QuorumAuthStatus, {
  IN_PROGRESS: 0,
  SUCCESS: 1,
  ERROR: -1,
});
await checkConstants("FileMagic", protocol.FileMagic, { snapshot: 1514885966, log: 1514884167 });

await release1.check("keeps the scalar constants", () => {
  const numbers = [
    protocol.fileVersion,
    protocol.initialAddressBytesMax,
    protocol.juteLengthMaxDefault,
    protocol.keeperStateSyncConnected,
    protocol.learnerProtocolVersion,
    protocol.notificationBytesMax,
    protocol.notificationVersion,
    protocol.txnDigestVersion,
  ];
  assertEquivalent(numbers, [2, 2048, 2097150, 3, 65536, 524288, 2, 2]);
  assertEquivalent(
    [protocol.anonymousObserverSid, protocol.quorumAuthMagic, protocol.nodesEndPath, protocol.snapSignature],
    [9223372036854775807n, 6855662812065295820n, "/", "BenWasHere"],
  );
  const types: [
    protocol.OpCode,
    protocol.ErrorCode,
    protocol.EventType,
    protocol.CreateMode,
    protocol.PeerState,
    protocol.PacketType,
  ] = [1, -101, 4, 6, 0, 19];
  const code: protocol.JuteErrorCode = "EOF";
  assertEquivalent([types, code], [[1, -101, 4, 6, 0, 19], "EOF"]);
});

await release1.check("formats names and computes zxids and checksums", () => {
  assertEquivalent(
    [
      protocol.errorCodeName(-101),
      protocol.opCodeName(1),
      protocol.packetTypeName(3),
      protocol.opCodeName(999),
    ],
    ["NONODE", "create", "ACK", "unknown 999"],
  );
  assertEquivalent([protocol.isOpCode(1), protocol.isOpCode(999)], [true, false]);
  assertEquivalent(
    [protocol.toHexString(-1n), protocol.formatHex(255n), protocol.parseHex("0xff"), protocol.parseHex("x")],
    ["ffffffffffffffff", "0xff", 255n, null],
  );
  const zxid: bigint = protocol.zxidOf(2, 7);
  assertEquivalent([zxid, protocol.epochOf(zxid), protocol.counterOf(zxid)], [0x200000007n, 2, 7]);
  const input = new TextEncoder().encode("123456789");
  assertEquivalent(
    [
      protocol.crc32(input, 0, 9),
      protocol.adler32(input, 0, 9),
      protocol.crc32(input, 4, 9, protocol.crc32(input, 0, 4)),
    ],
    [0xcbf43926, 0x091e01de, 0xcbf43926],
  );
});

await release1.check("reads and writes transactions", () => {
  assertEquivalent(protocol.decodeTxn(protocol.encodeTxn(txn)), txn);
  const writer = new protocol.JuteWriter();
  protocol.writeTxnOp(writer, op);
  const reader = new protocol.JuteReader(writer.copy());
  assertEquivalent(protocol.readTxnOp(reader, protocol.OpCode.setData), op);
  assertEquivalent(reader.remaining, 0);
  const create = new protocol.JuteReader(protocol.CheckVersionRequest.encode({ path: "/a", version: 1 }));
  assertEquivalent(protocol.readMultiRequestOp(create, protocol.OpCode.check), ops[1]);
  assertEquivalent(
    protocol.nextIsQuorumAuth(
      new protocol.JuteReader(
        protocol.QuorumAuthPacket.encode({ magic: protocol.quorumAuthMagic, status: 0, token: null }),
      ),
    ),
    true,
  );
});

await release1.check("looks up codecs by request type", () => {
  const create: protocol.RecordType<protocol.CreateRequest> = protocol.requestBodies[1];
  const response: protocol.RecordType<protocol.CreateResponse> = protocol.replyBodies[1];
  assertEquivalent(
    [create.name, response.name, protocol.requestBodyOf(4)?.name, protocol.replyBodyOf(4)?.name],
    ["CreateRequest", "CreateResponse", "GetDataRequest", "GetDataResponse"],
  );
  assertEquivalent([protocol.requestBodyOf(999), protocol.replyBodyOf(999)], [undefined, undefined]);
  assertEquivalent(Object.keys(protocol.requestBodies).sort(), [
    "-10",
    "-11",
    "1",
    "100",
    "101",
    "102",
    "103",
    "104",
    "105",
    "106",
    "107",
    "11",
    "12",
    "13",
    "14",
    "15",
    "16",
    "17",
    "18",
    "19",
    "2",
    "20",
    "21",
    "22",
    "3",
    "4",
    "5",
    "6",
    "7",
    "8",
    "9",
  ]);
});

await release1.check("supports custom schemas", () => {
  const Pair = protocol.record("Pair", {
    name: protocol.ustring,
    flags: protocol.vector(protocol.int),
    at: protocol.long,
    raw: protocol.buffer,
    on: protocol.boolean,
  });
  type Pair = protocol.Infer<typeof Pair>;
  const pair: Pair = { name: "é", flags: [1, 2], at: -1n, raw: null, on: false };
  assertEquivalent(
    toHex(Pair.encode(pair)),
    "00000002c3a9000000020000000100000002ffffffffffffffffffffffff00",
  );
  assertEquivalent(Pair.decode(Pair.encode(pair)), pair);
  assertEquivalent(
    Pair.fields.map(([name, type]) => `${name} ${type.name}`),
    ["name ustring", "flags vector<int>", "at long", "raw buffer", "on boolean"],
  );
  const Byte: protocol.Codec<number> = protocol.codec(
    "Byte",
    1,
    (reader) => reader.readByte(),
    (writer, value) => writer.writeByte(value),
  );
  assertEquivalent(Byte.decode(Byte.encode(7)), 7);
  const list: protocol.VectorType<protocol.ACL> = protocol.AclList;
  const element: protocol.JuteType<protocol.ACL> = list.element;
  assertEquivalent([element.name, list.bytesMin], ["ACL", 4]);
});

await release1.check("round-trips values through JuteWriter and JuteReader", () => {
  const writer = new protocol.JuteWriter(4);
  const mark = writer.beginFrame();
  writer.writeInt(-2);
  writer.writeLong(3n);
  writer.writeBoolean(true);
  writer.writeString("ab");
  writer.writeBuffer(null);
  writer.writeVectorCount(1);
  writer.writeBytes(data);
  writer.endFrame(mark);
  writer.patchInt(4, -1);
  assertEquivalent(
    toHex(writer.view()),
    "0000001effffffff000000000000000301000000026162ffffffff000000010102ff",
  );
  const reader = new protocol.JuteReader(writer.detach(), 4);
  assertEquivalent(
    [
      reader.readInt(),
      reader.readLong(),
      reader.readBoolean(),
      reader.readString(),
      reader.readBuffer(),
      reader.readVectorCount(1),
    ],
    [-1, 3n, true, "ab", null, 1],
  );
  assertEquivalent([reader.readBytes(3), reader.remaining, reader.position === reader.end], [data, 0, true]);
  assertEquivalent([writer.length, writer.capacity > 0], [0, true]);
});

await release1.check("reports the code, offset and field in a JuteError", () => {
  try {
    protocol.GetDataRequest.decode(fromHex("00000009"));
  } catch (error) {
    if (!(error instanceof protocol.JuteError)) throw error;
    const code: protocol.JuteErrorCode = error.code;
    return assertEquivalent([code, error.offset, error.field], ["EOF", 0, "GetDataRequest.path"]);
  }
  throw new Error("nothing was thrown");
});

await release1.check("splits frames across chunks", () => {
  const frames: string[] = [];
  const sink: protocol.FrameSink = {
    onFrame: (from, start, end) => frames.push(toHex(from.subarray(start, end))) !== 2,
    onBadLength: (length) => void frames.push(`bad ${length}`),
  };
  const splitter = new protocol.FrameSplitter(100, sink);
  splitter.push(fromHex("0000000201"));
  splitter.push(fromHex("02000000010300000001"));
  assertEquivalent([frames, splitter.isStopped], [["0102", "03"], true]);
  splitter.resume();
  splitter.push(fromHex("04000000ff"));
  assertEquivalent([frames, splitter.heldBytes >= 0], [["0102", "03", "04", "bad 255"], true]);
  splitter.end();
});

await release1.check("keeps the members of the exported classes", () => {
  const writer: (keyof protocol.JuteWriter)[] = [
    "length",
    "capacity",
    "reserve",
    "clear",
    "view",
    "chunk",
    "copy",
    "detach",
    "claim",
    "target",
    "writeByte",
    "writeBoolean",
    "writeInt",
    "patchInt",
    "patchLong",
    "writeLong",
    "writeBytes",
    "writePart",
    "writeWords",
    "writeBuffer",
    "writeString",
    "writeText",
    "writeVectorCount",
    "beginFrame",
    "endFrame",
    "truncate",
  ];
  const reader: (keyof protocol.JuteReader)[] = [
    "position",
    "end",
    "lengthMax",
    "keeper",
    "bytes",
    "remaining",
    "reset",
    "resetWithin",
    "skip",
    "readByte",
    "readBoolean",
    "readInt",
    "readLong",
    "readBuffer",
    "skipBuffer",
    "readBytes",
    "readText",
    "readString",
    "readVectorCount",
  ];
  const splitter: (keyof protocol.FrameSplitter)[] = [
    "heldBytes",
    "isStopped",
    "push",
    "resume",
    "end",
    "takeHeld",
  ];
  const error: (keyof protocol.JuteError)[] = ["code", "offset", "field", "detail", "within"];
  const sink: protocol.FrameSink = {
    onFrame: () => true,
    onBadLength: () => undefined,
    onLength: () => false,
  };
  const findMissing = (names: string[], instance: object) => names.filter((name) => !(name in instance));
  assertEquivalent(findMissing(writer, new protocol.JuteWriter()), []);
  assertEquivalent(findMissing(reader, new protocol.JuteReader(data, 0, 3, 100)), []);
  assertEquivalent(findMissing(splitter, new protocol.FrameSplitter(100, sink)), []);
  assertEquivalent(findMissing(error, new protocol.JuteError("VALUE", 1, "odd", "A.b").within("C")), []);
});

await release1.check("exports the low-level helpers for longs and pathDataVersion", () => {
  protocol.longCell[0] = 1n;
  assertEquivalent(
    [
      protocol.longHalves[protocol.lowerHalf],
      protocol.longHalves[protocol.upperHalf],
      typeof protocol.isLittleEndian,
    ],
    [1, 0, "boolean"],
  );
  const writer = new protocol.JuteWriter();
  protocol.pathDataVersion.write(writer, { path: "/a", data, version: 1 });
  assertEquivalent(protocol.pathDataVersion.read(new protocol.JuteReader(writer.copy())), {
    path: "/a",
    data,
    version: 1,
  });
});

await release2.check("buffers frames between FrameSplitter.stop and resume", () => {
  const frames: number[] = [];
  const sink: protocol.FrameSink = {
    onFrame: (_bytes, start, end) => frames.push(end - start) > 0,
    onBadLength: () => undefined,
  };
  const splitter = new protocol.FrameSplitter(100, sink);
  splitter.stop();
  splitter.push(Uint8Array.of(0, 0, 0, 1, 7));
  assertMatches([frames.length, splitter.isStopped], [0, true]);
  splitter.resume();
  assertMatches(frames, [1]);
});

await release2.check("defines a record with an explicit type", () => {
  interface Point {
    x: number;
    name: string | null;
  }

  const shape = { x: protocol.int, name: protocol.ustring } satisfies protocol.RecordShape;
  const point = protocol.record<Point>("Point", shape);
  const reader = new protocol.JuteReader(Uint8Array.of(0, 0, 0, 5, 255, 255, 255, 255));
  const read: Point = point.read(reader);
  assertMatches(read, { x: 5, name: null });
});

await release5.check("exports the zxid and codec functions under their new names", () => {
  const { makeZxid, getEpoch, getCounter, getRequestCodec, getReplyCodec, OpCode } = protocol;
  assertMatches(
    [makeZxid(2, 3).toString(16), getEpoch(0x200000003n), getCounter(0x200000003n)],
    ["200000003", 2, 3],
  );
  assertMatches(
    [
      getRequestCodec(OpCode.getData) === protocol.GetDataRequest,
      getReplyCodec(OpCode.getData) === protocol.GetDataResponse,
    ],
    [true, true],
  );
});

await release6.check("FrameSplitter.unshift inserts frames before the buffered bytes", () => {
  const frames: string[] = [];
  const splitter = new protocol.FrameSplitter(1_000_000, {
    onFrame(chunk, start, end) {
      frames.push(toHex(chunk.subarray(start, end)));
      return true;
    },
    onBadLength: () => undefined,
  });
  splitter.push(fromHex("00000002aa"));
  splitter.unshift([fromHex("01"), fromHex("0203")]);
  splitter.push(fromHex("bb"));
  assertMatches([frames, splitter.isStopped], [[], true]);
  splitter.resume();
  assertMatches(frames, ["01", "0203", "aabb"]);
  assertMatches(
    ["000f0000aa", "00000001aa"].map((hex) => splitter.isLargeFramePart(fromHex(hex), 5)),
    [true, false],
  );
});

await release6.check("JuteWriter returns copied and referenced values in order", () => {
  const writer = new protocol.JuteWriter();
  const large = new Uint8Array(100_000).fill(0xab);
  writer.shareFromBytes = large.length;
  writer.writeOrShare(fromHex("0102"));
  writer.writeOrShare(large);
  writer.shareRange(fromHex("03"));
  const expected = `0102${toHex(large)}03`;
  // writeOrShare may copy, but shareRange never does.
  assertMatches(
    [writer.sharedBytes > 0, writer.length + writer.sharedBytes, writer.totalBytes],
    [true, 100_003, 100_003],
  );
  assertMatches(
    [writer.viewParts(), writer.takeParts()].map((parts) => parts.map(toHex).join("") === expected),
    [true, true],
  );
  assertMatches(writer.totalBytes, 0);
});

await release6.check("defines the quorum packet types MOVE and ECHO", () =>
  assertMatches([protocol.PacketType.MOVE, protocol.PacketType.ECHO], [101, 102]),
);
