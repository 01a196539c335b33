// The only module that knows how a notification encodes its kind, the sender's data and the override.
import { noVote, PeerState, type Notification } from "../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../protocol/records/extensions.ts";
import type { DataLossReason, ElectionConfig, Vote } from "./types.ts";

/** A vote is `invalid` if its state is not a `PeerState`. Such a vote is not counted. */
export type NotificationKind = "vote" | "invalid" | "preVoteRequest" | "preVoteReply";

/**
 * The data that a vote shows. It is the sender's own data until the sender supports another candidate.
 * - `present`: a position in a log.
 * - `empty`: neither a transaction nor an epoch.
 * - `withheld`: no position, because the sender has a digest mismatch or is not a candidate.
 * - `corrupt`: the sender has discarded its data, which an operator may still recover.
 * - `noDatabase`: the sender has no data, and db.autocreate is false.
 */
export type DataState = "present" | "empty" | "withheld" | "corrupt" | "noDatabase";

/** What a vote shows about the ensemble's past, from the weakest evidence to the strongest. */
export const Evidence = { none: 0, standaloneData: 1, unverifiedData: 2, leader: 3 } as const;

/** A decoded notification. */
export interface ReceivedNotification extends Vote {
  readonly kind: NotificationKind;
  readonly data: DataState;
  /** One of `Evidence`. */
  readonly evidence: number;
  /** True if the sender's operator has accepted the loss of writes. */
  readonly hasOverride: boolean;
  /** The sender's committed configuration, or null if it is missing or invalid. */
  readonly senderConfig: ElectionConfig | null;
}

/** The zxid of a server that has no tree, as in ZooKeeper. */
export const noDatabaseZxid = -1n;

export function decodeNotification(
  notification: Notification,
  senderConfig: ElectionConfig | null,
): ReceivedNotification {
  const { state, leader, zxid, electionEpoch, peerEpoch, version } = notification;
  return {
    kind: getKind(notification),
    state: state as PeerState,
    leader,
    zxid,
    electionEpoch,
    peerEpoch,
    version,
    data: getDataState(zxid, peerEpoch),
    evidence: getEvidence(zxid, peerEpoch),
    hasOverride: version === VoteVersion.override,
    senderConfig,
  };
}

function getKind({ state, version }: Notification): NotificationKind {
  if (version === VoteVersion.preVoteRequest) return "preVoteRequest";
  if (version === VoteVersion.preVoteReply) return "preVoteReply";
  return state >= PeerState.LOOKING && state <= PeerState.OBSERVING ? "vote" : "invalid";
}

function getDataState(zxid: bigint, peerEpoch: bigint): DataState {
  if (zxid === noDatabaseZxid) return peerEpoch === -1n ? "noDatabase" : "corrupt";
  if (zxid < 0n) return "withheld";
  return zxid === 0n && peerEpoch === 0n ? "empty" : "present";
}

/**
 * Returns the position that a server without a tree reports, or null if the server has a tree. As in
 * ZooKeeper, a server without a database reports -1 for both. Epoch 0 tells the other voters that an operator
 * may still recover this server's data.
 */
export function encodeMissingTree(
  dataLoss: DataLossReason | null,
): { readonly lastLoggedZxid: bigint; readonly currentEpoch: bigint } | null {
  if (dataLoss === "noDatabase") return { lastLoggedZxid: noDatabaseZxid, currentEpoch: -1n };
  if (dataLoss === "corrupt") return { lastLoggedZxid: noDatabaseZxid, currentEpoch: 0n };
  return null;
}

/** Returns one of `Evidence` for a position in a log. */
export function getEvidence(zxid: bigint, peerEpoch: bigint): number {
  if (peerEpoch > 0n) return Evidence.leader;
  // The sender has a digest mismatch, or only part of an ensemble's history.
  if (peerEpoch === noVote || zxid >> 32n > 0n) return Evidence.unverifiedData;
  return zxid > 0n ? Evidence.standaloneData : Evidence.none;
}

export function isPreVote({ kind }: ReceivedNotification): boolean {
  return kind === "preVoteRequest" || kind === "preVoteReply";
}

/** Returns false if the sender has no tree. Its vote then supports no candidate. */
export function hasTree({ data }: ReceivedNotification): boolean {
  return data !== "corrupt" && data !== "noDatabase";
}
