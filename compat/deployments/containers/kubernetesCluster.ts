import { spawn, spawnSync } from "node:child_process";
import { generateKeyPairSync, randomBytes } from "node:crypto";
import {
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { eventually } from "./commands.ts";
import { startDnsServer } from "./kubernetesDns.ts";
import { applyResources, execCommand, kubectl } from "./kubernetesTools.ts";

/*
 * A single-node Kubernetes cluster: etcd, the API server, controllers, scheduler, kubelet, kube-proxy and
 * containerd run as children of this process. The cluster has private network, mount and PID namespaces, so
 * everything exits with this process and the host's firewall is unaffected. NetworkPolicy is not enforced.
 */

const nodeIp = "10.88.0.1";
const serviceCidr = "10.96.0.0/16";
/** Number of PersistentVolumes. Volumes are not reused, so this must cover the PVCs of all scenarios. */
const volumeCount = 140;
const inClusterEnvVar = "ZABRA_IN_CLUSTER";
const pauseImage = "localhost/pause:1";

export const isInsideCluster = process.env[inClusterEnvVar] !== undefined;

/**
 * Re-executes this script in new Linux namespaces and exits with the child's exit code. Appends
 * `imageArchive` and a new working directory to the arguments. The directory is kept if the script fails.
 */
export function enterCluster(imageArchive: string): never {
  const dir = mkdtempSync(join(tmpdir(), "zabra-kubernetes-"));
  const namespaceFlags = ["--net", "--mount", "--pid", "--uts", "--fork", "--kill-child", "--mount-proc"];
  // PID 1 must reap orphaned processes, which a shell does but Node does not.
  const initCommand = ["sh", "-c", '"$@"; exit $?', "sh", process.execPath, ...process.execArgv];
  const { status } = spawnSync(
    "unshare",
    [...namespaceFlags, ...initCommand, ...process.argv.slice(1), imageArchive, dir],
    {
      stdio: "inherit",
      env: { ...process.env, [inClusterEnvVar]: "1" },
    },
  );
  for (const controller of ["", ...readdirSync("/sys/fs/cgroup")])
    removeCgroup(join("/sys/fs/cgroup", controller, "k8s.io"));
  rmSync(status === 0 ? dir : join(dir, "lib"), { recursive: true, force: true });
  process.exit(status ?? 1);
}

/** Removes a cgroup and its descendants. Children go first, because only empty cgroups can be removed. */
function removeCgroup(path: string): void {
  try {
    for (const entry of readdirSync(path, { withFileTypes: true })) {
      if (entry.isDirectory()) removeCgroup(join(path, entry.name));
    }
    rmdirSync(path);
  } catch {
    // The cgroup does not exist in this hierarchy.
  }
}

export class Cluster {
  readonly #dir: string;
  readonly #pluginDir: string;
  readonly #token = randomBytes(16).toString("hex");
  readonly #kubeconfig: string;
  readonly #caFile: string;

  /** `pluginDir` is the directory of the CNI plugin binaries. All component logs are written to `dir`. */
  constructor(dir: string, pluginDir: string) {
    this.#dir = dir;
    this.#pluginDir = pluginDir;
    this.#kubeconfig = join(dir, "kubeconfig");
    this.#caFile = join(dir, "keys", "apiserver.crt");
  }

  /**
   * Starts the cluster and imports `imageArchive`. Afterward, kubectl, helm and DNS lookups all use the
   * cluster.
   */
  async start(imageArchive: string): Promise<void> {
    await this.#setUpNamespaces();
    await Promise.all([
      this.#startControlPlane(),
      this.#startContainerd([imageArchive, await this.#buildPauseImage()]),
    ]);
    await startDnsServer(nodeIp, (path) => this.get(path));
    this.#startNode();
    await this.#addVolumes();
    await eventually(() => kubectl("wait", "--for=condition=Ready", "node/node", "--timeout=5s"));
  }

  /** Sends a GET request directly to the API server, which is cheaper than running kubectl. */
  get(path: string): Promise<string> {
    const headers = { authorization: `Bearer ${this.#token}` };
    const options = { host: nodeIp, port: 6443, path, headers, ca: readFileSync(this.#caFile) };
    return new Promise((resolve, reject) => {
      const pendingRequest = request(options, (response) => {
        text(response).then(
          (body) => (response.statusCode === 200 ? resolve(body) : reject(new Error(body))),
          reject,
        );
      });
      pendingRequest.on("error", reject).end();
    });
  }

  #writeFile(name: string, content: string | object): string {
    const path = join(this.#dir, name);
    writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content));
    return path;
  }

  #startComponent(command: string, options: Readonly<Record<string, string | number | boolean>>): void {
    const logFd = openSync(join(this.#dir, `${command}.log`), "a");
    const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
    spawn(command, args, { stdio: ["ignore", logFd, logFd] }).on("exit", (code) => {
      process.stdout.write(`${command} exited with code ${code}; see its log in ${this.#dir}\n`);
    });
  }

  async #setUpNamespaces(): Promise<void> {
    const script = `
      hostname node
      ip link set lo up
      ip link add pods type bridge
      ip link set pods address 02:00:00:00:00:01 up
      ip addr add ${nodeIp}/16 dev pods
      ip route add ${serviceCidr} dev pods
      # Isolate the fixed paths that the kubelet and containerd write to.
      for path in /run /var/log; do mount -t tmpfs none $path; done
      mkdir "$0/lib" && mount --bind "$0/lib" /var/lib
      mount --make-rshared /
      echo "nameserver ${nodeIp}" >"$0/resolv.conf" && mount --bind "$0/resolv.conf" /etc/resolv.conf
      # The kubelet sets these host-wide sysctls, so give it private copies.
      for key in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops \\
        kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
        cat /proc/sys/$key >"$0/\${key##*/}" && mount --bind "$0/\${key##*/}" /proc/sys/$key
      done`;
    await execCommand("sh", ["-ec", script, this.#dir]);
    for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) delete process.env[name];
    process.env["KUBECONFIG"] = this.#kubeconfig;
    process.env["KUBECACHEDIR"] = process.env["HELM_CACHE_HOME"] = join(this.#dir, "cache");
  }

  async #startControlPlane(): Promise<void> {
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const keyFile = this.#writeFile(
      "accounts.key",
      privateKey.export({ type: "pkcs1", format: "pem" }).toString(),
    );
    const cluster = { server: `https://${nodeIp}:6443`, "certificate-authority": this.#caFile };
    const kubeconfig = this.#writeFile("kubeconfig", {
      clusters: [{ name: "one", cluster }],
      users: [{ name: "one", user: { token: this.#token } }],
      contexts: [{ name: "one", context: { cluster: "one", user: "one" } }],
      "current-context": "one",
    });
    // Keep etcd's data in memory so that its fsyncs do not slow down the Zabra servers.
    this.#startComponent("etcd", { "data-dir": "/run/etcd" });
    this.#startComponent("kube-apiserver", {
      "etcd-servers": "http://127.0.0.1:2379",
      "advertise-address": nodeIp,
      "cert-dir": join(this.#dir, "keys"),
      "token-auth-file": this.#writeFile("tokens", `${this.#token},admin,admin,system:masters\n`),
      "authorization-mode": "RBAC",
      "service-cluster-ip-range": serviceCidr,
      "service-account-issuer": "https://kubernetes.default.svc",
      "service-account-key-file": keyFile,
      "service-account-signing-key-file": keyFile,
      "kubelet-preferred-address-types": "InternalIP",
    });
    await eventually(async () => this.get("/readyz"));
    const commonOptions = { kubeconfig, "leader-elect": false, "secure-port": 0 };
    this.#startComponent("kube-controller-manager", {
      ...commonOptions,
      "root-ca-file": this.#caFile,
      "service-account-private-key-file": keyFile,
    });
    this.#startComponent("kube-scheduler", commonOptions);
  }

  /** Builds the pause image, which holds a pod's namespaces, from the host's `sleep` binary. */
  async #buildPauseImage(): Promise<string> {
    const script = `cd "$0" && tar -chf layer.tar /bin/sleep $(ldd /bin/sleep | grep -o '/[^ ]*') && sha256sum layer.tar`;
    const digest = (await execCommand("sh", ["-c", script, this.#dir])).slice(0, 64);
    this.#writeFile("pause.json", {
      os: "linux",
      architecture: process.arch === "x64" ? "amd64" : process.arch,
      config: { Entrypoint: ["/bin/sleep", "infinity"] },
      rootfs: { type: "layers", diff_ids: [`sha256:${digest}`] },
    });
    this.#writeFile("manifest.json", [
      { Config: "pause.json", RepoTags: [pauseImage], Layers: ["layer.tar"] },
    ]);
    const archive = join(this.#dir, "pause.tar");
    await execCommand("tar", ["-C", this.#dir, "-cf", archive, "manifest.json", "pause.json", "layer.tar"]);
    return archive;
  }

  async #startContainerd(imageArchives: readonly string[]): Promise<void> {
    mkdirSync(join(this.#dir, "cni"));
    const ipam = { type: "host-local", subnet: "10.88.0.0/16", routes: [{ dst: "0.0.0.0/0" }] };
    const plugins = [{ type: "bridge", bridge: "pods", isGateway: true, hairpinMode: true, ipam }];
    this.#writeFile("cni/pods.conflist", { cniVersion: "1.0.0", name: "pods", plugins });
    const config = `version = 2
      [plugins."io.containerd.internal.v1.opt"]
      path = "/run/opt"
      [plugins."io.containerd.grpc.v1.cri"]
      sandbox_image = "${pauseImage}"
      restrict_oom_score_adj = true
      disable_apparmor = true
      cni = { bin_dir = "${this.#pluginDir}", conf_dir = "${join(this.#dir, "cni")}" }\n`;
    this.#startComponent("containerd", { config: this.#writeFile("containerd.toml", config) });
    await eventually(() => execCommand("ctr", ["version"]));
    for (const imageArchive of imageArchives)
      await execCommand("ctr", ["--namespace=k8s.io", "images", "import", imageArchive]);
  }

  #startNode(): void {
    const config = this.#writeFile("kubelet.json", {
      apiVersion: "kubelet.config.k8s.io/v1beta1",
      kind: "KubeletConfiguration",
      containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock",
      authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
      authorization: { mode: "AlwaysAllow" },
      clusterDNS: [nodeIp],
      clusterDomain: "cluster.local",
      cgroupsPerQOS: false,
      enforceNodeAllocatable: [],
      failSwapOn: false,
      oomScoreAdj: 0,
      makeIPTablesUtilChains: false,
      localStorageCapacityIsolation: false,
      evictionHard: { "memory.available": "10Mi" },
      imageGCHighThresholdPercent: 100,
      syncFrequency: "10s",
      volumePluginDir: "/run/volume-plugins",
    });
    this.#startComponent("kubelet", { config, kubeconfig: this.#kubeconfig, "node-ip": nodeIp });
    this.#startComponent("kube-proxy", {
      kubeconfig: this.#kubeconfig,
      "proxy-mode": "nftables",
      "cluster-cidr": "10.88.0.0/16",
      "oom-score-adj": 0,
      // Do not resize the conntrack table, whose size is a host-wide setting.
      "conntrack-max-per-core": 0,
    });
  }

  /**
   * Adds local directories on the node as volumes of the default storage class. Each volume is used only
   * once.
   */
  async #addVolumes(): Promise<void> {
    const nodeSelectorTerm = {
      matchExpressions: [{ key: "kubernetes.io/hostname", operator: "In", values: ["node"] }],
    };
    const volumes = Array.from({ length: volumeCount }, (_, i) => {
      const path = join(this.#dir, "volumes", String(i));
      mkdirSync(path, { recursive: true });
      const spec = {
        storageClassName: "local",
        capacity: { storage: "100Gi" },
        accessModes: ["ReadWriteOnce"],
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [nodeSelectorTerm] } },
      };
      return { apiVersion: "v1", kind: "PersistentVolume", metadata: { name: `local-${i}` }, spec };
    });
    await applyResources(...volumes, {
      apiVersion: "storage.k8s.io/v1",
      kind: "StorageClass",
      metadata: { name: "local", annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
      provisioner: "kubernetes.io/no-provisioner",
    });
  }
}
