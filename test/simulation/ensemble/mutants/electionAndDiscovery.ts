import type { Mutant, Mutants } from "./mutant.ts";

function patch(file: string, before: string, after: string): Mutant {
  return { patches: [{ file: `zab/${file}.ts`, before, after }] };
}

/** One-line bugs in the rules for rare states of an election, a discovery or a reconfiguration. */
export const electionAndDiscoveryMutants: Mutants = {
  "general: a member with a digest mismatch runs for leader while a voter is intact": patch(
    "election/deferredCandidacy",
    "votingMembers].every(",
    "votingMembers].some(",
  ),
  "general: a member with a digest mismatch never becomes a candidate": patch(
    "election/deferredCandidacy",
    'vote.data !== "present"',
    'vote.data === "empty"',
  ),
  "general: an election is not told of a digest mismatch": patch(
    "peer/lookingState",
    "isSuspect: needsSnapshot,",
    "isSuspect: false,",
  ),
  "general: an empty member counts a corrupt voter as taking part": patch(
    "election/dataLossGuard",
    ' || data === "corrupt"',
    "",
  ),
  "general: voters without the override elect an abstaining member": patch(
    "election/dataLossGuard",
    "!voter.process.hasOverride || ",
    "",
  ),
  "general: an abstaining member never requests fresh votes": patch(
    "election/fastLeaderElection",
    "    this.#requestFreshVotes();\n",
    "",
  ),
  "general: the override outlasts the first role": patch(
    "peer/quorumPeer",
    "    this.#history.data.hasOverride = false;\n",
    "",
  ),
  "general: a conflict between member lists ignores an unlisted candidate": patch(
    "election/memberListGuard",
    "[...reporterSids, report.candidate]",
    "reporterSids",
  ),
  "general: a leader rules out a server that has logged only the reconfiguration": patch(
    "leader/reconfigCoordinator",
    "lastZxid < version &&",
    "lastZxid <= version &&",
  ),
  "general: a proposed voter requests a snapshot from a leader that is behind it": patch(
    "learner/syncWithLeader",
    "const isVoter = isParticipant || isPendingVoter;",
    "const isVoter = isParticipant;",
  ),
  "general: a leader counts the ACKs of truncated proposals": patch(
    "leader/leaderBroadcast",
    "this.#getServer()?.writePath.onTruncate(learner.sid, committedZxid);",
    "",
  ),
  "general: a removed leader keeps committing": patch(
    "leader/leaderBroadcast",
    "if (designatedLeader !== this.#sid) writePath?.stopCommitting();",
    "",
  ),
  "general: a follower acknowledges a configuration that it has not stored": patch(
    "learner/learner",
    "if (config !== null) this.#deps.setLastSeenConfig(config);",
    "",
  ),
  "general: the response to an earlier PING completes a read barrier": patch(
    "leader/learnerHandler",
    "this.#remainingResponseCount = this.#sentTimesMs.length;",
    "this.#remainingResponseCount = 1;",
  ),
  "general: the ACKs of an earlier proposal complete a read barrier": patch(
    "leader/leadershipConfirmation",
    "entry.zxid >= zxid",
    "entry.zxid > zxid",
  ),
};
