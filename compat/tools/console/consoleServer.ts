import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { findFreePorts } from "../../../test/harness/freePorts.ts";
import { sendHttpRequest } from "../../../test/harness/httpClient.ts";
import { SpawnedServer, writeConfig } from "../../../test/harness/spawnedServer.ts";

const launcher = fileURLToPath(new URL("../../launch/zabra", import.meta.url));
const startTimeoutMs = 30_000;
const pollIntervalMs = 50;

/**
 * A standalone server with the console enabled. It can be stopped and restarted with the same ports and data.
 */
export class ConsoleServer {
  readonly port: number;
  readonly url: string;
  readonly #adminPort: number;
  readonly #dir: string;
  #server: SpawnedServer | null = null;

  private constructor(dir: string, port: number, adminPort: number) {
    this.#dir = dir;
    this.port = port;
    this.#adminPort = adminPort;
    this.url = `http://127.0.0.1:${adminPort}/`;
  }

  /** @param overrides zoo.cfg settings that extend or override the defaults. */
  static async create(overrides: Readonly<Record<string, string>> = {}): Promise<ConsoleServer> {
    const dir = await mkdtemp(join(tmpdir(), "console-"));
    const [port = 0, adminPort = 0] = await findFreePorts(2);
    const settings = {
      tickTime: 500,
      dataDir: join(dir, "data"),
      clientPort: port,
      clientPortAddress: "127.0.0.1",
      maxClientCnxns: 0,
      "admin.serverAddress": "127.0.0.1",
      "admin.serverPort": adminPort,
      "zabra.console": true,
      "zookeeper.extendedTypesEnabled": true,
      ...overrides,
    };
    writeConfig(join(dir, "zoo.cfg"), settings);
    const server = new ConsoleServer(dir, port, adminPort);
    await server.start();
    return server;
  }

  /** Starts the server and waits until /readyz succeeds. */
  async start(): Promise<void> {
    this.#server = new SpawnedServer([launcher, join(this.#dir, "zoo.cfg")], { output: "stderr" });
    const isReady = async (): Promise<boolean> =>
      (await sendHttpRequest(this.#adminPort, "/readyz").catch(() => null))?.status === 200;
    await this.#server.waitUntilReady(isReady, { timeoutMs: startTimeoutMs, intervalMs: pollIntervalMs });
  }

  async stop(): Promise<void> {
    await this.#server?.stop();
  }

  /** Stops the server and removes its data. */
  async destroy(): Promise<void> {
    await this.stop();
    await rm(this.#dir, { recursive: true, force: true });
  }

  /** Opens a client session separate from the page's session. */
  connect(): Promise<ZooKeeper> {
    return connect(`127.0.0.1:${this.port}`);
  }
}
