import { Worker } from "node:worker_threads";
import { Fifo } from "../../util/fifo.ts";
import { forceExit, resolveKoffiPath } from "../forceExit.ts";
import { setImmediate } from "../realTime.ts";
import { GssLibrary, type GssReply, type GssRequest, type Koffi } from "./library.ts";

/**
 * Maximum number of queued GSSAPI calls. Further calls fail, so that the affected clients try another server.
 */
export const maxQueuedCalls = 20_000;

/** File names of the MIT Kerberos library. */
const libraryNames = ["libgssapi_krb5.so.2", "libgssapi_krb5.so"];

/** The outcome of a call. `missing` identifies a dependency that must be installed. */
export type GssOutcome =
  | { readonly ok: true; readonly reply: GssReply }
  | { readonly ok: false; readonly reason: string; readonly missing?: "koffi" | "library" | "linux" };

interface GssJob {
  readonly request: GssRequest;
  readonly callback: (outcome: GssOutcome) => void;
  readonly isNeeded: () => boolean;
}

/**
 * A worker thread that runs GSSAPI calls sequentially. A call that contacts the KDC can block for half a
 * minute, which would stall transaction log I/O if it ran in Node's thread pool.
 */
export class GssWorker {
  readonly #jobs = new Fifo<GssJob>();
  #worker: Worker | null = null;
  #currentJob: GssJob | null = null;
  #isClosed = false;
  #isBusy = false;
  readonly #environment: Readonly<Record<string, string>>;

  /** @param environment Environment variables for the library (`buildKerberosEnv`). */
  constructor(environment: Readonly<Record<string, string>>) {
    this.#environment = environment;
  }

  /**
   * Queues a GSSAPI call. If `isNeeded` returns false by the time the call is dequeued, the call is skipped
   * and reported as failed.
   */
  enqueue(
    request: GssRequest,
    callback: (outcome: GssOutcome) => void,
    isNeeded: () => boolean = () => true,
  ): void {
    if (this.#isClosed) return;
    // Always queue a release, even over the limit. Otherwise the library would leak the security context.
    if (this.#jobs.length >= maxQueuedCalls && request.call !== "release") {
      return failAsync(callback, `too many pending Kerberos authentications (limit ${maxQueuedCalls})`);
    }
    this.#jobs.push({ request, callback, isNeeded });
    this.#runNextJob();
  }

  /** Promise-based version of `enqueue`. */
  call(request: GssRequest): Promise<GssOutcome> {
    return new Promise((resolve) => this.enqueue(request, resolve));
  }

  /** Terminates the thread. In-flight and queued calls never complete. */
  close(): void {
    this.#isClosed = true;
    this.#worker?.unref();
    void this.#worker?.terminate();
  }

  #runNextJob(): void {
    if (this.#currentJob !== null || this.#isClosed) return;
    let job = this.#jobs.shift();
    for (; job !== null && !job.isNeeded(); job = this.#jobs.shift())
      // Report a failure for a skipped job, because the server retains the client's connection until the
      // callback runs.
      failAsync(job.callback, "the peer disconnected");
    if (job === null) return;
    this.#currentJob = job;
    const worker = (this.#worker ??= this.#startWorker());
    worker.ref();
    this.#setBusy(true);
    worker.postMessage(job.request);
  }

  #startWorker(): Worker {
    const script = `const __name = (fn) => fn; (${String(runWorker)})(require, ${String(GssLibrary)})`;
    const worker = new Worker(script, {
      eval: true,
      // Do not inherit execArgv, which may reference modules that a worker cannot load.
      execArgv: [],
      workerData: {
        koffi: resolveKoffiPath(),
        libraryNames,
        platform: process.platform,
        environment: this.#environment,
      },
    });
    worker.on("message", (outcome: GssOutcome) => this.#onJobFinished(outcome));
    worker.on("error", (error) => this.#onJobFinished({ ok: false, reason: error.message }));
    worker.on("exit", () => {
      this.#setBusy(false);
      this.#worker = null;
    });
    return worker;
  }

  #setBusy(isBusy: boolean): void {
    if (isBusy === this.#isBusy) return;
    this.#isBusy = isBusy;
    // The library cannot be interrupted while it waits for the KDC.
    if (isBusy) process.on("exit", forceExit);
    else process.off("exit", forceExit);
  }

  #onJobFinished(outcome: GssOutcome): void {
    const job = this.#currentJob;
    this.#currentJob = null;
    this.#setBusy(false);
    this.#worker?.unref();
    if (this.#isClosed) return;
    job?.callback(outcome);
    this.#runNextJob();
  }
}

/** Fails a call asynchronously to avoid reentering the caller. */
function failAsync(callback: GssJob["callback"], reason: string): void {
  setImmediate(() => callback({ ok: false, reason }));
}

/**
 * The worker's entry point. The worker script is built from the source text of this function and of
 * `GssLibrary`, so no separate worker file is needed.
 */
function runWorker(requireModule: NodeJS.Require, Library: typeof GssLibrary): void {
  const { parentPort, workerData }: typeof import("node:worker_threads") =
    requireModule("node:worker_threads");
  const options: {
    readonly koffi: string | null;
    readonly libraryNames: readonly string[];
    readonly platform: string;
    readonly environment: Readonly<Record<string, string>>;
  } = workerData;
  let library: GssLibrary | null = null;
  const getErrorMessage = (error: unknown): string =>
    typeof error === "object" && error !== null && "message" in error ? String(error.message) : String(error);
  const loadLibrary = (): GssOutcome | null => {
    // macOS uses Heimdal and Windows uses SSPI. Neither provides the MIT extensions that the bindings call.
    if (options.platform !== "linux") return { ok: false, reason: "", missing: "linux" };
    let koffi: Koffi;
    try {
      koffi = requireModule(options.koffi ?? "koffi");
    } catch (error) {
      // If the path did not resolve, koffi is not installed, and the error adds no information.
      return { ok: false, reason: options.koffi === null ? "" : getErrorMessage(error), missing: "koffi" };
    }
    let reason = "";
    for (const name of options.libraryNames) {
      try {
        library = new Library(koffi, name, options.environment);
        return null;
      } catch (error) {
        reason ||= getErrorMessage(error);
      }
    }
    return { ok: false, reason, missing: "library" };
  };
  const handleRequest = (request: GssRequest): GssOutcome => {
    const failure = library === null ? loadLibrary() : null;
    if (failure !== null || library === null)
      return failure ?? { ok: false, reason: "the GSSAPI library is not loaded" };
    try {
      return { ok: true, reply: library.run(request) };
    } catch (error) {
      return { ok: false, reason: getErrorMessage(error) };
    }
  };
  parentPort?.on("message", (request: GssRequest) => parentPort.postMessage(handleRequest(request)));
}
