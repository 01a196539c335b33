import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { check } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";
import { Realm, realmName } from "../kerberos/realm.ts";
import { readCodeBlocks } from "../manual/commands.ts";
import { chartDir } from "./chartSamples.ts";
import { eventually } from "./commands.ts";
import { withFrozenDnsCache } from "./kubernetesDns.ts";
import type { Ensemble } from "./kubernetesEnsemble.ts";
import { execCommand, kubectl } from "./kubernetesTools.ts";

/* Runs the procedures in the chart's README and NOTES.txt verbatim. */

function findReadmeBlock(language: string, marker: string): string {
  const block = readCodeBlocks("deploy/chart/README.md", language).find((candidate) =>
    candidate.includes(marker),
  );
  return block ?? assert.fail(`the README has no block with ${marker}`);
}

/**
 * Runs the README shell block that contains `marker`, in the ensemble's namespace. Replaces the image tag
 * with "latest", the only tag available in the cluster.
 */
function runReadmeCommands(ensemble: Ensemble, marker: string): Promise<string> {
  const block = findReadmeBlock("sh", marker);
  return runCommands(ensemble, block.replaceAll("image.tag=new", "image.tag=latest,podLabels.version=new"));
}

/** Runs commands in the checkout, with the ensemble's namespace as the current one. */
export function runCommands({ namespace }: Ensemble, commands: string): Promise<string> {
  const script = `cd "$0"
    kubectl() { command kubectl --namespace ${namespace} "$@"; }
    helm() { command helm --namespace ${namespace} "$@"; }
    ${commands}`;
  return execCommand("bash", ["-eo", "pipefail", "-c", script, repoRoot]);
}

async function getPodIds(ensemble: Ensemble): Promise<string[]> {
  return (await ensemble.listPods()).map(({ metadata }) => metadata.uid);
}

/** Runs every command that NOTES.txt prints. */
export async function checkNotesCommands(ensemble: Ensemble): Promise<void> {
  const notes = await execCommand("helm", ["get", "notes", "zookeeper", "--namespace", ensemble.namespace]);
  let output = "";
  for (const [command] of notes.matchAll(/kubectl .*/g)) {
    if (!command.includes("port-forward")) {
      output += await execCommand("sh", ["-c", command]);
      continue;
    }
    const portForwardProcess = spawn("sh", ["-c", `exec ${command}`], { stdio: "ignore" });
    try {
      const url = /https?:\/\/localhost:8080\//.exec(notes)?.[0] ?? assert.fail(notes);
      assert.match(await eventually(() => execCommand("curl", ["-fsSk", url])), /<!doctype html/i);
    } finally {
      portForwardProcess.kill();
    }
  }
  assert.match(output, /^\[.*zookeeper\]$/m);
}

/**
 * Checks that the ensemble recovers when every pod gets a new IP address while DNS still returns the old
 * addresses.
 */
export async function checkRestartWithStaleDns(ensemble: Ensemble): Promise<void> {
  const hosts = [0, 1, 2].map((ordinal) => ensemble.getHost(ordinal));
  const resolveHost = (podOrdinal: number, host: string): Promise<string> =>
    ensemble.kubectl("exec", `zookeeper-${podOrdinal}`, "--", "getent", "ahostsv4", host);
  await withFrozenDnsCache(async () => {
    // Resolve each name from another pod, because a pod finds its own name in /etc/hosts.
    const resolveAll = (): Promise<string[]> =>
      Promise.all(hosts.map((host, i) => resolveHost((i + 1) % 3, host)));
    const addressesBefore = await resolveAll();
    const startMs = Date.now();
    await runReadmeCommands(ensemble, "kubectl delete pods");
    await ensemble.waitForMembers(3);
    process.stdout.write(`${ensemble.namespace}: replaced all pods in ${Date.now() - startMs} ms\n`);
    assert.deepEqual(await resolveAll(), addressesBefore, "the DNS records were not stale");
  });
  for (const ordinal of hosts.keys())
    assert.doesNotMatch(
      await ensemble.kubectl("logs", `zookeeper-${ordinal}`),
      /certificate is not valid for/,
    );
}

/**
 * Checks the documented volume expansion. Local volumes cannot grow, so this only checks the size that a PVC
 * requests.
 */
export async function checkVolumeExpansion(ensemble: Ensemble): Promise<void> {
  const podIdsBefore = await getPodIds(ensemble);
  await kubectl("patch", "storageclass", "local", "--patch", '{"allowVolumeExpansion":true}');
  const upgradeArgs = ["upgrade", "zookeeper", chartDir, "--namespace", ensemble.namespace, "--reuse-values"];
  await assert.rejects(
    execCommand("helm", [...upgradeArgs, "--set=storage.size=20Gi"]),
    /updates to statefulset spec/,
  );
  await runReadmeCommands(ensemble, "--cascade=orphan");
  await ensemble.waitForRollout();
  await ensemble.waitForMembers(3);
  assert.deepEqual(await getPodIds(ensemble), podIdsBefore);
  const sizeFormat = "--output=jsonpath={.spec.resources.requests.storage}";
  assert.equal(await ensemble.kubectl("get", "pvc", "data-zookeeper-2", sizeFormat), "20Gi");
}

export async function checkUpgradeWithPodDown(ensemble: Ensemble): Promise<void> {
  const [, ...healthyPodIds] = await getPodIds(ensemble);
  await ensemble.runUnderLoad("pod-down", async () => {
    await kubectl("cordon", "node");
    try {
      await ensemble.kubectl("delete", "pod", "zookeeper-0");
      await assert.rejects(runReadmeCommands(ensemble, "rollout status"), /timed out/);
    } finally {
      await kubectl("uncordon", "node");
    }
    assert.deepEqual((await getPodIds(ensemble)).slice(-2), healthyPodIds);
    await runReadmeCommands(ensemble, "OnDelete");
    await ensemble.waitForRollout();
  });
  const updatedPods = await ensemble.kubectl("get", "pods", "--selector=version=new", "--output=name");
  assert.equal(updatedPods.match(/zookeeper-\d$/gm)?.length, 3);
}

/** Installs one server with the README's Kerberos values and checks that a client can authenticate. */
export async function checkKerberosChart(ensemble: Ensemble, directory: string): Promise<void> {
  await check("a client authenticates with Kerberos", async () => {
    const realm = await Realm.start(join(directory, "realm"));
    try {
      const principal = `zookeeper/${ensemble.getHost()}`;
      for (const name of [principal, "app"]) realm.addPrincipal(name);
      const jaasConfig = `Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true
        keyTab="/kerberos/keytab" principal="${principal}@${realmName}"; };`;
      const fileArgs = [
        `--from-file=${realm.writeKeytab("keytab", [principal])}`,
        `--from-literal=krb5.conf=${readFileSync(realm.config, "utf8")}`,
        `--from-literal=jaas.conf=${jaasConfig}`,
      ];
      await ensemble.kubectl("create", "secret", "generic", "kerberos", ...fileArgs);
      const args = [
        "--namespace",
        ensemble.namespace,
        "--values=-",
        "--set=replicas=1,resources.requests.cpu=10m",
      ];
      await execCommand(
        "helm",
        ["install", "zookeeper", chartDir, ...args],
        findReadmeBlock("yaml", "extraVolumeMounts"),
      );
      await ensemble.waitForMembers(1);
      process.env["KRB5_CONFIG"] = realm.config;
      const kerberos = {
        principal: "app",
        keyTab: realm.writeKeytab("app", ["app"]),
        serverPrincipal: principal,
      };
      await eventually(
        () => ensemble.withClient((zk) => zk.create("/own", "", { acl: "creator" }), undefined, { kerberos }),
        20_000,
      );
      const shellArgs = ["exec", "zookeeper-0", "--", "zkCli.sh", "get", "/own"];
      await assert.rejects(ensemble.kubectl(...shellArgs), /Insufficient permission/);
      assert.match(
        JSON.stringify((await ensemble.withClient((zk) => zk.getAcl("/own"), undefined, { kerberos })).acl),
        /"sasl".*"app"/,
      );
    } finally {
      await realm.stop();
    }
  });
}
