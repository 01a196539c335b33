import { iterateInJavaMapOrder } from "../jvm/iterationOrder.ts";
import { FULL_VERSION } from "./apacheVersion.ts";
import { sortInMntrOrder, type MetricDefinition } from "./metricDefinition.ts";
import { mntrOnlyMetrics, treeMetrics } from "./metricTable.ts";
import type { MetricWriter } from "./metricTypes.ts";
import { getDefinitions, type MetricGroup } from "./serverMetrics.ts";
import type { QuotaGauges, ServerGauges, ServerView } from "./serverView.ts";

/** Number of per-namespace quota values to write before yielding. */
const namespacesPerStep = 64;

/**
 * Writes all values shown by `mntr` and the AdminServer's monitor command, in `mntr` order. Yields
 * periodically so that the caller can pause; see `Steps`.
 */
export function* dumpMonitor(view: ServerView, writer: MetricWriter): Generator<undefined> {
  const { version, serverState, peerState, observerMasterId } = mntrOnlyMetrics;
  writer.writeString(version.name, FULL_VERSION);
  writer.writeString(serverState.name, view.mode ?? "null");
  if (view.peerState !== null) writer.writeString(peerState.name, view.peerState);
  if (view.observerMasterId !== null) writer.writeInteger(observerMasterId.name, view.observerMasterId);
  yield* readGauges(view, ({ name, options }, value) =>
    options.isDouble === true ? writer.writeDouble(name, value) : writer.writeInteger(name, value),
  );
  const { canSeeNamespaces } = view;
  for (const quotas of canSeeNamespaces ? view.getQuotaGauges() : []) {
    if (quotas === undefined) yield undefined;
    else yield* dumpQuotaGauges(quotas, writer);
  }
  yield* view.metrics.dumpInSteps(writer, canSeeNamespaces);
}

/** Returns a gauge's value, or nothing if the server's role does not have the gauge. */
type GaugeReader = (sources: {
  readonly view: ServerView;
  readonly gauges: ServerGauges;
  readonly quorum: ReturnType<ServerView["getQuorumGauges"]>;
}) => number | null | undefined;

const gaugeReaders: Readonly<Record<string, GaugeReader>> = {
  uptime: ({ view }) => view.uptimeMs,
  numAliveConnections: ({ view }) => view.connectionCount,
  globalSessions: ({ gauges }) => gauges.globalSessions,
  localSessions: ({ gauges }) => gauges.localSessions,
  packetsReceived: ({ view }) => view.stats.packetsReceived,
  packetsSent: ({ view }) => view.stats.packetsSent,
  outstandingRequests: ({ view }) => view.outstandingRequests,
  avgLatency: ({ view }) => view.stats.requestLatency.avg,
  minLatency: ({ view }) => view.stats.requestLatency.min,
  maxLatency: ({ view }) => view.stats.requestLatency.max,
  lastClientResponseSize: ({ view }) => view.stats.clientResponseStats.last,
  minClientResponseSize: ({ view }) => view.stats.clientResponseStats.min,
  maxClientResponseSize: ({ view }) => view.stats.clientResponseStats.max,
  connectionDropProbability: ({ gauges }) => gauges.connectionDropProbability,
  authFailedCount: ({ view }) => view.stats.authFailedCount,
  nonMtlsLocalConnCount: ({ view }) => view.stats.nonMtlsLocalConnCount,
  nonMtlsRemoteConnCount: ({ view }) => view.stats.nonMtlsRemoteConnCount,
  outstandingTlsHandshake: ({ gauges }) => gauges.outstandingTlsHandshake,
  znodeCount: ({ view }) => view.nodeCount,
  ephemeralsCount: ({ gauges }) => gauges.ephemeralsCount,
  approximateDataSize: ({ gauges }) => gauges.approximateDataSize,
  watchCount: ({ gauges }) => gauges.watchCount,
  openFileDescriptorCount: ({ gauges }) => gauges.openFileDescriptorCount,
  maxFileDescriptorCount: ({ gauges }) => gauges.maxFileDescriptorCount,
  quorumSize: ({ quorum }) => quorum?.quorumSize,
  learners: ({ quorum }) => quorum?.leader?.learners,
  syncedFollowers: ({ quorum }) => quorum?.leader?.syncedFollowers,
  syncedNonVotingFollowers: ({ quorum }) => quorum?.leader?.syncedNonVotingFollowers,
  syncedObservers: ({ quorum }) => quorum?.syncedObservers,
  leaderUptime: ({ quorum }) => quorum?.leader?.leaderUptimeMs,
  pendingSyncs: ({ quorum }) => quorum?.leader?.pendingSyncs,
  lastProposalSize: ({ view }) => view.proposalStats?.last,
  minProposalSize: ({ view }) => view.proposalStats?.min,
  maxProposalSize: ({ view }) => view.proposalStats?.max,
} satisfies MetricGroup<"gauge", GaugeReader>;

/** Sorted on first use, to keep the sorting out of startup. */
let orderedGauges: readonly (MetricDefinition & { readonly read: GaugeReader })[] | null = null;

/**
 * Reads all gauges except the quota gauges. The order matches the hash map iteration order on a ZooKeeper
 * leader. Other roles have a subset in the same order.
 */
export function* readGauges(
  view: ServerView,
  onValue: (gauge: MetricDefinition, value: number) => void,
): Generator<undefined> {
  orderedGauges ??= sortInMntrOrder(
    Array.from(getDefinitions("gauge"), ([key, gauge]) => ({ ...gauge, read: gaugeReaders[key] })),
  );
  for (const gauges of view.getGauges()) {
    if (gauges === undefined) {
      yield undefined;
      continue;
    }
    const sources = { view, gauges, quorum: view.getQuorumGauges() };
    for (const gauge of orderedGauges) {
      const value = gauge.read(sources);
      if (value !== null && value !== undefined) onValue(gauge, value);
    }
  }
}

function* dumpQuotaGauges(quotas: QuotaGauges, writer: MetricWriter): Generator<undefined> {
  const { bytesLimits, countUsages, countLimits, bytesUsages } = quotas;
  yield* dumpNamespaceGauge(treeMetrics.quotaBytesLimitPerNamespace, bytesLimits, writer);
  yield* dumpNamespaceGauge(treeMetrics.quotaCountUsagePerNamespace, countUsages, writer);
  yield* dumpNamespaceGauge(treeMetrics.quotaCountLimitPerNamespace, countLimits, writer);
  yield* dumpNamespaceGauge(treeMetrics.quotaBytesUsagePerNamespace, bytesUsages, writer);
}

function* dumpNamespaceGauge(
  { name }: MetricDefinition,
  valueByNamespace: ReadonlyMap<string, bigint>,
  writer: MetricWriter,
): Generator<undefined> {
  let count = 0;
  for (const namespace of iterateInJavaMapOrder(valueByNamespace, "ConcurrentHashMap")) {
    if (namespace !== undefined)
      writer.writeInteger(`${namespace}_${name}`, valueByNamespace.get(namespace) ?? 0n);
    if (namespace === undefined || ++count % namespacesPerStep === 0) yield undefined;
  }
}
