import type { LifeState } from "../../core/stats/healthReasons.ts";
import { errorText } from "../../core/thrown.ts";
import { ExitCode } from "../../node/exitCodes.ts";
import type { Log } from "../log/log.ts";

/** How a server terminated: on request, or because of an error that it has logged. */
export interface ServerEnd {
  readonly exitCode: ExitCode;
}

/**
 * Tracks a server's state from startup to termination. A server terminates on `stop` or on its first failure.
 */
export class Lifecycle {
  /** Resolves when the server has terminated. Stays pending if the server fails to start. */
  readonly closed: Promise<ServerEnd>;
  readonly #settleClosed: (end: ServerEnd) => void;
  readonly #log: Log;
  readonly #tearDown: () => Promise<unknown>;
  #state: LifeState = "starting";

  /**
   * @param tearDown Releases all resources after a failure. It stops I/O immediately and releases the rest
   *   asynchronously.
   */
  constructor(log: Log, tearDown: () => Promise<unknown>) {
    this.#log = log;
    this.#tearDown = tearDown;
    let settle: (end: ServerEnd) => void = () => undefined;
    this.closed = new Promise((resolveClosed) => (settle = resolveClosed));
    this.#settleClosed = settle;
  }

  get state(): LifeState {
    return this.#state;
  }

  get isServing(): boolean {
    return this.#state === "serving";
  }

  /** Whether the server has failed. From then on, nothing is received, written or acknowledged. */
  get hasFailed(): boolean {
    return this.#state === "failed";
  }

  started(): void {
    this.#state = "serving";
  }

  /** Records that startup was aborted. The caller is informed by the error from `start`. */
  notStarted(): void {
    this.#state = "stopped";
  }

  /** Shuts down the server by running `finish` once. Further calls wait for the same shutdown. */
  async stop(finish: () => Promise<void>): Promise<void> {
    if (this.#state === "starting" || this.#state === "serving") {
      this.#state = "stopping";
      await finish();
      // If the last writes could not be synced, the server has failed and exits with that failure's code.
      if (!this.hasFailed) this.#end(ExitCode.EXECUTION_FINISHED);
    }
    await this.closed;
  }

  fail(message: string, error: unknown, exitCode: ExitCode): void {
    if (this.#state === "failed" || this.#state === "stopped") return;
    this.#state = "failed";
    this.#log.fatal({ err: error }, message);
    void this.#tearDown().then(() => this.#end(exitCode));
  }

  #end(exitCode: ExitCode): void {
    this.#state = "stopped";
    this.#settleClosed({ exitCode });
  }

  /**
   * Calls into the core. If the call throws, this server shuts down, but a process that embeds it keeps
   * running.
   */
  guarded<T>(run: () => T, otherwise: T): T {
    try {
      return run();
    } catch (error) {
      this.crash(error);
      return otherwise;
    }
  }

  /** Shuts down the server after a bug, like `guarded`. For hot paths that cannot afford a closure. */
  crash(error: unknown): void {
    const text = errorText(error);
    this.fail(
      `bug: ${text}; the server ends, since its state may be wrong`,
      error,
      ExitCode.UNEXPECTED_ERROR,
    );
  }
}
