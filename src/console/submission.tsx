import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useLayoutEffect, useMemo } from "preact/hooks";
import { ErrorCode } from "../../protocol/errors.ts";
import { ZooKeeperError, type ZooKeeper } from "../client/browser/browserClient.ts";
import { errorText } from "../core/thrown.ts";
import { zk } from "./pageSession.ts";
import { sizeWords } from "./timeWords.ts";

const unanswered: ReadonlySet<number> = new Set([
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.OPERATIONTIMEOUT,
  ErrorCode.REQUESTTIMEOUT,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
]);

/** Whether the server may have applied a write that failed with this error. */
export function isUnanswered(error: unknown): boolean {
  return error instanceof ZooKeeperError && unanswered.has(error.code);
}

/** A server closes the connection on an oversized request, which looks like an outage. */
export function maxBufferHint(lostBytes: number): string {
  if (lostBytes < 1000) return "";
  return `If this happens on every attempt, raise the server's jute.maxbuffer: the request is ${sizeWords(lostBytes)}.`;
}

const unknownOutcome =
  "Outcome unknown: the write was already sent, and the server may apply it. Check the znode before you retry.";

/** The cancelable request of a form. */
export class Submission {
  readonly isBusy = signal(false);
  readonly error = signal("");
  /** The warning about a write that was sent and got no response. */
  readonly warning = signal("");
  #abort = new AbortController();
  /** The size of the write in flight, if there is one. */
  #writeBytes: number | null = null;

  /** Aborts when the user cancels. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  async run(job: () => Promise<void>): Promise<void> {
    if (this.isBusy.value) return;
    this.#abort = new AbortController();
    this.isBusy.value = true;
    this.warning.value = this.error.value = "";
    try {
      await job();
    } catch (error) {
      if (this.#writeBytes === null || !(this.signal.aborted || isUnanswered(error)))
        this.error.value = errorText(error);
      else
        this.warning.value = `${unknownOutcome} ${this.signal.aborted ? "" : maxBufferHint(this.#writeBytes)}`;
    }
    this.isBusy.value = false;
    this.#writeBytes = null;
  }

  /** Waits until the server responds. A write cannot be recalled from the socket of a server that hangs. */
  async connect(): Promise<ZooKeeper> {
    const session = zk.value;
    if (session === null) throw new Error("Not connected to the server");
    await session.sync({ signal: this.signal });
    return session;
  }

  /** Tracks a write whose outcome is unknown until it settles. */
  track<T>(write: Promise<T>, bytes: number): Promise<T> {
    this.#writeBytes = bytes;
    return write;
  }

  /** Sends nothing more. Returns false if a write is in flight: the form must stay open to report that. */
  cancel(): boolean {
    this.#abort.abort(new Error("Canceled"));
    return this.#writeBytes === null;
  }
}

/** Returns a submission that is canceled when its form leaves the page. */
export function useSubmission(existing?: Submission): Submission {
  const submission = useMemo(() => existing ?? new Submission(), []);
  useLayoutEffect(() => () => void submission.cancel(), []);
  return submission;
}

export function SubmissionStatus({ of }: { of: Submission }): JSX.Element {
  return (
    <div role="alert">
      {of.isBusy.value && <p class="note">Waiting for the server…</p>}
      {of.error.value !== "" && <p class="note bad">{of.error.value}</p>}
      {of.warning.value !== "" && <p class="note warning">{of.warning.value}</p>}
    </div>
  );
}
