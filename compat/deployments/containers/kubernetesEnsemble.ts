import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import {
  connect,
  ConnectionLossError,
  type ConnectOptions,
  type ZooKeeper,
} from "../../../src/client/node/nodeClient.ts";
import { eventually } from "./commands.ts";
import type { Cluster } from "./kubernetesCluster.ts";
import { execCommand, kubectl } from "./kubernetesTools.ts";

interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string };
  readonly status: {
    readonly containerStatuses?: readonly {
      readonly containerID?: string;
      readonly ready: boolean;
      readonly restartCount: number;
      readonly state: { readonly running?: object };
    }[];
  };
}

const timeoutMs = 300_000;
const writerCount = 3;
const idleClientCount = 50;

function signalContainer(id: string, signal: "STOP" | "KILL"): Promise<string> {
  return execCommand("ctr", ["--namespace=k8s.io", "tasks", "kill", `--signal=${signal}`, id]);
}

/**
 * Client and kubectl helpers for the `zookeeper` StatefulSet in a namespace, deployed from the manifest or
 * the chart.
 */
export class Ensemble {
  readonly namespace: string;
  readonly #cluster: Cluster;
  /** Client connection options. */
  options: ConnectOptions = {};

  constructor(cluster: Cluster, namespace: string) {
    this.#cluster = cluster;
    this.namespace = namespace;
  }

  withNamespace(namespace: string): Ensemble {
    return new Ensemble(this.#cluster, namespace);
  }

  /** Creates the namespace and enforces the `restricted` Pod Security profile in it. */
  async createNamespace(): Promise<void> {
    await kubectl("create", "namespace", this.namespace);
    await kubectl("label", "namespace", this.namespace, "pod-security.kubernetes.io/enforce=restricted");
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return kubectl("--namespace", this.namespace, ...args);
  }

  /** Returns the hostname of a pod, or of the Service if `ordinal` is omitted. */
  getHost(ordinal?: number): string {
    const name = ordinal === undefined ? "zookeeper" : `zookeeper-${ordinal}.zookeeper-members`;
    return `${name}.${this.namespace}.svc.cluster.local`;
  }

  connect(ordinal?: number, options = this.options): Promise<ZooKeeper> {
    return connect(`${this.getHost(ordinal)}:${options.tls === undefined ? 2181 : 2281}`, options);
  }

  async withClient<T>(
    action: (zk: ZooKeeper) => Promise<T>,
    ordinal?: number,
    options = this.options,
  ): Promise<T> {
    const zk = await this.connect(ordinal, { ...options, sessionTimeoutMs: 6000 });
    try {
      return await action(zk);
    } finally {
      await zk.close();
    }
  }

  async listPods(): Promise<Pod[]> {
    const { items }: { items: Pod[] } = JSON.parse(
      await this.#cluster.get(`/api/v1/namespaces/${this.namespace}/pods`),
    );
    return items.filter(({ metadata }) => /^zookeeper-\d+$/.test(metadata.name));
  }

  /**
   * Waits until there are exactly `count` pods, all ready, and each pod's config lists exactly those pods as
   * voters.
   */
  async waitForMembers(count: number): Promise<void> {
    const ordinals = Array.from({ length: count }, (_, i) => i);
    await eventually(async () => {
      const pods = (await this.listPods()).map(({ metadata, status }) => [
        metadata.name,
        status.containerStatuses?.[0].ready,
      ]);
      assert.deepEqual(
        pods,
        ordinals.map((i) => [`zookeeper-${i}`, true]),
      );
      for (const ordinal of ordinals) {
        const { data } = await this.withClient((zk) => zk.get("/zookeeper/config"), ordinal);
        const memberMatches = Buffer.from(data ?? [])
          .toString()
          .matchAll(/^server\.(\d+)=.*:(participant|observer)/gm);
        assert.deepEqual(
          [...memberMatches].map(([, id, role]) => `${id} ${role}`),
          ordinals.map((i) => `${i + 1} participant`),
        );
      }
    }, timeoutMs);
  }

  /** Waits until a pod's server container is running, and returns the container ID. */
  waitForContainer(ordinal: number): Promise<string> {
    return eventually(async () => {
      const pod = (await this.listPods()).find(({ metadata }) => metadata.name === `zookeeper-${ordinal}`);
      const container = pod?.status.containerStatuses?.[0];
      assert.ok(
        container?.state.running !== undefined && container.containerID !== undefined,
        `pod ${ordinal} is not running`,
      );
      return container.containerID.replace("containerd://", "");
    }, timeoutMs);
  }

  /** Returns the ordinal of the pod whose latest log line shows the leader role. */
  async findLeader(): Promise<number> {
    for (const { metadata } of await this.listPods()) {
      const line = await this.kubectl("logs", metadata.name, "--tail=1");
      if (/"role":"lead/.test(line)) return Number(metadata.name.split("-").at(-1));
    }
    throw new Error("no pod is the leader");
  }

  /**
   * Runs `action` while clients write through the Service, then asserts that every server has all
   * acknowledged writes.
   */
  async runUnderLoad(name: string, action: () => Promise<void>): Promise<void> {
    const parentPath = `/${name}`;
    const loadState = {
      isDone: false,
      acknowledged: new Array<string>(),
      connectionLossCount: 0,
      maxPauseMs: 0,
    };
    await eventually(() => this.withClient((zk) => zk.create(parentPath)));
    const writerResults = Promise.allSettled(
      Array.from({ length: writerCount }, (_, i) => this.#runWriter(parentPath, i, loadState)),
    );
    try {
      await action();
    } finally {
      loadState.isDone = true;
    }
    for (const writer of await writerResults) if (writer.status === "rejected") throw writer.reason;
    assert.ok(loadState.acknowledged.length > 0, "nothing was written");
    for (const ordinal of (await this.listPods()).keys()) {
      const readChildren = async (zk: ZooKeeper): Promise<Set<string>> => {
        await zk.sync();
        return new Set(await zk.children(parentPath));
      };
      const children = await eventually(() => this.withClient(readChildren, ordinal));
      assert.deepEqual(
        loadState.acknowledged.filter((child) => !children.has(child)),
        [],
        `pod ${ordinal} is missing acknowledged writes`,
      );
    }
    process.stdout.write(
      `${this.namespace}, ${name}: ${loadState.acknowledged.length} writes acknowledged and verified, ` +
        `${loadState.connectionLossCount} connection losses, longest pause ${loadState.maxPauseMs} ms\n`,
    );
  }

  /** Writes continuously in a single session. Any error other than a connection loss is fatal. */
  async #runWriter(
    parentPath: string,
    writerId: number,
    loadState: { isDone: boolean; acknowledged: string[]; connectionLossCount: number; maxPauseMs: number },
  ): Promise<void> {
    const zk = await this.connect(undefined, { ...this.options, sessionTimeoutMs: 40_000 });
    try {
      for (let i = 0, lastAckMs = Date.now(); !loadState.isDone; i++) {
        try {
          await zk.create(`${parentPath}/${writerId}-${i}`);
          loadState.acknowledged.push(`${writerId}-${i}`);
          loadState.maxPauseMs = Math.max(loadState.maxPauseMs, Date.now() - lastAckMs);
          lastAckMs = Date.now();
        } catch (error) {
          if (!(error instanceof ConnectionLossError)) throw error;
          loadState.connectionLossCount++;
        }
        await delay(25);
      }
    } finally {
      await zk.close();
    }
  }

  /**
   * Checks that sessions survive a rolling restart. A client that knows only the Service address gets one
   * reconnect attempt, which must not be routed to a terminated pod.
   */
  async checkRollingRestart(): Promise<void> {
    const options = { ...this.options, sessionTimeoutMs: 20_000 };
    const clients = await Promise.all(
      Array.from({ length: idleClientCount }, () => this.connect(undefined, options)),
    );
    try {
      await this.kubectl("rollout", "restart", "statefulset/zookeeper");
      await this.waitForRollout();
      await Promise.all(clients.map((zk) => zk.get("/")));
    } finally {
      await Promise.allSettled(clients.map((zk) => zk.close()));
    }
  }

  waitForRollout(): Promise<string> {
    return this.kubectl("rollout", "status", "statefulset/zookeeper", `--timeout=${timeoutMs}ms`);
  }

  /**
   * Runs `scaleDown` and kills the given pods while they terminate. Suspends them first, so that they cannot
   * leave the ensemble gracefully.
   */
  async killDuringScaleDown(ordinals: readonly number[], scaleDown: () => Promise<unknown>): Promise<void> {
    const containerIds = await Promise.all(ordinals.map((ordinal) => this.waitForContainer(ordinal)));
    const names = ordinals.map((ordinal) => `zookeeper-${ordinal}`);
    const pods = (await this.listPods()).filter(({ metadata }) => names.includes(metadata.name));
    await Promise.all(containerIds.map((id) => signalContainer(id, "STOP")));
    await scaleDown();
    // The kubelet restarts a killed container unless it has already seen the deletion of the pod.
    for (const { metadata } of pods) {
      const selector = `--field-selector=reason=Killing,involvedObject.uid=${metadata.uid}`;
      await eventually(async () => {
        const events = await this.kubectl("get", "events", selector, "--output=name");
        assert.match(events, /^event\//m, `the kubelet is not stopping ${metadata.name}`);
      });
    }
    await Promise.all(containerIds.map((id) => signalContainer(id, "KILL")));
  }

  /**
   * Scales from three pods to five and back. Kills the leader during the scale-up. During the scale-down,
   * kills a terminating pod before it can leave the ensemble.
   */
  async scaleUpAndDown(scale: (replicas: number) => Promise<unknown>): Promise<void> {
    const getPodUids = async (): Promise<string[]> =>
      (await this.listPods()).map(({ metadata }) => metadata.uid);
    const uidsBefore = await getPodUids();
    await this.runUnderLoad("three-five-three", async () => {
      const leaderContainer = await this.waitForContainer(await eventually(() => this.findLeader()));
      await scale(5);
      await this.waitForContainer(3);
      await signalContainer(leaderContainer, "KILL");
      await this.waitForMembers(5);
      await this.killDuringScaleDown([4], () => scale(3));
      await this.waitForMembers(3);
    });
    assert.deepEqual(await getPodUids(), uidsBefore, "the first three pods were replaced");
  }
}
