// The metrics that only the exporter reports, grouped and ordered as in docs/reference/metrics.md.
import { define } from "../../../core/metrics/metricDefinition.ts";

export const healthMetrics = {
  ready: define("gauge", "zabra_ready", "zabra", {
    description: "1 if no health problem affects writes, otherwise 0. This is stricter than `/readyz`.",
    help: "Whether the server has no health problem that affects writes",
  }),
  role: define("gauge", "zabra_role", "zabra", {
    description:
      "Always 1. The `role` label is `standalone`, `leader`, `follower`, `observer`, `read-only` or " +
      "`looking`.",
    help: "Current server role (1 for the active role)",
  }),
  healthCode: define("gauge", "zabra_health_code", "zabra", {
    description: "1 if the [health code](health-checks.md#codes) in the `code` label is active, otherwise 0.",
    help: "Health conditions reported by /readyz (1 if active)",
  }),
  healthWarning: define("gauge", "zabra_health_warning", "zabra", {
    description: "1 if the [warning](health-checks.md#warnings) in the `code` label is active, otherwise 0.",
    help: "Warnings reported by /readyz (1 if active)",
  }),
  disconnectsTotal: define("counter", "zabra_disconnects_total", "zabra", {
    description: "Client connections that have ended, by [`reason`](health-checks.md#disconnect-reasons).",
    help: "Client connections that have ended, by reason",
  }),
  repairs: define("gauge", "zabra_repairs", "zabra", {
    description: "Times that this member has repaired its corrupt data. Not reported by a standalone server.",
    help: "Number of times this member has repaired its corrupt data",
  }),
  buildInfo: define("gauge", "zabra_build_info", "zabra", {
    description: "Always 1. The `version` label is the version of Zabra that the process runs.",
    help: "Version of Zabra",
  }),
  memoryUsedBytes: define("gauge", "zabra_memory_used_bytes", "zabra", {
    description:
      "Memory that counts toward a [limit](limits.md#memory-limits). The `limit` label is `machine`, " +
      "`js_heap` or, if a Java heap size is in effect, `java_heap`.",
    help: "Memory that counts toward each limit",
  }),
  memoryLimitBytes: define("gauge", "zabra_memory_limit_bytes", "zabra", {
    description: "Size of the limit in the `limit` label.",
    help: "Size of each memory limit",
  }),
  certificateExpirationTimestampSeconds: define(
    "gauge",
    "zabra_certificate_expiration_timestamp_seconds",
    "zabra",
    {
      description:
        "Expiration time of a certificate, as a Unix timestamp. The `shown_to` label is `clients` or " +
        "`other servers`. Only with TLS.",
      help: "Expiration time of the certificate that this server presents",
    },
  ),
  readSeconds: define("histogram", "zabra_read_seconds", "zabra", {
    description: "Time from the arrival of a read to its reply.",
    help: "Read latency from request arrival to reply",
  }),
  writeSeconds: define("histogram", "zabra_write_seconds", "zabra", {
    description: "Time from the arrival of a write to its reply.",
    help: "Write latency from request arrival to reply",
  }),
  quorumAckSeconds: define("histogram", "zabra_quorum_ack_seconds", "zabra", {
    description: "Time from a proposal until a quorum has acknowledged it.",
    help: "Time from proposal to quorum acknowledgment",
  }),
  fsyncSeconds: define("histogram", "zabra_fsync_seconds", "zabra", {
    description: "Duration of an fsync of the transaction log.",
    help: "Transaction log fsync duration",
  }),
};

export const processMetrics = {
  processCpuSecondsTotal: define("counter", "process_cpu_seconds_total", "zk3.9", {
    description: "User and system CPU time.",
  }),
  processStartTimeSeconds: define("gauge", "process_start_time_seconds", "zk3.9", {
    description: "Start time of the process, as a Unix timestamp.",
  }),
  processResidentMemoryBytes: define("gauge", "process_resident_memory_bytes", "zk3.9", {
    description: "Resident memory. Linux only.",
  }),
  processVirtualMemoryBytes: define("gauge", "process_virtual_memory_bytes", "zk3.9", {
    description: "Virtual memory. Linux only.",
  }),
  processOpenFds: define("gauge", "process_open_fds", "zk3.9", {
    description: "Open file descriptors. Linux only.",
  }),
  processMaxFds: define("gauge", "process_max_fds", "zk3.9", {
    description: "Limit on open file descriptors. Linux only.",
  }),
  jvmThreadsCurrent: define("gauge", "jvm_threads_current", "zk3.9", {
    description: "Threads in the process. Linux only.",
  }),
  jvmInfo: define("gauge", "jvm_info", "zk3.9", {
    description: "Always 1. The `runtime`, `vendor` and `version` labels describe Node.js.",
  }),
  jvmMemoryBytesUsed: define("gauge", "jvm_memory_bytes_used", "zk3.9", {
    description:
      "Used memory. The `area` label is `heap` for the V8 heap, or `nonheap` for external memory, which " +
      "holds most znode data. If a Java heap size is in effect, `heap` includes the external memory " +
      "that counts toward that limit.",
  }),
  jvmMemoryBytesCommitted: define("gauge", "jvm_memory_bytes_committed", "zk3.9", {
    description: "Allocated memory, by `area`.",
  }),
  jvmMemoryBytesMax: define("gauge", "jvm_memory_bytes_max", "zk3.9", {
    description:
      "Memory limit, by `area`. The value for `heap` is the Java heap size if one is in effect. The value for " +
      "`nonheap` is -1.",
  }),
  jvmMemoryPoolBytesUsed: define("gauge", "jvm_memory_pool_bytes_used", "zk3.9", {
    description: "Used memory in the V8 heap space that the `pool` label names.",
  }),
  jvmMemoryPoolBytesCommitted: define("gauge", "jvm_memory_pool_bytes_committed", "zk3.9", {
    description: "Allocated memory in the V8 heap space that the `pool` label names.",
  }),
  jvmBufferPoolUsedBytes: define("gauge", "jvm_buffer_pool_used_bytes", "zk3.9", {
    description: "Memory in array buffers. The `pool` label is `direct`.",
  }),
  jvmBufferPoolCapacityBytes: define("gauge", "jvm_buffer_pool_capacity_bytes", "zk3.9", {
    description: "The same value as `jvm_buffer_pool_used_bytes`.",
  }),
  jvmGcCollectionSeconds: define("summary", "jvm_gc_collection_seconds", "zk3.9", {
    description:
      "Garbage collection time, without quantiles. The `gc` label is `minor`, `major`, `incremental` or " +
      "`weakcb`.",
  }),
};
