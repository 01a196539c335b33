import { notificationVersion, PeerState, type Notification } from "../../../protocol/records/election.ts";
import { AckEpoch, PacketType, packetTypeName, type QuorumPacket } from "../../../protocol/records/quorum.ts";
import { getEpoch } from "../../../protocol/zxidAndHex.ts";
import { QuorumConfig } from "../../../src/core/zab/quorum/quorumConfig.ts";
import { formatZxid, parseZxid } from "../quorum/learnerRunner.ts";

// These values are part of the wire format. They are repeated here, so that a change in the server fails.
const noVote = -(2n ** 63n);
const versionByFlag = new Map([
  ["unversioned", 0],
  ["pre-vote", 0x1_0002],
  ["pre-vote-reply", 0x2_0002],
  ["override", 0x4_0002],
]);

/** The `name=value` arguments of a command. A flag has the value "". */
export type Fields = ReadonlyMap<string, string>;

/** Throws if an argument is not in `names`, so that a typo cannot change what a scenario tests. */
export function parseFields(args: readonly string[], names: readonly string[]): Fields {
  return new Map(
    args.map((arg) => {
      const [name, value = ""] = arg.split("=");
      if (!names.includes(name)) throw new Error(`unknown argument ${arg}`);
      return [name, value];
    }),
  );
}

export function parseSids(text: string): bigint[] {
  return text.split(",").map(BigInt);
}

/** Parses a member list such as `1,2,3,9:observer@1:5`, whose version follows the `@`. */
export function parseMembers(text: string, hierarchy: Fields = new Map()): QuorumConfig {
  const [members, version = "0:0"] = text.split("@");
  const servers = members.split(",").map((member) => {
    const [sid, role = "participant"] = member.split(":");
    return [`server.${sid}`, `10.0.0.${sid}:2888:3888:${role}`] as const;
  });
  return QuorumConfig.fromEntries([...servers, ...hierarchy]).withVersion(parseZxid(version));
}

export function formatMembers({ servers, version }: QuorumConfig): string {
  const members = Array.from(
    servers.values(),
    ({ sid, isParticipant }) => `${sid}${isParticipant ? "" : ":observer"}`,
  );
  return `${members.toSorted().join(",")}${version === 0n ? "" : `@${formatZxid(version)}`}`;
}

export function formatState(state: number): string {
  return Object.entries(PeerState).find(([, value]) => value === state)?.[0] ?? String(state);
}

/** Parses the output of `formatVote`. `config` is the sender's configuration, unless the vote has another. */
export function parseVote([stateName, ...args]: readonly string[], config: QuorumConfig): Notification {
  const fields = parseFields(args, ["leader", "zxid", "epoch", "round", "members", ...versionByFlag.keys()]);
  const parseValue = (name: string): bigint => {
    const text = fields.get(name);
    if (text === undefined) throw new Error(`the vote has no ${name}`);
    if (text === "none") return noVote;
    return text.includes(":") ? parseZxid(text) : BigInt(text);
  };
  const state = Object.entries(PeerState).find(([name]) => name === stateName)?.[1] ?? Number(stateName);
  if (Number.isNaN(state)) throw new Error(`unknown state ${stateName}`);
  const members = fields.get("members");
  return {
    state,
    leader: parseValue("leader"),
    zxid: parseValue("zxid"),
    peerEpoch: parseValue("epoch"),
    electionEpoch: parseValue("round"),
    version: [...versionByFlag].find(([flag]) => fields.has(flag))?.[1] ?? notificationVersion,
    config: (members === undefined ? config : parseMembers(members)).text,
  };
}

/** Formats a vote. Its member list is omitted if it equals `usualConfig`. */
export function formatVote(vote: Notification, usualConfig: QuorumConfig): string {
  const formatValue = (value: bigint): string => (value === noVote ? "none" : String(value));
  const { state, leader, zxid, peerEpoch, electionEpoch, version, config } = vote;
  const parts = [
    formatState(state),
    `leader=${formatValue(leader)}`,
    `zxid=${zxid < 0n ? formatValue(zxid) : formatZxid(zxid)}`,
    `epoch=${formatValue(peerEpoch)}`,
    `round=${electionEpoch}`,
  ];
  if (config !== usualConfig.text) parts.push(`members=${formatMembers(QuorumConfig.fromText(config))}`);
  if (version !== notificationVersion)
    parts.push([...versionByFlag].find(([, value]) => value === version)?.[0] ?? `version=${version}`);
  return parts.join(" ");
}

/** Formats a packet of the discovery or synchronization phase. Returns null for any other packet. */
export function formatPacket({ type, zxid, data }: QuorumPacket): string | null {
  const name = packetTypeName(type);
  switch (type) {
    case PacketType.FOLLOWERINFO:
    case PacketType.OBSERVERINFO:
      return `${name} acceptedEpoch=${getEpoch(zxid)}`;
    case PacketType.LEADERINFO:
    case PacketType.NEWLEADER:
      return `${name} epoch=${getEpoch(zxid)}`;
    case PacketType.ACKEPOCH: {
      const { currentEpoch } = AckEpoch.decode(data ?? new Uint8Array(0));
      return `${name} currentEpoch=${currentEpoch} zxid=${zxid < 0n ? zxid : formatZxid(zxid)}`;
    }
    case PacketType.DIFF:
    case PacketType.TRUNC:
    case PacketType.SNAP:
    case PacketType.ACK:
      return `${name} ${formatZxid(zxid)}`;
    case PacketType.UPTODATE:
      return name;
    default:
      return null;
  }
}
