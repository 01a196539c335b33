import { render, type ComponentChildren, type JSX } from "preact";
import { discardPrompt } from "../forms.tsx";
import { focusCurrentRow } from "../router.ts";
import { formatMaxBufferHint, isOutcomeUnknown } from "../writeErrors.ts";
import { formatFailure, type ReportLine } from "./report.ts";
import { BulkTask, InterruptedError } from "./task.ts";
import { executeSteps, formatOutcomes, type WriteStep } from "./writeSteps.ts";

/** The preview text of a bulk operation and the write steps that apply it. */
export interface OperationPlan {
  readonly lines: readonly ReportLine[];
  readonly steps?: readonly WriteStep[];
  /** The label of the button that applies the plan. */
  readonly actionLabel?: string;
  /** How to recover from a partial failure. */
  readonly recoveryHint?: string;
  /** Runs after the last write and resolves with the final report, or with null to close the dialog. */
  readonly finish?: (task: BulkTask) => Promise<readonly ReportLine[] | null>;
}

/** A bulk operation, which consists of a form, a preview, and the writes that run after confirmation. */
export interface BulkOperation {
  readonly title: string;
  readonly fields: ComponentChildren;
  /** Shown below the preview. */
  readonly results?: ComponentChildren;
  /** The label of the preview button. If omitted, the preview starts immediately. */
  readonly previewLabel?: string;
  readonly isDestructive?: boolean;
  plan(formData: FormData, task: BulkTask): Promise<OperationPlan>;
}

interface DialogState {
  readonly lines?: readonly ReportLine[];
  /**
   * The plan that the submit button applies, and the button's label. Without a plan, the button starts a
   * preview.
   */
  readonly plan?: OperationPlan | undefined;
  readonly actionLabel?: string | undefined;
  /** True if the plan was interrupted and can continue, so its inputs must not change. */
  readonly isResumable?: boolean;
  /** True if the operation has ended, in which case the Cancel button is labeled Close. */
  readonly isFinished?: boolean;
  readonly hasSucceeded?: boolean;
  /** True if the report lists a write without a response. Only the Close button dismisses such a report. */
  readonly hasUnknownOutcome?: boolean;
  /** True if the user pressed Escape with unsaved text. */
  readonly isAskingToDiscard?: boolean;
}

const refreshLabel = "Refresh preview";
const resumeLabel = "Resume";
const canResume = (error: unknown): boolean => error instanceof InterruptedError || isOutcomeUnknown(error);

const progressIntervalMs = 150;
const preventUnload = (event: Event): void => event.preventDefault();

async function previewOperation(
  operation: BulkOperation,
  formData: FormData,
  task: BulkTask,
): Promise<DialogState> {
  try {
    const plan = await task.run(() => operation.plan(formData, task));
    const { lines, steps = [], actionLabel } = plan;
    return steps.length === 0 ? { lines, isFinished: true } : { lines, plan, actionLabel };
  } catch (error) {
    const isPartial = task.progressText !== "" && canResume(error);
    return {
      lines: [formatFailure(error), ...(isPartial ? [{ text: `${task.progressText} (incomplete).` }] : [])],
    };
  }
}

async function applyPlan(plan: OperationPlan, task: BulkTask): Promise<DialogState | null> {
  const { steps = [], recoveryHint = "Refresh the preview to see the remaining changes.", finish } = plan;
  addEventListener("beforeunload", preventUnload);
  try {
    const lines = await task.run(() => executeSteps(task, steps).then(() => finish?.(task)));
    return lines ? { lines, isFinished: true, hasSucceeded: true } : null;
  } catch (error) {
    const lines = [formatFailure(error), ...formatOutcomes(steps)];
    const maxBufferHint = formatMaxBufferHint(task.maxUnansweredRequestBytes);
    if (maxBufferHint) lines.splice(1, 0, { text: maxBufferHint, tone: "warning" });
    const failure = {
      lines,
      isFinished: true,
      hasUnknownOutcome: steps.some(({ state }) => state === "open"),
    };
    if (canResume(error)) {
      lines.push({ text: `Select “${resumeLabel}” to check which changes were applied and continue.` });
      return { ...failure, plan, actionLabel: resumeLabel, isResumable: true };
    }
    if (steps[0].state !== "todo" && steps.at(-1)?.state !== "done") lines.push({ text: recoveryHint });
    return { ...failure, actionLabel: refreshLabel };
  } finally {
    removeEventListener("beforeunload", preventUnload);
  }
}

/**
 * Opens the dialog for an operation. The dialog is rendered outside the views so that it survives navigation.
 */
export function openOperationDialog(operation: BulkOperation): void {
  const dialog = document.createElement("dialog");
  let task: BulkTask | null = null;
  let state: DialogState = {};
  const renderDialog = (): void =>
    render(
      <OperationForm operation={operation} state={state} task={task} {...{ submit, reset, dismiss }} />,
      dialog,
    );
  const dismiss = (): void => {
    if (task !== null) return task.stop();
    [state, hasTypedText] = [{}, false];
    dialog.close();
  };
  // Editing the input invalidates the plan.
  const reset = (): void => {
    state = {};
    renderDialog();
    if (operation.previewLabel === undefined) void submit();
  };
  const submit = async (): Promise<void> => {
    if (task !== null) return;
    const formData = new FormData(dialog.querySelector("form") ?? undefined);
    const { plan } = state;
    // Move focus first, because the fields are about to be disabled.
    dialog.querySelector<HTMLElement>("[type=submit]")?.focus();
    [task, state] = [new BulkTask(), {}];
    const progressTimer = setInterval(renderDialog, progressIntervalMs);
    renderDialog();
    const nextState = await (plan === undefined
      ? previewOperation(operation, formData, task)
      : applyPlan(plan, task));
    clearInterval(progressTimer);
    [task, state] = [null, nextState ?? {}];
    if (nextState !== null) return renderDialog();
    dismiss();
    focusCurrentRow();
  };
  let hasTypedText = false;
  // A search changes nothing, so its text needs no protection.
  const hasUnsavedText = (): boolean =>
    hasTypedText && operation.results === undefined && state.hasSucceeded !== true;
  const handleUnload = (event: Event): void => {
    if (hasUnsavedText()) event.preventDefault();
  };
  dialog.addEventListener("input", (event) => (hasTypedText ||= event instanceof InputEvent));
  addEventListener("beforeunload", handleUnload);
  dialog.className = "dialog chores-dialog";
  dialog.ariaLabel = operation.title;
  dialog.addEventListener("cancel", (event) => {
    // A file input fires this event too, when its picker is dismissed.
    if (event.target !== dialog) return;
    event.preventDefault();
    if (state.hasUnknownOutcome === true) return;
    if (task !== null || !hasUnsavedText()) return dismiss();
    state = { ...state, isAskingToDiscard: true };
    renderDialog();
  });
  dialog.addEventListener("close", () => {
    // Browsers always close a dialog on a second Escape, so reopen it if it must stay open.
    if (task !== null || state.hasUnknownOutcome === true || hasUnsavedText()) return dialog.showModal();
    removeEventListener("beforeunload", handleUnload);
    render(null, dialog);
    dialog.remove();
    if (document.activeElement === document.body) focusCurrentRow();
  });
  renderDialog();
  document.body.append(dialog);
  dialog.showModal();
  reset();
}

interface OperationFormProps extends Record<"submit" | "reset" | "dismiss", () => unknown> {
  readonly operation: BulkOperation;
  readonly state: DialogState;
  readonly task: BulkTask | null;
}

function OperationForm({ operation, state, task, submit, reset, dismiss }: OperationFormProps): JSX.Element {
  const { title, fields, results, previewLabel = refreshLabel, isDestructive } = operation;
  const { lines = [], plan, actionLabel = previewLabel, isFinished, hasSucceeded, isAskingToDiscard } = state;
  return (
    <form
      onInput={reset}
      // Key repeat or a double click must not confirm a preview before the user has read it.
      onKeyDown={(event) => event.repeat && event.key === "Enter" && event.preventDefault()}
      onSubmit={(event) => {
        event.preventDefault();
        // Enter may be meant as the answer to the prompt, so it must not write.
        if (isAskingToDiscard === true) reset();
        else submit();
      }}
    >
      <h2>{title}</h2>
      <fieldset disabled={task !== null || state.isResumable === true}>{fields}</fieldset>
      {task !== null && (
        <label>
          {task.isStopped
            ? "Stopping… Waiting for an in-flight write to complete."
            : task.progressText || "Working…"}
          <progress key={task.progress === undefined} value={task.progress} />
        </label>
      )}
      <div role="status" class="chores-lines">
        {lines.map(({ text, tone = "", items }) => (
          <div class={`${items ? "chores-list" : tone && "note"} ${tone}`}>
            <p>{text}</p>
            {items && (
              <ul>
                {items.map((item) => (
                  <li class={item.startsWith("/") ? "mono" : ""}>{item}</li>
                ))}
              </ul>
            )}
          </div>
        ))}
      </div>
      {results}
      {isAskingToDiscard && (
        <p role="alert" class="note warning">
          {discardPrompt}
        </p>
      )}
      <div class="dialog-buttons">
        <button type="button" class={hasSucceeded ? "primary" : ""} onClick={dismiss}>
          {task !== null ? "Stop" : isAskingToDiscard ? "Discard" : isFinished ? "Close" : "Cancel"}
        </button>
        <button
          type="submit"
          class={hasSucceeded ? "" : isDestructive && plan ? "danger" : "primary"}
          aria-disabled={task !== null}
          onClick={(event) => event.detail > 1 && event.preventDefault()}
        >
          {task === null ? actionLabel : "Working…"}
        </button>
      </div>
    </form>
  );
}

/** Closes the dialog when the user follows a link in its results. */
export function closeDialogOnClick({ currentTarget, ctrlKey, metaKey }: MouseEvent): void {
  // With Ctrl or Cmd, the link opens in a new tab, so keep the results open.
  if (currentTarget instanceof Element && !ctrlKey && !metaKey) currentTarget.closest("dialog")?.close();
}

/** A labeled checkbox. */
export function Checkbox(props: { name: string; label: string; isChecked?: boolean }): JSX.Element {
  return (
    <label class="chores-tick">
      <input type="checkbox" name={props.name} defaultChecked={props.isChecked === true} />
      {props.label}
    </label>
  );
}
