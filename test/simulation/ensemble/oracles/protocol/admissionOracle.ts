import { ErrorCode } from "../../../../../protocol/errorCodes.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import type { LearnerRequest } from "../../../../../protocol/records/quorum.ts";
import type { Proposal } from "../../../../../src/core/requests/pipeline/proposal.ts";
import type { ZooKeeperServer } from "../../../../../src/core/requests/zooKeeperServer.ts";
import { toHex } from "../reporter.ts";
import { writeOpCodes } from "../writeOracle.ts";
import type { Member } from "./member.ts";

/** A leader with a lower `maxEndedSessions` may forget an ended session during a run. */
const minReliableEndedSessions = 10_000;

/**
 * Models which server may write for each session or upgrade it under one leader. `writeOracle.ts`
 * accepts any session error, so this oracle checks both the accepted and the rejected requests. See
 * docs/design/ensemble.md#sessions.
 */
export class AdmissionOracle {
  readonly #member: Member;
  readonly #server: ZooKeeperServer;
  readonly #remembersEndedSessions: boolean;
  /** The learner connection, or this server, on which each global session was created or last resumed. */
  readonly #ownerById = new Map<bigint, object>();
  readonly #closeZxidById = new Map<bigint, bigint>();
  /** The sessions whose createSession a learner has sent, but the leader has not received. */
  readonly #creationsInFlight = new Set<bigint>();
  /** For each unknown session that a client has tried to resume, whether its upgrade was in flight. */
  readonly #unknownSessions = new Map<bigint, boolean>();
  /** The forwarded request that the leader is handling. */
  #forwarded: { readonly learner: object; readonly sessionId: bigint } | null = null;

  constructor(member: Member, server: ZooKeeperServer) {
    this.#member = member;
    this.#server = server;
    this.#remembersEndedSessions = (server.options.maxEndedSessions ?? Infinity) >= minReliableEndedSessions;
    const { sessionValidator, writes, writePath } = server.asLeader;
    const validate = sessionValidator.validate.bind(sessionValidator);
    sessionValidator.validate = (request, owner, onResult) => {
      this.#onResume(request.sessionId, owner);
      validate(request, owner, onResult);
    };
    const handleLearnerRequest = writes.handleLearnerRequest.bind(writes);
    writes.handleLearnerRequest = (learner, request, ...args) =>
      this.#onForwarded(learner, request, () => handleLearnerRequest(learner, request, ...args));
    const submit = writePath.submit.bind(writePath);
    writePath.submit = (...args) => {
      const proposal = submit(...args);
      if (proposal !== null) this.#onProposed(proposal);
      return proposal;
    };
  }

  onCreationSent(sessionId: bigint): void {
    this.#creationsInFlight.add(sessionId);
  }

  /** Called when a learner reports that a client has resumed its local session. */
  onLocalResume(sessionId: bigint): void {
    this.#unknownSessions.delete(sessionId);
  }

  #onResume(sessionId: bigint, owner: object): void {
    const session = this.#server.sessions.get(sessionId);
    if (session === undefined) this.#unknownSessions.set(sessionId, this.#creationsInFlight.has(sessionId));
    else if (!session.closing && !session.local) this.#ownerById.set(sessionId, owner);
  }

  #onForwarded(learner: object, { sessionId, type, cxid }: LearnerRequest, deliver: () => void): void {
    const { sessions, writePath, localSessions } = this.#server;
    const session = sessions.get(sessionId);
    const wasLive = session?.closing === false;
    this.#forwarded = { learner, sessionId };
    deliver();
    this.#forwarded = null;
    if (writePath.isClosed) return;
    // Only a learner of the current release generates negative cxids, and can handle these rejections.
    const canReject = cxid < 0;
    if (type === OpCode.createSession) {
      this.#creationsInFlight.delete(sessionId);
      if (session !== undefined) return;
      const isAccepted = sessions.get(sessionId) !== undefined;
      if (isAccepted) this.#ownerById.set(sessionId, learner);
      if (canReject && localSessions !== null) this.#checkUpgrade(sessionId, isAccepted);
    } else if (type === OpCode.closeSession && wasLive) {
      const owner = this.#ownerById.get(sessionId);
      if (!session.closing) this.#report("ignored the close", sessionId);
      if (owner !== undefined && owner !== learner) this.#member.recordCase("closes of moved sessions");
    }
  }

  #checkUpgrade(sessionId: bigint, isAccepted: boolean): void {
    const isLate = this.#unknownSessions.get(sessionId);
    if (isLate === true) this.#member.recordCase("upgrades after a reported expiry");
    if (isAccepted && isLate === true && this.#remembersEndedSessions)
      this.#report("accepted an upgrade that was sent before the reported expiry", sessionId);
    if (!isAccepted && isLate === undefined && !this.#closeZxidById.has(sessionId))
      this.#report("rejected the upgrade", sessionId);
  }

  #onProposed({ op, clientId, zxid, time, requestType }: Proposal): void {
    if (time !== BigInt(this.#server.clock.wallMs))
      this.#member.report(`gave transaction ${toHex(zxid)} a time that differs from the wall clock`);
    const source = this.#forwarded?.sessionId === clientId ? this.#forwarded.learner : this.#server;
    if (op.type === OpCode.closeSession) this.#closeZxidById.set(clientId, zxid);
    else if (op.type === OpCode.createSession) {
      this.#closeZxidById.delete(clientId);
      if (source === this.#server) this.#ownerById.set(clientId, source);
    }
    const ops = op.type === OpCode.multi ? op.record : [op];
    if (!writeOpCodes.has(requestType) || ops.length === 0) return;
    const failedOp = ops.find((subOp) => subOp.type === OpCode.error);
    this.#checkWrite(clientId, source, failedOp?.record.err ?? ErrorCode.OK);
  }

  #checkWrite(sessionId: bigint, source: object, err: number): void {
    const { sessions, localSessions, lastProcessedZxid } = this.#server;
    const session = sessions.get(sessionId);
    const closeZxid = this.#closeZxidById.get(sessionId);
    if (session?.closing === true || closeZxid !== undefined) {
      this.#member.recordCase(
        session === undefined ? "writes of closed sessions" : "writes of closing sessions",
      );
      // The write of a forgotten session looks like the write of another server's local session.
      const mayBeForgotten =
        localSessions !== null &&
        !this.#remembersEndedSessions &&
        (closeZxid ?? lastProcessedZxid + 1n) <= lastProcessedZxid;
      if (err === ErrorCode.OK && !mayBeForgotten) this.#report("accepted a write after the end", sessionId);
      return;
    }
    if (session === undefined || session.local) return;
    const owner = this.#ownerById.get(sessionId);
    if (err === ErrorCode.SESSIONEXPIRED || (err === ErrorCode.SESSIONMOVED && owner === source))
      this.#report(`gave the error ${err} to a write from the current server`, sessionId);
    if (err === ErrorCode.OK && owner !== undefined && owner !== source)
      this.#report("accepted a write from a previous server", sessionId);
  }

  #report(action: string, sessionId: bigint): void {
    this.#member.report(`${action} of session ${toHex(sessionId)}`);
  }
}
