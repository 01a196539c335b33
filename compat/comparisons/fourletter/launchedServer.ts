import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { SpawnedServer, writeConfig } from "../../../test/harness/spawnedServer.ts";

const START_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 10_000;
const POLL_INTERVAL_MS = 100;

/** A standalone server with its own directory and port, started as `<launcher> <zoo.cfg>`. */
export class LaunchedServer {
  readonly port: number;
  readonly #spawn: () => SpawnedServer;
  #server: SpawnedServer;
  readonly #dir: string;

  constructor(port: number, spawnServer: () => SpawnedServer, dir: string) {
    this.port = port;
    this.#spawn = spawnServer;
    this.#server = spawnServer();
    this.#dir = dir;
  }

  /**
   * Starts a server with the given four-letter command whitelist, -D arguments and additional settings, and
   * waits until it is serving.
   */
  static async start(
    launcher: string,
    whitelist: string,
    systemProperties: readonly string[] = [],
    overrides: Readonly<Record<string, string | number | boolean>> = {},
  ): Promise<LaunchedServer> {
    const dir = await mkdtemp(join(tmpdir(), "fourletter-"));
    const port = await findFreePort();
    const dataDir = join(dir, "data");
    await mkdir(dataDir);
    const configFile = join(dir, "zoo.cfg");
    const settings = {
      tickTime: 2000,
      dataDir,
      clientPort: port,
      clientPortAddress: "127.0.0.1",
      "admin.enableServer": false,
      "4lw.commands.whitelist": whitelist,
      ...overrides,
    };
    writeConfig(configFile, settings);
    // The server runs in its own working directory, so a relative launcher path must be resolved first.
    const spawnServer = (): SpawnedServer =>
      new SpawnedServer([resolve(launcher), configFile], {
        cwd: dir,
        output: "stderr",
        env:
          systemProperties.length === 0
            ? process.env
            : { ...process.env, ZK_PROPS: systemProperties.join(" ") },
      });
    const server = new LaunchedServer(port, spawnServer, dir);
    try {
      await server.#waitUntilServing();
    } catch (error) {
      await server.stop();
      throw error;
    }
    return server;
  }

  /** Kills the server, awaits `onStopped`, and restarts the server with the same data. */
  async restart(onStopped: () => Promise<void>): Promise<void> {
    if (!this.#server.isRunning)
      throw new Error(`the server exited unexpectedly (${this.#server.exitStatus})`);
    await this.#server.stop("SIGKILL");
    try {
      await onStopped();
    } finally {
      this.#server = this.#spawn();
      await this.#waitUntilServing();
    }
  }

  /** Stops the server and removes its directory. */
  async stop(): Promise<void> {
    await this.#server.stop("SIGTERM", STOP_TIMEOUT_MS);
    await rm(this.#dir, { recursive: true, force: true });
  }

  async #waitUntilServing(): Promise<void> {
    const isServing = async (): Promise<boolean> =>
      (await sendFourLetterCommand(this.port, "srvr").catch(() => "")).includes("\nMode: ");
    await this.#server.waitUntilReady(isServing, {
      timeoutMs: START_TIMEOUT_MS,
      intervalMs: POLL_INTERVAL_MS,
    });
  }
}
