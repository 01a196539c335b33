import { readdirSync, readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { formatMetrics } from "../../src/cli/observe/metrics.ts";
import { disconnectedStatus } from "../../src/cli/observe/outputFormat.ts";
import { healthCodes } from "../../src/core/metrics/healthChecks.ts";
import { startServer } from "../../src/index.ts";
import { createCertificate } from "../harness/certificates.ts";
import { alwaysZeroMetrics, jvmOnlyMetrics, recordedMetrics } from "../harness/metricNames.ts";
import { parsePrometheus, type MetricFamily } from "../harness/prometheusText.ts";
import {
  findMissingReference,
  parseSelectors,
  readAlertQueries,
  readDashboardQueries,
} from "../harness/promQueries.ts";
import { encodeCreateBody, encodeInt, encodeString, RawClient } from "../harness/rawClient.ts";
import {
  runFourLetterCommand,
  TestEnsemble,
  waitForServing,
  waitForSync,
  type TestMember,
} from "./testEnsemble.ts";

const opCodes = { create: 1, delete: 2, exists: 3, getData: 4, setData: 5, getChildren: 8, close: -11 };
const ephemeralFlag = 1;
const watchFlag = Buffer.of(1);

type Role = "leader" | "follower" | "observer";
const allRoles: readonly Role[] = ["leader", "follower", "observer"];
const learnerRoles: readonly Role[] = ["follower", "observer"];

/**
 * Metrics that the test workload makes nonzero, grouped by the server roles that update them. On other roles,
 * they must be zero or absent.
 */
const nonzeroMetrics: readonly (readonly [roles: readonly Role[], names: string])[] = [
  [
    allRoles,
    `approximate_data_size bytes_received_count commit_commit_proc_req_queued commit_process_time
    connection_request_count connection_token_deficit dbinittime ephemerals_count fsynctime global_sessions
    last_client_response_size local_write_committed_time_ms looking_count max_client_response_size
    max_file_descriptor_count min_client_response_size netty_queued_buffer_capacity non_mtls_local_conn_count
    num_alive_connections open_file_descriptor_count packets_received packets_sent pending_session_queue_size
    propagation_latency quorum_size read_commit_proc_issued read_commit_proc_req_queued read_commitproc_time_ms
    read_final_proc_time_ms readlatency reads_after_write_in_session_queue reads_issued_from_session_queue
    request_commit_queued request_throttle_queue_time_ms requests_in_session_queue response_bytes
    session_queues_drained snapshottime startup_snap_load_time sync_process_time sync_processor_batch_size
    sync_processor_queue_and_flush_time_ms sync_processor_queue_flush_time_ms sync_processor_queue_size
    sync_processor_queue_time_ms sync_processor_request_queued time_waiting_empty_pool_in_commit_processor_read_ms
    unavailable_time updatelatency uptime watch_bytes watch_count write_batch_time_in_commit_processor
    write_commit_proc_issued write_commit_proc_req_queued write_commitproc_time_ms write_final_proc_time_ms
    znode_count node_created_watch_count node_deleted_watch_count node_changed_watch_count
    node_children_watch_count read_per_namespace write_per_namespace connection_drop_count`,
  ],
  [
    ["leader"],
    `ack_latency close_session_prep_time commit_count last_proposal_size
    leader_unavailable_time leader_uptime learner_handler_qp_size learner_handler_qp_time_ms learners
    max_proposal_size min_proposal_size outstanding_changes_queued outstanding_changes_removed prep_process_time
    prep_processor_queue_size prep_processor_queue_time_ms prep_processor_request_queued proposal_count
    proposal_process_time quorum_ack_latency revalidate_count synced_followers synced_observers`,
  ],
  [
    learnerRoles,
    `commit_propagation_latency learner_commit_received_count learner_request_processor_queue_size
    server_write_committed_time_ms`,
  ],
  [["follower"], "follower_sync_time learner_proposal_received_count proposal_latency"],
  [["observer"], "observer_sync_time"],
  [["leader", "follower"], "election_time proposal_ack_creation_latency"],
];

/**
 * Metrics that are covered by other test files. A test below checks that each name appears in one of those
 * files.
 */
const metricsTestedElsewhere = `auth_failed_count connection_drop_probability connection_rejected
  connection_revalidate_count dead_watchers_cleaner_latency dead_watchers_cleared dead_watchers_queued
  digest_mismatches_count ensemble_auth_fail ensemble_auth_skip ensemble_auth_success
  jvm_pause_time_ms large_requests_rejected local_sessions om_commit_process_time_ms om_proposal_process_time_ms
  outstanding_requests outstanding_tls_handshake pending_syncs quit_leading_due_to_disloyal_voter
  quota_exceeded_error_per_namespace request_throttle_wait_count sessionless_connections_expired stale_replies
  stale_requests stale_requests_dropped stale_sessions_expired synced_non_voting_followers throttled_ops
  tls_handshake_exceeded unsuccessful_handshake non_mtls_remote_conn_count min_latency avg_latency max_latency
  quota_bytes_limit_per_namespace quota_bytes_usage_per_namespace quota_count_limit_per_namespace
  quota_count_usage_per_namespace insecure_admin_count restore_error_count restore_rate_limited_count restore_time
  snapshot_error_count snapshot_rate_limited_count diff_count inflight_diff_count snap_count inflight_snap_count`;

const splitNames = (names: string): string[] => names.split(/\s+/);

/** Returns the names of a server's nonzero metrics. A summary is nonzero if it has at least one sample. */
async function getNonzeroMetrics({ port }: TestMember): Promise<Set<string>> {
  const names = new Set<string>();
  for (const [, name, value] of (await runFourLetterCommand(port, "mntr")).matchAll(/^zk_(\S+)\t(\S+)$/gm)) {
    if (!(Number(value) > 0)) continue;
    const baseName = name.replace(/^cnt_/, "");
    // Strip the key prefix from keyed metrics, such as the server ID in 1_ack_latency.
    const isKnown = recordedMetrics.some((metric) => metric.name === baseName);
    names.add(isKnown ? baseName : baseName.replace(/^[^_]+_/, ""));
  }
  return names;
}

/**
 * Runs a client that writes, pipelines reads behind its writes, and sets every type of watch. Leaves an
 * ephemeral node and a watch behind.
 */
async function runWorkload(member: TestMember): Promise<RawClient> {
  const client = await RawClient.open(member.port);
  await client.connect(10_000);
  const path = `/of${member.sid}`;
  const sendRequest = async (requestType: number, ...body: readonly Buffer[]): Promise<void> =>
    void (await client.request(1, requestType, ...body));
  await sendRequest(opCodes.create, encodeCreateBody(path));
  await sendRequest(opCodes.exists, encodeString(`${path}/a`), watchFlag);
  await sendRequest(opCodes.getChildren, encodeString(path), watchFlag);
  const replyCount = 2 + 2 + 1;
  client.send(2, opCodes.create, encodeCreateBody(`${path}/a`));
  client.send(3, opCodes.getData, encodeString(`${path}/a`), watchFlag);
  for (let i = 0; i < replyCount - 1; i++) await client.next();
  for (const [requestType, body] of [
    [opCodes.setData, [encodeString(`${path}/a`), encodeInt(0), encodeInt(-1)]],
    [opCodes.getData, [encodeString(`${path}/a`), watchFlag]],
    [opCodes.delete, [encodeString(`${path}/a`), encodeInt(-1)]],
  ] as const) {
    client.send(4, requestType, ...body);
    // Watch events arrive before the reply.
    for (let reply = await client.next(); reply?.xid === -1; reply = await client.next());
  }
  await sendRequest(opCodes.create, encodeCreateBody(`${path}/eph`, undefined, ephemeralFlag));
  await sendRequest(opCodes.getData, encodeString(path), watchFlag);
  return client;
}

/** Opens a session and sends a truncated request, which the server has to buffer. */
async function sendPartialRequest(member: TestMember): Promise<RawClient> {
  const client = await RawClient.open(member.port);
  await client.connect(10_000);
  client.socket.write(Buffer.of(0, 0, 0, 9, 1));
  return client;
}

async function scrapeNamesOf310(): Promise<Map<string, MetricFamily>> {
  const server = await startServer({
    config: {
      "metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      "metricsProvider.httpHost": "127.0.0.1",
      "metricsProvider.httpPort": 0,
      "zabra.prometheusNames": "3.10",
    },
  });
  try {
    return parsePrometheus(await (await fetch(`http://127.0.0.1:${server.metricsPort}/metrics`)).text());
  } finally {
    await server.stop();
  }
}

describe("metrics collection in an ensemble", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  let tempDir: string;
  const nonzeroMetricsByRole = new Map<string, Set<string>>();
  const scrapeByRole = new Map<string, Map<string, MetricFamily>>();

  before(async () => {
    tempDir = await mkdtemp(join(tmpdir(), "zabra-metrics-"));
    const keyStorePath = join(tempDir, "own.pem");
    await writeFile(keyStorePath, createCertificate().pem);
    ensemble = await TestEnsemble.create(4, [4], {
      secureClientPort: 0,
      "ssl.keyStore.location": keyStorePath,
      "ssl.clientAuth": "none",
      "leader.ackLoggingFrequency": 1,
      "metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      "metricsProvider.httpHost": "127.0.0.1",
      "metricsProvider.httpPort": 0,
    });
    await ensemble.start();
    const clients: RawClient[] = [];
    for (const member of ensemble.members)
      clients.push(await runWorkload(member), await sendPartialRequest(member));
    // Resume a session on a different server.
    const [follower] = await ensemble.getFollowers();
    const originalClient = clients[0];
    const resumedClient = await RawClient.open(follower.port);
    await resumedClient.connect(10_000, originalClient.sessionId, originalClient.password);
    await resumedClient.request(9, opCodes.close);
    for (const member of ensemble.members) {
      const droppedClient = await RawClient.open(member.port);
      await droppedClient.connect(10_000);
      droppedClient.close();
      await waitForSync(member);
      const [, role = ""] = /^Mode: (.*)$/m.exec(await runFourLetterCommand(member.port, "srvr")) ?? [];
      nonzeroMetricsByRole.set(role, await getNonzeroMetrics(member));
      const response = await fetch(`http://127.0.0.1:${member.server?.metricsPort}/metrics`);
      scrapeByRole.set(role, parsePrometheus(await response.text()));
    }
    for (const client of [...clients, resumedClient]) client.close();
  });

  after(async () => {
    await ensemble.close();
    await rm(tempDir, { recursive: true });
  });

  for (const [roles, names] of nonzeroMetrics)
    it(`updates ${splitNames(names).length} metrics on exactly these roles: ${roles.join(", ")}`, () => {
      for (const name of splitNames(names))
        for (const role of allRoles)
          expect(nonzeroMetricsByRole.get(role)?.has(name), `${name} on the ${role}`).to.equal(
            roles.includes(role),
          );
    });

  it("matches ZooKeeper's Prometheus names, types and labels for each role", () => {
    for (const role of allRoles) {
      const families = scrapeByRole.get(role) ?? new Map<string, MetricFamily>();
      for (const { name, type: expectedType, labels, roles } of recordedMetrics) {
        const isExpected = !jvmOnlyMetrics.includes(name) && (roles.includes("all") || roles.includes(role));
        expect(families.get(name)?.type, `${name} on the ${role}`).to.equal(
          isExpected ? expectedType : undefined,
        );
        if (!isExpected || labels.length === 0) continue;
        const labelNames = new Set(
          families.get(name)?.samples.flatMap((sample) => Object.keys(sample.labels)),
        );
        if (labelNames.size > 0)
          expect([...labelNames].toSorted(), `${name} on the ${role}`).to.deep.equal(labels);
      }
    }
  });

  it("exports every metric used by the alert rules and the dashboard", async () => {
    const namesOf310 = await scrapeNamesOf310();
    const scrapes = [
      ...Array.from(scrapeByRole.values(), (families) => new Map([...namesOf310, ...families])),
      parsePrometheus(formatMetrics(disconnectedStatus)),
    ];
    for (const [title, query] of [...readAlertQueries(), ...readDashboardQueries()]) {
      const missingReferences = scrapes.map((scrape) => findMissingReference(query, scrape));
      expect(missingReferences, title).to.include(null);
    }
  });

  it("selects a metric that ZooKeeper 3.10 renamed under both names in the alerts and the dashboard", async () => {
    const [namesOf39, namesOf310] = [scrapeByRole.get("leader"), await scrapeNamesOf310()];
    const isRenamed = (name: string): boolean =>
      namesOf310.has(`${name}_total`) || name.startsWith("jvm_memory_bytes_");
    for (const [title, query] of [...readAlertQueries(), ...readDashboardQueries()]) {
      const names = parseSelectors(query).selectors.map(({ name }) => name);
      const newNames = names.filter((name) => namesOf310.has(name) && namesOf39?.has(name) === false);
      expect(newNames, title).to.have.length(names.filter(isRenamed).length);
    }
  });

  it("records startup and socket closing metrics when a follower restarts", async () => {
    const [follower] = await ensemble.getFollowers();
    const leader = await ensemble.getLeader();
    await follower.stop();
    await ensemble.start([follower]);
    expect(await getNonzeroMetrics(follower)).to.include.keys(
      "startup_txns_loaded",
      "startup_txns_load_time",
    );
    expect(await getNonzeroMetrics(leader)).to.include.keys("socket_closing_time");
  });

  it("counts clients that are rejected while there is no leader", async () => {
    const followers = await ensemble.getFollowers();
    const leader = await ensemble.getLeader();
    const stepDownPromise = leader.waitForLog(/^the role is over/);
    await Promise.all(followers.map((member) => member.stop()));
    await stepDownPromise;
    const client = await RawClient.open(leader.port);
    expect(await client.connect()).to.equal(false);
    const servingPromise = waitForServing(leader);
    await ensemble.start(followers);
    await servingPromise;
    expect(await getNonzeroMetrics(leader)).to.include.keys("cnxn_closed_without_zk_server_running");
  });
});

describe("alerts", () => {
  it("are each documented in the monitoring guide or in a description annotation", () => {
    const guide = readFileSync(new URL("../../docs/monitoring/README.md", import.meta.url), "utf8");
    const documentedAlerts = Array.from(guide.matchAll(/^### (ZooKeeper\w+)$/gm), ([, name]) => name);
    const rules = readFileSync(new URL("../../deploy/monitoring/alerts.yml", import.meta.url), "utf8");
    const names = Array.from(readAlertQueries().keys());
    const undocumentedAlerts = names.filter(
      (name) =>
        !documentedAlerts.includes(name) &&
        !new RegExp(`alert: ${name}\\n(?: .+\\n)+? +description: `).test(rules),
    );
    expect(undocumentedAlerts).to.deep.equal([]);
    expect(documentedAlerts).to.deep.equal(names.filter((name) => documentedAlerts.includes(name)));
  });
});

describe("health codes", () => {
  it("are each documented in the reference", () => {
    const page = readFileSync(new URL("../../docs/reference/health-checks.md", import.meta.url), "utf8");
    const rows = page.matchAll(/^\| (.+?) \| (?:200|503) \|/gm);
    const documentedCodes = Array.from(rows).flatMap(([, cell]) => cell.replaceAll("`", "").split(", "));
    expect(documentedCodes).to.have.members(healthCodes);
  });
});

describe("test coverage of ZooKeeper's metrics", () => {
  const testDir = new URL("../", import.meta.url);
  const thisFile = "ensemble/metrics.test.ts";

  it("includes every metric that is not listed as always zero or JVM-only", () => {
    const locallyTestedMetrics = nonzeroMetrics.flatMap(([, names]) => splitNames(names));
    const restartMetrics = ["startup_txns_loaded", "startup_txns_load_time", "socket_closing_time"];
    const coveredNames = new Set([
      ...locallyTestedMetrics,
      ...restartMetrics,
      "cnxn_closed_without_zk_server_running",
      ...splitNames(metricsTestedElsewhere),
      ...alwaysZeroMetrics,
      ...jvmOnlyMetrics,
    ]);
    const serverMetrics = recordedMetrics
      .map(({ name }) => name)
      .filter((name) => !/^(process|jvm_[^p])/.test(name));
    expect(serverMetrics.filter((name) => !coveredNames.has(name) && !name.startsWith("jvm_"))).to.deep.equal(
      [],
    );
  });

  it("includes a test for every metric listed in metricsTestedElsewhere", () => {
    const testSources = readdirSync(testDir, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".test.ts") && name !== thisFile)
      .map((name) => readFileSync(new URL(name, testDir), "utf8"))
      .join("\n");
    const isReferenced = (name: string): boolean => {
      const camelCaseName = name.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase());
      return new RegExp(`\\b((zk_)?(cnt_)?${name}(_count)?|${camelCaseName})\\b`).test(testSources);
    };
    expect(splitNames(metricsTestedElsewhere).filter((name) => !isReferenced(name))).to.deep.equal([]);
  });

  it("exempts exactly the always-zero metrics that spec/metrics.md lists", () => {
    const specText = readFileSync(new URL("../spec/metrics.md", testDir), "utf8");
    const [, table = ""] = /<a id="stay"><\/a>([^]*?)\n<a id=/.exec(specText) ?? [];
    const documentedNames = Array.from(table.matchAll(/`(\w+)`/g), ([, name]) => name);
    expect(
      documentedNames.filter((name) => recordedMetrics.some((metric) => metric.name === name)).toSorted(),
    ).to.deep.equal(alwaysZeroMetrics);
  });
});
