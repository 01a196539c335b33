import { connectClient } from "../../test/client/nodeClient.ts";
import { SpawnedServer } from "../../test/harness/spawnedServer.ts";

const timeoutMs = 60_000;

/**
 * Runs a literal command line that starts Zabra, for checks whose subject is that command. Unlike `Server`,
 * this class writes no configuration, and learns the port from the output.
 */
export class ServerCommand {
  readonly port: number;
  readonly #server: SpawnedServer;

  private constructor(server: SpawnedServer, port: number) {
    this.#server = server;
    this.port = port;
  }

  /** Resolves once the server logs that it is ready. Rejects with the server's output if it exits first. */
  static async start(
    command: readonly string[],
    options: { readonly cwd: string; readonly env?: NodeJS.ProcessEnv },
  ): Promise<ServerCommand> {
    const server = new SpawnedServer(command, { ...options, shouldKillOnExit: true });
    const killTimer = setTimeout(() => server.child.kill("SIGKILL"), timeoutMs);
    try {
      return new ServerCommand(server, await server.waitForReadyLine());
    } finally {
      clearTimeout(killTimer);
    }
  }

  /** Creates a znode in a new session. */
  async write(path: string, data: string): Promise<void> {
    const client = await connectClient(`127.0.0.1:${this.port}`);
    await client.create(path, data);
    await client.close();
  }

  async read(path: string): Promise<string> {
    const client = await connectClient(`127.0.0.1:${this.port}`);
    const { data } = await client.getData(path);
    await client.close();
    return data;
  }

  /**
   * Stops the server with SIGTERM, as an operator would. Returns the exit code, or null if the process had to
   * be killed.
   */
  async stop(): Promise<number | null> {
    if (!this.#server.isRunning) throw new Error(`the server exited unexpectedly:\n${this.#server.tail()}`);
    return this.#server.stop("SIGTERM", timeoutMs);
  }
}
