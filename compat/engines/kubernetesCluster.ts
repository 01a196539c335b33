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
import { serveNames } from "./kubernetesNames.ts";
import { apply, call, kubectl } from "./kubernetesTools.ts";
import { eventually } from "./programs.ts";

/*
 * A single-node Kubernetes cluster: etcd, the API server, controllers, scheduler, kubelet, kube-proxy and
 * containerd run as children of this process. The cluster has private network, mount and PID namespaces, so
 * everything exits with this process and the host's firewall is unaffected. NetworkPolicy is not enforced.
 */

const node = "10.88.0.1";
const services = "10.96.0.0/16";
/** Volumes are not reused, so this must cover the claims of all parts combined. */
const volumeCount = 120;
const inside = "ZABRA_IN_CLUSTER";
const pauseImage = "localhost/pause:1";

export const isInside = process.env[inside] !== undefined;

/**
 * Re-executes the script in new namespaces, appending the image and a new directory to its arguments, and
 * exits with its exit code. The directory is kept if the script fails.
 */
export function enterCluster(image: string): never {
  const folder = mkdtempSync(join(tmpdir(), "zabra-kubernetes-"));
  const ways = ["--net", "--mount", "--pid", "--uts", "--fork", "--kill-child", "--mount-proc"];
  // PID 1 must reap orphaned processes, which a shell does but Node does not.
  const first = ["sh", "-c", '"$@"; exit $?', "sh", process.execPath, ...process.execArgv];
  const { status } = spawnSync("unshare", [...ways, ...first, ...process.argv.slice(1), image, folder], {
    stdio: "inherit",
    env: { ...process.env, [inside]: "1" },
  });
  for (const kind of ["", ...readdirSync("/sys/fs/cgroup")])
    removeCgroup(join("/sys/fs/cgroup", kind, "k8s.io"));
  rmSync(status === 0 ? folder : join(folder, "lib"), { recursive: true, force: true });
  process.exit(status ?? 1);
}

/** Removes a cgroup recursively, since only empty cgroups can be removed. */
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
  readonly #folder: string;
  readonly #plugins: string;
  readonly #token = randomBytes(16).toString("hex");
  readonly #kubeconfig: string;
  readonly #authority: string;

  /** `plugins` is the directory of the CNI plugin binaries. All component logs are written to `folder`. */
  constructor(folder: string, plugins: string) {
    this.#folder = folder;
    this.#plugins = plugins;
    this.#kubeconfig = join(folder, "kubeconfig");
    this.#authority = join(folder, "keys", "apiserver.crt");
  }

  /**
   * Starts the cluster and imports the `image` archive. Afterward, kubectl, helm and DNS all point at the
   * cluster.
   */
  async start(image: string): Promise<void> {
    await this.#isolate();
    await Promise.all([this.#startControl(), this.#startContainerd([image, await this.#packPause()])]);
    await serveNames(node, (path) => this.get(path));
    this.#startNode();
    await this.#addVolumes();
    await eventually(() => kubectl("wait", "--for=condition=Ready", "node/node", "--timeout=5s"));
  }

  /** Sends a GET request directly to the API server, which is cheaper than running kubectl. */
  get(path: string): Promise<string> {
    const headers = { authorization: `Bearer ${this.#token}` };
    const options = { host: node, port: 6443, path, headers, ca: readFileSync(this.#authority) };
    return new Promise((resolve, reject) => {
      const asked = request(options, (response) => {
        text(response).then(
          (body) => (response.statusCode === 200 ? resolve(body) : reject(new Error(body))),
          reject,
        );
      });
      asked.on("error", reject).end();
    });
  }

  #write(name: string, content: string | object): string {
    const path = join(this.#folder, name);
    writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content));
    return path;
  }

  #run(command: string, options: Readonly<Record<string, string | number | boolean>>): void {
    const log = openSync(join(this.#folder, `${command}.log`), "a");
    const words = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
    spawn(command, words, { stdio: ["ignore", log, log] }).on("exit", (code) => {
      process.stdout.write(`${command} has ended with ${code}: see its log in ${this.#folder}\n`);
    });
  }

  async #isolate(): Promise<void> {
    const script = `
      hostname node
      ip link set lo up
      ip link add pods type bridge
      ip link set pods address 02:00:00:00:00:01 up
      ip addr add ${node}/16 dev pods
      ip route add ${services} dev pods
      # What the kubelet and containerd write to fixed paths.
      for path in /run /var/log; do mount -t tmpfs none $path; done
      mkdir "$0/lib" && mount --bind "$0/lib" /var/lib
      mount --make-rshared /
      echo "nameserver ${node}" >"$0/resolv.conf" && mount --bind "$0/resolv.conf" /etc/resolv.conf
      # The kubelet sets these for the whole machine: it gets copies.
      for key in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops \\
        kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
        cat /proc/sys/$key >"$0/\${key##*/}" && mount --bind "$0/\${key##*/}" /proc/sys/$key
      done`;
    await call("sh", ["-ec", script, this.#folder]);
    for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) delete process.env[name];
    process.env["KUBECONFIG"] = this.#kubeconfig;
    process.env["KUBECACHEDIR"] = process.env["HELM_CACHE_HOME"] = join(this.#folder, "cache");
  }

  async #startControl(): Promise<void> {
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const key = this.#write("accounts.key", privateKey.export({ type: "pkcs1", format: "pem" }).toString());
    const cluster = { server: `https://${node}:6443`, "certificate-authority": this.#authority };
    const kubeconfig = this.#write("kubeconfig", {
      clusters: [{ name: "one", cluster }],
      users: [{ name: "one", user: { token: this.#token } }],
      contexts: [{ name: "one", context: { cluster: "one", user: "one" } }],
      "current-context": "one",
    });
    // Keep etcd's data in memory, because its fsyncs would delay the servers' fsyncs.
    this.#run("etcd", { "data-dir": "/run/etcd" });
    this.#run("kube-apiserver", {
      "etcd-servers": "http://127.0.0.1:2379",
      "advertise-address": node,
      "cert-dir": join(this.#folder, "keys"),
      "token-auth-file": this.#write("tokens", `${this.#token},admin,admin,system:masters\n`),
      "authorization-mode": "RBAC",
      "service-cluster-ip-range": services,
      "service-account-issuer": "https://kubernetes.default.svc",
      "service-account-key-file": key,
      "service-account-signing-key-file": key,
      "kubelet-preferred-address-types": "InternalIP",
    });
    await eventually(async () => this.get("/readyz"));
    const common = { kubeconfig, "leader-elect": false, "secure-port": 0 };
    this.#run("kube-controller-manager", {
      ...common,
      "root-ca-file": this.#authority,
      "service-account-private-key-file": key,
    });
    this.#run("kube-scheduler", common);
  }

  /** Builds the pause image, which holds a pod's namespaces, from the host's `sleep` binary. */
  async #packPause(): Promise<string> {
    const script = `cd "$0" && tar -chf layer.tar /bin/sleep $(ldd /bin/sleep | grep -o '/[^ ]*') && sha256sum layer.tar`;
    const digest = (await call("sh", ["-c", script, this.#folder])).slice(0, 64);
    this.#write("pause.json", {
      os: "linux",
      architecture: process.arch === "x64" ? "amd64" : process.arch,
      config: { Entrypoint: ["/bin/sleep", "infinity"] },
      rootfs: { type: "layers", diff_ids: [`sha256:${digest}`] },
    });
    this.#write("manifest.json", [{ Config: "pause.json", RepoTags: [pauseImage], Layers: ["layer.tar"] }]);
    const archive = join(this.#folder, "pause.tar");
    await call("tar", ["-C", this.#folder, "-cf", archive, "manifest.json", "pause.json", "layer.tar"]);
    return archive;
  }

  async #startContainerd(images: readonly string[]): Promise<void> {
    mkdirSync(join(this.#folder, "cni"));
    const ipam = { type: "host-local", subnet: "10.88.0.0/16", routes: [{ dst: "0.0.0.0/0" }] };
    const plugins = [{ type: "bridge", bridge: "pods", isGateway: true, hairpinMode: true, ipam }];
    this.#write("cni/pods.conflist", { cniVersion: "1.0.0", name: "pods", plugins });
    const config = `version = 2
      [plugins."io.containerd.internal.v1.opt"]
      path = "/run/opt"
      [plugins."io.containerd.grpc.v1.cri"]
      sandbox_image = "${pauseImage}"
      restrict_oom_score_adj = true
      disable_apparmor = true
      cni = { bin_dir = "${this.#plugins}", conf_dir = "${join(this.#folder, "cni")}" }\n`;
    this.#run("containerd", { config: this.#write("containerd.toml", config) });
    await eventually(() => call("ctr", ["version"]));
    for (const image of images) await call("ctr", ["--namespace=k8s.io", "images", "import", image]);
  }

  #startNode(): void {
    const config = this.#write("kubelet.json", {
      apiVersion: "kubelet.config.k8s.io/v1beta1",
      kind: "KubeletConfiguration",
      containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock",
      authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
      authorization: { mode: "AlwaysAllow" },
      clusterDNS: [node],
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
    this.#run("kubelet", { config, kubeconfig: this.#kubeconfig, "node-ip": node });
    this.#run("kube-proxy", {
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
    const here = { matchExpressions: [{ key: "kubernetes.io/hostname", operator: "In", values: ["node"] }] };
    const volumes = Array.from({ length: volumeCount }, (_, i) => {
      const path = join(this.#folder, "volumes", String(i));
      mkdirSync(path, { recursive: true });
      const spec = {
        storageClassName: "local",
        capacity: { storage: "100Gi" },
        accessModes: ["ReadWriteOnce"],
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [here] } },
      };
      return { apiVersion: "v1", kind: "PersistentVolume", metadata: { name: `local-${i}` }, spec };
    });
    await apply(...volumes, {
      apiVersion: "storage.k8s.io/v1",
      kind: "StorageClass",
      metadata: { name: "local", annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
      provisioner: "kubernetes.io/no-provisioner",
    });
  }
}
