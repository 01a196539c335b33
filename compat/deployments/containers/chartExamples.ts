import assert from "node:assert/strict";
import { check } from "../../../test/harness/results.ts";
import { findShellExample, selectCommands } from "../manual/commands.ts";
import { imageName } from "./buildImage.ts";
import { createBackupPvc } from "./chartOnCluster.ts";
import { runCommands } from "./chartOperations.ts";
import { eventually } from "./commands.ts";
import { waitForJob } from "./disasterRecovery.ts";
import type { Ensemble } from "./kubernetesEnsemble.ts";
import { execCommand } from "./kubernetesTools.ts";

/* Runs the manual's examples for the chart, in the order in which a new user meets them. */

const chartPage = "deploy/chart/README.md";
const registry = "registry.test";

export async function checkChartExamples(ensemble: Ensemble): Promise<void> {
  const runExample = (page: string, marker: string): Promise<string> =>
    runCommands(ensemble, findShellExample(page, marker));
  const setValue = async (assignment: string): Promise<void> => {
    await runCommands(ensemble, `helm upgrade zookeeper deploy/chart --reuse-values --set ${assignment}`);
    await ensemble.waitForRollout();
  };

  await check("the installation example starts three servers", async () => {
    // The cluster has no registry. installExamples.ts runs the example's docker commands.
    await execCommand("ctr", ["--namespace=k8s.io", "images", "tag", imageName, `${registry}/zabra:1`]);
    const installCommand = selectCommands(findShellExample(chartPage, "docker push"), "helm ");
    await runCommands(ensemble, `REGISTRY=${registry}\n${installCommand}`);
    await ensemble.waitForMembers(3);
  });
  await check("the kubectl exec example lists the root znode and checks a server", async () => {
    assert.match(await runExample(chartPage, "kubectl exec zookeeper-0"), /\[zookeeper\][^]*healthy/);
  });
  await check("the scaling example adds two servers", async () => {
    // The default CPU requests of five servers exceed the node's capacity.
    await setValue("resources.requests.cpu=10m");
    await runExample(chartPage, "--set replicas=5");
    await ensemble.waitForMembers(5);
  });
  await check("the --force-conflicts example returns the size to Helm after kubectl scale", async () => {
    await ensemble.kubectl("scale", "statefulset/zookeeper", "--replicas=4");
    await ensemble.waitForMembers(4);
    await runExample("docs/reference/kubernetes.md", "--force-conflicts");
    await ensemble.waitForMembers(3);
  });
  await check("the volume repair example gives a server new volumes and a copy of the data", async () => {
    const getVolume = (): Promise<string> =>
      ensemble.kubectl("get", "pvc", "data-zookeeper-2", "--output=jsonpath={.spec.volumeName}");
    await ensemble.withClient((zk) => zk.create("/app"));
    const oldVolume = await getVolume();
    await runExample("docs/kubernetes.md", "kubectl delete --wait=false pvc");
    await ensemble.waitForMembers(3);
    assert.notEqual(await getVolume(), oldVolume);
    await ensemble.withClient((zk) => zk.get("/app"), 2);
  });
  await check("the backup and restore examples roll back a subtree", async () => {
    await createBackupPvc(ensemble);
    await setValue("backup.claim=backups");
    await runExample(chartPage, "kubectl create job now");
    const log = await waitForJob(ensemble, "now");
    const [, backupName] = /^\/backups\/zookeeper\/(\S+)$/m.exec(log) ?? assert.fail(log);
    await ensemble.withClient((zk) => zk.create("/app/later"));
    await runCommands(ensemble, findShellExample(chartPage, "create job back").replace("NAME", backupName));
    await waitForJob(ensemble, "back");
    await eventually(async () =>
      assert.deepEqual(await ensemble.withClient((zk) => zk.children("/app")), []),
    );
  });
  await check("the password example makes the servers require authentication", async () => {
    await runExample(chartPage, "kubectl create secret generic users");
    await ensemble.waitForRollout();
    const encodedPassword = await ensemble.kubectl("get", "secret", "users", "--output=jsonpath={.data.app}");
    ensemble.options = { sasl: { username: "app", password: atob(encodedPassword) } };
    await ensemble.waitForMembers(3);
    await assert.rejects(ensemble.withClient((zk) => zk.create("/anonymous"), 0, {}));
  });
}
