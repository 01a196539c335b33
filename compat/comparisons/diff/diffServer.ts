import { createHash } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { encodeInt, encodeString, RawClient } from "../../../test/harness/rawClient.ts";
import { SpawnedServer, writeConfig } from "../../../test/harness/spawnedServer.ts";
import { superUser } from "../../faults/data-directories/dumpTree.ts";

const superDigest = `super:${createHash("sha1").update(superUser).digest("base64")}`;
const startTimeoutMs = 60_000;
const adminTimeoutMs = 600_000;

/** Interval between the server's checks for expired container and TTL nodes. */
export const containerCheckIntervalMs = 250;
/** The minimum session timeout. */
export const minSessionTimeoutMs = 250;

/**
 * zoo.cfg settings shared by both servers, excluding the port and data directory. Timeouts are short, and
 * snapshots and log rotations are frequent.
 */
const commonSettings = {
  tickTime: "100",
  minSessionTimeout: String(minSessionTimeoutMs),
  maxSessionTimeout: String(adminTimeoutMs),
  clientPortAddress: "127.0.0.1",
  maxClientCnxns: "0",
  // Disable this timeout, which would otherwise race with session expiry to close a connection.
  "nio.sessionlessCnxnTimeout": "3600000",
  snapCount: "500",
  preAllocSize: "64",
  // Skip fsync. These tests kill only the process, so written data survives in the page cache.
  forceSync: "no",
  extendedTypesEnabled: "true",
  enforceQuota: "true",
  "admin.enableServer": "false",
  "4lw.commands.whitelist": "*",
  "DigestAuthenticationProvider.superDigest": superDigest,
};

// Exit normally on a signal, so that servers started with `shouldKillOnExit` are stopped.
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(1));

/** One of the two servers under comparison: its process and a superuser connection to it. */
export class DiffServer {
  readonly name: string;
  readonly port: number;
  readonly dir: string;
  admin: RawClient;
  readonly #command: readonly string[];
  #process: SpawnedServer | null = null;

  private constructor(name: string, command: readonly string[], dir: string, port: number) {
    this.name = name;
    this.dir = dir;
    this.port = port;
    this.#command = command;
    this.admin = placeholderClient;
  }

  /**
   * Starts a server by running `command`, with a dedicated directory under `parentDir`. `settings` are
   * additional zoo.cfg settings.
   */
  static async start(
    name: string,
    command: readonly string[],
    parentDir: string,
    settings: Readonly<Record<string, string>>,
  ): Promise<DiffServer> {
    const dir = join(parentDir, name);
    mkdirSync(dir, { recursive: true });
    const server = new DiffServer(name, command, dir, await findFreePort());
    const allSettings = {
      ...commonSettings,
      ...settings,
      dataDir: server.dataDir,
      clientPort: String(server.port),
    };
    writeConfig(server.#configFile, allSettings);
    await server.launch();
    return server;
  }

  get dataDir(): string {
    return join(this.dir, "data");
  }

  get #configFile(): string {
    return join(this.dir, "zoo.cfg");
  }

  get logFile(): string {
    return join(this.dir, "log.txt");
  }

  get isRunning(): boolean {
    return this.#process?.isRunning ?? false;
  }

  /** Starts the process and opens the superuser's session, or resumes the previous session. */
  async launch(): Promise<void> {
    this.#process = new SpawnedServer([...this.#command, this.#configFile], {
      env: { ...process.env, ZK_PROPS: `-Dznode.container.checkIntervalMs=${containerCheckIntervalMs}` },
      output: { logFile: this.logFile },
      shouldKillOnExit: true,
    });
    await this.#process.waitUntilReady(() => this.#connectAdmin(), {
      timeoutMs: startTimeoutMs,
      intervalMs: 20,
    });
  }

  async #connectAdmin(): Promise<boolean> {
    try {
      const admin = await RawClient.open(this.port);
      // ZooKeeper may silently drop a request that arrives during startup, so time out quickly and retry.
      const timer = setTimeout(() => admin.close(), 1000);
      const isConnected = await admin.connect(adminTimeoutMs, this.admin.sessionId, this.admin.password);
      clearTimeout(timer);
      if (!isConnected || admin.sessionId === 0n) return false;
      this.admin = admin;
      const authReply = await admin.request(
        -4,
        100,
        encodeInt(0),
        encodeString("digest"),
        encodeString(superUser),
      );
      return authReply.err === 0;
    } catch {
      // The server is not listening yet, or has only just started.
      return false;
    }
  }

  getLogTail(): string {
    return this.#process?.tail() ?? "";
  }

  async kill(signal: "SIGKILL" | "SIGTERM" = "SIGKILL"): Promise<void> {
    await this.#process?.stop(signal);
  }
}

/** Placeholder used until a connection is established. */
const placeholderClient = { sessionId: 0n, password: Buffer.alloc(16) } as RawClient;
