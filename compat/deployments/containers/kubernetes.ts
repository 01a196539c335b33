// Runs deploy/kubernetes.yaml and the chart on a real single-node Kubernetes cluster. Arguments select
// the parts to run.
//
//   npx tsx compat/deployments/containers/kubernetes.ts [manifest] [examples] [plain] [secured] [kerberos]
//     [scaling] [copy] [recovery] [api]
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { deployDir } from "../deploy/image.ts";
import { buildImageArchive, imageName } from "./buildImage.ts";
import { checkChartExamples } from "./chartExamples.ts";
import { checkOnApiServer } from "./chartOnApiServer.ts";
import { checkPlainChart, checkSecuredChart } from "./chartOnCluster.ts";
import { checkKerberosChart } from "./chartOperations.ts";
import { eventually, getSkipReason, skipIfNeeded } from "./commands.ts";
import { checkCopiedVolumes } from "./copiedVolumes.ts";
import { checkDisasterRecovery } from "./disasterRecovery.ts";
import { Cluster, enterCluster, isInsideCluster } from "./kubernetesCluster.ts";
import { Ensemble } from "./kubernetesEnsemble.ts";
import { clusterPackages, execCommand, helmPackages, installCondaPackages } from "./kubernetesTools.ts";
import { getPodmanSkipReason } from "./podman.ts";
import { checkScaling } from "./scalingOnCluster.ts";

async function checkManifest(ensemble: Ensemble): Promise<void> {
  const scale = (replicas: number): Promise<string> =>
    ensemble.kubectl("scale", "statefulset/zookeeper", `--replicas=${replicas}`);
  await check("the manifest starts three servers", async () => {
    // Reduce the CPU request, because the default requests of five servers exceed the node's capacity.
    const manifest = readFileSync(join(deployDir, "kubernetes.yaml"), "utf8")
      .replace(/^( *)image: .*/m, `$1image: ${imageName}\n$1imagePullPolicy: Never`)
      .replace(/cpu: \w+/, "cpu: 10m");
    await execCommand("kubectl", ["--namespace", ensemble.namespace, "apply", "--filename=-"], manifest);
    await ensemble.waitForMembers(3);
  });
  await check("kubectl scale resizes the ensemble without losing writes", () =>
    ensemble.scaleUpAndDown(scale),
  );
  await check("clients keep their sessions during a rolling restart", () => ensemble.checkRollingRestart());
  await check("the PodDisruptionBudget allows only one eviction at a time", async () => {
    const evict = (name: string): Promise<string> => {
      const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name } };
      const path = `/api/v1/namespaces/${ensemble.namespace}/pods/${name}/eviction`;
      return execCommand("kubectl", ["create", "--raw", path, "--filename=-"], JSON.stringify(eviction));
    };
    await ensemble.kubectl("cordon", "node");
    try {
      await eventually(() => evict("zookeeper-0"));
      await assert.rejects(evict("zookeeper-1"), /disruption budget/);
    } finally {
      await ensemble.kubectl("uncordon", "node");
    }
  });
  await check("data survives scaling to one, zero and five replicas", async () => {
    await ensemble.waitForMembers(3);
    await scale(1);
    await ensemble.waitForMembers(1);
    await ensemble.withClient((zk) => zk.create("/alone"));
    await scale(0);
    await ensemble.waitForMembers(0);
    await scale(5);
    await ensemble.waitForMembers(5);
    for (const ordinal of [0, 1, 2, 3, 4]) await ensemble.withClient((zk) => zk.get("/alone"), ordinal);
  });
}

/**
 * Scenarios in execution order. `api` must come last, because it leaves nonfunctional nodes in the cluster.
 */
const scenarios = {
  manifest: checkManifest,
  examples: checkChartExamples,
  plain: checkPlainChart,
  secured: checkSecuredChart,
  kerberos: checkKerberosChart,
  scaling: checkScaling,
  copy: checkCopiedVolumes,
  recovery: checkDisasterRecovery,
  api: checkOnApiServer,
};

if (!isInsideCluster)
  skipIfNeeded(getSkipReason("containerd", "ctr", "nft", "openssl") ?? getPodmanSkipReason());
installCondaPackages(helmPackages);
const pluginDir = join(installCondaPackages(clusterPackages), "lib", "cni");
if (!isInsideCluster) enterCluster(await buildImageArchive());

const selectedNames = process.argv.slice(2, -2);
const [imageArchive, workDir] = process.argv.slice(-2);
const logDir = join(workDir, "logs");
const cluster = new Cluster(workDir, pluginDir);
try {
  for (const name of selectedNames)
    assert.ok(
      name in scenarios,
      `unknown part ${name}: expected one of ${Object.keys(scenarios).join(", ")}`,
    );
  await cluster.start(imageArchive);
  for (const [name, scenario] of Object.entries(scenarios)) {
    if (selectedNames.length > 0 && !selectedNames.includes(name)) continue;
    const ensemble = new Ensemble(cluster, name);
    mkdirSync(join(logDir, name), { recursive: true });
    await ensemble.createNamespace();
    await scenario(ensemble, join(logDir, name));
    writeFileSync(join(logDir, name, "events.txt"), await ensemble.kubectl("get", "events"));
    await execCommand("cp", ["-rT", "/var/log/pods", join(logDir, "pods")]);
    await ensemble.kubectl("delete", "statefulsets,cronjobs", "--all");
  }
} catch (error) {
  fail(error);
}
finishAndExit(logDir);
