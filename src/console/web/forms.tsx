import { signal, useSignal } from "@preact/signals";
import type { ComponentChildren, JSX, TargetedSubmitEvent } from "preact";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import type { ZooKeeper } from "../../client/browser/browserClient.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { zk } from "./session.ts";
import { formatMaxBufferHint, isOutcomeUnknown, unknownOutcomeWarning } from "./writeErrors.ts";

/** Tracks the cancelable request that a form submits. */
export class Submission {
  readonly isBusy = signal(false);
  readonly error = signal("");
  /** Warning to display when a write was sent but received no response. */
  readonly warning = signal("");
  #abortController = new AbortController();
  /** Size of the in-flight write, or null if there is none. */
  #writeBytes: number | null = null;

  /** Aborted when the user cancels. */
  get signal(): AbortSignal {
    return this.#abortController.signal;
  }

  async run(task: () => Promise<void>): Promise<void> {
    if (this.isBusy.value) return;
    this.#abortController = new AbortController();
    this.isBusy.value = true;
    this.warning.value = this.error.value = "";
    try {
      await task();
    } catch (error) {
      if (this.#writeBytes === null || !(this.signal.aborted || isOutcomeUnknown(error)))
        this.error.value = getErrorMessage(error);
      else
        this.warning.value = `${unknownOutcomeWarning} ${this.signal.aborted ? "" : formatMaxBufferHint(this.#writeBytes)}`;
    }
    this.isBusy.value = false;
    this.#writeBytes = null;
  }

  /**
   * Resolves with the client once a sync shows that the server is responsive. The check is needed because a
   * write sent to a hung server cannot be canceled.
   */
  async connect(): Promise<ZooKeeper> {
    const session = zk.value;
    if (session === null) throw new Error("Not connected to the server");
    await session.sync({ signal: this.signal });
    return session;
  }

  /** Marks a write as in flight, so that canceling or losing the connection reports an unknown outcome. */
  trackWrite<T>(writePromise: Promise<T>, sizeBytes: number): Promise<T> {
    this.#writeBytes = sizeBytes;
    return writePromise;
  }

  /** Whether a write is in flight, or has ended without a response. */
  get hasUnknownOutcome(): boolean {
    return this.#writeBytes !== null || this.warning.value !== "";
  }

  /**
   * Prevents further requests. Returns false if a write is in flight, in which case the form must stay open
   * to report the outcome.
   */
  cancel(): boolean {
    this.#abortController.abort(new Error("Canceled"));
    return this.#writeBytes === null;
  }
}

/** Returns a submission that is canceled when the form unmounts. */
export function useSubmission(existingSubmission?: Submission): Submission {
  const submission = useMemo(() => existingSubmission ?? new Submission(), []);
  useLayoutEffect(() => () => void submission.cancel(), []);
  return submission;
}

export function SubmissionStatus({ submission }: { submission: Submission }): JSX.Element {
  return (
    <div role="alert">
      {submission.isBusy.value && <p class="note">Waiting for the server…</p>}
      {submission.error.value !== "" && <p class="note bad">{submission.error.value}</p>}
      {submission.warning.value !== "" && <p class="note warning">{submission.warning.value}</p>}
    </div>
  );
}

/** What a dialog with unsaved text displays instead of closing on Escape. */
export const discardPrompt = "Discard your text? Select “Discard”, or keep editing.";

interface DialogProps {
  readonly title: string;
  /** The label of the submit button. */
  readonly submitLabel: string;
  /** Submits the form. The dialog closes on success and displays the error on failure. */
  readonly onSubmit: (formData: FormData, submission: Submission) => Promise<void>;
  /** Called whenever the dialog closes, including on unmount. */
  readonly onClose: () => void;
  /** Called after a successful submit, once focus has been restored. */
  readonly onDone?: () => void;
  /** Whether closing the dialog discards text that the user typed. */
  readonly hasUnsavedText?: boolean;
  readonly children?: ComponentChildren;
}

/** A form in a modal dialog. Escape cancels the dialog, unless it has unsaved text or an unknown outcome. */
export function Dialog({
  title,
  submitLabel,
  onSubmit,
  onClose,
  onDone,
  hasUnsavedText = false,
  children,
}: DialogProps): JSX.Element {
  const dialogRef = useRef<HTMLDialogElement>(null);
  const submission = useSubmission();
  const isAskingToDiscard = useSignal(false);
  // Closing restores focus at once, but the browser fires `close` later. `onClose` cannot wait for the event,
  // because the user may have pressed the button that opens the dialog again by then.
  const close = (dialog = dialogRef.current): void => {
    dialog?.close();
    onClose();
  };
  useLayoutEffect(() => {
    const dialog = dialogRef.current;
    dialog?.showModal();
    return () => close(dialog);
  }, []);
  const handleSubmit = (event: TargetedSubmitEvent<HTMLFormElement>): void => {
    event.preventDefault();
    // Enter may be meant as the answer to the prompt, so it must not write.
    if (isAskingToDiscard.value) return void (isAskingToDiscard.value = false);
    void submission.run(async () => {
      await onSubmit(new FormData(event.currentTarget), submission);
      if (dialogRef.current !== null) close();
      onDone?.();
    });
  };
  const handleCancel = (): void => {
    submission.warning.value = "";
    if (submission.cancel()) close();
  };
  const handleEscape = (event: Event): void => {
    event.preventDefault();
    if (submission.warning.value !== "") return;
    if (hasUnsavedText) isAskingToDiscard.value = submission.cancel();
    else handleCancel();
  };
  // Browsers always close a dialog on a second Escape. An unmounted dialog's event must not close a new one.
  const handleClose = (): void => {
    if (submission.hasUnknownOutcome || hasUnsavedText) dialogRef.current?.showModal();
    else if (dialogRef.current !== null) onClose();
  };
  return (
    <dialog class="dialog" ref={dialogRef} aria-label={title} onCancel={handleEscape} onClose={handleClose}>
      <form
        onSubmit={handleSubmit}
        // Key repeat must not submit after the first Enter has answered the prompt.
        onKeyDown={(event) =>
          event.repeat &&
          event.key === "Enter" &&
          !(event.target instanceof HTMLTextAreaElement) &&
          event.preventDefault()
        }
        onInput={() => (isAskingToDiscard.value = false)}
      >
        <h2>{title}</h2>
        {children}
        <SubmissionStatus submission={submission} />
        {isAskingToDiscard.value && (
          <p role="alert" class="note warning">
            {discardPrompt}
          </p>
        )}
        <div class="dialog-buttons">
          <button type="button" onClick={handleCancel}>
            {isAskingToDiscard.value ? "Discard" : "Cancel"}
          </button>
          <button type="submit" class="primary" aria-disabled={submission.isBusy.value}>
            {submitLabel}
          </button>
        </div>
      </form>
    </dialog>
  );
}
