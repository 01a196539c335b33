import { expect } from "chai";
import { zxidOf } from "../../../../../protocol/longs.ts";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import {
  AckEpoch,
  LearnerInfo,
  PacketType,
  packetTypeName,
  QuorumPacket,
} from "../../../../../protocol/records/quorum.ts";
import { QuorumConfig } from "../../../../../src/core/quorum/quorumConfig.ts";
import { CommittedLog, type CommittedProposal } from "../../../../../src/core/storage/committedLog.ts";
import { Leader, type LeaderNetwork, type LeaderSetup } from "../../../../../src/core/zab/leader/leader.ts";
import type { LeaderHistory, RoleOwner } from "../../../../../src/core/zab/roleOwner.ts";
import type { ConnectedLearner } from "../../../../../src/core/zab/leader/connectedLearner.ts";
import { openAcl } from "../../../../support/coreClient.ts";
import { CoreHarness } from "../../../../support/coreHarness.ts";

export const tickTimeMs = 1000;
export const epochZxid = zxidOf(1, 0);

export const line = (sid: number): string =>
  `server.${sid}=127.0.0.1:${2000 + sid}:${3000 + sid}:participant;${4000 + sid}`;
const three = QuorumConfig.fromText([1, 2, 3].map(line).join("\n"));

/** A leader (by default, server 1 of three) with a fake network, disk and clients. */
export class Subject {
  readonly clock = { monotonicMs: 1_000_000, wallMs: 1_700_000_000_000 };
  readonly leader: Leader;
  readonly closed: string[] = [];
  /** The log level of each entry in `closed`. */
  readonly closeLevels: string[] = [];
  /** Transactions in the on-disk logs. */
  logs: CommittedProposal[] = [];
  /** The byte limit passed to each `readHistory` call. */
  readonly historyBytesMax: number[] = [];
  /** Learner connections that the leader probed for liveness. */
  readonly probed: ConnectedLearner[] = [];
  readonly warnings: string[] = [];
  readonly activated: string[] = [];
  readonly configs = { committed: three, lastSeen: three, isChangeable: false };
  gaveUp: string | null = null;
  harness: CoreHarness | null = null;
  /** The `multiAddress.enabled` setting. Read when the leader starts serving. */
  multiAddressEnabled = false;
  #disk: (() => void)[] = [];
  /** If true, the test controls when catch-up data is sent to a learner (see `streams`). */
  isSlow = false;
  readonly streams = new Map<ConnectedLearner, { taken(): void; finish(): void }>();
  readonly #written = new Map<ConnectedLearner, Uint8Array[]>();

  constructor(setup: Partial<LeaderSetup> = {}, firstZxid = epochZxid) {
    const member = this.#member(firstZxid);
    this.leader = new Leader(
      {
        sid: 1n,
        acceptedEpoch: 0,
        currentEpoch: 0,
        lastZxid: 0n,
        committedLog: new CommittedLog(),
        configs: this.configs,
        votersMin: 2,
        tickTimeMs,
        initLimit: 10,
        syncLimit: 5,
        forceSnapshot: false,
        outboundBytesMax: 1 << 20,
        ...setup,
      },
      member,
      member,
      member,
      () => this.clock.monotonicMs,
    );
  }

  /** Creates fakes for the leader's dependencies: history, network and the owning peer. */
  #member(firstZxid: bigint): LeaderHistory & LeaderNetwork & RoleOwner {
    /** The logged reason for the next connection close. */
    let why: string | null = null;
    return {
      flushToLearner: () => undefined,
      closeLearner: (handler) => {
        this.closed.push(`${handler.sid}: ${why}`);
        why = null;
      },
      probeLearner: (handler) => void this.probed.push(handler),
      unlisten: () => undefined,
      writeEpoch: (_which, _epoch, done) => void this.#disk.push(done),
      readHistory: (zxid, untilZxid, bytesMax, done) => {
        this.historyBytesMax.push(bytesMax);
        const found = this.logs.filter((each) => each.zxid >= zxid && each.zxid <= untilZxid);
        this.#disk.push(() => done(found.length > 0 ? found : null));
      },
      stream: (handler, pieces, taken, done) => {
        this.#write(handler, handler.out.detach());
        const finish = (): void => {
          for (const piece of pieces ?? []) this.#write(handler, piece);
          done();
        };
        if (this.isSlow) this.streams.set(handler, { taken, finish });
        else this.#disk.push(finish);
      },
      leads: () => undefined,
      proposed: () => undefined,
      decided: () => undefined,
      see: (config) => void (this.configs.lastSeen = config),
      activate: (config, designated) => {
        this.configs.committed = config;
        this.activated.push(`${config.version.toString(16)} led by ${designated}`);
        return false;
      },
      established: (role) => {
        if (role.kind !== "leader") throw new Error("a leader begins as a learner");
        this.harness = new CoreHarness({
          role: { ...role, epochZxid: firstZxid },
          clock: this.clock,
          prep: {
            reconfigEnabled: this.configs.isChangeable,
            multiAddressEnabled: this.multiAddressEnabled,
          },
        });
        return this.harness.server;
      },
      learnerServes: () => undefined,
      roleOver: ({ reason }) => (this.gaveUp = reason),
      report: (level, message) => {
        const closing = /^closing the connection of server -?\d+: (.*)$/s.exec(message);
        if (closing !== null) {
          [, why] = closing;
          this.closeLevels.push(level);
        } else if (level === "warn") this.warnings.push(message);
      },
    };
  }

  get core(): CoreHarness {
    if (this.harness === null) throw new Error("the leader does not serve");
    return this.harness;
  }

  /** Completes all pending disk operations. */
  disk(): void {
    for (let done = this.#disk.shift(); done !== undefined; done = this.#disk.shift()) done();
  }

  send(handler: ConnectedLearner, type: PacketType, zxid: bigint, data: Uint8Array | null = null): void {
    this.leader.learners.packet(handler, { type, zxid, data, authinfo: null });
    this.disk();
  }

  #write(handler: ConnectedLearner, bytes: Uint8Array): void {
    this.#written.set(handler, [...(this.#written.get(handler) ?? []), bytes]);
  }

  /** Returns the packets sent to a learner since the last call. */
  sent(handler: ConnectedLearner): QuorumPacket[] {
    this.#write(handler, handler.out.detach());
    const reader = new JuteReader(Buffer.concat(this.#written.get(handler) ?? []));
    this.#written.delete(handler);
    handler.flushing = false;
    const packets: QuorumPacket[] = [];
    while (reader.remaining > 0) packets.push(QuorumPacket.read(reader));
    return packets;
  }

  said(handler: ConnectedLearner): string[] {
    return this.sent(handler).map(({ type, zxid }) => `${packetTypeName(type)} ${zxid.toString(16)}`);
  }

  /** Connects a learner with an empty log and runs the handshake through UPTODATE. */
  learner(sid: bigint, isParticipant = true): ConnectedLearner {
    const handler = this.call(sid, isParticipant);
    this.send(handler, PacketType.ACKEPOCH, 0n, AckEpoch.encode({ currentEpoch: 0 }));
    this.send(handler, PacketType.ACK, epochZxid);
    this.sent(handler);
    return handler;
  }

  call(sid: bigint, isParticipant = true, configVersion = 0n, remote = "paper:1"): ConnectedLearner {
    const handler = this.leader.learners.accept(remote);
    const info = LearnerInfo.encode({ sid, protocolVersion: 0x10000, configVersion });
    this.send(handler, isParticipant ? PacketType.FOLLOWERINFO : PacketType.OBSERVERINFO, 0n, info);
    return handler;
  }

  /** Sends a write from a client connected directly to the leader, without waiting for the reply. */
  write(path = "/a"): void {
    this.core.clients[0].send(OpCode.create, { path, data: null, acl: openAcl, flags: 0 });
  }

  advance(ms: number): void {
    this.clock.monotonicMs += ms;
    this.leader.tick();
  }
}

export function established(
  setup: Partial<LeaderSetup> = {},
  firstZxid = epochZxid,
): { subject: Subject; follower: ConnectedLearner } {
  const subject = new Subject(setup, firstZxid);
  const follower = subject.learner(2n);
  expect(subject.harness).to.not.equal(null);
  return { subject, follower };
}

/** Opens a session on the leader and has the follower acknowledge it. */
export function withClient({ subject, follower }: { subject: Subject; follower: ConnectedLearner }): void {
  const client = subject.core.accept();
  client.connect({});
  subject.core.logged(epochZxid + 1n);
  subject.send(follower, PacketType.ACK, epochZxid + 1n);
  subject.core.pump();
  client.connected();
  subject.sent(follower);
}
