import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { AckEpoch, LearnerInfo, PacketType, QuorumPacket } from "../../../../../protocol/records/quorum.ts";
import type { LearnerHandler } from "../../../../../src/core/zab/leader/learnerHandler.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";

/** Parses a member list such as `1,2,9:observer`. Each server is at `hostPrefix` followed by its ID. */
export function createConfig(members: string, version = 0n, hostPrefix = "h"): QuorumConfig {
  const lines = members.split(",").map((member) => {
    const [sid, role = "participant"] = member.split(":");
    return `server.${sid}=${hostPrefix}${sid}:2888:3888:${role}`;
  });
  return QuorumConfig.fromText(lines.join("\n")).withVersion(version);
}

/** Passes a partial object for a collaborator, of which the test uses only those members. */
export function stub<T>(members: object = {}): T {
  return members as T;
}

export function noop(): void {
  return undefined;
}

/** Replaces members of an object, including getters, and returns the object. */
export function override<T>(target: T, members: object): T {
  for (const [name, value] of Object.entries(members))
    Object.defineProperty(target, name, { value, configurable: true });
  return target;
}

/** Returns the two packets with which an empty learner asks for a synchronization. */
export function createDiscoveryPackets(sid: bigint, type: PacketType): QuorumPacket[] {
  const info = LearnerInfo.encode({ sid, protocolVersion: 0x10000, configVersion: 0n });
  return [
    { type, zxid: 0n, data: info, authinfo: null },
    { type: PacketType.ACKEPOCH, zxid: 0n, data: AckEpoch.encode({ currentEpoch: 0 }), authinfo: null },
  ];
}

/** Returns the packets that were sent to a learner. */
export function readPackets({ out }: LearnerHandler): QuorumPacket[] {
  const reader = new JuteReader(out.copy());
  const packets: QuorumPacket[] = [];
  while (reader.remaining > 0) packets.push(QuorumPacket.read(reader));
  return packets;
}
