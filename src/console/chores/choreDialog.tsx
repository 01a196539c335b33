import { signal } from "@preact/signals";
import { render, type ComponentChildren, type JSX } from "preact";
import { focusChosen } from "../pageRoute.ts";
import { causeWords, stateLines } from "./choreWords.ts";
import { Work } from "./work.ts";
import { isPassing, writeSteps, type Step } from "./writeSteps.ts";

/** What a chore has found out, before it writes anything. */
export interface Plan {
  readonly lines: readonly string[];
  readonly warnings?: readonly string[];
  readonly steps?: readonly Step[];
  /** What the button says that writes the steps. */
  readonly action?: string;
  /** What the reader can do if the server refuses a step after others. */
  readonly advice?: string;
  /** Is called when all is written. Returns what the dialog says then, or null if it closes. */
  readonly finish?: () => string | null;
}

/** A piece of daily work: a form, then a look at the server, then the writes that the reader agrees to. */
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
  readonly lines?: readonly string[];
  readonly warnings?: readonly string[] | undefined;
  readonly cause?: string;
  /** The plan that the main button writes, and what the button says. Without them, it makes a plan. */
  readonly plan?: Plan | undefined;
  readonly action?: string | undefined;
  /** Whether the reader has nothing left to cancel. */
  readonly isOver?: boolean;
}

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
      const { lines, warnings, steps = [], action } = plan;
      return steps.length === 0 ? { lines, warnings, isOver: true } : { lines, warnings, plan, action };
    } catch (error) {
      const reach = work.said !== "" && isPassing(error) ? `${work.said}, which are not all. ` : "";
      return { cause: causeWords(error), lines: [`${reach}Nothing has changed.`] };
    }
  }

  async #write(plan: Plan, work: Work): Promise<Shown | null> {
    const { steps = [], advice = "Look again to see what is left.", finish } = plan;
    addEventListener("beforeunload", keepPage);
    try {
      await work.run(() => writeSteps(work, steps));
      const last = finish === undefined ? "Done." : finish();
      return last === null ? null : { lines: [last], isOver: true };
    } catch (error) {
      const halted = { cause: causeWords(error), isOver: true };
      const lines = stateLines(steps);
      if (isPassing(error)) {
        lines.push("Go on looks what the server has done, and writes the rest.");
        return { ...halted, lines, plan, action: "Go on" };
      }
      if (steps.some(({ state }) => state !== "todo")) lines.push(advice);
      return { ...halted, lines, action: "Look again" };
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
  const { title, fields, results, look = "Look again", isDangerous } = run.chore;
  const { lines = [], warnings = [], cause, plan, action = look, isOver } = run.shown.value;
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
      <fieldset disabled={progress !== null || (cause !== undefined && plan !== undefined)}>
        {fields}
      </fieldset>
      {progress !== null && (
        <label>
          {progress.said || "Working…"}
          <progress key={progress.share === undefined} value={progress.share} />
        </label>
      )}
      <div role="status" class="chores-lines">
        {cause !== undefined && <p class="note bad">{cause}</p>}
        {warnings.map((line) => (
          <p class="note warning">{line}</p>
        ))}
        {lines.map((line) => (
          <p>{line}</p>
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

/** A box to tick, with its words. */
export function Tick(props: { name: string; words: string; isOn?: boolean }): JSX.Element {
  return (
    <label class="chores-tick">
      <input type="checkbox" name={props.name} defaultChecked={props.isOn === true} />
      {props.words}
    </label>
  );
}

/** Returns what a field of a form holds. */
export function textIn(form: FormData, name: string): string {
  const value = form.get(name);
  return typeof value === "string" ? value : "";
}
