import { getEpoch } from "../../../../../protocol/zxidAndHex.ts";
import type { ZooKeeperServer } from "../../../../../src/core/requests/zooKeeperServer.ts";
import { toHex } from "../reporter.ts";
import type { Member } from "./member.ts";
import type { QuorumResponses } from "./quorumResponses.ts";

/**
 * Checks each decision of a leader on whether a session may resume, at the step that makes it. A client
 * rarely sees a wrong decision, because it has stopped waiting or its learner discards the decision.
 */
export function checkResumeDecisions(
  member: Member,
  server: ZooKeeperServer,
  responses: QuorumResponses,
): void {
  const { liveSessions, closedSessions } = member.history;
  const { sessionValidator } = server.asLeader;
  const epoch = server.role.kind === "leader" ? getEpoch(server.role.epochZxid) : 0;
  const validate = sessionValidator.validate.bind(sessionValidator);
  sessionValidator.validate = (request, owner, onResult) => {
    const { sessionId, canHoldRequests } = request;
    const session = server.sessions.get(sessionId);
    // Otherwise, the session may be local to another server, which makes it look expired.
    const wasLive = liveSessions.has(sessionId);
    const wasClosed = closedSessions.has(sessionId);
    const wasLocal = session?.local === true;
    const couldResume = session?.closing === false && (!wasLocal || owner === server);
    const isConfirmed = responses.startConfirmation();
    const lastWrite = [...server.writePath.getOutstanding()].findLast(
      ({ clientId }) => clientId === sessionId,
    );

    const findProblem = (isValid: boolean, barrierZxid: bigint): string | null => {
      const { sessions, timeouts, lastProcessedZxid, writePath } = server;
      if (!wasLocal && !isConfirmed()) return "before a quorum had confirmed the leader";
      if (isValid !== (couldResume && sessions.get(sessionId)?.closing === false))
        return "in contradiction to its state";
      if (!isValid) return null;
      if (!wasLocal && !timeouts.has(sessionId) && !writePath.isClosed)
        return "before its creation was committed";
      if (lastWrite === undefined || lastWrite.zxid <= lastProcessedZxid) return null;
      member.recordCase("resumes with a commit barrier");
      return canHoldRequests && barrierZxid >= lastWrite.zxid
        ? null
        : `without a barrier for its write ${toHex(lastWrite.zxid)}`;
    };

    validate(request, owner, (isValid, barrierZxid) => {
      if (wasLive && couldResume && !isValid) member.recordCase("closes during a resume");
      if (!isValid && wasLive && liveSessions.has(sessionId))
        member.reportDataLoss(
          `reported session ${toHex(sessionId)} as expired before its close was committed`,
        );
      if (isValid && wasClosed && closedSessions.has(sessionId))
        member.reportDataLoss(`resumed session ${toHex(sessionId)} after its close was committed`);
      if (isValid && !wasLocal)
        member.resumeCountByEpoch.set(epoch, (member.resumeCountByEpoch.get(epoch) ?? 0) + 1);
      const problem = findProblem(isValid, barrierZxid);
      if (problem !== null)
        member.report(`${isValid ? "resumed" : "rejected"} session ${toHex(sessionId)} ${problem}`);
      onResult(isValid, barrierZxid);
    });
  };
}
