import assert from "node:assert/strict";
import { check } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";
import { chartDir } from "./chartSamples.ts";
import { eventually } from "./commands.ts";
import type { Ensemble } from "./kubernetesEnsemble.ts";
import { execCommand } from "./kubernetesTools.ts";

/*
 * Tests bootstrap without the API server, scale-downs with killed pods, and the recovery hints that pods
 * print.
 */

const logTimeoutMs = 180_000;

function upgradeRelease({ namespace }: Ensemble, ...values: readonly string[]): Promise<string> {
  const args = ["upgrade", "--install", "zookeeper", chartDir, "--namespace", namespace, "--reuse-values"];
  return execCommand("helm", [
    ...args,
    ...["resources.requests.cpu=10m", ...values].map((value) => `--set=${value}`),
  ]);
}

/**
 * Runs a command copied from a pod's log, verbatim and without adding --namespace, in the repository root.
 */
function runVerbatim(command: string): Promise<string> {
  return execCommand("sh", ["-c", 'cd "$0" && eval "$1"', repoRoot, command]);
}

/**
 * Runs `zabra doctor` in pod 0 and returns its output. Ignores the exit code, which is 1 if a problem is
 * found.
 */
function runDoctor(ensemble: Ensemble): Promise<string> {
  return ensemble.kubectl("exec", "zookeeper-0", "--", "sh", "-c", "zabra doctor /conf/zoo.cfg; true");
}

/** Waits until a pod's log matches `pattern`, and returns the first capture group. */
function waitForLogMatch(ensemble: Ensemble, podName: string, pattern: RegExp): Promise<string> {
  return eventually(async () => {
    const log = (await ensemble.kubectl("logs", podName)).replaceAll('\\"', "'");
    return (
      pattern.exec(log)?.[1] ?? assert.fail(`${podName} has not logged ${pattern}:\n${log.slice(-2000)}`)
    );
  }, logTimeoutMs);
}

function scaleToOneAndKill(ensemble: Ensemble, ...ordinals: readonly number[]): Promise<void> {
  return ensemble.killDuringScaleDown(ordinals, () => upgradeRelease(ensemble, "replicas=1"));
}

export async function checkScaling(ensemble: Ensemble): Promise<void> {
  const assertDataPreserved = (ordinal: number): Promise<unknown> =>
    ensemble.withClient((zk) => zk.get("/kept"), ordinal);
  await check("three servers bootstrap without a service account token", async () => {
    await upgradeRelease(ensemble, "serviceAccount.automount=false");
    await ensemble.waitForMembers(3);
    await ensemble.withClient((zk) => zk.create("/kept"));
    await waitForLogMatch(ensemble, "zookeeper-0", /(no action is needed for a fixed-size ensemble)/);
    assert.match(await runDoctor(ensemble), /is healthy/);
  });
  await check("the chart rejects a scale-down without a service account token", () =>
    assert.rejects(upgradeRelease(ensemble, "replicas=1"), /without a service account token/),
  );
  await check(
    "the commands in the startup error repair a pod that has no service account token",
    async () => {
      await ensemble.kubectl("exec", "zookeeper-0", "--", "mv", "/datalog/version-2", "/datalog/moved");
      await ensemble.kubectl("delete", "pod", "zookeeper-0", "--now");
      const shellCommand = await waitForLogMatch(
        ensemble,
        "zookeeper-0",
        /open a shell on the volumes with `([^`]+)`/,
      );
      const resyncCommand = await waitForLogMatch(
        ensemble,
        "zookeeper-0",
        /resync this server from the leader by running `([^`]+)`/,
      );
      const doctorCommand = "zabra doctor /data --logs /datalog";
      assert.match(
        await runVerbatim(shellCommand.replace("-- sh;", `-- ${doctorCommand};`)),
        /is unhealthy[^]*its logs in \/datalog\/version-2 are missing/,
      );
      await runVerbatim(resyncCommand);
      await ensemble.waitForMembers(3);
      await assertDataPreserved(0);
    },
  );
  await check(
    "scaling from three servers to one loses no writes if a terminating pod is killed",
    async () => {
      await upgradeRelease(ensemble, "serviceAccount.automount=true");
      await ensemble.kubectl("delete", "pods", "--selector=app.kubernetes.io/component=server", "--now");
      await ensemble.waitForRollout();
      await ensemble.waitForMembers(3);
      await ensemble.runUnderLoad("three-one", async () => {
        await scaleToOneAndKill(ensemble, 1);
        await ensemble.waitForMembers(1);
      });
    },
  );
  await check(
    "the logged recovery command restores quorum after both terminating pods are killed",
    async () => {
      await upgradeRelease(ensemble, "replicas=3");
      await ensemble.waitForMembers(3);
      await scaleToOneAndKill(ensemble, 1, 2);
      const command = await waitForLogMatch(
        ensemble,
        "zookeeper-0",
        /no leader to remove.*: (helm upgrade [^"\n]+)/,
      );
      assert.ok((await runDoctor(ensemble)).includes(command), "zabra doctor suggests a different command");
      await runVerbatim(command);
      await ensemble.waitForMembers(3);
      await assertDataPreserved(2);
    },
  );
  await check("helm upgrade still works after the recovery command and after kubectl scale", async () => {
    await upgradeRelease(ensemble, "replicas=2");
    await ensemble.waitForMembers(2);
    await ensemble.kubectl("scale", "statefulset/zookeeper", "--replicas=3");
    await assert.rejects(upgradeRelease(ensemble), /conflict/);
    const helmCommand = `helm upgrade zookeeper deploy/chart -n ${ensemble.namespace} --reuse-values`;
    await runVerbatim(`${helmCommand} --set replicas=2 --force-conflicts`);
    await ensemble.waitForMembers(2);
    await upgradeRelease(ensemble, "replicas=1");
    await ensemble.waitForMembers(1);
    await assertDataPreserved(0);
  });
}
