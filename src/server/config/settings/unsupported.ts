// ZooKeeper settings that have no effect in Zabra, or that Zabra rejects.
import type { SettingDeclarations } from "./declaration.ts";

const reasons = {
  observerPersistence: "observers always write a transaction log and snapshots, as voters do",
  noMessageTracker: "Zabra does not implement the message tracker, a debugging aid in ZooKeeper's leader",
  noPathStats: "the AdminServer command hot_paths reports the busiest paths, and needs no settings",
  immediateSync:
    "writes are flushed as soon as the disk is idle, and writes that arrive during a flush share the " +
    "next fsync",
  noJmx: "JMX requires a JVM",
};

/** Settings for which a value other than the default causes a warning. */
export const ineffectiveSettings = {
  syncEnabled: {
    kind: "cfg",
    type: "boolean",
    default: true,
    reason: reasons.observerPersistence,
  },
  "multiAddress.reachabilityCheckTimeoutMs": {
    kind: "cfg+prop",
    type: "int",
    default: 1000,
    reason:
      "Zabra connects to all of a server's addresses in parallel and uses the first successful connection; " +
      "the reachability check for established election connections has a fixed 500 ms timeout",
  },
  flushDelay: {
    kind: "prop",
    type: "long",
    default: 0,
    reason: reasons.immediateSync,
  },
  "jmx.log4j.disable": {
    kind: "prop",
    type: "boolean",
    default: false,
    support: "unimplemented",
    reason: reasons.noJmx,
  },
  "jmx.log4j.mbean": {
    kind: "prop",
    type: "text",
    support: "unimplemented",
    reason: reasons.noJmx,
  },
  maxBatchSize: {
    kind: "prop",
    type: "int",
    default: 1000,
    reason: "Zabra batches up to 1000 writes that arrive while the disk is busy into one fsync",
  },
  maxWriteQueuePollTime: {
    kind: "prop",
    type: "long",
    zooKeeperDefault: "flushDelay/3",
    reason: reasons.immediateSync,
  },
  "messageTracker.BufferSize": {
    kind: "prop",
    type: "int",
    default: 10,
    support: "unimplemented",
    reason: reasons.noMessageTracker,
  },
  "messageTracker.Enabled": {
    kind: "prop",
    type: "boolean",
    default: false,
    support: "unimplemented",
    reason: reasons.noMessageTracker,
  },
  "observer.syncEnabled": {
    kind: "prop",
    type: "boolean",
    default: true,
    reason: reasons.observerPersistence,
  },
  "observerMaster.sizeLimit": {
    kind: "prop",
    type: "int",
    default: 33_554_432,
    reason:
      "an observer master has no separate buffer; it serves observers from its data tree and committed log",
  },
  "pathStats.delay": {
    kind: "prop",
    type: "long",
    default: 5,
    support: "unimplemented",
    reason: reasons.noPathStats,
  },
  "pathStats.enabled": {
    kind: "prop",
    type: "boolean",
    default: false,
    support: "unimplemented",
    reason: reasons.noPathStats,
  },
  "pathStats.initialDelay": {
    kind: "prop",
    type: "long",
    default: 5,
    support: "unimplemented",
    reason: reasons.noPathStats,
  },
  "pathStats.maxDepth": {
    kind: "prop",
    type: "int",
    default: 6,
    support: "unimplemented",
    reason: reasons.noPathStats,
  },
  "pathStats.sampleRate": {
    kind: "prop",
    type: "double",
    default: 0.1,
    support: "unimplemented",
    reason: reasons.noPathStats,
  },
  "pathStats.slotCapacity": {
    kind: "prop",
    type: "int",
    default: 60,
    support: "unimplemented",
    reason: reasons.noPathStats,
  },
  "pathStats.slotDuration": {
    kind: "prop",
    type: "int",
    default: 15,
    support: "unimplemented",
    reason: reasons.noPathStats,
  },
  "pathStats.topPathMax": {
    kind: "prop",
    type: "int",
    default: 20,
    support: "unimplemented",
    reason: reasons.noPathStats,
  },
  "request_throttler.shutdownTimeout": {
    kind: "prop",
    type: "int",
    default: 10_000,
    reason: "on shutdown, the server waits indefinitely for all accepted writes to be logged",
  },
} satisfies SettingDeclarations;

/** Settings that tune ZooKeeper's Java implementation. */
export const ignoredSettings = {
  "commitProcessor.maxCommitBatchSize": {
    kind: "prop",
    type: "int",
    default: 1,
    support: "ignored",
    description: "Tunes ZooKeeper's request processor threads. Zabra processes requests on an event loop.",
  },
  "commitProcessor.maxReadBatchSize": {
    kind: "prop",
    type: "int",
    default: -1,
    support: "ignored",
    description: "Tunes ZooKeeper's request processor threads. Zabra processes requests on an event loop.",
  },
  "commitProcessor.numWorkerThreads": {
    kind: "prop",
    type: "int",
    zooKeeperDefault: "cores",
    support: "ignored",
    description: "Tunes ZooKeeper's request processor threads. Zabra processes requests on an event loop.",
  },
  "commitProcessor.shutdownTimeout": {
    kind: "prop",
    type: "long",
    default: 5000,
    support: "ignored",
    description: "Tunes ZooKeeper's request processor threads. Zabra processes requests on an event loop.",
  },
  "follower.skipLearnerRequestToNextProcessor": {
    kind: "prop",
    type: "boolean",
    default: false,
    support: "ignored",
    description: "Tunes ZooKeeper's request processor threads. Zabra processes requests on an event loop.",
  },
  forward_learner_requests_to_commit_processor_disabled: {
    kind: "prop",
    type: "boolean",
    default: false,
    support: "ignored",
    description: "Tunes ZooKeeper's request processor threads. Zabra processes requests on an event loop.",
  },
  serverCnxnFactory: {
    kind: "prop",
    type: "class",
    default: "NIOServerCnxnFactory",
    support: "ignored",
    description:
      "Selects or tunes ZooKeeper's NIO or Netty layer. Zabra has one network layer, which supports TLS.",
  },
  intBufferStartingSizeBytes: {
    kind: "prop",
    type: "int",
    default: 1024,
    support: "ignored",
    description:
      "Selects or tunes ZooKeeper's NIO or Netty layer. Zabra has one network layer, which supports TLS.",
  },
  "netty.advancedFlowControl.enabled": {
    kind: "prop",
    type: "boolean",
    default: false,
    alias: "advancedFlowControlEnabled",
    support: "ignored",
    description:
      "Selects or tunes ZooKeeper's NIO or Netty layer. Zabra has one network layer, which supports TLS.",
  },
  "nio.directBufferBytes": {
    kind: "prop",
    type: "int",
    default: 65_536,
    support: "ignored",
    description:
      "Selects or tunes ZooKeeper's NIO or Netty layer. Zabra has one network layer, which supports TLS.",
  },
  "nio.numSelectorThreads": {
    kind: "prop",
    type: "int",
    zooKeeperDefault: "max(sqrt(cores/2),1)",
    support: "ignored",
    description:
      "Selects or tunes ZooKeeper's NIO or Netty layer. Zabra has one network layer, which supports TLS.",
  },
  "nio.numWorkerThreads": {
    kind: "prop",
    type: "int",
    zooKeeperDefault: "2*cores",
    support: "ignored",
    description:
      "Selects or tunes ZooKeeper's NIO or Netty layer. Zabra has one network layer, which supports TLS.",
  },
  "nio.shutdownTimeout": {
    kind: "prop",
    type: "long",
    default: 5000,
    support: "ignored",
    description:
      "Selects or tunes ZooKeeper's NIO or Netty layer. Zabra has one network layer, which supports TLS.",
  },
  "quorum.cnxn.threads.size": {
    kind: "cfg",
    type: "int",
    default: 20,
    support: "ignored",
    description: "Tunes ZooKeeper's blocking sockets between members. Zabra's sockets are asynchronous.",
  },
  "leader.closeSocketAsync": {
    kind: "prop",
    type: "boolean",
    default: false,
    support: "ignored",
    description: "Tunes ZooKeeper's blocking sockets between members. Zabra's sockets are asynchronous.",
  },
  "learner.asyncSending": {
    kind: "prop",
    type: "boolean",
    default: false,
    support: "ignored",
    description: "Tunes ZooKeeper's blocking sockets between members. Zabra's sockets are asynchronous.",
  },
  "learner.closeSocketAsync": {
    kind: "prop",
    type: "boolean",
    default: false,
    support: "ignored",
    description: "Tunes ZooKeeper's blocking sockets between members. Zabra's sockets are asynchronous.",
  },
  "leader.nodelay": {
    kind: "jvm",
    type: "text",
    default: "true",
    support: "ignored",
    description: "Zabra always sets `TCP_NODELAY` between members.",
  },
  "follower.nodelay": {
    kind: "jvm",
    type: "text",
    default: "true",
    support: "ignored",
    description: "Zabra always sets `TCP_NODELAY` between members.",
  },
  watchManagerName: {
    kind: "prop",
    type: "text",
    default: "WatchManager",
    support: "ignored",
    description: "Selects or tunes ZooKeeper's watch manager. Zabra has its own.",
  },
  bitHashCacheSize: {
    kind: "prop",
    type: "int",
    default: 10,
    support: "ignored",
    description: "Selects or tunes ZooKeeper's watch manager. Zabra has its own.",
  },
  maxInProcessingDeadWatchers: {
    kind: "prop",
    type: "int",
    default: -1,
    support: "ignored",
    description: "Selects or tunes ZooKeeper's watch manager. Zabra has its own.",
  },
  watcherCleanIntervalInSeconds: {
    kind: "prop",
    type: "int",
    default: 600,
    support: "ignored",
    description: "Selects or tunes ZooKeeper's watch manager. Zabra has its own.",
  },
  watcherCleanThreadsNum: {
    kind: "prop",
    type: "int",
    default: 2,
    support: "ignored",
    description: "Selects or tunes ZooKeeper's watch manager. Zabra has its own.",
  },
  watcherCleanThreshold: {
    kind: "prop",
    type: "int",
    default: 1000,
    support: "ignored",
    description: "Selects or tunes ZooKeeper's watch manager. Zabra has its own.",
  },
  maxResponseCacheSize: {
    kind: "prop",
    type: "int",
    default: 400,
    support: "ignored",
    description: "Sizes a response cache of ZooKeeper. Zabra's caches are not configurable.",
  },
  maxGetChildrenResponseCacheSize: {
    kind: "prop",
    type: "int",
    default: 400,
    support: "ignored",
    description: "Sizes a response cache of ZooKeeper. Zabra's caches are not configurable.",
  },
  "metricsProvider.httpVersion": {
    kind: "cfg",
    type: "int",
    default: 11,
    addedIn: "ZooKeeper 3.10",
    support: "ignored",
    description: "Tunes the internals of ZooKeeper's Prometheus exporter. Zabra has its own.",
  },
  "metricsProvider.maxQueueSize": {
    kind: "cfg",
    type: "int",
    default: 1_000_000,
    support: "ignored",
    description: "Tunes the internals of ZooKeeper's Prometheus exporter. Zabra has its own.",
  },
  "metricsProvider.numWorkerThreads": {
    kind: "cfg",
    type: "int",
    default: 1,
    support: "ignored",
    description: "Tunes the internals of ZooKeeper's Prometheus exporter. Zabra has its own.",
  },
  "metricsProvider.prometheusMetricsSummaryRotateIntervalSeconds": {
    kind: "cfg",
    type: "int",
    default: 60,
    addedIn: "ZooKeeper 3.10",
    support: "ignored",
    description: "Tunes the internals of ZooKeeper's Prometheus exporter. Zabra has its own.",
  },
  "metricsProvider.workerShutdownTimeoutMs": {
    kind: "cfg",
    type: "int",
    default: 1000,
    support: "ignored",
    description: "Tunes the internals of ZooKeeper's Prometheus exporter. Zabra has its own.",
  },
  "ssl.sslProvider": {
    kind: "prop",
    type: "text",
    default: "JDK",
    support: "ignored",
    description: "Selects a Java TLS implementation. Zabra uses the OpenSSL in Node.js.",
  },
  "kerberos.shutdownTimeoutMs": {
    kind: "prop",
    type: "long",
    default: 5000,
    addedIn: "ZooKeeper 3.9.7",
    support: "ignored",
    description: "Applies to ZooKeeper's Kerberos login thread, which Zabra does not have.",
  },
} satisfies SettingDeclarations;

/** Settings that would be unsafe to ignore. */
export const rejectedSettings = {
  "test.allowDiscontinuousProposals": {
    kind: "prop",
    type: "boolean",
    default: false,
    support: "rejected",
    reason: "this setting is intended for ZooKeeper's own tests and breaks transaction ordering",
  },
  "testingonly.initialZxid": {
    kind: "prop",
    type: "text",
    support: "rejected",
    reason: "this setting is intended for ZooKeeper's own tests and fabricates transaction history",
  },
  "ssl.context.supplier.class": {
    kind: "prop",
    type: "class",
    support: "rejected",
    reason: "Zabra cannot load Java classes; configure the stores with ssl.keyStore.* and ssl.trustStore.*",
  },
  "ssl.quorum.context.supplier.class": {
    kind: "prop",
    type: "class",
    support: "rejected",
    reason:
      "Zabra cannot load Java classes; configure the stores with ssl.quorum.keyStore.* and " +
      "ssl.quorum.trustStore.*",
  },
} satisfies SettingDeclarations;
