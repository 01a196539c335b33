import { join } from "node:path";
import { RawClient } from "../../../test/harness/rawClient.ts";
import {
  migrationSettings,
  allocatePorts,
  Server,
  superUser,
  superUserSettings,
  type Settings,
} from "../../harness/server.ts";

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
  maxClientCnxns: "0",
  // Disable this timeout, which would otherwise race with session expiry to close a connection.
  "nio.sessionlessCnxnTimeout": "3600000",
  snapCount: "500",
  preAllocSize: "64",
  // Skip fsync. These tests kill only the process, so written data survives in the page cache.
  forceSync: "no",
  extendedTypesEnabled: "true",
  enforceQuota: "true",
  ...superUserSettings,
  // Each server must open the other's data with its sessions.
  ...migrationSettings,
};

// Exit normally on a signal, so that the servers are killed.
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(1));

/** One of the two servers under comparison: its process and a superuser connection to it. */
export class DiffServer extends Server {
  admin = placeholderClient;

  /** Starts a server in its own directory under `parentDir`. `settings` extend the common settings. */
  static async start(
    kind: string,
    parentDir: string,
    settings: Settings,
    command?: readonly string[],
  ): Promise<DiffServer> {
    return new DiffServer(kind, await allocatePorts(), {
      dir: join(parentDir, kind),
      profile: "plain",
      settings: { ...commonSettings, ...settings },
      props: [`-Dznode.container.checkIntervalMs=${containerCheckIntervalMs}`],
      command,
    }).start();
  }

  /** Opens the superuser's session, or resumes the previous session. */
  override waitUntilServing(): Promise<void> {
    return this.waitUntil(() => this.#connectAdmin());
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
      await admin.addAuth("digest", superUser);
      return true;
    } catch {
      // The server is not listening yet, or has only just started.
      return false;
    }
  }
}

/** Placeholder used until a connection is established. */
const placeholderClient = { sessionId: 0n, password: Buffer.alloc(16) } as RawClient;
