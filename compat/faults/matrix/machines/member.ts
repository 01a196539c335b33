import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { EnsembleMember } from "../../ensemble/members.ts";
import { getHostAddress, type SimulatedHosts } from "../../../harness/networkNamespaces.ts";
import { withTimeoutFallback } from "../timeouts.ts";
import { Disk } from "./disk.ts";

/** A member that does not respond to `srvr` within this time is considered unresponsive. */
const responseTimeoutMs = 1000;

/** A simulated host with its disk and server. */
export class Member extends EnsembleMember {
  readonly host: string;
  readonly disk: Disk;
  /** True while the harness has intentionally stopped the server and not yet restarted it. */
  #isDown = true;

  constructor(parentDir: string, sid: number, kind: string, hosts: SimulatedHosts, preloadLibrary: string) {
    super(parentDir, sid, kind);
    this.host = getHostAddress(sid);
    this.port = 2180 + sid;
    this.disk = new Disk(this.dir, preloadLibrary);
    this.prefix = [...hosts.getCommandPrefix(sid), ...this.disk.prefix];
  }

  /** Whether the server has exited on its own. */
  get hasExited(): boolean {
    return !this.#isDown && !existsSync(`/proc/${this.server?.pid}`);
  }

  override async launch(): Promise<void> {
    await super.launch();
    this.#isDown = false;
  }

  override getMode(): Promise<string> {
    return withTimeoutFallback(super.getMode(), responseTimeoutMs, "unresponsive");
  }

  async isServing(): Promise<boolean> {
    return !["none", "unresponsive"].includes(await this.getMode());
  }

  async kill(): Promise<void> {
    await this.#markDown();
    await this.server?.kill();
  }

  /** Stops the server gracefully. */
  async stop(): Promise<void> {
    await this.#markDown();
    await this.server?.stop();
  }

  /** Describes the exit status of a server that exited on its own. */
  async describeExit(): Promise<string> {
    this.#isDown = true;
    return `exited (${await this.server?.stop()})`;
  }

  /**
   * Marks the server as intentionally down. Rejects if the server has already exited, so that a restart
   * cannot mask a crash.
   */
  async #markDown(): Promise<void> {
    if (this.hasExited)
      throw new Error(`server ${this.sid} ${await this.describeExit()}:\n${this.server?.tail()}`);
    this.#isDown = true;
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    if (this.server !== null && !this.hasExited) process.kill(this.server.pid, name);
  }

  /** Returns a function that checks whether the server has logged a match for `pattern` since this call. */
  watchLog(pattern: RegExp): () => boolean {
    const readLog = (): string => readFileSync(join(this.dir, `${this.kind}.log`), "latin1");
    const startOffset = readLog().length;
    return () => pattern.test(readLog().slice(startOffset));
  }
}
