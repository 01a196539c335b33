import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import type { SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { buildContainerCommand } from "./image.ts";
import type { Manifest } from "./manifest.ts";

/** Dependencies shared by all pods. */
export interface PodDeps {
  readonly dir: string;
  readonly image: string;
  readonly serviceAccountDir: string;
  readonly manifest: Manifest;
  readonly machines: SimulatedHosts;
  /** Returns the environment variables for a newly created pod. */
  getEnv(): Readonly<Record<string, string>>;
  onLog(pod: Pod, line: string): void;
}

/** A simulated pod: a container on its own host, with the command, mounts and user from the manifest. */
export class Pod {
  readonly number: number;
  readonly name: string;
  phase: "gone" | "running" | "ending" = "gone";
  isReady = false;
  readonly #deps: PodDeps;
  readonly #dir: string;
  #env: Readonly<Record<string, string>> = {};
  #process: ChildProcess | null = null;
  #pid = 0;
  #isKilled = false;

  constructor(podNumber: number, deps: PodDeps) {
    this.number = podNumber;
    this.name = `${deps.manifest.metadata.name}-${podNumber - 1}`;
    this.#deps = deps;
    this.#dir = join(deps.dir, this.name);
  }

  get address(): string {
    return this.#deps.machines.getAddress(this.number);
  }

  get hasVolumes(): boolean {
    return existsSync(this.getHostPath("/data"));
  }

  /** Whether the pod's container is running. */
  get isRunning(): boolean {
    return this.#process !== null;
  }

  /** Maps a path inside the container to its path on the host. */
  getHostPath(containerPath: string): string {
    return join(this.#dir, containerPath);
  }

  /** Returns the participant IDs in the newest dynamic config on the pod's volume, such as "1,2,3". */
  readMembers(): string {
    try {
      const parseVersion = (name: string): number => parseInt(name.split(".")[3], 16);
      const configFiles = readdirSync(this.getHostPath("/data")).filter((name) =>
        /^zoo\.cfg\.dynamic\.[0-9a-f]+$/.test(name),
      );
      const [newestFile] = configFiles.sort((a, b) => parseVersion(b) - parseVersion(a));
      return [
        ...readFileSync(this.getHostPath(`/data/${newestFile}`), "utf8").matchAll(
          /^server\.(\d+)=.*:participant/gm,
        ),
      ]
        .map(([, id]) => id)
        .join();
    } catch {
      return "";
    }
  }

  deleteVolumes(): void {
    for (const name of ["/data", "/datalog"])
      rmSync(this.getHostPath(name), { recursive: true, force: true });
  }

  /** Starts the container. If the pod was deleted, recreates the pod with an empty /conf. */
  async start(): Promise<void> {
    if (this.phase === "gone") {
      rmSync(this.getHostPath("/conf"), { recursive: true, force: true });
      this.#env = { ...this.#deps.getEnv(), HOSTNAME: this.name };
    }
    this.phase = "running";
    const [program, ...args] = this.#buildCommand(
      ["--as-pid-1", "--json-status-fd", "3"],
      this.#container.command,
    );
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe", "pipe"] });
    this.#process = child;
    [this.#pid, this.#isKilled] = [0, false];
    for (const input of [child.stdout, child.stderr] as Readable[])
      createInterface({ input }).on("line", (line) => {
        appendFileSync(this.getHostPath("log"), `${line}\n`);
        this.#deps.onLog(this, line);
      });
    child.on("exit", () => {
      [this.#process, this.isReady] = [null, false];
      if (this.phase === "ending") this.phase = "gone";
    });
    const [status] = await once(child.stdio[3] as Readable, "data");
    this.#pid = Number(/"child-pid": (\d+)/.exec(String(status))?.[1]);
  }

  /** Runs a command with the container's file system, network and environment. Resolves with its output. */
  exec(...command: readonly string[]): Promise<string> {
    const [program, ...args] = this.#buildCommand([], command);
    return text(spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] }).stdout);
  }

  /**
   * Deletes the pod as the kubelet does: removes the pod from the Service and sends `signal` to the
   * container's PID 1.
   */
  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    const child = this.#process;
    [this.phase, this.isReady] = [child === null ? "gone" : "ending", false];
    if (child === null) return;
    const exited = once(child, "exit");
    this.signal(signal);
    // PID 1 ignores SIGTERM until it has installed a handler, so fall back to SIGKILL.
    const killTimer = setTimeout(() => this.signal("SIGKILL"), 60_000);
    const [code] = await exited;
    clearTimeout(killTimer);
    if (code !== 0 && !this.#isKilled) throw new Error(`${this.name} exited with code ${code}`);
  }

  signal(signal: NodeJS.Signals): void {
    this.#isKilled ||= signal === "SIGKILL";
    try {
      if (this.isRunning && this.#pid > 0) process.kill(this.#pid, signal);
    } catch {
      // The process has just exited.
    }
  }

  /** Runs the readiness probe. */
  async probe(): Promise<void> {
    const child = this.#process;
    const response =
      child === null
        ? null
        : await fetch(`http://${this.address}:8080/readyz`, { signal: AbortSignal.timeout(1000) }).catch(
            () => null,
          );
    this.isReady = response?.ok === true && this.phase === "running" && this.#process === child;
    await response?.body?.cancel().catch(() => undefined);
  }

  get #container(): Manifest["spec"]["template"]["spec"]["containers"][0] {
    return this.#deps.manifest.spec.template.spec.containers[0];
  }

  #buildCommand(extraOptions: readonly string[], command: readonly string[]): string[] {
    const { image, serviceAccountDir, machines } = this.#deps;
    const options = ["--unshare-user", "--uid", "1000", "--gid", "1000", ...extraOptions];
    options.push("--ro-bind", image, "/", "--ro-bind", "/etc/hosts", "/etc/hosts");
    options.push("--ro-bind", serviceAccountDir, serviceAccountPath);
    for (const { mountPath } of this.#container.volumeMounts) {
      mkdirSync(this.getHostPath(mountPath), { recursive: true });
      options.push("--bind", this.getHostPath(mountPath), mountPath);
    }
    return [...machines.getCommandPrefix(this.number), ...buildContainerCommand(options, this.#env, command)];
  }
}

export const serviceAccountPath = "/var/run/secrets/kubernetes.io/serviceaccount";
