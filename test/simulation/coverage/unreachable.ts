/**
 * Functions that no simulation calls, grouped by reason and by path relative to src/core. Listed functions
 * still count as uncovered in the percentages. If two functions in a file share a name, the second is listed
 * as `name_2`.
 */
export const unreachableFunctions: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  "Called only by the server's socket, event loop and configuration code, which the simulator replaces": {
    "zab/election/connectionRules.ts": [
      "shouldKeepOutgoingConnection",
      "classifyIncomingConnection",
      "pendingSids",
      "put",
      "take",
      "onConnected",
      "remove",
    ],
    "zab/peer/peerDisk.ts": ["drained"],
    "zab/peer/quorumPeer.ts": ["getProposedAddresses"],
    "requests/zooKeeperServer.ts": ["close"],
    "storage/fileSystem.ts": ["isSlow"],
    "storage/logWriter.ts": ["hasBufferedTxns"],
    "storage/diskStorage.ts": ["hasBufferedTxns"],
    "requests/limits/outstandingAndLargeRequests.ts": ["computeOutstandingLimitShare"],
    "tree/dataTree.ts": ["findOversizedNodes"],
  },
  "Used only by four-letter commands, the AdminServer, metrics or unit tests": {
    "zab/election/fastLeaderElection.ts": ["logicalClock"],
    "zab/peer/quorumPeer.ts": ["state", "currentEpoch", "repairCount", "masterSid", "falseAlarm"],
    "zab/peer/leaderTimeoutBackoff.ts": ["falseAlarm"],
    "requests/writes/sequenceLimit.ts": ["findHighestCounter"],
    "tree/dataTree.ts": ["isEveryUserAcl"],
    "tree/aclTable.ts": ["isEvery"],
    "tree/nodeTable.ts": ["forEachInSubtree"],
    "requests/zooKeeperServer.ts": ["recordFourLetterCommand", "recordFourLetterResponse"],
    "requests/sessions/expiryQueue.ts": ["count"],
    "storage/diskStorage.ts": ["lastSnapshotZxid", "getSizes"],
    "requests/limits/connectionLimits.ts": ["dropChance"],
    "requests/watches/watchManager.ts": ["watcherCount", "retainedWatcherCount"],
    "zab/leader/learnerHandler.ts": ["unflushedPackets", "reset"],
    "zab/leader/leader.ts": ["proposalStats"],
    "zab/observerMaster.ts": ["size"],
  },
  "Called only by the offline commands": {
    "storage/logReader.ts": ["classifyTailStrictly"],
    "storage/logDirectoryId.ts": ["readBackupFacts"],
    "storage/fileNames.ts": ["isLogDirectoryExpected"],
    "tree/dataTree.ts": ["findHighSequenceCounters"],
  },
  "Used only by a standalone server or `zabra observe`; the simulator runs only ensemble members": {
    "requests/sessions/sessionPasswords.ts": ["decideAlone"],
    "zab/peer/configStore.ts": ["replace"],
    "storage/startupRecovery.ts": ["createMissingLogsError"],
    "storage/logTrust.ts": ["isRecordedLogMissing"],
    "storage/memoryStorage.ts": [
      "constructor",
      "recover",
      "begin",
      "end",
      "hasBufferedTxns",
      "flush",
      "flushIfDue",
      "takeSnapshot",
      "takeNextSnapshot",
      "prepareState",
      "drain",
      "deleteLogs",
      "purge",
      "getSizes",
      "refreshSizes",
      "close",
    ],
    "requests/writes/outstandingChanges.ts": ["correctDigest"],
  },
  "Requires Kerberos or enforced authentication, which the simulator does not support": {
    "requests/pipeline/authHandler.ts": ["onGssResult", "rejectUnauthenticated"],
    "requests/pipeline/requestDispatcher.ts": ["onGssResult"],
    "requests/zooKeeperServer.ts": ["onGssResult"],
  },
  "Required by an interface, but no caller reaches this implementation": {
    "requests/pipeline/eagerAclCheck.ts": ["propose"],
    "requests/pipeline/readOnlyWriteHandler.ts": ["propose"],
    "requests/sessions/sessionTracker.ts": ["extend_2", "checkOwner_2"],
  },
  "Tolerates an incorrect digest that only an Apache ZooKeeper leader sends, after the root znode changes": {
    "zab/learner/digestMismatch.ts": ["canAffectRoot"],
  },
  "Reachable, but no simulated fault triggers this code yet": {
    // Reaching this code requires a new voter that is ahead of the leader during a pending reconfiguration.
    "zab/peer/learnerManager.ts": ["onCandidacy"],
    // Reaching this code requires a snapshot that is aborted for lack of memory.
    "storage/errors.ts": ["constructor_2"],
    // Reaching this code requires a corrupt newest snapshot together with a possible gap between two logs.
    "storage/startupRecovery.ts": ["onPossibleGap"],
  },
};
