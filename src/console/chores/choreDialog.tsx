import { signal } from "@preact/signals";
import { render, type ComponentChildren, type JSX } from "preact";
import { focusChosen } from "../pageRoute.ts";
import { isUnanswered } from "../submission.tsx";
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
  /** Stands below what the plan says. */
  readonly results?: ComponentChildren;
  /** What the button says that makes the plan. Without it, the plan is made at once. */
  readonly look?: string;
  readonly isDangerous?: boolean;
  plan(form: FormData, work: Work): Promise<Plan>;
}

interface Shown {
  readonly lines?: readonly Line[];
  /** The plan that the main button writes, and what the button says. Without them, it makes a plan. */
  readonly plan?: Plan | undefined;
  readonly action?: string | undefined;
  /** Whether the reader has nothing left to cancel. */
  readonly isOver?: boolean;
}

const refresh = "Refresh preview";
const resume = "Go on";
const canResume = (error: unknown): boolean => error instanceof Halt || isUnanswered(error);

const progressMs = 150;
const keepPage = (event: Event): void => event.preventDefault();

/** A chore from its form to its end. */
class ChoreRun {
  readonly shown = signal<Shown>({});
  /** The work that is under way, as it was a moment ago. */
  readonly progress = signal<Pick<Work, "said" | "share"> | null>(null);
  readonly chore: Chore;
  readonly #box: HTMLDialogElement;
  #work: Work | null = null;

  constructor(chore: Chore, box: HTMLDialogElement) {
    this.chore = chore;
    this.#box = box;
  }

  /** Stops the work, or closes the dialog if there is none. */
  readonly leave = (): void => (this.#work === null ? this.#box.close() : this.#work.stop());

  /** What was planned belongs to the former fields. */
  readonly changed = (): void => {
    this.shown.value = {};
    if (this.chore.look === undefined) void this.goOn();
  };

  async goOn(): Promise<void> {
    const form = this.#box.querySelector("form");
    if (this.#work !== null || form === null) return;
    const fields = new FormData(form);
    const { plan } = this.shown.value;
    const work = (this.#work = new Work());
    const tell = (): void => void (this.progress.value = { said: work.said, share: work.share });
    const timer = setInterval(tell, progressMs);
    tell();
    this.shown.value = {};
    // The fields are closed meanwhile, and would lose the keyboard.
    form.querySelector<HTMLElement>("[type=submit]")?.focus();
    const next = await (plan === undefined ? this.#look(fields, work) : this.#write(plan, work));
    clearInterval(timer);
    this.#work = this.progress.value = null;
    if (next !== null) return void (this.shown.value = next);
    this.#box.close();
    focusChosen();
  }

  async #look(fields: FormData, work: Work): Promise<Shown> {
    try {
      const plan = await work.run(() => this.chore.plan(fields, work));
      const { lines, steps = [], action } = plan;
      return steps.length === 0 ? { lines, isOver: true } : { lines, plan, action };
    } catch (error) {
      const isPartial = work.said !== "" && canResume(error);
      return { lines: [errorLine(error), ...(isPartial ? [{ text: `${work.said} (incomplete).` }] : [])] };
    }
  }

  async #write(plan: Plan, work: Work): Promise<Shown | null> {
    const { steps = [], advice = "Refresh the preview to see what remains.", finish } = plan;
    addEventListener("beforeunload", keepPage);
    try {
      const lines = await work.run(() => writeSteps(work, steps).then(() => finish?.(work)));
      return lines ? { lines, isOver: true } : null;
    } catch (error) {
      const lines = [errorLine(error), ...stateLines(steps)];
      if (canResume(error)) {
        lines.push({ text: `“${resume}” checks which changes the server applied, and resumes.` });
        return { lines, plan, action: resume, isOver: true };
      }
      if (steps[0].state !== "todo" && steps.at(-1)?.state !== "done") lines.push({ text: advice });
      return { lines, action: refresh, isOver: true };
    } finally {
      removeEventListener("beforeunload", keepPage);
    }
  }
}

/** Shows a chore in front of the page. It stands outside the views, so that its work outlasts them. */
export function openChore(chore: Chore): void {
  const box = document.createElement("dialog");
  const run = new ChoreRun(chore, box);
  box.className = "dialog chores-dialog";
  box.ariaLabel = chore.title;
  box.addEventListener("cancel", (event) => {
    // A field for a file tells so, too, when nobody chooses one.
    if (event.target !== box) return;
    event.preventDefault();
    run.leave();
  });
  box.addEventListener("close", () => {
    // A browser lets no page refuse a second Escape.
    if (run.progress.value !== null) return box.showModal();
    render(null, box);
    box.remove();
    if (document.activeElement === document.body) focusChosen();
  });
  render(<ChoreForm run={run} />, box);
  document.body.append(box);
  box.showModal();
  run.changed();
}

function ChoreForm({ run }: { readonly run: ChoreRun }): JSX.Element {
  const { title, fields, results, look = refresh, isDangerous } = run.chore;
  const { lines = [], plan, action = look, isOver } = run.shown.value;
  const progress = run.progress.value;
  return (
    <form
      onInput={run.changed}
      // A key that is held, or a double click, must not agree to a plan that nobody has read.
      onKeyDown={(event) => event.repeat && event.key === "Enter" && event.preventDefault()}
      onSubmit={(event) => {
        event.preventDefault();
        void run.goOn();
      }}
    >
      <h2>{title}</h2>
      <fieldset disabled={progress !== null || action === resume}>{fields}</fieldset>
      {progress !== null && (
        <label>
          {progress.said || "Working…"}
          <progress key={progress.share === undefined} value={progress.share} />
        </label>
      )}
      <div role="status" class="chores-lines">
        {lines.map(({ text, tone = "", items }) => (
          <div class={items === undefined ? `${tone && "note"} ${tone}` : `chores-list ${tone}`}>
            <p>{text}</p>
            {items && (
              <ul>
                {items.map((item) => (
                  <li>{item}</li>
                ))}
              </ul>
            )}
          </div>
        ))}
      </div>
      {results}
      <div class="dialog-buttons">
        <button type="button" onClick={run.leave}>
          {progress !== null ? "Stop" : isOver === true ? "Close" : "Cancel"}
        </button>
        <button
          type="submit"
          class={isDangerous === true && plan !== undefined ? "danger" : "primary"}
          aria-disabled={progress !== null}
          onClick={(event) => event.detail > 1 && event.preventDefault()}
        >
          {progress === null ? action : "Working…"}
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
