/**
 * Where a setting can be specified:
 *
 * - `cfg`: only in zoo.cfg, where it is read by name.
 * - `prop`: as the system property `zookeeper.<name>`, and therefore also in zoo.cfg.
 * - `jvm`: as a system property without the prefix. ZooKeeper reads it only from the JVM options, but Zabra
 *   also accepts it in zoo.cfg.
 * - `client`, `internal`, `test`: not a server setting.
 */
type SettingKind = "cfg" | "cfg+prop" | "prop" | "jvm" | "client" | "internal" | "test";

/**
 * How Zabra treats a setting. H: honored. W: accepted with a warning. R: rejected. N: accepted but ignored.
 * -: not a server setting.
 */
type SettingClass = "H" | "W" | "R" | "N" | "-";

/**
 * The type of a setting's value. A `boolean` setting that ZooKeeper parses directly from zoo.cfg must be true
 * or false (case-insensitive), whereas a `boolean` system property is false unless it is set to true. `yes`
 * is enabled only by "yes", and `notNo` is disabled only by "no". A `secret` is a string that must never be
 * logged.
 */
export type ValueKind =
  | "int"
  | "long"
  | "double"
  | "boolean"
  | "yes"
  | "notNo"
  | "port"
  | "host"
  | "path"
  | "class"
  | "list"
  | "text"
  | "secret";

/** Optional metadata for a row of the settings table. */
interface SettingMetadata {
  /**
   * Why the setting is rejected or has no effect. Also set for some honored (H) settings whose value Zabra
   * ignores.
   */
  readonly reason?: string;
  /**
   * An alternative name from ZooKeeper's documentation. ZooKeeper itself ignores it, but Zabra accepts it.
   */
  readonly alias?: string;
}

/** A row of the settings table. The first three fields match a row of test/golden/keys.tsv. */
type SettingRow = readonly [
  name: string,
  kind: SettingKind,
  defaultText: string,
  settingClass: SettingClass,
  value: ValueKind,
  notes?: SettingMetadata,
];

/** Explanations for settings that are rejected or have no effect. */
const unsupportedReasons = {
  observerPersistence: "observers always write a transaction log and snapshots, as voters do",
  noMessageTracker: "Zabra does not implement the message tracker, a debugging aid in ZooKeeper's leader",
  noPathStats: "Zabra does not collect per-path statistics",
  immediateSync:
    "writes are flushed as soon as the disk is idle, and writes that arrive during a flush share the " +
    "next fsync",
  noJmx: "JMX requires a JVM",
  parallelDial:
    "Zabra connects to all of a server's addresses in parallel and uses the first successful " +
    "connection; the reachability check for established election connections has a fixed 500 ms timeout",
  groupCommit: "Zabra batches up to 1000 writes that arrive while the disk is busy into one fsync",
  committedLog:
    "an observer master has no separate buffer; it serves observers from its data tree and committed log",
  shutdownFlush: "on shutdown, the server waits indefinitely for all accepted writes to be logged",
  testOnlyOrdering: "this setting is intended for ZooKeeper's own tests and breaks transaction ordering",
  testOnlyZxid: "this setting is intended for ZooKeeper's own tests and fabricates transaction history",
  sslContextClass:
    "Zabra cannot load Java classes; configure the stores with ssl.keyStore.* and ssl.trustStore.*",
  quorumSslContextClass:
    "Zabra cannot load Java classes; configure the stores with ssl.quorum.keyStore.* and " +
    "ssl.quorum.trustStore.*",
};

/**
 * ZooKeeper's settings, as listed in test/golden/keys.tsv. clientPortAddress appears twice because it is also
 * an internal name.
 */
const APACHE_ROWS: readonly SettingRow[] = [
  // Settings that ZooKeeper parses directly from zoo.cfg.
  ["dataDir", "cfg", "required", "H", "path"],
  ["dataLogDir", "cfg", "=dataDir", "H", "path"],
  ["clientPort", "cfg", "none", "H", "port"],
  ["clientPortAddress", "cfg", "wildcard", "H", "host"],
  ["secureClientPort", "cfg", "none", "H", "port"],
  ["secureClientPortAddress", "cfg", "wildcard", "H", "host"],
  ["observerMasterPort", "cfg", "0", "H", "port"],
  ["clientPortListenBacklog", "cfg", "-1", "H", "int"],
  ["tickTime", "cfg", "3000", "H", "int"],
  ["maxClientCnxns", "cfg", "60", "H", "int"],
  ["minSessionTimeout", "cfg", "2*tickTime", "H", "int"],
  ["maxSessionTimeout", "cfg", "20*tickTime", "H", "int"],
  ["initLimit", "cfg", "required-in-quorum", "H", "int"],
  ["syncLimit", "cfg", "required-in-quorum", "H", "int"],
  ["connectToLearnerMasterLimit", "cfg", "0", "H", "int"],
  ["electionAlg", "cfg", "3", "H", "int"],
  ["quorumListenOnAllIPs", "cfg", "false", "H", "boolean"],
  ["peerType", "cfg", "participant", "H", "text"],
  ["syncEnabled", "cfg", "true", "H", "boolean", { reason: unsupportedReasons.observerPersistence }],
  ["dynamicConfigFile", "cfg", "none", "H", "path"],
  ["autopurge.snapRetainCount", "cfg", "3", "H", "int"],
  ["autopurge.purgeInterval", "cfg", "0", "H", "int"],
  ["standaloneEnabled", "cfg", "true", "H", "boolean"],
  ["reconfigEnabled", "cfg", "false", "H", "boolean"],
  ["localSessionsEnabled", "cfg", "false", "H", "boolean"],
  ["localSessionsUpgradingEnabled", "cfg", "false", "H", "boolean"],
  ["sslQuorum", "cfg", "false", "H", "boolean"],
  ["portUnification", "cfg", "false", "H", "boolean"],
  ["sslQuorumReloadCertFiles", "cfg", "false", "H", "boolean"],
  ["server.N", "cfg", "-", "H", "text"],
  ["group.N", "cfg", "-", "H", "text"],
  ["weight.N", "cfg", "1", "H", "text"],
  ["quorum.auth.enableSasl", "cfg", "false", "H", "boolean"],
  ["quorum.auth.serverRequireSasl", "cfg", "false", "H", "boolean"],
  ["quorum.auth.learnerRequireSasl", "cfg", "false", "H", "boolean"],
  ["quorum.auth.learner.saslLoginContext", "cfg", "QuorumLearner", "H", "text"],
  ["quorum.auth.server.saslLoginContext", "cfg", "QuorumServer", "H", "text"],
  ["quorum.auth.kerberos.servicePrincipal", "cfg", "zkquorum/localhost", "H", "text"],
  ["quorum.cnxn.threads.size", "cfg", "20", "N", "int"],
  ["jvm.pause.monitor", "cfg", "false", "H", "boolean"],
  ["jvm.pause.info-threshold.ms", "cfg", "1000", "H", "long"],
  ["jvm.pause.warn-threshold.ms", "cfg", "10000", "H", "long"],
  ["jvm.pause.sleep.time.ms", "cfg", "500", "H", "long"],
  [
    "metricsProvider.className",
    "cfg",
    "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider",
    "H",
    "class",
  ],
  ["metricsProvider.httpHost", "cfg", "0.0.0.0", "H", "host"],
  ["metricsProvider.httpPort", "cfg", "7000", "H", "port"],
  ["metricsProvider.exportJvmInfo", "cfg", "true", "H", "boolean"],
  ["metricsProvider.numWorkerThreads", "cfg", "1", "N", "int"],
  ["metricsProvider.maxQueueSize", "cfg", "1000000", "N", "int"],
  ["metricsProvider.workerShutdownTimeoutMs", "cfg", "1000", "N", "int"],
  ["multiAddress.enabled", "cfg+prop", "false", "H", "boolean"],
  [
    "multiAddress.reachabilityCheckTimeoutMs",
    "cfg+prop",
    "1000",
    "H",
    "int",
    { reason: unsupportedReasons.parallelDial },
  ],
  ["multiAddress.reachabilityCheckEnabled", "cfg+prop", "true", "H", "boolean"],
  ["oraclePath", "cfg", "none", "H", "path"],
  // System properties `zookeeper.<name>`, which zoo.cfg can set as `<name>`.
  ["4lw.commands.whitelist", "prop", "srvr", "H", "list"],
  ["DigestAuthenticationProvider.digestAlg", "prop", "SHA1", "H", "text"],
  ["DigestAuthenticationProvider.enabled", "prop", "true", "H", "boolean"],
  ["DigestAuthenticationProvider.superDigest", "prop", "none", "H", "secret"],
  ["IPAuthenticationProvider.usexforwardedfor", "prop", "false", "H", "boolean"],
  ["SASLAuthenticationProvider.superPassword", "prop", "none", "H", "secret"],
  ["X509AuthenticationProvider.superUser", "prop", "none", "H", "text"],
  ["admin.commandURL", "prop", "/commands", "H", "text"],
  ["admin.enableServer", "prop", "true", "H", "boolean"],
  ["admin.forceHttps", "prop", "false", "H", "boolean"],
  ["admin.httpVersion", "prop", "11", "H", "int"],
  ["admin.idleTimeout", "prop", "30000", "H", "int"],
  ["admin.needClientAuth", "prop", "false", "H", "boolean"],
  ["admin.portUnification", "prop", "false", "H", "boolean"],
  ["admin.rateLimiterIntervalInMS", "prop", "300000", "H", "int"],
  ["admin.restore.enabled", "prop", "true", "H", "boolean"],
  ["admin.serverAddress", "prop", "0.0.0.0", "H", "host"],
  ["admin.serverPort", "prop", "8080", "H", "port"],
  ["admin.snapshot.enabled", "prop", "true", "H", "boolean"],
  ["allowSaslFailedClients", "prop", "false", "H", "boolean"],
  ["audit.enable", "prop", "false", "H", "boolean"],
  ["audit.impl.class", "prop", "Slf4jAuditLogger", "H", "class"],
  ["authProvider.X", "prop", "ip,digest-built-in", "H", "class"],
  ["bitHashCacheSize", "prop", "10", "N", "int"],
  ["client.certReload", "prop", "false", "H", "boolean"],
  ["client.portUnification", "prop", "false", "H", "boolean"],
  ["clientTcpKeepAlive", "prop", "false", "H", "boolean"],
  ["closeSessionTxn.enabled", "prop", "true", "H", "boolean"],
  ["cnxTimeout", "prop", "5000", "H", "int"],
  ["commitLogCount", "prop", "500", "H", "int"],
  ["commitProcessor.maxCommitBatchSize", "prop", "1", "N", "int"],
  ["commitProcessor.maxReadBatchSize", "prop", "-1", "N", "int"],
  ["commitProcessor.numWorkerThreads", "prop", "cores", "N", "int"],
  ["commitProcessor.shutdownTimeout", "prop", "5000", "N", "long"],
  ["connection_throttle_decrease_ratio", "prop", "0", "H", "double", { alias: "connectionDecreaseRatio" }],
  ["connection_throttle_drop_decrease", "prop", "0.002", "H", "double", { alias: "connectionDropDecrease" }],
  ["connection_throttle_drop_increase", "prop", "0.02", "H", "double", { alias: "connectionDropIncrease" }],
  ["connection_throttle_fill_count", "prop", "1", "H", "int", { alias: "connectionTokenFillCount" }],
  ["connection_throttle_fill_time", "prop", "1", "H", "int", { alias: "connectionTokenFillTime" }],
  ["connection_throttle_freeze_time", "prop", "-1", "H", "int", { alias: "connectionFreezeTime" }],
  ["connection_throttle_global_session_weight", "prop", "3", "H", "int"],
  ["connection_throttle_local_session_weight", "prop", "1", "H", "int"],
  ["connection_throttle_renew_session_weight", "prop", "2", "H", "int"],
  ["connection_throttle_tokens", "prop", "0", "H", "int", { alias: "connectionMaxTokens" }],
  ["connection_throttle_weight_enabled", "prop", "false", "H", "boolean"],
  ["datadir.autocreate", "prop", "true", "H", "boolean"],
  ["db.autocreate", "prop", "true", "H", "boolean"],
  ["digest.enabled", "prop", "true", "H", "boolean"],
  ["electionPortBindRetry", "prop", "3", "H", "int"],
  ["emulate353TTLNodes", "prop", "false", "H", "boolean"],
  ["enableEagerACLCheck", "prop", "false", "H", "boolean"],
  ["enforce.auth.enabled", "prop", "false", "H", "boolean"],
  ["enforce.auth.schemes", "prop", "none", "H", "list"],
  ["enforceQuota", "prop", "false", "H", "boolean"],
  ["ensembleAuthName", "prop", "none", "H", "list"],
  ["extendedTypesEnabled", "prop", "false", "H", "boolean"],
  ["fastleader.maxNotificationInterval", "prop", "60000", "H", "int"],
  ["fastleader.minNotificationInterval", "prop", "200", "H", "int"],
  ["fips-mode", "prop", "true", "H", "boolean"],
  ["flushDelay", "prop", "0", "H", "long", { reason: unsupportedReasons.immediateSync }],
  ["follower.skipLearnerRequestToNextProcessor", "prop", "false", "N", "boolean"],
  ["forceSnapshotSync", "prop", "false", "H", "boolean"],
  ["forceSync", "prop", "yes", "H", "notNo"],
  ["forward_learner_requests_to_commit_processor_disabled", "prop", "false", "N", "boolean"],
  ["fsync.warningthresholdms", "prop", "1000", "H", "long"],
  ["globalOutstandingLimit", "prop", "1000", "H", "int"],
  ["intBufferStartingSizeBytes", "prop", "1024", "N", "int"],
  ["jmx.log4j.disable", "prop", "false", "W", "boolean", { reason: unsupportedReasons.noJmx }],
  ["jmx.log4j.mbean", "prop", "none", "W", "text", { reason: unsupportedReasons.noJmx }],
  ["jute.maxbuffer.extrasize", "prop", "=jute.maxbuffer", "H", "int"],
  ["kerberos.canonicalizeHostNames", "prop", "false", "H", "boolean"],
  ["kerberos.minReLoginTimeMs", "prop", "60000", "H", "long"],
  ["kerberos.removeHostFromPrincipal", "prop", "false", "H", "boolean"],
  ["kerberos.removeRealmFromPrincipal", "prop", "false", "H", "boolean"],
  ["kinit", "prop", "/usr/bin/kinit", "H", "text"],
  ["largeRequestMaxBytes", "prop", "104857600", "H", "int"],
  ["largeRequestThreshold", "prop", "-1", "H", "int"],
  ["leader.ackLoggingFrequency", "prop", "1000", "H", "int"],
  ["leader.closeSocketAsync", "prop", "false", "N", "boolean"],
  ["leader.maxConcurrentDiffSyncs", "prop", "100", "H", "int", { alias: "maxConcurrentDiffSyncs" }],
  ["leader.maxConcurrentSnapSyncs", "prop", "10", "H", "int", { alias: "maxConcurrentSnapSyncs" }],
  ["leader.maxTimeToWaitForEpoch", "prop", "-1", "H", "int"],
  ["leaderConnectDelayDuringRetryMs", "prop", "100", "H", "int"],
  ["leaderServes", "prop", "yes", "H", "notNo"],
  ["learner.asyncSending", "prop", "false", "N", "boolean"],
  ["learner.closeSocketAsync", "prop", "false", "N", "boolean"],
  ["letAnySaslUserDoX", "prop", "none", "H", "text"],
  ["maxBatchSize", "prop", "1000", "H", "int", { reason: unsupportedReasons.groupCommit }],
  ["maxCnxns", "prop", "0", "H", "int"],
  ["maxGetChildrenResponseCacheSize", "prop", "400", "N", "int"],
  ["maxInProcessingDeadWatchers", "prop", "-1", "N", "int"],
  ["maxResponseCacheSize", "prop", "400", "N", "int"],
  [
    "maxWriteQueuePollTime",
    "prop",
    "flushDelay/3",
    "H",
    "long",
    { reason: unsupportedReasons.immediateSync },
  ],
  ["messageTracker.BufferSize", "prop", "10", "W", "int", { reason: unsupportedReasons.noMessageTracker }],
  [
    "messageTracker.Enabled",
    "prop",
    "false",
    "W",
    "boolean",
    { reason: unsupportedReasons.noMessageTracker },
  ],
  [
    "netty.advancedFlowControl.enabled",
    "prop",
    "false",
    "N",
    "boolean",
    { alias: "advancedFlowControlEnabled" },
  ],
  ["netty.server.earlyDropSecureConnectionHandshakes", "prop", "false", "H", "boolean"],
  ["netty.server.outstandingHandshake.limit", "prop", "-1", "H", "int"],
  ["nio.directBufferBytes", "prop", "65536", "N", "int"],
  ["nio.numSelectorThreads", "prop", "max(sqrt(cores/2),1)", "N", "int"],
  ["nio.numWorkerThreads", "prop", "2*cores", "N", "int"],
  ["nio.sessionlessCnxnTimeout", "prop", "10000", "H", "int"],
  ["nio.shutdownTimeout", "prop", "5000", "N", "long"],
  ["observer.election.DelayMs", "prop", "200", "H", "long"],
  ["observer.reconnectDelayMs", "prop", "0", "H", "long"],
  [
    "observer.syncEnabled",
    "prop",
    "true",
    "H",
    "boolean",
    { reason: unsupportedReasons.observerPersistence },
  ],
  ["observerMaster.sizeLimit", "prop", "33554432", "H", "int", { reason: unsupportedReasons.committedLog }],
  ["pathStats.delay", "prop", "5", "W", "long", { reason: unsupportedReasons.noPathStats }],
  ["pathStats.enabled", "prop", "false", "W", "boolean", { reason: unsupportedReasons.noPathStats }],
  ["pathStats.initialDelay", "prop", "5", "W", "long", { reason: unsupportedReasons.noPathStats }],
  ["pathStats.maxDepth", "prop", "6", "W", "int", { reason: unsupportedReasons.noPathStats }],
  ["pathStats.sampleRate", "prop", "0.1", "W", "double", { reason: unsupportedReasons.noPathStats }],
  ["pathStats.slotCapacity", "prop", "60", "W", "int", { reason: unsupportedReasons.noPathStats }],
  ["pathStats.slotDuration", "prop", "15", "W", "int", { reason: unsupportedReasons.noPathStats }],
  ["pathStats.topPathMax", "prop", "20", "W", "int", { reason: unsupportedReasons.noPathStats }],
  ["preAllocSize", "prop", "65536", "H", "long"],
  ["quorumCnxnTimeoutMs", "prop", "-1", "H", "int"],
  [
    "request_stale_connection_check",
    "prop",
    "true",
    "H",
    "boolean",
    { alias: "requestStaleConnectionCheck" },
  ],
  ["request_stale_latency_check", "prop", "false", "H", "boolean", { alias: "requestStaleLatencyCheck" }],
  ["request_throttle_drop_stale", "prop", "true", "H", "boolean", { alias: "requestThrottleDropStale" }],
  ["request_throttle_max_requests", "prop", "0", "H", "int", { alias: "requestThrottleLimit" }],
  ["request_throttle_stall_time", "prop", "100", "H", "int", { alias: "requestThrottleStallTime" }],
  [
    "request_throttler.shutdownTimeout",
    "prop",
    "10000",
    "H",
    "int",
    { reason: unsupportedReasons.shutdownFlush },
  ],
  ["requireKerberosConfig", "prop", "false", "H", "boolean"],
  ["sasl.serverconfig", "prop", "Server", "H", "text"],
  ["security.auth_to_local", "prop", "DEFAULT", "H", "text"],
  ["serializeLastProcessedZxid.enabled", "prop", "true", "H", "boolean"],
  ["serverCnxnFactory", "prop", "NIOServerCnxnFactory", "N", "class"],
  ["sessionRequireClientSASLAuth", "prop", "false", "H", "boolean"],
  ["skipACL", "prop", "no", "H", "yes"],
  ["snapCount", "prop", "100000", "H", "int"],
  ["snapSizeLimitInKb", "prop", "4194304", "H", "long"],
  ["snapshot.compression.method", "prop", "empty", "H", "text"],
  ["snapshot.trust.empty", "prop", "false", "H", "boolean"],
  ["snapshotSizeFactor", "prop", "0.33", "H", "double"],
  ["superUser", "prop", "none", "H", "text"],
  ["tcpKeepAlive", "prop", "false", "H", "boolean"],
  [
    "test.allowDiscontinuousProposals",
    "prop",
    "false",
    "R",
    "boolean",
    { reason: unsupportedReasons.testOnlyOrdering },
  ],
  ["testingonly.initialZxid", "prop", "none", "R", "text", { reason: unsupportedReasons.testOnlyZxid }],
  ["throttled_op_wait_time", "prop", "0", "H", "int", { alias: "throttledOpWaitTime" }],
  ["txnLogSizeLimitInKb", "prop", "-1", "H", "long"],
  ["watchManagerName", "prop", "WatchManager", "N", "text"],
  ["watcherCleanIntervalInSeconds", "prop", "600", "N", "int"],
  ["watcherCleanThreadsNum", "prop", "2", "N", "int"],
  ["watcherCleanThreshold", "prop", "1000", "N", "int"],
  // TLS system properties: `ssl.*` for clients and `ssl.quorum.*` for peers.
  ["ssl.authProvider", "prop", "x509", "H", "text"],
  ["ssl.sslProvider", "prop", "JDK", "N", "text"],
  ["ssl.protocol", "prop", "TLSv1.3-or-1.2", "H", "text"],
  ["ssl.enabledProtocols", "prop", "=protocol", "H", "list"],
  ["ssl.ciphersuites", "prop", "built-in list", "H", "list"],
  ["ssl.keyStore.location", "prop", "none", "H", "path"],
  ["ssl.keyStore.password", "prop", "none", "H", "secret"],
  ["ssl.keyStore.passwordPath", "prop", "none", "H", "path"],
  ["ssl.keyStore.type", "prop", "by extension", "H", "text"],
  ["ssl.trustStore.location", "prop", "none", "H", "path"],
  ["ssl.trustStore.password", "prop", "none", "H", "secret"],
  ["ssl.trustStore.passwordPath", "prop", "none", "H", "path"],
  ["ssl.trustStore.type", "prop", "by extension", "H", "text"],
  [
    "ssl.context.supplier.class",
    "prop",
    "none",
    "R",
    "class",
    { reason: unsupportedReasons.sslContextClass },
  ],
  ["ssl.hostnameVerification", "prop", "true", "H", "boolean"],
  ["ssl.clientHostnameVerification", "prop", "false", "H", "boolean"],
  ["ssl.allowReverseDnsLookup", "prop", "false", "H", "boolean"],
  ["ssl.crl", "prop", "false", "H", "boolean"],
  ["ssl.ocsp", "prop", "false", "H", "boolean"],
  ["ssl.clientAuth", "prop", "NEED", "H", "text"],
  ["ssl.handshakeDetectionTimeoutMillis", "prop", "5000", "H", "int"],
  ["ssl.quorum.protocol", "prop", "TLSv1.3-or-1.2", "H", "text"],
  ["ssl.quorum.enabledProtocols", "prop", "=protocol", "H", "list"],
  ["ssl.quorum.ciphersuites", "prop", "built-in list", "H", "list"],
  ["ssl.quorum.keyStore.location", "prop", "none", "H", "path"],
  ["ssl.quorum.keyStore.password", "prop", "none", "H", "secret"],
  ["ssl.quorum.keyStore.passwordPath", "prop", "none", "H", "path"],
  ["ssl.quorum.keyStore.type", "prop", "by extension", "H", "text"],
  ["ssl.quorum.trustStore.location", "prop", "none", "H", "path"],
  ["ssl.quorum.trustStore.password", "prop", "none", "H", "secret"],
  ["ssl.quorum.trustStore.passwordPath", "prop", "none", "H", "path"],
  ["ssl.quorum.trustStore.type", "prop", "by extension", "H", "text"],
  [
    "ssl.quorum.context.supplier.class",
    "prop",
    "none",
    "R",
    "class",
    { reason: unsupportedReasons.quorumSslContextClass },
  ],
  ["ssl.quorum.hostnameVerification", "prop", "true", "H", "boolean"],
  ["ssl.quorum.clientHostnameVerification", "prop", "true", "H", "boolean"],
  ["ssl.quorum.allowReverseDnsLookup", "prop", "true", "H", "boolean"],
  ["ssl.quorum.crl", "prop", "false", "H", "boolean"],
  ["ssl.quorum.ocsp", "prop", "false", "H", "boolean"],
  ["ssl.quorum.clientAuth", "prop", "NEED", "H", "text"],
  ["ssl.quorum.handshakeDetectionTimeoutMillis", "prop", "5000", "H", "int"],
  // Properties without the `zookeeper.` prefix, and names that servers do not read.
  ["jute.maxbuffer", "jvm", "1048575", "H", "int"],
  ["readonlymode.enabled", "jvm", "false", "H", "boolean"],
  ["znode.container.checkIntervalMs", "jvm", "60000", "H", "int"],
  ["znode.container.maxPerMinute", "jvm", "10000", "H", "int"],
  ["znode.container.maxNeverUsedIntervalMs", "jvm", "0", "H", "long"],
  ["leader.nodelay", "jvm", "true", "N", "text"],
  ["follower.nodelay", "jvm", "true", "N", "text"],
  ["java.security.auth.login.config", "jvm", "none", "H", "path"],
  ["clientCnxnSocket", "client", "NIO", "-", "text"],
  ["client.secure", "client", "false", "-", "boolean"],
  ["configuration", "internal", "-", "-", "text"],
  ["clientPortAddress", "internal", "-", "-", "host"],
  ["controllerPort", "test", "none", "-", "text"],
  ["disableAutoWatchReset", "client", "false", "-", "boolean"],
  ["request.timeout", "client", "0", "-", "int"],
  ["sasl.client", "client", "true", "-", "boolean"],
  ["sasl.client.canonicalize.hostname", "client", "true", "-", "boolean"],
  ["sasl.client.username", "client", "zookeeper", "-", "text"],
  ["sasl.clientconfig", "client", "Client", "-", "text"],
  ["server.principal", "client", "none", "-", "text"],
  ["server.realm", "client", "none", "-", "text"],
  ["version", "internal", "-", "-", "text"],
];

/** Zabra-specific settings. `sasl.user.<name>=<password>` adds a DIGEST-MD5 user without a JAAS file. */
const ZABRA_ROWS: readonly SettingRow[] = [
  ["sasl.user.X", "prop", "none", "H", "secret"],
  // Java's equivalent of the KRB5_CONFIG environment variable.
  ["java.security.krb5.conf", "jvm", "none", "H", "path"],
  ["admin.hostNames", "prop", "none", "H", "list"],
  ["admin.openToAnyone", "prop", "false", "H", "boolean"],
  ["audit.file", "prop", "none", "H", "path"],
  // Accepted only in zoo.cfg, because ZooKeeper's scripts already pass `zookeeper.log.file` to logback.
  ["log.file", "cfg", "none", "H", "path"],
  ["log.format", "prop", "json", "H", "text"],
  ["request.warningthresholdms", "prop", "1000", "H", "int"],
  ["zabra.console", "prop", "false", "H", "boolean"],
  ["zabra.consoles", "prop", "none", "H", "list"],
  ["zabra.linearizableReads", "prop", "false", "H", "boolean"],
];

/** Settings added in Apache ZooKeeper 3.10. */
const APACHE_3_10_ROWS: readonly SettingRow[] = [
  // DIFFERS: Unlimited by default, as in 3.9. ZooKeeper 3.10 defaults to 1000 operations and 64 MiB.
  ["multiRead.maxOps", "prop", "0", "H", "int"],
  ["multiRead.maxResponseBytes", "prop", "0", "H", "long"],
  ["kerberos.shutdownTimeoutMs", "prop", "5000", "N", "long"],
  ["ssl.client.keyStore.location", "prop", "none", "H", "path"],
  ["ssl.client.keyStore.password", "prop", "none", "H", "secret"],
  ["ssl.client.keyStore.passwordPath", "prop", "none", "H", "path"],
  ["ssl.client.keyStore.type", "prop", "by extension", "H", "text"],
  ["ssl.server.trustStore.location", "prop", "none", "H", "path"],
  ["ssl.server.trustStore.password", "prop", "none", "H", "secret"],
  ["ssl.server.trustStore.passwordPath", "prop", "none", "H", "path"],
  ["ssl.server.trustStore.type", "prop", "by extension", "H", "text"],
  ["ssl.quorum.client.keyStore.location", "prop", "none", "H", "path"],
  ["ssl.quorum.client.keyStore.password", "prop", "none", "H", "secret"],
  ["ssl.quorum.client.keyStore.passwordPath", "prop", "none", "H", "path"],
  ["ssl.quorum.client.keyStore.type", "prop", "by extension", "H", "text"],
  ["ssl.quorum.server.trustStore.location", "prop", "none", "H", "path"],
  ["ssl.quorum.server.trustStore.password", "prop", "none", "H", "secret"],
  ["ssl.quorum.server.trustStore.passwordPath", "prop", "none", "H", "path"],
  ["ssl.quorum.server.trustStore.type", "prop", "by extension", "H", "text"],
  ["metricsProvider.prometheusMetricsSummaryRotateIntervalSeconds", "cfg", "60", "N", "int"],
  ["metricsProvider.httpVersion", "cfg", "11", "N", "int"],
  ["metricsProvider.httpsPort", "cfg", "none", "H", "port"],
  ["metricsProvider.ssl.keyStore.location", "cfg", "none", "H", "path"],
  ["metricsProvider.ssl.keyStore.password", "cfg", "none", "H", "secret"],
  ["metricsProvider.ssl.keyStore.passwordPath", "cfg", "none", "H", "path"],
  ["metricsProvider.ssl.keyStore.type", "cfg", "none", "H", "text"],
  ["metricsProvider.ssl.trustStore.location", "cfg", "none", "H", "path"],
  ["metricsProvider.ssl.trustStore.password", "cfg", "none", "H", "secret"],
  ["metricsProvider.ssl.trustStore.passwordPath", "cfg", "none", "H", "path"],
  ["metricsProvider.ssl.trustStore.type", "cfg", "none", "H", "text"],
  ["metricsProvider.ssl.need.client.auth", "cfg", "true", "H", "boolean"],
  ["metricsProvider.ssl.want.client.auth", "cfg", "true", "H", "boolean"],
  ["metricsProvider.ssl.enabledProtocols", "cfg", "none", "H", "list"],
  ["metricsProvider.ssl.ciphersuites", "cfg", "none", "H", "list"],
  ["hostProvider.dnsSrvRefreshIntervalSeconds", "client", "60", "-", "long"],
  ["sasl.client.allowReverseDnsLookup", "client", "false", "-", "boolean"],
  ["shuffleDnsResponse", "client", "false", "-", "boolean"],
];

/** Describes a ZooKeeper configuration setting. */
export interface SettingSpec {
  readonly name: string;
  readonly kind: SettingKind;
  /**
   * The documented default: either a literal value or a description such as `none`, `cores` or `2*tickTime`.
   */
  readonly defaultText: string;
  readonly settingClass: SettingClass;
  readonly valueKind: ValueKind;
  /** Why the setting is rejected or has no effect, if applicable. */
  readonly reason?: string | undefined;
  /** True if the value must never appear in the log. */
  readonly isSecret: boolean;
}

/** ZooKeeper's settings, as listed in test/golden/keys.tsv. Names are not unique; see `APACHE_ROWS`. */
export const APACHE_SPECS: readonly SettingSpec[] = APACHE_ROWS.map(toSpec);

/**
 * Maps key prefixes to the table rows for numbered or named settings, such as `server.N`. As in ZooKeeper,
 * group and weight also match without a dot.
 */
const ROW_NAMES_BY_PREFIX: readonly (readonly [string, string])[] = [
  ["server.", "server.N"],
  ["group", "group.N"],
  ["weight", "weight.N"],
  ["authProvider.", "authProvider.X"],
  ["sasl.user.", "sasl.user.X"],
  ["superUser.", "superUser"],
];

const ZABRA_SPECS: readonly SettingSpec[] = ZABRA_ROWS.map(toSpec);

const ALL_SPECS: readonly SettingSpec[] = [...APACHE_SPECS, ...APACHE_3_10_ROWS.map(toSpec), ...ZABRA_SPECS];

const serverSpecByName = new Map<string, SettingSpec>();
for (const spec of ALL_SPECS) {
  if (isServerKind(spec.kind)) serverSpecByName.set(spec.name, spec);
}

/**
 * Maps aliases, which ZooKeeper documents but ignores, to the setting names that ZooKeeper actually reads.
 */
export const DOCUMENTED_ALIASES: ReadonlyMap<string, string> = new Map(
  APACHE_ROWS.flatMap(([name, , , , , metadata]) =>
    metadata?.alias === undefined ? [] : [[metadata.alias, name]],
  ),
);

/**
 * Resolves a documented alias to the name that ZooKeeper actually reads. Other names are returned unchanged.
 */
export function resolveAlias(name: string): string {
  return DOCUMENTED_ALIASES.get(name) ?? name;
}

/** Returns the spec for a server setting. `name` must not include the `zookeeper.` prefix. */
export function findSettingSpec(name: string): SettingSpec | undefined {
  const exactMatch = serverSpecByName.get(name);
  if (exactMatch !== undefined) return exactMatch;
  const prefixMatch = ROW_NAMES_BY_PREFIX.find(([prefix]) => name.startsWith(prefix));
  return prefixMatch === undefined ? undefined : serverSpecByName.get(prefixMatch[1]);
}

/**
 * Like {@link findSettingSpec}, but for hard-coded names. Throws if the name is not in the table, which
 * indicates a bug.
 */
export function getSettingSpec(name: string): SettingSpec {
  const spec = findSettingSpec(name);
  if (spec === undefined) throw new Error(`bug: ${name} is not in the settings table`);
  return spec;
}

/** Returns true if the setting is specific to Zabra. */
export function isZabraSetting(name: string): boolean {
  return ZABRA_SPECS.includes(getSettingSpec(name));
}

/**
 * Returns true if the name is used only by clients, tests or ZooKeeper internals, and is therefore not a
 * server setting.
 */
export function isNonServerSetting(name: string): boolean {
  return findSettingSpec(name) === undefined && ALL_SPECS.some((spec) => spec.name === name);
}

/** Returns the system property name for a setting. */
export function getPropertyName(spec: SettingSpec, name: string = spec.name): string {
  return spec.kind === "jvm" ? name : `zookeeper.${name}`;
}

/** Returns the names of all server settings, for use in suggestions. */
export function getServerSettingNames(): Iterable<string> {
  return serverSpecByName.keys();
}

function isServerKind(kind: SettingKind): boolean {
  return kind === "cfg" || kind === "cfg+prop" || kind === "prop" || kind === "jvm";
}

function toSpec([name, kind, defaultText, settingClass, valueKind, metadata]: SettingRow): SettingSpec {
  return {
    name,
    kind,
    defaultText,
    settingClass,
    valueKind,
    reason: metadata?.reason,
    isSecret: valueKind === "secret",
  };
}
