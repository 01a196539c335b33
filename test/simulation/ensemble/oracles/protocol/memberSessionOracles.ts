import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { LearnerRequest, PacketType, type QuorumPacket } from "../../../../../protocol/records/quorum.ts";
import type { ZooKeeperServer } from "../../../../../src/core/requests/zooKeeperServer.ts";
import type { LearnerHandler } from "../../../../../src/core/zab/leader/learnerHandler.ts";
import type { QuorumPeer } from "../../../../../src/core/zab/peer/quorumPeer.ts";
import { AdmissionOracle } from "./admissionOracle.ts";
import { ExpiryOracle } from "./expiryOracle.ts";
import { GraceOracle } from "./graceOracle.ts";
import { checkRejectedLeases, LeaseGrantOracle } from "./leaseGrantOracle.ts";
import type { Member } from "./member.ts";
import { QuorumResponses } from "./quorumResponses.ts";
import { checkResumeDecisions } from "./resumeOracle.ts";
import { checkUpgrade } from "./upgradeOracle.ts";

/** The size of a session ID and its timeout in a LEASE packet. */
const touchBytes = 12;
/** The size of the session ID, cxid and type in a REQUEST packet. */
const requestHeaderBytes = 16;

interface LeaderOracles {
  readonly responses: QuorumResponses;
  readonly grants: LeaseGrantOracle;
  readonly admission: AdmissionOracle;
  /** Null for the previous release, which grants no grace. */
  readonly grace: GraceOracle | null;
}

/** Connects the session oracles of each role to one process of the current release. */
export class MemberSessionOracles {
  readonly #member: Member;
  #expiry: ExpiryOracle | null = null;
  /** Null unless the member last served as a leader. */
  #leader: LeaderOracles | null = null;
  /** Whether a LEASE response may be meant for an observer of this follower. */
  #hasObserverLeases = false;

  constructor(member: Member) {
    const { process } = member;
    this.#member = member;
    const handleFrame = process.handleFrame.bind(process);
    process.handleFrame = (connection, frame) =>
      checkUpgrade(member, connection, frame, () => handleFrame(connection, frame));
  }

  onServing(server: ZooKeeperServer): void {
    const member = this.#member;
    const { peer } = member.process;
    if (this.#expiry === null && peer !== null) this.#instrumentPeer(peer);
    this.#expiry = new ExpiryOracle(member, server);
    this.#hasObserverLeases = false;
    this.#leader = null;
    if (server.role.kind !== "leader") return;
    const responses = new QuorumResponses(member);
    const grants = new LeaseGrantOracle(member, server, responses);
    this.#leader = {
      responses,
      grants,
      admission: new AdmissionOracle(member, server),
      grace: "expiry" in server ? new GraceOracle(member, server) : null,
    };
    checkResumeDecisions(member, server, responses);
  }

  onStep(): void {
    if (this.#member.process.core !== null) this.#expiry?.onStep();
  }

  /** Observes a packet that a learner sends to this member, at the time when it is sent. */
  onSentByLearner(type: number, data: Uint8Array | null): void {
    const request = this.#leader === null ? null : readRequest(type, data);
    if (request?.type === OpCode.createSession) this.#leader?.admission.onCreationSent(request.sessionId);
  }

  /** Observes a packet that this member sends to a learner. */
  onSentToLearner(socket: object, type: number, data: Uint8Array | null): void {
    if (type === PacketType.LEASE && data !== null) this.#leader?.grants.onResponse(socket, data);
  }

  #instrumentPeer(peer: QuorumPeer): void {
    const handleLearnerPacket = peer.handleLearnerPacket.bind(peer);
    peer.handleLearnerPacket = (handler, packet) => {
      this.#onLearnerPacket(handler, packet);
      handleLearnerPacket(handler, packet);
    };
    const handleLeaderPacket = peer.handleLeaderPacket.bind(peer);
    peer.handleLeaderPacket = (learner, packet) => {
      handleLeaderPacket(learner, packet);
      const { core } = this.#member.process;
      if (packet.type !== PacketType.LEASE || packet.data === null || this.#hasObserverLeases) return;
      if (core?.role.kind === "learner") checkRejectedLeases(this.#member, core, packet.data);
    };
  }

  #onLearnerPacket(handler: LearnerHandler, packet: QuorumPacket): void {
    const { type, data } = packet;
    const leader = this.#leader;
    if (leader === null) return void (this.#hasObserverLeases ||= type === PacketType.LEASE);
    if ((data?.length ?? 0) % touchBytes === 0) leader.grace?.onLearnerPacket(handler, packet);
    if (type === PacketType.PING || type === PacketType.ACK) return leader.responses.onResponse(handler.sid);
    if (type === PacketType.LEASE && data !== null && data.length % touchBytes === 0) {
      const { socket } = handler.transport as { readonly socket: object };
      return leader.grants.onRequest(socket, handler.sid, data);
    }
    const request = readRequest(type, data);
    if (request?.type === OpCode.sync && request.cxid === 0)
      leader.admission.onLocalResume(request.sessionId);
  }
}

/** Returns null unless the packet is a valid REQUEST. */
function readRequest(type: number, data: Uint8Array | null): LearnerRequest | null {
  if (type !== PacketType.REQUEST || data === null || data.length < requestHeaderBytes) return null;
  return LearnerRequest.read(new JuteReader(data));
}
