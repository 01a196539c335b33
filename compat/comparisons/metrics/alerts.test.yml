# Tests for deploy/monitoring/alerts.yml: promtool test rules compat/comparisons/metrics/alerts.test.yml
rule_files:
  - ../../../deploy/monitoring/alerts.yml
evaluation_interval: 15s
tests:
  # Three healthy members.
  - interval: 15s
    input_series:
      - { series: 'up{job="zookeeper", instance="a"}', values: "1x80" }
      - { series: 'zabra_ready{job="zookeeper", instance="a"}', values: "1x80" }
      - { series: 'zabra_role{job="zookeeper", instance="a", role="leader"}', values: "1x80" }
      - { series: 'zabra_role{job="zookeeper", instance="b", role="looking"}', values: "1x80" }
      - { series: 'leader_uptime{job="zookeeper", instance="a"}', values: "0+15000x80" }
      - { series: 'quorum_size{job="zookeeper", instance="a"}', values: "3x80" }
      - { series: 'quorum_size{job="zookeeper", instance="b"}', values: "3x80" }
      - { series: 'synced_followers{job="zookeeper", instance="a"}', values: "2x80" }
      - { series: 'synced_non_voting_followers{job="zookeeper", instance="a"}', values: "0x80" }
      - { series: 'looking_count{job="zookeeper", instance="a"}', values: "1x80" }
      - { series: 'zabra_fsync_seconds_bucket{job="zookeeper", instance="a", le="0.01"}', values: "0+50x80" }
      - { series: 'zabra_fsync_seconds_bucket{job="zookeeper", instance="a", le="+Inf"}', values: "0+50x80" }
      - { series: 'outstanding_requests{job="zookeeper", instance="a"}', values: "10x80" }
      - { series: 'connection_rejected{job="zookeeper", instance="a"}', values: "7x80" }
      - { series: 'open_file_descriptor_count{job="zookeeper", instance="a"}', values: "100x80" }
      - { series: 'max_file_descriptor_count{job="zookeeper", instance="a"}', values: "1000x80" }
      - { series: 'digest_mismatches_count{job="zookeeper", instance="a"}', values: "1x80" }
      - series: zabra_certificate_expiration_timestamp_seconds{job="zookeeper", instance="a", shown_to="clients"}
        values: "9000000x80"
    alert_rule_test:
      - { eval_time: 20m, alertname: ZooKeeperDown }
      - { eval_time: 20m, alertname: ZooKeeperNotReady }
      - { eval_time: 20m, alertname: ZooKeeperNoLeader }
      - { eval_time: 20m, alertname: ZooKeeperFollowerMissing }
      - { eval_time: 20m, alertname: ZooKeeperElections }
      - { eval_time: 20m, alertname: ZooKeeperSlowDisk }
      - { eval_time: 20m, alertname: ZooKeeperRequestsWait }
      - { eval_time: 20m, alertname: ZooKeeperRefusesClients }
      - { eval_time: 20m, alertname: ZooKeeperFilesRunOut }
      - { eval_time: 20m, alertname: ZooKeeperTreesDiffer }
      - { eval_time: 20m, alertname: ZooKeeperRepaired }
      - { eval_time: 20m, alertname: ZooKeeperCertificateEnds }
      - { eval_time: 20m, alertname: ZooKeeperCertificateExpired }

  # All failure conditions at the same time.
  - interval: 15s
    input_series:
      - { series: 'up{job="zookeeper", instance="c"}', values: "0x80" }
      - { series: 'zabra_ready{job="zookeeper", instance="a"}', values: "0x80" }
      - { series: 'zabra_role{job="zookeeper", instance="a", role="looking"}', values: "1x80" }
      - { series: 'quorum_size{job="zookeeper", instance="a"}', values: "3x80" }
      - { series: 'synced_followers{job="zookeeper", instance="a"}', values: "1x80" }
      - { series: 'synced_non_voting_followers{job="zookeeper", instance="a"}', values: "0x80" }
      - { series: 'looking_count{job="zookeeper", instance="a"}', values: "0+1x80" }
      - { series: 'zabra_fsync_seconds_bucket{job="zookeeper", instance="a", le="0.25"}', values: "0+1x80" }
      - { series: 'zabra_fsync_seconds_bucket{job="zookeeper", instance="a", le="0.5"}', values: "0+50x80" }
      - { series: 'zabra_fsync_seconds_bucket{job="zookeeper", instance="a", le="+Inf"}', values: "0+50x80" }
      - { series: 'zabra_write_seconds_bucket{job="zookeeper", instance="a", le="1"}', values: "0+1x80" }
      - { series: 'zabra_write_seconds_bucket{job="zookeeper", instance="a", le="2.5"}', values: "0+50x80" }
      - { series: 'zabra_write_seconds_bucket{job="zookeeper", instance="a", le="+Inf"}', values: "0+50x80" }
      - { series: 'outstanding_requests{job="zookeeper", instance="a"}', values: "990x80" }
      - { series: 'connection_rejected{job="zookeeper", instance="a"}', values: "0+1x80" }
      - { series: 'open_file_descriptor_count{job="zookeeper", instance="a"}', values: "900x80" }
      - { series: 'max_file_descriptor_count{job="zookeeper", instance="a"}', values: "1000x80" }
      - { series: 'jvm_memory_bytes_used{job="zookeeper", instance="a", area="heap"}', values: "900x80" }
      - { series: 'jvm_memory_bytes_max{job="zookeeper", instance="a", area="heap"}', values: "1000x80" }
      - {
          series: 'zabra_memory_used_bytes{job="zookeeper", instance="b", limit="java_heap"}',
          values: "810x80",
        }
      - {
          series: 'zabra_memory_limit_bytes{job="zookeeper", instance="b", limit="java_heap"}',
          values: "1000x80",
        }
      - { series: 'jvm_memory_bytes_used{job="zookeeper", instance="b", area="heap"}', values: "900x80" }
      - { series: 'jvm_memory_bytes_max{job="zookeeper", instance="b", area="heap"}', values: "1000x80" }
      - { series: 'digest_mismatches_count{job="zookeeper", instance="a"}', values: "0+1x80" }
      - { series: 'zabra_repairs{job="zookeeper", instance="a"}', values: "1x80" }
      - series: zabra_certificate_expiration_timestamp_seconds{job="zookeeper", instance="a", shown_to="clients"}
        values: "900x80"
      - series: zabra_certificate_expiration_timestamp_seconds{job="zookeeper", instance="b", shown_to="clients"}
        values: "90000x80"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="ZooKeeperDown"}', value: 1 }
          - { labels: '{alertname="ZooKeeperNotReady"}', value: 1 }
          - { labels: '{alertname="ZooKeeperNoLeader"}', value: 1 }
          - { labels: '{alertname="ZooKeeperFollowerMissing"}', value: 1 }
          - { labels: '{alertname="ZooKeeperElections"}', value: 1 }
          - { labels: '{alertname="ZooKeeperSlowDisk"}', value: 1 }
          - { labels: '{alertname="ZooKeeperSlowWrites"}', value: 1 }
          - { labels: '{alertname="ZooKeeperRequestsWait"}', value: 1 }
          - { labels: '{alertname="ZooKeeperRefusesClients"}', value: 1 }
          - { labels: '{alertname="ZooKeeperFilesRunOut"}', value: 1 }
          - { labels: '{alertname="ZooKeeperHeapFull"}', value: 2 }
          - { labels: '{alertname="ZooKeeperTreesDiffer"}', value: 1 }
          - { labels: '{alertname="ZooKeeperRepaired"}', value: 1 }
          - { labels: '{alertname="ZooKeeperCertificateEnds"}', value: 1 }
          - { labels: '{alertname="ZooKeeperCertificateExpired"}', value: 1 }

  # A member with the names of ZooKeeper 3.10.
  - interval: 15s
    input_series:
      - { series: 'looking_count_total{job="zookeeper", instance="a"}', values: "0+1x80" }
      - { series: 'connection_rejected_total{job="zookeeper", instance="a"}', values: "0+1x80" }
      - { series: 'large_requests_rejected_total{job="zookeeper", instance="b"}', values: "0+1x80" }
      - { series: 'throttled_ops_total{job="zookeeper", instance="c"}', values: "0+1x80" }
      - { series: 'digest_mismatches_count_total{job="zookeeper", instance="a"}', values: "0+1x80" }
      - { series: 'jvm_memory_used_bytes{job="zookeeper", instance="a", area="heap"}', values: "900x80" }
      - { series: 'jvm_memory_max_bytes{job="zookeeper", instance="a", area="heap"}', values: "1000x80" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="ZooKeeperElections"}', value: 1 }
          - { labels: '{alertname="ZooKeeperRefusesClients"}', value: 3 }
          - { labels: '{alertname="ZooKeeperHeapFull"}', value: 1 }
          - { labels: '{alertname="ZooKeeperTreesDiffer"}', value: 1 }

  # Two ensembles in one job: one has a leader, and the other has none.
  - interval: 15s
    input_series:
      - { series: 'zabra_role{job="zookeeper", ensemble="a", instance="a1", role="leader"}', values: "1x80" }
      - { series: 'leader_uptime{job="zookeeper", ensemble="a", instance="a1"}', values: "0+15000x80" }
      - { series: 'zabra_role{job="zookeeper", ensemble="b", instance="b1", role="looking"}', values: "1x80" }
      - { series: 'zabra_role{job="zookeeper", ensemble="b", instance="b2", role="looking"}', values: "1x80" }
    alert_rule_test:
      - eval_time: 1m
        alertname: ZooKeeperNoLeader
        exp_alerts:
          - exp_labels: { job: zookeeper, ensemble: b, severity: page }
            exp_annotations: { summary: "the ensemble b has no leader, and no client can write" }

  # The alert names the reason.
  - interval: 15s
    input_series:
      - { series: 'zabra_ready{job="zookeeper", instance="a:1"}', values: "0x80" }
      - { series: 'zabra_health_code{job="zookeeper", instance="a:1", code="memory_short"}', values: "1x80" }
      - { series: 'zabra_health_code{job="zookeeper", instance="a:1", code="no_leader"}', values: "0x80" }
      - { series: 'zabra_health_code{job="zookeeper", instance="b:1", code="slow_disk"}', values: "1x80" }
    alert_rule_test:
      - eval_time: 2m
        alertname: ZooKeeperNotReady
        exp_alerts:
          - exp_labels: { job: zookeeper, instance: "a:1", severity: page }
            exp_annotations: { summary: "a:1 has a health problem that affects writes: memory_short" }

  # One observer in each state, one that is down, and one that compares no ACLs.
  - interval: 15s
    input_series:
      - { series: 'up{job="zabra-observer", instance="down"}', values: "0x80" }
      - series: zabra_observer_state{job="zabra-observer", instance="ok", state="ok"}
        values: "1x80"
      - series: zabra_observer_state{job="zabra-observer", instance="different", state="different"}
        values: "1x80"
      - series: zabra_observer_state{job="zabra-observer", instance="voters-differ", state="voters-differ"}
        values: "1x80"
      - series: zabra_observer_state{job="zabra-observer", instance="unproven", state="unproven"}
        values: "1x80"
      - series: zabra_observer_state{job="zabra-observer", instance="waiting", state="waiting"}
        values: "1x80"
      - series: zabra_observer_state{job="zabra-observer", instance="disconnected", state="disconnected"}
        values: "1x80"
      - series: zabra_observer_state{job="zabra-observer", instance="ok", state="waiting"}
        values: "0x80"
      - series: zabra_observer_acls_compared_total{job="zabra-observer", instance="ok"}
        values: "0+300x80"
      - series: zabra_observer_acls_compared_total{job="zabra-observer", instance="blind"}
        values: "0x80"
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="ZooKeeperObserverDown", instance="down"}', value: 1 }
          - { labels: '{alertname="ZooKeeperObserverDifferent", instance="different"}', value: 1 }
          - { labels: '{alertname="ZooKeeperObserverVotersDiffer", instance="voters-differ"}', value: 1 }
          - { labels: '{alertname="ZooKeeperObserverUnproven", instance="unproven"}', value: 1 }
          - { labels: '{alertname="ZooKeeperObserverWaiting", instance="waiting"}', value: 1 }
          - { labels: '{alertname="ZooKeeperObserverDisconnected", instance="disconnected"}', value: 1 }
          - { labels: '{alertname="ZooKeeperObserverAclsUnchecked", instance="blind"}', value: 1 }

  # Observers in a restart loop: scrapes miss one of them half of the time, and always reach the other.
  - interval: 30s
    input_series:
      - { series: 'up{job="zabra-observer", instance="flapping"}', values: "1 0 1 0 1 0 1 0 1 0 1 0 1" }
      - series: zabra_observer_state{job="zabra-observer", instance="flapping", state="disconnected"}
        values: "1 stale 1 stale 1 stale 1 stale 1 stale 1 stale 1"
      - { series: 'up{job="zabra-observer", instance="quick"}', values: "1x12" }
      - { series: 'process_start_time_seconds{job="zabra-observer", instance="quick"}', values: "0+30x12" }
      - { series: 'up{job="zabra-observer", instance="once"}', values: "1x5 0 1x5" }
      - { series: 'process_start_time_seconds{job="zabra-observer", instance="once"}', values: "0x5 _ 200x5" }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="ZooKeeperObserverRestarting", instance="flapping"}', value: 1 }
          - { labels: '{alertname="ZooKeeperObserverRestarting", instance="quick"}', value: 1 }
