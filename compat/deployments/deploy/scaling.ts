/**
 * Scales the StatefulSet from deploy/kubernetes.yaml without Kubernetes while clients write, and kills
 * pods in the middle of a reconfiguration. After each check, every pod must have every acknowledged write.
 *
 *   npx tsx compat/deployments/deploy/scaling.ts [--all] [--only pattern]
 *
 * `--all` adds every kill at every step of 3 → 5 → 3 and 3 → 1 → 3, other scale-downs, every API server
 * failure mode, and cases that cannot recover automatically. With `--all`, the ensemble starts with
 * reconfiguration disabled.
 */
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connect, NoAuthError } from "../../../src/client/node/nodeClient.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { enterNamespace } from "../../harness/networkNamespaces.ts";
import { getSkipReason, skipIfNeeded } from "../containers/commands.ts";
import { ensureKubernetesTools } from "./image.ts";
import type { Pod } from "./pod.ts";
import { killTargets, scheduleKill, type KillOptions } from "./scalingFaults.ts";
import { SimulatedCluster, waitUntil } from "./simulatedCluster.ts";
import { WriteLoad } from "./writeLoad.ts";

const { values } = parseArgs({
  options: { all: { type: "boolean" }, only: { type: "string", default: "" } },
});

skipIfNeeded(getSkipReason("bwrap", "unshare", "ip"));
// Downloads need the real network.
ensureKubernetesTools();
enterNamespace();
const tempDir = mkdtempSync(join(tmpdir(), "zabra-scaling-"));
const cluster = new SimulatedCluster(tempDir);
const port = await cluster.start();
const { api } = cluster;
const [firstPod, secondPod, thirdPod] = cluster.pods;
const load = new WriteLoad();
/** Pods that stay pending, as if no node had capacity for them. */
const pendingPods = new Set<Pod>();

/** Simulates the StatefulSet controller and the kubelet. */
async function runController(): Promise<never> {
  for (; ; await sleep(50))
    for (const pod of cluster.pods) {
      if (!cluster.desiredPods.includes(pod)) {
        if (pod.phase === "running") pod.stop().catch(fail);
      } else if (!pod.isRunning && !pendingPods.has(pod)) await pod.start();
    }
}

const waitUntilSettled = async (): Promise<void> => {
  await waitUntil(`the ensemble has ${api.replicas} members`, () => cluster.isSettled);
};
const countLogLines = (text: string): number =>
  cluster.logLines.filter(({ line }) => line.includes(text)).length;

function readProblemReport(pod: Pod): string {
  try {
    return readFileSync(pod.getHostPath("/data/members.trouble"), "utf8");
  } catch {
    return "";
  }
}

/**
 * Waits until a pod's log contains all of the given strings, and checks that `zabra doctor` also reports
 * them.
 */
async function expectProblemReported(pod: Pod, ...phrases: readonly string[]): Promise<void> {
  const hasAllPhrases = (text: string): boolean => phrases.every((phrase) => text.includes(phrase));
  await waitUntil(`${pod.name} reports ${phrases.join(" … ")}`, () => hasAllPhrases(readProblemReport(pod)));
  await waitUntil("the problem is logged", () =>
    cluster.logLines.some((entry) => entry.pod === pod && hasAllPhrases(entry.line)),
  );
  const doctorOutput = await pod.exec("zabra", "doctor", "/conf/zoo.cfg");
  if (!hasAllPhrases(doctorOutput)) throw new Error(`unexpected zabra doctor output:\n${doctorOutput}`);
}

async function scale(replicas: number): Promise<void> {
  api.replicas = replicas;
  await waitUntilSettled();
}

/** Force-deletes the given pods and runs `action` before they are recreated. */
async function withPodsDown(targets: readonly Pod[], action: () => void | Promise<void>): Promise<void> {
  for (const pod of targets) pendingPods.add(pod);
  await Promise.all(targets.map((pod) => pod.stop("SIGKILL")));
  await action();
  for (const pod of targets) pendingPods.delete(pod);
}

const deleteVolumes = (...targets: readonly Pod[]): Promise<void> =>
  withPodsDown(targets, () => targets.forEach((pod) => pod.deleteVolumes()));

async function scaleWithKill(replicas: number, killOptions: KillOptions): Promise<string> {
  const getKillState = scheduleKill(cluster, killOptions);
  api.replicas = replicas;
  // If both terminating pods are killed, quorum is lost and the remaining pod reports how to recover.
  const isStuck = (): boolean =>
    replicas === 1 &&
    killOptions.victim === "all" &&
    readProblemReport(firstPod).includes("there is no leader to remove");
  await waitUntil("the kill is triggered", () => getKillState() !== "waiting");
  await waitUntil("the ensemble settles or reports why it cannot", () => cluster.isSettled || isStuck());
  if (!isStuck()) return getKillState();
  await expectProblemReported(firstPod, "kubectl -n zoo scale statefulset/zookeeper --replicas=");
  await scale(Number(/--replicas=(\d)/.exec(readProblemReport(firstPod))?.[1]));
  await scale(replicas);
  return `${getKillState()}, manual recovery required`;
}

async function checkUnderLoad(name: string, run: () => Promise<string | void>): Promise<void> {
  if (!new RegExp(values.only).test(name)) return;
  await check(name, async () => {
    const [startMs, { size: acknowledgedBefore }, { unacknowledged: unacknowledgedBefore }] = [
      performance.now(),
      load.acknowledged,
      load,
    ];
    load.longestGapMs = 0;
    const note = await run();
    await waitUntilSettled();
    await load.expectAllWritesOn(cluster.desiredPods);
    process.stdout.write(
      `${name}: ${Math.round((performance.now() - startMs) / 1000)} s, ${load.acknowledged.size - acknowledgedBefore} writes, ` +
        `${load.unacknowledged - unacknowledgedBefore} unacknowledged, longest gap ${Math.round(load.longestGapMs)} ms${note ? `; ${note}` : ""}\n`,
    );
  });
  // Restore a three-member ensemble after a failure, because each check starts from the state that the
  // previous check leaves behind.
  if (!cluster.isSettled) await scale(3).catch(() => finishAndExit(tempDir));
}

const checkScalingWithKill = (replicas: number, killOptions: KillOptions): Promise<void> =>
  checkUnderLoad(
    `scales 3 → ${replicas} → 3 with ${killOptions.victim} killed at step ` +
      `${killOptions.step}${killOptions.pauseFollowers ? " before the commit" : ""}`,
    async () => [await scaleWithKill(replicas, killOptions), await scaleWithKill(3, killOptions)].join(" / "),
  );

/** Scales down and kills a pod that is being removed, before the leader can notice the new replica count. */
const checkKillBeforeRemoval = (fromReplicas: number, toReplicas: number, victim: Pod): Promise<void> =>
  checkUnderLoad(
    `scales ${fromReplicas} → ${toReplicas} with ${victim.name} killed before its removal`,
    async () => {
      await scale(fromReplicas);
      victim.signal("SIGKILL");
      await scale(toReplicas);
      await load.expectAllWritesOn(cluster.desiredPods);
      await scale(3);
    },
  );

/** Runs `action` while the pods cannot query the API server. */
async function withApiFault(fault: 403 | "hang" | "no token", action: () => Promise<void>): Promise<void> {
  const tokenFile = join(api.serviceAccountDir, "token");
  if (fault === "no token") renameSync(tokenFile, `${tokenFile}.hidden`);
  else api.fault = fault;
  try {
    await action();
  } finally {
    if (fault === "no token") renameSync(`${tokenFile}.hidden`, tokenFile);
    api.fault = null;
  }
}

const { env: originalEnv } = cluster;
if (values.all === true)
  cluster.env = Object.fromEntries(
    Object.entries(originalEnv).filter(([name]) => !name.startsWith("ZABRA_")),
  );
await withApiFault("no token", async () => {
  void runController();
  await waitUntil("all pods are ready", () => cluster.desiredPods.every(({ isReady }) => isReady));
});
await load.start(port);
if (values.all === true) {
  // Apply the new manifest with five replicas. Membership must not change while any pod still has the old
  // settings.
  cluster.env = originalEnv;
  api.replicas = 5;
  await waitUntil("all pods are ready", () => cluster.desiredPods.every(({ isReady }) => isReady));
  for (const pod of cluster.desiredPods.toReversed()) {
    if (countLogLines("adding server") > 0)
      fail(new Error(`a member was added before ${pod.name} was replaced`));
    await pod.stop();
    await waitUntil("the replaced pod is ready", () => pod.isReady);
  }
  await waitUntilSettled();
  api.replicas = 3;
}
await checkUnderLoad("three pods form an ensemble", waitUntilSettled);

await checkUnderLoad("scales 3 → 5 → 3 without losing sessions", async () => {
  const departureCount = countLogLines("has left the ensemble");
  await scale(5);
  await load.expectAllWritesOn(cluster.desiredPods);
  await scale(3);
  await waitUntil(
    "both pods log that they have left the ensemble",
    () => countLogLines("has left the ensemble") === departureCount + 2,
  );
  if (load.errors.length > 0) throw new Error(load.errors[0]);
  cluster.expectNoErrors();
  if (countLogLines("initialize") > 0) throw new Error("a pod suggested giving empty servers a vote");
  const doctorOutput = await thirdPod.exec("zabra", "doctor", "/conf/zoo.cfg");
  if (/member/.test(doctorOutput.split("\nnote: ")[0]) || doctorOutput === "")
    throw new Error(`unexpected zabra doctor output:\n${doctorOutput}`);
});

await checkUnderLoad("rejects a client's reconfig request with NoAuth", async () => {
  await using client = await connect(`${firstPod.address}:2181`);
  const error: unknown = await client.reconfigure({ leave: [3] }).catch((cause: unknown) => cause);
  if (!(error instanceof NoAuthError)) throw new Error(`expected NoAuthError, got ${String(error)}`);
});

await checkUnderLoad("keeps all five members when scaled to 0 and back", async () => {
  await scale(5);
  const removalCount = countLogLines("removing server");
  await scale(0);
  await scale(5);
  if (countLogLines("removing server") !== removalCount) throw new Error("a member was removed");
  // Delete the data of two of the three original members while the third is down.
  await withPodsDown([thirdPod], async () => {
    await deleteVolumes(firstPod, secondPod);
    await waitUntil("the empty pods learn the membership", () =>
      [firstPod, secondPod].every((pod) => pod.readMembers() === "1,2,3,4,5"),
    );
  });
  await waitUntilSettled();
  await scale(3);
});

await checkUnderLoad("scales 3 → 1 → 3 when the two returning pods have no data", async () => {
  await scale(1);
  await withPodsDown([firstPod], async () => {
    await deleteVolumes(secondPod, thirdPod);
    api.replicas = 3;
    const electionCount = countLogLines("LOOKING");
    await waitUntil("both pods start a leader election", () => countLogLines("LOOKING") >= electionCount + 2);
    // Wait much longer than an election between the two empty pods would take.
    await sleep(2000);
    if (secondPod.isReady || thirdPod.isReady) throw new Error("the empty pods bootstrapped a new ensemble");
  });
});

await checkKillBeforeRemoval(2, 1, secondPod);

if (values.all !== true) await checkScalingWithKill(5, { step: 1, victim: "leader", pauseFollowers: true });
else {
  await checkUnderLoad("keeps the membership unchanged when the API server returns 403", async () => {
    api.fault = 403;
    await thirdPod.stop();
    await expectProblemReported(firstPod, "returned status 403", "a Role");
    if (firstPod.readMembers() !== "1,2,3") throw new Error("the membership changed");
    api.fault = null;
    await waitUntil("the problem report is cleared", () => readProblemReport(firstPod) === "");
  });
  for (const fault of [403, "hang", "no token"] as const)
    await checkUnderLoad(`a pod that lost its volumes rejoins without the API server (${fault})`, () =>
      withApiFault(fault, async () => {
        await deleteVolumes(firstPod);
        await waitUntilSettled();
        await expectProblemReported(firstPod, "no action is needed for a fixed-size ensemble");
        const doctorOutput = await firstPod.exec("zabra", "doctor", "/conf/zoo.cfg");
        if (!doctorOutput.includes("is healthy"))
          throw new Error(`unexpected zabra doctor output:\n${doctorOutput}`);
        await firstPod.stop();
        await waitUntilSettled();
      }),
    );
  await checkUnderLoad(
    "three empty pods out of five do not bootstrap a new ensemble without the API server",
    async () => {
      await scale(5);
      const [fourthPod] = cluster.pods.slice(3);
      await withApiFault(403, async () => {
        await withPodsDown([firstPod, secondPod], async () => {
          await load.expectAllWritesOn([fourthPod]);
          for (const pod of [firstPod, secondPod]) pod.deleteVolumes();
          await deleteVolumes(thirdPod);
        });
        await expectProblemReported(
          fourthPod,
          "lost their data: servers 1, 2, 3",
          "exec zookeeper-0 -- touch /data/initialize",
        );
        await withPodsDown([firstPod], () => writeFileSync(firstPod.getHostPath("/data/initialize"), ""));
        await waitUntilSettled();
      });
      await scale(3);
    },
  );
  await checkUnderLoad("reports how to undo a scale-down made while the API server is unavailable", () =>
    withApiFault(403, async () => {
      api.replicas = 1;
      await withPodsDown([firstPod], () => undefined);
      await expectProblemReported(
        firstPod,
        "The desired size is unknown",
        "returned status 403",
        "--replicas=3",
      );
      await scale(3);
    }),
  );
  for (const [fromReplicas, toReplicas, victim] of [
    [3, 1, secondPod],
    [3, 1, thirdPod],
    [3, 2, thirdPod],
    [5, 1, secondPod],
    [5, 1, cluster.pods[4]],
  ] as const)
    await checkKillBeforeRemoval(fromReplicas, toReplicas, victim);
  for (const victim of ["leader", "subject", "all"] as const)
    for (const pauseFollowers of [true, false])
      await checkUnderLoad(
        `scales 2 → 1 with ${victim} killed at the proposal${pauseFollowers ? " before the commit" : ""}`,
        async () => {
          await scale(2);
          // Manual recovery is acceptable only if all pods are killed, because in that case the restarted
          // server 1 cannot prove that its log is complete.
          const note = await scaleWithKill(1, { step: 1, victim, pauseFollowers });
          await scale(3);
          return note;
        },
      );
  await checkUnderLoad("reports a pod that is still missing after a scale-up", async () => {
    await withPodsDown([thirdPod, cluster.pods[4]], async () => {
      api.replicas = 5;
      await expectProblemReported(firstPod, "specifies a size of 5", "does not include server 5");
      if (firstPod.readMembers() !== "1,2,3,4")
        throw new Error(`unexpected members: ${firstPod.readMembers()}`);
    });
    await waitUntilSettled();
    await scale(3);
  });
  await checkUnderLoad("waits for an operator when two of three pods lose their volumes", async () => {
    // With the first pod down, every write needs the third pod's ack, so the third pod has all acknowledged
    // writes.
    await withPodsDown([firstPod], async () => {
      await load.expectAllWritesOn([thirdPod]);
      firstPod.deleteVolumes();
      await deleteVolumes(secondPod);
    });
    await expectProblemReported(
      thirdPod,
      "lost their data: servers 1, 2",
      "exec zookeeper-0 -- touch /data/initialize",
      "allow only server 1 to vote",
    );
    const doctorOutput = await thirdPod.exec("zabra", "doctor", "/conf/zoo.cfg");
    if (!doctorOutput.includes("data loss: unknown"))
      throw new Error(`unexpected zabra doctor output:\n${doctorOutput}`);
    if (cluster.pods.some(({ isReady }) => isReady)) throw new Error("a pod became ready unexpectedly");
    await withPodsDown([firstPod], () => writeFileSync(firstPod.getHostPath("/data/initialize"), ""));
  });
  await checkUnderLoad("a pod that has lost only its transaction logs does not start", async () => {
    await withPodsDown([thirdPod], () => rmSync(thirdPod.getHostPath("/datalog"), { recursive: true }));
    await waitUntil(
      "the pod logs why it cannot start",
      () => countLogLines("its logs in /datalog/version-2 are missing") > 0,
    );
    await deleteVolumes(thirdPod);
  });
  await checkUnderLoad(
    "does not bootstrap a new ensemble if stale DNS points a member's name at an empty pod",
    async () => {
      // Every write needs the third pod's ack, so the third pod has all acknowledged writes.
      await withPodsDown([firstPod], async () => {
        await load.expectAllWritesOn([thirdPod]);
        await scale(0);
      });
      for (const pod of cluster.pods) if (pod !== thirdPod) pod.deleteVolumes();
      await withPodsDown([thirdPod], async () => {
        writeFileSync(
          "/etc/hosts",
          readFileSync("/etc/hosts", "utf8").replace(thirdPod.address, secondPod.address),
        );
        api.replicas = 3;
        await expectProblemReported(firstPod, "will not bootstrap an ensemble", "no response from server 3");
        cluster.hostNames.publish();
      });
      await expectProblemReported(thirdPod, "exec zookeeper-0 -- touch /data/initialize");
      await withPodsDown([firstPod], () => writeFileSync(firstPod.getHostPath("/data/initialize"), ""));
    },
  );
  await checkUnderLoad(
    "terminating pods wait to be removed from the ensemble despite API server errors",
    async () => {
      api.fault = 429;
      api.replicas = 1;
      await waitUntil("both pods are terminating", () =>
        [secondPod, thirdPod].every(({ phase }) => phase !== "running"),
      );
      await sleep(1500);
      api.fault = null;
      await waitUntilSettled();
      await scale(3);
    },
  );
  await checkUnderLoad(
    "a single empty pod does not bootstrap an ensemble while other pods' volumes exist",
    async () => {
      await scale(0);
      firstPod.deleteVolumes();
      api.replicas = 1;
      await expectProblemReported(
        firstPod,
        "will not bootstrap an ensemble",
        "no response from servers 2, 3",
      );
      api.replicas = 3;
    },
  );
  for (const replicas of [5, 1])
    for (const step of [1, 2])
      for (const victim of killTargets)
        for (const pauseFollowers of [true, false])
          await checkScalingWithKill(replicas, { step, victim, pauseFollowers });
}

await check("the entire run has at most one bootstrap, and at most one leader per epoch", async () => {
  await load.stop();
  const epochs = cluster.logLines.flatMap(({ line }) => /leader in epoch (\d+)/.exec(line)?.[1] ?? []);
  if (epochs.length === 0 || new Set(epochs).size < epochs.length)
    throw new Error(`epochs: ${epochs.join()}`);
  const bootstrapCount = countLogLines("this server is bootstrapping a new ensemble");
  if (bootstrapCount !== (values.all === true ? 0 : 1))
    throw new Error(`unexpected number of bootstrapped ensembles: ${bootstrapCount}`);
});
process.stdout.write(
  `${load.acknowledged.size} writes acknowledged; ${load.errors.length} errors other than connection loss\n`,
);
await withPodsDown(cluster.pods, () => finishAndExit(tempDir));
