/**
 * Maps the current key of each renamed or moved constant in constants.ts to its original key.
 * `SettingSampler` hashes the original key, so that a rename does not change a seed's behavior. The previous
 * release also registers its constants under the original keys.
 */
export const originalConstantKeys: ReadonlyMap<string, string> = new Map(
  Object.entries({
    "requests/zooKeeperServer.ts:maxExpirationsPerTick": "server/zooKeeperServer.ts:expiriesPerTickMax",
    "requests/pipeline/proposalAckTracker.ts:maxCommitBatch": "server/pipeline/broadcast.ts:commitsAtOnceMax",
    "requests/pipeline/writePipeline.ts:maxZxidCounter": "server/pipeline/writePath.ts:counterMax",
    "requests/limits/sessionCloseLimiter.ts:maxCloseCost": "server/pipeline/sessionEnds.ts:endCostMax",
    "requests/limits/expensiveReadLimiter.ts:maxCostPerTick": "server/pipeline/longReads.ts:costMax",
    "requests/limits/expensiveReadLimiter.ts:minExpensiveBytes": "server/pipeline/longReads.ts:longBytesMin",
    "requests/pipeline/readHandler.ts:maxSetWatchesBatch": "server/pipeline/longReads.ts:watchesAtOnceMax",
    "requests/limits/outstandingAndLargeRequests.ts:maxHeldRequests":
      "server/clients/waitingRequests.ts:heldRequestsMax",
    "requests/limits/outstandingAndLargeRequests.ts:minPendingLimit":
      "server/clients/waitingRequests.ts:waitingRequestsMin",
    "requests/limits/lowMemory.ts:maxSetWatchesBytes": "server/clients/memoryRoom.ts:returningBytesMax",
    "requests/limits/lowMemory.ts:maxIdentityLength": "server/clients/memoryRoom.ts:authUnitsMax",
    "requests/limits/lowMemory.ts:maxAcceptsPerCheck": "server/clients/memoryRoom.ts:acceptedMax",
    "requests/clients/sessionLeases.ts:maxHeldBytes": "server/clients/sessionLeases.ts:heldBytesMax",
    "requests/clients/connectionManager.ts:maxIdleClosesPerTick":
      "server/clients/connections.ts:closedAtOnceMax",
    "requests/maintenance/containerAndTtlCleaner.ts:maxScansPerTick":
      "server/upkeep/containerCleaner.ts:lookedAtPerTick",
    "requests/maintenance/containerAndTtlCleaner.ts:maxRemovalsPerTick":
      "server/upkeep/containerCleaner.ts:removedPerTick",
    "requests/limits/outstandingAndLargeRequests.ts:maxPerConnection":
      "throttle/outstandingRequests.ts:ofOneConnectionMax",
    "requests/writes/outstandingChanges.ts:minBuckets": "writes/pendingNodeTable.ts:bucketsMin",
    "requests/watches/watchManager.ts:maxRemovalBatch": "watches/watchTables.ts:removedAtOnceMax",
    "storage/committedLog.ts:minCommitLogCount": "storage/committedLog.ts:commitLogCountMin",
    "storage/logWriter.ts:maxBlockTransactions": "storage/logWriter.ts:blockTransactionsMax",
    "storage/logWriter.ts:minEarlyFlushTransactions": "storage/logWriter.ts:dueTransactionsMin",
    "storage/logWriter.ts:maxSpareBlocks": "storage/logWriter.ts:spareBlocksMax",
    "storage/startupRecovery.ts:largeLogBytes": "storage/logReplay.ts:largeLogBytes",
    "storage/automaticRepair.ts:maxRepairs": "storage/damage.ts:repairsMax",
    "storage/snapshotReader.ts:readChunkBytes": "storage/readAhead.ts:pieceBytes",
    "storage/quarantineCorruptData.ts:copyChunkBytes": "storage/keepDamaged.ts:copyPieceBytes",
    "storage/snapshotWriter.ts:maxSliceBytes": "storage/snapshotWriter.ts:sliceBytes",
    "storage/snapshotWriter.ts:maxSliceNodes": "storage/snapshotWriter.ts:sliceNodes",
    "storage/snapshotWriter.ts:maxFirstSliceNodes": "storage/snapshotWriter.ts:firstSliceNodes",
    "storage/snapshotWriter.ts:minWriteBytes": "storage/snapshotWriter.ts:writeBytesMin",
    "storage/snapshotWriter.ts:maxUnsyncedBytes": "storage/snapshotWriter.ts:unsyncedBytesMax",
    "zab/learner/learner.ts:maxDialAttempts": "zab/learner/learner.ts:dialsMax",
    "zab/learner/syncWithLeader.ts:maxQueuedBytes": "zab/learner/learnerSync.ts:waitingBytesMax",
    "zab/observerMaster.ts:maxPendingRevalidations": "zab/observers/observerMaster.ts:revalidationsMax",
    "zab/observerMaster.ts:minPruneThreshold": "zab/observers/sessionPlaces.ts:keptMin",
    "zab/leader/learnerSyncer.ts:diffChunkBytes": "zab/sync/diffPieces.ts:diffPieceBytes",
    "zab/leader/learnerSyncer.ts:historyBudgetBytes": "zab/sync/syncPlan.ts:historiesBytesMax",
    "zab/peer/readOnlyMode.ts:minGracePeriodMs": "peer/readOnly.ts:graceMsMin",
    "zab/peer/learnerManager.ts:failuresBeforeBackoff": "peer/masterFinder.ts:vainCallsMax",
  }),
);
