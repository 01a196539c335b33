import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Place } from "../../ensemble/members.ts";
import { addressOf, type Machines } from "../../ensemble/namespaces.ts";
import { orElse } from "../waiting.ts";
import { Disk } from "./disk.ts";

/** A member that does not respond to `srvr` within this time is considered unresponsive. */
const silenceMsMax = 1000;

/** A simulated host with its disk and server. */
export class Member extends Place {
  readonly host: string;
  readonly disk: Disk;
  /** True while the harness has intentionally stopped the server and not yet restarted it. */
  #isDown = true;

  constructor(parent: string, sid: number, kind: string, machines: Machines, library: string) {
    super(parent, sid, kind);
    this.host = addressOf(sid);
    this.port = 2180 + sid;
    this.disk = new Disk(this.folder, library);
    this.prefix = [...machines.prefixOf(sid), ...this.disk.prefix];
  }

  /** Whether the server has exited on its own. */
  get hasEnded(): boolean {
    return !this.#isDown && !existsSync(`/proc/${this.server?.pid}`);
  }

  override async launch(): Promise<void> {
    await super.launch();
    this.#isDown = false;
  }

  override mode(): Promise<string> {
    return orElse(super.mode(), silenceMsMax, "silent");
  }

  async isServing(): Promise<boolean> {
    return !["none", "silent"].includes(await this.mode());
  }

  async kill(): Promise<void> {
    await this.#takeDown();
    await this.server?.kill();
  }

  /** Stops the server gracefully. */
  async stop(): Promise<void> {
    await this.#takeDown();
    await this.server?.stop();
  }

  /** Describes the exit status of a server that exited on its own. */
  async endOf(): Promise<string> {
    this.#isDown = true;
    return `ends with ${await this.server?.stop()}`;
  }

  /**
   * Marks the server as intentionally down. Rejects if it has already exited, because a restart would hide
   * that.
   */
  async #takeDown(): Promise<void> {
    if (this.hasEnded) throw new Error(`server ${this.sid} ${await this.endOf()}:\n${this.server?.tail()}`);
    this.#isDown = true;
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    if (this.server !== null && !this.hasEnded) process.kill(this.server.pid, name);
  }

  /** Returns a function that checks whether the server has logged a match for `pattern` since this call. */
  watchLog(pattern: RegExp): () => boolean {
    const read = (): string => readFileSync(join(this.folder, `${this.kind}.log`), "latin1");
    const start = read().length;
    return () => pattern.test(read().slice(start));
  }
}
