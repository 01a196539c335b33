import type { Mutant, Mutants } from "./mutant.ts";

const detectorFile = "zab/peer/silentLeaderDetector.ts";
const expiryFile = "requests/clients/sessionExpiry.ts";
const writePipelineFile = "requests/pipeline/writePipeline.ts";

function replace(file: string, before: string, after: string): Mutant {
  return { patches: [{ file, before, after }] };
}

/** Each mutant is safe, but loses availability under a recurring fault. */
export const availabilityMutants: Mutants = {
  "general: the detector does not ask the suspected leader": replace(
    detectorFile,
    "if (sid !== options.sid) election.sendVote(sid, version);",
    "if (sid !== options.sid && (version === notificationVersion || sid !== election.currentVote.leader)) " +
      "election.sendVote(sid, version);",
  ),
  "general: the leader timeout never backs off": replace(
    "zab/peer/leaderTimeoutBackoff.ts",
    "if (!this.#isActive) return leaderTimeoutMs;",
    "return leaderTimeoutMs;",
  ),
  "general: a new leader keeps inherited sessions for too long": {
    patches: [
      { file: expiryFile, before: "formerEpochRemainingMs + ", after: "10 * formerEpochRemainingMs + " },
    ],
  },
  "general: a long task is not announced": replace(
    "zab/leader/leader.ts",
    "if (this.#options.leaderTimeoutMs > 0) this.suspendLeaderTimeout();\n        this.#busySinceMs",
    "this.#busySinceMs",
  ),
  "general: a long task is announced only after it has run": replace(
    "zab/leader/leader.ts",
    "this.#quorumPings.ping(learner, data);\n    this.#network.flushLearners();",
    "this.#quorumPings.ping(learner, data);",
  ),
  "general: the close of a large session is not announced as a long task": replace(
    writePipelineFile,
    "this.#server.tree.getEphemeralCount(sessionId) >= minLongTaskChanges",
    "false",
  ),
  "general: the commit of a large write is not announced as a long task": replace(
    writePipelineFile,
    "proposal.changeCount >= minLongTaskChanges",
    "false",
  ),
};
