import { dumpTree } from "../../../harness/dumpTree.ts";
import { Member, type Ensemble } from "../../../harness/ensemble.ts";
import type { Mode } from "../../../harness/server.ts";
import { ServerError } from "../rowTypes.ts";
import { waitUntil, withTimeoutFallback } from "../timeouts.ts";
import type { Tree } from "../workloads/workload.ts";
import { Disk } from "./disk.ts";

/** A member that does not respond to `srvr` within this time is considered unresponsive. */
const responseTimeoutMs = 1000;

/** A member on a disk that can inject faults. */
export class Machine extends Member {
  readonly disk: Disk;

  constructor(ensemble: Ensemble, sid: number, kind: string, preloadLibrary: string) {
    // Fixed ports are safe, because each row has its own network namespace.
    super(ensemble, sid, kind, {
      port: 2180 + sid,
      adminPort: 8080,
      quorumPort: 2880 + sid,
      electionPort: 3880 + sid,
    });
    this.disk = new Disk(this.dir, preloadLibrary);
    this.prefix = [...this.prefix, ...this.disk.prefix];
  }

  override getMode(): Promise<Mode> {
    return withTimeoutFallback(super.getMode(), responseTimeoutMs, "unreachable");
  }

  /** Rejects if the server has already exited, so that a restart cannot mask a crash. */
  override async stop(signal?: NodeJS.Signals): Promise<void> {
    if (this.hasCrashed)
      throw new ServerError(this.sid, `${await this.describeExit()}:\n${this.process.tail()}`);
    await super.stop(signal);
  }

  /** Like `kill`, but accepts a crash. */
  reap(): Promise<void> {
    return super.stop("SIGKILL");
  }

  /** Acknowledges a crash and describes the exit status. */
  async describeExit(): Promise<string> {
    await this.reap();
    return `exited (${this.process.exitStatus})`;
  }

  /**
   * Dumps the member's tree. Creating the session for the dump is a write, which ensures that the member has
   * applied all earlier writes.
   */
  readTree(): Promise<Tree> {
    return waitUntil(`server ${this.sid} returns its tree`, async () => {
      const dump = dumpTree(this.port).catch(() => undefined);
      return (await withTimeoutFallback(dump, 30_000, undefined))?.nodes;
    });
  }

  /** Returns a function that checks whether the server has logged a match for `pattern` since this call. */
  watchLog(pattern: RegExp): () => boolean {
    const startOffset = this.readLog().length;
    return () => pattern.test(this.readLog().slice(startOffset));
  }
}
