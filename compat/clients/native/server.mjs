import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

const launchTimeoutMs = 60_000;
/** The results of `findFreePort`, because a port stays free until its server has started. */
const allocatedPorts = new Set();

/**
 * Returns a free port below the ephemeral port range. With a port inside that range, a retrying client could
 * connect to itself.
 */
async function findFreePort() {
  for (;;) {
    const port = 12_000 + Math.floor(Math.random() * 18_000);
    if (allocatedPorts.has(port)) continue;
    allocatedPorts.add(port);
    const server = createServer();
    const isFree = await new Promise((resolve) => {
      server.once("error", () => resolve(false));
      server.listen(port, "127.0.0.1", () => resolve(true));
    });
    if (!isFree) continue;
    server.close();
    await once(server, "close");
    return port;
  }
}

/** Returns the response to a four-letter command, or an empty string if the server does not respond. */
function sendFourLetterCommand(port, command) {
  return new Promise((resolve) => {
    let response = "";
    const socket = connect(port, "127.0.0.1", () => socket.write(command));
    // ZooKeeper can drop a command that arrives during startup.
    socket.setTimeout(1000, () => socket.destroy());
    socket.on("data", (chunk) => (response += chunk));
    socket.on("error", () => resolve(""));
    socket.on("close", () => resolve(response));
  });
}

/**
 * A server started by $ZK_LAUNCH, with a data directory that persists across restarts.
 * This suite runs without tsx, so it cannot import the TypeScript helpers in test/harness.
 */
export class Server {
  static async start() {
    const server = new Server();
    server.dir = mkdtempSync(join(tmpdir(), "zabra-native-"));
    server.port = await findFreePort();
    mkdirSync(join(server.dir, "data"));
    const settings = {
      dataDir: join(server.dir, "data"),
      clientPort: server.port,
      clientPortAddress: "127.0.0.1",
      tickTime: 500,
      maxClientCnxns: 0,
      extendedTypesEnabled: true,
      "admin.enableServer": false,
      "znode.container.checkIntervalMs": 500,
      "4lw.commands.whitelist": "*",
    };
    const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`);
    writeFileSync(join(server.dir, "zoo.cfg"), lines.join(""));
    await server.launch();
    return server;
  }

  get address() {
    return `127.0.0.1:${this.port}`;
  }

  async launch() {
    const props = `${process.env.ZK_PROPS ?? ""} -Dznode.container.checkIntervalMs=500 -Dzookeeper.extendedTypesEnabled=true`;
    const env = { ...process.env, ZK_PROPS: props };
    this.process = spawn(process.env.ZK_LAUNCH, [join(this.dir, "zoo.cfg")], { stdio: "ignore", env });
    const deadlineMs = Date.now() + launchTimeoutMs;
    while (!(await sendFourLetterCommand(this.port, "srvr")).includes("\nMode: ")) {
      if (this.process.exitCode !== null)
        throw new Error(`the server exited with code ${this.process.exitCode}`);
      if (Date.now() > deadlineMs) throw new Error("the server did not start serving within one minute");
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  async kill() {
    if (this.process.exitCode !== null || this.process.signalCode !== null) return;
    const exited = once(this.process, "exit");
    this.process.kill("SIGKILL");
    await exited;
  }

  async remove() {
    await this.kill();
    rmSync(this.dir, { recursive: true, force: true });
  }
}
