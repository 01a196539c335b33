import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Place } from "../../ensemble/members.ts";
import { addressOf, type Machines } from "../../ensemble/namespaces.ts";
import { orElse } from "../waiting.ts";
import { Disk } from "./disk.ts";

/** A member that does not answer `srvr` within this time counts as silent. */
const silenceMsMax = 1000;

/** One machine with its disk and its server. */
export class Member extends Place {
  readonly host: string;
  readonly disk: Disk;
  /** The matrix has ended the server, and starts it again. */
  #isDown = true;

  constructor(parent: string, sid: number, kind: string, machines: Machines, library: string) {
    super(parent, sid, kind);
    this.host = addressOf(sid);
    this.port = 2180 + sid;
    this.disk = new Disk(this.folder, library);
    this.prefix = [...machines.prefixOf(sid), ...this.disk.prefix];
  }

  /** The server has ended by itself. */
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

  /** Ends the server in good order. */
  async stop(): Promise<void> {
    await this.#takeDown();
    await this.server?.stop();
  }

  /** Returns how a server has ended by itself. */
  async endOf(): Promise<string> {
    this.#isDown = true;
    return `ends with ${await this.server?.stop()}`;
  }

  /** Rejects if the server has ended before, because a new start would hide that. */
  async #takeDown(): Promise<void> {
    if (this.hasEnded) throw new Error(`server ${this.sid} ${await this.endOf()}:\n${this.server?.tail()}`);
    this.#isDown = true;
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    if (this.server !== null && !this.hasEnded) process.kill(this.server.pid, name);
  }

  /** Returns a function that tells whether the server has logged a pattern since this call. */
  watchLog(pattern: RegExp): () => boolean {
    const read = (): string => readFileSync(join(this.folder, `${this.kind}.log`), "latin1");
    const start = read().length;
    return () => pattern.test(read().slice(start));
  }
}
