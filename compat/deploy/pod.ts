import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import type { Machines } from "../ensemble/namespaces.ts";
import { inContainer } from "./image.ts";
import type { Manifest } from "./manifest.ts";

/** The environment shared by all pods. */
export interface PodWorld {
  readonly folder: string;
  readonly image: string;
  readonly account: string;
  readonly manifest: Manifest;
  readonly machines: Machines;
  /** Returns the environment variables for a newly created pod. */
  variables(): Readonly<Record<string, string>>;
  logged(pod: Pod, line: string): void;
}

/** A simulated pod: a container on its own host, with the command, mounts and user from the manifest. */
export class Pod {
  readonly number: number;
  readonly name: string;
  phase: "gone" | "running" | "ending" = "gone";
  isReady = false;
  readonly #world: PodWorld;
  readonly #folder: string;
  #variables: Readonly<Record<string, string>> = {};
  #process: ChildProcess | null = null;
  #pid = 0;
  #isKilled = false;

  constructor(number: number, world: PodWorld) {
    this.number = number;
    this.name = `${world.manifest.metadata.name}-${number - 1}`;
    this.#world = world;
    this.#folder = join(world.folder, this.name);
  }

  get address(): string {
    return this.#world.machines.addressOf(this.number);
  }

  get hasVolumes(): boolean {
    return existsSync(this.path("/data"));
  }

  /** Whether the pod's container is running. */
  get runs(): boolean {
    return this.#process !== null;
  }

  /** Maps a path inside the container to its path on the host. */
  path(inside: string): string {
    return join(this.#folder, inside);
  }

  /** Returns the participant IDs in the newest dynamic config on the pod's volume, such as "1,2,3". */
  members(): string {
    try {
      const versionOf = (name: string): number => parseInt(name.split(".")[3], 16);
      const names = readdirSync(this.path("/data")).filter((name) =>
        /^zoo\.cfg\.dynamic\.[0-9a-f]+$/.test(name),
      );
      const [newest] = names.sort((one, other) => versionOf(other) - versionOf(one));
      return [
        ...readFileSync(this.path(`/data/${newest}`), "utf8").matchAll(/^server\.(\d+)=.*:participant/gm),
      ]
        .map(([, id]) => id)
        .join();
    } catch {
      return "";
    }
  }

  loseVolumes(): void {
    for (const name of ["/data", "/datalog"]) rmSync(this.path(name), { recursive: true, force: true });
  }

  /** Starts the container. A deleted pod is recreated with an empty /conf. */
  async start(): Promise<void> {
    if (this.phase === "gone") {
      rmSync(this.path("/conf"), { recursive: true, force: true });
      this.#variables = { ...this.#world.variables(), HOSTNAME: this.name };
    }
    this.phase = "running";
    const [program, ...words] = this.#command(
      ["--as-pid-1", "--json-status-fd", "3"],
      this.#container.command,
    );
    const child = spawn(program, words, { stdio: ["ignore", "pipe", "pipe", "pipe"] });
    this.#process = child;
    [this.#pid, this.#isKilled] = [0, false];
    for (const input of [child.stdout, child.stderr] as Readable[])
      createInterface({ input }).on("line", (line) => {
        appendFileSync(this.path("log"), `${line}\n`);
        this.#world.logged(this, line);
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
    const [program, ...words] = this.#command([], command);
    return text(spawn(program, words, { stdio: ["ignore", "pipe", "ignore"] }).stdout);
  }

  /** Deletes the pod as the kubelet does: removes it from the Service and sends the signal to PID 1. */
  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    const child = this.#process;
    [this.phase, this.isReady] = [child === null ? "gone" : "ending", false];
    if (child === null) return;
    const ended = once(child, "exit");
    this.signal(signal);
    // A container's PID 1 ignores a signal for which it has not yet installed a handler.
    const grace = setTimeout(() => this.signal("SIGKILL"), 60_000);
    const [code] = await ended;
    clearTimeout(grace);
    if (code !== 0 && !this.#isKilled) throw new Error(`${this.name} ended with ${code}`);
  }

  signal(signal: NodeJS.Signals): void {
    this.#isKilled ||= signal === "SIGKILL";
    try {
      if (this.runs && this.#pid > 0) process.kill(this.#pid, signal);
    } catch {
      // The process has just exited.
    }
  }

  /** Runs the readiness probe. */
  async probe(): Promise<void> {
    const child = this.#process;
    const answer =
      child === null
        ? null
        : await fetch(`http://${this.address}:8080/readyz`, { signal: AbortSignal.timeout(1000) }).catch(
            () => null,
          );
    this.isReady = answer?.ok === true && this.phase === "running" && this.#process === child;
    await answer?.body?.cancel().catch(() => undefined);
  }

  get #container(): Manifest["spec"]["template"]["spec"]["containers"][0] {
    return this.#world.manifest.spec.template.spec.containers[0];
  }

  #command(more: readonly string[], command: readonly string[]): string[] {
    const { image, account, machines } = this.#world;
    const options = ["--unshare-user", "--uid", "1000", "--gid", "1000", ...more];
    options.push("--ro-bind", image, "/", "--ro-bind", "/etc/hosts", "/etc/hosts");
    options.push("--ro-bind", account, accountPath);
    for (const { mountPath } of this.#container.volumeMounts) {
      mkdirSync(this.path(mountPath), { recursive: true });
      options.push("--bind", this.path(mountPath), mountPath);
    }
    return [...machines.prefixOf(this.number), ...inContainer(options, this.#variables, command)];
  }
}

export const accountPath = "/var/run/secrets/kubernetes.io/serviceaccount";
