import { createRequire } from "node:module";
import { Worker } from "node:worker_threads";
import { Fifo } from "../../core/fifo.ts";
import { setImmediate } from "../realTime.ts";
import { GssLibrary, type GssReply, type GssRequest, type Koffi } from "./gssLibrary.ts";

/**
 * Most calls that may wait. Each belongs to a connection, whose client is asked to try another server then.
 */
export const waitingCallsMax = 20_000;

/** Names of MIT Kerberos's library. */
const libraryNames = ["libgssapi_krb5.so.2", "libgssapi_krb5.so"];

/** What became of a call. `missing` names what has to be installed. */
export type GssOutcome =
  | { readonly ok: true; readonly reply: GssReply }
  | { readonly ok: false; readonly reason: string; readonly missing?: "koffi" | "library" | "linux" };

interface Job {
  readonly request: GssRequest;
  readonly done: (outcome: GssOutcome) => void;
  readonly isWanted: () => boolean;
}

/**
 * A thread that makes calls of the GSSAPI one after the other. A call that asks a KDC may take half a
 * minute. In Node's own threads, it would hold up the log.
 */
export class GssThread {
  readonly #jobs = new Fifo<Job>();
  #worker: Worker | null = null;
  #current: Job | null = null;
  #isClosed = false;
  #isBusy = false;
  readonly #environment: Readonly<Record<string, string>>;

  /** @param environment Variables for the library (`kerberosEnvironment`). */
  constructor(environment: Readonly<Record<string, string>>) {
    this.#environment = environment;
  }

  /** Makes a call when the earlier ones are done. It fails if nobody wants it by then. */
  run(request: GssRequest, done: (outcome: GssOutcome) => void, isWanted: () => boolean = () => true): void {
    if (this.#isClosed) return;
    // Each login ends with a release, without which the library would keep it for ever.
    if (this.#jobs.length >= waitingCallsMax && request.call !== "release") {
      return failLater(done, `${waitingCallsMax} logins wait already`);
    }
    this.#jobs.push({ request, done, isWanted });
    this.#next();
  }

  /** As `run`, for a caller that can wait. */
  ask(request: GssRequest): Promise<GssOutcome> {
    return new Promise((resolve) => this.run(request, resolve));
  }

  /** Ends the thread. Calls that are under way or wait have no result. */
  close(): void {
    this.#isClosed = true;
    this.#worker?.unref();
    void this.#worker?.terminate();
  }

  #next(): void {
    if (this.#current !== null || this.#isClosed) return;
    let job = this.#jobs.shift();
    for (; job !== null && !job.isWanted(); job = this.#jobs.shift())
      // The server keeps a client's connection until it has the result.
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
      // The options of the process may name modules that a worker cannot load.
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

/** Fails a call in a later turn: the caller may be in the middle of something. */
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
 * Ends the process while a call is under way. Node would wait until the thread is done, and nothing
 * interrupts the library while it waits for a KDC.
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
 * The worker's program. Its text and that of `Library` are all that the worker has, so that it needs no
 * file of its own in any form of the product.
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
    // macOS has Heimdal and Windows has SSPI. Neither has the MIT extensions that the library calls.
    if (found.platform !== "linux") return { ok: false, reason: "", missing: "linux" };
    let koffi: Koffi;
    try {
      koffi = load(found.koffi ?? "koffi");
    } catch (error) {
      // Without a path, nothing is there, which needs no further words.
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
