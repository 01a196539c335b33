import { JuteError } from "../jute/juteError.ts";
import type { JuteReader } from "../jute/reader.ts";
import {
  boolean,
  buffer,
  codec,
  int,
  long,
  record,
  vector,
  type Infer,
  type VectorType,
} from "../jute/schema.ts";
import { Id } from "./client.ts";
import { extensionPacketTypes } from "./extensions.ts";

/** Messages exchanged between a learner and the leader (spec/peer.md#packets and #quorum-sasl). */

/** Values of QuorumPacket.type (Leader.java). */
export const PacketType = {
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
  ...extensionPacketTypes,
} as const;
export type PacketType = (typeof PacketType)[keyof typeof PacketType];

const nameByPacketType = new Map<number, string>(
  Object.entries(PacketType).map(([name, type]) => [type, name]),
);

/** Returns the name of a packet type for use in messages, or `unknown N`. */
export function packetTypeName(type: number): string {
  return nameByPacketType.get(type) ?? `unknown ${type}`;
}

const idVector = vector(Id);
const encodedNullIds = Uint8Array.of(0xff, 0xff, 0xff, 0xff);
/** Maximum size of an identity list that is cached, in bytes. */
const maxCachedIdsBytes = 256;
/**
 * The most recently decoded identity list and its encoding. The same list often repeats, because a client's
 * requests tend to arrive consecutively.
 */
let cachedIds: Id[] = [];
let encodedCachedIds = new Uint8Array(4);

/** A list of identities or null. Cached lists are frozen because they are shared between packets. */
const AuthInfoList: VectorType<Id> = {
  ...idVector,
  read(reader) {
    if (reader.skip(encodedNullIds)) return null;
    if (reader.skip(encodedCachedIds)) return cachedIds;
    const start = reader.position;
    const ids = idVector.read(reader);
    if (ids === null || reader.position - start > maxCachedIdsBytes) return ids;
    for (const id of ids) Object.freeze(id);
    cachedIds = Object.freeze(ids) as Id[];
    // A caller of this codec may reuse its buffer, and `slice` would not copy a Buffer.
    encodedCachedIds = new Uint8Array(reader.bytes.subarray(start, reader.position));
    return ids;
  },
};

/**
 * The packet format used in both directions. Packets are sent back to back with no length prefix. The type
 * determines the meaning of zxid and data. Empty data and authinfo are encoded as null, except for an empty
 * `TouchTable`.
 */
export const QuorumPacket = record(
  "QuorumPacket",
  {
    type: int,
    zxid: long,
    data: buffer,
    authinfo: AuthInfoList,
  },
  {
    read(reader) {
      const type = reader.readInt();
      const zxid = reader.readLong();
      const data = reader.readBuffer();
      const authinfo = AuthInfoList.read(reader);
      return { type, zxid, data, authinfo };
    },
    write(writer, value) {
      writer.writeInt(value.type);
      writer.writeLong(value.zxid);
      writer.writeBuffer(value.data);
      AuthInfoList.write(writer, value.authinfo);
    },
  },
);
export type QuorumPacket = Infer<typeof QuorumPacket>;

/**
 * Version of the learner-leader protocol since 3.4. Peers with an older version skip LEADERINFO and ACKEPOCH.
 */
export const learnerProtocolVersion = 0x10000;

/**
 * Data of FOLLOWERINFO and OBSERVERINFO. Older peers send only the sid (8 bytes), or the sid and protocol
 * version (12 bytes). Missing fields are read as null, and null fields are omitted when writing.
 */
export interface LearnerInfo {
  sid: bigint;
  protocolVersion: number | null;
  /** Version of the learner's committed config. Always null if `protocolVersion` is null. */
  configVersion: bigint | null;
}

/**
 * Codec for the three `LearnerInfo` formats. Uses the longest format that fits in the data and ignores
 * trailing bytes (LearnerHandler.run).
 */
export const LearnerInfo = codec<LearnerInfo>(
  "LearnerInfo",
  8,
  (reader) => {
    const sid = reader.readLong();
    const protocolVersion = reader.remaining >= 4 ? reader.readInt() : null;
    const configVersion = reader.remaining >= 8 && protocolVersion !== null ? reader.readLong() : null;
    return { sid, protocolVersion, configVersion };
  },
  (writer, info) => {
    writer.writeLong(info.sid);
    if (info.protocolVersion === null) return;
    writer.writeInt(info.protocolVersion);
    if (info.configVersion !== null) writer.writeLong(info.configVersion);
  },
);

/** Data of LEADERINFO. */
export const LeaderInfo = record("LeaderInfo", { protocolVersion: int });
export type LeaderInfo = Infer<typeof LeaderInfo>;

/** Data of ACKEPOCH: the learner's currentEpoch, or -1 if it had already accepted the new epoch. */
export const AckEpoch = record("AckEpoch", { currentEpoch: int });
export type AckEpoch = Infer<typeof AckEpoch>;

/** Data of COMMITANDACTIVATE: the server designated to lead after the reconfiguration. */
export const ActivateInfo = record("ActivateInfo", { designatedLeader: long });
export type ActivateInfo = Infer<typeof ActivateInfo>;

/** Data of INFORMANDACTIVATE. `txn` is a view of the same payload that INFORM would carry. */
export interface InformAndActivate {
  designatedLeader: bigint;
  txn: Uint8Array;
}

export const InformAndActivate = codec<InformAndActivate>(
  "InformAndActivate",
  8,
  (reader) => ({ designatedLeader: reader.readLong(), txn: reader.readBytes(reader.remaining) }),
  (writer, info) => {
    writer.writeLong(info.designatedLeader);
    writer.writeBytes(info.txn);
  },
);

/** A session that has been active since the last ping. `timeout` is in milliseconds. */
export const Touch = record("Touch", { sessionId: long, timeout: int });
export type Touch = Infer<typeof Touch>;

/** Data of a learner's PING: `Touch` records up to the end of the data, with no count prefix. */
export const TouchTable = codec<Touch[]>(
  "TouchTable",
  0,
  (reader) => {
    const touches: Touch[] = [];
    while (reader.remaining > 0) touches.push(readTouch(reader, touches.length));
    return touches;
  },
  (writer, touches) => {
    for (const touch of touches) Touch.write(writer, touch);
  },
);

function readTouch(reader: JuteReader, index: number): Touch {
  try {
    return Touch.read(reader);
  } catch (error) {
    throw error instanceof JuteError ? error.within(`[${index}]`) : error;
  }
}

/** Data of a learner's REVALIDATE. `timeout` is in milliseconds. */
export const RevalidateRequest = record("RevalidateRequest", { sessionId: long, timeout: int });
export type RevalidateRequest = Infer<typeof RevalidateRequest>;

/** Data of the leader's reply to REVALIDATE. */
export const RevalidateResponse = record("RevalidateResponse", { sessionId: long, valid: boolean });
export type RevalidateResponse = Infer<typeof RevalidateResponse>;

/**
 * Data of REQUEST: a client request forwarded by a learner. `body` is a view of the request record for
 * `type`, exactly as the client sent it. For createSession, `body` holds the timeout. For closeSession, it is
 * empty.
 */
export interface LearnerRequest {
  sessionId: bigint;
  cxid: number;
  type: number;
  body: Uint8Array;
}

export const LearnerRequest = codec<LearnerRequest>(
  "LearnerRequest",
  16,
  (reader) => ({
    sessionId: reader.readLong(),
    cxid: reader.readInt(),
    type: reader.readInt(),
    body: reader.readBytes(reader.remaining),
  }),
  (writer, request) => {
    writer.writeLong(request.sessionId);
    writer.writeInt(request.cxid);
    writer.writeInt(request.type);
    writer.writeBytes(request.body);
  },
);

/**
 * Packet of the SASL exchange between servers, used on both the quorum and election ports. Like QuorumPacket,
 * it has no length prefix.
 */
export const QuorumAuthPacket = record("QuorumAuthPacket", { magic: long, status: int, token: buffer });
export type QuorumAuthPacket = Infer<typeof QuorumAuthPacket>;

/**
 * Value of QuorumAuthPacket.magic. ZooKeeper's source negates a literal that has already overflowed, so the
 * value on the wire is positive (golden/peer/quorum_sasl_digest).
 */
export const quorumAuthMagic = 0x5f2435013501edccn;

/** Values of QuorumAuthPacket.status. */
export const QuorumAuthStatus = { IN_PROGRESS: 0, SUCCESS: 1, ERROR: -1 } as const;

/**
 * Returns true if the next eight bytes start a QuorumAuthPacket, without consuming them. Throws a JuteError
 * with code EOF if fewer than eight bytes remain.
 */
export function nextIsQuorumAuth(reader: JuteReader): boolean {
  const start = reader.position;
  const magic = reader.readLong();
  reader.position = start;
  return magic === quorumAuthMagic;
}
