import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { sendFourLetterCommand } from "../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../test/harness/freePorts.ts";
import { SpawnedServer, writeConfig } from "../../test/harness/spawnedServer.ts";
import { getLauncher } from "./paths.ts";

/** zoo.cfg settings. An undefined value removes one of the harness's defaults. */
export type Settings = Readonly<Record<string, string | number | boolean | undefined>>;

/** The digest credentials that `superUserSettings` enables. */
export const superUser = "super:golden";
const superDigest = `super:${createHash("sha1").update(superUser).digest("base64")}`;
export const superUserSettings = { "DigestAuthenticationProvider.superDigest": superDigest };

/** Lets sessions move from Zabra to ZooKeeper, as the migration guide advises. ZooKeeper ignores it. */
export const migrationSettings = { "zabra.protectSessions": false };

const stressSettings = {
  maxSessionTimeout: 3_600_000,
  maxClientCnxns: 0,
  snapCount: 300,
  preAllocSize: 64,
  extendedTypesEnabled: true,
  ...superUserSettings,
};

const servingModes = ["standalone", "leader", "follower", "observer"] as const;

/** A server's state according to `srvr`. A `looking` server responds, but has no quorum or is starting. */
export type Mode = (typeof servingModes)[number] | "looking" | "unreachable";

export interface ServerOptions {
  /** Holds zoo.cfg, the logs and `data`, which may already exist. Defaults to a new temporary directory. */
  readonly dir?: string;
  /**
   * `stress` (the default) snapshots and rotates logs often, allows long sessions, TTLs and the superuser,
   * and makes ZooKeeper log at level INFO. `plain` leaves all of that at the server's defaults.
   */
  readonly profile?: "stress" | "plain";
  readonly settings?: Settings;
  /** Whether the AdminServer listens, on `adminPort`. */
  readonly hasAdminServer?: boolean;
  /** -D arguments, which both launchers accept. */
  readonly props?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** Arguments to prepend to the command, such as `ip netns exec`. */
  readonly prefix?: readonly string[];
  /** Replaces the launcher, so that `kind` only names the log. The path of zoo.cfg is appended. */
  readonly command?: readonly string[] | undefined;
}

export type Ports = Readonly<Record<"port" | "adminPort" | "quorumPort" | "electionPort", number>>;

let nextPort = Number(process.env["FIRST_PORT"] ?? 0);

/** Returns an unused port. If FIRST_PORT is set, ports are consecutive from that number. */
export async function allocatePort(): Promise<number> {
  return nextPort === 0 ? findFreePort() : nextPort++;
}

export async function allocatePorts(): Promise<Ports> {
  const [port, adminPort] = [await allocatePort(), await allocatePort()];
  return { port, adminPort, quorumPort: await allocatePort(), electionPort: await allocatePort() };
}

export function isListening(port: number, host = "127.0.0.1"): Promise<boolean> {
  const socket = connect(port, host);
  return once(socket, "connect")
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

/**
 * A Zabra or ZooKeeper server. Its ports, zoo.cfg and data persist across launches, and its process is killed
 * when this process exits.
 */
export class Server {
  readonly dir: string;
  readonly dataDir: string;
  readonly configFile: string;
  readonly port: number;
  readonly adminPort: number;
  /** What the next launch runs: `zabra`, `apache`, or a version such as `apache-3.8.4`. */
  kind: string;
  props: readonly string[];
  prefix: readonly string[];
  /** The settings that `configure` writes. */
  readonly settings: Record<string, Settings[string]>;
  /** Each launch so far, oldest first. */
  readonly launches: { readonly time: Date; readonly implementation: string }[] = [];
  readonly #options: ServerOptions;
  #process: SpawnedServer | null = null;
  #isConfigured = false;
  #shouldBeRunning = false;

  constructor(kind: string, { port, adminPort }: Ports, options: ServerOptions = {}) {
    this.dir = options.dir ?? mkdtempSync(join(tmpdir(), "zabra-server-"));
    this.dataDir = join(this.dir, "data");
    this.configFile = join(this.dir, "zoo.cfg");
    this.port = port;
    this.adminPort = adminPort;
    this.kind = kind;
    this.props = options.props ?? [];
    this.prefix = options.prefix ?? [];
    this.#options = options;
    this.settings = {
      tickTime: 2000,
      dataDir: this.dataDir,
      clientPort: port,
      clientPortAddress: "127.0.0.1",
      "4lw.commands.whitelist": "*",
      "admin.enableServer": options.hasAdminServer ?? false,
      ...(options.hasAdminServer && { "admin.serverAddress": "127.0.0.1", "admin.serverPort": adminPort }),
      ...(options.profile !== "plain" && stressSettings),
      ...options.settings,
    };
    mkdirSync(this.dataDir, { recursive: true });
  }

  /** `kind` without the version. */
  get implementation(): string {
    return this.kind.split("-")[0];
  }

  get connectString(): string {
    return `127.0.0.1:${this.port}`;
  }

  get adminUrl(): string {
    return `http://127.0.0.1:${this.adminPort}`;
  }

  /** The process of the latest launch. */
  get process(): SpawnedServer {
    if (this.#process === null) throw new Error(`the server in ${this.dir} has not been launched`);
    return this.#process;
  }

  get pid(): number {
    return this.process.child.pid ?? Number.NaN;
  }

  /** Whether the process has exited without a call to `stop` or `kill`. */
  get hasCrashed(): boolean {
    return this.#shouldBeRunning && !this.process.isRunning;
  }

  /** Writes zoo.cfg. Only the first launch does so itself, so that a server's changes to the file survive. */
  configure(overrides: Settings = {}): void {
    writeConfig(this.configFile, { ...this.settings, ...overrides });
    this.#isConfigured = true;
  }

  /** Spawns the process, and does not wait until it is serving. */
  async launch(): Promise<void> {
    if (!this.#isConfigured) this.configure();
    const { implementation } = this;
    const { profile, environment, command = [getLauncher(implementation)] } = this.#options;
    const logFile = join(this.dir, `${implementation}.log`);
    if (!this.hasRun(implementation)) writeFileSync(logFile, "");
    this.launches.push({ time: new Date(), implementation });
    const env = { ...process.env };
    if (this.kind !== implementation) env["APACHE_VERSION"] = this.kind.slice(implementation.length + 1);
    if (profile !== "plain" || this.props.length > 0) env["ZK_PROPS"] = this.props.join(" ");
    if (profile !== "plain")
      env["APACHE_PROPS"] = implementation === "apache" ? "-Dzookeeper.log.level=INFO" : "";
    this.#process = new SpawnedServer([...this.prefix, ...command, this.configFile], {
      env: { ...env, ...environment },
      output: { logFile },
      shouldKillOnExit: true,
    });
    this.#shouldBeRunning = true;
    await this.#process.waitForSpawn();
  }

  /** Launches the server and waits until it is serving. Leaves no process behind on failure. */
  async start(): Promise<this> {
    await this.launch();
    try {
      await this.waitUntilServing();
    } catch (error) {
      await this.kill();
      throw error;
    }
    return this;
  }

  /** Uses `srvr`, because even a failed attempt to open a session is persisted in the data directory. */
  async getMode(): Promise<Mode> {
    // A standalone ZooKeeper server that is starting fails to close the connection after this response.
    const closeAfter = "not currently serving requests";
    const response = await sendFourLetterCommand(this.port, "srvr", { closeAfter }).catch(() => "");
    if (response === "") return "unreachable";
    return servingModes.find((mode) => response.includes(`\nMode: ${mode}\n`)) ?? "looking";
  }

  async isServing(): Promise<boolean> {
    return !["looking", "unreachable"].includes(await this.getMode());
  }

  /** A standalone ZooKeeper server opens its secure port only after it has begun to serve on the other one. */
  waitUntilServing(): Promise<void> {
    const { secureClientPort: port, secureClientPortAddress: host = "127.0.0.1" } = this.settings;
    const opensLate = this.implementation === "apache" && port !== undefined;
    return this.waitUntil(
      async () => (await this.isServing()) && (!opensLate || (await isListening(Number(port), String(host)))),
    );
  }

  waitForMode(...modes: readonly Mode[]): Promise<void> {
    return this.waitUntil(async () => modes.includes(await this.getMode()));
  }

  /** Polls `isReady`. Rejects with the end of the log if the process exits or a minute passes. */
  waitUntil(isReady: () => Promise<boolean>): Promise<void> {
    return this.process.waitUntilReady(isReady, { timeoutMs: 60_000, intervalMs: 20 });
  }

  /** Returns a value from `mntr`, by its name without `zk_`. */
  async getMetric(name: string): Promise<string | undefined> {
    return new RegExp(`^zk_${name}\\s+(\\S+)$`, "m").exec(
      await sendFourLetterCommand(this.port, "mntr"),
    )?.[1];
  }

  hasRun(implementation: string): boolean {
    return this.launches.some((launch) => launch.implementation === implementation);
  }

  /** Returns the output of all launches of one implementation. */
  readLog(implementation = this.implementation): string {
    return this.hasRun(implementation) ? readFileSync(join(this.dir, `${implementation}.log`), "utf8") : "";
  }

  signal(name: NodeJS.Signals): void {
    this.process.child.kill(name);
  }

  /** Suspends the process, which then neither responds nor closes any connection. */
  async pause(durationMs: number): Promise<void> {
    this.signal("SIGSTOP");
    await sleep(durationMs);
    this.signal("SIGCONT");
  }

  /** Stops the process, if there is one, and waits until it has exited. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    this.#shouldBeRunning = false;
    await this.#process?.stop(signal);
  }

  kill(): Promise<void> {
    return this.stop("SIGKILL");
  }

  /** Deletes a stopped server's snapshots, transaction logs and epochs. */
  wipe(): void {
    rmSync(join(this.dataDir, "version-2"), { recursive: true });
  }

  /** Kills the process and removes the directory. */
  async destroy(): Promise<void> {
    await this.kill();
    rmSync(this.dir, { recursive: true, force: true });
  }
}

/** Creates a standalone server without launching it. */
export async function createStandalone(kind: string, options?: ServerOptions): Promise<Server> {
  return new Server(kind, await allocatePorts(), options);
}

/** Starts a standalone server and waits until it is serving. */
export async function startStandalone(kind: string, options?: ServerOptions): Promise<Server> {
  return (await createStandalone(kind, options)).start();
}
