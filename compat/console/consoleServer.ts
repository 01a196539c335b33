import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { connect, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { askHttp } from "../../test/support/askHttp.ts";
import { freePorts } from "../../test/support/freePorts.ts";

const launcher = fileURLToPath(new URL("../launch/zabra", import.meta.url));
const startMs = 30_000;
const pollMs = 50;

/**
 * A standalone server with the console enabled. It can be stopped and restarted with the same ports and data.
 */
export class ConsoleServer {
  readonly port: number;
  readonly url: string;
  readonly #adminPort: number;
  readonly #folder: string;
  #child: ChildProcess | null = null;

  private constructor(folder: string, port: number, adminPort: number) {
    this.#folder = folder;
    this.port = port;
    this.#adminPort = adminPort;
    this.url = `http://127.0.0.1:${adminPort}/`;
  }

  /** @param more zoo.cfg settings that extend or override the defaults. */
  static async create(more: Readonly<Record<string, string>> = {}): Promise<ConsoleServer> {
    const folder = await mkdtemp(join(tmpdir(), "console-"));
    const [port = 0, adminPort = 0] = await freePorts(2);
    const settings = {
      tickTime: 500,
      dataDir: join(folder, "data"),
      clientPort: port,
      clientPortAddress: "127.0.0.1",
      maxClientCnxns: 0,
      "admin.serverAddress": "127.0.0.1",
      "admin.serverPort": adminPort,
      "zabra.console": true,
      "zookeeper.extendedTypesEnabled": true,
      ...more,
    };
    const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`);
    await writeFile(join(folder, "zoo.cfg"), lines.join(""));
    const server = new ConsoleServer(folder, port, adminPort);
    await server.start();
    return server;
  }

  /** Starts the server and waits until it serves its console. */
  async start(): Promise<void> {
    const child = spawn(launcher, [join(this.#folder, "zoo.cfg")], {
      stdio: ["ignore", "ignore", "inherit"],
    });
    this.#child = child;
    for (const endMs = Date.now() + startMs; Date.now() < endMs; await sleep(pollMs)) {
      if (child.exitCode !== null) throw new Error(`the server has ended with code ${child.exitCode}`);
      const answer = await askHttp(this.#adminPort, "/readyz").catch(() => null);
      if (answer?.status === 200) return;
    }
    throw new Error(`the server at ${this.url} is not ready after ${startMs} ms`);
  }

  async stop(): Promise<void> {
    const child = this.#child;
    this.#child = null;
    if (child === null || child.exitCode !== null) return;
    const exit = once(child, "exit");
    child.kill("SIGTERM");
    await exit;
  }

  /** Stops the server and removes its data. */
  async remove(): Promise<void> {
    await this.stop();
    await rm(this.#folder, { recursive: true, force: true });
  }

  /** Opens a client session separate from the page's session. */
  connect(): Promise<ZooKeeper> {
    return connect(`127.0.0.1:${this.port}`);
  }
}
