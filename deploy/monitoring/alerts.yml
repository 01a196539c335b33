# Prometheus alert rules. See docs/monitoring/README.md for the runbook.
# The rules expect the job "zookeeper" and, if you have several ensembles, an "ensemble" label. See prometheus.yml.
# Where ZooKeeper 3.10 renamed a metric, the rules select both names.
# Severity "page" needs immediate attention. Severity "ticket" can wait.
groups:
  - name: zookeeper
    rules:
      - alert: ZooKeeperDown
        expr: up{job="zookeeper"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is down or cannot be scraped"

      - alert: ZooKeeperNotReady
        expr: zabra_ready{job="zookeeper"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: >-
            {{ $labels.instance }} has a health problem that affects writes:
            {{- range query (printf "zabra_health_code{job=%q, instance=%q} == 1" $labels.job $labels.instance) }}
            {{ .Labels.code }}
            {{- end }}

      - alert: ZooKeeperNoLeader
        expr: |
          max by (job, ensemble) (zabra_role{job="zookeeper", role=~"looking|read-only"})
            unless on (job, ensemble) leader_uptime{job="zookeeper"}
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "the ensemble {{ $labels.ensemble }} has no leader, and no client can write"

      - alert: ZooKeeperFollowerMissing
        expr: |
          synced_followers{job="zookeeper"} - synced_non_voting_followers{job="zookeeper"}
            < quorum_size{job="zookeeper"} - 1
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value }} voting followers in sync; another failure may stop all writes"

      - alert: ZooKeeperElections
        expr: |
          increase(looking_count{job="zookeeper"}[15m]) > 3
            or increase(looking_count_total{job="zookeeper"}[15m]) > 3
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has started more than three elections in 15 minutes"

      - alert: ZooKeeperSlowDisk
        expr: histogram_quantile(0.99, rate(zabra_fsync_seconds_bucket{job="zookeeper"}[5m])) > 0.1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "99th percentile fsync time is {{ $value | humanizeDuration }} on {{ $labels.instance }}"

      - alert: ZooKeeperSlowWrites
        expr: histogram_quantile(0.99, rate(zabra_write_seconds_bucket{job="zookeeper"}[5m])) > 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "99th percentile write latency is {{ $value | humanizeDuration }} on {{ $labels.instance }}"

      # A member of an ensemble throttles at globalOutstandingLimit divided by the number of other voters.
      - alert: ZooKeeperRequestsWait
        expr: |
          outstanding_requests{job="zookeeper"} > 800
            or outstanding_requests{job="zookeeper"} > 800 / clamp_min(quorum_size{job="zookeeper"} - 1, 1)
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} requests are outstanding on {{ $labels.instance }}"

      - alert: ZooKeeperRefusesClients
        expr: |
          increase(connection_rejected{job="zookeeper"}[5m]) > 0
            or increase(large_requests_rejected{job="zookeeper"}[5m]) > 0
            or increase(throttled_ops{job="zookeeper"}[5m]) > 0
            or increase(connection_rejected_total{job="zookeeper"}[5m]) > 0
            or increase(large_requests_rejected_total{job="zookeeper"}[5m]) > 0
            or increase(throttled_ops_total{job="zookeeper"}[5m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is rejecting connections or requests because it reached a limit"

      # The server reserves up to 192 descriptors, but at most a quarter, and never gives them to clients.
      - alert: ZooKeeperFilesRunOut
        expr: |
          open_file_descriptor_count{job="zookeeper"} > 0.85 * (max_file_descriptor_count{job="zookeeper"} - 192)
            and open_file_descriptor_count{job="zookeeper"} > 0.85 * 0.75 * max_file_descriptor_count{job="zookeeper"}
            and max_file_descriptor_count{job="zookeeper"} > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} open file descriptors, and will soon reject new clients"

      # The second condition covers members that do not report their memory limits, such as Apache ZooKeeper.
      - alert: ZooKeeperHeapFull
        expr: |
          zabra_memory_used_bytes{job="zookeeper"} > 0.8 * zabra_memory_limit_bytes{job="zookeeper"}
            or (
              (jvm_memory_bytes_used{job="zookeeper", area="heap"} or jvm_memory_used_bytes{job="zookeeper", area="heap"})
                > 0.85 * (jvm_memory_bytes_max{job="zookeeper", area="heap"} or jvm_memory_max_bytes{job="zookeeper", area="heap"})
              unless on (job, instance) zabra_memory_limit_bytes{job="zookeeper"}
            )
        for: 5m
        labels: { severity: page }
        annotations:
          summary: >-
            {{ $labels.instance }} is close to its {{ or $labels.limit $labels.area }} memory limit, and will soon reject
            writes that add data

      - alert: ZooKeeperTreesDiffer
        expr: |
          increase(digest_mismatches_count{job="zookeeper"}[10m]) > 0
            or increase(digest_mismatches_count_total{job="zookeeper"}[10m]) > 0
        labels: { severity: page }
        annotations:
          summary: "the data of {{ $labels.instance }} does not match its digest"

      - alert: ZooKeeperRepaired
        expr: zabra_repairs{job="zookeeper"} > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} found corrupt data and repaired itself from the leader"
          description: Check the disk. To clear the alert, delete version-2/repairs in dataDir and restart the server.

      - alert: ZooKeeperCertificateEnds
        expr: zabra_certificate_expiration_timestamp_seconds{job="zookeeper"} - time() < 14 * 86400 > 0
        labels: { severity: ticket }
        annotations:
          summary: >-
            the certificate that {{ $labels.instance }} presents to {{ $labels.shown_to }} expires in
            {{ $value | humanizeDuration }}
          description: &renew >-
            Put a renewed certificate in the key store: ssl.keyStore.location for clients, or ssl.quorum.keyStore.location
            for other servers. Restart the server unless it reloads that key store (client.certReload=true or
            sslQuorumReloadCertFiles=true). The server's log names the file and the expiration date.

      - alert: ZooKeeperCertificateExpired
        expr: zabra_certificate_expiration_timestamp_seconds{job="zookeeper"} <= time()
        labels: { severity: page }
        annotations:
          summary: "the certificate of {{ $labels.instance }} has expired, and {{ $labels.shown_to }} reject it"
          description: *renew

  # For `zabra observe`, scraped as the job "zabra-observer".
  - name: zabra-observer
    rules:
      - alert: ZooKeeperObserverDown
        expr: up{job="zabra-observer"} == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "the observer {{ $labels.instance }} is down"
          description: Read its last output line. Exit code 22 means that its tree differs from the ensemble's.

      # A restart loop resets the timers of ZooKeeperObserverDown and ZooKeeperObserverDisconnected.
      - alert: ZooKeeperObserverRestarting
        expr: >-
          changes(up{job="zabra-observer"}[15m]) > 4
          or changes(process_start_time_seconds{job="zabra-observer"}[15m]) > 2
        labels: { severity: ticket }
        annotations:
          summary: "the observer {{ $labels.instance }} restarts repeatedly"
          description: Read its last output line, and observe.log in its data directory.

      # The observer exits after one scrape of this state, so the rule uses the last sample.
      - alert: ZooKeeperObserverDifferent
        expr: last_over_time(zabra_observer_state{job="zabra-observer", state="different"}[1h]) == 1
        labels: { severity: ticket }
        annotations:
          summary: "the tree of the observer {{ $labels.instance }} differs from the ensemble's"
          description: Its last output line names the znode and the server. Keep its data directory.

      - alert: ZooKeeperObserverVotersDiffer
        expr: zabra_observer_state{job="zabra-observer", state="voters-differ"} == 1
        labels: { severity: page }
        annotations:
          summary: "the observer {{ $labels.instance }} sees voters with different data"
          description: The voters-differ line names the znode. That line and zabra_observer_outlier name the server.

      - alert: ZooKeeperObserverUnproven
        expr: zabra_observer_state{job="zabra-observer", state="unproven"} == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "the observer {{ $labels.instance }} cannot verify its tree"
          description: Pass --admin-servers for a leader that is never idle, or --auth for an ensemble without digests.

      - alert: ZooKeeperObserverWaiting
        expr: zabra_observer_state{job="zabra-observer", state="waiting"} == 1
        labels: { severity: ticket }
        annotations:
          summary: "the observer {{ $labels.instance }} is waiting for its next snapshot"
          description: It takes at most one snapshot an hour, and compares nothing until then.

      - alert: ZooKeeperObserverDisconnected
        expr: zabra_observer_state{job="zabra-observer", state="disconnected"} == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "the observer {{ $labels.instance }} has no leader"
          description: Check the ensemble, the network, and observe.log in the observer's data directory.

      - alert: ZooKeeperObserverAclsUnchecked
        expr: increase(zabra_observer_acls_compared_total{job="zabra-observer"}[15m]) == 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "the observer {{ $labels.instance }} is not comparing any ACLs"
          description: Pass credentials that can read the znodes with --auth-file. See observe.log for the cause.
