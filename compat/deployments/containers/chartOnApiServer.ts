import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { check } from "../../../test/harness/results.ts";
import { deployDir } from "../deploy/image.ts";
import { chartDir, extractReleasedChart, platformValues, renderChart, sampleValues } from "./chartSamples.ts";
import { eventually } from "./commands.ts";
import type { Ensemble } from "./kubernetesEnsemble.ts";
import { applyResources, execCommand, kubectl } from "./kubernetesTools.ts";

/* Tests how the API server and the scheduler handle the chart. No pods are run. */

/** Adds schemaless stub CRDs for cert-manager and the Prometheus Operator. */
async function addStubCrds(): Promise<void> {
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  for (const [group, kind] of [
    ["cert-manager.io", "Certificate"],
    ["monitoring.coreos.com", "ServiceMonitor"],
  ]) {
    const plural = `${kind.toLowerCase()}s`;
    const versions = [{ name: "v1", served: true, storage: true, schema }];
    await applyResources({
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
    });
  }
  await kubectl("wait", "--for=condition=Established", "customresourcedefinitions", "--all");
}

/** Adds a fake node (without a kubelet) for each entry in `zones`, and volumes that any node can use. */
async function addNodes(zones: readonly string[]): Promise<void> {
  const nodes = zones.map((zone, i) => {
    const name = `${zone}${i}`;
    const labels = { pool: "paper", "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone };
    // Without spread constraints, the scheduler would prefer the large nodes.
    const capacity = { cpu: zone === "a" ? "64" : "1", memory: zone === "a" ? "256Gi" : "2Gi", pods: "10" };
    return { apiVersion: "v1", kind: "Node", metadata: { name, labels }, status: { capacity } };
  });
  const volumes = Array.from({ length: 6 }, (_, i) => ({
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name: `paper-${i}` },
    spec: {
      storageClassName: "paper",
      capacity: { storage: "10Gi" },
      accessModes: ["ReadWriteOnce"],
      hostPath: { path: "/none" },
    },
  }));
  await applyResources(...nodes, ...volumes);
}

/**
 * Installs the chart of the last release with two replicas and upgrades the release to the current chart.
 */
async function checkUpgrades(directory: string): Promise<void> {
  const runHelm = (args: readonly string[], values: object): Promise<string> =>
    execCommand("helm", [...args, "--namespace=upgrades", "--values=-"], JSON.stringify(values));
  const values = { replicas: 2, nodeSelector: { pool: "none" }, storage: { class: "none" } };
  const releasedChartDir = await extractReleasedChart(directory);
  // Helm 3 uses client-side apply, and Helm 4 uses server-side apply.
  for (const isServerSide of [true, false]) {
    const name = `zk-${isServerSide}`;
    await runHelm(
      ["install", name, releasedChartDir, "--create-namespace", `--server-side=${isServerSide}`],
      values,
    );
    assert.match(
      await runHelm(["upgrade", name, chartDir, "--reuse-values"], {}),
      /WARNING: with replicas=2/,
    );
    await runHelm(["upgrade", name, chartDir], { ...platformValues, ...values, serviceAccount: { name } });
  }
  await assertDisruptionBudgets("upgrades", "zk-true");
}

/**
 * Scales the StatefulSet from 1 to 9 replicas and checks how many pods the PodDisruptionBudget protects at
 * each size.
 */
async function assertDisruptionBudgets(namespace: string, name: string): Promise<void> {
  const statusFormat = "--output=jsonpath={.status.expectedPods} {.status.desiredHealthy}";
  for (const [ordinal, protectedCount] of [1, 2, 2, 3, 4, 4, 5, 6, 6].entries()) {
    const replicas = ordinal + 1;
    assert.ok(protectedCount > replicas / 2);
    await kubectl("--namespace", namespace, "scale", "statefulset", name, `--replicas=${replicas}`);
    await eventually(async () => {
      // Kubernetes recomputes the status only when a pod or the budget changes. Scaling changes no pod if the
      // pod of an earlier size has not been deleted yet.
      await kubectl("--namespace", namespace, "annotate", "pdb", name, "--overwrite", `at=${Date.now()}`);
      const actual = await kubectl("--namespace", namespace, "get", "pdb", name, statusFormat);
      assert.equal(actual, `${replicas} ${protectedCount}`);
    });
  }
}

export async function checkOnApiServer(ensemble: Ensemble, directory: string): Promise<void> {
  const { namespace } = ensemble;
  await addStubCrds();
  await kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/warn=restricted");
  for (const [name, values] of Object.entries(sampleValues)) {
    await check(`the API server accepts the chart without warnings: ${name}`, async () => {
      const args = [
        "create",
        "--dry-run=server",
        "--validate=strict",
        "--warnings-as-errors",
        "--filename=-",
      ];
      await execCommand("kubectl", ["--namespace", namespace, ...args], await renderChart(values, namespace));
    });
  }
  await check("the PodDisruptionBudget protects a quorum at every size after a chart upgrade", () =>
    checkUpgrades(directory),
  );
  await check("the PodDisruptionBudget in kubernetes.yaml protects a quorum at every size", async () => {
    const manifest = readFileSync(join(deployDir, "kubernetes.yaml"), "utf8");
    await kubectl("create", "namespace", "budget");
    const patchedManifest = manifest.replaceAll(/^( *)accessModes:/gm, "$1storageClassName: none\n$&");
    await execCommand("kubectl", ["--namespace=budget", "apply", "--filename=-"], patchedManifest);
    await assertDisruptionBudgets("budget", "zookeeper");
  });
  await check("three servers are spread across three zones by default", async () => {
    await addNodes(["a", "a", "a", "b", "c"]);
    const values = {
      nodeSelector: { pool: "paper" },
      tolerations: [{ operator: "Exists" }],
      storage: { class: "paper" },
    };
    await execCommand(
      "helm",
      ["install", "zookeeper", chartDir, "--namespace", namespace, "--values", "-"],
      JSON.stringify(values),
    );
    const nodes = await eventually(async () => {
      const text = await ensemble.kubectl("get", "pods", "--output=jsonpath={.items[*].spec.nodeName}");
      assert.match(text, /^\w+ \w+ \w+$/);
      return text.split(" ");
    });
    assert.deepEqual(nodes.map((node) => node[0]).sort(), ["a", "b", "c"]);
  });
}
