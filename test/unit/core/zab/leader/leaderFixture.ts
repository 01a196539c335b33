import { expect } from "chai";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import {
  AckEpoch,
  LearnerInfo,
  PacketType,
  packetTypeName,
  QuorumPacket,
} from "../../../../../protocol/records/quorum.ts";
import { makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import { CommittedLog, type CommittedProposal } from "../../../../../src/core/storage/committedLog.ts";
import { Leader, type LeaderNetwork, type LeaderOptions } from "../../../../../src/core/zab/leader/leader.ts";
import type { LearnerHandler } from "../../../../../src/core/zab/leader/learnerHandler.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import type {
  HistoryReader,
  LeaderHistory,
  RoleListener,
} from "../../../../../src/core/zab/roleInterfaces.ts";
import { openAcl } from "../../../../harness/coreClient.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";

export const tickTimeMs = 1000;
export const epochZxid = makeZxid(1, 0);

export const formatServerLine = (sid: number): string =>
  `server.${sid}=127.0.0.1:${2000 + sid}:${3000 + sid}:participant;${4000 + sid}`;
const threeServerConfig = QuorumConfig.fromText([1, 2, 3].map(formatServerLine).join("\n"));

/** A leader (by default, server 1 of three) with a fake network, disk and clients. */
export class LeaderFixture {
  readonly clock = { monotonicMs: 1_000_000, wallMs: 1_700_000_000_000 };
  readonly leader: Leader;
  readonly closedConnections: string[] = [];
  /** The log level of each entry in `closedConnections`. */
  readonly closeLevels: string[] = [];
  /** Transactions in the on-disk logs. */
  loggedTxns: CommittedProposal[] = [];
  /** Whether a DIFF from the on-disk logs exceeds snapshotSizeFactor. */
  isDiffTooLarge = false;
  openReaderCount = 0;
  readonly infos: string[] = [];
  /** Learner connections that the leader probed for liveness. */
  readonly probedLearners: LearnerHandler[] = [];
  readonly warnings: string[] = [];
  readonly activatedConfigs: string[] = [];
  readonly configs = { committed: threeServerConfig, lastSeen: threeServerConfig, isReconfigEnabled: false };
  stepDownReason: string | null = null;
  harness: CoreHarness | null = null;
  /** The `multiAddress.enabled` setting. Read when the leader starts serving. */
  multiAddressEnabled = false;
  #pendingDiskOps: (() => void)[] = [];
  /** If true, the test controls when catch-up data is sent to a learner (see `streams`). */
  isSlow = false;
  readonly streams = new Map<LearnerHandler, { readChunk(): void; finish(): void }>();
  readonly #writtenChunks = new Map<LearnerHandler, Uint8Array[]>();

  constructor(options: Partial<LeaderOptions> = {}, firstZxid = epochZxid) {
    const deps = this.#createDeps(firstZxid);
    this.leader = new Leader(
      {
        ...defaultEnsembleConfig,
        sid: 1n,
        acceptedEpoch: 0,
        currentEpoch: 0,
        lastZxid: 0n,
        committedLog: new CommittedLog(),
        configs: this.configs,
        minVoters: 2,
        tickTimeMs,
        initLimit: 10,
        syncLimit: 5,
        forceSnapshot: false,
        maxOutboundBytes: 1 << 20,
        ...options,
      },
      deps,
      deps,
      deps,
      () => this.clock.monotonicMs,
    );
  }

  /** Creates fakes for the leader's transaction history, network and role listener. */
  #createDeps(firstZxid: bigint): LeaderHistory & LeaderNetwork & RoleListener {
    /**
     * The reason from the last "closing the connection" log message. The next `closeLearner` call records and
     * clears it.
     */
    let closeReason: string | null = null;
    return {
      retention: {
        reportMoves: () => ({ epoch: 0, count: 0, hasSuspendedClients: false, wasLeader: false }),
        prepareRole: () => undefined,
        resumeClients: () => undefined,
        onMove: () => undefined,
      },
      flushToLearner: () => undefined,
      closeLearner: (handler) => {
        this.closedConnections.push(`${handler.sid}: ${closeReason}`);
        closeReason = null;
      },
      probeLearner: (handler) => void this.probedLearners.push(handler),
      stopListening: () => undefined,
      flushLearners: () => undefined,
      writeEpoch: (_kind, _epoch, done) => void this.#pendingDiskOps.push(done),
      openReader: () => this.#openReader(),
      stream: (handler, chunks, onChunkRead, done) => {
        this.#write(handler, handler.out.detach());
        const finish = (): void => {
          for (const chunk of chunks ?? []) this.#write(handler, chunk);
          done();
        };
        if (this.isSlow) this.streams.set(handler, { readChunk: () => onChunkRead(1_000_000), finish });
        else this.#pendingDiskOps.push(finish);
      },
      onBecomeLeader: () => undefined,
      applyDeferredTxns: () => undefined,
      onProposed: () => undefined,
      onProposalCommitted: () => undefined,
      setLastSeenConfig: (config) => void (this.configs.lastSeen = config),
      activateConfig: (config, designatedLeader) => {
        this.configs.committed = config;
        this.activatedConfigs.push(`${config.version.toString(16)} led by ${designatedLeader}`);
        return false;
      },
      onEstablished: (role) => {
        if (role.kind !== "leader") throw new Error("expected the leader role");
        this.harness = new CoreHarness({
          role: { ...role, epochZxid: firstZxid },
          clock: this.clock,
          prep: {
            reconfigEnabled: this.configs.isReconfigEnabled,
            multiAddressEnabled: this.multiAddressEnabled,
          },
        });
        return this.harness.server;
      },
      onLearnerServing: () => undefined,
      onRoleEnd: ({ reason }) => (this.stepDownReason = reason),
      report: (level, message) => {
        const closeMatch = /^closing the connection to server -?\d+: (.*)$/s.exec(message);
        if (closeMatch !== null) {
          [, closeReason] = closeMatch;
          this.closeLevels.push(level);
        } else if (level === "warn") this.warnings.push(message);
        else this.infos.push(message);
      },
    };
  }

  #openReader(): HistoryReader {
    this.openReaderCount++;
    return {
      canServeDiff: (afterZxid, _untilZxid, isAnySize, done) => {
        const isLogged = this.loggedTxns.some(({ zxid }) => zxid === afterZxid);
        this.#pendingDiskOps.push(() => done(isLogged && (isAnySize || !this.isDiffTooLarge)));
      },
      read: (afterZxid, untilZxid, done) => {
        const txns = this.loggedTxns.filter(({ zxid }) => zxid > afterZxid && zxid <= untilZxid).slice(0, 10);
        this.#pendingDiskOps.push(() => done(txns.length > 0 ? txns : "the logs have a gap"));
      },
      close: () => void this.openReaderCount--,
    };
  }

  get core(): CoreHarness {
    if (this.harness === null) throw new Error("the leader is not serving yet");
    return this.harness;
  }

  /** Completes all pending disk operations. */
  completeDiskOps(): void {
    for (let done = this.#pendingDiskOps.shift(); done !== undefined; done = this.#pendingDiskOps.shift())
      done();
  }

  send(handler: LearnerHandler, type: PacketType, zxid: bigint, data: Uint8Array | null = null): void {
    this.leader.learners.handlePacket(handler, { type, zxid, data, authinfo: null });
    this.completeDiskOps();
  }

  #write(handler: LearnerHandler, bytes: Uint8Array): void {
    this.#writtenChunks.set(handler, [...(this.#writtenChunks.get(handler) ?? []), bytes]);
  }

  /** Returns the packets sent to a learner since the last call. */
  takePackets(handler: LearnerHandler): QuorumPacket[] {
    this.#write(handler, handler.out.detach());
    const reader = new JuteReader(Buffer.concat(this.#writtenChunks.get(handler) ?? []));
    this.#writtenChunks.delete(handler);
    handler.isFlushing = false;
    const packets: QuorumPacket[] = [];
    while (reader.remaining > 0) packets.push(QuorumPacket.read(reader));
    return packets;
  }

  takePacketSummaries(handler: LearnerHandler): string[] {
    return this.takePackets(handler).map(({ type, zxid }) => `${packetTypeName(type)} ${zxid.toString(16)}`);
  }

  /** Connects a learner with an empty log and runs the handshake through UPTODATE. */
  addLearner(sid: bigint, isParticipant = true): LearnerHandler {
    const handler = this.connectLearner(sid, isParticipant);
    this.send(handler, PacketType.ACKEPOCH, 0n, AckEpoch.encode({ currentEpoch: 0 }));
    this.send(handler, PacketType.ACK, epochZxid);
    this.takePackets(handler);
    return handler;
  }

  connectLearner(
    sid: bigint,
    isParticipant = true,
    configVersion = 0n,
    remoteAddress = "paper:1",
  ): LearnerHandler {
    const handler = this.leader.learners.accept(remoteAddress);
    const learnerInfo = LearnerInfo.encode({ sid, protocolVersion: 0x10000, configVersion });
    this.send(handler, isParticipant ? PacketType.FOLLOWERINFO : PacketType.OBSERVERINFO, 0n, learnerInfo);
    return handler;
  }

  /** Sends a write from a client connected directly to the leader, without waiting for the reply. */
  write(path = "/a"): void {
    this.core.clients[0].send(OpCode.create, { path, data: null, acl: openAcl, flags: 0 });
  }

  advance(durationMs: number): void {
    this.clock.monotonicMs += durationMs;
    this.leader.tick();
  }
}

export function startEstablishedLeader(
  options: Partial<LeaderOptions> = {},
  firstZxid = epochZxid,
): { fixture: LeaderFixture; follower: LearnerHandler } {
  const fixture = new LeaderFixture(options, firstZxid);
  const follower = fixture.addLearner(2n);
  expect(fixture.harness).to.not.equal(null);
  return { fixture, follower };
}

/** Opens a client session on the leader and commits its createSession with an ack from the follower. */
export function openSession({
  fixture,
  follower,
}: {
  fixture: LeaderFixture;
  follower: LearnerHandler;
}): void {
  const client = fixture.core.accept();
  client.connect({});
  fixture.core.markLogged(epochZxid + 1n);
  fixture.send(follower, PacketType.ACK, epochZxid + 1n);
  fixture.core.pump();
  client.getConnectResponse();
  fixture.takePackets(follower);
}
