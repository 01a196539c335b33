// The metrics that `mntr` reports, grouped and ordered as in docs/reference/metrics.md. Each key is the
// metric's name in camel case, and becomes a property in `ServerMetrics`. Gauges are read in mntr.ts.
import { define, type MetricDefinition } from "./metricDefinition.ts";

export const clientMetrics = {
  uptime: define("gauge", "uptime", "zk3.9", { description: "Server uptime, in ms." }),
  numAliveConnections: define("gauge", "num_alive_connections", "zk3.9", {
    description: "Open client connections.",
  }),
  globalSessions: define("gauge", "global_sessions", "zk3.9", {
    description: "Global sessions in the whole ensemble.",
  }),
  localSessions: define("gauge", "local_sessions", "zk3.9", {
    description: "Local sessions on this server (`localSessionsEnabled`).",
  }),
  packetsReceived: define("gauge", "packets_received", "zk3.9", {
    description: "Packets received from clients.",
  }),
  packetsSent: define("gauge", "packets_sent", "zk3.9", {
    description: "Replies and watch events sent to clients.",
  }),
  outstandingRequests: define("gauge", "outstanding_requests", "zk3.9", {
    description: "Requests that are waiting for a reply.",
  }),
  avgLatency: define("gauge", "avg_latency", "zk3.9", {
    description: "Average time from the arrival of a request to its reply, in ms.",
    isDouble: true,
  }),
  minLatency: define("gauge", "min_latency", "zk3.9", { description: "Minimum request latency, in ms." }),
  maxLatency: define("gauge", "max_latency", "zk3.9", { description: "Maximum request latency, in ms." }),
  readlatency: define("percentile summary", "readlatency", "zk3.9", {
    description: "Time that a read, sync or ping waited, in ms. A read that is answered at once counts as 0.",
  }),
  updatelatency: define("percentile summary", "updatelatency", "zk3.9", {
    description: "Latency of writes from this server's clients, in ms.",
  }),
  bytesReceivedCount: define("counter", "bytes_received_count", "zk3.9", {
    description: "Bytes received in requests.",
  }),
  responseBytes: define("counter", "response_bytes", "zk3.9", {
    description: "Bytes sent in replies, except to pings.",
  }),
  watchBytes: define("counter", "watch_bytes", "zk3.9", { description: "Bytes sent in watch events." }),
  lastClientResponseSize: define("gauge", "last_client_response_size", "zk3.9", {
    description: "Size of the last reply or watch event, in bytes.",
  }),
  minClientResponseSize: define("gauge", "min_client_response_size", "zk3.9", {
    description: "Size of the smallest reply or watch event, in bytes.",
  }),
  maxClientResponseSize: define("gauge", "max_client_response_size", "zk3.9", {
    description: "Size of the largest reply or watch event, in bytes.",
  }),
  readPerNamespace: define("keyed summary", "read_per_namespace", "zk3.9", {
    description: "Size of reads, in bytes. The key is the top-level znode.",
  }),
  writePerNamespace: define("keyed summary", "write_per_namespace", "zk3.9", {
    description: "Size of writes, in bytes. The key is the top-level znode.",
  }),
  connectionRequestCount: define("counter", "connection_request_count", "zk3.9", {
    description: "Session handshakes that passed the connection throttle.",
  }),
  connectionRevalidateCount: define("counter", "connection_revalidate_count", "zk3.9", {
    description: "Attempts to reconnect to an existing session.",
    collisionRank: 1,
  }),
  connectionRejected: define("counter", "connection_rejected", "zk3.9", {
    description:
      "Connections rejected by a connection limit, the throttle, a shutdown or a memory shortage. " +
      "Excludes accepted connections that are then denied a session for lack of memory.",
  }),
  connectionDropCount: define("counter", "connection_drop_count", "zk3.9", {
    description: "Connections that failed or were closed by the client.",
  }),
  connectionDropProbability: define("gauge", "connection_drop_probability", "zk3.9", {
    description: "Probability that the connection throttle rejects a new connection.",
    isDouble: true,
  }),
  connectionTokenDeficit: define("summary", "connection_token_deficit", "zk3.9", {
    description: "Tokens missing from the connection throttle's bucket.",
  }),
  sessionlessConnectionsExpired: define("counter", "sessionless_connections_expired", "zk3.9", {
    description: "Connections closed because they did not open a session in time.",
  }),
  staleSessionsExpired: define("counter", "stale_sessions_expired", "zk3.9", {
    description: "Sessions that timed out.",
  }),
  leaseDisconnects: define("counter", "lease_disconnects", "zabra", {
    description:
      "Connections of sessions with ephemeral znodes that ended because a " +
      "[lease](../reliability.md#locks) was not renewed in time.",
  }),
  auditEntriesLost: define("counter", "audit_entries_lost", "zabra", {
    description:
      "Entries that could not be written to the [audit file](../logging.md#slow-or-failing-disks).",
  }),
  electionConnections: define("keyed counter", "election_connections", "zabra", {
    description:
      "Client connections at the end of a role, unless `zabra.keepConnections` is off. The key is `kept`, or the " +
      "[reason](../design/failover.md#disconnects) for disconnecting the client.",
  }),
  authFailedCount: define("gauge", "auth_failed_count", "zk3.9", {
    description: "Failed TLS handshakes on the client port. Wrong passwords are not counted.",
  }),
  ensembleAuthSuccess: define("counter", "ensemble_auth_success", "zk3.9", {
    description: "Clients that sent the correct name in the `ensemble` authentication scheme.",
  }),
  ensembleAuthFail: define("counter", "ensemble_auth_fail", "zk3.9", {
    description: "Clients that sent a wrong ensemble name.",
  }),
  ensembleAuthSkip: define("counter", "ensemble_auth_skip", "zk3.9", {
    description: "Attempts in the `ensemble` scheme for which the check was skipped.",
  }),
  nonMtlsLocalConnCount: define("gauge", "non_mtls_local_conn_count", "zk3.9", {
    description: "Plaintext connections accepted from a loopback address.",
  }),
  nonMtlsRemoteConnCount: define("gauge", "non_mtls_remote_conn_count", "zk3.9", {
    description: "Plaintext connections accepted from other addresses.",
  }),
  outstandingTlsHandshake: define("gauge", "outstanding_tls_handshake", "zk3.9", {
    description: "TLS handshakes in progress.",
  }),
  tlsHandshakeExceeded: define("counter", "tls_handshake_exceeded", "zk3.9", {
    description: "Connections closed because too many TLS handshakes were in progress.",
  }),
  unsuccessfulHandshake: define("counter", "unsuccessful_handshake", "zk3.9", {
    description: "Failed TLS handshakes on the client port.",
    collisionRank: 1,
  }),
  cnxnClosedWithoutZkServerRunning: define("counter", "cnxn_closed_without_zk_server_running", "zk3.9", {
    description: "Connections closed because the server was not serving.",
  }),
  insecureAdminCount: define("counter", "insecure_admin_count", "zk3.9", {
    description: "Plaintext connections to the AdminServer. Counted only with `admin.portUnification`.",
    collisionRank: 2,
  }),
  nettyQueuedBufferCapacity: define("summary", "netty_queued_buffer_capacity", "zk3.9", {
    description: "Bytes buffered while waiting for the rest of a request.",
    collisionRank: 1,
  }),
};

/** Each row of `requestTypes` selects one of these counters with its `counterName`. */
export const requestTypeMetrics = {
  opCountTotal: define("counter", "op_count_total", "zk3.10", {
    description:
      "Executed requests of all types. These counters omit failed writes, unless they are a `multi`.",
    collisionRank: 1,
  }),
  requestErrors: define("keyed counter", "request_errors", "zabra", {
    description:
      "Error replies to this server's clients. The key is the error code, such as `NOAUTH`. A failed `multi` " +
      "counts once, and a `multiRead` once for each failed read. `NONODE` includes `exists` on a missing znode.",
  }),
  opCountAddWatch: define("counter", "op_count_add_watch", "zk3.10", {
    description: "`addWatch` requests.",
    collisionRank: 1,
  }),
  opCountCheck: define("counter", "op_count_check", "zk3.10", {
    description: "Always zero, because a `check` is valid only inside a `multi`, which counts once.",
  }),
  opCountCheckWatches: define("counter", "op_count_check_watches", "zk3.10", {
    description: "`checkWatches` requests.",
  }),
  opCountCloseSession: define("counter", "op_count_close_session", "zk3.10", {
    description: "`closeSession` requests.",
  }),
  opCountCreate: define("counter", "op_count_create", "zk3.10", {
    description: "`create` requests of all kinds.",
  }),
  opCountCreateSession: define("counter", "op_count_create_session", "zk3.10", {
    description: "`createSession` requests.",
  }),
  opCountDelete: define("counter", "op_count_delete", "zk3.10", { description: "`delete` requests." }),
  opCountExists: define("counter", "op_count_exists", "zk3.10", { description: "`exists` requests." }),
  opCountGetAcl: define("counter", "op_count_get_acl", "zk3.10", {
    description: "`getACL` requests.",
    collisionRank: 1,
  }),
  opCountGetAllChildrenNumber: define("counter", "op_count_get_all_children_number", "zk3.10", {
    description: "`getAllChildrenNumber` requests.",
    collisionRank: 2,
  }),
  opCountGetChildren: define("counter", "op_count_get_children", "zk3.10", {
    description: "`getChildren` requests.",
  }),
  opCountGetData: define("counter", "op_count_get_data", "zk3.10", {
    description: "`getData` requests.",
    collisionRank: 1,
  }),
  opCountGetEphemerals: define("counter", "op_count_get_ephemerals", "zk3.10", {
    description: "`getEphemerals` requests.",
  }),
  opCountMulti: define("counter", "op_count_multi", "zk3.10", { description: "`multi` requests." }),
  opCountMultiRead: define("counter", "op_count_multi_read", "zk3.10", {
    description: "`multiRead` requests.",
  }),
  opCountPing: define("counter", "op_count_ping", "zk3.10", { description: "Pings." }),
  opCountReconfig: define("counter", "op_count_reconfig", "zk3.10", {
    description: "`reconfig` requests.",
    collisionRank: 1,
  }),
  opCountRemoveWatches: define("counter", "op_count_remove_watches", "zk3.10", {
    description: "`removeWatches` requests.",
  }),
  opCountSetAcl: define("counter", "op_count_set_acl", "zk3.10", {
    description: "`setACL` requests.",
    collisionRank: 1,
  }),
  opCountSetData: define("counter", "op_count_set_data", "zk3.10", { description: "`setData` requests." }),
  opCountSetWatches: define("counter", "op_count_set_watches", "zk3.10", {
    description: "`setWatches` requests.",
  }),
  opCountSync: define("counter", "op_count_sync", "zk3.10", { description: "`sync` requests." }),
  opCountWhoAmI: define("counter", "op_count_who_am_i", "zk3.10", { description: "`whoAmI` requests." }),
};

export const throttleMetrics = {
  requestThrottleWaitCount: define("counter", "request_throttle_wait_count", "zk3.9", {
    description: "Times that the request throttle had to wait.",
  }),
  requestThrottleQueueTimeMs: define("percentile summary", "request_throttle_queue_time_ms", "zk3.9", {
    description: "Time that a request spent in the throttle's queue, in ms.",
  }),
  throttledOps: define("counter", "throttled_ops", "zk3.9", {
    description: "Requests rejected with the error `THROTTLEDOP` (-127).",
    collisionRank: 1,
  }),
  largeRequestsRejected: define("counter", "large_requests_rejected", "zk3.9", {
    description: "Requests rejected by the limit on large requests.",
  }),
  staleRequests: define("counter", "stale_requests", "zk3.9", {
    description: "Stale requests that the throttle passed on instead of dropping them.",
    collisionRank: 1,
  }),
  staleRequestsDropped: define("counter", "stale_requests_dropped", "zk3.9", {
    description: "Stale requests that were dropped.",
  }),
  staleReplies: define("counter", "stale_replies", "zk3.9", {
    description:
      "Replies that were discarded because the connection had closed, except for errors and `closeSession`. " +
      "Requires `request_stale_connection_check`.",
    collisionRank: 1,
  }),
};

export const treeMetrics = {
  znodeCount: define("gauge", "znode_count", "zk3.9", { description: "Znodes in the tree." }),
  ephemeralsCount: define("gauge", "ephemerals_count", "zk3.9", {
    description: "Ephemeral znodes in the tree.",
  }),
  approximateDataSize: define("gauge", "approximate_data_size", "zk3.9", {
    description: "Total length of all paths, in characters, plus the size of all data, in bytes.",
  }),
  ttlNodeCreatedCount: define("counter", "ttl_node_created_count", "zk3.10", {
    description: "TTL znodes created.",
  }),
  ttlNodeDeletedCount: define("counter", "ttl_node_deleted_count", "zk3.10", {
    description: "TTL znodes deleted.",
    collisionRank: 1,
  }),
  watchCount: define("gauge", "watch_count", "zk3.9", { description: "Watches on this server." }),
  nodeCreatedWatchCount: define("summary", "node_created_watch_count", "zk3.9", {
    description: "Watches triggered by a `NodeCreated` event.",
  }),
  nodeDeletedWatchCount: define("summary", "node_deleted_watch_count", "zk3.9", {
    description: "Watches triggered by a `NodeDeleted` event.",
  }),
  nodeChangedWatchCount: define("summary", "node_changed_watch_count", "zk3.9", {
    description: "Watches triggered by a `NodeDataChanged` event.",
  }),
  nodeChildrenWatchCount: define("summary", "node_children_watch_count", "zk3.9", {
    description: "Watches triggered by a `NodeChildrenChanged` event.",
  }),
  deadWatchersQueued: define("counter", "dead_watchers_queued", "zk3.9", {
    description: "Removals of a closed connection's data or child watches that could not finish at once.",
  }),
  deadWatchersCleared: define("counter", "dead_watchers_cleared", "zk3.9", {
    description: "Queued removals of watches that have finished.",
  }),
  deadWatchersCleanerLatency: define("percentile summary", "dead_watchers_cleaner_latency", "zk3.9", {
    description: "Time to empty the queue of watch removals, in ms.",
  }),
  addDeadWatcherStallTime: define("counter", "add_dead_watcher_stall_time", "zk3.9", {
    description: "Time spent waiting to queue watches for removal, in ms.",
    isAlwaysZero: true,
  }),
  digestMismatchesCount: define("counter", "digest_mismatches_count", "zk3.9", {
    description: "Times that the tree did not match the expected digest.",
    collisionRank: 1,
  }),
  quotaCountLimitPerNamespace: define("keyed gauge", "quota_count_limit_per_namespace", "zk3.9", {
    description: "Quota on the number of znodes. The key is the top-level znode.",
  }),
  quotaCountUsagePerNamespace: define("keyed gauge", "quota_count_usage_per_namespace", "zk3.9", {
    description: "Znodes that count toward a quota. The key is the top-level znode.",
  }),
  quotaBytesLimitPerNamespace: define("keyed gauge", "quota_bytes_limit_per_namespace", "zk3.9", {
    description: "Quota on the data size, in bytes. The key is the top-level znode.",
  }),
  quotaBytesUsagePerNamespace: define("keyed gauge", "quota_bytes_usage_per_namespace", "zk3.9", {
    description: "Bytes that count toward a quota. The key is the top-level znode.",
  }),
  quotaExceededErrorPerNamespace: define("keyed counter", "quota_exceeded_error_per_namespace", "zk3.9", {
    description: "Writes rejected by a hard quota. The key is the top-level znode.",
  }),
  responsePacketCacheHits: define("counter", "response_packet_cache_hits", "zk3.9", {
    description: "Hits in ZooKeeper's `getData` reply cache.",
    isAlwaysZero: true,
  }),
  responsePacketCacheMisses: define("counter", "response_packet_cache_misses", "zk3.9", {
    description: "Misses in ZooKeeper's `getData` reply cache.",
    isAlwaysZero: true,
  }),
  responsePacketGetChildrenCacheHits: define("counter", "response_packet_get_children_cache_hits", "zk3.9", {
    description: "Hits in ZooKeeper's `getChildren` reply cache.",
    isAlwaysZero: true,
  }),
  responsePacketGetChildrenCacheMisses: define(
    "counter",
    "response_packet_get_children_cache_misses",
    "zk3.9",
    { description: "Misses in ZooKeeper's `getChildren` reply cache.", isAlwaysZero: true },
  ),
};

export const storageMetrics = {
  fsynctime: define("summary", "fsynctime", "zk3.9", {
    description: "Duration of an fsync of the transaction log, in ms.",
  }),
  snapshottime: define("summary", "snapshottime", "zk3.9", {
    description: "Time to write a snapshot, in ms.",
  }),
  snapshotErrorCount: define("counter", "snapshot_error_count", "zk3.9", {
    description: "Failed `snapshot` commands on the AdminServer.",
    collisionRank: 1,
  }),
  snapshotRateLimitedCount: define("counter", "snapshot_rate_limited_count", "zk3.9", {
    description: "`snapshot` commands rejected by the rate limit.",
  }),
  restoreTime: define("summary", "restore_time", "zk3.9", { description: "Duration of a restore, in ms." }),
  restoreErrorCount: define("counter", "restore_error_count", "zk3.9", {
    description: "Failed `restore` commands on the AdminServer.",
  }),
  restoreRateLimitedCount: define("counter", "restore_rate_limited_count", "zk3.9", {
    description: "`restore` commands rejected by the rate limit.",
  }),
  dbinittime: define("summary", "dbinittime", "zk3.9", {
    description: "Time to load the snapshot and the transaction logs, in ms.",
  }),
  startupSnapLoadTime: define("summary", "startup_snap_load_time", "zk3.9", {
    description: "Time to load the snapshot, in ms.",
  }),
  startupTxnsLoaded: define("summary", "startup_txns_loaded", "zk3.9", {
    description: "Transactions replayed from the logs at startup.",
    collisionRank: 1,
  }),
  startupTxnsLoadTime: define("summary", "startup_txns_load_time", "zk3.9", {
    description: "Time to replay those transactions, in ms.",
  }),
  openFileDescriptorCount: define("gauge", "open_file_descriptor_count", "zk3.9", {
    description: "Open file descriptors.",
  }),
  maxFileDescriptorCount: define("gauge", "max_file_descriptor_count", "zk3.9", {
    description: "Limit on open file descriptors.",
  }),
  jvmPauseTimeMs: define("percentile summary", "jvm_pause_time_ms", "zk3.9", {
    description: "Duration of event loop pauses, in ms. Requires `jvm.pause.monitor=true`.",
  }),
  unrecoverableErrorCount: define("counter", "unrecoverable_error_count", "zk3.9", {
    description: "Fatal errors. After a fatal error, the server exits or restarts.",
    isAlwaysZero: true,
  }),
};

export const ensembleMetrics = {
  quorumSize: define("gauge", "quorum_size", "zk3.9", {
    description: "Number of voters. Not reported by a standalone server.",
  }),
  lookingCount: define("counter", "looking_count", "zk3.9", {
    description: "Elections that this server has started.",
  }),
  electionTime: define("summary", "election_time", "zk3.9", {
    description: "Duration of an election, in ms.",
  }),
  unavailableTime: define("summary", "unavailable_time", "zk3.9", {
    description: "Time from leaving one quorum to serving in the next, in ms.",
  }),
  leaderUnavailableTime: define("summary", "leader_unavailable_time", "zk3.9", {
    description: "The same as `unavailable_time`, if this server becomes the leader.",
    collisionRank: 1,
  }),
  followerSyncTime: define("summary", "follower_sync_time", "zk3.9", {
    description: "Time for this follower to synchronize with the leader, in ms.",
  }),
  observerSyncTime: define("summary", "observer_sync_time", "zk3.9", {
    description: "Time for this observer to synchronize, in ms.",
  }),
  socketClosingTime: define("summary", "socket_closing_time", "zk3.9", {
    description: "Time to close a connection between servers, in ms.",
  }),
  learnerProposalReceivedCount: define("counter", "learner_proposal_received_count", "zk3.9", {
    description: "Proposals received from the leader. Followers only.",
  }),
  learnerCommitReceivedCount: define("counter", "learner_commit_received_count", "zk3.9", {
    description: "Commits received from the leader.",
  }),
  proposalLatency: define("percentile summary", "proposal_latency", "zk3.9", {
    description:
      "Time from the creation of a transaction to the arrival of its proposal on a follower, in ms.",
  }),
  proposalAckCreationLatency: define("percentile summary", "proposal_ack_creation_latency", "zk3.9", {
    description: "Time from the creation of a transaction to its acknowledgment, in ms.",
  }),
  commitPropagationLatency: define("percentile summary", "commit_propagation_latency", "zk3.9", {
    description: "Time from the creation of a transaction until a follower or observer commits it, in ms.",
  }),
  propagationLatency: define("percentile summary", "propagation_latency", "zk3.9", {
    description: "Time from the creation of a transaction until this server applies it, in ms.",
  }),
  learners: define("gauge", "learners", "zk3.9", {
    description: "Connected followers and observers. Leader only.",
  }),
  syncedFollowers: define("gauge", "synced_followers", "zk3.9", {
    description: "Followers that are in sync or are synchronizing, with or without a vote. Leader only.",
  }),
  syncedNonVotingFollowers: define("gauge", "synced_non_voting_followers", "zk3.9", {
    description: "Followers without a vote that are in sync or are synchronizing. Leader only.",
  }),
  syncedObservers: define("gauge", "synced_observers", "zk3.9", {
    description: "Observers that replicate from this server. Leader and followers only.",
  }),
  leaderUptime: define("gauge", "leader_uptime", "zk3.9", {
    description: "Time since this server became the leader, in ms. Leader only.",
    collisionRank: 1,
  }),
  pendingSyncs: define("gauge", "pending_syncs", "zk3.9", {
    description: "`sync` requests that are waiting for a commit. Leader only.",
  }),
  proposalCount: define("counter", "proposal_count", "zk3.9", {
    description: "Transactions that this server has proposed as the leader.",
  }),
  commitCount: define("counter", "commit_count", "zk3.9", {
    description: "Transactions that this server has committed as the leader.",
  }),
  quorumAckLatency: define("percentile summary", "quorum_ack_latency", "zk3.9", {
    description: "Time from a proposal until a quorum has acknowledged it, in ms.",
  }),
  ackLatency: define("keyed percentile summary", "ack_latency", "zk3.9", {
    description:
      "Sampled time from a proposal to an acknowledgment before its commit, in ms. The key is the server ID.",
  }),
  lastProposalSize: define("gauge", "last_proposal_size", "zk3.9", {
    description: "Size of the last proposal, in bytes. Leader only.",
  }),
  minProposalSize: define("gauge", "min_proposal_size", "zk3.9", {
    description: "Size of the smallest proposal, in bytes. Leader only.",
  }),
  maxProposalSize: define("gauge", "max_proposal_size", "zk3.9", {
    description: "Size of the largest proposal, in bytes. Leader only.",
  }),
  learnerHandlerQpSize: define("keyed summary", "learner_handler_qp_size", "zk3.9", {
    description: "Packets queued for a learner. The key is the server ID.",
  }),
  learnerHandlerQpTimeMs: define("keyed percentile summary", "learner_handler_qp_time_ms", "zk3.9", {
    description:
      "Time that the oldest packet of a flush waited for a learner, in ms. The key is the server ID.",
  }),
  diffCount: define("counter", "diff_count", "zk3.9", {
    description: "Synchronizations with `DIFF` or `TRUNC` that have started.",
  }),
  snapCount: define("counter", "snap_count", "zk3.9", {
    description: "Snapshot transfers to learners that have ended, including failed transfers.",
  }),
  inflightDiffCount: define("summary", "inflight_diff_count", "zk3.9", {
    description: "Concurrent `DIFF` synchronizations.",
  }),
  inflightSnapCount: define("summary", "inflight_snap_count", "zk3.9", {
    description: "Concurrent snapshot synchronizations.",
  }),
  revalidateCount: define("counter", "revalidate_count", "zk3.9", {
    description: "Session revalidation requests from learners.",
  }),
  quitLeadingDueToDisloyalVoter: define("counter", "quit_leading_due_to_disloyal_voter", "zk3.9", {
    description:
      "Times that a newly elected leader gave up because a voter chose another " +
      "(`leader.maxTimeToWaitForEpoch`).",
    collisionRank: 1,
  }),
  omProposalProcessTimeMs: define("percentile summary", "om_proposal_process_time_ms", "zk3.9", {
    description: "Time for an observer master to forward a proposal, in ms.",
  }),
  omCommitProcessTimeMs: define("percentile summary", "om_commit_process_time_ms", "zk3.9", {
    description: "Time for an observer master to forward a commit, in ms.",
  }),
};

export const pipelineMetrics = {
  prepProcessorRequestQueued: define("counter", "prep_processor_request_queued", "zk3.9", {
    description: "Requests that entered the prep step, which validates writes. Includes reads.",
  }),
  prepProcessorQueueSize: define("summary", "prep_processor_queue_size", "zk3.9", {
    description: "Requests waiting for the prep step.",
  }),
  prepProcessorQueueTimeMs: define("percentile summary", "prep_processor_queue_time_ms", "zk3.9", {
    description: "Time spent waiting for the prep step, in ms.",
  }),
  prepProcessTime: define("summary", "prep_process_time", "zk3.9", {
    description: "Duration of the prep step, in ms.",
  }),
  closeSessionPrepTime: define("percentile summary", "close_session_prep_time", "zk3.9", {
    description: "Duration of the prep step for `closeSession`, in ms.",
  }),
  outstandingChangesQueued: define("counter", "outstanding_changes_queued", "zk3.9", {
    description: "Znode changes that were prepared.",
  }),
  outstandingChangesRemoved: define("counter", "outstanding_changes_removed", "zk3.9", {
    description: "Prepared changes that were released after their transaction was applied.",
  }),
  proposalProcessTime: define("summary", "proposal_process_time", "zk3.9", {
    description: "Time to hand a request to the step after prep, in ms.",
  }),
  syncProcessorRequestQueued: define("counter", "sync_processor_request_queued", "zk3.9", {
    description:
      "Requests that entered the sync step, which writes the transaction log. Includes reads on a " +
      "standalone server.",
  }),
  syncProcessorQueueSize: define("summary", "sync_processor_queue_size", "zk3.9", {
    description: "Requests waiting for the sync step.",
  }),
  syncProcessorQueueTimeMs: define("percentile summary", "sync_processor_queue_time_ms", "zk3.9", {
    description: "Time spent waiting for the sync step, in ms.",
  }),
  syncProcessorQueueAndFlushTimeMs: define(
    "percentile summary",
    "sync_processor_queue_and_flush_time_ms",
    "zk3.9",
    { description: "Time from entering the sync step to the end of the flush, in ms." },
  ),
  syncProcessorQueueFlushTimeMs: define("percentile summary", "sync_processor_queue_flush_time_ms", "zk3.9", {
    description: "Duration of a flush of the transaction log, in ms.",
  }),
  syncProcessorBatchSize: define("summary", "sync_processor_batch_size", "zk3.9", {
    description: "Transactions per flush.",
  }),
  syncProcessTime: define("summary", "sync_process_time", "zk3.9", {
    description: "Time to append a transaction to the log, in ms.",
  }),
  learnerRequestProcessorQueueSize: define("summary", "learner_request_processor_queue_size", "zk3.9", {
    description: "Requests waiting to be forwarded to the leader.",
  }),
  skipLearnerRequestToNextProcessorCount: define(
    "counter",
    "skip_learner_request_to_next_processor_count",
    "zk3.9",
    { description: "Learner requests that skipped a ZooKeeper processor.", isAlwaysZero: true },
  ),
  requestsNotForwardedToCommitProcessor: define(
    "counter",
    "requests_not_forwarded_to_commit_processor",
    "zk3.9",
    { description: "Requests that bypassed ZooKeeper's commit processor.", isAlwaysZero: true },
  ),
  requestCommitQueued: define("counter", "request_commit_queued", "zk3.9", {
    description: "Commits that entered the commit step.",
  }),
  readCommitProcReqQueued: define("summary", "read_commit_proc_req_queued", "zk3.9", {
    description: "Reads waiting in the commit step.",
  }),
  writeCommitProcReqQueued: define("summary", "write_commit_proc_req_queued", "zk3.9", {
    description: "Writes waiting in the commit step.",
    collisionRank: 1,
  }),
  commitCommitProcReqQueued: define("summary", "commit_commit_proc_req_queued", "zk3.9", {
    description: "Commits waiting in the commit step.",
  }),
  readCommitProcIssued: define("summary", "read_commit_proc_issued", "zk3.9", {
    description: "One sample for each read on an ensemble member. Every sample is 1.",
    collisionRank: 1,
  }),
  writeCommitProcIssued: define("summary", "write_commit_proc_issued", "zk3.9", {
    description: "Writes issued per batch.",
  }),
  requestsInSessionQueue: define("summary", "requests_in_session_queue", "zk3.9", {
    description: "Requests of one session that are waiting for its pending write.",
  }),
  pendingSessionQueueSize: define("summary", "pending_session_queue_size", "zk3.9", {
    description: "Sessions that have a pending write.",
  }),
  readsAfterWriteInSessionQueue: define("summary", "reads_after_write_in_session_queue", "zk3.9", {
    description: "Reads of one session that were released by a commit.",
  }),
  readsIssuedFromSessionQueue: define("summary", "reads_issued_from_session_queue", "zk3.9", {
    description: "Reads released from session queues per batch.",
  }),
  sessionQueuesDrained: define("summary", "session_queues_drained", "zk3.9", {
    description: "Session queues drained per batch.",
  }),
  concurrentRequestProcessingInCommitProcessor: define(
    "summary",
    "concurrent_request_processing_in_commit_processor",
    "zk3.9",
    { description: "Requests in progress on other threads at a commit.", isAlwaysZero: true },
  ),
  timeWaitingEmptyPoolInCommitProcessorReadMs: define(
    "summary",
    "time_waiting_empty_pool_in_commit_processor_read_ms",
    "zk3.9",
    { description: "Time that a commit waited for reads, in ms." },
  ),
  writeBatchTimeInCommitProcessor: define("summary", "write_batch_time_in_commit_processor", "zk3.9", {
    description: "Time to apply a batch of commits, in ms.",
  }),
  commitProcessTime: define("summary", "commit_process_time", "zk3.9", {
    description: "Duration of one iteration of the commit step, in ms.",
  }),
  readCommitprocTimeMs: define("percentile summary", "read_commitproc_time_ms", "zk3.9", {
    description: "Time that a read spent in the commit step, in ms.",
  }),
  writeCommitprocTimeMs: define("percentile summary", "write_commitproc_time_ms", "zk3.9", {
    description: "Time that a write spent in the commit step, in ms.",
  }),
  localWriteCommittedTimeMs: define("percentile summary", "local_write_committed_time_ms", "zk3.9", {
    description: "Time that the commit of a write from this server waited, in ms.",
  }),
  serverWriteCommittedTimeMs: define("percentile summary", "server_write_committed_time_ms", "zk3.9", {
    description: "Time that the commit of a write from another server waited, in ms.",
  }),
  readFinalProcTimeMs: define("percentile summary", "read_final_proc_time_ms", "zk3.9", {
    description: "Time to execute a read, in ms.",
  }),
  writeFinalProcTimeMs: define("percentile summary", "write_final_proc_time_ms", "zk3.9", {
    description: "Time to apply a write, in ms.",
  }),
};

/** The metrics that both `mntr` and the Prometheus exporter report. Merging them would slow down startup. */
export const metricTables: readonly Readonly<Record<string, MetricDefinition>>[] = [
  clientMetrics,
  requestTypeMetrics,
  throttleMetrics,
  treeMetrics,
  storageMetrics,
  ensembleMetrics,
  pipelineMetrics,
];

export type MetricTable = typeof clientMetrics &
  typeof requestTypeMetrics &
  typeof throttleMetrics &
  typeof treeMetrics &
  typeof storageMetrics &
  typeof ensembleMetrics &
  typeof pipelineMetrics;

/** The first lines of `mntr`, which the exporter does not report. */
export const mntrOnlyMetrics = {
  version: define("text", "version", "zk3.9", {
    description: "The ZooKeeper version that the server reports.",
  }),
  serverState: define("text", "server_state", "zk3.9", {
    description: "`standalone`, `leader`, `follower`, `observer` or `read-only`.",
  }),
  peerState: define("text", "peer_state", "zk3.9", {
    description: "The member's role, followed by ` - broadcast`. Ensemble members only.",
  }),
  observerMasterId: define("gauge", "observer_master_id", "zk3.9", {
    description: "The ID of the server from which this observer replicates. Observers only.",
  }),
};
