import type { LifecycleState } from "../../core/metrics/healthChecks.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import type { Log } from "../log/logger.ts";

/** The result of a server's termination, whether requested or caused by an error. */
export interface ServerExit {
  readonly exitCode: ExitCode;
}

/**
 * Tracks a server's state from startup to termination. A server terminates on `stop` or on its first failure.
 */
export class Lifecycle {
  /** Resolves when the server has terminated. Stays pending if the server fails to start. */
  readonly closed: Promise<ServerExit>;
  readonly #resolveClosed: (exit: ServerExit) => void;
  readonly #log: Log;
  readonly #tearDown: () => Promise<unknown>;
  #state: LifecycleState = "starting";

  /** @param tearDown Called after a failure. Stops I/O immediately, then releases all resources. */
  constructor(log: Log, tearDown: () => Promise<unknown>) {
    this.#log = log;
    this.#tearDown = tearDown;
    let resolveExit: (exit: ServerExit) => void = () => undefined;
    this.closed = new Promise((resolve) => (resolveExit = resolve));
    this.#resolveClosed = resolveExit;
  }

  get state(): LifecycleState {
    return this.#state;
  }

  get isServing(): boolean {
    return this.#state === "serving";
  }

  /** Whether the server has failed. From then on, nothing is received, written or acknowledged. */
  get hasFailed(): boolean {
    return this.#state === "failed";
  }

  markStarted(): void {
    this.#state = "serving";
  }

  /** Records that startup was aborted. `closed` stays pending, because `start` rejects with the error. */
  markStartAborted(): void {
    this.#state = "stopped";
  }

  /** Shuts down the server by running `shutdown` once. Further calls wait for the same shutdown. */
  async stop(shutdown: () => Promise<void>): Promise<void> {
    if (this.#state === "starting" || this.#state === "serving") {
      this.#state = "stopping";
      await shutdown().catch((error: unknown) => {
        // Release the remaining resources, which would keep the process alive.
        this.crash(error);
        throw error;
      });
      // If the last writes could not be synced, the server has failed and exits with that failure's code.
      if (!this.hasFailed) this.#markStopped(ExitCode.EXECUTION_FINISHED);
    }
    await this.closed;
  }

  fail(message: string, error: unknown, exitCode: ExitCode): void {
    if (this.#state === "failed" || this.#state === "stopped") return;
    this.#state = "failed";
    this.#log.fatal({ err: error }, message);
    void this.#tearDown().then(() => this.#markStopped(exitCode));
  }

  #markStopped(exitCode: ExitCode): void {
    this.#state = "stopped";
    this.#resolveClosed({ exitCode });
  }

  /**
   * Runs `callback` and returns its result. If it throws, shuts down this server (but not the process) and
   * returns `fallback`.
   */
  runGuarded<T>(callback: () => T, fallback: T): T {
    try {
      return callback();
    } catch (error) {
      this.crash(error);
      return fallback;
    }
  }

  /**
   * Shuts down the server after an unexpected exception. Hot paths call this directly to avoid allocating a
   * closure for `runGuarded`.
   */
  crash(error: unknown): void {
    const errorMessage = getErrorMessage(error);
    this.fail(
      `bug: ${errorMessage}; shutting down because the server's state may be inconsistent`,
      error,
      ExitCode.UNEXPECTED_ERROR,
    );
  }
}
