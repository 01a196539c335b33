import assert from "node:assert/strict";
import { check } from "../../../test/harness/results.ts";
import { readCodeBlocks } from "../manual/commands.ts";
import { chartDir } from "./chartSamples.ts";
import { eventually } from "./commands.ts";
import type { Ensemble } from "./kubernetesEnsemble.ts";
import { applyResources, execCommand, kubectl } from "./kubernetesTools.ts";

/* Tests a restore drill in which the volumes of a running release are copied into another namespace. */

function installChart({ namespace }: Ensemble): Promise<string> {
  return execCommand("helm", [
    "install",
    "zookeeper",
    chartDir,
    "--namespace",
    namespace,
    "--set=resources.requests.cpu=10m",
  ]);
}

async function getVolumePath(ensemble: Ensemble, claimName: string): Promise<string> {
  await ensemble.kubectl(
    "wait",
    `pvc/${claimName}`,
    "--for=jsonpath={.status.phase}=Bound",
    "--timeout=120s",
  );
  const volumeName = await ensemble.kubectl(
    "get",
    `pvc/${claimName}`,
    "--output=jsonpath={.spec.volumeName}",
  );
  return kubectl("get", `pv/${volumeName}`, "--output=jsonpath={.spec.local.path}");
}

async function copyVolumes(source: Ensemble, target: Ensemble): Promise<void> {
  const claimNames = [0, 1, 2].flatMap((ordinal) => [
    `data-zookeeper-${ordinal}`,
    `datalog-zookeeper-${ordinal}`,
  ]);
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Gi" } } };
  await applyResources(
    ...claimNames.map((name) => ({
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name, namespace: target.namespace },
      spec,
    })),
  );
  for (const name of claimNames)
    await execCommand("cp", ["-aT", await getVolumePath(source, name), await getVolumePath(target, name)]);
}

export async function checkCopiedVolumes(production: Ensemble): Promise<void> {
  const staging = production.withNamespace("staging");
  const [adoptCommand, cleanupCommand] = readCodeBlocks("docs/reference/kubernetes.md", "sh").filter(
    (block) => block.includes("-adopt-volumes"),
  );
  await check("pods on copied volumes refuse to start and log the command to adopt them", async () => {
    await installChart(production);
    await production.waitForMembers(3);
    await production.withClient((zk) => zk.create("/orders"));
    await staging.createNamespace();
    await copyVolumes(production, staging);
    // Imitate a backup tool that restores the resources unchanged into another namespace.
    const manifest = await execCommand("helm", [
      "get",
      "manifest",
      "zookeeper",
      "--namespace",
      production.namespace,
    ]);
    await execCommand("kubectl", ["--namespace", staging.namespace, "create", "--filename=-"], manifest);
    for (const ordinal of [0, 1, 2])
      await eventually(async () => {
        const log = await staging.kubectl("logs", `zookeeper-${ordinal}`);
        assert.ok(log.includes("comes from another deployment") && log.includes(adoptCommand.trim()), log);
      });
  });
  await check(
    "adopting the copied volumes creates an ensemble that is independent of the original",
    async () => {
      await execCommand("sh", ["-c", adoptCommand]);
      await production.kubectl("delete", "pod", "zookeeper-2");
      await staging.waitForMembers(3);
      await staging.withClient((zk) => zk.delete("/orders"));
      await production.waitForMembers(3);
      for (const ordinal of [0, 1, 2]) await production.withClient((zk) => zk.get("/orders"), ordinal);
    },
  );
  await check("the new ensemble restarts after the adopt-volumes ConfigMap is deleted", async () => {
    await execCommand("sh", ["-c", cleanupCommand]);
    await staging.kubectl("delete", "pods", "--all");
    await staging.waitForMembers(3);
    const { data } = await staging.withClient((zk) => zk.get("/zookeeper/config"));
    assert.equal(
      Buffer.from(data ?? [])
        .toString()
        .match(/\.staging\.svc\./g)?.length,
      3,
    );
    await staging.kubectl("delete", "statefulsets", "--all");
  });
}
