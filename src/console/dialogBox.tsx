import type { ComponentChildren, JSX, TargetedSubmitEvent } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { SubmissionStatus, useSubmission, type Submission } from "./submission.tsx";

interface DialogProps {
  readonly title: string;
  /** The label of the submit button. */
  readonly action: string;
  /** The dialog closes when this resolves, or shows the error. */
  readonly onSubmit: (form: FormData, submission: Submission) => Promise<void>;
  /** Called however the dialog closes, even if it is unmounted. */
  readonly onClose: () => void;
  /** Called after a successful submit, once the focus is restored. */
  readonly onDone?: () => void;
  readonly children?: ComponentChildren;
}

/** A modal form. Escape cancels it. */
export function DialogBox({ title, action, onSubmit, onClose, onDone, children }: DialogProps): JSX.Element {
  const box = useRef<HTMLDialogElement>(null);
  const submission = useSubmission();
  useLayoutEffect(() => {
    const shown = box.current;
    shown?.showModal();
    return () => {
      // Closing restores the focus. A dialog that was removed fires no close event.
      shown?.close();
      onClose();
    };
  }, []);
  const submit = (event: TargetedSubmitEvent<HTMLFormElement>): void => {
    event.preventDefault();
    void submission.run(async () => {
      await onSubmit(new FormData(event.currentTarget), submission);
      box.current?.close();
      onDone?.();
    });
  };
  const cancel = (event: Event): void => {
    event.preventDefault();
    if (submission.cancel()) box.current?.close();
  };
  return (
    <dialog class="dialog" ref={box} aria-label={title} onCancel={cancel} onClose={onClose}>
      <form onSubmit={submit}>
        <h2>{title}</h2>
        {children}
        <SubmissionStatus of={submission} />
        <div class="dialog-buttons">
          <button type="button" onClick={cancel}>
            Cancel
          </button>
          <button type="submit" class="primary" aria-disabled={submission.isBusy.value}>
            {action}
          </button>
        </div>
      </form>
    </dialog>
  );
}
