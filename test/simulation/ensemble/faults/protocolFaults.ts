// Simulates peers and clients that violate the protocol. A violation must affect only the offending
// connection.
import { Xid } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { LearnerInfo, PacketType, QuorumPacket } from "../../../../protocol/records/quorum.ts";
import { encodeUtf8 } from "../../../../src/core/auth/utf8AndLatin1.ts";
import type { ClientConnection } from "../../../../src/core/requests/clients/clientConnection.ts";
import { encodeConnectRequest, encodeRequest } from "../../../harness/coreFrames.ts";
import type { SeededRandom } from "../../random.ts";
import type { ClientSession } from "../clients/clientSession.ts";
import { ClientTransport } from "../clients/transport.ts";
import type { Cluster } from "../cluster.ts";

/** A server ID that is not in any configuration. */
const unknownSid = 99n;

/** Opens connections to a server and sends invalid frames on them. None of the frames modifies a znode. */
export function sendInvalidClientFrames(cluster: Cluster): void {
  const { random, time } = cluster;
  const process = cluster.getProcess(cluster.pickRandomSid());
  const core = process?.core ?? null;
  if (process === null || core === null || process.pausedUntilMs > time.nowMs) return;
  const origin = { remotePort: 1, secure: random.chance(0.3), onSecurePort: random.chance(0.3), authIds: [] };
  for (let count = 1 + random.nextInt(random.chance(0.8) ? 3 : 14); count > 0; count--) {
    const remoteAddress = `127.0.0.${1 + random.nextInt(6)}`;
    let connection = null as ClientConnection | null;
    process.handleInput(() => (connection = core.accept({ ...origin, remoteAddress })));
    if (connection === null) continue;
    const transport = new ClientTransport(process, core, connection, time, random);
    const unknownSession = { sessionId: 12345n, passwd: random.chance(0.5) ? null : new Uint8Array(16) };
    transport.send(
      random.chance(0.1) ? new Uint8Array(5) : encodeConnectRequest(random.chance(0.1) ? unknownSession : {}),
    );
    for (let frameCount = random.nextInt(6); frameCount > 0; frameCount--)
      cluster.schedule(30 + random.nextInt(50), () => transport.send(createBadFrame(random)));
    cluster.schedule(100 + random.nextInt(1500), () => transport.end());
  }
}

/** Tries to resume a session with a password that is missing, too short, or wrong in one bit. */
export function sendWrongPassword(cluster: Cluster, { id, password }: ClientSession): void {
  const { random, time } = cluster;
  const process = cluster.getProcess(cluster.pickRandomSid());
  const core = process?.core ?? null;
  if (id === 0n || process === null || core === null || process.pausedUntilMs > time.nowMs) return;
  const origin = { remoteAddress: "127.0.0.1", remotePort: 1, secure: false, authIds: [] };
  const flipBit = (index: number): Uint8Array => password.map((byte, i) => (i === index ? byte ^ 1 : byte));
  const passwords = [
    null,
    new Uint8Array(0),
    password.subarray(0, 8),
    flipBit(0),
    flipBit(password.length - 1),
  ];
  for (const passwd of passwords) {
    let connection = null as ClientConnection | null;
    process.handleInput(() => (connection = core.accept(origin)));
    if (connection === null) continue;
    const transport = new ClientTransport(process, core, connection, time, random);
    transport.send(encodeConnectRequest({ sessionId: id, passwd }));
    cluster.schedule(100, () => transport.end());
  }
  cluster.reporter.recordCase("wrong passwords");
}

function createBadFrame(random: SeededRandom): Uint8Array {
  const createAuthFrame = (scheme: string | null, credentials: string): Uint8Array =>
    encodeRequest(OpCode.auth, Xid.AUTH, { type: 0, scheme, auth: encodeUtf8(credentials) });
  const pickPaths = (): (string | null)[] | null =>
    random.chance(0.8) ? ["/shared"] : random.chance(0.5) ? null : [null];
  const frameFactories = [
    () => new Uint8Array(4),
    () => createAuthFrame("digest", "super:guess"),
    () => createAuthFrame("digest", "super:another guess"),
    () => createAuthFrame(random.chance(0.5) ? "unknown" : null, "x"),
    () => createAuthFrame("digest", `${"long".repeat(5000)}:x`),
    () => encodeRequest(OpCode.sasl, 1, { token: random.chance(0.5) ? null : new Uint8Array(3) }),
    () => encodeRequest(OpCode.createSession, 1, { timeOut: 1000 }),
    () => encodeRequest(OpCode.closeSession, 1, {}),
    () =>
      encodeRequest(OpCode.reconfig, 1, {
        joiningServers: null,
        leavingServers: null,
        newMembers: "x",
        curConfigId: -1n,
      }),
    () =>
      encodeRequest(OpCode.setWatches2, Xid.SET_WATCHES, {
        relativeZxid: 0n,
        dataWatches: pickPaths(),
        existWatches: pickPaths(),
        childWatches: pickPaths(),
        persistentWatches: pickPaths(),
        persistentRecursiveWatches: pickPaths(),
      }),
  ];
  const frame =
    frameFactories[Math.min(random.nextInt(frameFactories.length + 2), frameFactories.length - 1)]();
  return random.chance(0.15) && frame.length > 8
    ? frame.subarray(0, 8 + random.nextInt(frame.length - 8))
    : frame;
}

/**
 * Connects to a server as an unknown learner, performs part of the handshake, and then sends a malformed
 * packet.
 */
export function sendInvalidLearnerPackets(cluster: Cluster): void {
  const { random, network } = cluster;
  const target = cluster.getProcess(random.chance(0.6) ? cluster.getLeaderSid() : cluster.pickRandomSid());
  if (target === null || target.listeningPort === null) return;
  const [localSocket, remoteSocket] = network.createStream(
    { sid: unknownSid, isAlive: true, pausedUntilMs: 0 },
    target,
  );
  target.accept(remoteSocket);
  const epochZxid = BigInt(target.data?.epochs.accepted ?? 0) << 32n;
  const learnerInfo = LearnerInfo.encode({
    sid: random.chance(0.9) ? unknownSid : target.sid,
    protocolVersion: random.chance(0.9) ? 0x10000 : 0,
    configVersion: random.chance(0.9) ? 0n : 1n << 60n,
  });
  const packets = [
    createPacket(random.chance(0.5) ? PacketType.FOLLOWERINFO : PacketType.OBSERVERINFO, 0n, learnerInfo),
    createPacket(PacketType.ACKEPOCH, 0n, new Uint8Array(4)),
    createPacket(PacketType.ACK, epochZxid, null),
    createPacket(PacketType.ACK, epochZxid, null),
  ].slice(0, random.nextInt(5));
  const { ACK, ACKEPOCH, PING, REQUEST, REVALIDATE, UPTODATE } = PacketType;
  packets.push(
    createMalformedPacket(random, [
      ACK,
      ACKEPOCH,
      PING,
      REQUEST,
      REVALIDATE,
      UPTODATE,
      PacketType.LEASE,
      unknownPacketType,
    ]),
  );
  for (const [index, packet] of packets.entries())
    cluster.schedule(index * 60, () => localSocket.send(QuorumPacket.encode(packet)));
  cluster.schedule(400, () => localSocket.close());
}

/**
 * Returns a packet that a correct leader never sends. The learner must either ignore it or disconnect from
 * the leader.
 */
export function createBadLeaderPacket(random: SeededRandom): QuorumPacket {
  const { PROPOSAL, COMMIT, INFORM, COMMITANDACTIVATE, INFORMANDACTIVATE, REVALIDATE } = PacketType;
  return createMalformedPacket(random, [
    PROPOSAL,
    COMMIT,
    INFORM,
    COMMITANDACTIVATE,
    INFORMANDACTIVATE,
    REVALIDATE,
    unknownPacketType,
  ]);
}

const unknownPacketType = 77;

function createMalformedPacket(random: SeededRandom, types: readonly number[]): QuorumPacket {
  return createPacket(
    types[random.nextInt(types.length)],
    (1n << 60n) + 5n,
    random.chance(0.6) ? null : new Uint8Array(3),
  );
}

function createPacket(type: number, zxid: bigint, data: Uint8Array | null): QuorumPacket {
  return { type, zxid, data, authinfo: null };
}
