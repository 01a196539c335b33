import type { Mutants } from "./mutant.ts";

/** One-line bugs that break a rule of the protocol, but rarely lose a write. */
export const invariantMutants: Mutants = {
  "general: a new epoch ignores the accepted epochs of the learners": {
    patches: [
      { file: "zab/leader/epochAgreement.ts", before: "acceptedEpoch + 1);", after: "acceptedEpoch);" },
    ],
  },
  "general: a repeated ACKEPOCH counts toward the quorum": {
    patches: [
      {
        file: "zab/leader/epochAgreement.ts",
        before: "learner.isParticipant && isFirstAck &&",
        after: "learner.isParticipant &&",
      },
    ],
  },
  "general: a leader accepts a voter that is ahead of it": {
    patches: [
      {
        file: "zab/leader/epochAgreement.ts",
        before: "isFirstAck && isMoreRecent(summary, this.#localState)",
        after: "false",
      },
    ],
  },
  "general: a learner acknowledges an epoch as new twice": {
    patches: [
      {
        file: "zab/learner/syncWithLeader.ts",
        before: "return this.#sendAckEpoch(-1);",
        after: "return this.#sendAckEpoch(currentEpoch);",
      },
    ],
  },
  "general: a member that abstained counts toward the epoch's quorum": {
    patches: [
      {
        file: "zab/learner/syncWithLeader.ts",
        before: "isExcludedFromQuorum ? -1 : currentEpoch",
        after: "currentEpoch",
      },
    ],
  },
  "general: a leader is established without a synchronized quorum": {
    patches: [
      {
        file: "zab/leader/epochAgreement.ts",
        before: "isQuorum(this.#syncedSids)",
        after: "isQuorum(this.#epochAckSids)",
      },
    ],
  },
  "general: a learner acknowledges NEWLEADER without a short DIFF": {
    patches: [
      {
        file: "zab/learner/syncWithLeader.ts",
        before: "else if (committedTxns.length > 0)",
        after: "else if (committedTxns.length > 1)",
      },
    ],
  },
  "general: a follower acknowledges one proposal too many": {
    patches: [
      {
        file: "zab/learner/learner.ts",
        before: "this.#unackedZxids[count] <= zxid",
        after: "this.#unackedZxids[count] <= zxid + 1n",
      },
    ],
  },
  "general: a leader commits one proposal too many": {
    patches: [
      {
        file: "requests/pipeline/proposalAckTracker.ts",
        before: "next.zxid > quorumZxid)",
        after: "next.zxid > quorumZxid + 1n)",
      },
    ],
  },
  "general: a lease is granted without a quorum": {
    patches: [{ file: "zab/leaseGrantAndRenewal.ts", before: " && this.#formsQuorum(learner)", after: "" }],
  },
  "general: a pending setACL does not apply to the next write": {
    patches: [{ file: "requests/writes/prepareZnodeOps.ts", before: "  node.acl = acl;\n", after: "" }],
  },
  "general: a quota admits one znode too few": {
    patches: [
      { file: "requests/writes/quotaEnforcement.ts", before: "value <= limit", after: "value < limit" },
    ],
  },
  "general: a closeSession omits pending ephemeral znodes": {
    patches: [
      {
        file: "requests/writes/outstandingChanges.ts",
        before: "!this.#pendingEphemerals.hasChanges(owner)",
        after: "true",
      },
    ],
  },
  "general: an epoch file is renamed before it is synced": {
    patches: [{ file: "storage/atomicFile.ts", before: "    await datasync(file);\n", after: "" }],
  },
  "general: a truncated log is not synced": {
    patches: [{ file: "storage/truncation.ts", before: "    await datasync(file);\n", after: "" }],
  },
  "general: recovery does not sync the newest log": {
    patches: [
      {
        file: "storage/startupRecovery.ts",
        before: "isNewestLog ? startDatasync(file) : Promise.resolve()",
        after: "Promise.resolve()",
      },
    ],
  },
  "general: a session resumes with a wrong password": {
    patches: [
      {
        file: "requests/pipeline/connectHandler.ts",
        before: "!isPasswordValid(password, generateSessionPassword(sessionId))",
        after: "password === null",
      },
    ],
  },
  "general: a server accepts a client that has seen a later zxid": {
    patches: [
      {
        file: "requests/pipeline/connectHandler.ts",
        before: "request.lastZxidSeen > this.#server.lastProcessedZxid",
        after: "request.lastZxidSeen >> 32n > this.#server.lastProcessedZxid >> 32n",
      },
    ],
  },
  "general: a session keeps writing through its previous server": {
    patches: [
      {
        file: "requests/sessions/sessionTracker.ts",
        before: "session.owner === owner ? ErrorCode.OK : ErrorCode.SESSIONMOVED",
        after: "ErrorCode.OK",
      },
    ],
  },
  "general: sessions expire late": {
    patches: [
      {
        file: "requests/sessions/expiryQueue.ts",
        before: "(nowMs + timeoutMs)",
        after: "(nowMs + timeoutMs * 1.5)",
      },
    ],
  },
};
