import { render, type ComponentChildren, type JSX } from "preact";
import { focusChosen } from "../pageRoute.ts";
import { isUnanswered, maxBufferHint } from "../submission.tsx";
import { errorLine, type Line } from "./choreWords.ts";
import { Halt, Work } from "./work.ts";
import { stateLines, writeSteps, type Step } from "./writeSteps.ts";

/** The preview of an operation, and the writes that it needs. */
export interface Plan {
  readonly lines: readonly Line[];
  readonly steps?: readonly Step[];
  /** The label of the button that writes the steps. */
  readonly action?: string;
  /** How to recover from a partial failure. */
  readonly advice?: string;
  /** Runs after the last write, and reports what the plan missed. Null closes the dialog. */
  readonly finish?: (work: Work) => Promise<readonly Line[] | null>;
}

/** A bulk operation: a form, a preview, and then the confirmed writes. */
export interface Chore {
  readonly title: string;
  readonly fields: ComponentChildren;
  /** Shown below the preview. */
  readonly results?: ComponentChildren;
  /** The label of the preview button. Without it, the preview starts at once. */
  readonly look?: string;
  readonly isDangerous?: boolean;
  plan(form: FormData, work: Work): Promise<Plan>;
}

interface Shown {
  readonly lines?: readonly Line[];
  /** The plan that the main button applies, and its label. Without a plan, the button previews. */
  readonly plan?: Plan | undefined;
  readonly action?: string | undefined;
  /** Whether nothing is left to cancel. */
  readonly isOver?: boolean;
  readonly isDone?: boolean;
}

const refresh = "Refresh preview";
const resume = "Resume";
const canResume = (error: unknown): boolean => error instanceof Halt || isUnanswered(error);

const progressMs = 150;
const keepPage = (event: Event): void => event.preventDefault();

async function preview(chore: Chore, fields: FormData, work: Work): Promise<Shown> {
  try {
    const plan = await work.run(() => chore.plan(fields, work));
    const { lines, steps = [], action } = plan;
    return steps.length === 0 ? { lines, isOver: true } : { lines, plan, action };
  } catch (error) {
    const isPartial = work.said !== "" && canResume(error);
    return { lines: [errorLine(error), ...(isPartial ? [{ text: `${work.said} (incomplete).` }] : [])] };
  }
}

async function apply(plan: Plan, work: Work): Promise<Shown | null> {
  const { steps = [], advice = "Refresh the preview to see what remains.", finish } = plan;
  addEventListener("beforeunload", keepPage);
  try {
    const lines = await work.run(() => writeSteps(work, steps).then(() => finish?.(work)));
    return lines ? { lines, isOver: true, isDone: true } : null;
  } catch (error) {
    const lines = [errorLine(error), ...stateLines(steps)];
    const hint = maxBufferHint(work.lostBytes);
    if (hint) lines.splice(1, 0, { text: hint, tone: "warning" });
    if (canResume(error)) {
      lines.push({ text: `“${resume}” checks which changes the server applied, and continues.` });
      return { lines, plan, action: resume, isOver: true };
    }
    if (steps[0].state !== "todo" && steps.at(-1)?.state !== "done") lines.push({ text: advice });
    return { lines, action: refresh, isOver: true };
  } finally {
    removeEventListener("beforeunload", keepPage);
  }
}

/** Opens the dialog of an operation. It is rendered outside the views, so that it survives navigation. */
export function openChore(chore: Chore): void {
  const box = document.createElement("dialog");
  let work: Work | null = null;
  let shown: Shown = {};
  const draw = (): void =>
    render(<ChoreForm chore={chore} shown={shown} work={work} {...{ submit, reset, leave }} />, box);
  const leave = (): void => (work === null ? box.close() : work.stop());
  // A plan is valid only for the input that it was made from.
  const reset = (): void => {
    shown = {};
    draw();
    if (chore.look === undefined) void submit();
  };
  const submit = async (): Promise<void> => {
    if (work !== null) return;
    const fields = new FormData(box.querySelector("form") ?? undefined);
    const { plan } = shown;
    // The fields are about to be disabled, and would lose the focus.
    box.querySelector<HTMLElement>("[type=submit]")?.focus();
    [work, shown] = [new Work(), {}];
    const timer = setInterval(draw, progressMs);
    draw();
    const next = await (plan === undefined ? preview(chore, fields, work) : apply(plan, work));
    clearInterval(timer);
    [work, shown] = [null, next ?? {}];
    if (next !== null) return draw();
    box.close();
    focusChosen();
  };
  box.className = "dialog chores-dialog";
  box.ariaLabel = chore.title;
  box.addEventListener("cancel", (event) => {
    // A file input fires this event too, when its picker is dismissed.
    if (event.target !== box) return;
    event.preventDefault();
    leave();
  });
  box.addEventListener("close", () => {
    // Browsers do not let a page block a second Escape.
    if (work !== null) return box.showModal();
    render(null, box);
    box.remove();
    if (document.activeElement === document.body) focusChosen();
  });
  draw();
  document.body.append(box);
  box.showModal();
  reset();
}

interface FormProps extends Record<"submit" | "reset" | "leave", () => unknown> {
  readonly chore: Chore;
  readonly shown: Shown;
  readonly work: Work | null;
}

function ChoreForm({ chore, shown, work, submit, reset, leave }: FormProps): JSX.Element {
  const { title, fields, results, look = refresh, isDangerous } = chore;
  const { lines = [], plan, action = look, isOver, isDone } = shown;
  return (
    <form
      onInput={reset}
      // A held key or a double click must not confirm a preview that nobody has read.
      onKeyDown={(event) => event.repeat && event.key === "Enter" && event.preventDefault()}
      onSubmit={(event) => {
        event.preventDefault();
        submit();
      }}
    >
      <h2>{title}</h2>
      <fieldset disabled={work !== null || action === resume}>{fields}</fieldset>
      {work !== null && (
        <label>
          {work.isStopped
            ? "Stopping… A write that was already sent awaits its response."
            : work.said || "Working…"}
          <progress key={work.share === undefined} value={work.share} />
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
      <div class="dialog-buttons">
        <button type="button" class={isDone ? "primary" : ""} onClick={leave}>
          {work !== null ? "Stop" : isOver ? "Close" : "Cancel"}
        </button>
        <button
          type="submit"
          class={isDone ? "" : isDangerous && plan ? "danger" : "primary"}
          aria-disabled={work !== null}
          onClick={(event) => event.detail > 1 && event.preventDefault()}
        >
          {work === null ? action : "Working…"}
        </button>
      </div>
    </form>
  );
}

/** A labeled checkbox. */
export function Tick(props: { name: string; words: string; isOn?: boolean }): JSX.Element {
  return (
    <label class="chores-tick">
      <input type="checkbox" name={props.name} defaultChecked={props.isOn === true} />
      {props.words}
    </label>
  );
}
