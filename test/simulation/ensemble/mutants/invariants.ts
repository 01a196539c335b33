import type { Mutants } from "./mutant.ts";

/** One-line bugs that break a rule of the protocol, but rarely lose a write. */
export const invariantMutants: Mutants = {
  "general: a new epoch ignores the accepted epochs of the learners": {
    patches: [
      { file: "zab/leader/epochAgreement.ts", before: "acceptedEpoch + 1);", after: "acceptedEpoch);" },
    ],
  },
  "general: a member that may lack writes takes every vote for a repeat": {
    patches: [
      { file: "zab/election/staleVotes.ts", before: "firstVote ??= vote;", after: "firstVote = vote;" },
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
        before: 'verdict !== "valid"',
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
  "general: an empty member does not count itself as possibly missing writes": {
    patches: [
      {
        file: "zab/election/dataLossGuard.ts",
        before: "const unaccountedSids = new Set(getVoters(configs));",
        after: "const unaccountedSids = new Set([...getVoters(configs)].filter((sid) => sid !== local.sid));",
      },
    ],
  },
  "general: a new round ignores the server's own candidacy": {
    patches: [
      {
        file: "zab/election/fastLeaderElection.ts",
        before: "if (isNewRound) this.#enterRound(vote.electionEpoch, this.#getInitialProposal());",
        after: "if (isNewRound) this.#enterRound(vote.electionEpoch, toCandidate(vote));",
      },
    ],
  },
  "general: an empty member counts toward the quorum of a leader that it did not vote for": {
    patches: [
      {
        file: "zab/election/fastLeaderElection.ts",
        before: "canBeMissingWrites(this.#view) && this.#proposal.leader !== leader;",
        after: "canBeMissingWrites(this.#view) && this.#proposal.leader === noVote;",
      },
    ],
  },
  "general: a resume does not restart the session timeout": {
    patches: [
      {
        file: "requests/clients/sessionExpiry.ts",
        before: "const isLive = sessions.touch(session, clock.monotonicMs);",
        after: "const isLive = true;",
      },
    ],
  },
  "general: a failed write stays in a rolled log": {
    patches: [
      {
        file: "storage/logWriter.ts",
        before: "    slot.file = file;\n    this.#syncedEndOffset = 0;\n",
        after: "    slot.file = file;\n",
      },
    ],
  },
  "general: the cleaner deletes a container with a pending child": {
    patches: [
      {
        file: "requests/writes/prepareZnodeOps.ts",
        before: "  if (node.childCount > 0) return ErrorCode.NOTEMPTY;\n  if (node.getOwnerKind",
        after: "  if (node.getOwnerKind",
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
  "general: a pending session close removes only one child of each parent": {
    patches: [
      {
        file: "requests/writes/prepareCloseSession.ts",
        before: "parent.childCount -= removedCount;",
        after: "parent.childCount--;",
      },
    ],
  },
  "general: the ephemeral znodes of a pending session close stay visible to writes": {
    patches: [
      {
        file: "requests/writes/outstandingChanges.ts",
        before: "this.#closingSessions.has(tree.getOwner(slot))",
        after: "false",
      },
    ],
  },
  "general: a failed multi leaves its pending ephemeral changes": {
    patches: [
      {
        file: "requests/writes/outstandingChanges.ts",
        before: "this.#pendingEphemerals.discardAfter(this.#appliedCount + this.#queue.length);",
        after: "",
      },
    ],
  },
  "general: a resume reports an expiry before the close is committed": {
    patches: [
      {
        file: "requests/pipeline/sessionValidation.ts",
        before: "zxid <= lastProcessedZxid && !isClosePending",
        after: "zxid <= lastProcessedZxid",
      },
    ],
  },
  "general: a lease ends at the later of its two bounds": {
    patches: [
      {
        file: "requests/clients/sessionLeases.ts",
        before: "Math.min(currentExpiryMs,",
        after: "Math.max(currentExpiryMs,",
      },
    ],
  },
};
