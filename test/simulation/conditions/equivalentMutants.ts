const onlyAsserted = "The value is only asserted, and the assertion holds.";

/** The mutants that cannot change behavior, by file and name, each with the reason. */
export const equivalentMutants: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "src/core/zab/election/fastLeaderElection.ts": {
    "conflictingVoters: sids.length > 0 -> true": "Both branches then return an empty list.",
    "#decide: leader === this.#local.sid -> false": "The condition selects only assertions, which hold.",
    "#hasOracleQuorum: this.#hasCountedVote -> true":
      "A quorum needs a stored vote for the proposal, which must name a voter. That proposal is either adopted " +
      "from a counted vote, or is this voter's own, which startElection counts unless the server abstains.",
    "#countVote: !this.#isVoter(sid) -> false":
      "handleNotification returns earlier for a non-voter, and a server broadcasts to itself only if it is a " +
      "voter. The socket layer delivers no notification with this server's own ID.",
  },
  "src/core/zab/leader/epochAgreement.ts": {
    'tick: this.#phase === "stopped" -> false':
      "#stepDown makes the deadline infinite, and nothing sets it in that phase, so the first operand is true.",
    '#sendLeaderInfo: this.#phase !== "connecting" && this.#phase !== "acceptedOnDisk" -> true': onlyAsserted,
    '#sendLeaderInfo: this.#phase !== "connecting" -> true': onlyAsserted,
    '#sendLeaderInfo: this.#phase !== "acceptedOnDisk" -> true': onlyAsserted,
  },
  "src/core/storage/logDirectoryId.ts": {
    "findFiles: newestLog !== null -> true":
      "The recorded log is compared only with a log that exists. The condition narrows the type.",
    "restoreId: record !== null -> true":
      "No file is listed under the name null. The condition saves only a listing.",
    "#expectDirectory: !(await hasId()) -> true":
      "Each step of the block does nothing if the directory has its ID. The condition saves only reads.",
    "#expectId: this.#id !== null -> true":
      "Each caller has assigned or checked the ID. The condition narrows the type.",
  },
  "src/core/storage/finalSnapshot.ts": {
    "readShutdownZxid: isError(error) -> true":
      "A file system rejects only with errors. The condition narrows the type.",
  },
  "src/core/zab/peer/historyGuard.ts": {
    "onNotification: history === undefined -> false":
      "An entry without an identity is read like a missing one. The condition narrows the type.",
  },
  "src/core/zab/peer/learnerManager.ts": {
    "start: !isParticipant -> true":
      "A learner reads isPendingVoter only as an alternative to isParticipant.",
  },
  "src/core/zab/peer/lookingState.ts": {
    "constructor: secretVersion === undefined -> false": "An undefined field is encoded like a missing one.",
    "applyDecision: !this.#deps.role.isActive -> true":
      "Read-only mode is stopped before a role starts, and only an election starts it, so stopping it again does nothing.",
  },
  "src/core/zab/peer/peerTxnHistory.ts": {
    "isSettled: this.#logProgress.isAllLogged && !this.#isReplacingTree -> true": onlyAsserted,
    "isSettled: this.#logProgress.isAllLogged -> true": onlyAsserted,
    "isSettled: !this.#isReplacingTree -> true": onlyAsserted,
    "onLogged: readyWaiters.length === 0 -> false":
      "The rest then keeps every waiter and calls none. The condition saves only an allocation.",
  },
  "src/core/zab/peer/readOnlyMode.ts": {
    "isServing: this.#server !== null -> false": onlyAsserted,
    "#store: zxid === null -> false":
      "null <= 0n is true, so the next operand returns too. The condition narrows the type.",
  },
  "src/core/zab/peer/silentLeaderDetector.ts": {
    "tick: learner === null -> false":
      "nextDueMs is infinite without a learner, so the next operand returns too.",
  },
  "src/core/zab/peer/quorumPeer.ts": {
    "onRoleEnd: this.#role.isStopped [2] -> false":
      "A stopped peer is not quiesced, and the callback that waits for the disk makes the same check first.",
  },
};
