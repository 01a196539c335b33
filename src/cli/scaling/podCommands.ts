import { readFileSync } from "node:fs";
import { posix } from "node:path";
import type { Environment } from "../../server/config/jvmOptionPlaces.ts";
import { shellWord } from "../../node/shellWord.ts";
import type { OperatorSteps } from "./sizeSource.ts";

/** Where Kubernetes mounts a pod's token, its namespace, and the CA of the API server. */
export const serviceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount";

/** Builds the commands that an operator runs outside the pods, for the chart and for the plain manifest. */
export class PodCommands implements OperatorSteps {
  readonly #set: string;
  readonly #env: Environment;
  readonly #kubectl: string;

  constructor(set: string, env: Environment) {
    this.#set = set;
    this.#env = env;
    const namespace = env["ZABRA_NAMESPACE"] || readNamespace();
    this.#kubectl = namespace === "" ? "kubectl" : `kubectl -n ${shellWord(namespace)}`;
  }

  /** Helm owns `spec.replicas`: after `kubectl scale`, Helm 4 fails with a field conflict. */
  scale(replicas: bigint): string {
    const lead = this.#env["ZABRA_SCALE_COMMAND"] ? "run this with the chart that you installed" : "run";
    return `${lead}: ${this.#scaleCommand(`${replicas}`)}`;
  }

  initialize(sids: readonly bigint[], dataDir: string): string {
    const touch = `touch ${shellWord(posix.join(dataDir, "initialize"))}`;
    return `run: ${[...sids.map((sid) => this.exec(sid, touch)), this.restart(sids)].join(" && ")}`;
  }

  deleteData(sids: readonly bigint[]): string {
    return `run: ${this.#deleteVolumes(sids)}`;
  }

  /** Explains how to replace the data of a server with the leader's. */
  refillHint(sid: bigint): string {
    return `If the other servers have a leader, it refills this server after \`${this.#deleteVolumes([sid])}\``;
  }

  inspect(sid: bigint): string {
    const pod = this.#pod(sid);
    return `run: ${this.#kubectl} describe pod ${pod} && ${this.#kubectl} logs ${pod}`;
  }

  shell(sid: bigint): string {
    return `run: ${this.#kubectl} exec -it ${this.#pod(sid)} -- zkCli.sh`;
  }

  /** Returns the command that runs `command` in the server's container. */
  exec(sid: bigint, command: string): string {
    return `${this.#kubectl} exec ${this.#pod(sid)} -- ${command}`;
  }

  /**
   * Returns the command that runs `command` on the volumes of a server that does not start. `kubectl exec`
   * needs a running container, so it uses a temporary copy of the pod, which has no zoo.cfg.
   */
  execInCopy(sid: bigint, command: string, before: readonly string[] = []): string {
    const [kubectl, pod] = [this.#kubectl, this.#pod(sid)];
    return (
      `${kubectl} debug ${pod} --copy-to=${pod}-debug --same-node --container=zookeeper --profile=restricted ` +
      `-- sleep 3600 && ${kubectl} wait --for=condition=Ready --timeout=5m pod/${pod}-debug && ` +
      before.map((step) => `${step} && `).join("") +
      `${kubectl} exec -it ${pod}-debug -- ${command}; ${kubectl} delete pod ${pod}-debug --now`
    );
  }

  /** Like `execInCopy`, for a running server. A StatefulSet cannot stop one pod, so all are stopped. */
  execWhileStopped(sid: bigint, command: string): string {
    const size = `size=$(${this.#kubectl} get statefulset/${this.#set} -o 'jsonpath={.spec.replicas}')`;
    const wait = `${this.#kubectl} wait --for=delete --timeout=5m pod/${this.#pod(sid)}`;
    const run = this.execInCopy(sid, command, [this.#scaleCommand("0"), wait]);
    return `${size} && { ${run}; ${this.#scaleCommand("$size")}; }`;
  }

  restart(sids: readonly bigint[]): string {
    return `${this.#kubectl} delete pod ${sids.map((sid) => this.#pod(sid)).join(" ")}`;
  }

  /**
   * ZABRA_ADOPT_VOLUMES comes from a ConfigMap. A change of the pod template would not work: a rolling update
   * waits for the first new pod, which cannot become ready alone.
   */
  get adoption(): { enable: string; disable: string } {
    const configMap = `configmap ${this.#set}-adopt-volumes`;
    return {
      enable: `run: ${this.#kubectl} create ${configMap} --from-literal=enabled=true`,
      disable: `run: ${this.#kubectl} delete ${configMap}`,
    };
  }

  /** Explains where to change a setting. Edits to zoo.cfg would be lost when the pod is replaced. */
  get settingsHint(): string {
    return this.#env["ZABRA_SCALE_COMMAND"]
      ? "zoo.cfg is generated, so change settings in the chart's values (config, tls or logins) and run helm upgrade"
      : `zoo.cfg is generated, so change settings in ZOO_CFG_EXTRA: ${this.#kubectl} edit statefulset/${this.#set}`;
  }

  /** Explains how the quorum and election ports of a pod are protected. */
  get firewallHint(): string {
    const policy = "a NetworkPolicy is such a firewall, if the cluster's network plugin enforces it";
    return this.#env["ZABRA_SCALE_COMMAND"]
      ? `${policy}. The chart creates one unless networkPolicy.enabled is false. To require certificates, see "TLS" in the chart's README`
      : `${policy}. The manifest includes one`;
  }

  #scaleCommand(replicas: string): string {
    const helm = this.#env["ZABRA_SCALE_COMMAND"];
    return helm
      ? helm.replaceAll("{replicas}", () => replicas)
      : `${this.#kubectl} scale statefulset/${this.#set} --replicas=${replicas}`;
  }

  /**
   * A PersistentVolumeClaim is not deleted until its pod has been deleted, so the first command must not
   * wait.
   */
  #deleteVolumes(sids: readonly bigint[]): string {
    const pods = sids.map((sid) => this.#pod(sid));
    const claims = pods.flatMap((pod) => [`data-${pod}`, `datalog-${pod}`]);
    const remove = `${this.#kubectl} delete --ignore-not-found`;
    return `${remove} --wait=false pvc ${claims.join(" ")} && ${remove} pod ${pods.join(" ")}`;
  }

  #pod(sid: bigint): string {
    return `${this.#set}-${sid - 1n}`;
  }
}

/** Returns the commands and the server ID for the pod that this process runs in, or null outside a pod. */
export function findOwnPod(env: Environment): { commands: PodCommands; sid: bigint } | null {
  const { ZABRA_STATEFULSET: set = "", HOSTNAME: host = "" } = env;
  const [, name, ordinal] = /^(.+)-(\d+)$/.exec(host) ?? [];
  return name === set ? { commands: new PodCommands(set, env), sid: BigInt(ordinal) + 1n } : null;
}

/** Manifests of earlier releases do not set ZABRA_NAMESPACE. */
function readNamespace(): string {
  try {
    return readFileSync(`${serviceAccountDir}/namespace`, "utf8").trim();
  } catch {
    return "";
  }
}
