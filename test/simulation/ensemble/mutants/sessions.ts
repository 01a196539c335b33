import type { Mutant, Mutants } from "./mutant.ts";

const globalSessionRaces: Mutant = {
  faultKinds: ["raceSessions"],
  workloads: ["lock"],
  settings: { variationRate: 0 },
};
const localSessionRaces = {
  ...globalSessionRaces,
  settings: { variationRate: 0, localSessionsEnabled: true },
};
const overlappingWrites: Mutant = { ...globalSessionRaces, faultKinds: ["overlapWrites"] };

const expiryFile = "requests/clients/sessionExpiry.ts";
const leasesFile = "requests/clients/sessionLeases.ts";

/** One-line bugs in the rules for sessions and in the validation of writes. */
export const sessionMutants: Mutants = {
  "a leader rejects the close of a session that has moved": {
    ...globalSessionRaces,
    patches: [
      {
        file: "requests/pipeline/leaderWriteHandler.ts",
        before: "if (type === OpCode.closeSession) {",
        after: "if (type === OpCode.closeSession && ownerError !== ErrorCode.SESSIONMOVED) {",
      },
    ],
  },
  "a leader takes a closed session for a local session": {
    ...localSessionRaces,
    patches: [
      {
        file: "requests/pipeline/leaderWriteHandler.ts",
        before: 'if (this.#sessionValidator.isClosed(sessionId)) return "expired";',
        after: "",
      },
    ],
  },
  "a leader accepts an upgrade after a reported expiry": {
    ...localSessionRaces,
    patches: [
      {
        file: "requests/pipeline/sessionValidation.ts",
        before: "if (session === undefined) this.#recordEndedSession(sessionId, ticket);",
        after: "",
      },
    ],
  },
  "general: a resume does not wait for a quorum": {
    patches: [
      {
        file: "requests/pipeline/sessionValidation.ts",
        before: "if (ticket === 0) return this.#finishValidation(validation);",
        after: "if (ticket === 0 || wasLive) return this.#finishValidation(validation);",
      },
    ],
  },
  "general: a resumed connection has no commit barrier": {
    patches: [
      {
        file: "requests/pipeline/connectHandler.ts",
        before: "this.#commitBarriers.add(connection, barrierZxid);",
        after: "",
      },
    ],
  },
  "a sync overtakes the writes of a resumed session": {
    ...globalSessionRaces,
    patches: [
      {
        file: "requests/pipeline/sessionValidation.ts",
        before: "this.#commitBarriers.onResume(zxid);",
        after: "",
      },
    ],
  },
  "a resumed local session keeps its old timeout": {
    ...localSessionRaces,
    patches: [
      {
        file: "requests/pipeline/connectHandler.ts",
        before: "if (session !== undefined) session.timeoutMs = connection.sessionTimeoutMs;",
        after: "",
      },
    ],
  },
  "an upgrade logs the current timeout": {
    ...localSessionRaces,
    patches: [
      {
        file: "requests/pipeline/localSessionHandler.ts",
        before: "session.initialTimeoutMs",
        after: "session.timeoutMs",
      },
    ],
  },
  "create2 does not upgrade a local session": {
    ...overlappingWrites,
    settings: localSessionRaces.settings,
    patches: [
      {
        file: "requests/pipeline/localSessionHandler.ts",
        before: "type !== OpCode.create && type !== OpCode.create2 &&",
        after: "type !== OpCode.create &&",
      },
    ],
  },
  "a lease ignores the logged timeout": {
    ...globalSessionRaces,
    patches: [
      {
        file: leasesFile,
        before: "Math.min(sessionTimeoutMs, this.#state.timeouts.get(sessionId) ?? Infinity)",
        after: "sessionTimeoutMs",
      },
    ],
  },
  "general: a lease is granted without a quorum": {
    patches: [
      {
        file: "zab/leaseGrantAndRenewal.ts",
        before: " && this.#formsQuorum(learner)) grant();",
        after: ") grant();",
      },
    ],
  },
  "a closing session gets a lease": {
    ...globalSessionRaces,
    patches: [
      {
        file: expiryFile,
        before: "const isLive = sessions.extend(session, remainingMs, clock.monotonicMs);",
        after: "const isLive = sessions.extend(session, remainingMs, clock.monotonicMs) || session.closing;",
      },
    ],
  },
  "a learner serves a session whose lease was rejected": {
    ...globalSessionRaces,
    patches: [
      {
        file: "zab/leaseGrantAndRenewal.ts",
        before: "this.#closeRejectedSession(sessionId);",
        after: "void sessionId;",
      },
    ],
  },
  "general: a leader does not wait for the report of a session's owner": {
    patches: [
      {
        file: expiryFile,
        before: "awaitReport(session.expiryMs + graceMs, this.#findReporter(session.owner));",
        after: "",
      },
    ],
  },
  "general: a leader forgets the lease of a member that a session has left": {
    patches: [
      { file: expiryFile, before: "this.#otherLeases.get(session)?.forEach(awaitReport);", after: "" },
    ],
  },
  "general: a new leader grants inherited sessions no grace": {
    patches: [{ file: expiryFile, before: "session.isInherited = true;", after: "" }],
  },
  "general: a report counts for a later deadline": {
    patches: [
      {
        file: expiryFile,
        before: "reporter.reportedMs >= session.expiryMs",
        after: "reporter.reportedMs >= session.expiryMs - session.timeoutMs",
      },
    ],
  },
  "general: a leader waits for the grace although the member has reported": {
    patches: [{ file: expiryFile, before: " || reporter.reportedMs >= session.expiryMs", after: "" }],
  },
  "general: a member uses the grace for a client that it has reported as idle": {
    patches: [
      {
        file: leasesFile,
        before:
          "if (session.idleEndMs >= confirmedMs + idleRatio * connection.sessionTimeoutMs) return confirmedMs;",
        after: "",
      },
    ],
  },
  "general: an observer of an observer master uses the grace": {
    patches: [
      { file: "zab/leaseGrantAndRenewal.ts", before: "enable(!hasObserverMaster)", after: "enable(true)" },
    ],
  },
  "general: a member uses the grace without secret passwords": {
    patches: [{ file: leasesFile, before: " && this.#state.options.sessionPasswords.isEnabled", after: "" }],
  },
  "general: a member leaves no grace for clock drift": {
    patches: [{ file: leasesFile, before: "usableGraceRatio * computeGraceMs", after: "computeGraceMs" }],
  },
  "local sessions expire late": {
    ...localSessionRaces,
    patches: [
      {
        file: "requests/sessions/sessionTracker.ts",
        before: "const count = this.#localTracker.expireDue(nowMs,",
        after: "const count = this.#localTracker.expireDue(nowMs - 1000,",
      },
    ],
  },
  "a learner keeps reporting an idle session": {
    faultKinds: ["raceSessions"],
    settings: { observers: 1 },
    patches: [
      { file: "requests/sessions/sessionTracker.ts", before: "this.#touchesById.clear();", after: "" },
    ],
  },
  "setACL needs no ADMIN permission": {
    ...overlappingWrites,
    patches: [
      {
        file: "requests/writes/prepareZnodeOps.ts",
        before: "node.acl, Perms.ADMIN,",
        after: "node.acl, Perms.ADMIN | Perms.WRITE,",
      },
    ],
  },
  "the longest TTL is rejected": {
    ...overlappingWrites,
    patches: [
      { file: "requests/writes/prepareZnodeOps.ts", before: "ttl > maxTtlMs", after: "ttl >= maxTtlMs" },
    ],
  },
  "a soft quota rejects a write": {
    ...overlappingWrites,
    settings: { variationRate: 0, enforceQuota: true },
    patches: [
      {
        file: "requests/writes/quotaEnforcement.ts",
        before: "return !isHardLimit;",
        after: "return limit < 0n;",
      },
    ],
  },
  "a leader reuses the identities of another request": {
    ...overlappingWrites,
    patches: [
      {
        file: "zab/leader/forwardedRequests.ts",
        before: "authinfo !== this.#cachedAuthinfo",
        after: "authinfo?.length !== this.#cachedAuthinfo?.length",
      },
    ],
  },
};
