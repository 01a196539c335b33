import assert from "node:assert/strict";
import { check } from "../ensemble/checks.ts";
import { chart, render, samples } from "./chartSamples.ts";
import type { Ensemble } from "./kubernetesEnsemble.ts";
import { apply, call, kubectl } from "./kubernetesTools.ts";
import { eventually } from "./programs.ts";

/* What the API server and the scheduler make of the chart. No pod runs. */

/** Stand for those of cert-manager and the Prometheus Operator, and take any field. */
async function addKinds(): Promise<void> {
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  for (const [group, kind] of [
    ["cert-manager.io", "Certificate"],
    ["monitoring.coreos.com", "ServiceMonitor"],
  ]) {
    const plural = `${kind.toLowerCase()}s`;
    const versions = [{ name: "v1", served: true, storage: true, schema }];
    await apply({
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
    });
  }
  await kubectl("wait", "--for=condition=Established", "customresourcedefinitions", "--all");
}

/** Nodes without a kubelet, most of them in one zone, and volumes that fit anywhere. */
async function addNodes(zones: readonly string[]): Promise<void> {
  const nodes = zones.map((zone, i) => {
    const name = `${zone}${i}`;
    const labels = { pool: "paper", "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone };
    // The scheduler by itself would prefer the large ones.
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
  await apply(...nodes, ...volumes);
}

export async function checkOnApiServer(ensemble: Ensemble): Promise<void> {
  const { namespace } = ensemble;
  await addKinds();
  await kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/warn=restricted");
  for (const [name, values] of Object.entries(samples)) {
    await check(`the API server takes the chart without a warning: ${name}`, async () => {
      const words = [
        "create",
        "--dry-run=server",
        "--validate=strict",
        "--warnings-as-errors",
        "--filename=-",
      ];
      await call("kubectl", ["--namespace", namespace, ...words], await render(values, namespace));
    });
  }
  await check("by default, three servers go to three zones", async () => {
    await addNodes(["a", "a", "a", "b", "c"]);
    const values = {
      nodeSelector: { pool: "paper" },
      tolerations: [{ operator: "Exists" }],
      storage: { class: "paper" },
    };
    await call(
      "helm",
      ["install", "zookeeper", chart, "--namespace", namespace, "--values", "-"],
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
