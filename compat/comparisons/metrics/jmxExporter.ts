// Compares the series that deploy/monitoring/jmx-exporter.yml records for Zabra with those that jmx_exporter
// exports for ZooKeeper. One Prometheus scrapes a standalone server and an ensemble of each.
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { poll } from "../../../test/harness/poll.ts";
import type { RawClient } from "../../../test/harness/rawClient.ts";
import { fail, recordResult } from "../../../test/harness/results.ts";
import { Ensemble, Member } from "../../harness/ensemble.ts";
import { allocatePort, createStandalone, type Server, type ServerOptions } from "../../harness/server.ts";
import { Prometheus } from "../../tools/alerts/prometheus.ts";

const agentVersion = "1.0.1";

/** The JMX attributes that Zabra has no metric for. The manual lists them. */
const missingAttributes = new Set(
  `DataDirSize LogDirSize ElectionTimeTaken FsyncThresholdExceedCount TxnLogElapsedSyncTime PartOfEnsemble
  PendingRevalidationCount Tick ConfigVersion`.split(/\s+/),
);

/** The JMX attributes that only repeat a setting. */
const settingAttributes = new Set(
  `TickTime InitLimit SyncLimit MinSessionTimeout MaxSessionTimeout MaxClientCnxnsPerHost MaxCnxns ElectionType
  JuteMaxBufferSize ResponseCachingEnabled ConnectionMaxTokens ConnectionTokenFillTime ConnectionTokenFillCount
  ConnectionFreezeTime ConnectionDropIncrease ConnectionDropDecrease ConnectionDecreaseRatio FlushDelay
  CommitProcMaxReadBatchSize CommitProcMaxCommitBatchSize RequestThrottleLimit RequestThrottleStallTime
  RequestThrottleDropStale ThrottledOpWaitTime RequestStaleLatencyCheck RequestStaleConnectionCheck
  LargeRequestMaxBytes LargeRequestThreshold MaxWriteQueuePollTime MaxBatchSize SslQuorum PortUnification
  ObserverElectionDelayMS DigestEnabled MaxConcurrentSnapSyncs MaxConcurrentDiffSyncs
  ObserverMasterPacketSizeLimit`.split(/\s+/),
);

/** These values differ between servers, so each must equal a metric of the same server's built-in exporter. */
const builtInNameByAttribute: Readonly<Record<string, string | undefined>> = {
  MinRequestLatency: "min_latency",
  AvgRequestLatency: "avg_latency",
  MaxRequestLatency: "max_latency",
  PacketsReceived: "packets_received",
  PacketsSent: "packets_sent",
  // ZooKeeper counts these connections only with Netty.
  NonMTLSLocalConnCount: "non_mtls_local_conn_count",
};

/** Returns the path of the agent's JAR, which Maven downloads on first use. */
function fetchAgent(): string {
  const dir = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "zabra/jmx-exporter");
  const jar = join(dir, `jmx_prometheus_javaagent-${agentVersion}.jar`);
  const artifact = `-Dartifact=io.prometheus.jmx:jmx_prometheus_javaagent:${agentVersion}`;
  if (!existsSync(jar))
    execFileSync("mvn", ["-q", "-B", "dependency:copy", artifact, `-DoutputDirectory=${dir}`]);
  return jar;
}

/** Returns an agent configuration that yields the same series as the example in jmx_exporter's repository. */
function formatAgentConfig(): string {
  const [peer, standalone] = ["name0=ReplicatedServer_id\\d+", "name0=StandaloneServer_port\\d+"];
  const replica = `${peer}, name1=replica.(\\d+)`;
  const server = `${replica}, name2=(\\w+)`;
  const memberLabels = { replicaId: "$1", memberType: "$2" };
  const rules = [
    { bean: `(?:${peer}|${standalone}(?:, name1=InMemoryDataTree)?)`, name: "$1" },
    { bean: replica, name: "$2", labels: { replicaId: "$1" } },
    { bean: server, attribute: "Packets\\w+", name: "$3", labels: memberLabels, type: "COUNTER" },
    { bean: server, name: "$3", labels: memberLabels },
    { bean: `${server}, name3=(\\w+)`, name: "$3_$4", labels: memberLabels },
  ].map(({ bean, attribute = "\\w+", name, labels, type = "GAUGE" }) => ({
    pattern: `ZooKeeperService<${bean}><>(${attribute})`,
    name: `zookeeper_${name}`,
    labels,
    type,
  }));
  return JSON.stringify({ includeObjectNames: ["org.apache.ZooKeeperService:*"], rules });
}

/** A standalone server and an ensemble of one implementation. Server 2 becomes the leader. */
class Deployment {
  readonly kind: string;
  readonly servers: Server[] = [];
  readonly #builtInPorts: number[] = [];
  readonly #ensemble = new Ensemble({ ...createOptions(), observerIds: [3] });

  constructor(kind: string) {
    this.kind = kind;
  }

  async start(prometheus: Prometheus, agentConfigFile: string): Promise<void> {
    const { members } = this.#ensemble;
    for (const sid of [1, 2, 3]) members.push(await this.#ensemble.createMember(sid, this.kind));
    this.servers.push(await createStandalone(this.kind, createOptions()), ...members);
    const targets: [ensemble: string, port: number, labels: Record<string, string>][] = [];
    for (const [index, server] of this.servers.entries()) {
      const [builtInPort, agentPort] = [await allocatePort(), await allocatePort()];
      this.#builtInPorts.push(builtInPort);
      server.settings["metricsProvider.httpPort"] = builtInPort;
      if (index === 2) server.props = ["-Dreadonlymode.enabled=true"];
      const labels = { kind: this.kind, server: String(index) };
      const name = `${this.kind}-${server instanceof Member ? "ensemble" : "standalone"}`;
      if (this.kind === "apache") {
        server.props = [
          ...server.props,
          `-javaagent:${fetchAgent()}=127.0.0.1:${agentPort}:${agentConfigFile}`,
        ];
        targets.push([name, agentPort, labels]);
      } else {
        const replicaId = server instanceof Member ? String(server.sid) : "";
        targets.push([name, builtInPort, { ...labels, replicaId }]);
      }
    }
    await this.servers[0].start();
    await this.#ensemble.start();
    // Scraping the agent would slow down a JVM that is starting.
    for (const target of targets) prometheus.addTarget("zookeeper", ...target);
  }

  /** Resolves with a comparable description of each series. */
  async readSeries(prometheus: Prometheus): Promise<Set<string>> {
    const samples = await prometheus.querySamples(`{__name__=~"zookeeper_.*", kind="${this.kind}"}`);
    const builtInTexts = await Promise.all(
      this.#builtInPorts.map((port) =>
        fetch(`http://127.0.0.1:${port}/metrics`).then(
          (response) => response.text(),
          () => "",
        ),
      ),
    );
    const series = new Set<string>();
    const hasLeader = this.servers[1].process.isRunning;
    for (const { labels, value: rawValue } of samples) {
      const { __name__: name, server, replicaId = "", memberType = "" } = labels;
      const attribute = name.replace(/^zookeeper_|_total$/g, "");
      if (missingAttributes.has(attribute) || settingAttributes.has(attribute)) continue;
      // ZooKeeper keeps reporting the last leader after it has lost its quorum. The rules must report none.
      const value = attribute === "Leader" && this.kind === "apache" && !hasLeader ? 0 : rawValue;
      // The rules do not repeat on each member that another member is not the leader.
      if (attribute === "Leader" && value === 0 && replicaId !== server) continue;
      const builtInName = builtInNameByAttribute[attribute];
      const builtInValue = new RegExp(`^${builtInName} (.*)`, "m").exec(builtInTexts[Number(server)])?.[1];
      const text = builtInName !== undefined && value === Number(builtInValue) ? builtInName : value;
      const describe = (seriesName: string): string =>
        `server ${server}: ${seriesName}{replicaId="${replicaId}",memberType="${memberType}"} ${text}`;
      series.add(describe(name));
      // Older agents do not append the suffix, so the rules record both names.
      if (this.kind === "apache") series.add(describe(name.replace(/_total$/, "")));
    }
    return series;
  }

  async destroy(): Promise<void> {
    await this.servers.at(0)?.destroy();
    await this.#ensemble.destroy();
  }
}

function createOptions(): ServerOptions {
  return {
    profile: "plain",
    settings: {
      tickTime: 2000,
      // The workload's client sends no pings.
      maxSessionTimeout: 600_000,
      "metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      "metricsProvider.httpHost": "127.0.0.1",
    },
  };
}

/** Waits until both deployments have the same series, which must include `expectedText`. */
async function compareSeries(
  prometheus: Prometheus,
  deployments: readonly Deployment[],
  expectedText: string,
): Promise<void> {
  let [apache, zabra] = [new Set<string>(), new Set<string>()];
  const listDifferences = (): string[] => [
    ...[...apache].filter((series) => !zabra.has(series)).map((series) => `only jmx_exporter: ${series}`),
    ...[...zabra].filter((series) => !apache.has(series)).map((series) => `only the rules: ${series}`),
    ...(apache.has(expectedText) ? [] : [`jmx_exporter lacks ${expectedText}`]),
  ];
  await poll(
    async () => {
      [apache, zabra] = await Promise.all(deployments.map((deployment) => deployment.readSeries(prometheus)));
      return listDifferences().length === 0;
    },
    { timeoutMs: 90_000, intervalMs: 2000 },
  );
  for (const difference of listDifferences()) fail(difference);
  for (const series of apache) if (zabra.has(series)) recordResult(true);
}

/** @param runWorkload Resolves with a client that is still connected to the port. */
export async function compareWithJmxExporter(
  runWorkload: (port: number) => Promise<RawClient>,
  agentConfigFile?: string,
): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "zabra-jmx-exporter-"));
  writeFileSync(join(dir, "agent.yaml"), formatAgentConfig());
  const prometheus = await Prometheus.start(join(dir, "prometheus"), 2);
  const deployments = [new Deployment("apache"), new Deployment("zabra")];
  const clients: RawClient[] = [];
  try {
    for (const deployment of deployments) {
      await deployment.start(prometheus, resolve(agentConfigFile ?? join(dir, "agent.yaml")));
      for (const { port } of deployment.servers.slice(0, 2)) clients.push(await runWorkload(port));
    }
    const followerSeries = 'server 1: zookeeper_NumAliveConnections{replicaId="1",memberType="Follower"} 1';
    await compareSeries(prometheus, deployments, followerSeries);
    // Without the follower, the leader becomes read-only, and the observer stops serving.
    for (const { servers } of deployments) await servers[1].kill();
    const readOnlySeries =
      'server 2: zookeeper_NumAliveConnections{replicaId="2",memberType="ReadOnlyServer"} 0';
    await compareSeries(prometheus, deployments, readOnlySeries);
  } finally {
    for (const client of clients) client.close();
    for (const deployment of deployments) await deployment.destroy();
    await prometheus.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}
