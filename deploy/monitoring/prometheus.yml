# An example Prometheus configuration. Each server needs these lines in its zoo.cfg:
#   metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
#   metricsProvider.httpPort=7000
global:
  scrape_interval: 15s
  # The default is one minute, which delays alerts.
  evaluation_interval: 15s
rule_files:
  - alerts.yml
  # Uncomment this file if you have dashboards or alerts for jmx_exporter:
  # - jmx-exporter.yml
scrape_configs:
  - job_name: zookeeper
    static_configs:
      - targets: ["zookeeper-1:7000", "zookeeper-2:7000", "zookeeper-3:7000"]
        # Give each ensemble a unique name. Otherwise the leader of one hides that another has none.
        labels: { ensemble: main }
  # Uncomment this job if you run `zabra observe --host 0.0.0.0`:
  # - job_name: zabra-observer
  #   static_configs:
  #     - targets: ["observer:8080"]
