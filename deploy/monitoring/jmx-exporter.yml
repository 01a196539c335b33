# Prometheus recording rules that derive the series of jmx_exporter's example rules for ZooKeeper from Zabra's metrics.
# They record nothing for servers that run ZooKeeper. Once a member of an ensemble runs Zabra, give it the target label
# "replicaId" with its server ID. See docs/monitoring/README.md#names-of-jmx_exporter.
groups:
  - name: zookeeper-jmx-exporter
    # The rules of a group run in order, so a rule can use the series that are recorded above it.
    rules:
      - record: zabra:serving:info
        expr: max without (role) (zabra_role{role="leader"})
        labels: { memberType: Leader }
      - record: zabra:serving:info
        expr: max without (role) (zabra_role{role="follower"})
        labels: { memberType: Follower }
      - record: zabra:serving:info
        expr: max without (role) (zabra_role{role="observer"})
        labels: { memberType: Observer }
      - record: zabra:serving:info
        expr: max without (role) (zabra_role{role="read-only"})
        labels: { memberType: ReadOnlyServer }
      - record: zabra:serving:info
        expr: max without (role) (zabra_role{role="standalone"})

      - record: zookeeper_NumAliveConnections
        expr: num_alive_connections * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_OutstandingRequests
        expr: outstanding_requests * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_MinRequestLatency
        expr: min_latency * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_AvgRequestLatency
        expr: avg_latency * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_MaxRequestLatency
        expr: max_latency * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_PacketsReceived
        expr: packets_received * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_PacketsSent
        expr: packets_sent * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_LastClientResponseSize
        expr: last_client_response_size * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_MinClientResponseSize
        expr: min_client_response_size * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_MaxClientResponseSize
        expr: max_client_response_size * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_LastProposalSize
        expr: last_proposal_size * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_MinProposalSize
        expr: min_proposal_size * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_MaxProposalSize
        expr: max_proposal_size * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_AuthFailedCount
        expr: auth_failed_count * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_NonMTLSLocalConnCount
        expr: non_mtls_local_conn_count * ignoring (memberType) group_left (memberType) zabra:serving:info
      - record: zookeeper_NonMTLSRemoteConnCount
        expr: non_mtls_remote_conn_count * ignoring (memberType) group_left (memberType) zabra:serving:info

      # Newer versions of jmx_exporter append _total to the counters of a member.
      - record: zookeeper_PacketsReceived_total
        expr: packets_received * ignoring (memberType) group_left (memberType) zabra:serving:info{memberType!=""}
      - record: zookeeper_PacketsSent_total
        expr: packets_sent * ignoring (memberType) group_left (memberType) zabra:serving:info{memberType!=""}

      # The names of the data tree differ between a member and a standalone server.
      - record: zookeeper_InMemoryDataTree_NodeCount
        expr: znode_count * ignoring (memberType) group_left (memberType) zabra:serving:info{memberType!=""}
      - record: zookeeper_NodeCount
        expr: znode_count and zabra:serving:info{memberType=""}
      - record: zookeeper_InMemoryDataTree_WatchCount
        expr: watch_count * ignoring (memberType) group_left (memberType) zabra:serving:info{memberType!=""}
      - record: zookeeper_WatchCount
        expr: watch_count and zabra:serving:info{memberType=""}

      # A member without a leader does not report the size, so repeat its last value.
      - record: zookeeper_QuorumSize
        expr: >-
          (max without (replicaId) (quorum_size) or zookeeper_QuorumSize) and ignoring (role, replicaId) zabra_role
      # Each member reports 1 under the ID of the leader that it follows, and otherwise 0 under its own ID.
      - record: zookeeper_Leader
        expr: >-
          max without (memberType) (zabra:serving:info{memberType="Leader"})
          or max without (memberType, replicaId) (zabra:serving:info{memberType=~"Follower|Observer"})
            * on (job, namespace, ensemble) group_left (replicaId)
            topk by (job, namespace, ensemble) (1, zabra:serving:info{memberType="Leader", replicaId!=""})
          or 0 * max without (role) (zabra_role{role!="standalone"})
