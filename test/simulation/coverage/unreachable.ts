/**
 * Functions that no simulation calls, grouped by reason and by path relative to src/core. They still count as
 * uncovered.
 */
export const unreachable: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  "Only the server's sockets, event loop and configuration call it, and the simulator has its own": {
    "election/connectionRules.ts": ["keepsDialled", "admit"],
    "election/unsentVotes.ts": ["waitingFor", "put", "take", "connected", "forget"],
    "peer/peerDisk.ts": ["done"],
    "peer/quorumPeer.ts": ["proposedAddressesOf"],
    "server/zooKeeperServer.ts": ["close"],
    "storage/diskErrors.ts": ["isSlow"],
    "storage/logWriter.ts": ["hasGathered"],
    "storage/storage.ts": ["hasGathered"],
    "throttle/outstandingRequests.ts": ["globalOutstandingLimitShare"],
    "tree/treeReads.ts": ["findDataAbove"],
  },
  "Only four-letter commands, the AdminServer, metrics or unit tests read it": {
    "election/fastLeaderElection.ts": ["state", "logicalClock"],
    "peer/quorumPeer.ts": ["state", "currentEpoch", "repairCount"],
    "server/listablePath.ts": ["listablePath"],
    "server/zooKeeperServer.ts": ["countWord", "countWordAnswer"],
    "sessions/expiryQueue.ts": ["count"],
    "storage/storage.ts": ["lastSnapshotZxid", "sizes"],
    "throttle/connectionThrottle.ts": ["dropChance"],
    "watches/watchManager.ts": ["watcherCount"],
    "zab/leader/connectedLearner.ts": ["unwrittenPackets", "reset"],
    "zab/leader/leader.ts": ["proposalStats"],
    "zab/observers/sessionPlaces.ts": ["size"],
  },
  "Only the offline commands call it": { "storage/tailDamage.ts": ["judgeTailStrictly"] },
  "Only a standalone server or `zabra observe` uses it, and the simulator runs members of an ensemble": {
    "peer/storedConfigs.ts": ["replace"],
    "storage/memoryStorage.ts": [
      "constructor",
      "recover",
      "begin",
      "end",
      "hasGathered",
      "flush",
      "flushIfDue",
      "takeSnapshot",
      "takeNextSnapshot",
      "prepareState",
      "rest",
      "dropLogs",
      "purge",
      "sizes",
      "refreshSizes",
      "close",
    ],
    "writes/outstandingChanges.ts": ["correctDigest"],
  },
  "It needs Kerberos or enforced authentication, which the simulator does not have": {
    "server/pipeline/authRequests.ts": ["loginStep", "refuse"],
    "server/pipeline/requestDispatch.ts": ["loginStep"],
    "server/zooKeeperServer.ts": ["loginStep"],
  },
  "An interface requires it, and no caller reaches this implementation": {
    "server/pipeline/eagerAclWrites.ts": ["propose"],
    "server/pipeline/readOnlyWrites.ts": ["propose"],
    "sessions/learnerSessions.ts": ["extend", "checkOwner"],
  },
  "It excuses a wrong digest that only Apache ZooKeeper's leader sends, after a change of the root znode": {
    "zab/learner/digestDoubt.ts": ["isAtRoot"],
  },
  "It can be reached, but no simulated fault leads to it yet": {
    // Requires a new voter that is ahead of the leader during a pending reconfiguration.
    "peer/masterFinder.ts": ["standsNow"],
    // Requires a snapshot that is aborted for lack of memory.
    "storage/snapshotError.ts": ["constructor_2"],
    // Requires two servers with the same ID.
    "zab/leader/learnerConnections.ts": ["hostOf"],
  },
};
