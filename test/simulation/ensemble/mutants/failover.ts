import type { Mutant, Mutants } from "./mutant.ts";

const suspendedClientsFile = "requests/suspendedClients.ts";
const keeperFile = "zab/peer/connectionKeeper.ts";

function replace(file: string, before: string, after: string): Mutant {
  return { patches: [{ file, before, after }] };
}

/** Each mutant breaks one rule of docs/design/failover.md. */
export const failoverMutants: Mutants = {
  "general: a kept connection ignores the session moves that its member has seen": replace(
    suspendedClientsFile,
    "foreignResumeCount !== 0",
    "false",
  ),
  "general: a member keeps connections although it has missed a session move": replace(
    "zab/leader/moveAnnouncer.ts",
    "report.wasLeader || report.count >= this.#requiredCount",
    "true",
  ),
  "general: a kept connection receives output before the new leader is established": {
    patches: [
      {
        file: "requests/clients/sessionLeases.ts",
        before: "if (this.#state.suspension !== null) return false;",
        after: "",
      },
    ],
  },
  "general: a dropped connection receives the output that was held for it": replace(
    suspendedClientsFile,
    "connection.isOutputHeld = true;",
    "",
  ),
  "general: connections are kept through a truncation or a snapshot": replace(
    "zab/peer/peerTxnHistory.ts",
    'this.data.dropSuspendedClients("history_replaced");',
    "",
  ),
  "general: a former leader keeps the connection of a session that has moved": replace(
    suspendedClientsFile,
    " || session.owner !== this.server",
    "",
  ),
  "general: a former leader omits a confirmed move from its report": replace(
    keeperFile,
    "sessionValidator.confirmedMoveCount;",
    "sessionValidator.confirmedMoveCount >> 1;",
  ),
  "general: a former leader keeps the connection of a session that it is expiring": replace(
    suspendedClientsFile,
    "session.closing || ",
    "",
  ),
  "general: a former leader takes any transaction of a session for its oldest write": replace(
    suspendedClientsFile,
    "if (write.zxid !== txn.header.zxid) return false;",
    "",
  ),
  "general: a former leader does not submit its truncated writes again": replace(
    suspendedClientsFile,
    "} else if (entry.barrierZxid === undefined) {",
    "} else if (entry.isForwarded) {",
  ),
  "general: a former leader's lease starts anew in its next role": replace(
    "requests/clients/sessionLeases.ts",
    "session.confirmedMs = Math.min(confirmedMs, previous.#leaderConfirmedMs);",
    "session.confirmedMs = previous.#isLearner ? Math.min(confirmedMs, previous.#leaderConfirmedMs) : this.#state.clock.monotonicMs;",
  ),
  "general: a truncation of the log leaves its transactions to be applied": replace(
    "zab/peer/peerTxnHistory.ts",
    "txns.filter((txn) => txn.zxid <= zxid)",
    "txns",
  ),
  "general: a learner that diverges in the previous epoch gets a DIFF without a TRUNC": replace(
    "zab/leader/learnerSyncer.ts",
    'plan.kind === "DIFF" && retainedZxid !== learner.peerZxid',
    "false",
  ),
  // Three rules protect this case, so the mutant must break all of them.
  "general: connections are kept within one epoch": {
    patches: [
      { file: keeperFile, before: "if (this.#moves?.epoch === leaderEpoch) {", after: "if (false) {" },
      {
        file: keeperFile,
        before: "this.#moves = moves;",
        after:
          "if (moves?.epoch === this.#moves?.epoch) summary = { movedSessionIds: [] }; this.#moves = moves;",
      },
      {
        file: "requests/sessions/sessionTracker.ts",
        before: "session.owner ??= owner;",
        after: "if (session.owner?.sid === owner.sid) session.owner = null; session.owner ??= owner;",
      },
    ],
  },
  "general: a kept connection resubmits a logged write that is queued behind a sync": replace(
    suspendedClientsFile,
    'this.#drop(connection, "session_changed");\n    return false;',
    "return false;",
  ),
  "general: a resubmitted write gains the credentials that its client added later": replace(
    suspendedClientsFile,
    "entry.retainedRequest?.authIds !== connection.authIds",
    "false",
  ),
  "general: a suspended connection has no deadline, and its pings are answered": {
    patches: [
      {
        file: suspendedClientsFile,
        before: "Math.min(contact.lastMs + waitMs, clock.monotonicMs + Math.min(maxWaitMs, leaseMs))",
        after: "Infinity",
      },
      {
        file: "requests/zooKeeperServer.ts",
        before: "this.suspension?.holdFrame(",
        after: `const { out } = connection;
          if (this.suspension !== null && this.#reader.readInt() === -2 && out.length === 0) {
            for (const value of [16, -2, 0, 0, 0]) out.writeInt(value);
            connection.flushing = true;
            this.effects.flush(connection);
            return true;
          }
          this.suspension?.holdFrame(`,
      },
    ],
  },
  "general: the connection of a local session is kept": replace(
    suspendedClientsFile,
    "if (timeouts.get(connection.sessionId) !== connection.sessionTimeoutMs) return false;",
    "",
  ),
  "general: a connection is kept although the throttler holds its requests": replace(
    suspendedClientsFile,
    "throttleQueue.isEnabled || ",
    "",
  ),
  "general: connections stay suspended in read-only mode": replace(
    "zab/peer/lookingState.ts",
    'history.data.dropSuspendedClients("timeout")',
    "undefined",
  ),
  "general: a kept connection loses its unanswered requests": replace(
    suspendedClientsFile,
    "next.effects.unread(connection, frames);",
    "",
  ),
  "general: digests are not checked during a suspension": replace(
    "zab/peer/peerData.ts",
    "this.loader.shouldCompareDigests = isExact;",
    "this.loader.shouldCompareDigests = isExact && this.suspendedClients === null;",
  ),
  "general: the audit log records uncommitted writes during a suspension": replace(
    suspendedClientsFile,
    "server.recorder.holdAuditLog();",
    "",
  ),
  "general: kept connections are missing from the metric": replace(
    suspendedClientsFile,
    'next.metrics.sets.electionConnections.add("kept", 1);',
    "",
  ),
};
