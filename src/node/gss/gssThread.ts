import { createRequire } from "node:module";
import { Worker } from "node:worker_threads";
import { Fifo } from "../../core/fifo.ts";
import { setImmediate } from "../realTime.ts";
import { GssLibrary, type GssReply, type GssRequest, type Koffi } from "./gssLibrary.ts";

/**
 * Maximum number of queued GSSAPI calls. Each call belongs to a connection. Beyond this limit, the client is
 * directed to try another server.
 */
export const waitingCallsMax = 20_000;

/** File names of the MIT Kerberos library. */
const libraryNames = ["libgssapi_krb5.so.2", "libgssapi_krb5.so"];

/** The outcome of a call. `missing` identifies a dependency that must be installed. */
export type GssOutcome =
  | { readonly ok: true; readonly reply: GssReply }
  | { readonly ok: false; readonly reason: string; readonly missing?: "koffi" | "library" | "linux" };

interface Job {
  readonly request: GssRequest;
  readonly done: (outcome: GssOutcome) => void;
  readonly isWanted: () => boolean;
}

/**
 * A worker thread that runs GSSAPI calls sequentially. A call that contacts the KDC can block for half a
 * minute, which would stall transaction log I/O if it ran in Node's thread pool.
 */
export class GssThread {
  readonly #jobs = new Fifo<Job>();
  #worker: Worker | null = null;
  #current: Job | null = null;
  #isClosed = false;
  #isBusy = false;
  readonly #environment: Readonly<Record<string, string>>;

  /** @param environment Environment variables for the library (`kerberosEnvironment`). */
  constructor(environment: Readonly<Record<string, string>>) {
    this.#environment = environment;
  }

  /**
   * Queues a call behind all earlier calls. The call fails if `isWanted` returns false when it is dequeued.
   */
  run(request: GssRequest, done: (outcome: GssOutcome) => void, isWanted: () => boolean = () => true): void {
    if (this.#isClosed) return;
    // Never reject a release. Every exchange ends with one, and the library would otherwise leak the context.
    if (this.#jobs.length >= waitingCallsMax && request.call !== "release") {
      return failLater(done, `${waitingCallsMax} logins wait already`);
    }
    this.#jobs.push({ request, done, isWanted });
    this.#next();
  }

  /** Promise-based version of `run`. */
  ask(request: GssRequest): Promise<GssOutcome> {
    return new Promise((resolve) => this.run(request, resolve));
  }

  /** Terminates the thread. In-flight and queued calls never complete. */
  close(): void {
    this.#isClosed = true;
    this.#worker?.unref();
    void this.#worker?.terminate();
  }

  #next(): void {
    if (this.#current !== null || this.#isClosed) return;
    let job = this.#jobs.shift();
    for (; job !== null && !job.isWanted(); job = this.#jobs.shift())
      // The server holds on to the client's connection until it receives a result.
      failLater(job.done, "the other end has left");
    if (job === null) return;
    this.#current = job;
    const worker = (this.#worker ??= this.#start());
    worker.ref();
    this.#busy(true);
    worker.postMessage(job.request);
  }

  #start(): Worker {
    const program = `const __name = (named) => named; (${String(serveCalls)})(require, ${String(GssLibrary)})`;
    const worker = new Worker(program, {
      eval: true,
      // The process's execArgv may reference modules that a worker cannot load.
      execArgv: [],
      workerData: {
        koffi: findKoffi(),
        libraryNames,
        platform: process.platform,
        environment: this.#environment,
      },
    });
    worker.on("message", (outcome: GssOutcome) => this.#finished(outcome));
    worker.on("error", (error) => this.#finished({ ok: false, reason: error.message }));
    worker.on("exit", () => {
      this.#busy(false);
      this.#worker = null;
    });
    return worker;
  }

  #busy(isBusy: boolean): void {
    if (isBusy === this.#isBusy) return;
    this.#isBusy = isBusy;
    if (isBusy) process.on("exit", endAtOnce);
    else process.off("exit", endAtOnce);
  }

  #finished(outcome: GssOutcome): void {
    const job = this.#current;
    this.#current = null;
    this.#busy(false);
    this.#worker?.unref();
    if (this.#isClosed) return;
    job?.done(outcome);
    this.#next();
  }
}

/** Fails a call asynchronously to avoid reentering the caller. */
function failLater(done: Job["done"], reason: string): void {
  setImmediate(() => done({ ok: false, reason }));
}

function findKoffi(): string | null {
  try {
    return createRequire(import.meta.url).resolve("koffi");
  } catch {
    return null;
  }
}

/**
 * Forces the process to exit while a call is in flight. Node would otherwise wait for the thread, and the
 * library cannot be interrupted while it waits for the KDC.
 */
function endAtOnce(exitCode: number): void {
  const path = findKoffi();
  if (path === null || process.platform !== "linux") return;
  const koffi: { load(library: null): { func(definition: string): (code: number) => void } } = createRequire(
    import.meta.url,
  )(path);
  koffi.load(null).func("void _exit(int code)")(exitCode);
}

/**
 * The worker's entry point. The worker receives only the source of this function and of `Library`, so no
 * distribution format needs a separate worker file.
 */
function serveCalls(load: NodeJS.Require, Library: typeof GssLibrary): void {
  const { parentPort, workerData }: typeof import("node:worker_threads") = load("node:worker_threads");
  const found: {
    readonly koffi: string | null;
    readonly libraryNames: readonly string[];
    readonly platform: string;
    readonly environment: Readonly<Record<string, string>>;
  } = workerData;
  let library: GssLibrary | null = null;
  const textOf = (error: unknown): string =>
    typeof error === "object" && error !== null && "message" in error ? String(error.message) : String(error);
  const open = (): GssOutcome | null => {
    // macOS uses Heimdal and Windows uses SSPI. Neither provides the MIT extensions that the bindings call.
    if (found.platform !== "linux") return { ok: false, reason: "", missing: "linux" };
    let koffi: Koffi;
    try {
      koffi = load(found.koffi ?? "koffi");
    } catch (error) {
      // If the path did not resolve, koffi is not installed, and the error adds no information.
      return { ok: false, reason: found.koffi === null ? "" : textOf(error), missing: "koffi" };
    }
    let reason = "";
    for (const name of found.libraryNames) {
      try {
        library = new Library(koffi, name, found.environment);
        return null;
      } catch (error) {
        reason ||= textOf(error);
      }
    }
    return { ok: false, reason, missing: "library" };
  };
  const answer = (request: GssRequest): GssOutcome => {
    const failure = library === null ? open() : null;
    if (failure !== null || library === null) return failure ?? { ok: false, reason: "no library" };
    try {
      return { ok: true, reply: library.run(request) };
    } catch (error) {
      return { ok: false, reason: textOf(error) };
    }
  };
  parentPort?.on("message", (request: GssRequest) => parentPort.postMessage(answer(request)));
}
