// Peers and clients that violate the protocol. They must not affect anything but their own connection.
import { Xid } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { LearnerInfo, PacketType, QuorumPacket } from "../../../../protocol/records/quorum.ts";
import { encodeUtf8 } from "../../../../src/core/auth/charsets.ts";
import type { ClientConnection } from "../../../../src/core/server/clients/clientConnection.ts";
import { connectFrame, requestFrame } from "../../../support/coreFrames.ts";
import type { SeededRandom } from "../../random.ts";
import { ClientWire } from "../clients/clientWire.ts";
import type { Cluster } from "../cluster.ts";

/** A server ID that is not in any configuration. */
const strangerSid = 99n;

/** Opens connections to a server and sends invalid frames on them. None of the frames modifies a znode. */
export function sendBadFrames(cluster: Cluster): void {
  const { random, time } = cluster;
  const process = cluster.process(cluster.anySid());
  const core = process?.core ?? null;
  if (process === null || core === null || process.pausedUntilMs > time.nowMs) return;
  const origin = { remotePort: 1, secure: random.chance(0.3), onSecurePort: random.chance(0.3), authIds: [] };
  for (let count = 1 + random.below(random.chance(0.8) ? 3 : 14); count > 0; count--) {
    const remoteAddress = `127.0.0.${1 + random.below(6)}`;
    let connection = null as ClientConnection | null;
    process.input(() => (connection = core.accept({ ...origin, remoteAddress })));
    if (connection === null) continue;
    const wire = new ClientWire(process, core, connection, time, random);
    const unknownSession = { sessionId: 12345n, passwd: random.chance(0.5) ? null : new Uint8Array(16) };
    wire.send(
      random.chance(0.1) ? new Uint8Array(5) : connectFrame(random.chance(0.1) ? unknownSession : {}),
    );
    for (let frames = random.below(6); frames > 0; frames--)
      cluster.later(30 + random.below(50), () => wire.send(badFrame(random)));
    cluster.later(100 + random.below(1500), () => wire.end());
  }
}

function badFrame(random: SeededRandom): Uint8Array {
  const auth = (scheme: string | null, text: string): Uint8Array =>
    requestFrame(OpCode.auth, Xid.AUTH, { type: 0, scheme, auth: encodeUtf8(text) });
  const paths = (): (string | null)[] | null =>
    random.chance(0.8) ? ["/shared"] : random.chance(0.5) ? null : [null];
  const frames = [
    () => new Uint8Array(4),
    () => auth("digest", "super:guess"),
    () => auth("digest", "super:another guess"),
    () => auth(random.chance(0.5) ? "unknown" : null, "x"),
    () => auth("digest", `${"long".repeat(5000)}:x`),
    () => requestFrame(OpCode.sasl, 1, { token: random.chance(0.5) ? null : new Uint8Array(3) }),
    () => requestFrame(OpCode.createSession, 1, { timeOut: 1000 }),
    () => requestFrame(OpCode.closeSession, 1, {}),
    () =>
      requestFrame(OpCode.reconfig, 1, {
        joiningServers: null,
        leavingServers: null,
        newMembers: "x",
        curConfigId: -1n,
      }),
    () =>
      requestFrame(OpCode.setWatches2, Xid.SET_WATCHES, {
        relativeZxid: 0n,
        dataWatches: paths(),
        existWatches: paths(),
        childWatches: paths(),
        persistentWatches: paths(),
        persistentRecursiveWatches: paths(),
      }),
  ];
  const frame = frames[Math.min(random.below(frames.length + 2), frames.length - 1)]();
  return random.chance(0.15) && frame.length > 8
    ? frame.subarray(0, 8 + random.below(frame.length - 8))
    : frame;
}

/**
 * Connects as a learner that is not in any configuration, follows the protocol for a few steps, and then
 * violates it.
 */
export function sendBadPackets(cluster: Cluster): void {
  const { random, network } = cluster;
  const target = cluster.process(random.chance(0.6) ? cluster.leaderSid() : cluster.anySid());
  if (target === null || target.listening === null) return;
  const [near, far] = network.stream({ sid: strangerSid, isAlive: true, pausedUntilMs: 0 }, target);
  target.accept(far);
  const epochZxid = BigInt(target.data?.epochs.accepted ?? 0) << 32n;
  const info = LearnerInfo.encode({
    sid: random.chance(0.9) ? strangerSid : target.sid,
    protocolVersion: random.chance(0.9) ? 0x10000 : 0,
    configVersion: random.chance(0.9) ? 0n : 1n << 60n,
  });
  const steps = [
    packetOf(random.chance(0.5) ? PacketType.FOLLOWERINFO : PacketType.OBSERVERINFO, 0n, info),
    packetOf(PacketType.ACKEPOCH, 0n, new Uint8Array(4)),
    packetOf(PacketType.ACK, epochZxid, null),
    packetOf(PacketType.ACK, epochZxid, null),
  ].slice(0, random.below(5));
  const { ACK, ACKEPOCH, PING, REQUEST, REVALIDATE, UPTODATE } = PacketType;
  steps.push(
    undecodablePacket(random, [ACK, ACKEPOCH, PING, REQUEST, REVALIDATE, UPTODATE, leaseType, unknownType]),
  );
  for (const [index, packet] of steps.entries())
    cluster.later(index * 60, () => near.send(QuorumPacket.encode(packet)));
  cluster.later(400, () => near.close());
}

/**
 * Returns a packet that a correct leader never sends. The learner must either ignore it or disconnect from
 * the leader.
 */
export function badLeaderPacket(random: SeededRandom): QuorumPacket {
  const { PROPOSAL, COMMIT, INFORM, COMMITANDACTIVATE, INFORMANDACTIVATE, REVALIDATE } = PacketType;
  return undecodablePacket(random, [
    PROPOSAL,
    COMMIT,
    INFORM,
    COMMITANDACTIVATE,
    INFORMANDACTIVATE,
    REVALIDATE,
    unknownType,
  ]);
}

/** Hard-coded because the previous release does not define LEASE. */
const leaseType = 100;
const unknownType = 77;

function undecodablePacket(random: SeededRandom, types: readonly number[]): QuorumPacket {
  return packetOf(
    types[random.below(types.length)],
    (1n << 60n) + 5n,
    random.chance(0.6) ? null : new Uint8Array(3),
  );
}

function packetOf(type: number, zxid: bigint, data: Uint8Array | null): QuorumPacket {
  return { type, zxid, data, authinfo: null };
}
