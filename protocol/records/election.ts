import { JuteError } from "../jute/juteError.ts";
import type { JuteReader } from "../jute/reader.ts";
import { codec, long, int, record, vector, type Infer } from "../jute/schema.ts";
import type { JuteWriter } from "../jute/writer.ts";
import { getEpoch } from "../zxidAndHex.ts";

/** Messages on the election port (spec/peer.md#initial-message and #notification). */

/** Protocol versions, sent as the first eight bytes of the initial message since ZooKeeper 3.5. */
export const ElectionProtocol = { V1: -65536n, V2: -65535n } as const;

/** Maximum length of the address string in an initial message, in bytes (InitialMessage.maxBuffer). */
export const initialAddressBytesMax = 2048;

/** Wildcard server ID sent by older observers. The accepting server assigns the observer a different ID. */
export const anonymousObserverSid = 0x7fffffffffffffffn;

/**
 * The first message from the server that opens the connection. `addresses` lists the sender's election
 * addresses as `host:port`, with IPv6 addresses in brackets: exactly one for V1, one or more for V2. Before
 * ZooKeeper 3.5, the message contains only the sid, so the other two fields are null.
 */
export interface InitialMessage {
  protocolVersion: (typeof ElectionProtocol)[keyof typeof ElectionProtocol] | null;
  sid: bigint;
  addresses: string[] | null;
}

/**
 * Codec for the initial message. Like ZooKeeper, it splits the address string on "|" in every protocol
 * version. It does not validate hosts and ports. The caller must do that, because ZooKeeper closes the
 * connection on an invalid address.
 */
export const InitialMessage = codec<InitialMessage>(
  "InitialMessage",
  8,
  readInitialMessage,
  (writer, message) => {
    if (message.protocolVersion === null || message.addresses === null) return writer.writeLong(message.sid);
    writer.writeLong(message.protocolVersion);
    writer.writeLong(message.sid);
    const mark = writer.beginFrame();
    writer.writeText(message.addresses.join("|"));
    writer.endFrame(mark);
  },
);

function readInitialMessage(reader: JuteReader): InitialMessage {
  const firstLong = reader.readLong();
  if (firstLong >= 0n) return { protocolVersion: null, sid: firstLong, addresses: null };
  const protocolVersion = [ElectionProtocol.V1, ElectionProtocol.V2].find((version) => version === firstLong);
  if (protocolVersion === undefined) {
    throw new JuteError("VALUE", reader.position - 8, `unknown version ${firstLong}`, "protocolVersion");
  }
  const sid = reader.readLong();
  const length = reader.readInt();
  if (length < 1 || length > initialAddressBytesMax) {
    const detail = `length ${length} is out of range 1..${initialAddressBytesMax}`;
    throw new JuteError("LENGTH", reader.position - 4, detail, "addresses");
  }
  return { protocolVersion, sid, addresses: reader.readText(length).split("|") };
}

/** Values of Notification.state (QuorumPeer.ServerState). Notifications with any other number are ignored. */
export const PeerState = { LOOKING: 0, FOLLOWING: 1, LEADING: 2, OBSERVING: 3 } as const;
export type PeerState = (typeof PeerState)[keyof typeof PeerState];

/**
 * Sentinel (Long.MIN_VALUE) for the leader, zxid and epoch in the vote of a server that cannot be elected.
 */
export const noVote = -(2n ** 63n);

/** Value of Notification.version since 3.5. Notifications of this version include a config. */
export const notificationVersion = 0x2;

/** Maximum size of a notification in bytes, excluding the length prefix (QuorumCnxManager.PACKETMAXSIZE). */
export const notificationBytesMax = 1024 * 512;

/** Body sizes of the two legacy notification formats. */
const epochlessNotificationBytes = 28;
const unversionedNotificationBytes = 40;

/** Zabra only: one epoch of a history. */
export const EpochEntry = record("EpochEntry", {
  /** A random ID, which tells two uses of one epoch number apart, or 0 if it is unknown. */
  id: long,
  /** The epoch's last transaction. In the newest entry, this is the start of the epoch. */
  endZxid: long,
});
export type EpochEntry = Infer<typeof EpochEntry>;

/** Zabra only: names a history, and says where it began. See spec/extensions.md#history-identity. */
export const HistoryId = record("HistoryId", {
  id: long,
  /** The end of the data that the history has inherited, or 0 if it began empty. */
  baseZxid: long,
  /** The epoch of the history's first own transaction. */
  firstEpoch: int,
  /** The ctime of the oldest inherited znode that is not ephemeral, or 0 if there is none. */
  originTimeMs: long,
  /** The latest epochs that have transactions, oldest first, and then the accepted epoch. */
  epochs: vector(EpochEntry),
});
export type HistoryId = Infer<typeof HistoryId>;

/** Reads the identity that follows ZooKeeper's fields of a message. Returns null if there is none. */
export function readHistoryId(reader: JuteReader): HistoryId | null {
  return reader.remaining < HistoryId.bytesMin ? null : HistoryId.read(reader);
}

/** A vote and the state of the server that sends it. */
export interface Notification {
  /** One of `PeerState`. A notification with any other value is ignored. */
  state: number;
  /** Server ID of the proposed leader. */
  leader: bigint;
  /** Last zxid of the proposed leader. */
  zxid: bigint;
  /** The election round: the sender's logical clock, or the round in which its last election finished. */
  electionEpoch: bigint;
  /** currentEpoch of the proposed leader. Derived from the zxid if the body lacks this field. */
  peerEpoch: bigint;
  /**
   * Format version, which is 2 if the notification includes a config. A 28-byte or 40-byte body is always
   * read as version 0, regardless of its contents. Version 0 votes are compared only by their `leader` field.
   */
  version: number;
  /** The sender's committed config, or "" if `version` is less than 2. */
  config: string;
  /** Zabra only: the version of the sender's `SessionSecret`, if it allows secret session passwords. */
  secretVersion?: number;
  /** Zabra only: the identity of the sender's history, if it has one. */
  history?: HistoryId;
}

/**
 * Codec for a notification, excluding its length prefix. Version 2 and later are written with the config, and
 * earlier versions in the 40-byte format. Reading throws a JuteError in the cases where ZooKeeper drops the
 * notification (FastLeaderElection.WorkerReceiver).
 */
export const Notification = codec<Notification>(
  "Notification",
  epochlessNotificationBytes,
  readNotification,
  writeNotification,
);

function readNotification(reader: JuteReader): Notification {
  const size = reader.remaining;
  const state = reader.readInt();
  const leader = reader.readLong();
  const zxid = reader.readLong();
  const electionEpoch = reader.readLong();
  const vote = { state, leader, zxid, electionEpoch };
  if (size === epochlessNotificationBytes)
    return { ...vote, peerEpoch: BigInt(getEpoch(zxid)), version: 0, config: "" };
  const peerEpoch = reader.readLong();
  const version = reader.readInt();
  if (size === unversionedNotificationBytes) return { ...vote, peerEpoch, version: 0, config: "" };
  if (version < notificationVersion) return { ...vote, peerEpoch, version, config: "" };
  const length = reader.readInt();
  if (length < 0) {
    throw new JuteError("LENGTH", reader.position - 4, `length ${length} is negative`, "config");
  }
  const config = reader.readText(length);
  const secretVersion = reader.remaining < 4 ? -1 : reader.readInt();
  const history = readHistoryId(reader);
  return {
    ...vote,
    peerEpoch,
    version,
    config,
    ...(secretVersion < 0 ? {} : { secretVersion }),
    ...(history === null ? {} : { history }),
  };
}

function writeNotification(writer: JuteWriter, notification: Notification): void {
  writer.writeInt(notification.state);
  writer.writeLong(notification.leader);
  writer.writeLong(notification.zxid);
  writer.writeLong(notification.electionEpoch);
  writer.writeLong(notification.peerEpoch);
  writer.writeInt(notification.version);
  if (notification.version < notificationVersion) return;
  const mark = writer.beginFrame();
  writer.writeText(notification.config);
  writer.endFrame(mark);
  const { secretVersion, history } = notification;
  if (secretVersion !== undefined || history !== undefined) writer.writeInt(secretVersion ?? -1);
  if (history !== undefined) HistoryId.write(writer, history);
}
