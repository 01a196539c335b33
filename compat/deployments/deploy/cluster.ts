/**
 * Runs the StatefulSet from deploy/kubernetes.yaml without Kubernetes. Each pod is a container on its
 * own simulated host, with the command, environment variables, mounts and user from the manifest. A pod gets
 * a new IP address on every start, and its DNS name resolves to that address only after one second. A client
 * connects to any ready pod and must keep its session while all pods are replaced, first one at a time and
 * then all at once.
 *
 *   npx tsx compat/deployments/deploy/cluster.ts [--most 5000]
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import zookeeper from "node-zookeeper-client";
import { connectClient } from "../../../test/client/nodeClient.ts";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { enterNamespace } from "../../harness/networkNamespaces.ts";
import { ensureKubernetesTools } from "./image.ts";
import type { Pod } from "./pod.ts";
import { SimulatedCluster, waitUntil } from "./simulatedCluster.ts";

const { values } = parseArgs({ options: { most: { type: "string", default: "5000" } } });
const dnsDelayMs = 1000;

// Downloads need the real network.
ensureKubernetesTools();
enterNamespace();
const tempDir = mkdtempSync(join(tmpdir(), "zabra-cluster-"));
const cluster = new SimulatedCluster(tempDir);
const port = await cluster.start();
const pods = cluster.desiredPods;

let lastOctet = 100;
/** Replaces pods with new pods at different IP addresses. Returns their time to readiness in milliseconds. */
async function replacePods(targets: readonly Pod[]): Promise<number> {
  await Promise.all(targets.map((pod) => pod.stop()));
  cluster.machines.reassignAddresses(new Map(targets.map(({ number }) => [number, `10.0.0.${++lastOctet}`])));
  const startMs = performance.now();
  await Promise.all(targets.map((pod) => pod.start()));
  setTimeout(() => cluster.hostNames.publish(), dnsDelayMs);
  await waitUntil("the replaced pods are ready", () => targets.every(({ isReady }) => isReady));
  return performance.now() - startMs;
}

async function checkReadyTimes(name: string, run: () => Promise<readonly number[]>): Promise<void> {
  await check(name, async () => {
    const readyTimesMs = await run();
    process.stdout.write(`${name}: ready after ${readyTimesMs.map((ms) => Math.round(ms)).join(", ")} ms\n`);
    if (Math.max(...readyTimesMs) > Number(values.most))
      throw new Error("the pods took too long to become ready");
  });
}

await checkReadyTimes("all pods become ready when started simultaneously", async () => [
  await replacePods(pods),
]);
await check("all pods join the ensemble without logging an error", async () => {
  await waitUntil("all pods are voting members", () => cluster.isSettled);
  cluster.expectNoErrors();
});
const client = await connectClient(`127.0.0.1:${port}`, { sessionTimeout: 10_000, spinDelay: 100 });
const { sessionId } = client;
await client.create("/held", "", zookeeper.CreateMode.EPHEMERAL);
await checkReadyTimes("each pod becomes ready during a rolling update", async () => {
  const readyTimesMs = [];
  for (const pod of pods.toReversed()) readyTimesMs.push(await replacePods([pod]));
  return readyTimesMs;
});
await checkReadyTimes("all pods become ready when replaced simultaneously", async () => [
  await replacePods(pods),
]);
await check("the client's session survives the replacement of all pods", async () => {
  if ((await client.exists("/held")) === null || client.sessionId !== sessionId)
    throw new Error("the session was lost");
});
for (const pod of pods) await check(`${pod.name} shuts down gracefully`, () => pod.stop());
finishAndExit(tempDir);
