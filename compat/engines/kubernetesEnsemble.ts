import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import {
  connect,
  ConnectionLossError,
  type ConnectOptions,
  type ZooKeeper,
} from "../../src/client/node/nodeClient.ts";
import type { Cluster } from "./kubernetesCluster.ts";
import { call, kubectl } from "./kubernetesTools.ts";
import { eventually } from "./programs.ts";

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

const patienceMs = 300_000;
const writerCount = 3;
const idleCount = 50;

/**
 * A client's and operator's view of the `zookeeper` StatefulSet in a namespace, deployed from the manifest or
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

  inNamespace(namespace: string): Ensemble {
    return new Ensemble(this.#cluster, namespace);
  }

  /** Creates the namespace and enforces the `restricted` Pod Security profile in it. */
  async createNamespace(): Promise<void> {
    await kubectl("create", "namespace", this.namespace);
    await kubectl("label", "namespace", this.namespace, "pod-security.kubernetes.io/enforce=restricted");
  }

  kubectl(...words: readonly string[]): Promise<string> {
    return kubectl("--namespace", this.namespace, ...words);
  }

  /** Returns the hostname of a pod, or of the Service if `ordinal` is omitted. */
  host(ordinal?: number): string {
    const name = ordinal === undefined ? "zookeeper" : `zookeeper-${ordinal}.zookeeper-members`;
    return `${name}.${this.namespace}.svc.cluster.local`;
  }

  connect(ordinal?: number, options = this.options): Promise<ZooKeeper> {
    return connect(`${this.host(ordinal)}:${options.tls === undefined ? 2181 : 2281}`, options);
  }

  async ask<T>(use: (zk: ZooKeeper) => Promise<T>, ordinal?: number, options = this.options): Promise<T> {
    const zk = await this.connect(ordinal, { ...options, sessionTimeoutMs: 6000 });
    try {
      return await use(zk);
    } finally {
      await zk.close();
    }
  }

  async pods(): Promise<Pod[]> {
    const { items }: { items: Pod[] } = JSON.parse(
      await this.#cluster.get(`/api/v1/namespaces/${this.namespace}/pods`),
    );
    return items.filter(({ metadata }) => /^zookeeper-\d+$/.test(metadata.name));
  }

  /**
   * Waits until there are exactly `count` pods, all of them are ready, and each lists exactly those pods as
   * voters.
   */
  async settled(count: number): Promise<void> {
    const ordinals = Array.from({ length: count }, (_, i) => i);
    await eventually(async () => {
      const pods = (await this.pods()).map(({ metadata, status }) => [
        metadata.name,
        status.containerStatuses?.[0].ready,
      ]);
      assert.deepEqual(
        pods,
        ordinals.map((i) => [`zookeeper-${i}`, true]),
      );
      for (const ordinal of ordinals) {
        const { data } = await this.ask((zk) => zk.get("/zookeeper/config"), ordinal);
        const lines = Buffer.from(data ?? [])
          .toString()
          .matchAll(/^server\.(\d+)=.*:(participant|observer)/gm);
        assert.deepEqual(
          [...lines].map(([, id, kind]) => `${id} ${kind}`),
          ordinals.map((i) => `${i + 1} participant`),
        );
      }
    }, patienceMs);
  }

  /** Waits until a pod's server container is running, and returns the container ID. */
  running(ordinal: number): Promise<string> {
    return eventually(async () => {
      const pod = (await this.pods()).find(({ metadata }) => metadata.name === `zookeeper-${ordinal}`);
      const container = pod?.status.containerStatuses?.[0];
      assert.ok(
        container?.state.running !== undefined && container.containerID !== undefined,
        `pod ${ordinal} does not run`,
      );
      return container.containerID.replace("containerd://", "");
    }, patienceMs);
  }

  /** Returns the ordinal of the pod whose latest log line shows the leader role. */
  async leader(): Promise<number> {
    for (const { metadata } of await this.pods()) {
      const line = await this.kubectl("logs", metadata.name, "--tail=1");
      if (/"role":"lead/.test(line)) return Number(metadata.name.split("-").at(-1));
    }
    throw new Error("no pod leads");
  }

  /**
   * Runs `steps` while clients write through the Service, then asserts that every server has all acknowledged
   * writes.
   */
  async underLoad(name: string, steps: () => Promise<void>): Promise<void> {
    const parent = `/${name}`;
    const load = { isOver: false, acknowledged: new Array<string>(), lostCount: 0, pauseMsMax: 0 };
    await eventually(() => this.ask((zk) => zk.create(parent)));
    const writing = Promise.allSettled(
      Array.from({ length: writerCount }, (_, i) => this.#write(parent, i, load)),
    );
    try {
      await steps();
    } finally {
      load.isOver = true;
    }
    for (const writer of await writing) if (writer.status === "rejected") throw writer.reason;
    assert.ok(load.acknowledged.length > 0, "nothing was written");
    for (const ordinal of (await this.pods()).keys()) {
      const read = async (zk: ZooKeeper): Promise<Set<string>> => {
        await zk.sync();
        return new Set(await zk.children(parent));
      };
      const there = await eventually(() => this.ask(read, ordinal));
      assert.deepEqual(
        load.acknowledged.filter((child) => !there.has(child)),
        [],
        `pod ${ordinal} has lost writes`,
      );
    }
    process.stdout.write(
      `${this.namespace}, ${name}: ${load.acknowledged.length} writes acknowledged and kept, ` +
        `${load.lostCount} without an answer, longest pause ${load.pauseMsMax} ms\n`,
    );
  }

  /** Writes continuously in a single session. Any error other than a connection loss is fatal. */
  async #write(
    parent: string,
    writer: number,
    load: { isOver: boolean; acknowledged: string[]; lostCount: number; pauseMsMax: number },
  ): Promise<void> {
    const zk = await this.connect(undefined, { ...this.options, sessionTimeoutMs: 40_000 });
    try {
      for (let i = 0, lastMs = Date.now(); !load.isOver; i++) {
        try {
          await zk.create(`${parent}/${writer}-${i}`);
          load.acknowledged.push(`${writer}-${i}`);
          load.pauseMsMax = Math.max(load.pauseMsMax, Date.now() - lastMs);
          lastMs = Date.now();
        } catch (error) {
          if (!(error instanceof ConnectionLossError)) throw error;
          load.lostCount++;
        }
        await pause(25);
      }
    } finally {
      await zk.close();
    }
  }

  /**
   * Checks that sessions survive a rolling restart. A client that knows only the Service address gets one
   * reconnect attempt, which must not be routed to a terminated pod.
   */
  async restartKeepsSessions(): Promise<void> {
    const options = { ...this.options, sessionTimeoutMs: 20_000 };
    const clients = await Promise.all(
      Array.from({ length: idleCount }, () => this.connect(undefined, options)),
    );
    try {
      await this.kubectl("rollout", "restart", "statefulset/zookeeper");
      await this.rolledOut();
      await Promise.all(clients.map((zk) => zk.get("/")));
    } finally {
      await Promise.allSettled(clients.map((zk) => zk.close()));
    }
  }

  rolledOut(): Promise<string> {
    return this.kubectl("rollout", "status", "statefulset/zookeeper", `--timeout=${patienceMs}ms`);
  }

  /**
   * Scales from three pods to five and back. Kills the leader while pods are joining, and kills a departing
   * pod before it can leave the ensemble.
   */
  async growAndShrink(scale: (replicas: number) => Promise<unknown>): Promise<void> {
    const kill = (id: string): Promise<string> =>
      call("ctr", ["--namespace=k8s.io", "tasks", "kill", "--signal=KILL", id]);
    const uids = async (): Promise<string[]> => (await this.pods()).map(({ metadata }) => metadata.uid);
    const before = await uids();
    await this.underLoad("three-five-three", async () => {
      const leader = await this.running(await eventually(() => this.leader()));
      await scale(5);
      await this.running(3);
      await kill(leader);
      await this.settled(5);
      // Freeze the pod so that it cannot leave the ensemble before it is killed.
      const leaving = await this.running(4);
      await call("ctr", ["--namespace=k8s.io", "tasks", "kill", "--signal=STOP", leaving]);
      await scale(3);
      await kill(leaving);
      await this.settled(3);
    });
    assert.deepEqual(await uids(), before, "the first three pods were replaced");
  }
}
