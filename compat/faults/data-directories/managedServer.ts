import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { SpawnedServer, writeConfig } from "../../../test/harness/spawnedServer.ts";
import { superUser } from "./dumpTree.ts";

const superDigest = `super:${createHash("sha1").update(superUser).digest("base64")}`;
const launcherDir = fileURLToPath(new URL("../../launch/", import.meta.url));

/** Options for launching a `ManagedServer`. */
export interface LaunchOptions {
  /** zoo.cfg settings that override or extend the defaults. `dataDir` defaults to `<dir>/data`. */
  readonly settings?: Readonly<Record<string, string>>;
  /** -D arguments, which both Zabra and ZooKeeper read. */
  readonly props?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** Arguments to prepend to the command, such as `ip netns exec`. */
  readonly prefix?: readonly string[];
  /** Client port. Defaults to a free port. */
  readonly port?: number;
  /** The server is ready once its `srvr` response matches this pattern. Defaults to `Mode: standalone`. */
  readonly readyPattern?: RegExp;
  /**
   * Path of a config file to reuse. The file is created if it does not exist. If omitted, a config file in
   * the server's directory is rewritten on every launch.
   */
  readonly config?: string;
  /** Whether to append to the log of an earlier launch with the same name. */
  readonly shouldAppendLog?: boolean;
}

/** A server running in a child process. Its data directory may have been used by other servers before. */
export class ManagedServer {
  readonly name: string;
  readonly port: number;
  readonly #server: SpawnedServer;
  readonly #logFile: string;

  private constructor(name: string, port: number, server: SpawnedServer, logFile: string) {
    this.name = name;
    this.port = port;
    this.#server = server;
    this.#logFile = logFile;
  }

  get pid(): number {
    return this.#server.child.pid ?? 0;
  }

  /**
   * Starts `compat/launch/<name>` and resolves once the server is serving. By default, snapCount is low to
   * force frequent snapshots and log rotations. The config and the log are written to `dir`.
   */
  static async start(name: string, dir: string, options: LaunchOptions = {}): Promise<ManagedServer> {
    const server = await ManagedServer.spawn(name, dir, options);
    try {
      await server.waitUntilServing(options.readyPattern);
    } catch (error) {
      await server.kill();
      throw error;
    }
    return server;
  }

  /** Launches a server and kills it with SIGKILL after `durationMs`, even if startup has not finished. */
  static async startAndKill(
    name: string,
    dir: string,
    durationMs: number,
    options: LaunchOptions,
  ): Promise<void> {
    const server = await ManagedServer.spawn(name, dir, options);
    await new Promise((resolve) => setTimeout(resolve, durationMs));
    await server.kill();
  }

  /** Like `start`, but does not wait until the server is serving. */
  static async spawn(name: string, dir: string, options: LaunchOptions): Promise<ManagedServer> {
    const port = options.port ?? (await findFreePort());
    const configFile = options.config ?? join(dir, `${name}.cfg`);
    const settings = {
      tickTime: "2000",
      dataDir: join(dir, "data"),
      clientPort: String(port),
      clientPortAddress: "127.0.0.1",
      maxSessionTimeout: "3600000",
      maxClientCnxns: "0",
      snapCount: "300",
      preAllocSize: "64",
      extendedTypesEnabled: "true",
      "admin.enableServer": "false",
      "4lw.commands.whitelist": "*",
      "DigestAuthenticationProvider.superDigest": superDigest,
      ...options.settings,
    };
    if (options.config === undefined || !existsSync(configFile)) writeConfig(configFile, settings);
    const logFile = join(dir, `${name}.log`);
    if (options.shouldAppendLog !== true) writeFileSync(logFile, "");
    const server = new SpawnedServer([...(options.prefix ?? []), join(launcherDir, name), configFile], {
      output: { logFile },
      env: {
        ...process.env,
        ZK_PROPS: (options.props ?? []).join(" "),
        APACHE_PROPS: name === "apache" ? "-Dzookeeper.log.level=INFO" : "",
        ...options.environment,
      },
    });
    return new ManagedServer(name, port, server, logFile);
  }

  /**
   * Waits until the server is serving. Polls with a four-letter command instead of a session, because even a
   * failed attempt to open a session is persisted in the data directory.
   */
  async waitUntilServing(readyPattern = /Mode: standalone/): Promise<void> {
    const isServing = async (): Promise<boolean> =>
      readyPattern.test(await sendFourLetterCommand(this.port, "srvr").catch(() => "not listening yet"));
    await this.#server.waitUntilReady(isServing, { timeoutMs: 60_000, intervalMs: 20 });
  }

  readLog(): string {
    return readFileSync(this.#logFile, "utf8");
  }

  tail(): string {
    return this.#server.tail();
  }

  /** Stops the server gracefully and returns its exit status. */
  async stop(): Promise<string> {
    await this.#server.stop();
    return this.#server.exitStatus;
  }

  async kill(): Promise<void> {
    await this.#server.stop("SIGKILL");
  }

  /**
   * Suspends the process for `durationMs`. During that time it neither responds nor closes any
   * connection.
   */
  async pause(durationMs: number): Promise<void> {
    this.#server.child.kill("SIGSTOP");
    await new Promise((resolve) => setTimeout(resolve, durationMs));
    this.#server.child.kill("SIGCONT");
  }
}
