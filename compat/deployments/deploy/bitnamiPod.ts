import { spawn, type ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, openSync, closeSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { repoRoot } from "../../harness/paths.ts";
import { buildContainerCommand, createImage, deployDir } from "./image.ts";

/* A pod with the user, mounts, variables, command and probes of version 13.8 of Bitnami's Helm chart. */

export type ImageKind = "ZooKeeper" | "Zabra";

export const podNumbers = [1, 2, 3];
export const getHostname = (podNumber: number): string =>
  `zookeeper-${podNumber - 1}.zookeeper-headless.default.svc.cluster.local`;
export const credentials = { username: "app", password: "secret" };

const confDir = "/opt/bitnami/zookeeper/conf";
const secretsDir = "/opt/bitnami/zookeeper/secrets";
const logDir = "/bitnami/zookeeper/dataLog";
const healthCheck = "/opt/bitnami/scripts/zookeeper/healthcheck.sh";
const emptyDirs = ["/tmp", confDir, "/opt/bitnami/zookeeper/logs"];
const probe = { initialDelayMs: 5000, periodMs: 10_000, timeoutMs: 5000, failureThreshold: 6 };

/** The chart's default values, as the image's variables and as the settings that Bitnami's image writes. */
const defaults = [
  ["ZOO_PORT_NUMBER", "clientPort", "2181"],
  ["ZOO_TICK_TIME", "tickTime", "2000"],
  ["ZOO_INIT_LIMIT", "initLimit", "10"],
  ["ZOO_SYNC_LIMIT", "syncLimit", "5"],
  ["ZOO_PRE_ALLOC_SIZE", "preAllocSize", "65536"],
  ["ZOO_SNAPCOUNT", "snapCount", "100000"],
  ["ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", "60"],
  ["ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", "srvr, mntr, ruok"],
  ["ZOO_AUTOPURGE_INTERVAL", "autopurge.purgeInterval", "1"],
  ["ZOO_AUTOPURGE_RETAIN_COUNT", "autopurge.snapRetainCount", "10"],
  ["ZOO_MAX_SESSION_TIMEOUT", "maxSessionTimeout", "40000"],
  ["ZOO_ADMIN_SERVER_PORT_NUMBER", "admin.serverPort", "8080"],
];

/** Like the chart's script, takes the server ID from the volume or from the pod's name. */
const setupScript = `#!/bin/bash
ZOO_SERVER_ID=$(cat /bitnami/zookeeper/data/myid 2>/dev/null) || ZOO_SERVER_ID=$((\${HOSTNAME##*-} + 1))
export ZOO_SERVER_ID
exec /entrypoint.sh /run.sh
`;

/** Stands in for Bitnami's run.sh. The pod receives the configuration that Bitnami's scripts generate. */
const zooKeeperRunScript = `#!/bin/bash
mkdir -p /bitnami/zookeeper/data
echo "$ZOO_SERVER_ID" >/bitnami/zookeeper/data/myid
[ ! -f ${confDir}/zoo_jaas.conf ] || export ZK_PROPS=-Djava.security.auth.login.config=${confDir}/zoo_jaas.conf
exec /launch/apache ${confDir}/zoo.cfg
`;

/** Creates the directory trees of both images. */
export function createImages(dir: string): Record<ImageKind, string> {
  const images = { ZooKeeper: createImage(join(dir, "zookeeper")), Zabra: createImage(join(dir, "zabra")) };
  for (const image of Object.values(images)) {
    for (const path of [...emptyDirs, secretsDir, logDir, dirname(healthCheck), "/scripts", "/cache"])
      mkdirSync(join(image, path), { recursive: true });
    writeFileSync(join(image, "scripts/setup.sh"), setupScript, { mode: 0o755 });
  }
  for (const path of ["/entrypoint.sh", "/run.sh", healthCheck])
    cpSync(join(deployDir, "image-commands.sh"), join(images.Zabra, path));
  cpSync(join(repoRoot, "compat/launch"), join(images.ZooKeeper, "launch"), { recursive: true });
  for (const [path, script] of [
    ["/entrypoint.sh", '#!/bin/bash\nexec "$@"\n'],
    ["/run.sh", zooKeeperRunScript],
    [healthCheck, "#!/bin/bash\nexec 3<>/dev/tcp/127.0.0.1/2181 && echo ruok >&3 && grep -q imok <&3\n"],
  ])
    writeFileSync(join(images.ZooKeeper, path), script, { mode: 0o755 });
  return images;
}

export interface BitnamiPodDeps {
  readonly dir: string;
  readonly images: Record<ImageKind, string>;
  readonly machines: SimulatedHosts;
  /** The directory that contains the cache of compat/launch/apache. */
  readonly cacheDir: string;
  /** Whether the chart's values enable client and quorum authentication, and set `dataLogDir`. */
  readonly isCustomized: boolean;
}

export class BitnamiPod {
  readonly number: number;
  readonly name: string;
  isReady = false;
  /** The events after which the kubelet would restart the container. */
  readonly problems: string[] = [];
  readonly #deps: BitnamiPodDeps;
  #kind: ImageKind = "ZooKeeper";
  #volumesDir = "";
  #process: ChildProcess | null = null;
  #pid = 0;

  constructor(podNumber: number, deps: BitnamiPodDeps) {
    this.number = podNumber;
    this.name = `zookeeper-${podNumber - 1}`;
    this.#deps = deps;
  }

  get address(): string {
    return this.#deps.machines.getAddress(this.number);
  }

  /** Starts a new pod on the same persistent volumes. */
  async start(kind: ImageKind): Promise<void> {
    this.#kind = kind;
    // A container runtime names an anonymous volume with a random ID.
    this.#volumesDir = join("volumes", randomBytes(32).toString("hex"));
    for (const path of emptyDirs) rmSync(this.#getHostPath(path), { recursive: true, force: true });
    const [program, ...args] = this.#buildCommand(
      ["--as-pid-1", "--json-status-fd", "3"],
      "/scripts/setup.sh",
    );
    if (kind === "ZooKeeper") this.#writeZooKeeperConfig();
    writeFileSync(this.#getHostPath(`${secretsDir}/password`), credentials.password);
    const log = openSync(this.#getHostPath("log"), "a");
    const child = spawn(program, args, { stdio: ["ignore", log, log, "pipe"] });
    closeSync(log);
    this.#process = child;
    child.on("exit", (code) => {
      if (this.#process === child) this.problems.push(`${this.name} (${kind}) exited with code ${code}`);
    });
    const [status] = await once(child.stdio[3] as Readable, "data");
    this.#pid = Number(/"child-pid": (\d+)/.exec(String(status))?.[1]);
    void this.#runProbes(child);
  }

  /** Deletes the pod as the kubelet does, with the default grace period. */
  async stop(): Promise<void> {
    const child = this.#process;
    [this.#process, this.isReady] = [null, false];
    if (child === null || child.exitCode !== null) return;
    const exited = once(child, "exit");
    process.kill(this.#pid, "SIGTERM");
    const killTimer = setTimeout(() => process.kill(this.#pid, "SIGKILL"), 30_000);
    await exited;
    clearTimeout(killTimer);
  }

  /** The chart uses the same command for readiness and liveness. */
  async #runProbes(child: ChildProcess): Promise<void> {
    await sleep(probe.initialDelayMs);
    for (let failureCount = 0; this.#process === child; await sleep(probe.periodMs)) {
      const [program, ...args] = this.#buildCommand(
        [],
        "/bin/bash",
        "-ec",
        `ZOO_HC_TIMEOUT=2 ${healthCheck}`,
      );
      const probeProcess = spawn(program, args, { timeout: probe.timeoutMs });
      const [[code], ...output] = await Promise.all([
        once(probeProcess, "exit"),
        text(probeProcess.stdout),
        text(probeProcess.stderr),
      ]);
      if (this.#process !== child) return;
      if (code === 0) [this.isReady, failureCount] = [true, 0];
      else if (this.isReady) {
        const reason = code === null ? "timeout" : output.join("").trim();
        process.stdout.write(`a probe of ${this.name} (${this.#kind}) failed: ${reason}\n`);
        if (++failureCount === probe.failureThreshold) this.problems.push(`${this.name} is not live`);
      }
    }
  }

  #getHostPath(containerPath: string): string {
    return join(this.#deps.dir, this.name, containerPath);
  }

  #writeZooKeeperConfig(): void {
    const lines = [
      "dataDir=/bitnami/zookeeper/data",
      ...defaults.map(([, key, value]) => `${key}=${value}`),
      ...podNumbers.map((id) => `server.${id}=${getHostname(id)}:2888:3888;2181`),
    ];
    if (this.#deps.isCustomized) {
      lines.push(
        `dataLogDir=${logDir}`,
        "fips-mode=false",
        "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
        ...["enableSasl", "learnerRequireSasl", "serverRequireSasl"].map((key) => `quorum.auth.${key}=true`),
      );
      const { username, password } = credentials;
      const sections = Object.entries({
        Server: `user_${username}="${password}"`,
        QuorumServer: `user_peer="${password}"`,
        QuorumLearner: `username="peer" password="${password}"`,
      }).map(
        ([name, options]) =>
          `${name} { org.apache.zookeeper.server.auth.DigestLoginModule required ${options}; };\n`,
      );
      writeFileSync(this.#getHostPath(`${confDir}/zoo_jaas.conf`), sections.join(""));
    }
    writeFileSync(this.#getHostPath(`${confDir}/zoo.cfg`), `${lines.join("\n")}\n`);
  }

  #getEnv(): Record<string, string> {
    const { isCustomized } = this.#deps;
    const passwordFile = `${secretsDir}/password`;
    return {
      ...Object.fromEntries(defaults.map(([variable, , value]) => [variable, value])),
      BITNAMI_DEBUG: "false",
      POD_NAME: this.name,
      ZOO_SERVERS: podNumbers.map((id) => `${getHostname(id)}:2888:3888::${id}`).join(" "),
      ZOO_LISTEN_ALLIPS_ENABLED: "no",
      ZOO_HEAP_SIZE: "1024",
      ZOO_LOG_LEVEL: "ERROR",
      ZOO_DATA_LOG_DIR: isCustomized ? logDir : "",
      ZOO_ENABLE_AUTH: isCustomized ? "yes" : "no",
      ZOO_ENABLE_QUORUM_AUTH: isCustomized ? "yes" : "no",
      ALLOW_ANONYMOUS_LOGIN: isCustomized ? "no" : "yes",
      ...(isCustomized && {
        ZOO_CLIENT_USER: credentials.username,
        ZOO_CLIENT_PASSWORD_FILE: passwordFile,
        ZOO_SERVER_USERS: credentials.username,
        ZOO_SERVER_PASSWORDS_FILE: passwordFile,
        ZOO_QUORUM_LEARNER_USER: "peer",
        ZOO_QUORUM_LEARNER_PASSWORD_FILE: passwordFile,
        ZOO_QUORUM_SERVER_USERS: "peer",
        ZOO_QUORUM_SERVER_PASSWORDS_FILE: passwordFile,
      }),
    };
  }

  #buildCommand(extraOptions: readonly string[], ...command: readonly string[]): string[] {
    const { images, machines, cacheDir, isCustomized } = this.#deps;
    const options = ["--unshare-user", "--uid", "1001", "--gid", "1001", ...extraOptions];
    options.push("--unshare-uts", "--hostname", this.name, "--ro-bind", images[this.#kind], "/");
    const mount = (path: string, source = path): void => {
      mkdirSync(this.#getHostPath(source), { recursive: true });
      options.push("--bind", this.#getHostPath(source), path);
    };
    for (const path of [...emptyDirs, secretsDir, "/bitnami/zookeeper"]) mount(path);
    if (isCustomized) mount(logDir, "dataLog");
    const env = this.#getEnv();
    if (this.#kind === "Zabra") {
      for (const path of ["/data", "/datalog", "/logs"]) mount(path, join(path, this.#volumesDir, "_data"));
      options.push("--ro-bind", "/etc/hosts", "/etc/hosts");
    } else {
      // Java's configuration is in /etc.
      options.push("--ro-bind", "/etc", "/etc", "--ro-bind", cacheDir, "/cache");
      env["XDG_CACHE_HOME"] = "/cache";
    }
    return [...machines.getCommandPrefix(this.number), ...buildContainerCommand(options, env, command)];
  }
}
