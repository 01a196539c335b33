import type { ZooKeeperServer } from "../../../../../src/core/requests/zooKeeperServer.ts";
import { toHex } from "../reporter.ts";
import type { Member } from "./member.ts";

/**
 * Checks each decision of a leader on whether a session may resume, at the step that makes it. A client
 * rarely sees a wrong decision, because it has stopped waiting or its learner discards the decision.
 */
export function checkResumeDecisions(member: Member, server: ZooKeeperServer): void {
  const { liveSessions, closedSessions } = member.history;
  const { sessionValidator } = server.asLeader;
  const validate = sessionValidator.validate.bind(sessionValidator);
  sessionValidator.validate = (request, owner, onResult) => {
    const { sessionId } = request;
    // Otherwise, the session may be local to another server, which makes it look expired.
    const wasLive = liveSessions.has(sessionId);
    const wasClosed = closedSessions.has(sessionId);
    const wasClosing = server.sessions.get(sessionId)?.closing !== false;
    validate(request, owner, (isValid, barrierZxid) => {
      if (wasLive && !wasClosing && !isValid) member.recordCase("closes during a resume");
      if (!isValid && wasLive && liveSessions.has(sessionId))
        member.reportDataLoss(
          `reported session ${toHex(sessionId)} as expired before its close was committed`,
        );
      if (isValid && wasClosed && closedSessions.has(sessionId))
        member.reportDataLoss(`resumed session ${toHex(sessionId)} after its close was committed`);
      onResult(isValid, barrierZxid);
    });
  };
}
