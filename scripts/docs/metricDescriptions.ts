/** Descriptions for docs/reference/metrics.md. The names and most types come from the server's code. */

export interface MetricSection {
  readonly title: string;
  readonly introduction?: string;
  /** Descriptions by metric name, in display order. */
  readonly metrics: Readonly<Record<string, string>>;
}

/** Metrics that both the exporter and `mntr` report. */
export const sharedSections: readonly MetricSection[] = [
  {
    title: "Clients and requests",
    metrics: {
      uptime: "Server uptime, in ms.",
      num_alive_connections: "Open client connections.",
      global_sessions: "Global sessions in the whole ensemble.",
      local_sessions: "Local sessions on this server (`localSessionsEnabled`).",
      packets_received: "Packets received from clients.",
      packets_sent: "Replies and watch events sent to clients.",
      outstanding_requests: "Requests that are waiting for a reply.",
      avg_latency: "Average time from the arrival of a request to its reply, in ms.",
      min_latency: "Minimum request latency, in ms.",
      max_latency: "Maximum request latency, in ms.",
      readlatency: "Latency of reads, in ms.",
      updatelatency: "Latency of writes from this server's clients, in ms.",
      bytes_received_count: "Bytes received in requests.",
      response_bytes: "Bytes sent in replies.",
      watch_bytes: "Bytes sent in watch events.",
      last_client_response_size: "Size of the last reply, in bytes.",
      min_client_response_size: "Size of the smallest reply, in bytes.",
      max_client_response_size: "Size of the largest reply, in bytes.",
      read_per_namespace: "Size of reads, in bytes. The key is the top-level znode.",
      write_per_namespace: "Size of writes, in bytes. The key is the top-level znode.",
      connection_request_count: "Session handshakes that passed the connection throttle.",
      connection_revalidate_count: "Attempts to reconnect to an existing session.",
      connection_rejected:
        "Connections rejected by a connection limit, the throttle, a shutdown or a memory shortage. Excludes accepted connections that are then denied a session for lack of memory.",
      connection_drop_count: "Connections that failed or were closed by the client.",
      connection_drop_probability: "Probability that the connection throttle rejects a new connection.",
      connection_token_deficit: "Tokens missing from the connection throttle's bucket.",
      sessionless_connections_expired: "Connections closed because they did not open a session in time.",
      stale_sessions_expired: "Sessions that timed out.",
      auth_failed_count: "Failed TLS handshakes on the client port. Wrong passwords are not counted.",
      ensemble_auth_success: "Clients that sent the correct name in the `ensemble` authentication scheme.",
      ensemble_auth_fail: "Clients that sent a wrong ensemble name.",
      ensemble_auth_skip: "Attempts in the `ensemble` scheme for which the check was skipped.",
      non_mtls_local_conn_count: "Plaintext connections accepted from a loopback address.",
      non_mtls_remote_conn_count: "Plaintext connections accepted from other addresses.",
      outstanding_tls_handshake: "TLS handshakes in progress.",
      tls_handshake_exceeded: "Connections closed because too many TLS handshakes were in progress.",
      unsuccessful_handshake: "Failed TLS handshakes on the client port.",
      cnxn_closed_without_zk_server_running: "Connections closed because the server was not serving.",
      insecure_admin_count: "Plaintext connections to the AdminServer.",
      netty_queued_buffer_capacity: "Bytes buffered while waiting for the rest of a request.",
    },
  },
  {
    title: "Requests by type",
    metrics: {
      op_count_total: "Executed requests of all types.",
      op_count_add_watch: "`addWatch` requests.",
      op_count_check: "`check` requests.",
      op_count_check_watches: "`checkWatches` requests.",
      op_count_close_session: "`closeSession` requests.",
      op_count_create: "`create` requests of all kinds.",
      op_count_create_session: "`createSession` requests.",
      op_count_delete: "`delete` requests.",
      op_count_exists: "`exists` requests.",
      op_count_get_acl: "`getACL` requests.",
      op_count_get_all_children_number: "`getAllChildrenNumber` requests.",
      op_count_get_children: "`getChildren` requests.",
      op_count_get_data: "`getData` requests.",
      op_count_get_ephemerals: "`getEphemerals` requests.",
      op_count_multi: "`multi` requests.",
      op_count_multi_read: "`multiRead` requests.",
      op_count_ping: "Pings.",
      op_count_reconfig: "`reconfig` requests.",
      op_count_remove_watches: "`removeWatches` requests.",
      op_count_set_acl: "`setACL` requests.",
      op_count_set_data: "`setData` requests.",
      op_count_set_watches: "`setWatches` requests.",
      op_count_sync: "`sync` requests.",
      op_count_who_am_i: "`whoAmI` requests.",
    },
  },
  {
    title: "Throttling",
    metrics: {
      request_throttle_wait_count: "Times that the request throttle had to wait.",
      request_throttle_queue_time_ms: "Time that a request spent in the throttle's queue, in ms.",
      throttled_ops: "Requests rejected with the error `THROTTLEDOP` (-127).",
      large_requests_rejected: "Requests rejected by the limit on large requests.",
      stale_requests: "Requests that became stale in the throttle's queue.",
      stale_requests_dropped: "Stale requests that were dropped.",
      stale_replies: "Replies to stale requests.",
    },
  },
  {
    title: "Znodes, watches and quotas",
    metrics: {
      znode_count: "Znodes in the tree.",
      ephemerals_count: "Ephemeral znodes in the tree.",
      approximate_data_size: "Total size of all paths and data, in bytes.",
      ttl_node_created_count: "TTL znodes created.",
      ttl_node_deleted_count: "TTL znodes deleted.",
      watch_count: "Watches on this server.",
      node_created_watch_count: "Watches triggered by a `NodeCreated` event.",
      node_deleted_watch_count: "Watches triggered by a `NodeDeleted` event.",
      node_changed_watch_count: "Watches triggered by a `NodeDataChanged` event.",
      node_children_watch_count: "Watches triggered by a `NodeChildrenChanged` event.",
      dead_watchers_queued: "Closed connections whose watches were queued for removal.",
      dead_watchers_cleared: "Closed connections whose watches were removed.",
      dead_watchers_cleaner_latency: "Time to remove the watches of closed connections, in ms.",
      add_dead_watcher_stall_time: "Time spent waiting to queue watches for removal, in ms.",
      digest_mismatches_count: "Times that the tree did not match the expected digest.",
      quota_count_limit_per_namespace: "Quota on the number of znodes. The key is the top-level znode.",
      quota_count_usage_per_namespace: "Znodes that count toward a quota. The key is the top-level znode.",
      quota_bytes_limit_per_namespace: "Quota on the data size, in bytes. The key is the top-level znode.",
      quota_bytes_usage_per_namespace: "Bytes that count toward a quota. The key is the top-level znode.",
      quota_exceeded_error_per_namespace: "Writes rejected by a hard quota. The key is the top-level znode.",
      response_packet_cache_hits: "Hits in ZooKeeper's `getData` reply cache.",
      response_packet_cache_misses: "Misses in ZooKeeper's `getData` reply cache.",
      response_packet_get_children_cache_hits: "Hits in ZooKeeper's `getChildren` reply cache.",
      response_packet_get_children_cache_misses: "Misses in ZooKeeper's `getChildren` reply cache.",
    },
  },
  {
    title: "Storage and runtime",
    metrics: {
      fsynctime: "Duration of an fsync of the transaction log, in ms.",
      snapshottime: "Time to write a snapshot, in ms.",
      snapshot_error_count: "Failed `snapshot` commands on the AdminServer.",
      snapshot_rate_limited_count: "`snapshot` commands rejected by the rate limit.",
      restore_time: "Duration of a restore, in ms.",
      restore_error_count: "Failed `restore` commands on the AdminServer.",
      restore_rate_limited_count: "`restore` commands rejected by the rate limit.",
      dbinittime: "Time to load the snapshot and the transaction logs, in ms.",
      startup_snap_load_time: "Time to load the snapshot, in ms.",
      startup_txns_loaded: "Transactions replayed from the logs at startup.",
      startup_txns_load_time: "Time to replay those transactions, in ms.",
      open_file_descriptor_count: "Open file descriptors.",
      max_file_descriptor_count: "Limit on open file descriptors.",
      jvm_pause_time_ms: "Duration of event loop pauses, in ms. Requires `jvm.pause.monitor=true`.",
      unrecoverable_error_count: "Fatal errors. Zabra exits after a fatal error.",
    },
  },
  {
    title: "Ensemble",
    metrics: {
      quorum_size: "Number of voters. Not reported by a standalone server.",
      looking_count: "Elections that this server has started.",
      election_time: "Duration of an election, in ms.",
      unavailable_time: "Time from leaving one quorum to serving in the next, in ms.",
      leader_unavailable_time: "The same as `unavailable_time`, if this server becomes the leader.",
      follower_sync_time: "Time for this follower to synchronize with the leader, in ms.",
      observer_sync_time: "Time for this observer to synchronize, in ms.",
      socket_closing_time: "Time to close a connection between servers, in ms.",
      learner_proposal_received_count: "Proposals received from the leader.",
      learner_commit_received_count: "Commits received from the leader.",
      proposal_latency: "Time from the creation of a transaction to the arrival of its proposal, in ms.",
      proposal_ack_creation_latency: "Time from the creation of a transaction to its acknowledgment, in ms.",
      commit_propagation_latency:
        "Time from the creation of a transaction until a follower or observer commits it, in ms.",
      propagation_latency: "Time from the creation of a transaction until this server applies it, in ms.",
      learners: "Connected followers and observers. Leader only.",
      synced_followers: "Followers that are in sync. Leader only.",
      synced_non_voting_followers: "Followers that are in sync but have no vote. Leader only.",
      synced_observers: "Observers that replicate from this server. Leader and followers only.",
      leader_uptime: "Time since this server became the leader, in ms. Leader only.",
      pending_syncs: "`sync` requests that are waiting for a commit. Leader only.",
      proposal_count: "Transactions that this server has proposed.",
      commit_count: "Transactions that this server has committed.",
      quorum_ack_latency: "Time from a proposal until a quorum has acknowledged it, in ms.",
      ack_latency: "Sampled time from a proposal to its acknowledgment, in ms. The key is the server ID.",
      last_proposal_size: "Size of the last proposal, in bytes. Leader only.",
      min_proposal_size: "Size of the smallest proposal, in bytes. Leader only.",
      max_proposal_size: "Size of the largest proposal, in bytes. Leader only.",
      learner_handler_qp_size: "Packets queued for a learner. The key is the server ID.",
      learner_handler_qp_time_ms: "Time that a packet waited for a learner, in ms. The key is the server ID.",
      diff_count: "Learners synchronized with `DIFF` or `TRUNC`.",
      snap_count: "Learners synchronized with a snapshot.",
      inflight_diff_count: "Concurrent `DIFF` synchronizations.",
      inflight_snap_count: "Concurrent snapshot synchronizations.",
      revalidate_count: "Session revalidation requests from learners.",
      quit_leading_due_to_disloyal_voter:
        "Times that a newly elected leader gave up because a voter chose another (`leader.maxTimeToWaitForEpoch`).",
      om_proposal_process_time_ms: "Time for an observer master to forward a proposal, in ms.",
      om_commit_process_time_ms: "Time for an observer master to forward a commit, in ms.",
    },
  },
  {
    title: "Request pipeline",
    introduction:
      "These metrics are named after ZooKeeper's request processors. Zabra reports the equivalent step of its own\n" +
      "pipeline. A standalone server has no commit step, so its commit and session queue metrics stay at zero.",
    metrics: {
      prep_processor_request_queued:
        "Requests that entered the prep step, which validates writes. Includes reads.",
      prep_processor_queue_size: "Requests waiting for the prep step.",
      prep_processor_queue_time_ms: "Time spent waiting for the prep step, in ms.",
      prep_process_time: "Duration of the prep step, in ms.",
      close_session_prep_time: "Duration of the prep step for `closeSession`, in ms.",
      outstanding_changes_queued: "Znode changes that were prepared.",
      outstanding_changes_removed: "Prepared changes that were released after their transaction was applied.",
      proposal_process_time: "Time to hand a request to the step after prep, in ms.",
      sync_processor_request_queued:
        "Requests that entered the sync step, which writes the transaction log. Includes reads on a standalone server.",
      sync_processor_queue_size: "Requests waiting for the sync step.",
      sync_processor_queue_time_ms: "Time spent waiting for the sync step, in ms.",
      sync_processor_queue_and_flush_time_ms:
        "Time from entering the sync step to the end of the flush, in ms.",
      sync_processor_queue_flush_time_ms: "Duration of a flush of the transaction log, in ms.",
      sync_processor_batch_size: "Transactions per flush.",
      sync_process_time: "Time to append a transaction to the log, in ms.",
      learner_request_processor_queue_size: "Requests waiting to be forwarded to the leader.",
      skip_learner_request_to_next_processor_count: "Learner requests that skipped a ZooKeeper processor.",
      requests_not_forwarded_to_commit_processor: "Requests that bypassed ZooKeeper's commit processor.",
      request_commit_queued: "Commits that entered the commit step.",
      read_commit_proc_req_queued: "Reads waiting in the commit step.",
      write_commit_proc_req_queued: "Writes waiting in the commit step.",
      commit_commit_proc_req_queued: "Commits waiting in the commit step.",
      read_commit_proc_issued: "Reads issued per batch.",
      write_commit_proc_issued: "Writes issued per batch.",
      requests_in_session_queue: "Requests of one session that are waiting for its pending write.",
      pending_session_queue_size: "Sessions that have a pending write.",
      reads_after_write_in_session_queue: "Reads of one session that were released by a commit.",
      reads_issued_from_session_queue: "Reads released from session queues per batch.",
      session_queues_drained: "Session queues drained per batch.",
      concurrent_request_processing_in_commit_processor: "Requests in progress on other threads at a commit.",
      time_waiting_empty_pool_in_commit_processor_read_ms: "Time that a commit waited for reads, in ms.",
      write_batch_time_in_commit_processor: "Time to apply a batch of commits, in ms.",
      commit_process_time: "Duration of one iteration of the commit step, in ms.",
      read_commitproc_time_ms: "Time that a read spent in the commit step, in ms.",
      write_commitproc_time_ms: "Time that a write spent in the commit step, in ms.",
      local_write_committed_time_ms: "Time that the commit of a write from this server waited, in ms.",
      server_write_committed_time_ms: "Time that the commit of a write from another server waited, in ms.",
      read_final_proc_time_ms: "Time to execute a read, in ms.",
      write_final_proc_time_ms: "Time to apply a write, in ms.",
    },
  },
];

/** Metrics that only the exporter reports. */
export const exporterSections: readonly MetricSection[] = [
  {
    title: "Health and latency",
    introduction:
      "These metrics are specific to Zabra, and are not in `mntr`. The histogram buckets range from 50 µs to 10 s.",
    metrics: {
      zabra_ready: "1 if a write would currently succeed, otherwise 0. This is stricter than `/readyz`.",
      zabra_role:
        "Always 1. The `role` label is `standalone`, `leader`, `follower`, `observer`, `read-only` or `looking`.",
      zabra_health_code:
        "1 if the [health code](../monitoring/README.md#health-checks) in the `code` label is active, otherwise 0.",
      zabra_repairs:
        "Times that this member has repaired its corrupt data. Not reported by a standalone server.",
      zabra_certificate_expiration_timestamp_seconds:
        "Expiration time of a certificate, as a Unix timestamp. The `shown_to` label is `clients` or `other servers`. Only with TLS.",
      zabra_read_seconds: "Time from the arrival of a read to its reply.",
      zabra_write_seconds: "Time from the arrival of a write to its reply.",
      zabra_quorum_ack_seconds: "Time from a proposal until a quorum has acknowledged it.",
      zabra_fsync_seconds: "Duration of an fsync of the transaction log.",
    },
  },
  {
    title: "Process",
    introduction:
      "These metrics have the names that the Prometheus Java client uses, but describe the Node.js process. They are\n" +
      "not in `mntr`. To omit them, set `metricsProvider.exportJvmInfo=false`.",
    metrics: {
      process_cpu_seconds_total: "User and system CPU time.",
      process_start_time_seconds: "Start time of the process, as a Unix timestamp.",
      process_resident_memory_bytes: "Resident memory. Linux only.",
      process_virtual_memory_bytes: "Virtual memory. Linux only.",
      process_open_fds: "Open file descriptors. Linux only.",
      process_max_fds: "Limit on open file descriptors. Linux only.",
      jvm_threads_current: "Threads in the process. Linux only.",
      jvm_info: "Always 1. The `runtime`, `vendor` and `version` labels describe Node.js.",
      jvm_memory_bytes_used:
        "Used memory. The `area` label is `heap` for the V8 heap, or `nonheap` for external memory, which holds most znode data.",
      jvm_memory_bytes_committed: "Allocated memory, by `area`.",
      jvm_memory_bytes_max: "Memory limit, by `area`. The value for `nonheap` is -1.",
      jvm_memory_pool_bytes_used: "Used memory in the V8 heap space that the `pool` label names.",
      jvm_memory_pool_bytes_committed: "Allocated memory in the V8 heap space that the `pool` label names.",
      jvm_buffer_pool_used_bytes: "Memory in array buffers. The `pool` label is `direct`.",
      jvm_buffer_pool_capacity_bytes: "The same value as `jvm_buffer_pool_used_bytes`.",
      jvm_gc_collection_seconds:
        "Garbage collection time, without quantiles. The `gc` label is `minor`, `major`, `incremental` or `weakcb`.",
    },
  },
];

export const mntrOnlySection: MetricSection = {
  title: "Keys only in mntr",
  metrics: {
    zk_version: "The ZooKeeper version that the server reports.",
    zk_server_state: "`standalone`, `leader`, `follower`, `observer` or `read-only`.",
    zk_peer_state: "The member's role and Zab phase, such as `leading - broadcast`. Ensemble members only.",
    zk_observer_master_id: "The ID of the server from which this observer replicates. Observers only.",
  },
};

export const observerSection: MetricSection = {
  title: "Observer metrics",
  introduction:
    "[`zabra observe`](../observing.md) serves `/metrics` on its AdminServer port. It reports the following metrics in\n" +
    "addition to the server metrics. It omits the `*_per_namespace` samples unless anonymous clients can list `/`.",
  metrics: {
    zabra_observer_state: "1 for the current state, otherwise 0. The `state` label names the state.",
    zabra_compared_total:
      "Transactions that matched the leader's digest, plus znodes that matched a voter's copy.",
    zabra_observer_acls_compared_total: "Znodes that matched the ensemble, including their ACLs.",
    zabra_observer_acls_skipped_total: "Znodes that the observer could not fully read.",
    zabra_observer_outlier:
      "1 for each voter that disagrees with the majority. The `server` label is its ID.",
  },
};

/** The fields and meaning of each `event` line of `zabra observe`. */
export const observerEvents: Readonly<Record<string, readonly [fields: string, meaning: string]>> = {
  leader: ["`leader`", "The observer follows this leader. `null` means that it has lost the leader."],
  members: ["`voters`", "The IDs of the voters have changed."],
  proof: ["`proof`", "The leader sends no digests, so the observer verifies its tree by `reads` instead."],
  unproven: ["`zxid`", "No digest has matched for a minute, and the leader has not been idle."],
  waiting: ["`until`", "The observer needs another snapshot, and waits because the limit is one per hour."],
  "voters-differ": [
    "`zxid`, `groups`, `servers`, `outliers`, `path`",
    "The voters have different trees. `groups` lists their IDs, grouped by identical tree, and `servers` has the first ID of each group.",
  ],
  different: [
    "`zxid`, `servers`, `outliers`, `path`",
    "The observer's tree differs from the trees of `servers`. The observer then exits with code 22.",
  ],
};
