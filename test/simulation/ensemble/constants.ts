import type { SettingSampler } from "./settingSampler.ts";

/**
 * Reduced values for the core's constants, keyed by path relative to src/core and then by name. They let a
 * run with a few hundred znodes exercise code paths that would otherwise require millions.
 *
 * The keys are pinned, because the value that a seed draws depends on the key. When a constant moves to
 * another file, leave its entry as it is. See `findConstant`.
 */
export const reducedConstantValues: Readonly<Record<string, Readonly<Record<string, readonly number[]>>>> = {
  "../../protocol/immutableBytes.ts": { minSharedBytes: [64] },
  "tree/valueStore.ts": { maxChunkBytes: [64] },
  "tree/childListCache.ts": { maxCachedLists: [1], minLongListChildren: [1] },
  "requests/zooKeeperServer.ts": { maxExpirationsPerTick: [1] },
  "requests/pipeline/proposalAckTracker.ts": { maxCommitBatch: [1, 3] },
  "requests/pipeline/writePipeline.ts": {
    maxZxidCounter: [400, 2000],
    minLongTaskChanges: [3],
    minLongTaskMultiBytes: [150],
  },
  "requests/limits/sessionCloseLimiter.ts": { maxCloseCost: [1, 10] },
  "requests/limits/expensiveReadLimiter.ts": {
    maxCostPerTick: [64],
    minExpensiveBytes: [8],
  },
  "requests/pipeline/readHandler.ts": { maxSetWatchesBatch: [1, 2] },
  "requests/limits/lowMemory.ts": {
    maxSetWatchesBytes: [30],
    maxIdentityLength: [20],
    maxAcceptsPerCheck: [1],
  },
  "requests/clients/sessionLeases.ts": { maxHeldBytes: [100] },
  "requests/clients/connectionManager.ts": { maxIdleClosesPerTick: [1] },
  "requests/maintenance/containerAndTtlCleaner.ts": { maxScansPerTick: [2], maxRemovalsPerTick: [1] },
  "requests/limits/outstandingAndLargeRequests.ts": {
    maxPerConnection: [2],
    maxHeldRequests: [2],
    minPendingLimit: [3],
  },
  "requests/writes/outstandingChanges.ts": { minBuckets: [2] },
  "requests/writes/sequenceLimit.ts": { highSequence: [2] },
  "requests/watches/watchManager.ts": { maxRemovalBatch: [1] },
  "storage/catchUpReader.ts": { maxReadBytes: [100, 1000], maxCheckedBytes: [500] },
  "storage/committedLog.ts": { minCommitLogCount: [1, 8], maxAverageTxnBytes: [2] },
  "storage/diskStorage.ts": { maxShortSnapshotBytes: [100], unpacedLogBytes: [100] },
  "storage/logWriter.ts": {
    maxBlockTransactions: [1, 3],
    minEarlyFlushTransactions: [1],
    maxSpareBlocks: [1],
  },
  "storage/logReader.ts": { chunkBytes: [256] },
  "storage/startupRecovery.ts": { largeLogBytes: [1024] },
  "storage/automaticRepair.ts": { maxRepairs: [1] },
  "storage/snapCountTrigger.ts": { minAdaptiveLimitBytes: [2048], logBytesPerSnapshotByte: [1] },
  "storage/snapshotReader.ts": { readChunkBytes: [200] },
  "storage/quarantineCorruptData.ts": { copyChunkBytes: [1000] },
  "storage/snappy.ts": { snappyBlockBytes: [512] },
  "storage/snapshotWriter.ts": {
    maxSliceBytes: [256],
    maxSliceNodes: [3],
    maxFirstSliceNodes: [1],
    minWriteBytes: [128],
    maxWaitingBytes: [512],
    maxUnsyncedBytes: [1024],
  },
  "zab/learner/learner.ts": { maxDialAttempts: [2] },
  "zab/learner/syncWithLeader.ts": { maxQueuedBytes: [512], maxCommittedBytes: [1, 1000] },
  "zab/observerMaster.ts": { maxPendingRevalidations: [1], minPruneThreshold: [1] },
  "zab/leader/learnerBacklog.ts": { diffChunkBytes: [200], maxCachedBytes: [300, 1000] },
  "zab/leader/learnerAdmissionAndTimeouts.ts": { laggingQueueDivisor: [10_000_000] },
  "zab/leader/sharedPackets.ts": { chunkBytes: [500] },
  "zab/leader/learnerSyncer.ts": { maxBacklogGrowthBytes: [20_000], maxInterruptedSyncs: [1] },
  "zab/peer/peerDisk.ts": { maxBurstBytes: [200] },
  "zab/roleInterfaces.ts": { syncProgressIntervalMs: [20] },
  "zab/peer/readOnlyMode.ts": { minGracePeriodMs: [100] },
  "zab/peer/learnerManager.ts": { failuresBeforeBackoff: [1] },
};

/** Limits that must be small at the same time for learners to catch up from the log. */
const catchUpConstants: ConstantOverrides = new Map([
  ["storage/committedLog.ts:minCommitLogCount", 8],
  ["zab/leader/learnerBacklog.ts:maxCachedBytes", 300],
  ["zab/learner/syncWithLeader.ts:maxCommittedBytes", 1000],
]);

/**
 * Key of the zxid counter limit. Reaching the limit forces a leader election, so the reduced limit applies
 * only while faults are being injected.
 */
export const maxZxidCounterKey = "requests/pipeline/writePipeline.ts:maxZxidCounter";

/** Key of the limit on the bytes that a synchronizing learner passes to its disk at once. */
export const syncQueueKey = "zab/learner/syncWithLeader.ts:maxQueuedBytes";

/** Overrides for the core's constants, by pinned key. Unlisted constants keep their original values. */
export type ConstantOverrides = ReadonlyMap<string, number>;

/**
 * A registry with one entry per numeric constant in each bundled copy of the core (see
 * scripts/simulatorBundle.mjs). It is undefined when the modules are loaded unbundled, as in `npm test`. All
 * constants then keep their original values.
 */
declare const coreConstants: { key: string; original: number; set(value: number): void }[] | undefined;

/**
 * Returns the declaration that a pinned key stands for: the only constant with that name, wherever it is. The
 * file in the key only distinguishes constants that have the same name.
 */
export function findConstant<T extends { readonly key: string }>(
  pinnedKey: string,
  declarations: readonly T[],
): T {
  const suffix = pinnedKey.slice(pinnedKey.indexOf(":"));
  const matches = declarations.filter(({ key }) => key.endsWith(suffix));
  const match = matches.length === 1 ? matches[0] : matches.find(({ key }) => key === pinnedKey);
  if (match === undefined)
    throw new Error(
      `${matches.length} numeric constants in src/core match ${pinnedKey}: update constants.ts`,
    );
  return match;
}

export function sampleConstants(sampler: SettingSampler): ConstantOverrides {
  if (typeof coreConstants === "undefined") return new Map();
  const constants = new Map(sampler.pickFlag("catchUpFromLog", false) ? catchUpConstants : []);
  for (const [file, valuesByName] of Object.entries(reducedConstantValues))
    for (const [name, values] of Object.entries(valuesByName)) {
      const key = `${file}:${name}`;
      const value = sampler.pick<number | null>(key, null, ...values);
      if (value !== null) constants.set(key, value);
    }
  return constants;
}

/** Overrides the core's constants with these values until the next call. */
export function applyConstants(constants: ConstantOverrides): void {
  if (typeof coreConstants === "undefined") return;
  // A patched mutant and the previous release each register another copy of every constant.
  const declarations = [...new Map(coreConstants.map((constant) => [constant.key, constant])).values()];
  const values = new Map([...constants].map(([key, value]) => [findConstant(key, declarations).key, value]));
  for (const constant of coreConstants) constant.set(values.get(constant.key) ?? constant.original);
}
