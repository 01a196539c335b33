/**
 * Changes only the image of Bitnami's Helm chart, without Kubernetes. Three ZooKeeper servers run in pods
 * that are laid out as in the chart. While clients write, the pods are replaced with Zabra's, and then rolled
 * back. As in a StatefulSet, each pod gets a new IP address, and the update continues as soon as the chart's
 * readiness probe passes.
 *
 *   npx tsx compat/deployments/deploy/bitnamiChart.ts [--customized]
 *
 * --customized enables client and quorum authentication, and sets `dataLogDir`.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { check, finishAndExit, totals } from "../../../test/harness/results.ts";
import { TcpProxy } from "../../../test/harness/tcpProxy.ts";
import { enterNamespace, HostsFile, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { repoRoot } from "../../harness/paths.ts";
import {
  BitnamiPod,
  createImages,
  credentials,
  getHostname,
  podNumbers,
  type ImageKind,
} from "./bitnamiPod.ts";
import { waitUntil } from "./simulatedCluster.ts";
import { WriteLoad } from "./writeLoad.ts";

const { values } = parseArgs({ options: { customized: { type: "boolean", default: false } } });
const isCustomized = values.customized;
const clientOptions = isCustomized ? { sasl: credentials } : {};
const servicePort = 2181;
const dnsDelayMs = 1000;

// Downloads need the real network.
execFileSync(join(repoRoot, "compat/launch/apache"), ["--fetch"], { stdio: "inherit" });
enterNamespace();
const dir = mkdtempSync(join(tmpdir(), "zabra-bitnami-"));
const machines = new SimulatedHosts(podNumbers);
const hostsFile = new HostsFile(machines, podNumbers, dir, getHostname);
const cacheDir = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
const deps = { dir, images: createImages(dir), machines, cacheDir, isCustomized };
const pods = podNumbers.map((podNumber) => new BitnamiPod(podNumber, deps));

let connectionCount = 0;
await TcpProxy.start(() => {
  const readyPods = pods.filter(({ isReady }) => isReady);
  return { host: (readyPods[connectionCount++ % readyPods.length] ?? pods[0]).address, port: 2181 };
}, servicePort);

/** Tells the servers apart by the AdminServer's `/livez`, which only Zabra has. */
async function detectImage({ address }: BitnamiPod): Promise<ImageKind> {
  const response = await fetch(`http://${address}:8080/livez`).catch(() => null);
  return response?.ok === true ? "Zabra" : "ZooKeeper";
}

await Promise.all(pods.map((pod) => pod.start("ZooKeeper")));
await waitUntil("the ZooKeeper pods are ready", () => pods.every(({ isReady }) => isReady));
const owner = await connect(`127.0.0.1:${servicePort}`, { ...clientOptions, sessionTimeoutMs: 40_000 });
await owner.create("/held", "", { mode: "ephemeral" });
// Bitnami's image restricts the root znode on the first start.
if (isCustomized) await owner.setAcl("/", [{ scheme: "sasl", id: credentials.username, perms: "cdrwa" }]);
const load = new WriteLoad(clientOptions);
await load.start(servicePort);
await load.expectAllWritesOn(pods);

let lastOctet = 100;
for (const kind of ["Zabra", "ZooKeeper"] as const) {
  await check(`a rolling update to ${kind} keeps every acknowledged write`, async () => {
    for (const pod of pods.toReversed()) {
      await pod.stop();
      machines.reassignAddresses(new Map([[pod.number, `10.0.0.${++lastOctet}`]]));
      // The kubelet gives a pod its own address at once. ZooKeeper resolves that address only at startup.
      if (kind === "ZooKeeper") hostsFile.publish();
      await pod.start(kind);
      setTimeout(() => hostsFile.publish(), dnsDelayMs);
      await waitUntil(`${pod.name} is ready`, () => pod.isReady);
    }
    await load.expectAllWritesOn(pods);
    assert.deepEqual(await Promise.all(pods.map(detectImage)), [kind, kind, kind]);
    const gapMs = Math.round(load.longestGapMs);
    process.stdout.write(`${kind}: ${load.acknowledged.size} writes so far, longest pause ${gapMs} ms\n`);
    load.longestGapMs = 0;
  });
  await check(`a rolling update to ${kind} keeps the sessions, and restarts no container`, async () => {
    assert.deepEqual([...load.errors, ...pods.flatMap(({ problems }) => problems)], []);
    assert.ok((await owner.children("/")).includes("held"));
  });
  if (totals.failed > 0) break;
}
await Promise.all(pods.map((pod) => pod.stop()));
finishAndExit(dir);
