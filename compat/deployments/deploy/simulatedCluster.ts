import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createWaiter } from "../../../test/harness/poll.ts";
import { TcpProxy } from "../../../test/harness/tcpProxy.ts";
import { HostsFile, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { ApiServer } from "./apiServer.ts";
import { createImage } from "./image.ts";
import { readManifest } from "./manifest.ts";
import { Pod, serviceAccountPath } from "./pod.ts";

const podNumbers = [1, 2, 3, 4, 5];
const timeoutMs = 90_000;

/** Polls until a condition holds. Throws after `timeoutMs`. */
export const waitUntil = createWaiter({ timeoutMs, intervalMs: 20 });

/** Runs up to five pods from deploy/kubernetes.yaml without Kubernetes. Call `enterNamespace` first. */
export class SimulatedCluster {
  readonly pods: readonly Pod[];
  readonly api: ApiServer;
  readonly machines = new SimulatedHosts(podNumbers);
  readonly hostNames: HostsFile;
  /** Environment variables for pods created from this point on. */
  env: Record<string, string>;
  /** All lines that the pods have logged. */
  readonly logLines: { readonly pod: Pod; readonly line: string }[] = [];
  onLine: (pod: Pod, line: string) => void = () => undefined;

  constructor(dir: string) {
    const manifest = readManifest();
    const { metadata, spec } = manifest;
    const image = createImage(dir);
    mkdirSync(join(image, serviceAccountPath), { recursive: true });
    this.hostNames = new HostsFile(
      this.machines,
      podNumbers,
      dir,
      (podNumber) => `${metadata.name}-${podNumber - 1}.${spec.serviceName}`,
    );
    this.api = new ApiServer(dir, manifest, () => this.pods);
    this.env = Object.fromEntries(
      spec.template.spec.containers[0].env.flatMap(({ name, value }) =>
        value === undefined ? [] : [[name, value]],
      ),
    );
    const onLog = (pod: Pod, line: string): void => {
      this.logLines.push({ pod, line });
      this.onLine(pod, line);
    };
    const {
      api: { serviceAccountDir },
      machines,
    } = this;
    const deps = { dir, image, serviceAccountDir, manifest, machines, onLog, getEnv: () => this.env };
    this.pods = podNumbers.map((podNumber) => new Pod(podNumber, deps));
  }

  /** The pods that should exist at the StatefulSet's current replica count. */
  get desiredPods(): readonly Pod[] {
    return this.pods.slice(0, this.api.replicas);
  }

  /**
   * Starts the API server and the Service, which routes connections to ready pods. Resolves with the
   * Service's port.
   */
  async start(): Promise<number> {
    Object.assign(this.env, await this.api.listen());
    for (const pod of this.pods)
      void (async (): Promise<never> => {
        for (; ; await sleep(pod.isReady ? 300 : 50)) await pod.probe();
      })();
    let requestCount = 0;
    const service = await TcpProxy.start(() => {
      const readyPods = this.pods.filter(({ isReady }) => isReady);
      const pod = readyPods.at(requestCount++ % readyPods.length);
      return pod === undefined ? undefined : { host: pod.address, port: 2181 };
    });
    return service.port;
  }

  /**
   * Whether only the desired pods are running, and each is ready and lists exactly the desired pods as
   * members.
   */
  get isSettled(): boolean {
    const members = this.desiredPods.map(({ number: podNumber }) => podNumber).join();
    return this.pods.every((pod) =>
      this.desiredPods.includes(pod) ? pod.isReady && pod.readMembers() === members : !pod.isRunning,
    );
  }

  /** Throws if any pod has logged an error. */
  expectNoErrors(): void {
    const errorEntry = this.logLines.find(({ line }) => /"level":(50|60|"error"|"fatal")/.test(line));
    if (errorEntry !== undefined) throw new Error(`${errorEntry.pod.name}: ${errorEntry.line}`);
  }
}
