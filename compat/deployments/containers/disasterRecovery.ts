import assert from "node:assert/strict";
import { check } from "../../../test/harness/results.ts";
import { findShellExample } from "../manual/commands.ts";
import { chartDir, password } from "./chartSamples.ts";
import { eventually } from "./commands.ts";
import type { Ensemble } from "./kubernetesEnsemble.ts";
import { applyResources, execCommand } from "./kubernetesTools.ts";

/*
 * Tests the chart's backup and restore jobs and the commands in docs/disaster-recovery.md with running pods.
 */

const retainedBackupCount = 1;
const timeoutMs = 360_000;
const chartValues = {
  resources: { requests: { cpu: "10m" } },
  logins: { secret: "users" },
  backup: { claim: "backups", schedule: "* * * * *", keep: retainedBackupCount },
};

function installChart({ namespace }: Ensemble): Promise<string> {
  const args = ["install", "zookeeper", chartDir, "--namespace", namespace, "--values=-"];
  return execCommand("helm", args, JSON.stringify(chartValues));
}

/**
 * Finds the code block in docs/disaster-recovery.md that contains `marker`, and runs it in the ensemble's
 * namespace.
 */
function runDocumentedCommands({ namespace }: Ensemble, marker: string, backup = ""): Promise<string> {
  const block = findShellExample("docs/disaster-recovery.md", marker);
  const prelude = 'namespace=$0 backup=$1; kubectl() { command kubectl --namespace "$namespace" "$@"; }';
  return execCommand("bash", ["-eo", "pipefail", "-c", `${prelude}\n${block}`, namespace, backup]);
}

/** Runs a Job from one of the CronJobs, asserts that it succeeds, and returns its log. */
async function runJob(
  ensemble: Ensemble,
  kind: "backup" | "restore",
  name: string,
  ...envVars: readonly string[]
): Promise<string> {
  const args = ["create", "job", name, `--from=cronjob/zookeeper-${kind}`, "--dry-run=client", "-oyaml"];
  let jobManifest = await ensemble.kubectl(...args);
  if (envVars.length > 0)
    jobManifest = await execCommand(
      "kubectl",
      ["set", "env", "--local", "-f-", "-oyaml", ...envVars],
      jobManifest,
    );
  await execCommand("kubectl", ["--namespace", ensemble.namespace, "create", "-f-"], jobManifest);
  return waitForJob(ensemble, name);
}

/** Waits until a Job has finished, asserts that it succeeded, and returns its log. */
export async function waitForJob(ensemble: Ensemble, name: string): Promise<string> {
  const finishedCondition = "--for=jsonpath={.status.conditions[0].status}=True";
  await ensemble.kubectl("wait", `job/${name}`, finishedCondition, `--timeout=${timeoutMs}ms`);
  const log = await ensemble.kubectl("logs", `job/${name}`);
  assert.equal(await ensemble.kubectl("get", "job", name, "--output=jsonpath={.status.succeeded}"), "1", log);
  return log;
}

/**
 * Backs up and overwrites two ACL-protected znodes, then restores first a single znode and then the whole
 * tree.
 */
export async function checkBackupAndRestore(ensemble: Ensemble, name: string): Promise<void> {
  const paths = [`/${name}-one`, `/${name}-two`];
  const ownerOptions = { ...ensemble.options, auth: [{ scheme: "digest", auth: "owner:secret" }] };
  const runAsOwner: Ensemble["withClient"] = (action) => ensemble.withClient(action, undefined, ownerOptions);
  const readValues = (): Promise<string[]> =>
    runAsOwner(async (zk) => {
      await zk.sync();
      return Promise.all(paths.map(async (path) => Buffer.from((await zk.get(path)).data ?? []).toString()));
    });
  await runAsOwner((zk) => Promise.all(paths.map((path) => zk.create(path, "saved", { acl: "creator" }))));
  const log = await runJob(ensemble, "backup", `${name}-backup`);
  const [, backup] = /^\/backups\/(zookeeper\/\S+)$/m.exec(log) ?? assert.fail(log);
  await runAsOwner((zk) => Promise.all(paths.map((path) => zk.set(path, "overwritten"))));
  await runJob(ensemble, "restore", `${name}-part`, `BACKUP=${backup}`, `ZNODE=${paths[0]}`);
  assert.deepEqual(await readValues(), ["saved", "overwritten"]);
  await runAsOwner((zk) => zk.delete(paths[0]));
  await runJob(ensemble, "restore", `${name}-all`, "BACKUP=zookeeper");
  assert.deepEqual(await readValues(), ["saved", "saved"]);
}

/** Waits until the CronJob has started and completed `count` more backups. */
async function waitForScheduledBackups(ensemble: Ensemble, count: number): Promise<void> {
  const template = String.raw`{range .items[*]}{.metadata.name} {.metadata.creationTimestamp} {.status.succeeded}{"\n"}{end}`;
  const startMs = Date.now();
  const completedJobs = new Set<string>();
  await eventually(async () => {
    for (const line of (await ensemble.kubectl("get", "jobs", `--output=jsonpath=${template}`)).split("\n")) {
      const [, name, createdAt] = /^(zookeeper-backup-\d+) (\S+) 1$/.exec(line) ?? [];
      if (Date.parse(createdAt) > startMs) completedJobs.add(name);
    }
    assert.ok(
      completedJobs.size >= count,
      `the schedule completed ${completedJobs.size} of ${count} backups`,
    );
  }, timeoutMs);
}

/**
 * Parses the output of the list-backups job into one list per backup history (see "Histories" in
 * docs/disaster-recovery.md).
 */
function parseHistories(log: string): { backup: string; isEmpty: boolean }[][] {
  return log
    .split(/^History .*$/m)
    .slice(1)
    .map((text) =>
      Array.from(text.matchAll(/^ {2}(\S+) .* znodes(, EMPTY)?$/gm), ([, backup, emptyMarker]) => ({
        backup,
        isEmpty: emptyMarker !== undefined,
      })),
    );
}

function readOrders(ensemble: Ensemble, ordinal: number): Promise<Record<string, string>> {
  return ensemble.withClient(async (zk) => {
    await zk.sync();
    const readOrder = async (name: string): Promise<[string, string]> => [
      name,
      Buffer.from((await zk.get(`/orders/${name}`)).data ?? []).toString(),
    ];
    return Object.fromEntries(await Promise.all((await zk.children("/orders")).map(readOrder)));
  }, ordinal);
}

/** Deletes all volumes and recovers from a backup while the backup schedule keeps running. */
export async function checkDisasterRecovery(ensemble: Ensemble): Promise<void> {
  const { namespace } = ensemble;
  const orders = Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`order-${i}`, `amount ${i}`]));
  let preDisasterBackup = "";
  ensemble.options = { sasl: { username: "app", password } };
  await check("scheduled backups include acknowledged writes", async () => {
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
    await applyResources(
      {
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name: "users", namespace },
        stringData: { app: password },
      },
      { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "backups", namespace }, spec },
    );
    await installChart(ensemble);
    await ensemble.waitForMembers(3);
    await ensemble.withClient(async (zk) => {
      await zk.create("/orders");
      for (const [name, data] of Object.entries(orders))
        await zk.create(`/orders/${name}`, data, { acl: "creator" });
    });
    await waitForScheduledBackups(ensemble, 1);
  });
  await check("retention keeps the pre-disaster backups after all volumes are lost", async () => {
    await runDocumentedCommands(ensemble, "delete pvc");
    await ensemble.waitForMembers(3);
    assert.equal(await ensemble.withClient((zk) => zk.exists("/orders")), null);
    await waitForScheduledBackups(ensemble, retainedBackupCount + 1);
    const log = await runDocumentedCommands(ensemble, "list-backups");
    const [currentHistory, previousHistory, ...otherHistories] = parseHistories(log);
    // Allow one extra backup, because a running job may not have deleted the oldest backup yet.
    assert.ok(
      currentHistory.length <= retainedBackupCount + 1 && currentHistory.every(({ isEmpty }) => isEmpty),
      log,
    );
    assert.ok(previousHistory?.[0].isEmpty === false && otherHistories.length === 0, log);
    preDisasterBackup = previousHistory[0].backup;
  });
  await check("the restore job fails if the backup to restore is ambiguous", async () => {
    const log = await runDocumentedCommands(ensemble, "job/restore", "zookeeper");
    assert.match(log, /^restore +Fail/m);
    assert.ok(log.includes(`  ${preDisasterBackup}  taken `), log);
  });
  await check("the documented commands restore every acknowledged write", async () => {
    assert.match(
      await runDocumentedCommands(ensemble, "job/restore", preDisasterBackup),
      /^restore +(Complete|SuccessCriteriaMet)/m,
    );
    for (const ordinal of [0, 1, 2]) assert.deepEqual(await readOrders(ensemble, ordinal), orders);
  });
  await check("DELETE_HISTORY deletes only the backups taken before the volumes were lost", async () => {
    await runDocumentedCommands(ensemble, "DELETE_HISTORY", preDisasterBackup);
    await execCommand("helm", ["uninstall", "zookeeper", "--namespace", namespace, "--wait"]);
    await installChart(ensemble);
    const log = await runDocumentedCommands(ensemble, "list-backups");
    const [currentHistory, ...otherHistories] = parseHistories(log);
    assert.ok(
      !currentHistory[0].isEmpty && otherHistories.length === 0 && !log.includes(preDisasterBackup),
      log,
    );
  });
}
