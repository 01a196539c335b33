import { JuteError } from "../../../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { ConnectRequest, ConnectResponse } from "../../../../../protocol/records/client.ts";
import { PacketType, type QuorumPacket } from "../../../../../protocol/records/quorum.ts";
import { LoggedTxn } from "../../../../../protocol/records/txnCodec.ts";
import { getEpoch } from "../../../../../protocol/zxidAndHex.ts";
import { generateSessionPassword } from "../../../../../src/core/jvm/sessionPassword.ts";
import type { ClientConnection } from "../../../../../src/core/requests/clients/clientConnection.ts";
import type { Cluster } from "../../cluster.ts";
import type { History } from "../history.ts";
import { toHex } from "../reporter.ts";
import { writeOpCodes, type WriteRequest } from "../writeOracle.ts";
import { getGraceMs } from "./leaseBounds.ts";
import type { Member } from "./member.ts";

/** The size of a ConnectResponse frame without the readOnly byte. A read-only rejection is shorter. */
const minConnectResponseBytes = 40;
/** The time that a commit can take without faults. */
const maxCommitMs = 500;

interface Handshake {
  readonly member: Member;
  readonly request: ConnectRequest;
  /** Whether the session was global and live when the request arrived. */
  readonly wasLive: boolean;
  /** The last write that any leader had proposed for the session when the request arrived, or 0. */
  readonly lastWriteZxid: bigint;
}

/** Checks the handshakes of all members, the owner of each session, and how late sessions expire. */
export class SessionOracle {
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #handshakes = new WeakMap<object, Handshake>();
  readonly #passwordById = new Map<bigint, string>();
  /** The sessions that have received ZooKeeper's password in place of a secret one. */
  readonly #revertedIds = new Set<bigint>();
  readonly #timeoutMsById = new Map<bigint, number>();
  /** The shortest timeout with which a client has tried to resume each session. */
  readonly #minTimeoutMsById = new Map<bigint, number>();
  /** The longest timeout with which a client has tried to resume each session. */
  readonly #maxTimeoutMsById = new Map<bigint, number>();
  readonly #passwords = new Set<string>();
  readonly #lastWriteZxidById = new Map<bigint, bigint>();
  /** For each leader's server, the learner connection or the member on which a session last resumed. */
  readonly #ownersByLeader = new WeakMap<object, Map<bigint, object>>();
  readonly #lastResumeMsById = new Map<bigint, number>();
  #lastRoleStartMs = -Infinity;
  /** The learner connection whose REQUEST a leader is handling. */
  #forwarder: { readonly handler: object; readonly sessionId: bigint } | null = null;

  constructor(cluster: Cluster, history: History) {
    this.#cluster = cluster;
    this.#history = history;
  }

  onServing(): void {
    this.#lastRoleStartMs = this.#cluster.time.nowMs;
  }

  /** Observes a connection's first frame, which `deliver` passes to the server. */
  onConnectRequest(
    member: Member,
    connection: ClientConnection,
    frame: Uint8Array,
    deliver: () => void,
  ): void {
    const request = decodeConnectRequest(frame);
    if (request === null) return deliver();
    const { sessionId, lastZxidSeen } = request;
    this.#lastResumeMsById.set(sessionId, this.#cluster.time.nowMs);
    const isAhead = lastZxidSeen > (member.process.core?.lastProcessedZxid ?? lastZxidSeen);
    if (isAhead) member.recordCase("clients ahead of their server");
    const wasLive = this.#history.liveSessions.has(sessionId);
    const lastWriteZxid = this.#lastWriteZxidById.get(sessionId) ?? 0n;
    this.#handshakes.set(connection, { member, request, wasLive, lastWriteZxid });
    const timeoutMs = this.#negotiateTimeout(request);
    const hasWrongPassword = this.#passwordById.has(sessionId) && !this.#isIssued(sessionId, request.passwd);
    if (!hasWrongPassword && timeoutMs > (this.#maxTimeoutMsById.get(sessionId) ?? Infinity)) {
      this.#maxTimeoutMsById.set(sessionId, timeoutMs);
      member.recordCase("resumes with a longer timeout");
    }
    if (!hasWrongPassword && timeoutMs < this.#getMinTimeoutMs(sessionId)) {
      this.#minTimeoutMsById.set(sessionId, timeoutMs);
      member.recordCase("resumes with a shorter timeout");
    }
    deliver();
    if (isAhead && (connection.phase === "connecting" || connection.phase === "open"))
      member.report(`did not reject a client that has seen the later zxid ${toHex(lastZxidSeen)}`);
    if (hasWrongPassword && connection.phase === "connecting")
      member.report(`started to resume session ${toHex(sessionId)} with a wrong password`);
    if (sessionId !== 0n && connection.sessionId === sessionId) this.#setOwner(member, sessionId, member);
  }

  #isIssued(sessionId: bigint, password: Uint8Array | null): boolean {
    if (formatPassword(password) === this.#passwordById.get(sessionId)) return true;
    return this.#revertedIds.has(sessionId) && isZooKeeperPassword(sessionId, password);
  }

  #negotiateTimeout({ timeOut }: ConnectRequest): number {
    const { minSessionTimeoutMs, maxSessionTimeoutMs } = this.#cluster.settings.server;
    return Math.min(Math.max(timeOut, minSessionTimeoutMs), maxSessionTimeoutMs);
  }

  /** Observes a learner's packet, which `deliver` passes to the leader. */
  onLearnerPacket(member: Member, handler: object, { type, data }: QuorumPacket, deliver: () => void): void {
    const hasSessionId = type === PacketType.REQUEST || type === PacketType.REVALIDATE;
    if (!hasSessionId || data === null || data.length < 12) return deliver();
    const sessionId = new JuteReader(data).readLong();
    if (type === PacketType.REVALIDATE) this.#setOwner(member, sessionId, handler);
    else this.#forwarder = { handler, sessionId };
    deliver();
    this.#forwarder = null;
  }

  /** Returns 0 if the session is unknown. */
  #getMinTimeoutMs(sessionId: bigint): number {
    return this.#minTimeoutMsById.get(sessionId) ?? this.#timeoutMsById.get(sessionId) ?? 0;
  }

  #setOwner({ process: { core } }: Member, sessionId: bigint, owner: object): void {
    if (core?.role.kind !== "leader") return;
    const owners = this.#ownersByLeader.get(core) ?? new Map<bigint, object>();
    this.#ownersByLeader.set(core, owners);
    // A local session cannot move, and the leader may or may not have seen its upgrade.
    if (this.#history.liveSessions.has(sessionId)) owners.set(sessionId, owner);
    else owners.delete(sessionId);
  }

  onProposed(member: Member, data: Uint8Array, request: WriteRequest): void {
    const { type, sessionId } = request;
    if (writeOpCodes.has(type)) {
      // The zxid follows the session ID and the cxid.
      this.#lastWriteZxidById.set(sessionId, new JuteReader(data, 12).readLong());
      this.#checkOwner(member, data, sessionId);
    } else if (type === OpCode.closeSession && !request.isFromClient)
      this.#checkExpiryTimeout(member, sessionId);
    else if (type === OpCode.createSession && this.#cluster.settings.server.localSessionsEnabled)
      this.#checkUpgradeTimeout(member, request);
  }

  /** An upgrade logs the timeout that the session was created with. */
  #checkUpgradeTimeout(member: Member, { sessionId, body }: WriteRequest): void {
    const timeoutMs = this.#timeoutMsById.get(sessionId);
    if (timeoutMs !== undefined && body.length >= 4 && new JuteReader(body).readInt() !== timeoutMs)
      member.report(`upgraded session ${toHex(sessionId)} without its first timeout ${timeoutMs}`);
  }

  /** `SessionActivity` compares the idle time with the leader's timeout, so that timeout must be right. */
  #checkExpiryTimeout(member: Member, sessionId: bigint): void {
    const { core } = member.process;
    const timeoutMs = core?.sessions.get(sessionId)?.timeoutMs ?? Infinity;
    const loggedTimeoutMs = core?.timeouts.get(sessionId) ?? 0;
    if (timeoutMs < Math.min(this.#getMinTimeoutMs(sessionId), loggedTimeoutMs))
      member.report(`expired session ${toHex(sessionId)} with the shortened timeout ${timeoutMs}`);
  }

  /** Checks that the leader accepts a write only from the server on which the session last resumed. */
  #checkOwner(member: Member, data: Uint8Array, sessionId: bigint): void {
    const { core } = member.process;
    const owner = core === null ? undefined : this.#ownersByLeader.get(core)?.get(sessionId);
    const source = this.#forwarder?.sessionId === sessionId ? this.#forwarder.handler : member;
    if (owner === undefined || owner === source) return;
    member.recordCase("writes of moved sessions");
    const { op } = LoggedTxn.decode(data);
    const ops = op.type === OpCode.multi ? op.record : [op];
    if (ops.length > 0 && ops.every((subOp) => subOp.type !== OpCode.error))
      member.report(`accepted a write of session ${toHex(sessionId)} from a server that it has left`);
  }

  /** Observes the bytes that a server sends to a client. */
  onOutput(connection: ClientConnection, bytes: Uint8Array): void {
    const handshake = this.#handshakes.get(connection);
    if (handshake === undefined) return;
    this.#handshakes.delete(connection);
    const reader = new JuteReader(bytes);
    if (reader.readInt() + 4 < minConnectResponseBytes) return;
    const response = ConnectResponse.read(reader);
    const { member, request } = handshake;
    if (response.timeOut <= 0) return this.#checkRejection(handshake);
    const problem =
      this.#findHandshakeProblem(member, request, response) ?? findAttachmentProblem(handshake, connection);
    if (problem !== null) member.report(`accepted session ${toHex(response.sessionId)} ${problem}`);
  }

  /** A rejection tells a client with the right password that its session has expired. */
  #checkRejection({ member, request: { sessionId, passwd }, wasLive }: Handshake): void {
    if (!wasLive || !this.#history.liveSessions.has(sessionId)) return;
    if (!this.#isIssued(sessionId, passwd)) return;
    // An election ends a local session, and a read-only server may not know that its upgrade was committed.
    const isReadOnly = member.process.core?.role.kind === "readOnly";
    if (isReadOnly && this.#cluster.settings.server.localSessionsEnabled) return;
    member.reportDataLoss(`told a client that the live session ${toHex(sessionId)} had expired`);
  }

  #findHandshakeProblem(member: Member, request: ConnectRequest, response: ConnectResponse): string | null {
    const { localSessionsEnabled } = this.#cluster.settings.server;
    const { sessionId, timeOut } = response;
    if (timeOut !== this.#negotiateTimeout(request))
      return `with timeout ${timeOut}, although the client requested ${request.timeOut}`;
    const password = this.#passwordById.get(sessionId);
    if (request.sessionId !== 0n) {
      if (request.sessionId !== sessionId) return `instead of ${toHex(request.sessionId)}`;
      if (!this.#isIssued(sessionId, request.passwd)) return "with a wrong password";
      if (formatPassword(response.passwd) === formatPassword(request.passwd)) return null;
      const canRevert =
        this.#cluster.hasPreventedSecretPasswords && isZooKeeperPassword(sessionId, response.passwd);
      if (!canRevert) return "and changed its password";
      this.#revertedIds.add(sessionId);
      member.recordCase("sessions returned to ZooKeeper's password");
      return null;
    }
    if (password !== undefined) return "as new, although its ID was issued before";
    if (BigInt.asUintN(8, sessionId >> 56n) !== member.sid) return "with the ID of another server";
    const newPassword = formatPassword(response.passwd);
    // As in ZooKeeper, a password does not depend on the server's part of the session ID.
    const key = `${member.sid} ${newPassword}`;
    if (this.#passwords.has(key)) return "with the password of another session";
    this.#passwords.add(key);
    if (!isZooKeeperPassword(sessionId, response.passwd))
      member.recordCase("sessions with a secret password");
    this.#passwordById.set(sessionId, newPassword);
    this.#timeoutMsById.set(sessionId, timeOut);
    this.#maxTimeoutMsById.set(sessionId, timeOut);
    const loggedTimeoutMs = member.process.core?.timeouts.get(sessionId) ?? timeOut;
    if (loggedTimeoutMs !== timeOut) return `with timeout ${timeOut}, but logged ${loggedTimeoutMs}`;
    const { liveSessions, closedSessions } = this.#history;
    const isCommitted = liveSessions.has(sessionId) || closedSessions.has(sessionId);
    return isCommitted || localSessionsEnabled ? null : "before its creation was committed";
  }

  /** Checks that a session expires on time. Call when its client exits and no fault can occur anymore. */
  expectExpiry(sessionId: bigint): void {
    const { time, settings, reporter } = this.#cluster;
    if (!this.#history.liveSessions.has(sessionId)) return;
    const timeoutMs = this.#maxTimeoutMsById.get(sessionId) ?? settings.server.maxSessionTimeoutMs;
    // The last touch takes up to a tick to reach the leader, and the expiry is rounded up to the next tick.
    const onTimeMs = (timeoutMs + 2 * settings.server.tickTimeMs) * 1.02 + maxCommitMs;
    // Only a lease from a member's former role, or from a member that the client has left, delays the expiry.
    const graceMs = getGraceMs(settings, this.#timeoutMsById.get(sessionId) ?? 0) * 1.02;
    const leaseMs = Math.max(this.#lastRoleStartMs, this.#lastResumeMsById.get(sessionId) ?? -Infinity);
    const limitMs = onTimeMs + Math.max(0, leaseMs + graceMs - time.nowMs);
    time.schedule(limitMs, () => {
      reporter.recordCase("expiry deadlines checked");
      if (this.#history.liveSessions.has(sessionId))
        reporter.reportViolation(
          `session ${toHex(sessionId)} with timeout ${timeoutMs} is alive ${Math.round(limitMs)} ms after its ` +
            "client exited",
        );
    });
  }
}

/** Checks the state of a connection whose server is sending the response that accepts its session. */
function findAttachmentProblem(
  { member, lastWriteZxid }: Handshake,
  connection: ClientConnection,
): string | null {
  const { core, data } = member.process;
  const { session, sessionId, sessionTimeoutMs } = connection;
  if (core === null || session === null || connection.phase !== "open") return null;
  for (const other of core.connections)
    if (other !== connection && other.sessionId === sessionId && other.phase === "open")
      return "while the same server still served its previous connection";
  // On a leader, a later resume through another server can change the timeout.
  if ((session.local || core.role.kind !== "leader") && session.timeoutMs !== sessionTimeoutMs)
    return `with timeout ${sessionTimeoutMs}, but uses ${session.timeoutMs}`;
  if (core.role.kind === "readOnly" || lastWriteZxid <= core.lastProcessedZxid) return null;
  if (getEpoch(lastWriteZxid) !== data?.epochs.current) return null;
  for (const entry of connection.queuedRequests)
    if (!entry.isHeld && (entry.barrierZxid ?? 0n) >= lastWriteZxid) return null;
  return `without holding its requests until its write ${toHex(lastWriteZxid)} is applied`;
}

function decodeConnectRequest(frame: Uint8Array): ConnectRequest | null {
  try {
    return ConnectRequest.read(new JuteReader(frame));
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}

function formatPassword(password: Uint8Array | null): string {
  return Buffer.from(password ?? []).toString("hex");
}

function isZooKeeperPassword(sessionId: bigint, password: Uint8Array | null): boolean {
  return formatPassword(password) === formatPassword(generateSessionPassword(sessionId));
}
