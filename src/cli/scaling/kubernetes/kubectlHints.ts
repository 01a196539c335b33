import { posix } from "node:path";
import { readSystemFile } from "../../../node/fileQueries.ts";
import { quoteShellArg } from "../../../node/shellQuote.ts";
import type { Environment } from "../../../server/config/settingsStore.ts";
import { resyncCondition } from "../../../util/recoveryAdvice.ts";
import { ZabraError, type NoticeCode, type ZabraErrorCode } from "../../../util/zabraError.ts";
import type { OperatorInstructions } from "../replicasFile.ts";

/** Where Kubernetes mounts a pod's token, its namespace, and the CA of the API server. */
export const serviceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount";

/**
 * Builds the commands that an operator runs from outside the pods. Supports both the Helm chart and the plain
 * manifest.
 */
export class PodCommands implements OperatorInstructions {
  readonly #statefulSetName: string;
  readonly #env: Environment;
  readonly #kubectlCommand: string;

  constructor(statefulSetName: string, env: Environment) {
    this.#statefulSetName = statefulSetName;
    this.#env = env;
    const namespace = env["ZABRA_NAMESPACE"] || readSystemFile(`${serviceAccountDir}/namespace`).trim();
    this.#kubectlCommand = namespace === "" ? "kubectl" : `kubectl -n ${quoteShellArg(namespace)}`;
  }

  /**
   * Returns the instruction for scaling. Uses Helm if it manages the release, because Helm 4 fails with a
   * conflict on `spec.replicas` after `kubectl scale`.
   */
  scale(replicas: bigint): string {
    const prefix = this.#env["ZABRA_SCALE_COMMAND"]
      ? "run this command, using the chart that you installed"
      : "run";
    return `${prefix}: ${this.#formatScaleCommand(`${replicas}`)}`;
  }

  initialize(sids: readonly bigint[], dataDir: string): string {
    const touchCommand = `touch ${quoteShellArg(posix.join(dataDir, "initialize"))}`;
    return `run: ${[...sids.map((sid) => this.exec(sid, touchCommand)), this.restart(sids)].join(" && ")}`;
  }

  deleteData(sids: readonly bigint[]): string {
    return `run: ${this.#formatDeleteVolumesCommand(sids)}`;
  }

  /** Returns a hint for resyncing a server's data from the leader. */
  getResyncHint(sid: bigint): string {
    return (
      `If ${resyncCondition}, you can resync this server from the leader by running ` +
      `\`${this.#formatDeleteVolumesCommand([sid])}\``
    );
  }

  inspect(sid: bigint): string {
    const podName = this.#getPodName(sid);
    return `run: ${this.#kubectlCommand} describe pod ${podName} && ${this.#kubectlCommand} logs ${podName}`;
  }

  openShell(sid: bigint): string {
    return `run: ${this.#kubectlCommand} exec -it ${this.#getPodName(sid)} -- zkCli.sh`;
  }

  /** Returns the command that runs `command` in the server's container. */
  exec(sid: bigint, command: string): string {
    return `${this.#kubectlCommand} exec ${this.#getPodName(sid)} -- ${command}`;
  }

  /**
   * Returns the command that runs `command` on the volumes of a server that cannot start. `kubectl exec`
   * needs a running container, so the command uses a temporary copy of the pod. The copy has no zoo.cfg.
   */
  execInDebugPod(sid: bigint, command: string, setupCommands: readonly string[] = []): string {
    const [kubectlCommand, podName] = [this.#kubectlCommand, this.#getPodName(sid)];
    return (
      `${kubectlCommand} debug ${podName} --copy-to=${podName}-debug --same-node --container=zookeeper --profile=restricted ` +
      `-- sleep 3600 && ${kubectlCommand} wait --for=condition=Ready --timeout=5m pod/${podName}-debug && ` +
      setupCommands.map((setupCommand) => `${setupCommand} && `).join("") +
      `${kubectlCommand} exec -it ${podName}-debug -- ${command}; ${kubectlCommand} delete pod ${podName}-debug --now`
    );
  }

  /**
   * Like `execInDebugPod`, but stops the server first. A StatefulSet cannot stop a single pod, so all pods
   * are stopped.
   */
  execWhileStopped(sid: bigint, command: string): string {
    const saveSizeCommand = `size=$(${this.#kubectlCommand} get statefulset/${this.#statefulSetName} -o 'jsonpath={.spec.replicas}')`;
    const waitCommand = `${this.#kubectlCommand} wait --for=delete --timeout=5m pod/${this.#getPodName(sid)}`;
    const debugCommand = this.execInDebugPod(sid, command, [this.#formatScaleCommand("0"), waitCommand]);
    return `${saveSizeCommand} && { ${debugCommand}; ${this.#formatScaleCommand("$size")}; }`;
  }

  restart(sids: readonly bigint[]): string {
    return `${this.#kubectlCommand} delete pod ${sids.map((sid) => this.#getPodName(sid)).join(" ")}`;
  }

  /**
   * The commands that set and unset ZABRA_ADOPT_VOLUMES through a ConfigMap. Changing the pod template would
   * not work: a rolling update waits for the first new pod, which cannot become ready without a quorum.
   */
  get adoptionHints(): { enable: string; disable: string } {
    const configMap = `configmap ${this.#statefulSetName}-adopt-volumes`;
    return {
      enable: `run: ${this.#kubectlCommand} create ${configMap} --from-literal=enabled=true`,
      disable: `run: ${this.#kubectlCommand} delete ${configMap}`,
    };
  }

  /** Explains where to change a setting. Edits to zoo.cfg would be lost when the pod is replaced. */
  get settingsHint(): string {
    return this.#env["ZABRA_SCALE_COMMAND"]
      ? "zoo.cfg is generated, so change settings in the chart's values (config, tls or logins) and run helm upgrade"
      : `zoo.cfg is generated, so change settings in ZOO_CFG_EXTRA: ${this.#kubectlCommand} edit statefulset/${this.#statefulSetName}`;
  }

  /** A hint on restricting access to the pod's quorum and election ports. */
  get firewallHint(): string {
    const networkPolicyHint =
      "a NetworkPolicy can provide the firewall if the cluster's network plugin enforces policies";
    return this.#env["ZABRA_SCALE_COMMAND"]
      ? `${networkPolicyHint}. The chart creates a NetworkPolicy unless networkPolicy.enabled is false. To require ` +
          `certificates, see "TLS" in the chart's README`
      : `${networkPolicyHint}. The manifest already includes a NetworkPolicy`;
  }

  #formatScaleCommand(replicas: string): string {
    const helmCommand = this.#env["ZABRA_SCALE_COMMAND"];
    return helmCommand
      ? helmCommand.replaceAll("{replicas}", () => replicas)
      : `${this.#kubectlCommand} scale statefulset/${this.#statefulSetName} --replicas=${replicas}`;
  }

  /**
   * Returns the command that deletes the servers' volumes and pods. It uses `--wait=false` because a
   * PersistentVolumeClaim is not deleted until its pod is.
   */
  #formatDeleteVolumesCommand(sids: readonly bigint[]): string {
    const podNames = sids.map((sid) => this.#getPodName(sid));
    const claimNames = podNames.flatMap((podName) => [`data-${podName}`, `datalog-${podName}`]);
    const deleteCommand = `${this.#kubectlCommand} delete --ignore-not-found`;
    return `${deleteCommand} --wait=false pvc ${claimNames.join(" ")} && ${deleteCommand} pod ${podNames.join(" ")}`;
  }

  #getPodName(sid: bigint): string {
    return `${this.#statefulSetName}-${sid - 1n}`;
  }
}

/**
 * Returns the `PodCommands` and the server ID for the pod that this process runs in, or null outside a pod.
 */
export function findCurrentPod(env: Environment): { commands: PodCommands; sid: bigint } | null {
  const { ZABRA_STATEFULSET: statefulSetName = "", HOSTNAME: host = "" } = env;
  const [, name, ordinal] = /^(.+)-(\d+)$/.exec(host) ?? [];
  return name === statefulSetName
    ? { commands: new PodCommands(statefulSetName, env), sid: BigInt(ordinal) + 1n }
    : null;
}

const dataErrorCodes: readonly ZabraErrorCode[] = [
  "DAMAGED_LOG",
  "DAMAGED_SNAPSHOT",
  "EPOCHS",
  "GAP",
  "MISSING_FOLDER",
  "MIXED_FOLDERS",
  "NO_SNAPSHOT",
];

/**
 * Returns the hint to append to a startup error in a pod, or null outside a pod. The container exits after
 * the error, so the operator cannot use `kubectl exec` to run `zabra doctor` or edit a file.
 */
export function getPodStartupHint(error: unknown, env: Environment): string | null {
  const pod = findCurrentPod(env);
  if (pod === null) return null;
  // Append nothing if the error's hint already contains the kubectl commands to run.
  if (error instanceof ZabraError && error.hasPodHint === true) return "";
  const { commands, sid } = pod;
  const code = error instanceof ZabraError ? error.code : "FAILED";
  if (code === "REFUSED") return `. In this pod, ${commands.settingsHint}`;
  const shellHint = `open a shell on the volumes with \`${commands.execInDebugPod(sid, "sh")}\`, and run \`zabra doctor /data --logs /datalog\` in it`;
  return dataErrorCodes.includes(code)
    ? `. ${commands.getResyncHint(sid)}. Otherwise, ${shellHint}`
    : `. For details, ${shellHint}`;
}

/**
 * Appends pod-specific instructions to a configuration warning. Outside a pod, returns the warning unchanged.
 */
export function adaptWarningToPod(text: string, code: NoticeCode | null, env: Environment): string {
  const commands = findCurrentPod(env)?.commands;
  if (commands === undefined) return text;
  if (code === "FEW_VOTERS") return `${text}. To scale up, ${commands.scale(3n)}`;
  const hint = code === "OPEN_PEER_PORTS" ? commands.firewallHint : commands.settingsHint;
  return `${text}. In this pod, ${hint}`;
}
