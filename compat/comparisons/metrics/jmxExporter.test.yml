# Tests for deploy/monitoring/jmx-exporter.yml: promtool test rules compat/comparisons/metrics/jmxExporter.test.yml
rule_files: [../../../deploy/monitoring/jmx-exporter.yml]
tests:
  - name: A follower reports the leader only if the leader has a replicaId
    input_series:
      - { series: 'zabra_role{job="labeled", instance="a", replicaId="1", role="leader"}', values: 1x3 }
      - { series: 'zabra_role{job="labeled", instance="b", replicaId="2", role="follower"}', values: 1x3 }
      - { series: 'zabra_role{job="plain", instance="a", role="leader"}', values: 1x3 }
      - { series: 'zabra_role{job="plain", instance="b", role="follower"}', values: 1x3 }
    promql_expr_test:
      - expr: zookeeper_Leader == 1
        eval_time: 2m
        exp_samples:
          - { labels: 'zookeeper_Leader{job="labeled", instance="a", replicaId="1"}', value: 1 }
          - { labels: 'zookeeper_Leader{job="labeled", instance="b", replicaId="1"}', value: 1 }
          - { labels: 'zookeeper_Leader{job="plain", instance="a"}', value: 1 }
