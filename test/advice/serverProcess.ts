import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { text as readAll } from "node:stream/consumers";
import { planStart } from "../../src/cli/container/startPlan.ts";
import { waitFor } from "../harness/poll.ts";
import { SpawnedServer } from "../harness/spawnedServer.ts";
import { zabraArgs } from "../harness/zabraCommand.ts";
import { expectZnodes, runCommand, type Dirs } from "./helpers.ts";

const pollOptions = { timeoutMs: 60_000, intervalMs: 50 };

/** A server that runs as `zabra <root>/conf/zoo.cfg`. It sees no variables other than `env`. */
export class ServerProcess implements Dirs {
  readonly root: string;
  readonly configFile: string;
  readonly dataDir: string;
  readonly dataLogDir: string;
  readonly address: string;
  env: Record<string, string | undefined> = { PATH: process.env["PATH"] };
  nodeArgs: readonly string[] = [];
  #server: SpawnedServer | null = null;

  constructor(root: string, address: string) {
    this.root = root;
    this.configFile = join(root, "conf/zoo.cfg");
    this.dataDir = join(root, "data");
    this.dataLogDir = join(root, "datalog");
    this.address = address;
    for (const dir of [dirname(this.configFile), this.dataDir, this.dataLogDir])
      mkdirSync(dir, { recursive: true });
  }

  get isRunning(): boolean {
    return this.#server?.isRunning === true;
  }

  /** The messages of the latest run. */
  get messages(): string[] {
    return (this.#server?.lines ?? []).map((line) =>
      line.startsWith("{") ? (JSON.parse(line) as { msg: string }).msg : line,
    );
  }

  /** Starts the process unless it is running. */
  start(env = this.env): void {
    if (this.isRunning) return;
    const command = [process.execPath, ...this.nodeArgs, ...zabraArgs, this.configFile];
    this.#server = new SpawnedServer(command, { env, shouldKillOnExit: true });
  }

  async stop(signal?: NodeJS.Signals): Promise<void> {
    await this.#server?.stop(signal);
  }

  waitForMessage(pattern: RegExp): Promise<string> {
    return waitFor(
      () => `no message matches ${pattern}:\n${this.messages.join("\n")}`,
      () => this.messages.find((message) => pattern.test(message)),
      pollOptions,
    );
  }

  async waitForExit(): Promise<void> {
    await waitFor("the server exits", () => !this.isRunning, pollOptions);
  }

  async waitForServing(): Promise<void> {
    const [host, port] = this.address.split(":");
    const isServing = async (): Promise<boolean> =>
      /^Mode: /m.test(await readAll(connect(Number(port), host).end("srvr")).catch(String));
    await this.#server?.waitUntilReady(isServing, pollOptions);
  }

  /** Runs a command with the server's variables. Returns its output even if it fails. */
  run(command: string): Promise<string> {
    return runCommand(`{ ${command}; } 2>&1 || true`, this.env);
  }
}

/** A server whose zoo.cfg and myid are written by the image's entry point at each start. */
export class ContainerProcess extends ServerProcess {
  override start(): void {
    if (this.isRunning) return;
    emptyDirs(dirname(this.configFile));
    const plan = planStart(this.env, {
      root: this.root,
      mountPoints: [this.dataDir, this.dataLogDir],
      anonymousVolumes: [],
    });
    for (const { path, contents } of plan.files) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, contents);
    }
    super.start({ ...this.env, ...plan.exports });
  }
}

export function emptyDirs(...dirs: string[]): void {
  for (const dir of dirs) for (const name of readdirSync(dir)) rmSync(join(dir, name), { recursive: true });
}

export async function startAll(servers: readonly ServerProcess[]): Promise<void> {
  for (const server of servers) server.start();
  for (const server of servers) await server.waitForServing();
}

export async function stopAll(servers: readonly ServerProcess[], signal?: NodeJS.Signals): Promise<void> {
  await Promise.all(servers.map((server) => server.stop(signal)));
}

/** Starts the stopped servers, and then restarts all twice. Each must serve `paths` every time. */
export async function expectAllRecovered(
  servers: readonly ServerProcess[],
  paths: readonly string[],
): Promise<void> {
  for (let round = 0; round < 3; round++) {
    if (round > 0) await stopAll(servers);
    await startAll(servers);
    for (const { address } of servers) await expectZnodes(address, paths);
  }
}
